// Package health tells operators why a node has refused viewers or lost media, and which limits it is close to.
//
// It reads the metrics that the node's parts keep anyway, by the table in causes.go. It promises one warning for each
// cause, with the count and the config key, which is there at the next look and ends five minutes after the last
// event. A look gathers no series of single channels.
package health

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"time"

	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
)

const (
	window   = 5 * time.Minute // for so long an event is reported
	interval = 5 * time.Second // between samples while no operator looks
	// calmInterval replaces it while nothing is wrong. Prometheus usually scrapes no more often.
	calmInterval = 15 * time.Second
	// A sample is reused for reuseFactor times as long as it took, up to maxReuse, since anybody may request /-/ready.
	reuseFactor = 10
	maxReuse    = time.Second
)

// Options configures a monitor.
type Options struct {
	Registry *Registry // in which the node's parts register their metrics
	Prefixed bool      // config keys start with origin. or edge., as in weir serve

	IgnoreMachine bool // a busy or nearly full machine is reported only once it has done harm
}

// A Monitor watches one node.
type Monitor struct {
	o       Options
	metrics *metrics

	mu       sync.Mutex // guards what follows, and keeps samples in order
	watches  []watch
	warnings []warning
	stale    time.Time // when warnings are
	asked    time.Time // when any other caller than Run has last had them
}

// New returns a monitor that has seen nothing yet.
func New(o Options) *Monitor {
	m := &Monitor{o: o, metrics: newMetrics(o.Registry)}
	for _, c := range causes {
		w := watch{cause: c}
		if c.shared && o.IgnoreMachine {
			w.use = selector{}
		}
		w.key = m.spell(keyMark.FindString(c.remedy))
		w.remedy = m.spell(c.remedy)
		m.watches = append(m.watches, w)
	}
	return m
}

// keyMark matches a config key in a remedy.
var keyMark = regexp.MustCompile(`\{(origin\.|edge\.)([\w.]+)\}`)

// spell writes the keys in text as this node's config file has them.
func (m *Monitor) spell(text string) string {
	if m.o.Prefixed {
		return keyMark.ReplaceAllString(text, "$1$2")
	}
	return keyMark.ReplaceAllString(text, "$2")
}

// Run takes samples until ctx is done, so that events have their time and the metrics are current.
func (m *Monitor) Run(ctx context.Context) error {
	for range loop.OnBeat(ctx, interval) {
		if m.isDue() {
			m.current()
		}
	}
	return nil
}

// isDue reports whether Run has to take a sample.
func (m *Monitor) isDue() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	calm := len(m.warnings) == 0 && !slices.ContainsFunc(m.watches, func(w watch) bool { return !w.high.IsZero() })
	if calm && time.Since(m.stale) < calmInterval-interval/2 {
		return false
	}
	return time.Since(m.asked) >= interval
}

// A warning is a problem that the monitor has found. Its subject is the name of its cause.
type warning struct {
	problem.Problem
	yieldsTo problem.Code // it is left out while a part has that problem
	total    int64        // events of the cause since the start; 0: its limit is only close
}

// storeKey matches a key of the origin's disk or memory in a warning of a part, which knows no prefixes.
var storeKey = regexp.MustCompile(`(^|[ (])(store\.(?:dir|max|keep_free|memory|s3)\b)`)

// Warnings takes a sample, and returns a problem for each cause: first those that have done harm, then the limits that
// are close, then the given warnings of the node's parts.
func (m *Monitor) Warnings(ofParts ...problem.Problem) (all problem.List) {
	m.mu.Lock()
	m.asked = time.Now()
	m.mu.Unlock()
	for _, w := range m.current() {
		if !problem.List(ofParts).Has(w.yieldsTo) {
			all = append(all, w.Problem)
		}
	}
	for _, p := range ofParts {
		if m.o.Prefixed {
			p.Text = storeKey.ReplaceAllString(p.Text, "${1}origin.$2")
		}
		all = append(all, p)
	}
	return all
}

// Causes takes a sample, and returns the causes of the monitor's own warnings in a form for programs.
func (m *Monitor) Causes() (all []api.Cause) {
	for _, w := range m.current() {
		if w.Subject != "" {
			all = append(all, api.Cause{Name: w.Subject, Total: w.total, Warning: w.Text})
		}
	}
	return all
}

func (m *Monitor) current() []warning {
	m.mu.Lock()
	defer m.mu.Unlock()
	if now := time.Now(); !now.Before(m.stale) {
		m.warnings = m.sample(now)
		m.stale = time.Now().Add(min(reuseFactor*time.Since(now), maxReuse))
	}
	return m.warnings
}

func (m *Monitor) sample(now time.Time) []warning {
	var harms, nears []warning
	all, err := m.o.Registry.read()
	if err != nil {
		harms = append(harms, warning{Problem: problem.New(problem.MetricsUnreadable, "",
			"some metrics cannot be read, so problems may go unreported: "+err.Error())})
	}
	for i := range m.watches {
		w := &m.watches[i]
		events := all.pick(w.events...)
		share, measured := all.share(w.use, w.of)
		if measured && w.room && all.isZero(w.of) {
			share = 1
		}
		count := w.count(events, now)
		near := w.isNear(share, now)
		if len(events) > 0 || measured || count > 0 || w.exported {
			m.metrics.set(w, count, near)
			w.exported = true
		}
		told, _ := all.share(w.unless, selector{})
		switch {
		case told > 0:
		case count > 0:
			harms = append(harms, warning{problem.New(problem.RecentLosses, w.name, w.harmText(count, now)), w.ongoing, w.total})
		case near:
			text := fmt.Sprintf("%.0f %% of %s: %s", 100*min(1, share), w.near, w.remedy)
			nears = append(nears, warning{Problem: problem.New(problem.LimitClose, w.name, text), yieldsTo: w.reached})
		}
	}
	return append(harms, nears...)
}
