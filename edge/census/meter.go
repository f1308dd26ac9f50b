package census

import (
	"errors"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"weir/edge/audience"
)

// offerMemory is for how long an edge remembers what it has sent to a keeper that has not confirmed it.
const offerMemory = time.Hour

// A usage is what was sent and watched of a channel.
type usage struct {
	Bytes   int64         `json:"b,omitempty"`
	Watched time.Duration `json:"w,omitempty"`
}

func (u usage) plus(o usage) usage {
	return usage{u.Bytes + max(o.Bytes, 0), u.Watched + max(o.Watched, 0)}
}

// A collection is a keeper's request for an edge's usage.
type collection struct {
	Keeper string `json:"keeper"`           // its name
	Run    uint64 `json:"run,string"`       // its process
	Round  int64  `json:"round"`            // counts up
	Got    int64  `json:"got"`              // the last round in which it got this edge's response
	Settle bool   `json:"settle,omitempty"` // it is the keeper no more, and wants only what it has not received
	Room   int    `json:"room,omitempty"`   // bytes for the tally of each minute
	Now    int64  `json:"now,omitempty"`    // the cluster's time, in Unix seconds
}

// A reading is the usage of an edge's channels since the last one.
type reading struct {
	From  int64            `json:"from"` // the time of the last reading's snapshot, in Unix nanoseconds
	Usage map[string]usage `json:"usage"`

	Minutes map[int64][]byte `json:"minutes,omitempty"` // the forms of [tallies]
	Tallied bool             `json:"tallied,omitempty"` // the history gets the usage too, with this reading or a later one
}

// A meter gives each byte and second of this edge to one keeper only, however many collect.
type meter struct {
	own   Audience
	ahead atomic.Int64 // see skew

	mu      sync.Mutex         // guards what follows
	last    *audience.Snapshot // up to which usage was given away
	offers  map[uint64]offer   // by the keeper's run
	tallied time.Time          // when a keeper has last taken tallies
}

// An offer is what was last sent to a keeper.
type offer struct {
	round   int64
	at      time.Time
	usage   map[string]usage
	minutes map[int64][]byte
}

var errLate = errors.New("the keeper has collected since it sent this request")

// read returns the usage that no keeper has yet. A keeper that has not received the last reading gets that again and
// nothing new: what is offered is lost if the keeper or this edge stops, so it must not pile up.
func (m *meter) read(c *collection) (*reading, *audience.Snapshot, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.offers, func(_ uint64, o offer) bool { return time.Since(o.at) > offerMemory })
	sent := m.offers[c.Run]
	if c.Round < sent.round { // the same round comes twice if a relay has failed
		return nil, nil, errLate
	}
	s := m.last
	if !c.Settle {
		s = m.own.Snapshot().WithoutRehearsals() // under the mutex, so that no reading is of an earlier snapshot than the last
	}
	r := &reading{From: m.last.At.UnixNano(), Usage: sent.usage, Minutes: sent.minutes, Tallied: true}
	if c.Got >= sent.round {
		r.Usage, r.Minutes, m.last = usageBetween(m.last, s), nil, s
		if !c.Settle {
			m.setSkew(time.Until(time.Unix(c.Now, 0)))
			r.Minutes, m.tallied = m.take(false).forms(c.Room), time.Now()
		}
	}
	m.offers[c.Run] = offer{c.Round, time.Now(), r.Usage, r.Minutes}
	return r, s, nil
}

// skew returns by how many whole minutes the cluster's clock is ahead of this edge's.
func (m *meter) skew() time.Duration { return time.Duration(m.ahead.Load()) }

func (m *meter) setSkew(d time.Duration) { m.ahead.Store(int64(d.Round(time.Minute))) }

// take returns the tallies that no keeper has received yet.
func (m *meter) take(stopping bool) tallies {
	all := make(tallies)
	for start, t := range m.own.TakeHistory(stopping) {
		all[start+int64(m.skew()/time.Second)] = t
	}
	return all
}

// uncollected is take while no keeper takes tallies, as when this edge's responses are lost.
func (m *meter) uncollected() tallies {
	m.mu.Lock()
	since := time.Since(m.tallied)
	m.mu.Unlock()
	if since < 3*step {
		return nil
	}
	return m.take(false)
}

func usageBetween(from, to *audience.Snapshot) map[string]usage {
	before := make(map[string]*audience.Channel, len(from.Channels))
	for i := range from.Channels {
		before[from.Channels[i].Name] = &from.Channels[i]
	}
	all := make(map[string]usage)
	for i := range to.Channels {
		c := &to.Channels[i]
		u := usage{c.Bytes, c.Watched}
		if b := before[c.Name]; b != nil && b.Since.Equal(c.Since) {
			u = usage{c.Bytes - b.Bytes, c.Watched - b.Watched} // right also when Watched has wrapped around
		}
		if u != (usage{}) {
			all[c.Name] = u
		}
	}
	return all
}
