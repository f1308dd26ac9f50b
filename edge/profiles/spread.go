package profiles

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/edge/internal/request"
	"weir/internal/base/backoff"
	"weir/internal/base/loop"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
)

const (
	surveyEvery = 5 * time.Second // between two probes of a busy edge
	// An origin that has not been called for probeAfter is probed, and after trustFor it is no longer used.
	probeAfter = 30 * time.Second
	trustFor   = 2 * time.Minute
	// crowd is from how many subscribers in a batch the edge is busy.
	crowd = 10
)

// stores knows which origins have the same profiles: those of a fleet, and those of a pair that is in step. The others
// may be unrelated, and serve only when the preferred one fails. It is safe for concurrent use.
type stores struct {
	wake chan struct{} // signalled while the edge is busy, and may not know all such origins

	mu       sync.Mutex
	byOrigin map[string]store
}

// A store is what an origin has said last.
type store struct {
	name string // "": it has failed, or shares its store with none
	at   time.Time
}

func (s *stores) note(origin, name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byOrigin[origin] = store{name, time.Now()}
}

// sharing returns the origins that have the store of one, itself included, and the name of that store.
func (s *stores) sharing(all []request.Origin, with string) ([]request.Origin, string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	name := s.byOrigin[with].name
	if name == "" {
		return nil, ""
	}
	same := slices.DeleteFunc(slices.Clone(all), func(o request.Origin) bool {
		known := s.byOrigin[o.Name]
		return o.Name != with && (known.name != name || time.Since(known.at) > trustFor)
	})
	if len(same) < len(all) {
		loop.Wake(s.wake)
	}
	return same, name
}

// unknown returns an origin that is due for a probe, the one that has been silent for longest.
func (s *stores) unknown(all []request.Origin) (_ request.Origin, exists bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.byOrigin, func(_ string, known store) bool { return time.Since(known.at) > trustFor })
	if len(all) == 0 {
		return request.Origin{}, false
	}
	silent := slices.MinFunc(all, func(a, b request.Origin) int { return s.byOrigin[a.Name].at.Compare(s.byOrigin[b.Name].at) })
	return silent, time.Since(s.byOrigin[silent.Name].at) > probeAfter
}

// survey finds the origins that share a store, until ctx is done. No viewer waits for an origin that may be dead.
func (o *origins) survey(ctx context.Context) {
	for {
		select {
		case <-o.stores.wake:
		case <-ctx.Done():
			return
		}
		if origin, exists := o.stores.unknown(o.list()); exists {
			// This reads nobody's profiles, but shows that the store works. After an error the reply names none.
			reply, _ := o.send(ctx, origin, viewerTimeout, &profile.Call{Op: profile.Read, Owners: []subscriber.ID{""}})
			o.stores.note(origin.Name, reply.Store)
			backoff.Sleep(ctx, surveyEvery)
		}
	}
}

// spread is [origins.inOrder], but a busy edge takes turns with the origins that have the same profiles.
func (o *origins) spread(ctx context.Context, isBusy bool, turn int, try attempt) (profile.Reply, error) {
	if isBusy {
		if reply, served := o.atAnother(turn, try); served {
			return reply, nil
		}
	}
	return o.inOrder(ctx, try)
}

// atAnother makes a call at the origin whose turn it is, unless that is the preferred one. A reply counts only if it
// comes from the preferred one's store.
func (o *origins) atAnother(turn int, try attempt) (_ profile.Reply, served bool) {
	all := o.list()
	if len(all) < 2 {
		return profile.Reply{}, false
	}
	preferred := all[o.current.Load()%uint32(len(all))].Name
	same, name := o.stores.sharing(all, preferred)
	if len(same) == 0 || same[turn%len(same)].Name == preferred {
		return profile.Reply{}, false
	}
	other := same[turn%len(same)]
	reply, err := try(other)
	o.stores.note(other.Name, reply.Store)
	return reply, err == nil && reply.Store == name
}
