package pair_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench"
	"weir/internal/storage/disk/disktest"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin"
)

// A world is two origins, the link between them and their encoders, under a fake clock.
type world struct {
	*testing.T
	a, b  *node
	ctx   context.Context
	tasks sync.WaitGroup
	rises bool // viewers put up with a target duration that rises

	mu       sync.Mutex
	cut      bool          // the link drops everything
	delay    time.Duration // of each update
	slow     time.Duration // and of large ones on top
	lateAck  time.Duration // of the answer to each update
	cutMedia bool          // updates break off behind their description
	skew     time.Duration // by which the clock of each origin's peer is ahead
	drop     string        // uploads whose path has this in it are lost
	late     string        // or arrive after those that follow them
	fault    string        // that encoder a reports
	contents map[string][32]byte
}

// A node is a machine with an origin, or with an edge that only viewers ask.
type node struct {
	w    *world
	name string
	opts origin.Options
	log  lockedBuffer
	edge web.Handler // nil: it has an origin

	mu     sync.Mutex
	run    *process  // nil: it is down
	hidden time.Time // until when edges do not reach it
}

// A process is one life of an origin.
type process struct {
	*origin.Origin
	reg      *prometheus.Registry
	slab     *spool.Slab
	ctx      context.Context // ends when the process does
	stop     context.CancelFunc
	requests sync.WaitGroup
}

type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// inWorld runs f with two origins that are not started yet.
func inWorld(t *testing.T, config origin.Channel, f func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)))
		ctx, stop := context.WithCancel(t.Context())
		w := &world{T: t, ctx: ctx, contents: map[string][32]byte{}}
		w.a, w.b = &node{w: w, name: "A"}, &node{w: w, name: "B"}
		w.a.opts.Defaults, w.b.opts.Defaults = config, config
		defer func() {
			stop()
			w.tasks.Wait()
			w.a.kill()
			w.b.kill()
			if t.Failed() {
				t.Logf("log of A:\n%s\nlog of B:\n%s", w.a.log.String(), w.b.log.String())
			}
		}()
		f(w)
	})
}

// inPair is inWorld with both origins running.
func inPair(t *testing.T, config origin.Channel, f func(w *world)) {
	t.Helper()
	inWorld(t, config, func(w *world) {
		w.a.start()
		w.b.start()
		time.Sleep(time.Second)
		f(w)
	})
}

// withDisk gives the node a store, and returns its file system.
func (n *node) withDisk() *disktest.Fake {
	fs := disktest.NewFake()
	n.opts.Store = &origin.Store{FS: fs.FS(), Dir: "/store", KeepFree: 1}
	return fs
}

func (n *node) other() *node {
	if n == n.w.a {
		return n.w.b
	}
	return n.w.a
}

func (n *node) start() { n.startWith(&origin.Peer{Client: web.HandlerFunc(n.callPeer)}) }

func (n *node) startWith(peer *origin.Peer) {
	p := &process{reg: prometheus.NewRegistry(), slab: spool.NewSlab(spool.SlabOptions{Poison: true})}
	o := n.opts
	o.OpenIngest, o.Peer, o.Registerer, o.Slab, o.Log = true, peer, p.reg, p.slab, slog.New(slog.NewTextHandler(&n.log, nil))
	var err error
	if p.Origin, err = origin.New(o); err != nil {
		n.w.Fatal(err)
	}
	p.ctx, p.stop = context.WithCancel(context.Background())
	n.mu.Lock()
	defer n.mu.Unlock()
	n.run = p // before it runs, or its first call of the peer would be lost as that of a dead origin
	p.requests.Go(func() { _ = p.Run(p.ctx) })
}

// kill ends the process without a word to anybody, and looks for memory that it did not give back.
func (n *node) kill() {
	n.mu.Lock()
	p := n.run
	n.run = nil
	n.mu.Unlock()
	if p == nil {
		return
	}
	p.stop()
	p.requests.Wait()
	if err := p.Close(); err != nil {
		n.w.Error(err)
	}
	synctest.Wait()
	if p.slab.InUse() != 0 {
		n.w.Errorf("%s holds %d bytes after its end", n.name, p.slab.InUse())
	}
}

func (n *node) process() *process {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.run
}

// serve passes a request to a handler of the process, as a socket would: the response's body is a copy.
func (n *node) serve(ctx context.Context, req *web.Request, handler func(*process) web.Handler) (*web.Response, error) {
	n.mu.Lock()
	p := n.run
	if p != nil {
		p.requests.Add(1)
	}
	n.mu.Unlock()
	if p == nil {
		return nil, syscall.ECONNREFUSED
	}
	defer p.requests.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.ctx, cancel)()
	if body, ok := req.Body.(*io.PipeReader); ok {
		defer context.AfterFunc(ctx, func() { body.CloseWithError(syscall.ECONNRESET) })()
	}
	resp, err := handler(p).Serve(ctx, req)
	if err != nil {
		resp = web.ErrorResponse(err)
	}
	defer resp.Close()
	out := &web.Response{Status: resp.Status, Header: resp.Flatten()}
	if resp.Body != nil {
		text, err := web.ReadAll(ctx, resp.Body, 1<<30)
		out.Body = web.Bytes(text)
		if err != nil {
			return nil, err
		}
	}
	return out, context.Cause(ctx)
}

// callPeer is the link.
func (n *node) callPeer(ctx context.Context, req *web.Request) (*web.Response, error) {
	w := n.w
	w.mu.Lock()
	cut, delay, bulk, lateAck, cutMedia, skew := w.cut, w.delay, w.slow, w.lateAck, w.cutMedia, w.skew
	w.mu.Unlock()
	if n.process() == nil || cut {
		<-ctx.Done()
		return nil, context.Cause(ctx)
	}
	if strings.Contains(req.Path, "/update/") {
		all, _ := io.ReadAll(req.Body)
		if cutMedia {
			all = all[:4+binary.BigEndian.Uint32(all)]
		}
		req.Body = bytes.NewReader(all)
		if len(all) > 30<<10 {
			delay += bulk
		}
		time.Sleep(delay)
		defer time.Sleep(lateAck)
	}
	resp, err := n.other().serve(ctx, req, (*process).PeerHandler)
	if err == nil && skew != 0 && strings.HasSuffix(req.Path, "/report") {
		text, _ := web.ReadAll(ctx, resp.Body, 1<<20)
		stamp := func(t time.Time) []byte { return []byte(`"clock":"` + t.Format(time.RFC3339Nano)) }
		resp.Body = web.Bytes(bytes.Replace(text, stamp(time.Now()), stamp(time.Now().Add(skew)), 1))
	}
	return resp, err
}

func (w *world) set(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

// tee returns a handler that pushes each upload to all of the nodes, and ignores their failures as FFmpeg does.
func tee(nodes ...*node) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		var drop, late, fault string
		w := nodes[0].w
		w.set(func() { drop, late, fault = w.drop, w.late, w.fault })
		if late != "" && strings.Contains(req.Path, late) && req.Body != nil && !strings.HasSuffix(req.Path, ".m3u8") {
			body, _ := io.ReadAll(req.Body)
			own := *req
			own.Body = bytes.NewReader(body)
			time.AfterFunc(20*time.Millisecond, func() { _, _ = nodes[0].serve(ctx, &own, (*process).Ingest) })
			return web.NewResponse(200, nil), nil
		}
		if drop != "" && strings.Contains(req.Path, drop) {
			return web.NewResponse(200, nil), nil
		}
		if fault != "" && strings.Contains(req.Path, "@a/") {
			req.Header.Set(web.MediaFault, fault)
		}
		var uploads sync.WaitGroup
		var pipes []*io.PipeWriter
		for _, n := range nodes {
			r, w := io.Pipe()
			pipes = append(pipes, w)
			own := *req
			own.Body = r
			uploads.Go(func() {
				_, _ = n.serve(context.WithoutCancel(ctx), &own, (*process).Ingest)
				r.Close()
			})
		}
		var err error
		for buf := make([]byte, 32<<10); req.Body != nil && err == nil; {
			var n int
			n, err = req.Body.Read(buf)
			for _, w := range pipes {
				_, _ = w.Write(buf[:n])
			}
		}
		for _, w := range pipes {
			w.CloseWithError(err)
		}
		uploads.Wait()
		return web.NewResponse(200, nil), nil
	})
}

// An encoder pushes until it is stopped.
type encoder struct {
	stop func()
	feed *bench.Feed // of whole segments
	mu   sync.Mutex  // guards feed
}

// whole starts an encoder of whole segments of 2 s, whose media times begin at start.
func (w *world) whole(channel string, o bench.FeedOptions, to ...*node) *encoder {
	o.Channel = channel
	if o.Ingest == nil {
		o.Ingest = tee(to...)
	}
	f, err := bench.NewFeed(o)
	if err != nil {
		w.Fatal(err)
	}
	e := &encoder{feed: f}
	return w.launch(e, func(ctx context.Context) {
		for t := time.NewTicker(2 * time.Second); ; {
			select {
			case <-ctx.Done():
				return
			case <-t.C:
				e.do(func(f *bench.Feed) { _ = f.Step(ctx) })
			}
		}
	})
}

func (e *encoder) do(f func(*bench.Feed)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	f(e.feed)
}

// chunks starts a low-latency encoder.
func (w *world) chunks(channel string, sources []string, to ...*node) *encoder {
	return w.chunked(bench.ChunkOptions{Ingest: tee(to...), Channel: channel, Sources: sources})
}

func (w *world) chunked(o bench.ChunkOptions) *encoder {
	f, err := bench.NewChunkFeed(o)
	if err != nil {
		w.Fatal(err)
	}
	return w.launch(&encoder{}, func(ctx context.Context) { _ = f.Run(ctx) })
}

func (w *world) launch(e *encoder, run func(context.Context)) *encoder {
	ctx, cancel := context.WithCancel(w.ctx)
	done := make(chan struct{})
	w.tasks.Go(func() { defer close(done); run(ctx) })
	e.stop = func() { cancel(); <-done }
	return e
}

func (n *node) stream() origin.StreamInfo {
	n.w.Helper()
	s, err := n.process().Stream("c")
	if err != nil {
		n.w.Fatalf("%s: %v", n.name, err)
	}
	return s
}

// onAir returns the name of the encoder on air, as the node tells operators.
func (n *node) onAir() string {
	n.w.Helper()
	var names []string
	for _, e := range n.stream().Encoders {
		if e.OnAir {
			names = append(names, e.Name)
		}
	}
	return strings.Join(names, " and ")
}

func (w *world) leader() *node {
	w.Helper()
	if a, b := w.a.stream().Role, w.b.stream().Role; a == b {
		w.Fatalf("both origins are %s", a)
	} else if a == "leader" {
		return w.a
	}
	return w.b
}

// metric returns the sum of a metric over the series that have all these label values.
func (n *node) metric(name string, values ...string) (sum float64) {
	families, err := n.process().reg.Gather()
	if err != nil {
		n.w.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.GetMetric() {
			has := 0
			for _, l := range m.GetLabel() {
				if slices.Contains(values, l.GetValue()) {
					has++
				}
			}
			if f.GetName() == name && has == len(values) {
				sum += m.GetCounter().GetValue() + m.GetGauge().GetValue() + m.GetHistogram().GetSampleSum()
			}
		}
	}
	return sum
}

func is[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

func has(t testing.TB, what, text string, words ...string) {
	t.Helper()
	for _, w := range words {
		if !strings.Contains(text, w) {
			t.Errorf("%s lacks %q: %s", what, w, text)
		}
	}
}
