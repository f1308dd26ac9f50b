package rehearsal

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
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
	// maxNotices bounds how many warnings are kept.
	maxNotices = 100
)

// A Monitor collects the warnings of a service while viewers watch. An edge does not tell viewers which of its limits it
// has met, but its warnings do. It is safe for concurrent use.
type Monitor struct {
	admin *api.Client
	start time.Time

	mu      sync.Mutex // guards the rest
	notices []swarm.Notice
	index   map[string]int // in notices, by cause
	failure error          // of the latest look
}

// NewMonitor returns a monitor of what happens from now on.
func NewMonitor(admin *api.Client) *Monitor {
	return &Monitor{admin: admin, start: time.Now(), index: map[string]int{}}
}

// Run looks at intervals until ctx is done.
func (m *Monitor) Run(ctx context.Context) {
	for backoff.Sleep(ctx, lookEvery) {
		m.look(ctx)
	}
}

// Judge gives a result the warnings, and judges it. While its first limit is vague and ctx is not done, it waits for nodes
// whose reports are still on their way.
func (m *Monitor) Judge(ctx context.Context, r *swarm.Result) {
	for late := 0; ; late++ {
		m.look(context.WithoutCancel(ctx))
		m.mu.Lock()
		r.Notices = slices.Clone(m.notices)
		failure := m.failure
		m.mu.Unlock()
		r.Judge()
		if failure != nil {
			r.Warnings = append(r.Warnings, fmt.Sprintf("the service's own warnings cannot be read, so a limit may be named less exactly: %v", failure))
		}
		if failure != nil || late == lateLooks || !r.AwaitsNotice() || !backoff.Sleep(ctx, lookEvery) {
			return
		}
	}
}

func (m *Monitor) look(ctx context.Context) {
	bounded, cancel := context.WithTimeout(ctx, 3*lookEvery)
	defer cancel()
	all, err := m.admin.Machines(bounded)
	if ctx.Err() != nil {
		return
	}
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failure = err
	for _, machine := range all.Machines {
		for _, text := range machine.Warnings {
			m.note(now, machine.Name, text)
		}
	}
}

// The forms that node/health gives to warnings about harm, and about a limit that is close.
var (
	harmWarning = regexp.MustCompile(`^(.+) \(\d+ .+ in the last \d+ minutes, most recently (\w+) ago\): `)
	nearWarning = regexp.MustCompile(`^\d+ % of (.+?): `)
)

// note keeps a warning that is about the time of the run. The caller holds m.mu.
func (m *Monitor) note(now time.Time, node, text string) {
	n := swarm.Notice{At: now, Node: printable(node), Text: printable(text)}
	var cause string
	if found := harmWarning.FindStringSubmatch(text); found != nil {
		ago, err := time.ParseDuration(found[2])
		if err != nil || ago > now.Sub(m.start)+time.Second { // it lasts for minutes, and may be that of an earlier run
			return
		}
		cause, n.At, n.Harm = found[1], now.Add(-ago), true
	} else if found := nearWarning.FindStringSubmatch(text); found != nil {
		cause = found[1]
	} else {
		return
	}
	if i, known := m.index[cause]; !known && len(m.notices) < maxNotices {
		m.index[cause] = len(m.notices)
		m.notices = append(m.notices, n)
	} else if known && n.Harm && m.notices[i].Node == n.Node {
		m.notices[i].Text = n.Text // it has the latest count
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
