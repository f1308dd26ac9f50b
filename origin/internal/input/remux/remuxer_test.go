package remux

import (
	"strings"
	"testing"
	"time"

	"weir/internal/format/cmaf"
	"weir/origin/internal/input/sequence"
)

// Pieces are as few as can be, none is too long, and nothing is lost between them.
func TestPiecesAddUpToTheirSegment(t *testing.T) {
	f := func(dur string, target int, keys string, want string) {
		t.Helper()
		length, err := time.ParseDuration(dur)
		if err != nil {
			t.Fatal(err)
		}
		var list []cmaf.KeyFrame
		for i, k := range strings.Fields(keys) {
			at, err := time.ParseDuration(k)
			if err != nil {
				t.Fatal(err)
			}
			list = append(list, cmaf.KeyFrame{At: time.Hour + at, Cut: int64(i+1) * 1000})
		}
		var got []string
		for _, c := range planCuts(list, time.Hour, length, target) {
			got = append(got, c.Duration.String())
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s at %s: %v, want %s", dur, keys, got, want)
		}
	}
	f("4s", 2, "0s 2s", "2s 2s")
	f("4.4s", 2, "0s 2s 4s", "2s 2.4s")
	f("4s", 2, "0s 1s 2s 3s", "2s 2s")
	f("6s", 2, "0s 2s", "")
	f("6s", 2, "0s", "")
	f("6s", 2, "", "")
	f("5s", 2, "0s 1s 4s", "")
	f("5s", 2, "0s 1s 2.6s 4s", "1s 1.6s 2.4s")
	f("3.1s", 2, "0s 1.0000007s 3s", "1s 2.1s")
	f("7s", 3, "1s 4s", "1s 3s 3s") // it does not begin with a key frame
	f("4s", 2, "80ms 2s", "2s 2s")  // its own first key frame is no place to cut
	f("4s", 2, "80ms", "")
}

// Whatever keys a hostile segment claims to have, pieces are in order and add up.
func FuzzDivide(f *testing.F) {
	f.Add([]byte{0, 20, 40, 60}, uint16(80), uint8(2))
	f.Fuzz(func(t *testing.T, at []byte, tenths uint16, target uint8) {
		var keys []cmaf.KeyFrame
		for i, b := range at {
			keys = append(keys, cmaf.KeyFrame{At: time.Duration(int8(b)) * 100 * time.Millisecond, Cut: int64(i) * int64(b)})
		}
		dur := time.Duration(tenths) * 100 * time.Millisecond
		pieces := planCuts(keys, 0, dur, int(target))
		var total time.Duration
		for i, c := range pieces {
			if c.Start != total || sequence.Seconds(c.Duration) > int(target) || i > 0 && (c.Offset <= pieces[i-1].Offset || c.Duration <= 0) {
				t.Errorf("%+v", pieces)
			}
			total += c.Duration
		}
		if pieces != nil && total != dur || len(pieces) > maxPieces {
			t.Errorf("%d pieces of %v in all, of %v", len(pieces), total, dur)
		}
	})
}
