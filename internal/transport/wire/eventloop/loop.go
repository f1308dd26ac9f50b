package eventloop

import (
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/transport/web"
	"weir/internal/transport/wire/h2"
)

// A post is something that a loop has to do.
type post struct {
	exchange *exchange // it can go on
	early    *interim  // unless this is to be sent for it
	conn     *conn     // it has had its turn, and has more to read or to send
	arrival  *conn     // it is new
	again    bool      // the loop posted it itself, to let other connections go first
}

// A loop has its connections to itself: no other goroutine reads from them or writes to them.
type loop struct {
	*Group
	events poller
	pipe   pipe
	round
	in      []byte // what is read: a request's header at most
	out     []byte // heads of HTTP/1.1 that are being written, and perhaps bodies
	records recordBuffers
	book    fieldBook
	common  commonHeads
	http2   http2Shared
	req     *web.Request // the next one
	now     time.Time    // a moment ago
	spare   []*exchange  // of requests that were answered at once

	allowance int // how much more is done for a connection before others get their turn; see visit

	conns  []*conn // by place
	places []int32 // free ones
	ages   int32   // how many connections there were

	tick  atomic.Bool // it is time to look at the next connections
	phase int         // which these are
	ended atomic.Bool

	mu     sync.Mutex
	posts  []post // guarded by mu
	asleep bool   // guarded by mu: the next post has to wake it
	behind bool   // guarded by mu: it has not run out of work since the last tick
	dead   bool   // guarded by mu: it is over, and nobody wakes it any more
	taken  []post // the posts that are worked off
	at     int    // how many of these were
	turns  []post // the loop's own posts, which go at the end of the next mail
}

// visit is how much a connection gets at a time: so many requests, calls of the kernel, or records of TLS.
const visit = 64

func newLoop(g *Group) (*loop, error) {
	l := &loop{Group: g, req: new(web.Request), in: make([]byte, g.MaxHeader), out: make([]byte, 0, 2*fewBytes)}
	l.ear = make([]byte, earSize+g.MaxHeader)
	l.http2.server = h2.NewServer(h2.Options{Streams: g.HTTP2.Streams, MaxHeader: g.MaxHeader})
	if err := l.events.open(); err != nil {
		return l, err
	}
	l.pipe.open()
	return l, nil
}

func (l *loop) free() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dead = true
	l.events.close()
	l.pipe.close()
}

// run serves until the loop is over, when it has no connections any more.
func (l *loop) run() {
	defer l.free()
	closing, sleeps := false, l.sleeps
	for !l.ended.Load() {
		events := l.events.wait(sleeps)
		l.now = l.events.now
		l.serve(events)
		for i := 0; i < mailings && l.work(l.mail()); i++ {
			l.events.breathe() // the playlist that follows a part has yet to be read from upstream
			l.now = time.Now()
		}
		tick := l.tick.Swap(false)
		if now := l.closing.Load(); now != closing || now && (tick || l.Base.Err() != nil) {
			closing = now
			l.look(l.conns)
		} else if tick && l.slow.Load() {
			l.look(l.conns)
		} else if tick {
			l.phase = (l.phase + 1) % looks
			l.look(l.conns[l.phase*len(l.conns)/looks : (l.phase+1)*len(l.conns)/looks])
		}
		l.dispatch()
	}
}

// mailings is how many batches of posts a loop handles before it polls its sockets again, so that waiting players
// get a part before the loop reads the next requests of those who have it.
const mailings = 20

// work handles a batch of posts. It reports whether the next batch should follow at once: the mail has more, and
// this batch gave no connection a second turn.
func (l *loop) work(posts []post) (more bool) {
	more = l.at < len(l.taken)
	for _, p := range posts {
		l.allowance, more = visit, more && !p.again
		switch {
		case p.early != nil:
			l.sayEarly(p.exchange, p.early)
		case p.exchange != nil:
			l.goOn(p.exchange)
		case p.conn != nil:
			p.conn.waits = false
			l.listen(p.conn)
		default:
			l.welcome(p.arrival)
		}
	}
	for i := 0; i < len(l.streams); i++ {
		l.streams[i].answerWoken()
	}
	l.dispatch()
	return more
}

// mail returns the next batch of posts. There may be many more: all viewers who wait for a part are posted at once.
func (l *loop) mail() []post {
	if l.at == len(l.taken) {
		clear(l.taken)
		l.mu.Lock()
		l.posts, l.taken, l.at, l.asleep = l.taken[:0], l.posts, 0, false
		l.mu.Unlock()
		l.taken = append(l.taken, l.turns...)
		clear(l.turns)
		l.turns = l.turns[:0]
	}
	batch := l.taken[l.at:min(l.at+roundSize, len(l.taken))]
	l.at += len(batch)
	return batch
}

// sleeps reports whether there is nothing to do until the next event. From then on a post is one.
func (l *loop) sleeps() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.asleep = len(l.posts)+len(l.turns) == 0 && l.at == len(l.taken) && !l.tick.Load() && !l.ended.Load()
	l.behind = l.behind && !l.asleep
	return l.asleep
}

// wakeForTick has the loop look at its next connections. It reports whether the loop has had work waiting ever since the
// tick before.
func (l *loop) wakeForTick() (behind bool) {
	l.tick.Store(true)
	l.mu.Lock()
	defer l.mu.Unlock()
	behind, l.behind = l.behind, true
	l.rouse()
	return behind
}

// post leaves p for the loop. It never waits for it.
func (l *loop) post(p post) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.dead { // else it is an exchange that ended
		l.posts = append(l.posts, p)
	}
	l.rouse()
}

// wake has the loop look around.
func (l *loop) wake() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rouse()
}

// rouse ends the loop's sleep. The caller holds l.mu.
func (l *loop) rouse() {
	if l.asleep && !l.dead {
		l.events.rouse()
	}
	l.asleep = false
}

// looks is in how many parts a loop looks at its connections, each once a second: at a hundred
// thousand together it would take the time of a thousand answers.
const looks = 8

// look finds connections whose time is over, and clients that left or are too slow.
func (l *loop) look(conns []*conn) {
	now := time.Now()
	for _, c := range conns {
		if c != nil {
			l.allowance = visit
			l.check(c, now)
		}
	}
}
