package scale

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

const (
	playerTimeout = 10 * time.Second // for a response, as in hls.js
	errorPause    = time.Second      // after a request and its retry have failed
	holdBack      = 3                // how many segments before the end of the playlist a player starts
	commonName    = "tv.example"

	// While an edge is alive and announces less than strainedLoad percent, only one in steeringSample of the steering
	// requests of its players is real. Steering leaves them where they are, and these requests would take most of the run's time.
	strainedLoad   = 90
	steeringSample = 32
)

// A player stands for [Deployment.Party] viewers who do the same at the same time.
type player struct {
	w       *world
	seat    int
	id      int
	channel int
	identity
	app       app
	returning bool // the device has its link, and remembers edges from its last visit
	lacksEPG  bool // it loads that once it plays

	site     connection // to the common name, for logins and lists
	entry    connection // from there, or where a redirect has led, for the multivariant playlist and for steering
	media    connection
	guest    connection // to the autoscaled edge to which its last segment was redirected
	usesCDN  bool       // it has a connection to that
	stream   *stream    // of endless MPEG-TS
	pathway  string     // of media
	others   []pathway  // from the last steering manifest, the best first
	failed   []*edgeNode
	manifest string // the target of the next steering request
	polls    int
	owesMove bool     // it has yet to follow its first manifest
	stuck    *request // the last one that weir's player has sent to a lost edge

	bypassesUntil time.Duration // it takes no segments from the CDN before

	offer      *listing // the multivariant playlist
	variant    int      // the place in the ladder of the one that it loads
	loaded     int      // the same for its last segment
	throughput throughput
	ceiling    int64         // as in [answer]
	stated     time.Duration // when an edge last stated one

	next    uint64 // the segment to load next, if loading
	loading bool
	init    string // the init section that it has

	began, leaves time.Duration
	until         time.Duration // when its buffer is empty; 0: it has not started
	started       time.Time     // when a subscriber saw the first frame
	delayed       byDelay       // of the present start-up or stall
	reopened      bool          // it has opened its channel again, and has no segment yet
	refused, left bool
}

// A connection is a player's way to one edge.
type connection struct {
	edge     *edgeNode // nil: the player asks DNS
	open     bool
	warm     bool // TCP's slow start is over
	admitted bool // the edge has served it a media playlist

	redirected bool // another edge has named this one
}

// seat lets a new player arrive.
func (w *world) seat(seat int) {
	w.arrived++
	n := w.arrived
	p := &player{w: w, seat: seat, id: n, polls: n, channel: pickChannel(w.dice, w.Channels), began: w.now, leaves: math.MaxInt64,
		identity: identity{address: addressOf(n * w.Party)}}
	if w.scenario.Stay > 0 {
		p.leaves = w.now + time.Duration(w.dice.ExpFloat64()*float64(w.scenario.Stay))
	}
	if w.Subscribers {
		p.subscribe()
	}
	w.players[seat] = p
	w.after(w.online-w.now, p.arrive)
}

// isDone reports whether the viewers have watched for as long as they want. None gives up during a stall.
func (p *player) isDone() bool { return p.w.now >= p.leaves && p.until > p.w.now }

// giveSeat has new viewers take the place of these.
func (p *player) giveSeat() {
	p.quit()
	p.w.seat(p.seat)
}

// quit ends the player. It sends no further request, and ignores all responses.
func (p *player) quit() {
	p.left = true
	if p.stream != nil {
		p.stream.cancel()
	}
	if !p.started.IsZero() {
		p.notePlayback(true)
	}
}

// pickChannel returns a viewer's channel. The nth has 1/n of the viewers of the first.
func pickChannel(dice *rand.Rand, channels int) int {
	for {
		if c := dice.IntN(channels); dice.IntN(c+1) == 0 {
			return c
		}
	}
}

// play opens the channel at the service's address.
func (p *player) play() {
	p.siteEdge()
	p.entry = p.site
	p.enter()
}

// siteEdge returns the edge to which the common name leads the player.
func (p *player) siteEdge() *edgeNode {
	if p.site.edge == nil {
		p.site.edge = p.resolve()
	}
	return p.site.edge
}

func (p *player) enter() { p.opening().send() }

// entered goes on with an endless stream, or with the multivariant playlist and the steering manifest that it names.
func (p *player) entered(a *answer) {
	w := p.w
	switch {
	case a.failure != "" && (p.isIPTV() || p.isWeir()):
		w.after(p.pauseAfter(a), p.play)
		return
	case a.failure != "":
		w.after(errorPause, p.enter)
		return
	}
	p.media = p.entry
	if a.stream != nil {
		p.entry.edge.expect(w.Party)
		p.follow(a.stream)
		return
	}
	p.offer, p.manifest = a.listing, a.listing.steering
	p.variant = p.highest() // FFmpeg keeps that one
	if !p.isIPTV() {
		p.variant = max(p.variant, (len(w.ladder)-1)/2) // the one that a named ladder lists first
	}
	if !isMarked(p.playlist()) {
		p.entry.edge.expect(w.Party)
	}
	switch {
	case p.manifest == "":
		p.reload()
	case p.isWeir() && p.until == 0: // as ui/src/player/playback/edges.ts, it moves only once it plays
		p.owesMove = true
		p.steer(func() {})
		p.reload()
	default:
		p.steer(p.reload)
	}
}

// pauseAfter returns how long the player waits after a failure at its start. weir's does as ui/src/player/playback/recovery.ts.
func (p *player) pauseAfter(a *answer) time.Duration {
	switch {
	case !p.isWeir():
		return errorPause
	case a.retryAfter > 0:
		return a.retryAfter + p.w.within(a.retryAfter/4)
	}
	return time.Second + p.w.within(2*time.Second)
}

// playlist returns the target of the media playlist that the player follows.
func (p *player) playlist() string { return p.offer.variants[p.variant].playlist }

// steer loads the steering manifest, moves where that says, and calls then.
func (p *player) steer(then func()) {
	target := p.manifest
	if strings.Contains(target, "?") {
		target += "&_HLS_pathway=" + p.pathway
	}
	p.get(&p.entry, target, func(a *answer) {
		if pathways, query, err := p.w.parseManifest(a.text); err == nil {
			p.others = pathways
			if !p.owesMove {
				p.moveToBest()
			}
			name, _, _ := strings.Cut(p.manifest, "?")
			p.manifest = name + "?" + query
		}
		p.w.after(steeringTTL, p.poll)
		then()
	})
}

// moveToBest follows the last steering manifest, and reports whether that names another edge.
func (p *player) moveToBest() (moved bool) {
	best, ok := p.best()
	if !ok {
		return false
	}
	p.pathway = best.id
	if best.edge == p.media.edge {
		return false
	}
	p.media = connection{edge: best.edge}
	if p.stuck != nil && !p.stuck.over {
		p.stuck.repeat()
	}
	return true
}

// poll reloads the steering manifest.
func (p *player) poll() {
	e := p.media.edge
	p.polls++
	p.owesMove = false
	if p.w.Subscribers && e != nil {
		e.charge(cpuPerWatching * float64(p.w.Party))
	}
	switch {
	case p.left:
	case e == nil || e.lost() || p.entry.edge == nil || p.entry.edge.lost() || time.Now().Unix() < e.strained.Load() || p.polls%steeringSample == 0:
		p.steer(func() {})
	default: // it costs the processor, but does not count as served
		p.entry.edge.charge(cpuPerRequest * float64(p.w.Party))
		p.w.after(steeringTTL, p.poll)
	}
}

// best returns the first edge of the manifest that has not failed the player (HLSbis 7.5).
func (p *player) best() (pathway, bool) {
	for _, o := range p.others {
		if !slices.Contains(p.failed, o.edge) {
			return o, true
		}
	}
	return pathway{}, false
}

// reload loads the media playlist and its new segments, by the cadence of HLSbis 6.3.4.
func (p *player) reload() {
	w, began := p.w, p.w.now
	if p.left {
		return
	}
	if p.isDone() {
		p.giveSeat()
		return
	}
	p.get(&p.media, p.playlist(), func(a *answer) {
		if a.failure != "" {
			p.goOn()
			return
		}
		l, end := a.listing, a.listing.end()
		// A player that is further behind than the playlist is long jumps to the live edge.
		if !p.loading || p.next < l.first {
			p.next, p.loading = end-uint64(min(holdBack, len(l.segments))), true
		}
		if p.next < end {
			p.load(l, began+l.target)
		} else {
			w.after(max(tick, began+l.target/2-w.now), p.reload)
		}
	})
}

// load loads the rest of a playlist's segments, and reloads the playlist when that is due.
func (p *player) load(l *listing, due time.Duration) {
	if p.next >= l.end() {
		p.w.after(due-p.w.now, p.reload)
		return
	}
	s := &l.segments[p.next-l.first]
	if s.path == "" {
		p.next++
		p.load(l, due)
		return
	}
	target := s.path
	if s.init != p.init {
		target = s.init
	}
	p.get(&p.media, target, func(a *answer) {
		switch {
		case a.failure != "": // it skips the segment
			p.next++
			p.goOn()
			return
		case target == s.init:
			p.init = s.init
		default:
			p.next++
			p.buffered(a.variant, s.duration)
			moved := p.owesMove && p.moveToBest()
			p.owesMove = false
			if variant := p.choose(); moved || variant != p.variant {
				p.switchTo(variant)
				return
			}
		}
		p.load(l, due)
	})
}

// goOn continues after a request for media has failed.
func (p *player) goOn() {
	if p.isIPTV() && p.media.edge == nil {
		p.reopen()
	} else {
		p.w.after(errorPause, p.reload)
	}
}

// buffered adds a segment or a chunk of a variant to the buffer.
func (p *player) buffered(variant int, lasts time.Duration) {
	w := p.w
	p.noteFirstSegment(variant)
	p.end()
	if p.isIPTV() && p.until > 0 && variant > p.loaded {
		w.record.stepDown(p.id, w.now)
	}
	p.until, p.loaded = max(p.until, w.now)+lasts, variant
	if p.isIPTV() && variant > 0 || !p.isIPTV() && p.highest() > 0 {
		w.record.add(Lowered, w.Party)
	}
	if w.Subscribers && p.started.IsZero() {
		p.beginWatching()
	}
}

// buffer returns how long the player can play without another segment.
func (p *player) buffer() time.Duration { return max(0, p.until-p.w.now) }

// end records the start-up or the stall that ends now, if there is one.
func (p *player) end() {
	switch r, now := p.w.record, p.w.now; {
	case p.until == 0:
		r.Startups = append(r.Startups, r.wait(p, p.began, now))
	case p.until < now:
		r.Stalls = append(r.Stalls, r.wait(p, p.until, now))
	}
	p.delayed = byDelay{}
}

// get makes a request, and if that fails one retry.
func (p *player) get(c *connection, target string, done func(*answer)) {
	(&request{p: p, c: c, target: target, done: done}).send()
}

// leave gives up an edge: for the next one of the steering manifest, or else for another address of the common name.
func (p *player) leave(c *connection, e *edgeNode) {
	p.failed = append(p.failed[max(0, len(p.failed)-3):], e)
	if p.site.edge == e && e.lost() {
		p.site = connection{}
	}
	if c.edge != e {
		return // steering has moved it meanwhile
	}
	*c = connection{}
	if c == &p.media {
		best, _ := p.best()
		c.edge, p.pathway = best.edge, best.id
	}
}

// resolve returns an address of the common name, if possible not the one that has just failed.
func (p *player) resolve() *edgeNode {
	listed := *p.w.listed.Load()
	i := p.w.dice.IntN(len(listed))
	if n := len(p.failed); n > 0 && listed[i] == p.failed[n-1] {
		i = (i + 1) % len(listed)
	}
	return listed[i]
}
