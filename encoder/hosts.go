package encoder

import (
	"slices"
	"sync"
	"time"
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

// hangUp is how long a closed connection still counts, so that its server notices the close before the next one opens.
const hangUp = 200 * time.Millisecond

// A lease lets a source connect to its host. It lasts through the source's reconnections.
type lease struct {
	hosts      *hosts
	host       string
	connection any // equal for the sources that share a connection
	channel    *channel
	after      []<-chan struct{} // the source connects when these leases, which it displaced, are released
	released   chan struct{}

	// hosts.mu guards these.
	priority priority
	revoked  bool // it no longer counts, and its source has to close
}

// hosts keeps the connections to each source host within its limit, across all channels.
type hosts struct {
	limit func(host string) int // 0 or nil: there is none

	mu     sync.Mutex
	leases map[string][]*lease // by host, the oldest first; none is revoked
}

// acquire puts a lease in force, if necessary in place of a connection of lower priority. If the host has no room, it
// returns the limit.
func (h *hosts) acquire(l *lease) (limit int, ok bool) {
	if h.limit != nil {
		limit = h.limit(l.host)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	all := h.leases[l.host]
	if i := slices.IndexFunc(all, func(o *lease) bool { return o.connection == l.connection }); i >= 0 {
		l.after = all[i].after
	} else if limit > 0 {
		displaced, ok := displacedBy(l, all, limit)
		if !ok {
			return limit, false
		}
		all = slices.DeleteFunc(all, func(o *lease) bool {
			o.revoked = displaced[o.connection]
			if o.revoked {
				l.after = append(l.after, o.released)
			}
			return o.revoked
		})
	}
	if h.leases == nil {
		h.leases = map[string][]*lease{}
	}
	h.leases[l.host] = append(all, l)
	return limit, true
}

// displacedBy returns the connections that have to close to make room for l. ok is false if too few give way.
func displacedBy(l *lease, all []*lease, limit int) (displaced map[any]bool, ok bool) {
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

// await blocks until the source may connect. The displaced sources close at their channels' next tick.
func (l *lease) await() {
	for _, released := range l.after {
		<-released
	}
}

// release ends a lease whose source has disconnected.
func (l *lease) release() {
	h := l.hosts
	time.AfterFunc(hangUp, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.leases[l.host] = slices.DeleteFunc(h.leases[l.host], func(o *lease) bool { return o == l })
		if len(h.leases[l.host]) == 0 {
			delete(h.leases, l.host)
		}
		close(l.released)
	})
}

// isBusy reports whether all connections to a host belong to channels that are always open, or have had a viewer since
// that time. Otherwise a viewer may just have left one of them for another channel.
func (h *hosts) isBusy(host string, since time.Time) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	busy := map[any]bool{}
	for _, l := range h.leases[host] {
		d := l.channel.demand
		busy[l.connection] = busy[l.connection] || l.priority >= retrying && (d == nil || d.hadViewerSince(since))
	}
	for _, is := range busy {
		if !is {
			return false
		}
	}
	return len(busy) > 0
}
