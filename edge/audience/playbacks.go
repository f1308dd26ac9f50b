package audience

import (
	"net/netip"
	"strings"
	"sync"
	"time"

	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
)

// A subscriber's session is passed on when it begins and ends, and seldom between.
const (
	// PlaybackEvery is how often a playback that runs is passed on, unless the audience is large.
	PlaybackEvery = profile.NewsEvery
	// troubleEvery is how often one is whose player reports further stalls or errors.
	troubleEvery = 30 * time.Second
	// largeAudience is how many playbacks of all edges cause 500 reports a second, which is half of an origin's budget.
	largeAudience = 500 * int(PlaybackEvery/time.Second)
	// maxPlaybacks is how many wait for [Counter.TakePlaybacks].
	maxPlaybacks = 100_000
)

// A Playback is the session of a subscriber, as it is so far.
type Playback struct {
	Subscriber  subscriber.ID
	Title       string     // the prefix of its paths, such as /live/news
	CatchUp     bool       // it began as the catch-up of a channel
	Player      string     // the User-Agent
	Client      netip.Addr // at its beginning; of IPv6 only the network
	Country     string     // of that; "": not known
	Began, Last time.Time
	Ended       bool
	Seldom      bool // the next news come late, since the audience is large

	Reports        bool // the player sends CMCD, which tells the rest
	FirstFrame     time.Duration
	Stalled        time.Duration
	Stalls, Errors int
}

// A subscription is what a viewer has if they are a subscriber.
type subscription struct {
	created int64
	title   string
	catchUp bool
}

func subscriptionOf(r *Request, ch *channel) subscription {
	if !r.Subscriber {
		return subscription{}
	}
	s := subscription{created: r.Created, title: ch.prefix, catchUp: isCatchUp(r.Path)}
	if ch.name == Other || r.Suffix != "" {
		prefix, _ := split(r.Path)
		s.title = strings.Clone(prefix[:min(len(prefix), maxName)])
	}
	return s
}

// lastReport is what a session had when it was last reported.
type lastReport struct {
	at       time.Duration
	troubles int32
	ever     bool
	started  bool
	seldom   bool
}

// isDue reports whether a session that goes on is to be passed on.
func (s *session) isDue(now time.Duration) bool {
	since := now - s.lastReport.at
	return !s.lastReport.ever || since >= profile.NewsAfter(s.lastReport.seldom) || !s.lastReport.started && s.player.firstFrame > 0 ||
		since >= troubleEvery && s.lastReport.troubles != s.player.troubles()
}

func (p *player) troubles() int32 { return int32(p.stalls + p.errors) }

// playbacks wait to be taken.
type playbacks struct {
	began time.Time // as of the Counter

	mu     sync.Mutex // guards the rest
	all    []Playback
	seldom bool // the last count has found a large audience
}

// expect notes how many playbacks all edges have.
func (w *playbacks) expect(running int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seldom = running > largeAudience
}

// report adds a session if it is a subscriber's playback, and due. The caller holds the mutex of its shard.
func (w *playbacks) report(s *session, now time.Duration, ended bool) {
	if !s.subscribes || !s.watches && !s.lastReport.ever || !ended && !s.isDue(now) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.all) >= maxPlaybacks { // one that goes on stays due
		return
	}
	v, p := s.viewer, &s.player
	s.lastReport = lastReport{at: now, troubles: p.troubles(), ever: true, started: p.firstFrame > 0, seldom: w.seldom && !ended}
	w.all = append(w.all, Playback{Subscriber: subscriber.NewID(v.subject, v.created), Title: v.title, CatchUp: v.catchUp, Player: v.player.Value(),
		Client: s.site.addr(), Country: countryName(s.country),
		Began: w.began.Add(v.began), Last: w.began.Add(max(s.last, v.began)), Ended: ended, Seldom: s.lastReport.seldom,
		Reports: s.reports, FirstFrame: p.firstFrame, Stalled: p.stalled, Stalls: p.stalls, Errors: p.errors})
}

// TakePlaybacks returns the subscribers' playbacks that the counts since its last call have found to be new, changed or over.
// An edge that is stopping receives all others too, as ended.
func (c *Counter) TakePlaybacks(stopping bool) []Playback {
	if stopping {
		now := time.Since(c.began)
		c.eachWatching(now, func(s *session) { c.playbacks.report(s, now, true) })
	}
	c.playbacks.mu.Lock()
	defer c.playbacks.mu.Unlock()
	all := c.playbacks.all
	c.playbacks.all = nil
	return all
}
