package main

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestFlagsTakeDays(t *testing.T) {
	t.Chdir(t.TempDir())
	if code, _, errs := weir(t, "", "token", "keygen", "--out", "k1"); code != 0 {
		t.Fatal(errs)
	}
	sign := []string{"token", "sign", "--key", "k1.pem", "--path", "/live/news/", "--ttl"}
	_, token, _ := weir(t, "", append(sign, "7d12h30m")...)
	if _, _, errs := weir(t, token, "token", "verify", "--key", "k1.pub.pem", "-"); !regexp.MustCompile(`for another 7d12h(30m|29m)`).MatchString(errs) {
		t.Errorf("a token for 7d12h30m: %s", errs)
	}
	for _, args := range [][]string{append(sign, "7"), {"bench", "viewers", "--ramp", "1 week"}} { // the second one is a pointer
		if code, _, errs := weir(t, "", args...); code != exitUsage || !strings.Contains(errs, "as in 30s, 1h30m or 7d") {
			t.Errorf("%q: %d %s", args, code, errs)
		}
	}
	var w when
	if err := w.UnmarshalText([]byte("-2d")); err != nil || time.Since(w.Time).Round(time.Hour) != 48*time.Hour {
		t.Errorf("-2d is %v, %v", w, err)
	}
}

// Problems speak in days, and the config that weir check prints stays readable for scripts.
func TestConfigKeysTakeDays(t *testing.T) {
	t.Chdir(t.TempDir())
	check := func(stale string) (out, errs string) {
		if err := os.WriteFile("edge.yaml", []byte("origins: [http://origin1:8080]\ncache: {stale: {other: "+stale+"}}\npublic: true\n"), 0o644); err != nil {
			t.Fatal(err)
		}
		_, out, errs = weir(t, "", "check", "edge.yaml")
		return out, errs
	}
	if out, errs := check("2.5d"); !strings.Contains(out, "other: 60h\n") {
		t.Errorf("2.5d: %s%s", out, errs)
	}
	if _, errs := check("744h"); !strings.Contains(errs, "31d is out of range: allowed is 0s to 30d") {
		t.Errorf("744h: %s", errs)
	}
}
