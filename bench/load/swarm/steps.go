package swarm

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/bench"
	"weir/bench/internal/report"
)

// A StepTally is what viewers saw of one step. Such tallies add up, percentiles included.
type StepTally struct {
	Count   int64            // times that it was completed
	Took    [3]time.Duration // median, 99th percentile, worst
	Buckets map[int]int64    `json:",omitempty"` // as [Tally.Startups]
	Slow    bench.Events     `json:",omitzero"`  // times that it took longer than its threshold, completed or not
	Refused bench.Refusals   `json:",omitempty"`
}

// tallyOf returns the tally of a log, without its percentiles.
func tallyOf(log *bench.StepLog) *StepTally {
	t := &StepTally{Count: int64(len(log.Times)), Buckets: map[int]int64{}, Slow: log.Slow, Refused: log.Refused}
	for _, d := range log.Times {
		t.Buckets[bucketOf(d)]++
		t.Took[2] = max(t.Took[2], d)
	}
	return t
}

func (r *Result) addStep(step bench.Step, o *StepTally) {
	if o == nil { // a file has null
		return
	}
	if r.Steps == nil {
		r.Steps = map[bench.Step]*StepTally{}
	}
	if r.Steps[step] == nil {
		r.Steps[step] = &StepTally{Buckets: map[int]int64{}}
	}
	t := r.Steps[step]
	t.Count += o.Count
	t.Slow = t.Slow.Plus(o.Slow)
	for why, e := range o.Refused {
		t.Refused = t.Refused.With(why, e)
	}
	for bucket, n := range o.Buckets {
		t.Buckets[bucket] += n
	}
	t.Took = spreadOf(t.Buckets, t.Count, max(t.Took[2], o.Took[2]))
}

// isSlow reports whether more than 1 % of the viewers waited too long.
func (t *StepTally) isSlow() bool { return 100*t.Slow.Count > t.Count }

// refusals returns the failed requests in words.
func (t *StepTally) refusals() string {
	var all []string
	for _, why := range slices.Sorted(maps.Keys(t.Refused)) {
		all = append(all, fmt.Sprintf("%d × %s", t.Refused[why].Count, why))
	}
	return strings.Join(all, ", ")
}

// percentile returns one of Took, as people read it.
func (t *StepTally) percentile(i int) string {
	if t.Count == 0 {
		return "-"
	}
	return max(ms(t.Took[i]), time.Millisecond).String()
}

// stepTable returns a row for each step that viewers have taken.
func (r *Result) stepTable() string {
	var b strings.Builder
	row := func(cells ...any) {
		b.WriteString(strings.TrimSpace(fmt.Sprintf("%-14v %7v %9v %9v  %v", cells...)) + "\n")
	}
	row("step", "count", "median", "p99", "refused")
	for _, step := range bench.Steps() {
		if t := r.Steps[step]; t != nil {
			row(step, t.Count, t.percentile(0), t.percentile(1), t.refusals())
		}
	}
	return b.String()
}

func (r *Result) stepSection() report.Section {
	s := report.Section{Title: "The steps of the arrival", Text: []string{"Each has its count, its median and its p99. The times include retries."}}
	for _, step := range bench.Steps() {
		t := r.Steps[step]
		if t == nil {
			continue
		}
		if len(t.Refused) > 0 {
			s.List = append(s.List, fmt.Sprintf("Refused in %s: %s", step, t.refusals()))
		}
		figure := report.Figure{Name: fmt.Sprintf("%s, %d times", step, t.Count), Value: t.percentile(0) + ", " + t.percentile(1)}
		if most := step.Threshold(); most > 0 {
			figure.Bar, figure.Missed = fmt.Sprintf("99 %% within %s", most), t.isSlow()
		}
		if step != bench.Watching {
			s.Figures = append(s.Figures, figure)
		}
	}
	return s
}
