package ladder

import (
	"bytes"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
)

// A source loses one audio frame, later a second of them, and then changes its layout and sample rate. Viewers get as
// much audio as time has passed, and no silence as long as the channel has been on air.
func TestAFlawInTheAudioInsertsNoMoreSilenceThanWasLost(t *testing.T) {
	tier.Long(t)
	ffmpeg := func(in []byte, args ...string) []byte {
		cmd := exec.CommandContext(t.Context(), "ffmpeg", slices.Concat([]string{"-v", "error"}, args, []string{"-"})...)
		cmd.Stdin = bytes.NewReader(in)
		out, err := cmd.Output()
		if err != nil {
			t.Fatal(args, err)
		}
		return out
	}
	source := slices.Concat(
		ffmpeg(nil, strings.Fields(`-f lavfi -i sine=r=48000:d=12 -ac 2 -c:a aac -aac_coder fast -bsf:a noise=amount=0:drop=eq(n\,200)+between(n\,300\,346) -f mpegts`)...),
		ffmpeg(nil, strings.Fields("-f lavfi -i sine=r=44100:d=3 -ac 1 -c:a aac -aac_coder fast -output_ts_offset 12.05 -f mpegts")...))
	encode := (&plan{m: &Media{Audio: []AudioInfo{{}}}}).audioEncoder(0, &Track{Codec: aac, Rate: 64_000})
	encoded := ffmpeg(source, slices.Concat([]string{"-i", "-"}, encode, []string{"-f", "adts"})...)
	samples := ffmpeg(encoded, strings.Fields("-i - -ac 1 -ar 1000 -f u8")...)
	if got := time.Duration(len(samples)) * time.Millisecond; (got - 15*time.Second).Abs() > 150*time.Millisecond {
		t.Errorf("%v of audio in 15 s", got)
	}
}
