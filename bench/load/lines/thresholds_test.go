package lines

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"time"
)

// A threshold is how much weir's player may stall in each pass through a trace.
type threshold struct {
	stalls  int
	stalled float64 // seconds in all
}

// generatedThresholds returns the thresholds of the generated traces by name.
//
// In its worst published run over six measured traces of 3G and 4G, the player stalled twice, for 1.1 s in all. One
// trace can have all those stalls, so each that varies allows them, with a margin of 100 %. The other two allow none:
// steady gives no cause, and the player's buffer is made to bridge the dip.
func generatedThresholds() map[string]threshold {
	varying := threshold{stalls: 4, stalled: 2.2}
	return map[string]threshold{"steady": {}, "dip": {}, "4g": varying, "3g": varying}
}

// A judge decides whether a run of make bench-lines passes.
type judge struct {
	length     time.Duration
	viewers    []string // whose stalls are judged; the others only have to play
	thresholds map[string]threshold
}

// newJudge returns the judge of a run. The thresholds hold only for the generated traces and the player's defaults,
// so a custom run has none.
func newJudge(viewers []string, length time.Duration, custom bool) judge {
	j := judge{length: length, thresholds: generatedThresholds()}
	if custom {
		return j
	}
	for _, viewer := range viewers {
		// With another length, the seek in the video may empty the buffer just before the dip.
		if viewer == "weir" || viewer == "video" && length == dipTrace().length() {
			j.viewers = append(j.viewers, viewer)
		}
	}
	return j
}

// check returns how many viewings it has compared with a threshold, and all that fails the run.
func (j judge) check(viewings []*viewing, visits []visit) (judged int, _ error) {
	var failures []error
	for _, v := range viewings {
		err := v.checkPlayed()
		if err == nil && slices.Contains(j.viewers, v.viewer) {
			judged++
			err = j.checkStalls(v)
		}
		if err != nil {
			failures = append(failures, fmt.Errorf("%s over %s: %w (machine %v)", v.viewer, v.trace.name, err, v.strain))
		}
	}
	for _, v := range visits {
		if v.first.First == 0 || v.change.First == 0 {
			failures = append(failures, fmt.Errorf("returning over %s: a channel never played", v.trace.name))
		}
	}
	if len(viewings)+len(visits) == 0 || len(j.viewers) > 0 && judged == 0 {
		failures = append(failures, errors.New("nothing was judged"))
	}
	return judged, errors.Join(failures...)
}

func (j judge) checkStalls(v *viewing) error {
	most, ok := j.thresholds[v.trace.name]
	if !ok {
		return errors.New("the trace has no threshold")
	}
	passes := math.Ceil(j.length.Seconds() / v.trace.length().Seconds())
	most.stalls *= int(passes)
	most.stalled *= passes
	if v.Stalls > most.stalls || v.Stalled > most.stalled {
		return fmt.Errorf("%d stalls of %.1f s in all, want at most %d of %.1f s",
			v.Stalls, v.Stalled, most.stalls, most.stalled)
	}
	return nil
}

// checkPlayed finds the failures during which observer.js counts no stall.
func (v *viewing) checkPlayed() error {
	const oldestSample = 5 // seconds; there are ten a second while the page has a video
	switch {
	case v.First == 0:
		return errors.New("the video never played")
	case slices.Contains(videoViewers, v.viewer) && v.Seek == 0:
		return errors.New("the video never played after the seek")
	case v.Now-v.Samples[len(v.Samples)-1].At > oldestSample:
		return errors.New("the page has lost its video")
	}
	return nil
}
