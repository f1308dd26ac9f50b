package audience

import (
	"cmp"
	"net/netip"
	"slices"
	"time"
	"unique"

	"weir/edge/internal/visits"
	"weir/internal/base/abridge"
	"weir/internal/transport/limit"
)

// maxPlayer is how many bytes of a User-Agent are kept.
const maxPlayer = 200

// A viewer says whose a session is. No request reads it.
type viewer struct {
	issuer, subject, session string
	client                   netip.Addr
	player                   unique.Handle[string]
	began                    time.Duration
	subscription
}

func agentOf(r *Request) unique.Handle[string] {
	return unique.Make(abridge.Text(r.Header.Get("User-Agent"), maxPlayer))
}

func viewerOfRequest(r *Request, now time.Duration) *viewer {
	v := &viewer{client: limit.Of(r.Client), player: agentOf(r), began: now}
	if c := r.Claims; c != nil {
		v.issuer, v.subject, v.session = c.Signer(), c.Subject, c.Session
	}
	return v
}

// List returns the newest sessions that match, at most so many of them, and how many there are. It leaves out a channel
// that its viewer has left for another.
func (c *Counter) List(match func(*visits.Visit) bool, most int) (some []visits.Over, all int) {
	now := time.Since(c.began)
	newest := map[viewer]time.Duration{} // when each device began its last session
	device := func(v viewer) viewer {
		v.began, v.subscription = 0, subscription{}
		return v
	}
	listed, all := c.newestMatching(now, match, most)
	for i := range listed {
		newest[device(*listed[i].viewer)] = 0
	}
	c.eachWatching(now, func(s *session) {
		if began, ok := newest[device(*s.viewer)]; ok && s.viewer.began > began {
			newest[device(*s.viewer)] = s.viewer.began
		}
	})
	all -= len(listed)
	for _, s := range slices.DeleteFunc(listed, func(s session) bool { return newest[device(*s.viewer)] > s.last }) {
		some = append(some, visits.Over{Visit: s.visit(), Began: c.began.Add(s.viewer.began), Seen: c.began.Add(s.last)})
	}
	return some, all + len(some)
}

func (c *Counter) newestMatching(now time.Duration, match func(*visits.Visit) bool, most int) (_ []session, all int) {
	newest := visits.Newest[session]{Most: most, Compare: func(a, b session) int { return cmp.Compare(a.viewer.began, b.viewer.began) }}
	c.eachWatching(now, func(s *session) {
		if v := s.visit(); match(&v) {
			all++
			newest.Add(*s)
		}
	})
	return newest.List(), all
}

func (c *Counter) eachWatching(now time.Duration, f func(*session)) {
	for i := range c.shards {
		sh := &c.shards[i]
		sh.mu.Lock()
		for j := range sh.slots {
			if s := &sh.slots[j]; s.channel != nil && s.watches && now-s.last <= Window {
				f(s)
			}
		}
		sh.mu.Unlock()
	}
}

func (s *session) visit() visits.Visit {
	v := s.viewer
	return visits.Visit{Issuer: v.issuer, Subject: v.subject, Session: v.session, Channel: s.channel.prefix, Client: v.client, Player: v.player.Value()}
}
