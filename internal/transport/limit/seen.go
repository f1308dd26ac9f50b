package limit

import (
	"net/netip"
	"time"
)

// Seen remembers which viewers have requested which channels lately, with 16 bytes for each pair.
type Seen struct {
	t      *table
	window int64
}

// NewSeen returns a Seen of at least n that remembers each for the window.
func NewSeen(n int, window time.Duration, now time.Time) *Seen {
	return &Seen{newTable(n, now), int64(window)}
}

// A Sighting is a viewer with a channel.
type Sighting uint64

// ByToken returns the Sighting of the viewer with the token called id.
func (s *Seen) ByToken(id, what string) Sighting { return s.pair(s.t.text(id), what) }

// ByAddress returns the Sighting of the viewer at a.
func (s *Seen) ByAddress(a netip.Addr, what string) Sighting { return s.pair(s.t.address(Of(a)), what) }

func (s *Seen) pair(who uint64, what string) Sighting {
	// The product with an odd number keeps all bits of the hash, and makes the pair differ from the
	// same hashes in the other order.
	return Sighting(max(who*0x9e3779b97f4a7c15^s.t.text(what), 1))
}

// Mark notes a sighting.
func (s *Seen) Mark(who Sighting, now time.Time) {
	at := s.t.at(now)
	cell := s.t.claim(uint64(who))
	if n := cell.Load(); n == 0 || n < at-int64(time.Second) { // avoid writes to memory that all cores read
		cell.Store(at)
	}
}

// Has reports whether who was seen within the window.
func (s *Seen) Has(who Sighting, now time.Time) bool {
	cell := s.t.find(uint64(who))
	if cell == nil {
		return false
	}
	n := cell.Load()
	return n > 0 && s.t.at(now)-n <= s.window
}
