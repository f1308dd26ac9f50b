package audience

import (
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/protocol/api"
)

// This file tells who would notice if the edge stopped now. [Window] is too long for that, so each player is judged by its
// own pace.

const (
	// settleWithin is how long a player's pace is unknown. It fills its buffer at once, and may then pause for a long segment.
	settleWithin = 12 * time.Second
	// lateBy is how much later than its pace suggests a player may request its next segment.
	lateBy = 3 * time.Second
	// arrivalSeconds is for how long a starting player counts as arriving.
	arrivalSeconds = 5
)

// A Delivery is how a viewer gets their media.
type Delivery uint8

// The deliveries. [Counter.BeginResponse] counts the responses of the last two.
const (
	InSegments Delivery = iota
	Endless             // MPEG-TS
	AsFile              // a video, whole or in ranges
)

// Remaining returns the viewers who depend on the edge now. It goes through all sessions, and leaves Segments and Requests
// to the caller.
func (c *Counter) Remaining() api.Remaining {
	now := time.Since(c.began)
	out := api.Remaining{Endless: int(c.endless.Load()), Arriving: c.arrivals.recent(now)}
	for i := range c.shards {
		c.shards[i].addPlayers(&out, now)
	}
	out.Files = max(out.Files, int(c.files.Load())) // a paused player may keep its response open
	return out
}

// addPlayers adds those who are expected to request more. A player of a file may close its connection when its buffer is
// full, and has no regular pace.
func (sh *shard) addPlayers(to *api.Remaining, now time.Duration) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	for i := range sh.slots {
		s := &sh.slots[i]
		to.Playlists += one(s.delivery == InSegments && s.watches && now-s.last <= s.patience())
		to.Files += one(s.delivery == AsFile && s.isPlaying(now))
	}
}

// BeginResponse counts endless MPEG-TS or a video as one file, until end is called.
func (c *Counter) BeginResponse(d Delivery) (end func()) {
	running := &c.files
	if d == Endless {
		running = &c.endless
	}
	running.Add(1)
	return func() { running.Add(-1) }
}

// responses counts those that last as long as their viewers watch.
type responses struct{ endless, files atomic.Int64 }

// A pace is a player's longest recent pause between two segments, in milliseconds.
type pace uint16

// after returns the pace after a pause of at most [Window]. A long pause fades within eight times its length.
func (p pace) after(pause time.Duration) pace {
	ms := pause.Milliseconds()
	return pace(max(ms, int64(p)-ms/8))
}

// patience returns how long after its last segment the player may still be playing.
func (s *session) patience() time.Duration {
	usual := time.Duration(s.pace) * time.Millisecond
	return min(max(usual*3/2+lateBy, settleWithin-s.watched), Window)
}

// NoteArrival counts a starting player whom the edge would rather hand to another.
func (c *Counter) NoteArrival() { c.arrivals.add(time.Since(c.began)) }

// arrivals counts starting players by the second.
type arrivals struct {
	mu      sync.Mutex // guards seconds
	seconds [arrivalSeconds]arrivalsOf
}

type arrivalsOf struct {
	second  int64
	players int
}

func (a *arrivals) add(now time.Duration) {
	second := int64(now / time.Second)
	a.mu.Lock()
	defer a.mu.Unlock()
	of := &a.seconds[second%arrivalSeconds]
	if of.second != second {
		*of = arrivalsOf{second: second}
	}
	of.players++
}

func (a *arrivals) recent(now time.Duration) (players int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, of := range a.seconds {
		if int64(now/time.Second)-of.second < arrivalSeconds {
			players += of.players
		}
	}
	return players
}
