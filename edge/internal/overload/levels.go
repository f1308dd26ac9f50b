package overload

import (
	"cmp"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/protocol/threshold"
)

// A Priority says which requests are served first under load: running sessions go before new ones.
type Priority uint8

const (
	Playing   Priority = iota // playlists of running sessions, and files that are no media
	Live                      // live media, and the media of running sessions
	Joining                   // new sessions of live channels
	Rewinding                 // new sessions of DVR and VOD
	Extras                    // EPGs and images
	Prefetch                  // what no viewer has requested yet
	Priorities
)

func (p Priority) String() string {
	return [...]string{"playing", "live", "joining", "rewinding", "extras", "prefetch"}[min(p, Priorities-1)]
}

// refusedFrom is the level from which each priority is refused.
var refusedFrom = [Priorities]int32{Playing: 5, Live: 4, Joining: 3, Rewinding: 2, Extras: 2, Prefetch: 1}

func (p Priority) startsSession() bool { return p == Joining || p == Rewinding }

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

	// Uplink limits the bandwidth where MaxRate is 0. It never leads to refusing running sessions.
	Uplink Uplink `json:"uplink"`
	// Lowered says that the edge has lowered the highest quality. The edge sets it itself.
	Lowered bool `json:"-"`
}

// limit returns the bytes a second that the node can send; 0: not known.
func (u *Usage) limit() int64 { return cmp.Or(u.MaxRate, u.Uplink.Speed) }

// A load is the usage as shares of the limits. Only the rate can exceed 1, and only it can lead to
// refusing running sessions: these open no new connections, and request what others request, too.
type load struct{ requests, rate, fills, waiters, memory, processor, uplink float64 }

// limitNames are the limits in metrics, in the order of [load.shares].
var limitNames = [...]string{"requests", "bandwidth", "fills", "waiters", "memory", "processor", "uplink"}

func (l load) shares() []float64 {
	return []float64{l.requests, l.rate, l.fills, l.waiters, l.memory, l.processor, l.uplink}
}

func (l load) most() float64 { return slices.Max(l.shares()) }

// The load levels: each refuses more priorities than the one before. A level is entered when the load has
// been at enter or above for the time after, and left, one at a time, when it has stayed below leave for
// calmTime. So what was refused returns step by step, and does not bring the overload back at once.
// Running sessions are not refused for a short burst, as when many viewers start and fetch the last
// seconds of a channel.
var levels = [...]struct {
	enter, leave float64
	after        time.Duration
}{
	{}, // 0: everything is served
	{enter: threshold.PrefetchStops, leave: threshold.PrefetchResumes},                        // 1: no prefetch
	{enter: threshold.RefuseRecordings, leave: threshold.AdmitRecordings},                     // 2: nor EPGs, images and new sessions of DVR and VOD
	{enter: threshold.RefuseNewViewers, leave: threshold.AdmitNewViewers},                     // 3: nor any new sessions
	{enter: threshold.RefuseSegments, leave: threshold.AdmitSegments, after: 5 * time.Second}, // 4: nor segments: players switch to a lower bitrate
	{enter: threshold.RefuseAll, leave: threshold.AdmitPlaylists, after: 5 * time.Second},     // 5: nothing is served
}

const (
	calmTime        = 2 * time.Second
	measureInterval = 250 * time.Millisecond

	// A level is left when a detected uplink is so far below enter. Its viewers stay for hours, so the wide margin of
	// leave would refuse others for all that time while there is room.
	uplinkMargin = 0.03
	// While quality is lowered, new viewers get so much more of a detected uplink. They need little, and running players
	// that ignore the ceiling step down only when the link is full.
	loweredHeadroom = 0.07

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
	onlyLink    atomic.Bool // bandwidth is the only limit in sight
	besideLink  atomic.Bool // another limit than bandwidth refuses new viewers
	relievable  atomic.Bool // sending less would end the overload, and running sessions can wait for that
	endsPauses  atomic.Bool
	cause       atomic.Int32 // the limit that was last high enough to refuse viewers, as an index in limitNames
	slowStart   slowStart
	processor   processorMeter
	bandwidth   bandwidthMeter
	spikes      spikeFilter
	spare       spare
	probe       probe

	rate  float64                // bytes/s that cannot give way, averaged
	quiet time.Time              // since when the load has been below the level's leave; zero: it is not
	over  [len(levels)]time.Time // since when the load has been at each level's enter or above; zero: it is not

	// stormed says that the processor was used up while the link had room, as by viewers who all connect at once. Moving
	// segments may not help then, so slowStart has to hold until it ends.
	stormed bool
}

// Refuses reports whether requests of priority p are refused at the current level.
func (o *levelControl) Refuses(p Priority) bool {
	if p == Extras && o.spare.lanes[Extra].isCrowded() {
		return true
	}
	return o.Level.Load() >= refusedFrom[p] && (p != Prefetch || !o.onlySending.Load())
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
	o.rate = o.bandwidth.step(now, u, o.spare.sent.Load())
	o.spare.step(now, u, o.rate, o.bandwidth.written.rate(time.Second))
	lasting := o.spikes.add(o.rate * (1 - u.Uplink.Starting))
	l := load{
		requests:  min(1, share(float64(u.Requests), u.MaxRequests)),
		rate:      share(lasting, u.MaxRate),
		fills:     min(1, share(float64(u.Fills), u.MaxFills)),
		waiters:   min(1, share(float64(u.Waiters), u.MaxWaiters)),
		memory:    min(1, share(float64(u.Held), u.MaxHeld)),
		processor: o.processor.step(now, u),
	}
	others := l.most()
	if u.MaxRate == 0 {
		l.uplink = min(1, share(lasting, u.Uplink.Speed))
	}
	uplinkFor := func(level int) float64 {
		if u.Lowered && level == int(refusedFrom[Joining]) {
			return l.uplink - loweredHeadroom
		}
		return l.uplink
	}
	level := int(o.Level.Load())
	for i := range o.over {
		if max(others, uplinkFor(i)) < levels[i].enter {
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
	case level == 0 || others >= levels[level].leave || uplinkFor(level) >= levels[level].enter-uplinkMargin:
		o.quiet = time.Time{}
	case o.quiet.IsZero():
		o.quiet = now
	case now.Sub(o.quiet) >= calmTime:
		level--
		o.quiet = now
	}
	o.onlySending.Store(max(l.requests, l.fills, l.waiters, l.memory) < levels[1].leave)
	o.onlyLink.Store(o.onlySending.Load() && l.processor < levels[1].leave)
	besideSending, refusing := max(l.requests, l.fills, l.waiters, l.memory), levels[refusedFrom[Joining]].enter
	o.besideLink.Store(max(besideSending, l.processor) >= refusing)
	isUsedUp := l.processor >= threshold.AdmitForOverflow
	o.stormed = isUsedUp && max(l.rate, l.uplink) < threshold.Planned || o.stormed && o.slowStart.on.Load()
	o.relievable.Store(besideSending < refusing && !isUsedUp && !o.stormed && level < int(refusedFrom[Live]))
	// Paused viewers use no other limit, and new viewers are refused well before.
	o.endsPauses.Store(max(l.requests, l.memory) >= threshold.EndPauses)
	if l.most() >= levels[2].enter {
		o.cause.Store(int32(slices.Index(l.shares(), l.most())))
	}
	o.Level.Store(int32(level))
	o.slowStart.step(l.processor, o.Refuses(Joining) && limitNames[o.cause.Load()] == "processor")
	o.probe.step(now, u.Uplink.Learned && o.Refuses(Rewinding) && others < levels[2].leave)
	return l, level
}

func share(used float64, limit int64) float64 {
	if limit <= 0 {
		return 0
	}
	return used / float64(limit)
}
