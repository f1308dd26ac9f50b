package spreadsheet

import "testing"

func TestNoSeparatorStartsAFormula(t *testing.T) {
	for _, separator := range []string{";", "\t", "\r", "\n"} {
		text := "a" + separator + "=1"
		if got := Text(text); got != "a"+separator+"'=1" || UnmarkInner(got) != text {
			t.Errorf("%q: got %q", text, got)
		}
	}
}
