package wire

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"weir/internal/web"
	"weir/internal/wire/adapter"
)

// A loops serves connections without a goroutine for each: as many loops as there are
// processors share them out, and each asks the kernel which of its own have something to say.
// It reads plain requests alone. A connection that says anything else is handed to fasthttp,
// with what was read of it, and stays there.
type loops struct {
	f    *Fast
	all  []*loop
	next atomic.Uint32 // whose turn it is to get a connection
	open atomic.Int64  // connections
	ln   *net.TCPListener

	closing   atomic.Bool
	accepting sync.WaitGroup // until no connection comes any more
	given     sync.WaitGroup // connections that fasthttp has
	running   sync.WaitGroup // the loops, and the clock
	once      sync.Once
	over      chan struct{} // closed when all has ended
	quit      chan struct{} // ends the clock
}

// newLoops starts n loops for the connections of ln.
func newLoops(f *Fast, ln *net.TCPListener, n int) (*loops, error) {
	l := &loops{f: f, ln: ln, over: make(chan struct{}), quit: make(chan struct{})}
	if n == 0 {
		n = runtime.GOMAXPROCS(0)
	}
	for range n {
		one, err := newLoop(l)
		if err != nil {
			for _, made := range l.all {
				made.free()
			}
			return nil, err
		}
		l.all = append(l.all, one)
	}
	for _, one := range l.all {
		l.running.Go(one.run)
	}
	l.running.Go(l.clock)
	l.accepting.Add(1)
	return l, nil
}

// connections returns how many there are.
func (l *loops) connections() int {
	if l == nil {
		return 0
	}
	return int(l.open.Load())
}

// clock tells all loops when to look at their connections, for what ends by itself.
func (l *loops) clock() {
	tick := time.NewTicker(time.Second / looks)
	defer tick.Stop()
	for {
		select {
		case <-l.quit:
			return
		case <-tick.C:
			for _, one := range l.all {
				one.tick.Store(true)
				one.wake()
			}
		}
	}
}

// accept shares out connections until the listener is closed. It is called once.
func (l *loops) accept() error {
	defer l.accepting.Done()
	for {
		c, err := l.f.room.accept(l.ln)
		if err != nil {
			if errors.Is(err, net.ErrClosed) {
				return nil
			}
			return err
		}
		remote := adapter.AddrPort(c.RemoteAddr())
		if why := l.f.enter(remote.Addr()); why != admitted {
			l.f.room.turnAway(c, why)
			continue
		}
		fd, err := duplicate(c.(*net.TCPConn))
		if err != nil { // as many files are open as may be
			l.f.leave(remote.Addr())
			l.f.room.lost(err)
			_ = c.Close()
			continue
		}
		if l.f.room.scarce(fd) { // c itself has the number of a connection that was let in before
			l.f.leave(remote.Addr())
			_ = unix.Close(fd)
			l.f.room.turnAway(c, tooFewFiles)
			continue
		}
		_ = c.Close()
		l.open.Add(1)
		l.all[l.next.Add(1)%uint32(len(l.all))].post(post{fd: fd, remote: remote})
	}
}

// duplicate returns another descriptor of c's socket, which lives on when c is closed.
func duplicate(c *net.TCPConn) (fd int, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, err
	}
	var dup error
	if err = raw.Control(func(from uintptr) { fd, dup = unix.FcntlInt(from, unix.F_DUPFD_CLOEXEC, 0) }); err == nil {
		err = dup
	}
	return fd, err
}

// shutdown stops accepting, closes idle connections and waits for exchanges under way. When ctx is
// done before they are, their contexts end, and what does not heed that is left to itself.
func (l *loops) shutdown(ctx context.Context) error {
	_ = l.ln.Close()
	l.once.Do(func() { go l.end() })
	select {
	case <-l.over:
		return nil
	case <-ctx.Done():
	}
	l.f.abandon(ErrShutdown)
	select {
	case <-l.over:
	case <-time.After(time.Second):
	}
	return ctx.Err()
}

// end ends the loops once they have no connections any more.
func (l *loops) end() {
	l.accepting.Wait()
	l.closing.Store(true)
	for l.open.Load() > 0 {
		for _, one := range l.all {
			one.wake()
		}
		time.Sleep(20 * time.Millisecond)
	}
	close(l.quit)
	for _, one := range l.all {
		one.ended.Store(true)
		one.wake()
	}
	l.running.Wait()
	l.given.Wait()
	close(l.over)
}

// A post is what a loop has to do: take a new connection, go on with an exchange, or read on from a connection
// with many requests.
type post struct {
	exchange *exchange
	early    []byte // an interim answer for the exchange; nil: it can go on
	conn     *conn
	fd       int // if both are nil
	remote   netip.AddrPort
	rest     []byte // what was read of it
	trips    uint8  // how often fasthttp had it
}

// A loop has its connections to itself: nobody else reads from them, and nobody else writes to
// them unless it says so.
type loop struct {
	*loops
	events poller
	round
	in     []byte // what is read: a request's header at most
	out    []byte // heads that are being written, and perhaps bodies
	book   fieldBook
	common commonHeads
	own    web.Response // the fields of an answer that are its own
	req    *web.Request // the next one
	now    time.Time    // a moment ago
	spare  []*exchange  // of requests that were answered at once

	patience int // how many more requests are read before other connections get their turn

	conns  []*conn // by place
	places []int32 // free ones
	ages   int32   // how many connections there were

	tick  atomic.Bool // it is time to look at the next
	phase int         // who these are
	ended atomic.Bool

	mu     sync.Mutex
	posts  []post // guarded by mu
	asleep bool   // guarded by mu: the next post has to wake it
	dead   bool   // guarded by mu: it is over, and nobody wakes it any more
	taken  []post // the posts that are worked off
	at     int    // how many of these were
}

// visit is how many requests, or full buffers of a long answer, a connection has at a time.
const visit = 64

func newLoop(all *loops) (*loop, error) {
	most := all.f.server.ReadBufferSize
	l := &loop{loops: all, req: new(web.Request), in: make([]byte, most), out: make([]byte, 0, 2*fewBytes), round: round{ear: make([]byte, earSize+most)}}
	return l, l.events.open()
}

func (l *loop) free() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dead = true
	l.events.close()
}

// run serves until the loop is over, when it has no connections any more.
func (l *loop) run() {
	defer l.free()
	closing, sleeps := false, l.sleeps
	for !l.ended.Load() {
		events := l.events.wait(sleeps)
		l.now = l.events.now
		l.serve(events)
		for _, p := range l.mail() {
			l.patience = visit
			switch {
			case p.early != nil:
				l.sayEarly(p.exchange, p.early)
			case p.exchange != nil:
				l.goOn(p.exchange)
			case p.conn != nil:
				p.conn.waits = false
				l.listen(p.conn)
			default:
				l.welcome(p)
			}
		}
		l.dispatch()
		tick := l.tick.Swap(false)
		if now := l.closing.Load(); now != closing || now && (tick || l.f.base.Err() != nil) {
			closing = now
			l.look(l.conns)
		} else if tick {
			l.phase = (l.phase + 1) % looks
			l.look(l.conns[l.phase*len(l.conns)/looks : (l.phase+1)*len(l.conns)/looks])
		}
		l.dispatch()
	}
}

// mail returns the next posts to work off, as many as there may be events, and leaves the rest until
// connections were listened to again: ten thousand who waited for the same part are told at the same
// moment.
func (l *loop) mail() []post {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.asleep = false
	if l.at == len(l.taken) {
		clear(l.taken)
		l.posts, l.taken, l.at = l.taken[:0], l.posts, 0
	}
	next := l.taken[l.at:min(l.at+len(l.events.events), len(l.taken))]
	l.at += len(next)
	return next
}

// sleeps reports whether there is nothing to do until the next event. From then on a post is one.
func (l *loop) sleeps() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.asleep = len(l.posts) == 0 && l.at == len(l.taken) && !l.tick.Load() && !l.ended.Load()
	return l.asleep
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
			l.check(c, now)
		}
	}
}
