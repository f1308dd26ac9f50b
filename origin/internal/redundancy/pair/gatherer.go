package pair

import (
	"sync"
	"time"
)

const (
	// busyAbove is how many new versions of playlists in a second make an origin gather them.
	busyAbove = 300
	// gatherFor counts towards maxWait, and leaves the rest for the round trip.
	gatherFor = maxWait / 3
)

// A gatherer wakes the sessions of a link. On a busy origin it waits for gatherFor first, so that the parts of a
// channel's renditions share one update, and several channels one wake-up of the follower. Updates and wake-ups
// cost more than a part's bytes do.
type gatherer struct {
	mu       sync.Mutex // guards what follows
	second   time.Time  // when the one that versions counts began
	versions int
	busy     bool              // in the second before
	waiting  []chan<- struct{} // a timer runs while there are any
}

// count notes a new version of a playlist.
func (g *gatherer) count(now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if d := now.Sub(g.second); d >= time.Second {
		g.second, g.versions, g.busy = now, 0, float64(g.versions) > busyAbove*d.Seconds()
	}
	g.versions++
}

// wake puts a value into a session's channel, at once or within gatherFor.
func (g *gatherer) wake(session chan<- struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.busy {
		nudge(session)
	} else {
		g.waiting = append(g.waiting, session)
		if len(g.waiting) == 1 {
			time.AfterFunc(gatherFor, g.flush)
		}
	}
}

func (g *gatherer) flush() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, session := range g.waiting {
		nudge(session)
	}
	g.waiting = g.waiting[:0]
}

// nudge puts a value into c, unless it has one.
func nudge(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
