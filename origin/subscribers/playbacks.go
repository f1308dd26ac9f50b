package subscribers

import (
	"context"
	"fmt"
	"maps"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
)

const (
	// maxUnclaimed bounds the last playbacks that wait for their subscribers' records.
	maxUnclaimed = 100_000
	// awaitPlaybacks is how long a request waits for a reading of the last playbacks.
	awaitPlaybacks = 5 * time.Second
	// wantedFor is for how long after a request no reading is postponed.
	wantedFor = 15 * time.Minute
	// shortestIdle is well above the time between two reports of a playback that runs.
	shortestIdle = time.Hour
)

// A lastPlayback belongs to all versions of a subscriber's entry. It is no part of their record. Its times are Unix seconds.
type lastPlayback struct {
	added uint32        // when the subscriber was
	at    atomic.Uint32 // 0: none is known; it is written under replica.mu
}

// isBefore reports whether the subscriber was there before a time, and has not played since.
func (p *lastPlayback) isBefore(t int64) bool { return int64(max(p.added, p.at.Load())) < t }

// linkPlayback gives an entry that is about to replace another, or none, its last playback.
func (x *index) linkPlayback(old, e *entry) {
	if old != nil && old.created == e.created {
		if e.played != old.played { // an entry that is in force already has readers
			e.played = old.played
		}
		return
	}
	e.played = &lastPlayback{added: uint32(min(e.created, math.MaxUint32))}
	if len(x.unclaimed) > 0 {
		id := subscriber.NewID(e.key, e.created)
		e.played.at.Store(x.unclaimed[id])
		delete(x.unclaimed, id)
	}
}

// raisePlayback reports whether a playback is later than the subscriber's last one.
func (x *index) raisePlayback(id subscriber.ID, at uint32) bool {
	key, created := id.Parts()
	if e := x.byKey[key]; e != nil && e.created == created {
		isLater := at > e.played.at.Load()
		if isLater {
			e.played.at.Store(at)
		}
		return isLater
	}
	isLater := at > x.unclaimed[id]
	if isLater && len(x.unclaimed) < maxUnclaimed {
		x.unclaimed[id] = at
	}
	return isLater
}

// Playbacks has each subscriber's last playback in memory, for lists and exports. The store of profiles keeps and feeds it.
type Playbacks struct {
	replica *replica
	keeps   func() bool // nil: no store does

	since atomic.Int64 // Unix seconds from which all playbacks are known; 0: there is no such time

	mu       sync.Mutex      // guards what follows
	asked    time.Time       // when a request has last needed them
	tried    context.Context // is done when the store has been read or has failed, unless that was postponed since
	setTried context.CancelFunc
}

func newPlaybacks(rp *replica, keeps func() bool) *Playbacks {
	p := &Playbacks{replica: rp, keeps: keeps}
	p.tried, p.setTried = context.WithCancel(context.Background())
	return p
}

// Loaded is closed when the subscribers have been read.
func (p *Playbacks) Loaded() <-chan struct{} { return p.replica.feed.loaded.Done() }

// IsEmpty reports whether there is no subscriber.
func (p *Playbacks) IsEmpty() bool { return p.replica.size() == 0 }

// Has reports whether there is a subscriber with an ID.
func (p *Playbacks) Has(id subscriber.ID) bool { return p.replica.has(id) }

// Raise takes in playbacks, and deletes from them those that are not later than what it had.
func (p *Playbacks) Raise(times profile.LastPlaybacks) {
	p.replica.mu.Lock()
	defer p.replica.mu.Unlock()
	maps.DeleteFunc(times, func(id subscriber.ID, at uint32) bool { return !p.replica.raisePlayback(id, at) })
}

// KnownSince says that it has received all playbacks since a Unix second, or with 0 that it may lack any.
func (p *Playbacks) KnownSince(since uint32) {
	p.since.Store(int64(since))
	p.mu.Lock()
	defer p.mu.Unlock()
	p.setTried()
}

// Postpone reports whether nobody has asked for playbacks lately. If so, requests wait for the next [Playbacks.KnownSince].
func (p *Playbacks) Postpone() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.asked) < wantedFor {
		return false
	}
	p.since.Store(0)
	if p.tried.Err() != nil {
		p.tried, p.setTried = context.WithCancel(context.Background())
	}
	return true
}

// ask notes a request, and returns what it has to wait for.
func (p *Playbacks) ask() context.Context {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.asked = time.Now()
	return p.tried
}

// Forget drops all playbacks.
func (p *Playbacks) Forget() {
	p.since.Store(0)
	p.replica.mu.Lock()
	clear(p.replica.unclaimed)
	p.replica.mu.Unlock()
	for e := range p.replica.all().after("") {
		e.played.at.Store(0)
	}
}

func (p *Playbacks) isOn() bool { return p.keeps != nil && p.keeps() }

// ready is [replica.ready] for a request that shows last playbacks. Right after a start it would show none.
func (p *Playbacks) ready(ctx context.Context) error {
	tried := p.ask()
	if err := p.replica.ready(ctx); err != nil || !p.isOn() || tried.Err() != nil {
		return err
	}
	select {
	case <-tried.Done():
	case <-time.After(awaitPlaybacks):
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return nil
}

// of returns a subscriber's last playback, or the zero time.
func (p *Playbacks) of(e *entry) time.Time { return p.timeOf(int64(e.played.at.Load())) }

// knownSince returns the time from which all playbacks are known, or the zero time.
func (p *Playbacks) knownSince() time.Time { return p.timeOf(p.since.Load()) }

func (p *Playbacks) timeOf(seconds int64) time.Time {
	if seconds == 0 || !p.isOn() {
		return time.Time{}
	}
	return time.Unix(seconds, 0).UTC()
}

// judgeIdle reports whether it is known who has not played for some time, and what the operator has to know about that.
func (p *Playbacks) judgeIdle(idle time.Duration, now time.Time) (known bool, warnings []string) {
	since := p.knownSince()
	switch {
	case !p.isOn():
		return false, []string{"playbacks are not kept (activity.keep), so nobody counts as idle"}
	case since.IsZero():
		return false, []string{"the last playbacks are not known yet, so nobody counts as idle: weir status says if they cannot be read"}
	case since.Unix() >= now.Add(-idle).Unix():
		return false, []string{fmt.Sprintf("playbacks are known only since %s, so nobody counts as idle for that long before %s",
			since.Format(time.RFC3339), since.Add(idle).Format(time.RFC3339))}
	case idle < shortestIdle:
		return true, []string{"edges report a playback that runs only every 5 to 30 minutes, so some of these may be watching"}
	}
	return true, nil
}
