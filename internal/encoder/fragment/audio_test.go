package fragment

import (
	"bytes"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
)

// Broadcasters change between stereo and surround from one programme to the next. Under the old init segment that
// would end each browser's playback.
func TestAChangeOfTheAudioFormatIsNoticed(t *testing.T) {
	tier.Long(t)
	run := func(in []byte, args string) []byte {
		cmd := exec.CommandContext(t.Context(), "ffmpeg", strings.Fields("-nostdin -v quiet "+args+" pipe:1")...)
		cmd.Stdin = bytes.NewReader(in)
		out, err := cmd.Output()
		if err != nil {
			t.Fatal(args, err)
		}
		return out
	}
	const stereo = "-f lavfi -i sine=sample_rate=48000:d=6 -c:a aac -ac 2 -f mpegts "
	before := run(nil, stereo)
	f := func(then string, want bool) {
		t.Helper()
		both := slices.Concat(before, run(nil, stereo+"-output_ts_offset 6.1 "+then))
		r := NewReader(bytes.NewReader(run(both, "-analyzeduration 1000000 -f mpegts -i pipe:0 -c copy -bsf:a aac_adtstoasc "+strings.Join(Flags(300*time.Millisecond), " "))))
		h, err := r.Header()
		if err != nil {
			t.Fatal(err)
		}
		m := NewAudioMonitor(h, 300*time.Millisecond)
		for c, err := r.Next(); err == nil; c, err = r.Next() {
			if _, changed := m.Add(&c); changed {
				if !want || c.End() < Zero+6*time.Second {
					t.Errorf("%q: a change at %v", then, c.Start-Zero)
				}
				return
			}
		}
		if want {
			t.Errorf("%q is not noticed", then)
		}
	}
	f("-b:a 64k", false)
	f("-ac 6", true)
	f("-ac 1", true)
	f("-ar 44100", true)
	f("-c:a mp2", true)
}
