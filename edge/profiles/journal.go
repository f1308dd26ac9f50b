package profiles

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/audience"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
)

const (
	// sameEvent is the longest pause within a run of refusals, or within a playback.
	sameEvent = 5 * time.Minute
	// A run of refusals is sent again when it has become twice as long, within these limits.
	soonestRepeat, latestRepeat = 2 * time.Second, time.Minute
	// noteFrame is what a note takes in a batch, beside its values.
	noteFrame = len(`{"owner":"","activity":"===="},`)
)

// A journal has the events of one kind that an edge has yet to send, or that may still grow. It is safe for concurrent use.
type journal struct {
	capacity int // events, at about 400 bytes each
	edge     string
	keys     func() *subscriber.Keys
	dropped  prometheus.Counter

	mu      sync.Mutex
	byOwner map[subscriber.ID][]entry
	size    int
}

type entry struct {
	profile.Event
	unsent bool
	known  bool  // an earlier version was sent
	due    int64 // it is not sent before then

	// A playback is made of sessions, since a pause or a full buffer ends one.
	session int64  // when the last one began
	before  counts // of the others
}

type counts struct{ stalls, stalled, errors int64 }

// refuse counts a refusal. It keeps none of the topic's memory.
func (j *journal) refuse(owner subscriber.ID, topic profile.Topic, now time.Time) {
	at := now.UnixMilli()
	j.mu.Lock()
	defer j.mu.Unlock()
	e := j.find(owner, topic, func(e *entry) bool { return at-e.Until <= sameEvent.Milliseconds() })
	if e == nil {
		e = j.add(owner, topic, at)
	}
	if e != nil {
		e.Until, e.unsent = max(e.Until, at), true
		e.Count++
	}
}

// play notes how far a session has come. Sessions in different places are different playbacks.
func (j *journal) play(p *audience.Playback) {
	topic := profile.Topic{Kind: profile.Played, Title: profile.Printable(p.Title), CatchUp: p.CatchUp, Device: profile.Printable(p.Player)}
	began, place := p.Began.UnixMilli(), profile.PlaceOf(j.keys(), p.Subscriber, p.Client, p.Country)
	j.mu.Lock()
	defer j.mu.Unlock()
	e := j.find(p.Subscriber, topic, func(e *entry) bool { return e.session == began && e.Place == place })
	if e == nil {
		e = j.find(p.Subscriber, topic, func(e *entry) bool {
			return e.Ended && e.Place == place && began > e.Until && began-e.Until <= sameEvent.Milliseconds()
		})
	}
	if e == nil {
		e = j.add(p.Subscriber, topic, j.freeBeginning(p.Subscriber, topic, began))
	}
	if e == nil {
		return
	}
	if e.session != began {
		e.session, e.before = began, counts{e.Stalls, e.Stalled, e.Errors}
	}
	e.Place = place
	e.Until, e.Ended, e.Seldom, e.unsent = p.Last.UnixMilli(), p.Ended, p.Seldom, true
	e.Reports, e.Start = e.Reports || p.Reports, cmp.Or(e.Start, p.FirstFrame.Milliseconds())
	e.Stalls = e.before.stalls + int64(p.Stalls)
	e.Stalled = e.before.stalled + p.Stalled.Milliseconds()
	e.Errors = e.before.errors + int64(p.Errors)
}

// freeBeginning returns a time, or the last millisecond before it at which no event of the topic begins. Origins know an event
// by that, and not by its place. The caller holds j.mu.
func (j *journal) freeBeginning(owner subscriber.ID, topic profile.Topic, at int64) int64 {
	for j.find(owner, topic, func(e *entry) bool { return e.At == at }) != nil {
		at--
	}
	return at
}

// find returns an entry of a topic, or nil. The caller holds j.mu.
func (j *journal) find(owner subscriber.ID, topic profile.Topic, matches func(*entry) bool) *entry {
	own := j.byOwner[owner]
	for i := range own {
		if e := &own[i]; e.Topic == topic && matches(e) {
			return e
		}
	}
	return nil
}

// add returns a new entry, or nil if the journal is full. A subscriber who has as many as an origin would keep loses their
// own oldest. The caller holds j.mu.
func (j *journal) add(owner subscriber.ID, topic profile.Topic, at int64) *entry {
	own := j.byOwner[owner]
	i := len(own)
	switch {
	case len(own) >= topic.Kind.Limit():
		i = oldest(own)
		if own[i].unsent {
			j.dropped.Inc()
		}
	case j.size >= j.capacity:
		j.dropped.Inc()
		return nil
	default:
		own = append(own, entry{})
		j.byOwner[owner] = own
		j.size++
	}
	kept := profile.Topic{Kind: topic.Kind, Title: strings.Clone(topic.Title), CatchUp: topic.CatchUp, Device: strings.Clone(topic.Device),
		Reason: strings.Clone(topic.Reason)}
	own[i] = entry{Event: profile.Event{Topic: kept, At: at, Until: at, Edge: j.edge}}
	return &own[i]
}

func oldest(entries []entry) (at int) {
	for i := range entries {
		if entries[i].Until < entries[at].Until {
			at = i
		}
	}
	return at
}

// A noteBatch has the events for one call.
type noteBatch struct {
	events map[subscriber.ID]profile.Activity
	room   int  // in bytes
	full   bool // an event has not fitted
}

// add reports whether there was room for an event.
func (b *noteBatch) add(owner subscriber.ID, e *profile.Event) bool {
	packed := profile.PackedEvent + len(e.Title) + len(e.Device) + len(e.Reason) + len(e.Edge)
	size := 0
	if b.events[owner] == nil {
		packed += profile.PackedFrame
		size = noteFrame + sizeInJSON(owner)
	}
	size += packed*4/3 + 1 // as base64
	if size > b.room {
		b.full = true
		return false
	}
	b.room -= size
	b.events[owner] = append(b.events[owner], *e)
	return true
}

// sizeInJSON returns the most bytes that an ID takes within a string.
func sizeInJSON(id subscriber.ID) (size int) {
	for _, c := range []byte(id) {
		if c < ' ' || c > '~' || strings.IndexByte(`"\<>&`, c) >= 0 {
			size += len(`\u0000`)
		} else {
			size++
		}
	}
	return size
}

func (b *noteBatch) notes() (all []profile.Note) {
	for owner, events := range b.events {
		all = append(all, profile.Note{Owner: owner, Activity: events.Pack()})
	}
	return all
}

// fill gives a batch the events that are due and fit, and forgets those that are over. With all, each unsent one is due.
// New events go before the later versions of others, so that a long queue at the origins delays them least.
func (j *journal) fill(b *noteBatch, now time.Time, all bool) {
	at := now.UnixMilli()
	j.mu.Lock()
	defer j.mu.Unlock()
	j.give(b, at, func(e *entry) bool { return !e.known })
	j.give(b, at, func(e *entry) bool { return all || at >= e.due })
	crowded := j.size > j.capacity*3/4 // room for new events is worth more than the joining of repeats
	for owner, own := range j.byOwner {
		kept := slices.DeleteFunc(own, func(e entry) bool { return !e.unsent && (crowded || e.isOver(at)) })
		j.size -= len(own) - len(kept)
		if len(kept) == 0 {
			delete(j.byOwner, owner)
		} else if len(kept) < len(own) {
			j.byOwner[owner] = kept
		}
	}
}

// give adds some unsent events to a batch, until that is full. The caller holds j.mu.
func (j *journal) give(b *noteBatch, at int64, isDue func(*entry) bool) {
	for owner, own := range j.byOwner {
		for i := range own {
			if b.full {
				return
			}
			if e := &own[i]; e.unsent && isDue(e) && b.add(owner, &e.Event) {
				e.sent(at)
			}
		}
	}
}

// isOver reports whether no more is to be expected of an event. A playback that runs is heard of sooner.
func (e *entry) isOver(at int64) bool {
	return at-e.Until > (sameEvent + profile.NewsAfter(e.Seldom)).Milliseconds()
}

func (e *entry) sent(at int64) {
	e.unsent, e.known = false, true
	if e.Kind != profile.Played { // package audience spaces those
		e.due = at + min(max(at-e.At, soonestRepeat.Milliseconds()), latestRepeat.Milliseconds())
	}
}

func (j *journal) clear() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.byOwner, j.size = map[subscriber.ID][]entry{}, 0
}
