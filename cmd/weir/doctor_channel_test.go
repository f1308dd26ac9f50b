package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// Days before a match, an operator gets the same answer on the first machine and on an edge in another zone, which has no
// origin's API. It follows a drain, and is no without an origin.
func TestTheDoctorJudgesTwoZonesAtEitherMachine(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "ffmpeg")
	configWith := func(bandwidth string) string {
		file := filepath.Join(t.TempDir(), "weir.yaml")
		if err := os.WriteFile(file, []byte("edge: {overload: {bandwidth: "+bandwidth+"}}\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	first := newMember(t).start("serve", "--config", configWith("100MB"))
	first.do("channel", "add", "final", "--input", "test:160x90", "--ladder", "720p", "--start", "2099-05-25T19:00:00Z", "--end", "2099-05-25T21:00:00Z")
	edge := newMember(t).start("join", first.invite("edge"), "--name", "edge2", "--zone", "ams", "--config", configWith("200MB"))
	ask := func(viewers string, more ...string) []string {
		return append([]string{"doctor", "--channel", "final", "--bitrate", "7Mbit/s", "--ramp", "3m", "--viewers", viewers}, more...)
	}

	// 90 % of 800 Mbit/s are 102 viewers, and the copy for the other zone takes the place of one. 70 % of both edges are 240, less the copy.
	for _, m := range []*member{first, edge} {
		m.says("Yes: the service can carry 101 viewers of final at 7 Mbit/s with zone ams lost, and you expect 100.", ask("100")...)
		code, out, errs := m.try(ask("1k")...)
		for _, want := range []string{"No: ", "2 edges can carry 238 viewers", "the origin has no spare", "the input has no spare", "2099-05-25 21:00 UTC", "snapshot", "on one machine"} {
			if code != exitFail || !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
				t.Errorf("want %q, got %d %s%s", want, code, out, errs)
			}
		}
		m.refuses("there is no channel fnial", "doctor", "--channel", "fnial", "--viewers", "1")
	}
	var byLadder api.Headroom
	first.must(json.Unmarshal([]byte(first.do("doctor", "--channel", "final", "--viewers", "1", "--json")), &byLadder))
	if !byLadder.Carries || byLadder.BitRate != 4_428_000 {
		t.Errorf("by the ladder: %+v", byLadder)
	}

	edge.do("cluster", "drain")
	first.says("not counted while draining: edge2", ask("100")...)
	first.kill()
	edge.says("no origin has described the channel", ask("100")...)
}

// A pair has room, but its certificate expires before the match, and its CDN does not work. Then it loses an origin.
func TestTheDoctorJudgesAPairWithACertificateAndACDN(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "ffmpeg")
	tier.Need(t, "openssl")
	cdn := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(cdn.Close)
	start := func(m *member, args ...string) *member {
		file := configWithCertificate(m, "tv", "")
		m.must(os.WriteFile(file, []byte("edge: {tls: {cert_file: tls.pem, key_file: tls.key}, overload: {bandwidth: 100MB}, steering: {balanced: true}}\n"), 0o600))
		return m.start(append(args, "--https=127.0.0.1:0", "--config", file)...)
	}
	first := start(newMember(t), "serve")
	first.do("channel", "add", "final", "--input", "test:160x90", "--start", "2099-05-25T19:00:00Z")
	first.do("cdn", "set", "main", "--kind", "weir", "--host", cdn.URL)
	second := start(newMember(t), "join", first.invite("origin"), "--name", "origin2")
	ask := []string{"doctor", "--channel", "final", "--bitrate", "7Mbit/s", "--ramp", "3m", "--viewers", "100"}

	for _, m := range []*member{first, second} {
		m.says("No: the service has room for 155 viewers of final at 7 Mbit/s, but the certificate of tv.example.com expires on", ask...)
		m.says("both origins of the pair are in sync", ask...)
		m.says("main is not counted where it has not passed its check", ask...)
		m.says("main is not counted, since it has only HTTP", ask...)
	}
	first.kill()
	second.says("the origin has no spare now", ask...)
	second.says("room: 1 edge can carry", ask...)
}
