package swarm

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"time"

	"weir/bench"
)

// A Result is what came of a run, on one machine or on several. Its JSON is what `--json` prints.
type Result struct {
	Tally
	Viewers     int64 // who were to play
	Ended       int64 // viewers who left early, because their channel had ended
	Missing     int   // machines of the run whose results [Merge] did not get
	Took        time.Duration
	GaveUp      map[string]int64 // viewers, by why
	Unreachable map[string]int64 // connections that could not be opened, by why
	Warnings    []string         // why the figures may mislead; see [Result.Judge]
	Limits      []Limit          // that viewers met, in that order; Judge sets them too

	Steps   map[bench.Step]*StepTally
	Notices []Notice `json:",omitempty"` // the limits that edges have reported during the run

	Start    time.Time
	Setup    Setup
	ByEdge   map[string]Tally // by the edge at which viewers started
	ByLine   map[int64]Tally  // by the speed of their line; 0: no limit
	Timeline []Tally          // one for each second
	Machines []Machine
}

// A Setup is what all machines of a run have in common.
type Setup struct {
	Plan                         string
	Length                       time.Duration
	Channels                     int
	Adaptive, LowLatency, Tokens bool
	Audience                     string `json:",omitempty"` // of a rehearsal, in words
}

func newResult(o Options, start time.Time, channels int) *Result {
	name, _ := os.Hostname() // a machine without a name goes by its share
	if o.Share.Of > 1 || name == "" {
		name = fmt.Sprintf("%s (%d/%d)", name, o.Share.Index, o.Share.Of)
	}
	return &Result{Start: start, GaveUp: map[string]int64{}, ByEdge: map[string]Tally{}, ByLine: map[int64]Tally{},
		Setup:    Setup{o.Plan.String(), o.Plan.Length(), channels, o.Player.Adaptive, o.Player.Low.On, o.Token != nil, o.Audience.String()},
		Machines: []Machine{{Name: name, Share: o.Share, Cores: runtime.GOMAXPROCS(0)}}}
}

// last returns the latest second.
func (r *Result) last() Tally {
	if len(r.Timeline) == 0 {
		return Tally{}
	}
	return r.Timeline[len(r.Timeline)-1]
}

// Good reports whether all viewers played without a fault.
func (r *Result) Good() bool {
	return r.Started == r.Viewers && r.Stalls+r.Silences == 0 && r.Missing == 0 && len(r.Failures)+len(r.Broken)+len(r.GaveUp)+len(r.Limits) == 0
}

// Judge sets the limits and the warnings.
func (r *Result) Judge() {
	r.Limits, r.Warnings = r.findLimits(), nil
	for _, m := range r.Machines {
		r.Warnings = append(r.Warnings, m.warnings()...)
		if m.Offset > 1 {
			r.Warnings = append(r.Warnings, fmt.Sprintf("%s started %d s after the first machine: give all the same --at, and synchronise their clocks", m.Name, m.Offset))
		}
		if m.Early > time.Second {
			r.Warnings = append(r.Warnings, fmt.Sprintf("%s stopped %s early, in a plan of %s", m.Name, m.Early.Round(time.Second), r.Setup.Length))
		}
	}
	if r.Ended > 0 {
		r.Warnings = append(r.Warnings, fmt.Sprintf("%d viewers left early, because their playlist had ended: the edges had less load than planned", r.Ended))
	}
	if r.Missing > 0 {
		r.Warnings = append(r.Warnings, fmt.Sprintf("these are the results of only %d of the %d machines", len(r.Machines), len(r.Machines)+r.Missing))
	}
}

// Merge adds up the results of machines that played shares of one plan at the same time. Names are those of their files.
func Merge(names []string, results []*Result) (*Result, error) {
	for i, r := range results {
		if len(r.Machines) == 0 || len(r.Timeline) == 0 || r.Start.IsZero() {
			return nil, fmt.Errorf("%s: it is not what weir bench viewers --json prints", names[i])
		}
	}
	first := slices.MinFunc(results, func(a, b *Result) int { return a.Start.Compare(b.Start) })
	all := &Result{Start: first.Start, Setup: results[0].Setup, GaveUp: map[string]int64{}, ByEdge: map[string]Tally{}, ByLine: map[int64]Tally{}}
	shares := map[int]string{}
	for i, r := range results {
		if err := r.fits(results[0], first); err != nil {
			return nil, fmt.Errorf("%s: %w", names[i], err)
		}
		late := r.Start.Sub(all.Start)
		offset := int(late.Round(time.Second) / time.Second)
		for _, m := range r.Machines {
			if other, ok := shares[m.Share.Index]; ok {
				return nil, fmt.Errorf("%s and %s both have share %d/%d: give each machine its own --share", other, names[i], m.Share.Index, m.Share.Of)
			}
			shares[m.Share.Index] = names[i]
			m.Offset += offset
			all.Machines = append(all.Machines, m)
		}
		all.Tally.add(r.Tally)
		all.Viewers, all.Ended, all.Took = all.Viewers+r.Viewers, all.Ended+r.Ended, max(all.Took, late+r.Took)
		for why, n := range r.GaveUp {
			all.GaveUp = count(all.GaveUp, why, n)
		}
		for why, n := range r.Unreachable {
			all.Unreachable = count(all.Unreachable, why, n)
		}
		for step, t := range r.Steps {
			all.addStep(step, t)
		}
		all.Notices = append(all.Notices, r.Notices...)
		for edge, t := range r.ByEdge {
			addTo(all.ByEdge, edge, t)
		}
		for speed, t := range r.ByLine {
			addTo(all.ByLine, speed, t)
		}
		all.Timeline = append(all.Timeline, make([]Tally, max(0, offset+len(r.Timeline)-len(all.Timeline)))...)
		for second, t := range r.Timeline {
			all.Timeline[offset+second].add(t)
		}
	}
	slices.SortFunc(all.Machines, func(a, b Machine) int { return cmp.Compare(a.Share.Index, b.Share.Index) })
	all.Missing = all.Machines[0].Share.Of - len(shares)
	all.Judge()
	return all, nil
}

// fits returns why r is not of the same run as model, whose earliest machine is first.
func (r *Result) fits(model, first *Result) error {
	switch {
	case r.Setup != model.Setup || r.Machines[0].Share.Of != model.Machines[0].Share.Of:
		return errors.New("its plan or flags differ from those of the first file: give all machines the same, but for --share")
	case r.Start.Sub(first.Start) > min(first.Took, maxLength)+time.Minute:
		return errors.New("it started after another machine had stopped: give all the same --at")
	}
	return nil
}
