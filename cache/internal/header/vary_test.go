package header

import (
	"strings"
	"testing"

	"weir/internal/transport/web"
)

// Browsers differ in how they write Accept-Encoding: equivalent requests get the same
// variant, and there are only two.
func TestRequestsAreNormalisedForVary(t *testing.T) {
	same := func(name string, a, b web.Header, want bool) {
		t.Helper()
		names := []string{strings.ToLower(name)}
		got := string(AppendVariant(nil, names, &a)) == string(AppendVariant(nil, names, &b))
		if got != want {
			t.Errorf("%v and %v: same is %v", a, b, got)
		}
	}
	h := web.NewHeader
	ae := func(a, b string, want bool) {
		t.Helper()
		same("Accept-Encoding", h("Accept-Encoding", a), h("Accept-Encoding", b), want)
	}
	ae("gzip", "gzip, deflate, br", true)
	ae("gzip", "br;q=1, gzip;q=0.5", true)
	ae("identity", "br", true)
	ae("gzip", "gzip;q=0", false)
	same("Accept-Encoding", h(), h("Accept-Encoding", ""), true)
	same("X", h("X", "a,b"), h("X", " a , b"), true)
	same("X", h("X", "a,b"), h("X", "a", "x", "b"), true)
	same("X", h("X", "a,b"), h("X", "b,a"), false)
	same("X", h("X", "A"), h("X", "a"), false)
	same("Accept-Language", h("Accept-Language", "de-CH,EN;q=0.5"), h("Accept-Language", "DE-ch, en;q=0.5"), true)
	same("Accept-Language", h("Accept-Language", "de,en"), h("Accept-Language", "en,de"), false)
	same("X", h(), h("X", ""), false)
	same("X", h("X", `"a,b"`), h("X", `"a, b"`), false)
	same("X", h(), h(), true)
}

// A list that is written in another way selects the same variant, whatever is in it,
// and Vary never yields more names than are allowed.
func FuzzVary(f *testing.F) {
	f.Add("gzip, br", "Accept-Encoding, X, *")
	f.Add(` a ,,b`, "x,X, ,y")
	f.Add(`"a, b"`, ",")
	f.Fuzz(func(t *testing.T, value, vary string) {
		h := web.NewHeader("Vary", vary)
		if names, ok := VaryNames(&h); ok && len(names) > MaxVary {
			t.Errorf("%d names", len(names))
		}
		if strings.Contains(value, `"`) {
			return
		}
		one, many := web.NewHeader("X", value), web.Header{}
		for member := range strings.SplitSeq(value, ",") {
			many.Add("x", "\t"+member+" ")
		}
		a, b := AppendVariant(nil, []string{"x"}, &one), AppendVariant(nil, []string{"x"}, &many)
		if string(a) != string(b) {
			t.Errorf("%q and %q differ: %q, %q", one, many, a, b)
		}
	})
}
