package playlist

import (
	"testing"
	"time"
)

// IPTV apps write Unix seconds, people write dates: both name the same programme.
func TestASpanHasTwoSpellings(t *testing.T) {
	f := func(text, want string) {
		t.Helper()
		s, err := ParseSpan(text)
		if same, _ := ParseSpan(want); err != nil || s != same || s.String() != SpanMark+want || s.Start.Location() != time.UTC {
			t.Errorf("%s: %v, %v; want %s", text, s, err, want)
		}
	}
	f("1767384000", "20260102T200000Z")
	f("1767384000-1767387600", "20260102T200000Z-20260102T210000Z")
}

func TestOtherSpellingsOfASpanAreRefused(t *testing.T) {
	for _, text := range []string{"", "20260102", "1767384000000", "0767384000", "+767384000", "1767384_00", "1767384000-", "1767384000-3600",
		"1767384000-1767384000", "1767387600-1767384000", "1767384000-20260102T210000Z", "20260102T200000Z-1767387600", "{utc}-{utcend}"} {
		if s, err := ParseSpan(text); err == nil {
			t.Errorf("%q is read as %v", text, s)
		}
	}
}
