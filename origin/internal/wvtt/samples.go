package wvtt

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"time"

	"weir/internal/cmaf"
	"weir/internal/timedtext"
)

// Cues that overlap are repeated in each sample, so these bound what a file can become.
const (
	maxAtOnce   = 32
	maxFragment = 32 << 20
)

// innerTimes are the times within the text of a karaoke cue. They count on the clock of their file, which a twin lacks.
var innerTimes = regexp.MustCompile(`<\d[\d:.]+>`)

// fragment returns samples that cover the time from one whole millisecond to another. A new sample begins wherever a
// cue starts or ends. A cue that several files have is shown once.
func fragment(cues []timedtext.Cue, from, to time.Duration) ([]byte, error) {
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

	var shown []timedtext.Cue
	var frames []cmaf.Frame
	var data bytes.Buffer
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
		before := data.Len()
		if err := writeSample(&data, shown); err != nil {
			return nil, err
		}
		frames = append(frames, cmaf.Frame{Duration: uint32((cuts[i+1] - at).Milliseconds()), Size: uint32(data.Len() - before), Key: true})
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
			return fmt.Errorf("its cues overlap so much that they take more than %d MiB", maxFragment>>20)
		}
	}
	return nil
}
