package ffmpeg

import "testing"

// The URL of a segment has a token of its own, which is in no input.
func TestOnlyWhatIsHarmlessOfAnyURLIsShown(t *testing.T) {
	got := mask("Failed to open 'http://h/tulips/7.ts?st=abc&e=17:30': see a.html?t=x: refused", nil, false)
	if got != "Failed to open 'http://h/***/7.ts?***': see a.html?t=***: refused" {
		t.Error(got)
	}
}
