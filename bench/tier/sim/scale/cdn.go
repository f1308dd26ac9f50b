package scale

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/edge/audience"
	"weir/edge/cdn"
	"weir/edge/cdn/signature"
	"weir/internal/transport/web"
)

const (
	cdnName, cdnHost   = "main", "cdn.example"
	cdnURL             = "https://" + cdnHost
	cdnKey, cdnPullKey = "a-key-of-the-simulated-cdn", "a-pull-key-of-the-simulated-cdn"

	cdnSites = 8
	cdnKeeps = 30 * time.Second
	// A site gives an edge as long as the slowest of the recipes for CDNs does, and then tries another.
	cdnTimeout, cdnTries = 2 * time.Second, 3
)

// A contentNetwork is the model of a CDN without a limit of bandwidth. Each of its sites checks signatures, and pulls an
// object once from a real edge. It has to pass the edges' real check.
type contentNetwork struct {
	*machine
	sign  signature.Signer
	sites [cdnSites]cdnSite
}

type cdnSite struct {
	mu       sync.Mutex // guards what follows
	objects  map[string]*cdnObject
	upstream *wire // nil: the site asks DNS
	failed   map[*machine]bool
}

type cdnObject struct {
	done   chan struct{} // closed when the rest is set
	status int
	header web.Header
	body   []byte
}

func (o *cdnObject) isStorable() bool {
	return o.status == http.StatusOK && !strings.Contains(o.header.Get("Cache-Control"), "private")
}

func (w *world) startCDN() error {
	sign, err := signature.New(signature.Bunny, cdnURL, cdnKey, "")
	if err != nil {
		return err
	}
	w.cdn = &contentNetwork{machine: w.newMachine(cdnName, -1), sign: sign}
	for i := range w.cdn.sites {
		s := &w.cdn.sites[i]
		s.objects = map[string]*cdnObject{}
		s.failed = map[*machine]bool{}
	}
	return nil
}

// overflows reports whether edges have anywhere to move segments.
func (d *Deployment) overflows() bool { return d.CDN || d.Autoscaled > 0 }

// openCDN gives the edge its overflow, with the CDN if there is one.
func (e *edgeNode) openCDN() error {
	e.cdns = cdn.New(cdn.Options{
		Transport: cdnClient{e.w.cdn, rand.IntN(cdnSites)},
		Log:       e.log(),
		Audience: func() []audience.CDN {
			return []audience.CDN{{Name: cdnName, Bytes: e.offloaded.Load()}, {Name: audience.AutoscaledEdges, Bytes: e.delegated.Load()}}
		},
	})
	if !e.w.CDN {
		return nil
	}
	commit, err := e.cdns.Prepare([]cdn.Provider{{Name: cdnName, Kind: signature.Bunny, Site: cdnURL, Key: cdnKey,
		PullKeys: []string{cdnPullKey}, Use: cdn.Overflow}})
	if err != nil {
		return err
	}
	commit()
	return nil
}

// expect tells the edge's control of the overflow about viewers who start there. The edge has counted only a real request,
// by the bit rate of the small segments.
func (e *edgeNode) expect(viewers int) {
	if e.cdns != nil {
		e.cdns.Expect(int64(float64(viewers)*e.w.Bitrate), time.Now())
	}
}

// treatsApart reports whether the edge's response depends on the viewer's mark or group, so that no cohort can share it.
func (e *edgeNode) treatsApart(r *request) bool {
	return e.cdns != nil && (isMarked(r.p.playlist()) || isSegment(r.target) && !e.cdns.IsIdle())
}

// isMarked reports whether a playlist is that of a viewer who was placed on the CDN.
func isMarked(target string) bool { return strings.Contains(target, cdn.MarkParameter+"=") }

// admits reports whether a query has a signature that opens a path now.
func (n *contentNetwork) admits(name, query string) bool {
	values, _ := url.ParseQuery(query) // what is malformed has no valid signature
	expires, _ := strconv.ParseInt(values.Get("expires"), 10, 64)
	prefix := cmp.Or(values.Get("token_path"), name)
	if path.Clean(name) != name || !strings.HasPrefix(name, prefix) || expires <= time.Now().Unix() {
		return false
	}
	return strings.HasPrefix(query, n.sign(prefix, time.Unix(expires, 0)))
}

// lookup returns an object of a site, which may still be on its way. Any goroutine may call it.
func (n *contentNetwork) lookup(at int, name string) *cdnObject {
	s := &n.sites[at]
	s.mu.Lock()
	defer s.mu.Unlock()
	if o := s.objects[name]; o != nil {
		return o
	}
	o := &cdnObject{done: make(chan struct{}), status: http.StatusBadGateway}
	s.objects[name] = o
	n.w.tasks.Go(func() {
		defer close(o.done)
		n.fill(s, name, o)
		if o.isStorable() {
			time.AfterFunc(cdnKeeps, func() { s.forget(name) })
		} else {
			s.forget(name)
		}
	})
	return o
}

func (s *cdnSite) forget(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.objects, name)
}

// fill pulls an object. If no edge responds, it keeps its status.
func (n *contentNetwork) fill(s *cdnSite, name string, o *cdnObject) {
	for range cdnTries {
		upstream := n.connect(s)
		if n.pull(upstream, name, o) == nil {
			return
		}
		s.disconnect(upstream)
	}
}

// connect returns a site's connection to an edge. A new one leads to an address that has not failed, if DNS has one.
func (n *contentNetwork) connect(s *cdnSite) *wire {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.upstream != nil {
		return s.upstream
	}
	listed := *n.w.listed.Load()
	e := listed[rand.IntN(len(listed))]
	for tries := 0; s.failed[e.machine] && tries < len(listed); tries++ {
		e = listed[rand.IntN(len(listed))]
	}
	s.upstream = &wire{from: n.machine, to: e.machine, handler: e.edge, count: func(req *web.Request, _ *web.Response, _ float64) {
		if isSegment(req.Path) {
			n.w.record.add(Pulls, 1)
		}
	}}
	return s.upstream
}

func (s *cdnSite) disconnect(failed *wire) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failed[failed.to] = true
	if s.upstream == failed {
		s.upstream = nil
	}
}

func (n *contentNetwork) pull(upstream *wire, name string, o *cdnObject) error {
	ctx, cancel := context.WithCancel(n.ctx)
	defer cancel()
	silence := time.AfterFunc(cdnTimeout, cancel)
	resp, err := upstream.Serve(ctx, &web.Request{Method: http.MethodGet, Host: commonName, Path: name, TLS: true,
		Remote: addressOf(0), Header: web.NewHeader(cdn.KeyField, cdnPullKey)})
	silence.Stop()
	if err != nil {
		return err
	}
	defer resp.Close()
	if resp.Body != nil {
		if o.body, err = web.ReadAll(n.ctx, resp.Body, maxBody); err != nil {
			return err
		}
	}
	o.status, o.header = resp.Status, resp.Flatten()
	return nil
}

// A cdnClient is how an edge's checks and probes reach a site.
type cdnClient struct {
	network *contentNetwork
	at      int
}

// RoundTrip implements [http.RoundTripper].
func (c cdnClient) RoundTrip(req *http.Request) (*http.Response, error) {
	resp := &http.Response{StatusCode: http.StatusForbidden, Header: http.Header{}, Body: http.NoBody}
	if !c.network.admits(req.URL.Path, req.URL.RawQuery) {
		return resp, nil
	}
	o := c.network.lookup(c.at, req.URL.Path)
	select {
	case <-o.done:
	case <-req.Context().Done():
		return nil, context.Cause(req.Context())
	}
	for field := range o.header.All() {
		resp.Header.Add(field.Name, field.Value)
	}
	resp.StatusCode, resp.Body = o.status, io.NopCloser(bytes.NewReader(o.body))
	return resp, nil
}

// sendToCDN requests a segment by its signed URL.
func (r *request) sendToCDN() {
	p, w := r.p, r.p.w
	trips := 1.0
	if !p.usesCDN {
		p.usesCDN, trips = true, handshakeTrips+w.slowStartTrips()
	}
	r.began = w.now
	w.after(w.trips(trips), r.arriveAtCDN)
	r.watchCDN()
}

func (r *request) arriveAtCDN() {
	w := r.p.w
	name, query, _ := strings.Cut(strings.TrimPrefix(r.target, cdnURL), "?")
	if !w.cdn.admits(name, query) {
		r.finish(&answer{status: http.StatusForbidden, failure: "403 from the CDN"})
		return
	}
	o := w.cdn.lookup(r.p.id%cdnSites, name)
	select {
	case <-o.done:
		r.receiveFromCDN(name, o)
	default:
		w.after(playerTimeout, func() { r.finish(timedOut) })
		w.tasks.Go(func() {
			<-o.done
			w.post(func() { r.receiveFromCDN(name, o) })
		})
	}
}

// receiveFromCDN takes a segment at the speed of the viewer's line.
func (r *request) receiveFromCDN(name string, o *cdnObject) {
	p, w := r.p, r.p.w
	if r.over {
		return
	}
	if o.status != http.StatusOK {
		r.finish(&answer{status: o.status, failure: fmt.Sprintf("%d from the CDN", o.status)})
		return
	}
	r.responded = w.now
	a := &answer{bytes: w.bytesOf(name), variant: w.variantOf(name)}
	w.record.add(Offloaded, w.Party)
	if e := p.media.edge; e != nil {
		e.offloaded.Add(int64(a.bytes) * int64(w.Party))
	}
	w.after(w.onLine(a.bytes), func() { r.finish(a) })
}
