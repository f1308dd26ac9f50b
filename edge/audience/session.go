package audience

import (
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"
)

// sampleInterval is how often a viewer's bitrate and latency are read.
const sampleInterval = 10 * time.Second

// A session is one viewer of one channel. Its times are durations since the Counter began. What each request needs
// lies in its first 72 bytes.
type session struct {
	id        uint64 // of viewer and channel
	channel   *channel
	lastSeen  time.Duration // its last request that was looked at
	last      time.Duration // its last segment
	watched   time.Duration // the time between its segments, and its tails
	sampleAt  time.Duration // when its bitrate and latency are read next
	own       uint32        // a hash of rendition
	beside    uint32        // likewise of the one that it fetches beside it, as a rule the audio
	watches   bool          // it has fetched a segment
	video     bool          // rendition is known to have video
	unsettled bool          // see [player.unsettled]
	reopens   bool          // its viewer has started the title anew since its last segment
	offloaded bool          // a CDN sends its segments
	delivery  Delivery      // of its last segment
	pace      pace
	ledger    *ledger

	leftAt    time.Duration // when its device last turned to another title; 0: it has not
	billed    time.Duration // how much of watched was added to the channel's
	tail      tail
	rendition string // that it watches
	site      site
	viewer    *viewer
	player    player
	cdn       offload

	form       form
	reports    bool    // its player has sent CMCD
	rehearses  bool    // the viewer is a test subscriber
	subscribes bool    // the viewer is a subscriber
	keepsMPD   bool    // see [Counter.ReloadsMPD]
	country    [2]byte // zero: not known
	lastReport lastReport
}

// isPlaying is false for nil.
func (s *session) isPlaying(now time.Duration) bool {
	return s != nil && s.watches && now-s.last <= Window
}

// fetched notes a request for a segment of a rendition. It reports whether that is the rendition that the viewer
// watches: the last one with video, if the playlists or the player say which have it.
func (s *session) fetched(now time.Duration, r *Request) bool {
	if s.isPlaying(now) && now > s.last {
		if !s.reopens { // see [turn.pause]
			s.watched += now - s.last
		}
		s.pace = s.pace.after(now - s.last)
	}
	s.watches, s.reopens, s.last, s.delivery = true, false, max(s.last, now), r.Delivery
	hash := uint32(xxhash.Sum64String(r.rendition))
	left := !s.video && now > s.sampleAt+sampleInterval // its own rendition has not been fetched for long
	known := hash == s.own || hash == s.beside && !left
	if known && (s.video || now < s.sampleAt) {
		return hash == s.own
	}
	video := r.Catalog != nil && r.Catalog.HasPictures(r.Path) || r.CMCD.Present() && r.CMCD.Read().Video
	if !video && (s.video || known) {
		if !known {
			s.beside = hash
		}
		return hash == s.own
	}
	if !s.video && hash != s.own {
		s.beside = s.own
	}
	s.rendition, s.own, s.video = s.channel.rendition(r.rendition), hash, video
	return true
}

// sampleDue reports whether it is time to read the viewer's bitrate and latency.
func (s *session) sampleDue(now time.Duration) bool {
	if now < s.sampleAt {
		return false
	}
	s.sampleAt = now + sampleInterval
	return true
}

// unsettled counts the sessions that are unsettled, by a part of their IDs. It is small enough to stay in the
// processor's cache, and spares nearly all playlist requests the search for their session.
type unsettled [4096]atomic.Int32

func (u *unsettled) of(id uint64) *atomic.Int32 { return &u[id%uint64(len(u))] }

// set changes whether a session is unsettled. The caller holds the mutex of its shard.
func (u *unsettled) set(s *session, to bool) {
	if s.unsettled != to {
		u.of(s.id).Add(int32(one(to) - one(s.unsettled)))
		s.unsettled = to
	}
}
