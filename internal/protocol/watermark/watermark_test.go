package watermark

import (
	"encoding/hex"
	"testing"
)

// A capture has to name the same account in every later release.
func TestACodeNeverChanges(t *testing.T) {
	codes := KeyFromSeed(append([]byte{1}, make([]byte, 31)...)).Codes
	code := codes.Code(Viewer{Kind: Subscriber, Name: "ann", Created: 7})
	if got := hex.EncodeToString(code[:8]); got != "6e203697a30b1b52" {
		t.Errorf("the code begins with %s", got)
	}
	ofToken := codes.Code(ViewerOfToken("shop", "1001", ""))
	if got := hex.EncodeToString(ofToken[:8]); got != "a196bb5f732e6121" {
		t.Errorf("the code of a token begins with %s", got)
	}
	var variants []byte
	for p := range Pattern(16) {
		variants = append(variants, 'A'+byte(code.Variant(p)))
	}
	if string(variants) != "ABBBABBAAAAAABAA" {
		t.Errorf("the variants are %s", variants)
	}
}

func TestEachVariantHasItsPath(t *testing.T) {
	const first, second = "/live/news/720p/e-7.m4s", "/live/news/720p~b/e-7.m4s"
	if got := SecondPath(first); got != second {
		t.Errorf("variant B is at %s", got)
	}
	for path, want := range map[string]Variant{first: A, second: B} {
		if listed, variant := ListedPath(path); listed != first || variant != want {
			t.Errorf("%s is variant %d of %s", path, variant, listed)
		}
	}
}
