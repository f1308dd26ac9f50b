package rehearsal

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"weir/bench/load/swarm"
	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
)

const (
	// lookEvery is how often nodes pass their reports on.
	lookEvery = 5 * time.Second
	// lateLooks is how many looks after the run wait for the reports of other nodes.
	lateLooks = 2
	// maxNotices bounds how many are kept.
	maxNotices = 100
)

// A Monitor collects the limits that edges meet while viewers watch. An edge does not tell viewers which of its limits it
// has met, but it counts its refusals by their causes.
type Monitor struct {
	admin   *api.Client
	notices []swarm.Notice
	totals  map[string]map[string]int64 // by machine and cause, as far as they were seen
}

// NewMonitor returns a monitor that has seen nothing.
func NewMonitor(admin *api.Client) *Monitor {
	return &Monitor{admin: admin, totals: map[string]map[string]int64{}}
}

// Run looks at once, and then at intervals until ctx is done.
func (m *Monitor) Run(ctx context.Context) {
	for ok := true; ok; ok = backoff.Sleep(ctx, lookEvery) {
		_ = m.look(ctx) // the next look finds the same counters, and Judge reports a failure of the last one
	}
}

// Judge gives a result the notices, and judges it. While its first limit is vague and ctx is not done, it waits for nodes
// whose reports are still on their way. Run must have returned.
func (m *Monitor) Judge(ctx context.Context, r *swarm.Result) {
	for late := 0; ; late++ {
		err := m.look(context.WithoutCancel(ctx))
		r.Notices = m.notices
		r.Judge()
		if err != nil {
			r.Warnings = append(r.Warnings, fmt.Sprintf("the edges' own reports cannot be read, so a limit may be named less exactly: %v", err))
		}
		if err != nil || late == lateLooks || !r.AwaitsNotice() || !backoff.Sleep(ctx, lookEvery) {
			return
		}
	}
}

func (m *Monitor) look(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 3*lookEvery)
	defer cancel()
	all, err := m.admin.Machines(ctx)
	now := time.Now()
	for _, machine := range all.Machines {
		if machine.ID != "" && slices.Contains(machine.Parts, api.PartEdge) {
			m.compare(now, &machine)
		}
	}
	return err
}

// compare notes the causes whose totals have risen, and the limits that are close. An edge's first report only sets its
// totals, since those may be from an earlier run.
func (m *Monitor) compare(now time.Time, edge *api.Machine) {
	totals, isKnown := m.totals[edge.ID]
	if !isKnown {
		totals = map[string]int64{}
		m.totals[edge.ID] = totals
	}
	for _, c := range edge.Causes {
		hasRisen := isKnown && c.Total > totals[c.Name]
		totals[c.Name] = max(totals[c.Name], c.Total) // a report that another node has passed on may be older
		if hasRisen || c.Total == 0 {
			m.note(swarm.Notice{At: now, Node: printable(edge.Name), Cause: c.Name, Harm: hasRisen, Text: printable(c.Warning)})
		}
	}
}

// note keeps the first notice of each kind, with the latest words of its edge.
func (m *Monitor) note(n swarm.Notice) {
	i := slices.IndexFunc(m.notices, func(old swarm.Notice) bool { return old.Cause == n.Cause && old.Harm == n.Harm })
	switch {
	case i < 0 && len(m.notices) < maxNotices:
		m.notices = append(m.notices, n)
	case i >= 0 && m.notices[i].Node == n.Node:
		m.notices[i].Text = n.Text
	}
}

// printable leaves out what would control a terminal.
func printable(text string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsPrint(c) {
			return c
		}
		return -1
	}, text)
}
