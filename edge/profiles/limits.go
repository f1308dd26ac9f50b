package profiles

import (
	"context"
	"math"
	"time"

	"weir/edge/subscribers"
	"weir/internal/base/backoff"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
)

// checkPause is the time between two reads of followLimits, which bounds their load on the origins.
const checkPause = 20 * time.Millisecond

// removedVersion ranks a removal above every edit, as a merge does. The other origin of a split pair may take a later one.
const removedVersion = math.MaxInt64

// followLimits reads the profiles of the children who are watching, until ctx is done. So a lower limit also holds for a
// device that keeps its former link.
func (s *Service) followLimits(ctx context.Context) {
	for backoff.Sleep(ctx, checkPause) {
		select {
		case a := <-s.o.Subscribers.Unchecked():
			h, err := s.origins.household(ctx, a, profile.Call{Op: profile.Read})
			if err == nil { // else the limits stay, and origins has logged why
				s.limitChildren(a, h)
			}
		case <-ctx.Done():
		}
	}
}

// limitChildren puts the limits of a household in force at this edge.
func (s *Service) limitChildren(a *subscribers.Account, h profile.Household) {
	s.o.Subscribers.LimitChildren(a, func(link subscriber.Child) (subscriber.Child, int64) {
		id := idOf(&link)
		d := h.Profiles[id].Details
		switch {
		case d.Removed: // the link stays valid, so that the PIN still leaves it
			return subscriber.Child{Profile: link.Profile}, removedVersion
		case d.AgeLimit != nil:
			return *childOf(id, d.ProfileFields), d.Changed
		}
		return link, d.Changed
	})
}
