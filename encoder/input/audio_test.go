package input

import (
	"slices"
	"testing"
	"time"
)

// A camera of G.711 and a radio station of Opus are heard in every browser, and nothing is encoded twice: a ladder
// converts MP2 and MP3 itself.
func TestAudioThatFewPlayersHaveBecomesAAC(t *testing.T) {
	in, err := Parse("http://radio.example/live")
	if err != nil {
		t.Fatal(err)
	}
	for codec, want := range map[string]string{"mp3": "copy", "pcm_alaw": "aac", "opus": "aac", "mp2": "copy", "aac": "copy", "ac3": "copy"} {
		args := in.Read(&Listing{Streams: []Stream{{Type: "Audio", Codec: codec}, {Index: 1, Type: "Audio", Codec: "dts"}}}, time.Second).Args
		if i := slices.Index(args, "-c:a:0"); i < 0 || args[i+1] != want {
			t.Errorf("%s: %q, want %s", codec, args, want)
		}
	}
}
