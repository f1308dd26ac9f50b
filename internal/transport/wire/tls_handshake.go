package wire

import (
	"container/list"
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// handshakes tracks the TLS handshakes in progress. It limits how many compute at once, and how many exist.
//
// Few compute at a time, so that a storm of reconnects leaves processors to the viewers who watch. While many
// wait for that, new connections wait in the kernel's queue, where they cost nothing.
//
// Each costs a goroutine and buffers before its client is known. At the limit the oldest is closed, starting with
// those whose ClientHello was never answered: old handshakes belong to clients that connect and say nothing, while
// a player finishes in a few round trips.
type handshakes struct {
	most       int
	processors chan struct{} // each handshake that computes holds one place
	ready      atomic.Int64  // how many wait for a processor, or for their goroutine to start
	progress   chan struct{} // tells the accept loop that there may be room
	closing    chan struct{} // closed when the listener is

	entry sync.Mutex // held in begin: connections from balancers call it from goroutines of their own

	mu       sync.Mutex
	silent   list.List // guarded by mu; *handshake, oldest first: no ClientHello has been answered
	answered list.List // guarded by mu; the others
	all      sync.WaitGroup
}

const (
	// readyEach is how many handshakes may wait for each processor: some 30 ms of its work.
	readyEach = 64
	// How long a handshake keeps its place at least, before and after its ClientHello was answered.
	silentGrace, answeredGrace = 100 * time.Millisecond, time.Second
)

func newHandshakes(most, processors int) *handshakes {
	return &handshakes{most: most, processors: make(chan struct{}, processors), progress: make(chan struct{}, 1), closing: make(chan struct{})}
}

// A handshake wraps the TCP connection until a loop or fasthttp has it. It holds a processor except while it waits
// for its client.
type handshake struct {
	*line
	all      *handshakes
	start    time.Time
	queue    *list.List    // guarded by all.mu; nil: it has no place
	place    *list.Element // guarded by all.mu
	crowded  atomic.Bool   // it gave way to others
	computes bool
}

// begin waits until another handshake may start, and registers l. The caller must call end once.
func (a *handshakes) begin(l *line) *handshake {
	a.entry.Lock()
	defer a.entry.Unlock()
	for wait := a.makeRoom(); wait > 0; {
		select {
		case <-a.progress:
			wait = a.makeRoom()
		case <-time.After(wait):
			wait = a.makeRoom()
		case <-a.closing:
			wait = 0
		}
	}
	h := &handshake{line: l, all: a, start: time.Now()}
	a.all.Add(1)
	a.ready.Add(1) // until its goroutine runs, so that accepting cannot queue thousands of goroutines ahead of the loops
	a.mu.Lock()
	defer a.mu.Unlock()
	h.move(&a.silent)
	return h
}

// awaitQueue waits behind the connections that wait in begin, so that those from balancers hold up accepting too.
func (a *handshakes) awaitQueue() {
	a.entry.Lock()
	defer a.entry.Unlock()
}

// makeRoom returns 0 if there is room for one more, and else how long to wait for it at most.
func (a *handshakes) makeRoom() time.Duration {
	if a.ready.Load() >= int64(readyEach*cap(a.processors)) {
		return silentGrace
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.silent.Len()+a.answered.Len() < a.most || evict(&a.silent, silentGrace) || evict(&a.answered, answeredGrace) {
		return 0
	}
	return silentGrace / 10
}

// evict ends the first handshake of a queue if it has had its grace. The caller holds the lock.
func evict(queue *list.List, grace time.Duration) bool {
	if queue.Len() == 0 {
		return false
	}
	oldest := queue.Front().Value.(*handshake)
	if time.Since(oldest.start) < grace {
		return false
	}
	oldest.move(nil)
	oldest.crowded.Store(true)
	_ = oldest.Conn.Close() // its handshake fails, and its goroutine cleans up
	return true
}

// move puts h at the end of a queue, or in none. The caller holds h.all.mu.
func (h *handshake) move(to *list.List) {
	if h.queue != nil {
		h.queue.Remove(h.place)
	}
	h.queue = to
	if to != nil {
		h.place = to.PushBack(h)
	}
}

func (a *handshakes) advance() {
	select {
	case a.progress <- struct{}{}:
	default:
	}
}

// run takes h out of the count of ready handshakes, where begin put it. The handshake's goroutine calls it first.
func (h *handshake) run() {
	h.all.ready.Add(-1)
	h.all.advance()
}

// Read implements [net.Conn]. It gives up its processor while it blocks, and takes one before it returns data.
func (h *handshake) Read(p []byte) (int, error) {
	h.yield()
	n, err := h.Conn.Read(p)
	if n > 0 {
		h.compute()
	}
	return n, err
}

// Write implements [net.Conn]. A client that does not read must not hold a processor.
func (h *handshake) Write(p []byte) (int, error) {
	if h.computes {
		h.yield()
		defer h.compute() // the client's next message may have been read already
	}
	h.all.mu.Lock()
	if h.queue == &h.all.silent {
		h.move(&h.all.answered)
	}
	h.all.mu.Unlock()
	return h.line.Write(p)
}

// compute waits for a processor.
func (h *handshake) compute() {
	h.all.ready.Add(1)
	h.all.processors <- struct{}{}
	h.all.ready.Add(-1)
	h.all.advance()
	h.computes = true
	runtime.Gosched() // else handshakes that wake each other share one time slice, and a loop waits for its end
}

func (h *handshake) yield() {
	if h.computes {
		h.computes = false
		<-h.all.processors
	}
}

// leave gives up the processor and the place. From then on no other handshake closes the connection.
func (h *handshake) leave() {
	h.yield()
	h.all.mu.Lock()
	defer h.all.mu.Unlock()
	h.move(nil)
	h.all.advance()
}

// end is called when the connection has its next owner, or is closed.
func (h *handshake) end() { h.all.all.Done() }

// finish waits for the handshakes in progress, and closes those that are left after patience or when ctx ends. The
// caller has stopped accepting.
func (a *handshakes) finish(ctx context.Context, patience time.Duration) {
	done := make(chan struct{})
	go func() { a.all.Wait(); close(done) }()
	timer := time.NewTimer(patience)
	defer timer.Stop()
	select {
	case <-done:
		return
	case <-timer.C:
	case <-ctx.Done():
	}
	a.mu.Lock()
	for evict(&a.silent, 0) || evict(&a.answered, 0) {
	}
	a.mu.Unlock()
	<-done
}
