package packager

import (
	"time"

	"weir/internal/media"
	"weir/origin/internal/storage/recording"
)

// followRun moves began on to the first segment listed. It is called before those that have left the window leave memory.
func (w *window) followRun() {
	if w.from == len(w.log) || w.began.Number == w.log[w.from].Number {
		return
	}
	var before *media.Segment
	from := w.position(w.began.Number)
	if from > w.from { // the leader has taken segments back
		from = 0
	} else if w.log[from].Number == w.began.Number {
		before, from = w.log[from].Timing(), from+1
	}
	for _, seg := range w.log[from : w.from+1] {
		s := seg.Timing()
		w.began.Follow(s, before, w.rule.rotation)
		before = s
	}
}

// restoredRun returns where the run of the last segment of a list began. The recorded one may be of an earlier segment.
func restoredRun(began media.Began, list []recording.RestoredSegment, video bool, rotation time.Duration) media.Began {
	var before *media.Segment
	recorded := began.Number
	for i := range list {
		x := &list[i]
		if x.Number < recorded {
			continue
		}
		s := &media.Segment{Number: x.Number, Timeline: x.Timeline, Epoch: x.Epoch, Ext: x.Ext, Date: x.Date, Slew: x.Slew, Gap: x.Body.IsZero(), Start: int64(x.Start),
			Init: &media.Init{Location: media.Location{Name: x.Init}}}
		if x.Timed {
			s.Timescale = uint32(time.Second)
		}
		if x.Number > recorded {
			began.Follow(s, before, rotation)
		}
		before = s
	}
	began.Clear.Video, began.Rotated.Video = video, video
	return began
}
