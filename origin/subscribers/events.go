package subscribers

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
	"unique"

	"weir/internal/base/loop"
	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// A pass that ends with an event follows its end. Origins remember the ends that the event has had, so that also holds for a
// pass that a shop sends later, and for an end that has changed during a restart.

// These are seconds.
const (
	passEarly = 60       // a pass that ends so much before an event still ends with it
	passLate  = 4 * 3600 // and so does one that ends so much after it
)

const (
	maxFormerEnds = 64
	eventsEvery   = time.Second
)

// An Event is a channel with a start or an end.
type Event struct {
	Channel    string
	Groups     []string
	Start, End time.Time // either may be zero
	Stopped    bool
}

// eventTimes are those of an event in Unix seconds, or 0. They are the value of a record of eventKind.
type eventTimes struct {
	Start  int64   `json:"start,omitempty"`
	End    int64   `json:"end,omitempty"`
	Former []int64 `json:"former,omitempty"` // its earlier ends, in order

	Before int64 `json:"before,omitempty"` // the end that it had until Moved
	Moved  int64 `json:"moved,omitempty"`
}

func unixOrZero(t time.Time) int64 { return max(t.Unix(), 0) }

// after returns the times of an event that had t before.
func (t eventTimes) after(e Event, now time.Time) eventTimes {
	next := eventTimes{Start: unixOrZero(e.Start), End: unixOrZero(e.End), Former: t.Former}
	switch {
	case next.Start != t.Start && t.Start <= now.Unix() && next.Start >= t.End: // the channel's next event
		next.Former = nil
	case t.End+passLate < now.Unix(): // likewise, if its end is set before its start
		next.Former = nil
	case t.End == next.End:
		next.Before, next.Moved = t.Before, t.Moved
	default:
		all := slices.Compact(slices.Sorted(slices.Values(append(slices.Clone(t.Former), t.End))))
		next.Former = all[max(0, len(all)-maxFormerEnds):]
		next.Before, next.Moved = t.End, now.Unix()
	}
	return next
}

func (t eventTimes) areOf(e Event) bool {
	return t.Start == unixOrZero(e.Start) && t.End == unixOrZero(e.End)
}

// withEnd gives an event whose end was taken away one that grows by the hour, for a day or until it is stopped.
func (t eventTimes) withEnd(e Event, now time.Time) Event {
	hadEnd := t.End != 0 && t.Start == unixOrZero(e.Start)
	if !e.End.IsZero() || !hadEnd {
		return e
	}
	e.End = time.Unix(t.End, 0)
	if next := now.Truncate(time.Hour).Add(2 * time.Hour); next.After(e.End) && !e.Stopped && now.Sub(e.Start) < 24*time.Hour {
		e.End = next
	}
	return e
}

// moved returns the new end of a pass, or 0 if it stays. It keeps its distance from the event's end. A package that has more
// than the event follows only extra time, and not a postponement.
func (t eventTimes) moved(pass int64, hasMore bool) int64 {
	for _, former := range slices.Backward(t.Former) {
		endsWithIt := former-passEarly <= pass && pass <= former+passLate
		if endsWithIt && former < t.End && pass < t.End && (!hasMore || t.End-former <= passLate) {
			return t.End + max(0, pass-former)
		}
	}
	return 0
}

// prolonged returns the new end of a longer pass that had covered the event until it was moved, or 0 if it stays.
func (t eventTimes) prolonged(pass int64, hasMore bool) int64 {
	switch {
	case t.Before == 0 || pass < t.Before || pass >= t.End:
		return 0
	case !hasMore:
		return t.End + passLate
	case t.End-pass <= passLate:
		return t.End
	}
	return 0
}

// A move is the new end of a pass.
type move struct {
	to int64
	// soldBy leaves out subscribers who were changed later, since they may have got the pass for something else; 0: none.
	soldBy int64
}

// An eventFollower moves passes with the ends of their events. It stores an event's times only when they differ from those
// that this origin has seen last, since another origin's config file may have others.
type eventFollower struct {
	replica  *replica
	writer   *writer
	isOff    bool // subscribers are off
	records  records.Store
	volatile bool
	events   func() []Event
	log      *slog.Logger

	trouble atomic.Pointer[string] // why passes do not follow their events
	covered sync.Map               // by channel, the change (Moved and End) whose longer passes have been moved

	mu    sync.Mutex // is held while times are stored; it comes before writer.writing
	times map[string]eventTimes
}

// followEvents moves passes until ctx is done.
func (ev *eventFollower) followEvents(ctx context.Context) {
	if ev.events == nil {
		return
	}
	for range loop.OnBeat(ctx, eventsEvery) {
		ev.movePasses(ctx)
	}
}

// movePasses notes the times of all events, and moves the passes that end with their former ends.
func (ev *eventFollower) movePasses(ctx context.Context) {
	if ev.events == nil || ev.isOff || ev.volatile || ev.replica.size() == 0 { // a store without records may still join a pair
		return
	}
	var failed error
	for _, e := range ev.events() {
		times, err := ev.noteEvent(ctx, e)
		if err == nil {
			err = ev.movePassesOf(ctx, e, times)
		}
		if err != nil && !errors.Is(err, records.ErrChanged) { // then another origin was first
			failed = err
		}
	}
	if failed == nil || ctx.Err() != nil {
		ev.trouble.Store(nil)
		return
	}
	ev.trouble.Store(new("passes cannot follow the ends of their events, and the origin keeps trying: " + failed.Error()))
}

// noteEvent returns the times of an event, and stores them if they have changed.
func (ev *eventFollower) noteEvent(ctx context.Context, e Event) (times eventTimes, _ error) {
	ev.mu.Lock()
	defer ev.mu.Unlock()
	if known, ok := ev.times[e.Channel]; ok && known.areOf(known.withEnd(e, time.Now())) {
		return known, nil
	}
	err := ev.writer.change(ctx, func() ([]records.Change, error) {
		rec, err := ev.records.Get(ctx, eventKind, e.Channel)
		if err == nil && rec.Value != nil {
			err = json.Unmarshal(rec.Value, &times)
		}
		e = times.withEnd(e, time.Now())
		if err != nil || times.areOf(e) {
			return nil, err
		}
		times = times.after(e, time.Now())
		value, err := json.Marshal(times)
		return []records.Change{{Kind: eventKind, Key: e.Channel, Value: value, Replaces: rec.Version}}, err
	})
	if err == nil {
		ev.times[e.Channel] = times
	}
	return times, err
}

func (ev *eventFollower) movePassesOf(ctx context.Context, e Event, times eventTimes) error {
	if len(times.Former) == 0 || times.End <= time.Now().Unix() {
		return nil
	}
	change := [2]int64{times.Moved, times.End}
	covered, _ := ev.covered.Load(e.Channel)
	if covered == change { // the passes of later buyers stay, and would have all subscribers searched again and again
		times.Before = 0
	}
	moves, holders := ev.replica.dueMoves(e, times)
	for some := range slices.Chunk(holders, importStep) {
		if err := ev.writer.change(ctx, func() ([]records.Change, error) { return ev.planMoves(ctx, some, moves) }); err != nil {
			return err
		}
	}
	ev.covered.Store(e.Channel, change)
	if len(holders) > 0 {
		ev.log.Info("passes follow the new end of their event", "channel", e.Channel, "records", len(holders))
	}
	return nil
}

// dueMoves returns the new ends of the passes that follow an event, and the subscribers who have one of them.
func (rp *replica) dueMoves(e Event, times eventTimes) (moves map[subscriber.Pass]move, holders []*entry) {
	moves = map[subscriber.Pass]move{}
	rp.mu.Lock()
	for name, ends := range rp.allPasses {
		p := rp.packages[name]
		if p == nil || !opens(p, e) {
			continue
		}
		hasMore := p.All || len(p.Channels) > 1 || len(p.Groups)+len(p.Series) > 0
		for pass := range ends {
			if to := times.moved(pass, hasMore); to != 0 {
				moves[subscriber.Pass{Package: name, Ends: pass}] = move{to: to}
			} else if to := times.prolonged(pass, hasMore); to != 0 {
				moves[subscriber.Pass{Package: name, Ends: pass}] = move{to, times.Moved}
			}
		}
	}
	var all order
	if len(moves) > 0 {
		all = rp.sorted()
	}
	rp.mu.Unlock()
	for s := range all.after("") {
		if s.withMoves(moves) != s {
			holders = append(holders, s)
		}
	}
	return moves, holders
}

// opens reports whether a package has the channel of an event.
func opens(p *api.Package, e Event) bool {
	isNamed := func(group string) bool {
		return slices.ContainsFunc(p.Groups, func(named string) bool { return strings.EqualFold(named, group) })
	}
	return p.All || slices.Contains(p.Channels, e.Channel) || slices.ContainsFunc(e.Groups, isNamed)
}

func (ev *eventFollower) planMoves(ctx context.Context, holders []*entry, moves map[subscriber.Pass]move) (changes []records.Change, err error) {
	for _, holder := range holders {
		old, missing := ev.replica.find(holder.key)
		if missing != nil {
			continue
		}
		if e := old.withMoves(moves); e != old {
			if changes, err = ev.writer.store(ctx, changes, old, e); err != nil {
				return nil, err
			}
		}
	}
	return changes, nil
}

// withMoves returns a subscriber with the new ends of their passes, and e itself if they have none of those.
func (e *entry) withMoves(moves map[subscriber.Pass]move) *entry {
	t := e.terms.Value()
	h, changed := parseHoldings(t.packages), false
	for i, pass := range h.passes {
		if m := moves[pass]; m.to != 0 && (m.soldBy == 0 || time.UnixMilli(e.version).Unix() <= m.soldBy) {
			h.passes[i].Ends, changed = m.to, true
		}
	}
	if !changed {
		return e
	}
	next := *e
	t.packages = h.list()
	next.terms = unique.Make(t)
	return &next
}
