// Package eventloop serves connections without a goroutine for each: HTTP/1.1 with and without TLS, and
// HTTP/2 over TLS. A few loops share the connections out, and each asks the kernel which of its own have
// something to say.
//
// It promises that a loop never waits, that no connection keeps a loop from the others for long, and that an
// idle connection holds no buffer. Of HTTP/1.1 it reads plain requests alone, and hands a connection that
// says anything else over with what was read of it.
//
// A loop works in rounds, so that the processor's caches serve one task at a time: it reads from up to
// 64 connections, handles about 64 requests, encrypts all small responses, then sends them. Head and body go
// out in one system call, which takes up to 256 KiB of TLS records. A slow reader holds a record or
// two, and up to 80 KB the first time that its socket is full. A body that is still arriving calls back
// when there is more; only a request that waits for something else gets a goroutine.
package eventloop

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	baseloop "weir/internal/base/loop"
	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
)

// Options configures a [Group]. All are required, unless they say otherwise.
type Options struct {
	Handler web.AsyncHandler
	Account *adapter.Account
	Targets adapter.TargetReader
	Base    context.Context // parent of every exchange's; when it is done, all connections are cut
	Loops   int             // 0: one for each processor

	MaxHeader     int           // bytes of a request's header
	HeaderTimeout time.Duration // from a request's first byte to its last
	IdleTimeout   time.Duration // between two requests of a connection
	MinSendRate   int64         // bytes/s a client must take on average while it is sent to
	WriteStall    time.Duration // how long a client may take nothing, or lag behind MinSendRate

	Stretch int // for tests: multiplies how long a drain waits for a connection's first request. 0: 1

	HTTP2 HTTP2Options // zero: no connection speaks it

	Streams *adapter.Streams // of HTTP/1.1 without TLS; nil: none can be suspended

	Scarce   func(fd int) bool     // reports whether a new descriptor is one that must be left to others
	HandOver func(Conn)            // takes a connection with an unusual request; it must not block
	Closed   func(from netip.Addr) // a loop calls it for each connection that it closes
	Lost     func(err error)       // and this when it closes one for want of a descriptor
}

// A Conn is a connection on its way to the loops, or from them.
type Conn struct {
	Socket net.Conn       // a TCP connection
	TLS    *Session       // nil: plain
	Remote netip.AddrPort // of the client
	Read   []byte         // what was read of the next request of HTTP/1.1
	Begun  time.Time      // when that request began to arrive; zero: just now
	Young  bool           // no request has come yet
	Trips  uint8          // how often it was handed over
}

// Why [Group.Adopt] refuses a connection.
var (
	ErrDraining = errors.New("the loops take no more connections")
	ErrScarce   = errors.New("the last file descriptors are reserved")
)

// A Group is the loops of one listener.
type Group struct {
	Options
	all     []*loop
	next    atomic.Uint32 // whose turn it is to get a connection
	open    atomic.Int64  // connections
	workers atomic.Int64  // goroutines that have an exchange, which may outlive its connection
	uploads atomic.Int64  // bytes of requests' bodies that are held
	date    adapter.DateClock

	closing atomic.Bool
	running sync.WaitGroup // the loops, and the clock
	quit    chan struct{}  // ends the clock
	slow    atomic.Bool    // the clock ticks once a second, and each tick is for all connections
	rested  int            // ticks in a row; only the clock uses it
}

// Start starts the loops. They run until [Group.Drain].
func Start(o Options) (*Group, error) {
	g := &Group{Options: o, quit: make(chan struct{})}
	if o.Loops <= 0 {
		o.Loops = runtime.GOMAXPROCS(0)
	}
	for range o.Loops {
		l, err := newLoop(g)
		if err != nil {
			for _, made := range g.all {
				made.free()
			}
			return nil, err
		}
		g.all = append(g.all, l)
	}
	for _, l := range g.all {
		g.running.Go(l.run)
	}
	g.running.Go(g.clock)
	return g, nil
}

// stretched applies Options.Stretch to d.
func (g *Group) stretched(d time.Duration) time.Duration { return d * time.Duration(max(g.Stretch, 1)) }

// clock tells all loops when to look at their connections, for what ends by itself. It also measures their backlog. While
// they rest it ticks only once a second, since waking them is most of what an idle node does.
func (g *Group) clock() {
	tick := time.NewTicker(time.Second / looks)
	defer tick.Stop()
	for {
		select {
		case <-g.quit:
			return
		case <-tick.C:
		}
		rests := g.open.Load() <= restingConns && !g.closing.Load()
		for _, l := range g.all {
			behind := l.wakeForTick()
			if behind {
				g.Account.AddBacklog(time.Second / looks / time.Duration(len(g.all)))
			}
			rests = rests && !behind
		}
		g.pace(tick, rests)
	}
}

// Loops rest while they have had at most restingConns connections, and no backlog, for restingTicks ticks.
const (
	restingConns = 64
	restingTicks = 5 * looks
)

// pace slows the clock down when the loops have rested for long enough, and speeds it up when they stop resting.
func (g *Group) pace(tick *time.Ticker, rests bool) {
	g.rested++
	if !rests {
		g.rested = 0
	}
	slow := g.rested >= restingTicks
	wasSlow := g.slow.Swap(slow)
	if slow {
		tick.Reset(baseloop.ToBeat(time.Second))
	} else if wasSlow {
		tick.Reset(time.Second / looks)
	}
}

// Adopt gives a connection to a loop. After an error it is still the caller's.
func (g *Group) Adopt(c Conn) error {
	g.open.Add(1) // the loops do not end until it has left again
	err := ErrDraining
	var s socket
	if !g.closing.Load() {
		s, err = adopt(c.Socket, func(fd int) bool { return c.Young && g.Scarce(fd) })
	}
	if err != nil {
		g.open.Add(-1)
		return err
	}
	if c.TLS != nil {
		c.TLS.park()
	}
	g.all[g.next.Add(1)%uint32(len(g.all))].post(post{arrival: &conn{
		socket: s, tls: c.TLS, remote: c.Remote, rest: c.Read, young: c.Young, trips: c.Trips,
	}})
	return nil
}

// Connections returns how many connections the loops have.
func (g *Group) Connections() int { return int(g.open.Load()) }

// Drain closes idle connections, waits for the exchanges under way, and ends the loops. A connection that
// has sent nothing yet counts as under way for its first 5 s, or 2 s with HTTP/2. It is called once.
func (g *Group) Drain() {
	g.closing.Store(true)
	for g.open.Load() > 0 || g.workers.Load() > 0 {
		for _, l := range g.all {
			if g.slow.Load() { // until the clock has sped up
				l.tick.Store(true)
			}
			l.wake()
		}
		time.Sleep(20 * time.Millisecond)
	}
	close(g.quit)
	for _, l := range g.all {
		l.ended.Store(true)
		l.wake()
	}
	g.running.Wait()
}
