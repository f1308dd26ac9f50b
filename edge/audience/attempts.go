package audience

import (
	"strings"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"weir/edge/internal/request"
)

const (
	// reloadWithin is how soon a player of live DASH requests its MPD again.
	reloadWithin = 12 * time.Second
	// sweepEvery is how often attempts are looked through.
	sweepEvery = 10 * time.Second
)

// An attempt is a device's wish to play a title. It lasts for as long as its requests follow each other within [Window].
type attempt struct {
	traits
	last    time.Duration
	refusal string // the reason; "": it was admitted
	owed    bool   // the history lacks it, and no session of this edge will add it
}

func attemptOf(prefix string, device uint64) uint64 { return mix(xxhash.Sum64String(prefix), device) }

// attempts are the latest ones. Their mutexes may be taken under those of sessions.
type attempts [shards]struct {
	mu    sync.Mutex
	byKey map[uint64]attempt // guarded by mu
}

// note notes a request of an attempt, unless there is no room for a new one. It returns how long ago the last one was.
func (c *Counter) note(all *attempts, key uint64, r *Request, change func(a *attempt, isNew bool)) (pause time.Duration) {
	sh, now := &all[key%shards], r.Now.Sub(c.began)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	a, known := sh.byKey[key]
	if !known && len(sh.byKey) >= c.roomForAttempts() {
		return Window
	}
	pause = now - a.last
	if !known || pause >= Window {
		a, pause = attempt{traits: traits{agent: agentOf(r), site: siteOf(r.Client), country: c.countryOf(r)}}, Window
	}
	a.last = now
	change(&a, pause == Window)
	if sh.byKey == nil {
		sh.byKey = map[uint64]attempt{}
	}
	sh.byKey[key] = a
	return pause
}

func (c *Counter) roomForAttempts() int { return max(c.opts.MaxViewers/shards/8, 2) }

// enter notes a request with which players start a title.
func (c *Counter) enter(r *Request, ch *channel) {
	pause := c.note(&c.entries, attemptOf(r.prefix, deviceOf(r)), r, func(a *attempt, isNew bool) {
		a.title, a.form = ch.name, formOf(r)
		a.owed = a.owed || isNew && r.Steered && !r.Rehearsal
	})
	if request.IsMPD(r.Path) && pause < reloadWithin {
		return
	}
	sh := &c.shards[r.id%shards]
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if s := sh.find(r.id); s != nil {
		s.reopens = true
	}
}

// entryOf returns the form in which a device has just started a title at this edge, and whether it has. Where the edge
// lacks the room to know, it has.
func (c *Counter) entryOf(key uint64, now time.Duration) (_ form, entered bool) {
	sh := &c.entries[key%shards]
	sh.mu.Lock()
	defer sh.mu.Unlock()
	a, known := sh.byKey[key]
	if !known || now-a.last > Window {
		return noForm, len(sh.byKey) >= c.roomForAttempts()
	}
	a.owed = false
	sh.byKey[key] = a
	return a.form, true
}

// NoteRefusal counts a playback that was refused, once for all requests that its player makes in a row. The title has to
// be one that the edge has served lately, unless the caller knows that it exists.
func (c *Counter) NoteRefusal(r *Request, reason string, exists bool) {
	prefix, _ := split(r.Path)
	prefix += r.Suffix
	ch := c.channels.of(prefix)
	if ch == c.channels.other && !exists || r.Rehearsal || !usable(prefix) {
		return
	}
	c.note(&c.refusals, mix(attemptOf(prefix, deviceOf(r)), xxhash.Sum64String(reason)), r, func(a *attempt, isNew bool) {
		if isNew {
			a.title, _ = nameOf(strings.Clone(prefix))
			a.refusal, a.owed = reason, true
		}
	})
}

// sweep adds to the history the refusals, and the starts of players that were steered to another edge at once. It forgets
// the attempts that are over.
func (n *count) sweep(all *attempts) {
	for i := range all {
		sh := &all[i]
		sh.mu.Lock()
		for key, a := range sh.byKey {
			isOver := n.now-a.last > Window
			if a.owed && (a.refusal != "" || isOver || n.stopping) {
				n.items = append(n.items, item{traits: a.traits, refusal: a.refusal, starts: one(a.refusal == "")})
				a.owed = false
				sh.byKey[key] = a
			}
			if isOver {
				delete(sh.byKey, key)
			}
		}
		if len(sh.byKey) == 0 {
			sh.byKey = nil
		}
		sh.mu.Unlock()
		n.addItems()
	}
}
