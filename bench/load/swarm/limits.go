package swarm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/bench"
	"weir/bench/internal/report"
)

// A Limit is one cause of what went wrong for viewers.
type Limit struct {
	Cause    Cause
	At       time.Duration // when viewers first met it, from the start of the run
	Text     string
	Remedy   string
	Seen     []string // what viewers saw of it
	Evidence string   `json:",omitempty"` // what the service or a load generator reported at that time
}

// A Notice is a limit that an edge has reported during the run.
type Notice struct {
	At    time.Time // when it was first seen
	Node  string
	Cause string // as the metric weir_node_recent_losses names it
	Harm  bool   // the edge has refused or lost something; else it is only close to the limit
	Text  string // its warning, for people
}

// A symptom is one thing that went wrong for viewers.
type symptom struct {
	at      time.Duration
	seen    string
	cause   Cause // as far as viewers can tell
	isDelay bool  // no edge has given a reason, so the load generator may be that
}

const (
	// noticeDelay is how much later than viewers a node may report a limit, since nodes pass their reports on at intervals.
	noticeDelay = 30 * time.Second
	// A load generator explains a delay if it was at a limit for busySeconds of the seconds within nearSeconds of it, or
	// has kept a viewer waiting for blamedLag.
	nearSeconds, busySeconds = 10, 3
	blamedLag                = time.Second
)

// findLimits groups the symptoms by their causes.
func (r *Result) findLimits() (limits []Limit) {
	all := r.symptoms()
	slices.SortStableFunc(all, func(a, b symptom) int { return cmp.Compare(a.at, b.at) })
	for _, s := range all {
		cause, evidence := r.explain(s)
		i := slices.IndexFunc(limits, func(l Limit) bool { return l.Cause == cause })
		if i < 0 {
			i = len(limits)
			limits = append(limits, Limit{Cause: cause, At: s.at, Text: explanations[cause].text, Remedy: explanations[cause].remedy})
		}
		limits[i].Seen = append(limits[i].Seen, s.seen)
		limits[i].Evidence = cmp.Or(limits[i].Evidence, evidence)
	}
	return limits
}

func (r *Result) symptoms() (all []symptom) {
	since := func(e bench.Events) time.Duration { return max(0, e.First.Sub(r.Start)) }
	for _, step := range bench.Steps() {
		t := r.Steps[step]
		if t == nil {
			continue
		}
		for _, why := range slices.Sorted(maps.Keys(t.Refused)) {
			e, cause := t.Refused[why], causeOfRefusal(step, why)
			all = append(all, symptom{since(e), fmt.Sprintf("%d × %s in %s", e.Count, why, step), cause, cause == Unreachable})
		}
		if t.isSlow() && len(t.Refused) == 0 { // else the retries have made it slow
			all = append(all, symptom{since(t.Slow), fmt.Sprintf("%d × more than %s for %s", t.Slow.Count, step.Threshold(), step), causeOfDelay(step), true})
		}
	}
	if r.Stalls+r.Silences > 0 {
		all = append(all, r.stallSymptom())
	}
	return all
}

func (r *Result) stallSymptom() symptom {
	s := symptom{seen: fmt.Sprintf("%d × a stall", max(r.Stalls, r.Silences)), cause: Stalls, isDelay: true}
	if second := slices.IndexFunc(r.Timeline, func(t Tally) bool { return t.Stalls+t.Silences > 0 }); second >= 0 {
		// A stall may be counted only at its end.
		s.at = max(0, time.Duration(second+1)*time.Second-r.Timeline[second].Stood)
	}
	if free := r.ByLine[0]; free.Stalls+free.Silences == 0 {
		s.cause, s.isDelay = SlowLines, false
	}
	return s
}

// explain returns the cause of a symptom, and what shows that. A load generator that cannot keep up comes first, since
// its slow reading also misleads the edges.
func (r *Result) explain(s symptom) (_ Cause, evidence string) {
	for _, m := range r.Machines {
		if cause := m.limitAround(int(s.at/time.Second) - m.Offset); s.isDelay && cause != "" {
			return cause, "it was " + m.Name
		}
	}
	var best *Notice
	for i, n := range r.Notices {
		fits := slices.Contains(s.cause.candidates(), causeOfNotice(n.Cause)) && n.At.Sub(r.Start) <= s.at+noticeDelay
		if fits && (best == nil || n.Harm && !best.Harm || n.Harm == best.Harm && n.At.Before(best.At)) {
			best = &r.Notices[i]
		}
	}
	if best == nil {
		return s.cause, ""
	}
	return causeOfNotice(best.Cause), best.Node + " says: " + best.Text
}

// limitAround returns the limit at which the machine was around one of its seconds, or "".
func (m Machine) limitAround(second int) Cause {
	from, to := second-nearSeconds, second+nearSeconds
	if m.secondsAtFullLink(from, to) >= busySeconds {
		return GeneratorLink
	}
	if busy, lag := m.secondsAtFullCPU(from, to); busy >= busySeconds || lag >= blamedLag {
		return GeneratorCPU
	}
	return ""
}

// AwaitsNotice reports whether a report of an edge that has yet to arrive could say more about the first limit.
func (r *Result) AwaitsNotice() bool {
	if len(r.Limits) == 0 {
		return false
	}
	first := r.Limits[0]
	return first.Evidence == "" && first.Cause.candidates() != nil && time.Since(r.Start) < first.At+noticeDelay
}

// limitRows returns the limits in two columns.
func (r *Result) limitRows() (all [][2]string) {
	if len(r.Limits) == 0 && r.IsRehearsal() {
		return [][2]string{{"first limit", "none was met"}}
	}
	name := "first limit"
	for _, l := range r.Limits {
		all = append(all, [2]string{name, l.headline()})
		for _, line := range l.details() {
			all = append(all, [2]string{"", line})
		}
		name = "then"
	}
	return all
}

func (l Limit) headline() string { return fmt.Sprintf("%s, after %s", l.Text, l.At.Round(time.Second)) }

// shownSymptoms is how many of the first symptoms of a limit a report for people has.
const shownSymptoms = 3

func (l Limit) details() []string {
	lines := []string{"viewers saw " + strings.Join(l.Seen[:min(len(l.Seen), shownSymptoms)], ", ")}
	if len(l.Seen) > shownSymptoms {
		lines[0] += ", and more"
	}
	if l.Evidence != "" {
		lines = append(lines, l.Evidence)
	}
	return append(lines, "to do: "+l.Remedy)
}

func (r *Result) limitSections() (all []report.Section) {
	if len(r.Limits) == 0 && r.IsRehearsal() {
		return []report.Section{{Title: "The first limit: none was met"}}
	}
	title := "The first limit: "
	for _, l := range r.Limits {
		all = append(all, report.Section{Title: title + l.headline(), List: l.details()})
		title = "Then: "
	}
	return all
}
