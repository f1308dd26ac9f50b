package publishers

import "testing"

func TestChannelPatterns(t *testing.T) {
	f := func(pattern, s string, want bool) {
		t.Helper()
		if glob(pattern, s) != want {
			t.Errorf("%q, %q: %v", pattern, s, !want)
		}
	}
	f("news", "news", true)
	f("news", "news2", false)
	f("*", "", true)
	f("*", "x", true)
	f("a*", "a", true)
	f("a*", "b", false)
	f("*b", "ab", true)
	f("a*b*c", "axbyc", true)
	f("a*b*c", "axyc", false)
	f("a*a", "a", false)
	f("**a", "a", true)
	f("", "a", false)
}
