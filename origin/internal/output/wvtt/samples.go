package wvtt

import (
	"bytes"
	"cmp"
	"fmt"
	"iter"
	"regexp"
	"slices"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/format/timedtext"
)

// Cues that overlap are repeated in each sample, so these bound what a file can become.
const (
	maxAtOnce   = 32
	maxFragment = 32 << 20
)

var errOverlap = fmt.Errorf("its cues overlap so much that they take more than %d MiB", maxFragment>>20)

// innerTimes are the times within the text of a karaoke cue. They count on the clock of their file, which a twin lacks.
var innerTimes = regexp.MustCompile(`<\d[\d:.]+>`)

// A view is the cues that are shown together for a time. They are valid until the next view.
type view struct {
	from, to time.Duration
	cues     []timedtext.Cue
}

// views covers the time from one whole millisecond to another. A new view begins wherever a cue starts or ends. A cue
// that several files have is shown once.
func views(cues []timedtext.Cue, from, to time.Duration) iter.Seq[view] {
	cuts := []time.Duration{from, to}
	for i := range cues {
		c := &cues[i]
		c.Start, c.End = max(from, c.Start.Round(time.Millisecond)), min(to, max(from, c.End.Round(time.Millisecond)))
		c.Text = innerTimes.ReplaceAllString(c.Text, "")
		cuts = append(cuts, c.Start, c.End)
	}
	slices.Sort(cuts)
	cuts = slices.Compact(cuts)
	slices.SortStableFunc(cues, func(a, b timedtext.Cue) int { return cmp.Compare(a.Start, b.Start) })

	return func(yield func(view) bool) {
		var shown []timedtext.Cue
		for i, at := range cuts[:len(cuts)-1] {
			shown = slices.DeleteFunc(shown, func(c timedtext.Cue) bool { return c.End <= at })
			for ; len(cues) > 0 && cues[0].Start <= at; cues = cues[1:] {
				c := cues[0]
				if same := slices.IndexFunc(shown, func(x timedtext.Cue) bool { return x.Text == c.Text && x.Settings == c.Settings }); same >= 0 {
					shown[same].End = max(shown[same].End, c.End)
				} else if c.End > at && c.Text != "" && len(shown) < maxAtOnce {
					shown = append(shown, c)
				}
			}
			if !yield(view{at, cuts[i+1], shown}) {
				return
			}
		}
	}
}

// fragment returns a sample of WebVTT for each view.
func fragment(cues []timedtext.Cue, from, to time.Duration) ([]byte, error) {
	var frames []cmaf.Frame
	var data bytes.Buffer
	for view := range views(cues, from, to) {
		before := data.Len()
		if err := writeSample(&data, view.cues); err != nil {
			return nil, err
		}
		frames = append(frames, cmaf.Frame{Duration: uint32((view.to - view.from).Milliseconds()), Size: uint32(data.Len() - before), Key: true})
	}
	return cmaf.WriteFragment(1, uint64(from.Milliseconds()), frames, data.Bytes())
}

func writeSample(data *bytes.Buffer, shown []timedtext.Cue) error {
	if len(shown) == 0 {
		return cmaf.WriteNoCue(data)
	}
	for _, c := range shown {
		if err := cmaf.WriteCue(data, c.ID, c.Settings, c.Text); err != nil {
			return err
		}
		if data.Len() > maxFragment {
			return errOverlap
		}
	}
	return nil
}
