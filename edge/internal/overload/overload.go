// Package overload does load shedding: it measures how close a node is to its limits, and says which
// priorities to refuse.
//
// It promises that running sessions go on before new ones begin, and live streams before recordings, and
// that what was refused is admitted again step by step.
//
// Four times a second it measures requests, bandwidth, fetches, waiting requests, memory and the processor,
// and the highest share decides. From 70 % the edge prefetches nothing, unless only its bandwidth or processor
// is that high. From 80 % it refuses new sessions of DVR and VOD, and from 90 % all new sessions. Segments and
// running sessions are refused only when bandwidth has been 10 % and 30 % over its limit for five seconds.
//
// Without a configured bandwidth the limit is that of the [Uplink], which refuses no running session, and new ones only from
// 97 % while quality is lowered. Lists, EPGs, images and what players read ahead of videos are slowed to the bandwidth that
// is spare, and so do not count as load.
package overload

import (
	"context"
	"log/slog"
	"math"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/loop"
)

// A Shedder decides which requests to refuse under load.
type Shedder struct {
	levelControl
	usage   func() Usage    // nil: nothing is refused
	videos  func() float64  // the used share of their budget, which refuses viewers by itself
	loaded  atomic.Uint64   // the load at the last measurement, as float bits
	needed  atomic.Int64    // see NeededRate
	credits [1 << 14]credit // of the sessions of videos, by their hash
	log     *slog.Logger
	metrics *shedMetrics
}

func New(usage func() Usage, videos func() float64, log *slog.Logger, r prometheus.Registerer) *Shedder {
	return &Shedder{usage: usage, videos: videos, log: log, metrics: newShedMetrics(r)}
}

// Run measures the load periodically until ctx is done.
func (s *Shedder) Run(ctx context.Context) error {
	if s.usage == nil {
		<-ctx.Done()
		return nil
	}
	for range loop.OnBeat(ctx, measureInterval) {
		s.Measure(time.Now())
	}
	return nil
}

func (s *Shedder) Measure(now time.Time) {
	before := int(s.Level.Load())
	u := s.usage()
	l, level := s.step(now, u)
	s.metrics.limit.Set(float64(u.limit()))
	s.metrics.behind.Set(u.Uplink.Behind)
	s.metrics.load(l, level)
	s.metrics.videos.Set(s.videos())
	s.loaded.Store(math.Float64bits(l.most()))
	s.needed.Store(int64(s.rate))
	if level == before {
		return
	}
	attrs := []any{"level", level, "requests", percent(l.requests), "bandwidth", percent(max(l.rate, l.uplink)), "fills", percent(l.fills),
		"waiters", percent(l.waiters), "memory", percent(l.memory), "processor", percent(l.processor)}
	switch {
	case max(level, before) == 1 && s.onlySending.Load(): // the load that edges are planned for; nothing is refused
	case level == 0:
		s.log.Info("overload is over, all requests are served again", attrs...)
	case level > before:
		s.log.Warn("overload: refusing more", append(attrs, "refused", strings.Join(s.refused(), ","))...)
	default:
		s.log.Info("overload: refusing less", append(attrs, "refused", strings.Join(s.refused(), ","))...)
	}
}

// NeededRate returns the bytes a second on the uplink at the last measurement, without those that can give way.
func (s *Shedder) NeededRate() float64 { return float64(s.needed.Load()) }

// MayPrefetch reports whether there is capacity to fetch what no viewer has requested yet. A refusal is
// counted.
func (s *Shedder) MayPrefetch() bool {
	if s.Refuses(Prefetch) {
		s.metrics.shed[Prefetch].Inc()
		return false
	}
	return true
}

// Enabled reports whether load is shed at all.
func (s *Shedder) Enabled() bool { return s.usage != nil }

// Strained reports whether [Shedder.Admit] may refuse anything but [Extras].
func (s *Shedder) Strained() bool { return s.Level.Load() > 0 || s.slowStart.on.Load() }

// Admit reports whether a viewer's request with priority p is served. A refusal is counted.
func (s *Shedder) Admit(p Priority) bool {
	admitted := !s.Refuses(p)
	if p.startsSession() {
		admitted = (admitted || s.probe.take()) && s.slowStart.take()
	}
	if admitted {
		return true
	}
	s.metrics.shed[p].Inc()
	if p != Extras {
		s.metrics.refusals[s.cause.Load()].Inc()
	}
	return false
}

// WouldRefuse reports whether [Shedder.Admit] would refuse priority p now. It takes and counts nothing.
func (s *Shedder) WouldRefuse(p Priority) bool {
	if !p.startsSession() {
		return s.Refuses(p)
	}
	return s.Refuses(p) && !s.probe.open.Load() || s.slowStart.isUsedUp()
}

// LacksOnlyBandwidth reports whether the edge has room for viewers who get their segments elsewhere.
func (s *Shedder) LacksOnlyBandwidth() bool { return !s.besideLink.Load() && !s.slowStart.on.Load() }

// CanAwaitRelief reports whether the edge lacks only what sending takes, which is bandwidth and processor time, and can bear
// further viewers until some get their segments elsewhere.
func (s *Shedder) CanAwaitRelief() bool { return s.relievable.Load() }

// RefusesReports reports whether players have to keep their reports. Those take no bandwidth, and show what a full link
// does to viewers.
func (s *Shedder) RefusesReports() bool { return s.Level.Load() > 0 && !s.onlyLink.Load() }

// EndsPauses reports whether those who watch need the connections or the memory of paused viewers.
func (s *Shedder) EndsPauses() bool { return s.endsPauses.Load() }

func percent(share float64) int { return int(share*100 + 0.5) }

// Overload is what /debug/overload shows.
type Overload struct {
	Level   int      `json:"level"`
	Load    float64  `json:"load"` // the largest used share of any limit at the last measurement, from 0 to 1; bandwidth may exceed 1
	Refused []string `json:"refused"`
	Usage   Usage    `json:"usage"`

	// Ahead is Load with the bursts of starting players, by which a surge shows seconds earlier.
	Ahead float64 `json:"-"`
	// Needed is [Shedder.NeededRate].
	Needed float64 `json:"-"`
}

// Overload returns the current level, what is refused, and the usage that led to it. Its MaxRate is the limit in
// force, whether that is configured or detected.
func (s *Shedder) Overload() Overload {
	o := Overload{Level: int(s.Level.Load()), Load: math.Float64frombits(s.loaded.Load()), Refused: s.refused(), Needed: s.NeededRate()}
	if s.usage != nil {
		o.Usage = s.usage()
		o.Usage.MaxRate = o.Usage.limit()
		o.Ahead = max(o.Load, min(1, share(s.NeededRate(), o.Usage.MaxRate)))
	}
	return o
}
