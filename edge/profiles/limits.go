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

// After a batch of checks, followLimits pauses for checkEach for each subscriber in it.
const checkEach, longestCheckPause = 250 * time.Millisecond, 5 * time.Second

// removedVersion ranks a removal above every edit, as a merge does. The other origin of a split pair may take a later one.
const removedVersion = math.MaxInt64

// followLimits reads the profiles of the children who are watching, until ctx is done. So a lower limit also holds for a
// device that keeps its former link.
func (s *Service) followLimits(ctx context.Context) {
	unchecked := s.o.Subscribers.Unchecked()
	for {
		select {
		case first := <-unchecked:
			due := []*subscribers.Account{first}
			for range len(unchecked) { // nobody else receives from it
				due = append(due, <-unchecked)
			}
			s.checkLimits(ctx, due)
			backoff.Sleep(ctx, pauseAfter(len(due), checkEach, longestCheckPause))
		case <-ctx.Done():
			return
		}
	}
}

// checkLimits has its reads join the batches of the viewers.
func (s *Service) checkLimits(ctx context.Context, accounts []*subscribers.Account) {
	reads := make([]*read, len(accounts))
	for i, a := range accounts {
		reads[i] = s.reader.order(a.ID())
	}
	for i, a := range accounts {
		h, err := s.reader.await(ctx, reads[i])
		if err == nil { // else the limits stay, and the edge warns
			s.limitChildren(a, h)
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
