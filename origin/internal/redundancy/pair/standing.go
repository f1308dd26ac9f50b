package pair

import (
	"cmp"
	"time"

	"weir/origin/internal/redundancy/failover"
)

// A Standing is what an origin reports of one channel. Its many fields are one message of the link.
type Standing struct {
	Leads     bool `json:"leads,omitempty"`
	HandsOver bool `json:"hands_over,omitempty"` // it has stopped publishing, and the follower has not confirmed that it leads
	Took      bool `json:"took,omitempty"`       // it leads because it lost its peer, which led
	Paused    bool `json:"-"`                    // its process did not run for so long that the peer may have taken over
	Publishes bool `json:"publishes,omitempty"`  // it has an encoder on air that delivers
	Steady    bool `json:"steady,omitempty"`     // and has been healthy for a target duration, and is not overdue
	Returning bool `json:"returning,omitempty"`  // or is healthy, but not steady
	Current   bool `json:"current,omitempty"`    // it has led or has been in sync since its process started
	Outrun    bool `json:"outrun,omitempty"`     // it leads or follows with less than viewers have seen
	Uncounted bool `json:"uncounted,omitempty"`  // it had viewers, who have had no time to ask since it lost its peer
	Forked    bool `json:"forked,omitempty"`     // it lost a split, and still lists its own segments of that
	CountsUp  bool `json:"counts_up,omitempty"`  // it lost a split, and its discontinuity numbers are still below the winner's
	Withdrawn bool `json:"withdrawn,omitempty"`
	Gone      bool `json:"gone,omitempty"` // it has deleted the channel, and remembers only State and StateAt

	InTheWay bool `json:"in_the_way,omitempty"` // its encoder has stopped, and others need the memory of its window

	Stored bool `json:"stored,omitempty"` // its State is as the disk had it, and the disk may be foreign or restored

	Next     uint64 `json:"next,omitempty"`     // the media sequence number behind all that it has; 0: it has nothing
	Timeline uint64 `json:"timeline,omitempty"` // the newest discontinuity sequence number
	Audience uint64 `json:"audience,omitempty"` // requests for live playlists lately

	Session string        `json:"session,omitempty"` // of a follower: that it takes updates in
	Since   time.Time     `json:"since,omitzero"`    // when the channel began, which tells it from others of its name
	Lag     time.Duration `json:"lag,omitempty"`     // of a leader: the age of the oldest change that the follower lacks
	Refused string        `json:"refused,omitempty"` // of a leader: why the follower takes no updates

	// What the operator has decided. The later decision holds.
	State    string    `json:"state,omitempty"` // "": live
	StateAt  time.Time `json:"state_at,omitzero"`
	Pinned   string    `json:"pinned,omitempty"`
	PinnedAt time.Time `json:"pinned_at,omitzero"`
	// See [Taken.Age].
	StateAge  time.Duration `json:"state_age,omitempty"`
	PinnedAge time.Duration `json:"pinned_age,omitempty"`

	Encoders []failover.Encoder `json:"encoders,omitempty"` // that push to this origin
}

// A Verdict is what an origin does with a channel after it has heard its peer.
type Verdict uint8

// The verdicts.
const (
	Stay   Verdict = iota // nothing changes
	Lead                  // no origin leads, and this one begins to
	Yield                 // it stops leading
	Send                  // it leads, and sends its changes to the peer
	Depose                // both lead: it makes the peer its follower
)

// Decide returns the verdict on a channel. peer is the zero Standing if the peer lacks the channel. It must have
// been requested after this origin last changed its role, so that the two never act on each other's past.
//
// Where both could come to different results, only the arbiter decides. That is the origin whose process drew
// the lower ID, or the one that hears the other if the link works one way.
func Decide(own, peer *Standing, arbiter bool) Verdict {
	peerLeads := peer.Leads && !peer.HandsOver
	switch {
	case own.HandsOver && peerLeads, own.Paused && own.Leads && peerLeads:
		return Yield
	case own.Leads && peerLeads:
		return settleSplit(own, peer, arbiter)
	case own.Leads && !own.HandsOver && !own.Publishes && peer.Next > own.Next+inFlight && own.State != Removed:
		return Yield // the peer went on alone, and has restarted since; of a removed channel it only keeps more
	case own.Leads && own.Withdrawn && peer.Gone:
		return Stay // the peer would delete it again
	case own.Leads && own.Stored && own.State == Removed && !own.Since.Equal(peer.Since):
		return Stay // the peer would delete its archive of that name
	case own.Leads && own.Next == 0 && own.State == "" && len(own.Encoders)+len(peer.Encoders) == 0:
		return Stay // it is about to be deleted
	case own.Leads:
		return Send
	case peer.Leads:
		return Stay
	}
	if by := progress(own, peer); by > 0 || by == 0 && arbiter {
		return Lead
	}
	return Stay
}

// inFlight is by how many segments two origins that are in sync may differ.
const inFlight = 2

// progress is positive if own has more of the channel than peer, and negative if it has less.
func progress(own, peer *Standing) int {
	if max(own.Next, peer.Next)-min(own.Next, peer.Next) > inFlight {
		return cmp.Compare(own.Next, peer.Next)
	}
	return cmp.Or(prefer(own.Current, peer.Current), cmp.Compare(own.Next, peer.Next))
}

// settleSplit chooses between two leaders: the one that publishes, and of two that do, the one that more viewers
// ask, since the viewers of the winner notice least. If both have viewers, an encoder that has just come back loses,
// since it may still be sending the past. Then the origin with more discontinuities wins, because the loser's
// playlists can add some and take none back. Where the two rules disagree the split lasts until that encoder is steady,
// a target duration at most: as a loser its origin would stall for a segment for each discontinuity that it is ahead.
func settleSplit(own, peer *Standing, arbiter bool) Verdict {
	if !arbiter {
		return Stay
	}
	by := prefer(own.Publishes, peer.Publishes)
	switch {
	case by != 0:
	case !own.Publishes:
		by = cmp.Compare(own.Next, peer.Next)
	case own.Uncounted || peer.Uncounted:
		return Stay // half a target duration at most
	case own.Audience > 0 && peer.Audience > 0:
		if own.winsSoon(peer) || peer.winsSoon(own) {
			return Stay
		}
		by = cmp.Or(prefer(own.Steady, peer.Steady), cmp.Compare(own.Timeline, peer.Timeline), cmp.Compare(own.Audience, peer.Audience))
	default:
		by = cmp.Compare(own.Audience, peer.Audience)
	}
	if cmp.Or(by, prefer(peer.Took, own.Took)) >= 0 {
		return Depose
	}
	return Yield
}

// winsSoon reports whether s loses a split now, and wins it once its encoder is steady.
func (s *Standing) winsSoon(other *Standing) bool {
	return s.Returning && other.Steady && s.Timeline > other.Timeline
}

func prefer(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}
