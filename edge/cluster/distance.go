package cluster

import "time"

const (
	// farApart is the round trip from which two edges delay each other's viewers if they share a zone.
	farApart = 60 * time.Millisecond
	// enoughProbes is how many must have taken that long, and none less. So a busy machine does not pass for a far one.
	enoughProbes = 5
)

// A distance is the shortest round trip of all probes of a member.
type distance struct {
	shortest time.Duration
	probes   int
}

func (c *Cluster) updateDistance(name string, roundTrip time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.members[name] == nil {
		return // it has gone in the meantime
	}
	d := c.distances[name]
	if d.probes == 0 || roundTrip < d.shortest {
		d.shortest = roundTrip
	}
	d.probes++
	c.distances[name] = d
}

// Farthest returns the farthest member of this node's zone, and the round trip to it; "": all are near.
func (c *Cluster) Farthest() (name string, roundTrip time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for other, d := range c.distances {
		m := c.members[other]
		if m != nil && m.zone == c.opts.Zone && d.probes >= enoughProbes && d.shortest >= max(farApart, roundTrip) {
			name, roundTrip = other, d.shortest
		}
	}
	return name, roundTrip
}
