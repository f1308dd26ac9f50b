package duration

import (
	"math"
	"strings"
	"testing"
	"time"
)

func TestDurationsTakeDays(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"7d": 168 * time.Hour, "1d12h": 36 * time.Hour, "0.5d": 12 * time.Hour, ".25d": 6 * time.Hour, "-1d1s": -Day - time.Second, "+2d": 2 * Day,
		"0d": 0, "0": 0, "500ms": time.Second / 2, "1h30m": 90 * time.Minute, "106751d23h47m16.854775807s": math.MaxInt64,
	} {
		if got, err := Parse(text); got != want || err != nil {
			t.Errorf("%s is %v, %v; want %v", text, got, err, want)
		}
	}
}

// A typing mistake must not become a short or negative retention, and the error shows what to type.
func TestMistakesAreRefusedWithAnExample(t *testing.T) {
	for want, texts := range map[string][]string{
		"as in 30s, 1h30m or 7d": {"", "-", "7", "d", ".d", "7 days", "1w", "1d0", "1d-1h", "1d1d", "1h1d", "1e3d", "7d\n"},
		"is too long":            {"106752d", "-106752d", "106751d23h47m16.854775808s", "213504d", "2562048h", "99999999999999999999d"},
	} {
		for _, text := range texts {
			if d, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q is %v, %v; want an error with %q", text, d, err, want)
			}
		}
	}
}

func TestLongDurationsAreWrittenInDays(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0: "0s", time.Minute: "1m", Day: "24h", 2 * Day: "2d", 30*Day + 90*time.Minute: "30d1h30m", -3*Day - time.Second: "-3d1s",
	} {
		if got := Format(d); got != want {
			t.Errorf("%v is written %s; want %s", d, got, want)
		}
	}
}

// Configs that Go's parser read keep their meaning, and what weir prints can be typed again.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{"1d12h", "-0", "1.5µs", "720h", "1.h.5m", "106751d23h"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		d, err := Parse(text)
		if before, refused := time.ParseDuration(text); refused == nil && before != math.MinInt64 && (err != nil || d != before) {
			t.Fatalf("%q is %v, %v; Go reads %v", text, d, err, before)
		}
		if again, err := Parse(Format(d)); again != d || err != nil {
			t.Fatalf("%v is written %s, which is %v, %v", d, Format(d), again, err)
		}
	})
}
