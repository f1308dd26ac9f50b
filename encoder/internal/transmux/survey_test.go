package transmux

import (
	"slices"
	"testing"

	"weir/bench/tier"
	"weir/internal/format/mpegts"
)

// without drops the units of one stream, which its programme announces all the same.
type without struct {
	*Muxer
	pid uint16
}

func (w without) Unit(u *mpegts.Unit) {
	if u.PID != w.pid {
		w.Muxer.Unit(u)
	}
}

// An encoder sends its whole ladder in one programme. Viewers get the largest size that arrives, from its first frame on.
func TestTheLargestVideoOfAProgrammeIsTaken(t *testing.T) {
	tier.Long(t)
	stream := runFFmpeg(t, nil, "V A -t 5 -map 0 -map 0 -map 0 -map 1 -s:v:1 320x180 -s:v:2 240x136 -c:v libx264 -preset ultrafast -g 25 -c:a aac -f mpegts")
	f := func(silent uint16, video string) {
		t.Helper()
		list, _ := remuxed(stream, func(m *Muxer) mpegts.Sink { return without{m, silent} })
		if len(list) != 1 || len(list[0].header.Tracks) != 2 {
			t.Fatalf("there are %d headers, or not two tracks", len(list))
		}
		want := checksums(t, runFFmpeg(t, stream, "-i - -map 0:v:"+video+" -c copy -f mpegts"))
		if got := checksums(t, list[0].file()); !slices.Equal(got, want) {
			t.Errorf("without PID %d, the %d frames are not the %d of video %s", silent, len(got), len(want), video)
		}
	}
	f(0, "1")
	f(0x101, "2")
}
