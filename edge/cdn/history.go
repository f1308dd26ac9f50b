package cdn

import (
	"cmp"
	"slices"
	"time"
)

// A history has the former plans whose segments are still listed, so that those keep their URLs over a restart.
type history struct {
	Plans   []savedPlan            `json:"plans,omitempty"`   // the oldest first
	Since   int64                  `json:"since,omitempty"`   // when the current plan was made
	Windows map[string]savedWindow `json:"windows,omitempty"` // by the path of the playlist
}

type savedPlan struct {
	Made     int64         `json:"made"`
	Always   []savedOption `json:"always,omitempty"`
	Overflow []savedOption `json:"overflow,omitempty"`
	Moved    int           `json:"moved"`
	Returned [groups]int64 `json:"returned"`
}

type savedOption struct {
	Fingerprint string        `json:"fingerprint"`
	Countries   []string      `json:"countries,omitempty"`
	Skew        time.Duration `json:"skew,omitempty"`
}

type savedWindow struct {
	Spans    []savedSpan   `json:"spans"`
	Duration time.Duration `json:"duration"`
}

type savedSpan struct {
	From    uint64 `json:"from"`
	Plan    int64  `json:"plan"` // when it was made
	Hour    int64  `json:"hour,omitempty"`
	TooLong bool   `json:"too_long,omitempty"`
}

// history leaves out the windows that an edge would list alike without it, so it is mostly empty.
func (s *Set) history() (h history) {
	st := s.state.Load()
	current := st.current()
	oldest := current.made
	h.Windows = map[string]savedWindow{}
	for path, found := range s.windows.Range {
		w := found.(*window).saved()
		if slices.ContainsFunc(w.Spans, func(s savedSpan) bool { return s.Plan < current.made || s.Hour != 0 || s.TooLong }) {
			h.Windows[path.(string)], h.Since, oldest = w, current.made, min(oldest, w.Spans[0].Plan)
		}
	}
	plans := slices.Clone(st.plans[slices.Index(st.plans, st.planAt(oldest)) : len(st.plans)-1])
	for _, p := range slices.CompactFunc(plans, (*plan).isSavedAs) {
		h.Plans = append(h.Plans, savedPlan{p.made, savedOptions(p.always), savedOptions(p.overflow), p.moved, p.returned})
	}
	return h
}

// isSavedAs ignores autoscaled edges, which are not saved. They may change the plan several times a second.
func (p *plan) isSavedAs(q *plan) bool {
	return p.shares == q.shares && slices.EqualFunc(p.always, q.always, option.equal) && slices.EqualFunc(p.overflow, q.overflow, option.equal)
}

func (w *window) saved() savedWindow {
	w.mu.Lock()
	defer w.mu.Unlock()
	saved := savedWindow{Duration: w.duration.Round(time.Hour)} // so that the file seldom changes
	for _, s := range w.spans {
		saved.Spans = append(saved.Spans, savedSpan{s.from, s.plan.made, s.hour, s.unsigned})
	}
	return saved
}

func savedOptions(options []option) (all []savedOption) {
	for _, o := range options {
		all = append(all, savedOption{o.fingerprint, o.countries, o.skew})
	}
	return all
}

// restoreHistory puts the history of the state file before the first plan, once. The caller holds s.mu, and publishes then.
func (s *Set) restoreHistory(now time.Time) {
	h := s.file.atStart.History
	s.file.atStart.History = history{}
	if len(h.Windows) == 0 {
		return
	}
	st := &state{}
	for _, p := range h.Plans {
		st.plans = append(st.plans, &plan{made: p.Made, always: s.optionsOf(p.Always), overflow: s.optionsOf(p.Overflow),
			shares: shares{moved: p.Moved, returned: p.Returned}})
	}
	current := s.nextPlan(now)
	current.made = h.Since
	st.plans = append(st.plans, current)
	slices.SortStableFunc(st.plans, func(a, b *plan) int { return cmp.Compare(a.made, b.made) })
	for path, saved := range h.Windows {
		w := newWindow(path, now)
		w.duration = saved.Duration
		for _, s := range saved.Spans {
			w.spans = append(w.spans, span{s.From, terms{st.planAt(s.Plan), s.Hour, s.TooLong}})
		}
		s.windows.Store(path, w)
	}
	s.state.Store(st)
}

// optionsOf leaves out a CDN that has other keys now, since the file has no secrets. The caller holds s.mu.
func (s *Set) optionsOf(saved []savedOption) (all []option) {
	for _, o := range saved {
		i := slices.IndexFunc(s.entries, func(e *entry) bool { return e.fingerprint() == o.Fingerprint })
		if i < 0 {
			continue
		}
		at := s.entries[i].serving
		if at == nil {
			at = newEndpoint(s.entries[i], o.Skew)
			at.failed.Store(true)
		}
		all = append(all, option{Endpoint: at, countries: o.Countries})
	}
	return all
}
