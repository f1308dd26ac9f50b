package profiles

import (
	"slices"
	"sync"
	"time"

	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
)

const (
	// recentFor is longer than the origins of a pair may differ while they say that they have the same profiles.
	recentFor = 10 * time.Second
	maxRecent = 16 << 20 // bytes of one generation
)

// A recent has what the edge has stored or seen of households in the last seconds. Each read is merged with that, so it
// undoes nothing although it reaches the other origin of a pair. It is safe for concurrent use.
type recent struct {
	mu            sync.Mutex
	young, former map[subscriber.ID]profile.Stored
	size          int       // of young
	since         time.Time // when young began
}

// add keeps an encoded household, or a change to one.
func (r *recent) add(owner subscriber.ID, household []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.age()
	r.young[owner] = append(r.young[owner], household)
	r.size += len(owner) + len(household)
}

// addDetails keeps a household without its memories.
func (r *recent) addDetails(owner subscriber.ID, h profile.Household) {
	details := profile.Household{Profiles: map[string]profile.Profile{}, Lock: h.Lock}
	for id, p := range h.Profiles {
		details.Profiles[id] = profile.Profile{Details: p.Details}
	}
	r.add(owner, details.Encode())
}

// addLimits is addDetails for a household that has or may have had a child. So no later read lifts a limit again.
func (r *recent) addLimits(owner subscriber.ID, h profile.Household) {
	for _, p := range h.Profiles {
		if p.Details.AgeLimit != nil || p.Details.Removed {
			r.addDetails(owner, h)
			return
		}
	}
}

func (r *recent) of(owner subscriber.ID) profile.Household {
	r.mu.Lock()
	r.age()
	parts := slices.Concat(r.former[owner], r.young[owner])
	r.mu.Unlock()
	h, _ := parts.Decode() // this edge has encoded them
	return h
}

// age begins a generation if that is due. The caller holds r.mu.
func (r *recent) age() {
	switch age := time.Since(r.since); {
	case age >= 2*recentFor:
		r.former = nil
	case age >= recentFor || r.size >= maxRecent:
		r.former = r.young
	default:
		return
	}
	r.young = map[subscriber.ID]profile.Stored{}
	r.size, r.since = 0, time.Now()
}
