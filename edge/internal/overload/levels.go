package overload

import (
	"slices"
	"sync/atomic"
	"time"
)

// A Priority says which requests are served first under load: running sessions go before new ones.
type Priority uint8

const (
	Playing   Priority = iota // playlists of running sessions, and files that are no media
	Live                      // live media, and the media of running sessions
	Joining                   // new sessions of live channels
	Rewinding                 // new sessions of DVR and VOD
	Prefetch                  // what no viewer has requested yet
	Priorities
)

func (p Priority) String() string {
	return [...]string{"playing", "live", "joining", "rewinding", "prefetch"}[min(p, Priorities-1)]
}

// Usage is what a node uses at the moment, and its limits. A limit of 0 means none.
type Usage struct {
	Requests    int64 `json:"requests"` // in progress
	MaxRequests int64 `json:"max_requests"`
	Sent        int64 `json:"sent"`     // bytes since the start
	MaxRate     int64 `json:"max_rate"` // bytes a second
	Fills       int64 `json:"fills"`    // requests to upstream without a response yet
	MaxFills    int64 `json:"max_fills"`
	Waiters     int64 `json:"waiters"` // viewers waiting for such a response
	MaxWaiters  int64 `json:"max_waiters"`
	Held        int64 `json:"held"` // bytes of memory that eviction cannot free
	MaxHeld     int64 `json:"max_held"`

	Processor    float64 `json:"processor"` // the used share of the processor time that the process may have
	MaxProcessor float64 `json:"max_processor"`
	// Backlog is for how long since the start the listeners could not keep up with their work. It shows a full processor
	// also where other programs take much of it.
	Backlog time.Duration `json:"backlog_ns"`
}

// A load is the usage as shares of the limits. Only the rate can exceed 1, and only it can lead to
// refusing running sessions: these open no new connections, and request what others request, too.
type load struct{ requests, rate, fills, waiters, memory, processor float64 }

// limitNames are the limits in metrics, in the order of [load.shares].
var limitNames = [...]string{"requests", "bandwidth", "fills", "waiters", "memory", "processor"}

func (l load) shares() []float64 {
	return []float64{l.requests, l.rate, l.fills, l.waiters, l.memory, l.processor}
}

func (l load) most() float64 { return slices.Max(l.shares()) }

// endPausesAt is the share of requests or memory from which on paused viewers are disconnected. They use no other limit,
// and new viewers are refused well before.
const endPausesAt = 0.95

// The load levels: at level n the n lowest priorities are refused. A level is entered when the load has
// been at enter or above for the time after, and left, one at a time, when it has stayed below leave for
// calmTime. So what was refused returns step by step, and does not bring the overload back at once.
// Running sessions are not refused for a short burst, as when many viewers start and fetch the last
// seconds of a channel.
var levels = [...]struct {
	enter, leave float64
	after        time.Duration
}{
	{},                         // 0: everything is served
	{enter: 0.70, leave: 0.60}, // 1: no prefetch
	{enter: 0.80, leave: 0.70}, // 2: nor new sessions of DVR and VOD
	{enter: 0.90, leave: 0.80}, // 3: nor any new sessions
	{enter: 1.10, leave: 1.00, after: 5 * time.Second}, // 4: nor segments: players switch to a lower bitrate
	{enter: 1.30, leave: 1.20, after: 5 * time.Second}, // 5: nothing is served
}

const (
	calmTime        = 2 * time.Second
	measureInterval = 250 * time.Millisecond

	// The send rate is the mean over rateWindow, which is whole segments of the usual durations. Players that have stalled
	// together load each segment together, and a mean that favours the last moments would swing with them.
	rateWindow = 4 * time.Second
)

// A levelControl derives the load level from the usage. Its step must not be called concurrently.
type levelControl struct {
	Level atomic.Int32 // index in levels; read for each request

	// onlySending says that bandwidth and the processor are the only limits in sight. Prefetching then goes on: it adds to
	// neither, and without it players find new segments late, fall into step and fill the line all at once.
	onlySending atomic.Bool
	endsPauses  atomic.Bool
	cause       atomic.Int32 // the limit that was last high enough to refuse viewers, as an index in limitNames
	slowStart   slowStart
	processor   processorMeter

	sent  []sample               // from the last one before rateWindow on
	rate  float64                // bytes/s, averaged
	quiet time.Time              // since when the load has been below the level's leave; zero: it is not
	over  [len(levels)]time.Time // since when the load has been at each level's enter or above; zero: it is not
}

// A sample is how many bytes had been sent at one time.
type sample struct {
	at    time.Time
	bytes int64
}

// Refuses reports whether requests of priority p are refused at the current level.
func (o *levelControl) Refuses(p Priority) bool {
	return p >= Priorities-Priority(o.Level.Load()) && (p != Prefetch || !o.onlySending.Load())
}

// refused returns the names of the priorities that are refused.
func (o *levelControl) refused() []string {
	names := []string{}
	for p := range Priorities {
		if o.Refuses(p) {
			names = append(names, p.String())
		}
	}
	return names
}

// step updates the level for the usage at now. It returns the load and the new level.
func (o *levelControl) step(now time.Time, u Usage) (load, int) {
	o.sent = append(o.sent, sample{now, u.Sent})
	for len(o.sent) > 1 && now.Sub(o.sent[1].at) >= rateWindow {
		o.sent = o.sent[1:]
	}
	o.rate = float64(max(0, u.Sent-o.sent[0].bytes)) / max(rateWindow, now.Sub(o.sent[0].at)).Seconds()
	l := load{
		requests:  min(1, share(float64(u.Requests), u.MaxRequests)),
		rate:      share(o.rate, u.MaxRate),
		fills:     min(1, share(float64(u.Fills), u.MaxFills)),
		waiters:   min(1, share(float64(u.Waiters), u.MaxWaiters)),
		memory:    min(1, share(float64(u.Held), u.MaxHeld)),
		processor: o.processor.step(now, u),
	}
	level := int(o.Level.Load())
	for i := range o.over {
		if l.most() < levels[i].enter {
			o.over[i] = time.Time{}
		} else if o.over[i].IsZero() {
			o.over[i] = now
		}
	}
	for level < len(levels)-1 && !o.over[level+1].IsZero() && now.Sub(o.over[level+1]) >= levels[level+1].after {
		level++
		o.quiet = time.Time{}
	}
	switch {
	case level == 0 || l.most() >= levels[level].leave:
		o.quiet = time.Time{}
	case o.quiet.IsZero():
		o.quiet = now
	case now.Sub(o.quiet) >= calmTime:
		level--
		o.quiet = now
	}
	o.onlySending.Store(max(l.requests, l.fills, l.waiters, l.memory) < levels[1].leave)
	o.endsPauses.Store(max(l.requests, l.memory) >= endPausesAt)
	if l.most() >= levels[2].enter {
		o.cause.Store(int32(slices.Index(l.shares(), l.most())))
	}
	o.Level.Store(int32(level))
	o.slowStart.step(l.processor, o.Refuses(Joining) && limitNames[o.cause.Load()] == "processor")
	return l, level
}

func share(used float64, limit int64) float64 {
	if limit <= 0 {
		return 0
	}
	return used / float64(limit)
}
