package cmaf

import (
	"encoding/binary"
	"slices"
	"testing"
	"time"
)

// atom puts a box around what it holds.
func atom(name string, body ...[]byte) []byte {
	inside := slices.Concat(body...)
	return slices.Concat(binary.BigEndian.AppendUint32(nil, uint32(8+len(inside))), []byte(name), inside)
}

// A camera's pictures begin 0.6 s after its sound: FFmpeg says so in an edit list alone, and a
// browser, which does not heed it, shows lips that move too early.
func TestATrackBeginsLaterThanItsFragmentsSay(t *testing.T) {
	const none = 1<<32 - 1
	f := func(name string, want time.Duration, lists ...[]byte) {
		t.Helper()
		moov := [][]byte{atom("mvhd", words(0, 0, 0, 1000, 0))}
		for _, list := range lists {
			trak := [][]byte{atom("mdia", atom("mdhd", words(0, 0, 0, 12800, 0)))}
			if list != nil {
				trak = append([][]byte{atom("edts", atom("elst", list))}, trak...)
			}
			moov = append(moov, atom("trak", trak...))
		}
		p := append(atom("ftyp", words(0, 0)), atom("moov", moov...)...)
		if got := Delay(p); (got - want).Abs() > time.Millisecond {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
		for n := range p {
			_ = Delay(p[:n]) // cut anywhere, it ends
		}
	}
	const ms = time.Millisecond
	f("no edit list", 0, nil, nil)
	f("all of the media", 0, words(0, 1, 0, 0, 1<<16))
	f("pictures late", 600*ms, words(0, 2, 600, none, 1<<16, 0, 0, 1<<16), nil)
	f("sound late", 578*ms, nil, words(0, 2, 578, none, 1<<16, 0, 0, 1<<16))
	f("pictures in another order than decoded", 0, words(0, 2, 80, none, 1<<16, 0, 1024, 1<<16))
	f("64 bits", 600*ms, words(1<<24, 2, 0, 600, none, none, 1<<16, 0, 0, 0, 0, 1<<16))
	f("more entries than there are", 0, words(0, none, 600, none, 1<<16))
	if got := Delay(nil); got != 0 {
		t.Error(got)
	}
}
