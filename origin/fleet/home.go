package fleet

import (
	"context"
	"maps"
	"slices"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/loop"
)

// A channel that has to leave a node which stops, dies or is drained keeps that as its home. The origin that has the
// channel meanwhile gives it back, so a restart leaves the load as it was.

// A Site is the node groups that publish and encode a channel.
type Site struct {
	Origin  string `json:"origin"`
	Encoder string `json:"encoder"`
}

func (x Placement) site() Site { return Site{x.Origin, x.Encoder} }

// isOpen reports whether all of some node groups take channels.
func (p *plan) isOpen(groups ...string) bool {
	return !slices.ContainsFunc(groups, func(name string) bool { return p.groups[name] == nil || !p.groups[name].open })
}

// homeAfter returns the home of a channel that has to move from old to next.
func (p *plan) homeAfter(old, next Placement) Site {
	switch home := old.Home; {
	case home == next.site():
		return Site{}
	case p.groups[home.Origin] != nil && p.groups[home.Encoder] != nil:
		return home
	case !p.isOpen(old.Origin, old.Encoder):
		return old.site()
	}
	return Site{}
}

// awayFromHome returns the channels whose homes take channels again, in order.
func (v *view) awayFromHome() (channels []string) {
	for name := range v.plan.displaced.All() {
		if home := v.placed.Get(name).value.Home; v.plan.isOpen(home.Origin, home.Encoder) && !v.plan.isRemoved(&v.facts, name) {
			channels = append(channels, name)
		}
	}
	slices.Sort(channels)
	return channels
}

// movesHome returns the moves of those channels, as far as their homes have room.
func (v *view) movesHome() (moves []move) {
	channels := v.awayFromHome()
	if len(channels) == 0 {
		return nil
	}
	p := newPlan(&v.facts)
	for _, name := range channels {
		from := v.placed.Get(name).value
		to := Placement{Origin: from.Home.Origin, Encoder: from.Home.Encoder, Want: p.wants.Get(name)}
		if p.shiftLoad(name, p.counted(&v.facts, name), to) == "" {
			moves = append(moves, move{channel: name, from: from, to: to})
		}
	}
	return moves
}

// forgetHomes lets some channels stay where they are.
func (f *Fleet) forgetHomes(ctx context.Context, channels func(*view) []string) error {
	return f.place(ctx, func(v *view) map[string]Placement {
		changed := map[string]Placement{}
		for _, name := range channels(v) {
			if x := v.placed.Get(name).value; x.Home != (Site{}) {
				x.Home = Site{}
				changed[name] = x
			}
		}
		return changed
	})
}

// maxReturnWait bounds the backoff of a channel's return. An attempt that is twice as old no longer counts.
const maxReturnWait = 30 * time.Minute

// A returnTimer says when channels return. Each attempt doubles the channel's next wait, so a node that keeps failing
// interrupts it less and less often.
type returnTimer struct {
	after    time.Duration        // the first wait
	since    map[string]time.Time // from when on each channel could have returned
	attempts map[string]attempts
}

type attempts struct {
	count int
	last  time.Time
}

// due takes the moves that are possible now, and returns those that have been so for long enough.
func (t *returnTimer) due(possible []move, now time.Time) (moves []move) {
	maps.DeleteFunc(t.attempts, func(_ string, a attempts) bool { return now.Sub(a.last) > 2*maxReturnWait })
	waiting := map[string]time.Time{}
	for _, m := range possible {
		since, waits := t.since[m.channel]
		count := t.attempts[m.channel].count
		switch {
		case !waits:
			waiting[m.channel] = now
		case now.Sub(since) < backoff.Doubled(count, t.after, max(t.after, maxReturnWait)):
			waiting[m.channel] = since
		default:
			t.attempts[m.channel] = attempts{count + 1, now}
			moves = append(moves, m)
		}
	}
	t.since = waiting
	return moves
}

// returnChannels moves this origin's channels to their homes, until ctx is done.
func (f *Fleet) returnChannels(ctx context.Context) {
	timer := returnTimer{after: f.o.ReturnAfter, attempts: map[string]attempts{}}
	var v *view
	var possible []move
	for range loop.Every(ctx, time.Second) {
		if next := f.view.Load(); next != v {
			v = next
			possible = slices.DeleteFunc(v.movesHome(), func(m move) bool {
				return !v.pulse.holds() || slices.Index(v.nodesOf(m.from.Origin), f.o.Name) != 0
			})
		}
		moves := timer.due(possible, time.Now())
		if len(moves) == 0 {
			continue
		}
		f.preload(ctx, moves)
		why := ""
		if err := f.commit(ctx, moves); err != nil {
			why = err.Error()
		} else {
			why = refusalsOf(moves)
		}
		if why != "" && ctx.Err() == nil {
			f.o.Log.Warn("channels cannot return to their nodes yet (fleet.return_after)", "error", why)
		}
	}
}
