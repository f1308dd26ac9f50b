package profile

import "weir/internal/protocol/subscriber"

// LastPlaybacks has the Unix second at which each of some subscribers was last seen playing.
type LastPlaybacks map[subscriber.ID]uint32

// Raise takes in a playback unless a later one is there. So playbacks merge late, twice and in any order.
func (l LastPlaybacks) Raise(id subscriber.ID, at uint32) {
	if at > l[id] {
		l[id] = at
	}
}

// LastPlayback returns the Unix second at which the latest playback was last seen, or 0.
func (a Activity) LastPlayback() uint32 {
	var last int64
	for _, e := range a {
		if e.Kind == Played {
			last = max(last, e.Until)
		}
	}
	return uint32(last / 1000)
}
