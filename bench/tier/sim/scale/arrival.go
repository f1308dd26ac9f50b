package scale

import (
	"fmt"
	"math"
	"time"

	"weir/edge/audience"
	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/viewerapi"
)

// An app is what a viewer watches with.
type app uint8

const (
	webApp      app = iota // weir's app, or a page with a stock player
	iptvHLS                // an IPTV app that plays HLS in MPEG-TS, as FFmpeg does
	iptvEndless            // one that plays endless MPEG-TS
	apps
)

func (a app) String() string {
	return [apps]string{webApp: "the web app", iptvHLS: "IPTV with HLS", iptvEndless: "IPTV with endless MPEG-TS"}[a]
}

const (
	browserAgent = "Mozilla/5.0 (Linux; Android 14; K) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36"
	iptvAgent    = "Lavf/59.27.100"

	epgPath      = "/xmltv.php"
	profilesPath = viewerapi.Root + "profiles"
	memoryPath   = profilesPath + "/main/memory"

	// firstMemoryPause is after about how long the app repeats a failed read of a profile's memory. The pause doubles.
	firstMemoryPause = 5 * time.Second

	// The viewers of a party make their own requests within partySpread. At one instant they would share the edge's batches.
	partySpread = time.Second
)

// An apiCall is a request that is not for media.
type apiCall struct {
	target string
	body   string // "": it is a GET
	bare   bool   // it has a password in the place of the link

	served, failed Counter
	optional       bool     // the viewer does not wait for it, so it takes only spare bandwidth, and is not repeated
	cpu            float64  // seconds of a core that it costs the edge, for each viewer
	makes          document // what the edge makes for the first such call; zero: nothing
	bytes          float64  // of the response that the real one stands for; 0: its own
}

// deviceOf returns the app of the nth arrival, and whether their device has been used before. Half of the IPTV apps play
// endless MPEG-TS, and half of the other devices have been used. Multiples of the golden ratio mix them evenly.
func deviceOf(n int, iptvShare float64) (_ app, returning bool) {
	switch _, draw := math.Modf(float64(n) * math.Phi); {
	case draw < iptvShare/2:
		return iptvEndless, false
	case draw < iptvShare:
		return iptvHLS, false
	}
	return webApp, n%2 == 0
}

// subscribe makes the player's viewers subscribers.
func (p *player) subscribe() {
	p.link = p.w.linkOf(p.subscriber(0))
	p.app, p.returning = deviceOf(p.id, p.w.IPTV)
	p.agent, p.page = browserAgent, p.isWeir()
	if p.isIPTV() {
		p.agent = iptvAgent
	}
}

// subscriber returns the number of the subscriber who is a member of the party.
func (p *player) subscriber(member int) int { return p.seat*p.w.Party + member }

func (p *player) isIPTV() bool { return p.app != webApp }
func (p *player) isWeir() bool { return p.app == webApp && p.w.Player == Weir }

// arrive does all that a viewer does from opening the app to playing. Viewers take no time to choose.
func (p *player) arrive() {
	switch {
	case !p.w.Subscribers:
		p.play()
	case p.isIPTV():
		p.lacksEPG = p.w.EPGBytes > 0
		p.logIn("/player_api.php?"+loginOf(p.subscriber(0)), "", func() { p.browse(p.play) })
	case p.returning:
		p.openApp()
	default:
		p.logIn("/s/login", loginOf(p.subscriber(0)), p.openApp)
	}
}

func (p *player) logIn(target, form string, then func()) {
	p.call(&apiCall{target: target, body: form, bare: true, served: Logins, failed: FailedLogins, cpu: cpuPerLogin}, then)
}

func (p *player) openApp() {
	p.browse(p.play)
	p.readMemory()
}

// browse loads what the viewer chooses a channel from: Home, or an IPTV app's lists.
func (p *player) browse(then func()) {
	if p.isIPTV() {
		p.list("get_live_categories", 0, func() { p.list("get_live_streams", p.w.ListBytes, then) })
		return
	}
	p.call(&apiCall{target: viewerapi.Root + "home", served: Homes, failed: FailedLists, cpu: cpuPerHome}, then)
	p.call(&apiCall{target: personalPath, body: historyForm(p.channel), optional: true, served: PersonalRows, failed: FailedRows, cpu: cpuPerPersonalRows}, func() {})
	p.eachMember(func(member int) { p.callProfiles(member, profilesPath, "", func() {}) })
}

const personalPath = viewerapi.Root + "personal-home"

// historyForm returns the request's body for the personal rows of a viewer with a usual channel. It also names a video, so
// that the edge needs the neighbours of titles, and an origin learns them.
func historyForm(channel int) string {
	return fmt.Sprintf("watched=vod/film&channels=%s:3600:%d", channelName(channel), time.Now().UnixMilli())
}

func (p *player) list(action string, bytes float64, then func()) {
	p.call(&apiCall{target: "/player_api.php?" + loginOf(p.subscriber(0)) + "&action=" + action, bare: true,
		served: Lists, failed: FailedLists, cpu: cpuPerLogin, makes: p.document(firstListCPU), bytes: bytes}, then)
}

// call makes a call for the whole party at the service's address, and repeats it until it succeeds.
func (p *player) call(c *apiCall, then func()) {
	w := p.w
	r := &request{p: p, c: &p.site, target: c.target, call: c, repeatable: c.body == "" || c.target == personalPath}
	r.done = func(a *answer) {
		if a.failure == "" {
			w.record.add(c.served, w.Party)
			then()
			return
		}
		w.record.add(c.failed, w.Party)
		if !c.optional {
			w.after(p.pauseAfter(a), func() { p.call(c, then) })
		}
	}
	r.send()
}

// A document is made once by each edge, which keeps a core busy for a time.
type document struct {
	takes time.Duration
	mix   int // of the packages that it is for
}

// document returns one for the player's mix of packages.
func (p *player) document(takes time.Duration) document {
	return document{takes, p.w.mixOf(p.subscriber(0))}
}

// prepare charges the edge for a document, unless it has that.
func (e *edgeNode) prepare(d document) {
	if !e.made[d] {
		e.made[d] = true
		e.occupy(d.takes)
	}
}

// eachMember calls f for each viewer of the party, within partySpread.
func (p *player) eachMember(f func(member int)) {
	for member := range p.w.Party {
		p.w.after(p.w.within(partySpread), func() { f(member) })
	}
}

// callProfiles makes a real request for one viewer of the party, since it can reach an origin. Playback waits for none.
func (p *player) callProfiles(member int, target, body string, failed func()) {
	w, e := p.w, p.siteEdge()
	who := p.identity
	who.address, who.link = addressOf(p.id*w.Party+member), w.linkOf(p.subscriber(member))
	served := ProfileReads
	if body != "" {
		served = ProfileChanges
	}
	done := func(a *answer) {
		if a.failure == "" {
			w.record.add(served, 1)
			return
		}
		w.record.add(FailedProfiles, 1)
		w.record.explainFailure(p.app, target, a, 1)
		failed()
	}
	w.after(w.ViewerTrip+e.charge(cpuPerRequest+cpuPerPeerRequest), func() {
		if e.lost() {
			w.after(playerTimeout, func() { done(timedOut) })
			return
		}
		e.ask(question{identity: who, host: commonName, target: target, body: body}, done)
	})
}

// readMemory has each viewer read their history, as ui/src/player/memory/sync.ts does.
func (p *player) readMemory() {
	p.eachMember(func(member int) { p.readMemoryOf(member, firstMemoryPause) })
}

func (p *player) readMemoryOf(member int, pause time.Duration) {
	if p.left {
		return
	}
	p.callProfiles(member, memoryPath, "", func() {
		p.w.after(pause/2+p.w.within(pause), func() { p.readMemoryOf(member, 2*pause) })
	})
}

// beginWatching does what follows a subscriber's first frame.
func (p *player) beginWatching() {
	p.started = time.Now()
	p.keepNoting()
	if !p.isIPTV() {
		change := watching(p.channel, p.started)
		p.eachMember(func(member int) { p.callProfiles(member, memoryPath, change, func() {}) })
	}
	if p.lacksEPG {
		p.call(&apiCall{target: epgPath + "?" + loginOf(p.subscriber(0)), bare: true, optional: true, served: EPGs,
			failed: DeferredEPGs, cpu: cpuPerEPG, makes: document{takes: firstEPGCPU}, bytes: p.w.EPGBytes}, func() {})
	}
}

// watching returns the change to a profile's memory by which the app stores a channel.
func watching(channel int, at time.Time) string {
	return fmt.Sprintf(`{"history":[{"kind":"live","name":%q,"at":%d}]}`, channelName(channel), at.UnixMilli())
}

func (p *player) keepNoting() {
	if !p.left {
		p.notePlayback(false)
		p.w.after(audience.PlaybackEvery, p.keepNoting)
	}
}

// notePlayback gives the edge each viewer's playback to take to the origins. Its own count of viewers sees only real requests.
func (p *player) notePlayback(ended bool) {
	e := p.media.edge
	if e == nil || e.lost() {
		return
	}
	p.eachMember(func(member int) {
		playback := audience.Playback{Subscriber: subscriber.NewID(nameOf(p.subscriber(member)), subscribedAt),
			Title: "/live/" + channelName(p.channel), Player: p.agent, Began: p.started, Last: time.Now(), Ended: ended}
		e.noting.Lock()
		defer e.noting.Unlock()
		e.playbacks = append(e.playbacks, playback)
	})
}

func (e *edgeNode) takePlaybacks(bool) []audience.Playback {
	e.noting.Lock()
	defer e.noting.Unlock()
	all := e.playbacks
	e.playbacks = nil
	return all
}

// opening returns the request by which the player opens its channel.
func (p *player) opening() *request {
	r := &request{p: p, c: &p.entry, target: channelPath(p.channel), repeatable: true, done: p.entered}
	switch {
	case p.isIPTV():
		r.target = xtreamPath(p.subscriber(0), streamID(p.channel), p.app)
		r.call = &apiCall{bare: true, cpu: cpuPerLogin}
	case p.isWeir():
		r.target += "?weir_cmsd=1" // it obeys ceilings
	}
	return r
}

// xtreamPath returns the path at which a subscriber's IPTV app opens the channel with an ID.
func xtreamPath(n, id int, with app) string {
	extension := "m3u8"
	if with == iptvEndless {
		extension = "ts"
	}
	return fmt.Sprintf("/live/%s/%s/%d.%s", nameOf(n), passwordOf(n), id, extension)
}

// reopen has an IPTV app open its channel anew, since it knows no other edge. It loses its buffer.
func (p *player) reopen() {
	p.until = min(p.until, p.w.now)
	p.loading, p.reopened = false, true
	p.site = connection{}
	p.play()
}
