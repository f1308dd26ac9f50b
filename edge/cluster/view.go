package cluster

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
)

// maxOwners is the largest number of owners that can be requested.
const maxOwners = 8

// A member is a node that is alive according to gossip, in one view.
type member struct {
	name   string
	gossip string // gossip address, host:port
	meta
	self  bool
	gone  time.Time // when it began to drain; zero: it does not
	point point
	peer  *peer // nil: this node, or one whose state is not understood
	why   string
}

// A view is the set of members at one moment. It never changes: an update replaces it, so that
// owners are found without a lock.
type view struct {
	members []*member  // by name
	owners  candidates // those of this zone that may own keys, whether or not requests to them fail
	shield  candidates // the same of the shield zone, unless this node is in it
	all     candidates // the same of all zones
	zones   int        // that have members, other than this node's
	hash    uint64     // identifies the owners and their shares; equal on all nodes that agree
	since   time.Time
	past    []formerOwners // former owners, the latest first
}

// newView returns the view of a node in zone. Shield is the zone that gets requests before the
// origins; "": none.
func newView(zone, shield string, members map[string]*member) *view {
	v := &view{members: make([]*member, 0, len(members)), since: time.Now()}
	zones := map[string]bool{zone: true}
	for _, m := range members {
		v.members = append(v.members, m)
		zones[m.zone] = true
	}
	v.zones = len(zones) - 1
	slices.SortFunc(v.members, func(a, b *member) int { return strings.Compare(a.name, b.name) })
	in := func(zone string) func(*member) bool { return func(m *member) bool { return m.zone == zone } }
	v.owners, v.hash = v.ownersAmong(in(zone))
	if shield != "" {
		v.shield, _ = v.ownersAmong(in(shield))
	}
	v.all, _ = v.ownersAmong(func(*member) bool { return true })
	return v
}

// rememberOwners notes in v who owned keys in the view before it.
func (v *view) rememberOwners(old *view, keep time.Duration) {
	past := old.past
	if old.hash != v.hash && v.since.Sub(old.since) >= minEra {
		past = append([]formerOwners{{owners: &old.owners, hash: old.hash, until: v.since.Add(keep)}}, past...)
	}
	seen := map[uint64]bool{v.hash: true}
	for _, e := range past {
		if !seen[e.hash] && v.since.Before(e.until) && len(v.past) < maxPast {
			seen[e.hash] = true
			v.past = append(v.past, e)
		}
	}
	if old.hash == v.hash {
		v.since = old.since // the owners are the same
	}
}

// member returns the member with this name, nil if there is none.
func (v *view) member(name string) *member {
	i, ok := slices.BinarySearchFunc(v.members, name, func(m *member, name string) int { return strings.Compare(m.name, name) })
	if !ok {
		return nil
	}
	return v.members[i]
}

// ownersAmong returns those of some members that may own keys, and a hash of them.
func (v *view) ownersAmong(some func(*member) bool) (owners candidates, hash uint64) {
	able := func(m *member) bool { return !m.draining && some(m) && (m.peer != nil || m.self) }
	// A ramp is for a node among others with their full weight. If no member has that, as in a new
	// cluster, all count in full: some node must own each key.
	settled := slices.ContainsFunc(v.members, func(m *member) bool { return able(m) && m.lacks == 0 })
	d := xxhash.New()
	for _, m := range v.members {
		weight := m.weight * 100
		if settled {
			weight = m.weight * (100 - int(m.lacks))
		}
		if !able(m) || weight == 0 {
			continue
		}
		owners.add(m, float64(weight)/100)
		_, _ = d.WriteString(m.name)
		_, _ = d.Write([]byte{0, byte(weight), byte(weight >> 8), byte(weight >> 16)})
	}
	owners.sort()
	return owners, d.Sum64()
}

// formerOwners are the owners before a change.
type formerOwners struct {
	owners *candidates
	hash   uint64
	until  time.Time // when they are forgotten: by then the new owners have what is requested
}

const (
	maxPast = 16
	pastFor = time.Minute // at least; with a longer ramp as long as that
	minEra  = time.Second // a view that was replaced sooner was one of several changes at once
)

// reason returns why a member is in its state, or has less than its share.
func (m *member) reason(s State) string {
	switch s {
	case Alive:
		if m.lacks > 0 {
			return fmt.Sprintf("%d %% of its weight does not count yet, or no more", m.lacks)
		}
	case Unroutable:
		return m.why
	case Draining:
		return "it is about to leave, or an operator drained it: it owns nothing"
	case OtherZone:
		return "zone " + strconv.Quote(m.zone) + " has owners of its own"
	case Failing:
		left := time.Until(time.Unix(0, m.peer.health.until.Load()))
		return fmt.Sprintf("requests to it failed: it is left alone for %v more", max(0, left).Round(100*time.Millisecond))
	}
	return ""
}

const whyLost = "unreachable since it went without leaving: trying to reconnect"
