package cmaf

import (
	"encoding/hex"
	"testing"

	"github.com/Eyevinn/mp4ff/mp4"
)

// Players choose audio by CODECS and CHANNELS, however its AudioSpecificConfig declares them.
func TestAACSaysItsProfileAndChannels(t *testing.T) {
	f := func(config, codec string, channels int) {
		t.Helper()
		p, err := hex.DecodeString(config)
		if err != nil {
			t.Fatal(err)
		}
		got := Track{Codec: "mp4a"}
		got.mpegAudio(mp4.CreateEsdsBox(p))
		if got.Codec != codec || got.Channels != channels {
			t.Errorf("%s is %s with %d channels, want %s with %d", config, got.Codec, got.Channels, codec, channels)
		}
	}
	f("1190", "mp4a.40.2", 2)
	f("119056e500", "mp4a.40.2", 2) // FFmpeg declares that there is no SBR
	f("11b0", "mp4a.40.2", 6)
	f("11e0", "mp4a.40.2", 8)
	f("2b118800", "mp4a.40.5", 2)
	f("eb098800", "mp4a.40.29", 2)
	f("131056e598", "mp4a.40.5", 2)
	f("130856e59d4880", "mp4a.40.29", 2)
}
