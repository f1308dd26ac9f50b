package response

import (
	"strings"
	"testing"

	"weir/playlist"
)

// A span is written in one way only; everything else is refused with a word on how.
func TestSpansAreWrittenInOneWay(t *testing.T) {
	good := func(text string) {
		t.Helper()
		s, err := ParseSpan("c", text)
		if err != nil || s.String() != playlist.SpanMark+text {
			t.Errorf("%s: %v, %v", text, s, err)
		}
	}
	bad := func(text string) {
		t.Helper()
		if s, err := ParseSpan("c", text); err == nil {
			t.Errorf("%s was taken for %v", text, s)
		} else if !strings.Contains(err.Error(), "20261125T201500Z") {
			t.Errorf("%s: %v", text, err)
		}
	}
	good("20261125T201500Z")
	good("20261125T201500Z-20261125T213000Z")
	for _, text := range []string{
		"", "-", "20261125T201500Z-", "-20261125T201500Z", "20261125T201500", "20261125t201500z", "20261125T201500+0000", "2026-11-25T20:15:00Z",
		"20261125T201500.000Z", "20261125T246000Z", "20261325T201500Z", "20261125T201500Z-20261125T201500Z", "20261125T201500Z-20261125T201459Z",
		"20261125T201500Z-20261125T213000Z-20261125T223000Z", "19691231T235959Z", "20261125T201500Z ", "99999999999999999999",
	} {
		bad(text)
	}
}
