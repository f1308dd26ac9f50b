package edge

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"weir/cache"
	"weir/edge/internal/peers"
	"weir/edge/internal/playlistio"
	"weir/edge/internal/request"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/token"
)

const mediaPlaylist = "#EXTM3U\n#EXT-X-VERSION:7\n#EXT-X-TARGETDURATION:2\n#EXT-X-MAP:URI=\"init.mp4\"\n#EXTINF:2,\nseg1.m4s\n"

// fake is an upstream that counts.
type fake struct {
	mu     sync.Mutex
	asked  []*web.Request
	answer func(ctx context.Context, req *web.Request) (*web.Response, error)
}

func (f *fake) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	f.mu.Lock()
	f.asked = append(f.asked, req)
	f.mu.Unlock()
	return f.answer(ctx, req)
}

func (f *fake) count() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.asked)
}

func (f *fake) last() *web.Request {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.asked[len(f.asked)-1]
}

// media answers every path with a body that names it.
func media(_ context.Context, req *web.Request) (*web.Response, error) {
	if strings.HasSuffix(req.Path, ".m3u8") {
		return web.NewResponse(200, web.String(mediaPlaylist), "Content-Type", "application/vnd.apple.mpegurl",
			"Cache-Control", "max-age=1", "ETag", `"p1"`, "Date", web.FormatHTTPDate(time.Now())), nil
	}
	return web.NewResponse(200, web.String("bytes of "+req.Path), "Content-Type", "video/mp4",
		"Cache-Control", "max-age=3600, immutable", "ETag", `"`+req.Path+`"`, "Date", web.FormatHTTPDate(time.Now())), nil
}

func unreachable(context.Context, *web.Request) (*web.Response, error) {
	return nil, &web.Error{Status: 502, Reason: request.ReasonUnreachable, Err: errors.New("connection refused")}
}

func silent(ctx context.Context, _ *web.Request) (*web.Response, error) {
	<-ctx.Done()
	return nil, context.Cause(ctx)
}

func answering(status int, text string, pairs ...string) func(context.Context, *web.Request) (*web.Response, error) {
	return func(context.Context, *web.Request) (*web.Response, error) {
		return web.NewResponse(status, web.String(text), pairs...), nil
	}
}

// newEdge makes an edge before the given origins. Its slab must be empty in the end.
func newEdge(t testing.TB, o Options, origins ...web.Handler) *Edge {
	t.Helper()
	slab := spool.NewSlab(spool.SlabOptions{Poison: true})
	if o.Cache == nil {
		c, err := cache.New(cache.Options{Bytes: 64 << 20, Slab: slab})
		if err != nil {
			t.Fatal(err)
		}
		o.Cache = c
	}
	if o.Node == "" {
		o.Node = "e1"
	}
	if o.Registerer == nil {
		o.Registerer = prometheus.NewRegistry()
	}
	var list []request.Origin
	for i, h := range origins {
		list = append(list, request.Origin{Name: fmt.Sprintf("o%d", i+1), Handler: h, Secrets: []string{edgesSecret}})
	}
	if o.Origins == nil {
		o.Origins = func() []request.Origin { return list }
	}
	e, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		o.Cache.Close()
		givenBack(t, slab)
	})
	return e
}

// givenBack fails unless nothing of a slab is in use. A peer's fill may just be letting go of
// a body from it.
func givenBack(t testing.TB, slab *spool.Slab) {
	t.Helper()
	for i := 0; i < 1000 && slab.InUse() != 0; i++ { // a second, or longer on a busy machine
		time.Sleep(time.Millisecond)
	}
	if n := slab.InUse(); n != 0 {
		t.Errorf("%d bytes were never given back", n)
	}
}

func newRequest(method, target string, pairs ...string) *web.Request {
	path, query, _ := strings.Cut(target, "?")
	return &web.Request{Method: method, Path: path, Query: query, Host: "edge", Header: web.NewHeader(pairs...),
		Remote: netip.MustParseAddrPort("192.0.2.1:1234")}
}

// got is an answer with its body read.
type got struct {
	*web.Response
	text string
	err  error // of the body
}

// flat returns the header of an answer, as a pointer for its methods.
func flat(g got) *web.Header {
	h := g.Flatten()
	return &h
}

func ask(t testing.TB, h web.Handler, req *web.Request) got {
	t.Helper()
	resp, err := answerTo(context.Background(), h, req)
	if err != nil {
		t.Errorf("%s %s: %v", req.Method, req.Path, err)
		return got{Response: &web.Response{}}
	}
	return read(resp)
}

func read(resp *web.Response) got {
	g := got{Response: resp}
	if resp.Body != nil {
		var p []byte
		p, g.err = web.ReadAll(context.Background(), resp.Body, 64<<20)
		g.text = string(p)
		resp.Body.Close()
		resp.Body = nil
	}
	return g
}

// gunzipped is get for a client that accepts gzip.
func gunzipped(t testing.TB, h web.Handler, target string, pairs ...string) got {
	t.Helper()
	g := get(t, h, target, append(pairs, "Accept-Encoding", "gzip")...)
	text, err := playlistio.Gunzip([]byte(g.text), 1<<20)
	if h := g.Flatten(); err != nil || h.Get("Content-Encoding") != "gzip" || !web.HasToken(h.Joined("Vary"), "Accept-Encoding") {
		t.Errorf("%s: %d %v: %v", target, g.Status, h, err)
	}
	g.text = string(text)
	return g
}

func get(t testing.TB, h web.Handler, target string, pairs ...string) got {
	t.Helper()
	return ask(t, h, newRequest("GET", target, pairs...))
}

// crowd asks the same n times at once and returns the answers.
func crowd(h web.Handler, n int, target func(i int) *web.Request) []got {
	answers := make([]got, n)
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() {
			resp, err := answerTo(context.Background(), h, target(i))
			if err != nil {
				answers[i] = got{Response: &web.Response{}, err: err}
				return
			}
			answers[i] = read(resp)
		})
	}
	all.Wait()
	return answers
}

// ring is a cluster as one edge sees it.
type ring struct {
	self  string
	owner func(key string) string // its own name: it asks the origins
	peers map[string]*ringPeer

	former func(key string) string // "": nobody owned it before; nil: none was
	heir   func(key string) bool   // nil: of all

	drained []string // the edges of whose drains it knows

	mu     sync.Mutex
	failed []string
	sour   bool // refuses whatever proof
}

type ringPeer struct {
	name string
	web.Handler
}

func (p *ringPeer) Name() string { return p.name }

func (p *ringPeer) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	req.Header.Set("Weir-Peer", "proof")
	return p.Handler.Serve(ctx, req)
}

func (r *ring) Owner(key string) (peers.Peer, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	name := r.owner(key)
	if name == r.self || slices.Contains(r.failed, name) {
		return nil, true
	}
	return r.peers[name], false
}

// Second is the first of the others that has not failed, by name.
func (r *ring) Second(key string) (peers.Peer, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range len(r.peers) {
		name := fmt.Sprintf("e%d", i+1)
		if name != r.owner(key) && !slices.Contains(r.failed, name) && !slices.Contains(r.drained, name) {
			return r.peers[name], name == r.self
		}
	}
	return nil, false
}

func (r *ring) Named(name string) peers.Peer {
	if p := r.peers[name]; p != nil && name != r.self {
		return p
	}
	return nil
}

func (r *ring) Failed(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failed = append(r.failed, name)
}

// forgive lets the peers that have failed own their keys again.
func (r *ring) forgive() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failed = nil
}

func (r *ring) Former(key string) peers.Peer {
	if r.former == nil || r.former(key) == "" {
		return nil
	}
	return r.peers[r.former(key)]
}

func (r *ring) Heir(key string) bool { return r.heir == nil || r.heir(key) }

func (r *ring) Draining() bool { return slices.Contains(r.drained, r.self) }

func (r *ring) Alive() int { return len(r.peers) }

func (r *ring) Verify(req *web.Request) error {
	if r.sour || req.Header.Get("Weir-Peer") != "proof" {
		return &web.Error{Status: 403, Reason: "peer_proof", Err: errors.New("no proof")}
	}
	return nil
}

func (r *ring) failures() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.failed)
}

// cluster makes n edges e1, e2, … before one set of origins; owner says who
// owns a key, as each of them sees it.
func cluster(t testing.TB, n int, owner func(self, key string) string, o Options, origins ...web.Handler) ([]*Edge, []*ring) {
	t.Helper()
	edges, rings := make([]*Edge, n), make([]*ring, n)
	for i := range n {
		self := fmt.Sprintf("e%d", i+1)
		rings[i] = &ring{self: self, owner: func(key string) string { return owner(self, key) }, peers: map[string]*ringPeer{}}
		each := o
		each.Node, each.Peers, each.Ledger = self, rings[i], &lateLedger{}
		edges[i] = newEdge(t, each, origins...)
	}
	for _, r := range rings {
		for i, e := range edges {
			name := fmt.Sprintf("e%d", i+1)
			r.peers[name] = &ringPeer{name, e.PeerHandler()}
		}
	}
	return edges, rings
}

// A lateLedger is one that an edge gets when it has begun; until then it knows of nothing.
type lateLedger struct{ peers.Ledger }

func (l *lateLedger) Heard() uint64 { return orNothing(l).Heard() }

func (l *lateLedger) Applied(heard uint64) bool { return orNothing(l).Applied(heard) }

func orNothing(l *lateLedger) peers.Ledger {
	if l.Ledger == nil {
		return &book{}
	}
	return l.Ledger
}

func owned(by string) func(self, key string) string {
	return func(string, string) string { return by }
}

// signerOf signs any claims with key, which the Source accepts.
func signerOf(t testing.TB) (_ *token.Source, key token.Key, sign func(token.Claims) string) {
	t.Helper()
	key, err := token.ParseKey("k1", token.HS256, []byte("raw:0123456789abcdef0123456789abcdef"))
	if err != nil {
		t.Fatal(err)
	}
	v, err := token.New(token.Options{Keys: []token.Key{key}})
	if err != nil {
		t.Fatal(err)
	}
	src := new(token.Source)
	src.Store(v)
	return src, key, func(c token.Claims) string {
		t.Helper()
		raw, err := token.Sign(key, c)
		if err != nil {
			t.Fatal(err)
		}
		return raw
	}
}

// signer makes tokens, and the Source that accepts them.
func signer(t testing.TB) (*token.Source, func(ttl time.Duration, paths ...string) string) {
	t.Helper()
	src, _, sign := signerOf(t)
	n := 0
	return src, func(ttl time.Duration, paths ...string) string {
		n++
		return sign(token.Claims{ID: fmt.Sprint(n), Expires: time.Now().Add(ttl), Paths: paths})
	}
}

func netipPort(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{192, 0, 2, 1}), uint16(i))
}

// counted returns how much a metric of an edge has counted, of all whose labels have these values.
func counted(e *Edge, name string, labels ...string) (sum float64) {
	all, err := e.opts.Registerer.(prometheus.Gatherer).Gather()
	if err != nil {
		panic(err)
	}
	for _, family := range all {
		if family.GetName() != name {
			continue
		}
	series:
		for _, m := range family.GetMetric() {
			for _, want := range labels {
				if !slices.ContainsFunc(m.GetLabel(), func(l *dto.LabelPair) bool { return l.GetValue() == want }) {
					continue series
				}
			}
			sum += m.GetCounter().GetValue() + m.GetGauge().GetValue()
		}
	}
	return sum
}
