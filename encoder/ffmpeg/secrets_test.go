package ffmpeg

import "testing"

// The URL of a segment has a token of its own, which is in no input.
func TestParametersOfAnyURLAreMasked(t *testing.T) {
	got := newSecrets(nil).mask("Failed to open 'http://h/7.ts?st=abc&e=17:30': see http://h/a?t=x: refused", false)
	if got != "Failed to open 'http://h/7.ts?st=***&e=***': see http://h/a?t=***: refused" {
		t.Error(got)
	}
}
