package encoder

import (
	"context"
	"slices"
	"sync"
	"time"

	"weir/encoder/input"
	"weir/internal/base/loop"
)

// A priority says how much a channel needs a connection. The lowest one gives way first.
type priority int

const (
	unused    priority = iota // the source is closing, or is off air on a channel without viewers
	lingering                 // it is on air, and the last viewer has left
	standby                   // another input is on air
	retrying                  // it fails while no other input is on air; only those may take its place
	needed
)

// HangUp is how long a closed connection still counts, so that its server notices the close before the next one opens.
const HangUp = 200 * time.Millisecond

// An allowance is what a connection counts against: the account of a partner's list, or else its host.
type allowance struct {
	host   string // "": the input connects to none
	source string // that has the account; "": the limit is the host's
	limit  int    // 0: there is none
}

func (a allowance) key() string {
	if a.source != "" {
		return "source " + a.source
	}
	return a.host
}

// A lease lets a source connect to its host. It lasts through the source's reconnections.
type lease struct {
	hosts      *hosts
	connection any // equal for the sources that share a connection
	channel    *channel
	after      []<-chan struct{} // the source connects when these leases, which it displaced, are released
	granted    chan struct{}     // and when this is closed, since other machines leave room for it
	released   chan struct{}

	// hosts.mu guards these.
	key      string   // of its allowance
	sharing  *sharing // nil: only this machine counts
	priority priority
	revoked  bool // it no longer counts, and its source has to close
}

// hosts keeps the connections within the limits of their accounts and hosts, across all channels.
type hosts struct {
	limit        func(host string) int // 0 or nil: there is none
	account      Accounts              // nil: there are no lists
	claims       Claims                // nil: no other machine uses the accounts
	negotiations sync.WaitGroup

	mu       sync.Mutex
	leases   map[string][]*lease // by the key of their allowance, the oldest first; none is revoked
	sharings map[string]*sharing // likewise
}

// allowanceOf returns that of a channel's input. The operator's limit for a host overrides those of lists.
func (h *hosts) allowanceOf(channel string, in *input.Input) allowance {
	a := allowance{host: in.Host()}
	if a.host != "" && h.limit != nil {
		a.limit = h.limit(a.host)
	}
	if a.host != "" && a.limit == 0 && h.account != nil {
		a.source, a.limit = h.account(channel, in)
	}
	return a
}

// acquire puts a lease in force, if necessary in place of a connection of lower priority. It reports whether there is room.
func (h *hosts) acquire(l *lease, a allowance) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.leases == nil {
		h.leases = map[string][]*lease{}
	}
	all, shared := h.leases[a.key()], h.sharingOf(a)
	if i := slices.IndexFunc(all, func(o *lease) bool { return o.connection == l.connection }); i >= 0 {
		l.after = all[i].after
	} else if a.limit > 0 {
		room := a.limit
		if shared != nil {
			room -= atLeast(shared.others.Held, l.priority)
		}
		displaced, ok := displacedBy(l, all, room)
		if !ok {
			return false
		}
		h.leases[a.key()] = slices.DeleteFunc(all, func(o *lease) bool {
			o.revoked = displaced[o.connection]
			if o.revoked {
				l.after = append(l.after, o.released)
			}
			return o.revoked
		})
	}
	l.granted = make(chan struct{})
	h.enter(l, a.key(), shared)
	return true
}

// enter has a lease counted. The caller holds h.mu.
func (h *hosts) enter(l *lease, key string, shared *sharing) {
	l.key, l.sharing = key, shared
	h.leases[key] = append(h.leases[key], l)
	if shared == nil {
		l.grant()
		return
	}
	shared.leases = append(shared.leases, l)
	loop.Wake(shared.wake)
}

// leave undoes enter. The caller holds h.mu.
func (h *hosts) leave(l *lease) {
	isIt := func(o *lease) bool { return o == l }
	h.leases[l.key] = slices.DeleteFunc(h.leases[l.key], isIt)
	if len(h.leases[l.key]) == 0 {
		delete(h.leases, l.key)
	}
	if s := l.sharing; s != nil {
		s.leases = slices.DeleteFunc(s.leases, isIt)
		loop.Wake(s.wake)
	}
}

// recount has a lease count against the allowance that its input has now. It reports whether that is another one.
func (h *hosts) recount(l *lease, a allowance) (changed bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if l.revoked || isClosed(l.released) {
		return false
	}
	shared := h.sharingOf(a)
	if l.key == a.key() && l.sharing == shared {
		return false
	}
	h.leave(l)
	h.enter(l, a.key(), shared)
	return true
}

// displacedBy returns the connections that have to close to make room for l. ok is false if too few give way.
func displacedBy(l *lease, all []*lease, limit int) (displaced map[any]bool, ok bool) {
	if limit <= 0 {
		return nil, false
	}
	var connections []any
	highest := map[any]priority{}
	for _, o := range all {
		if _, seen := highest[o.connection]; !seen {
			connections = append(connections, o.connection)
		}
		p := o.priority
		if p == retrying && o.channel != l.channel {
			p = needed
		}
		highest[o.connection] = max(highest[o.connection], p)
	}
	slices.SortStableFunc(connections, func(a, b any) int { return int(highest[a] - highest[b]) })
	displaced = map[any]bool{}
	for _, c := range connections[:max(0, len(connections)+1-limit)] {
		if highest[c] >= l.priority {
			return nil, false
		}
		displaced[c] = true
	}
	return displaced, true
}

// renew sets the priority of a lease, unless it is revoked. It returns the priority that the lease has then.
func (h *hosts) renew(l *lease, p priority) (has priority, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !l.revoked {
		l.priority = p
	}
	return l.priority, !l.revoked
}

// await blocks until the source may connect, or ctx is done. The displaced sources close at their channels' next tick.
func (l *lease) await(ctx context.Context) {
	for _, released := range l.after {
		<-released
	}
	select {
	case <-l.granted:
	case <-ctx.Done():
	}
}

// grant ends the wait for other machines. The caller holds hosts.mu.
func (l *lease) grant() {
	if !l.isGranted() {
		close(l.granted)
	}
}

func (l *lease) isGranted() bool { return isClosed(l.granted) }

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// release ends a lease whose source has disconnected.
func (l *lease) release() {
	h := l.hosts
	time.AfterFunc(HangUp, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.leave(l)
		close(l.released)
	})
}

// isBusy reports whether all connections of an allowance belong to channels that are always open, or have had a viewer since
// that time. Otherwise a viewer may just have left one of them for another channel. Of those on other machines, that is
// known only when an HLS player has had the time to miss its reload.
func (h *hosts) isBusy(a allowance, since, now time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	elsewhere := 0
	if s := h.sharings[a.key()]; s != nil {
		elsewhere = len(s.others.Held)
	}
	if elsewhere > 0 && now.Sub(since) < viewerWait {
		return false
	}
	busy := map[any]bool{}
	for _, l := range h.leases[a.key()] {
		d := l.channel.demand
		busy[l.connection] = busy[l.connection] || l.priority >= retrying && (d == nil || d.hadViewerSince(since))
	}
	for _, is := range busy {
		if !is {
			return false
		}
	}
	return len(busy)+elsewhere > 0
}
