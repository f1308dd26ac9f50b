package edge

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"weir/cache"
	"weir/edge/internal/live"
	"weir/edge/internal/overload"
	"weir/edge/internal/peers"
	"weir/edge/internal/request"
	"weir/edge/internal/slicing"
	"weir/internal/base/redact"
	"weir/internal/protocol/presence"
	"weir/internal/transport/web"
)

// A peerServer handles the requests of other edges.
type peerServer struct {
	node     string
	cluster  Peers // nil: this edge has no peers
	shielded bool  // this edge has a shield, and cannot be one
	ledger   Ledger
	vitals   func() string
	cache    request.Cache
	parser   *request.Parser
	live     *live.Stage
	slices   *slicing.Stage
	peers    *peers.Stage
	shedder  *overload.Shedder
	reply    *responder
	presence *presence.Reporter
}

func (s *peerServer) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if s.cluster == nil {
		return s.refuse(req, errNoCluster), nil
	}
	if err := s.cluster.Verify(req); err != nil {
		return s.refuse(req, err), nil
	}
	if req.Header.Has(request.ShieldField) && s.shielded {
		return s.refuse(req, peers.ErrNoShield), nil
	}
	switch req.Method {
	case http.MethodGet, http.MethodHead:
	case http.MethodPost:
		return s.serveLedger(ctx, req)
	case http.MethodOptions: // a health check
		return s.serveVitals(req), nil
	default:
		return s.refuse(req, request.ErrMethod), nil
	}
	return s.serveAfterPurges(ctx, req, s.serveRequest)
}

// AskVitals returns the vitals of a peer: what its [Options.Vitals] returns, or "" if it has none. An
// error means that the peer does not respond as an edge of this cluster.
func AskVitals(ctx context.Context, peer Peer) (string, error) { return peers.AskVitals(ctx, peer) }

// serveRequest answers a peer's request for an object.
func (s *peerServer) serveRequest(ctx context.Context, req *web.Request) (*web.Response, error) {
	var q parsedRequest
	q.Target = request.Target{Class: request.ClassOf(req.Path), NoPeer: true, ByPeer: true, Listed: req.Header.Has(request.ListedField)}
	q.ReadPeerPath(req)
	if err := s.parser.Parse(&q.Target, req, req.Query); err != nil {
		return s.refuse(req, err), nil
	}
	if req.Header.Has(request.SliceField) {
		return s.serveSlice(ctx, req, &q.Target)
	}
	if resp := s.peers.RefuseRelay(ctx, req, q.Key); resp != nil {
		return resp, nil
	}
	refusal, done := s.peers.Admit(req, q.OwnerKey())
	if refusal != nil {
		return refusal, nil
	}
	defer done()
	q.NoPeer = !peers.AsksRelay(req)
	s.live.DropStale404(req, &q.Target)
	if req.Header.Has(request.ShownField) {
		return s.serveLatestPlaylist(ctx, req, &q)
	}
	s.live.ReadPeerMark(req, &q.Target)
	var resp *web.Response
	var err error
	if req.Header.Has(request.KeptField) {
		resp, err = s.serveNewOwner(ctx, req, &q)
	} else {
		resp, err = s.serveObject(ctx, req, q)
	}
	if err == nil && resp.Status >= http.StatusBadRequest {
		s.live.SetMark(&resp.Header, &q.Target)
	}
	return resp, err
}

// serveObject answers a peer from the cache, or fetches the object.
func (s *peerServer) serveObject(ctx context.Context, req *web.Request, q parsedRequest) (*web.Response, error) {
	o, ok := s.live.Lookup(&q.Target)
	if s.mustShed(req, q.Class, ok) {
		if ok {
			o.Release()
		}
		return s.refuseOverloaded(), nil
	}
	var how cache.Outcome
	from := request.FromNone
	if ok {
		how = request.LookupOutcome(o)
	} else {
		if stale := noteForwardReason(s.cache, &q); stale != nil {
			stale.Release()
		}
		q.Blocking = q.Blocking || req.Header.Has(request.HintedField) || s.live.Hinted(&q.Target)
		f := s.live.Refresh(ctx, &q.Target, s.live.Get(ctx, &q.Target))
		if f.Err != nil {
			if ctx.Err() != nil {
				return nil, context.Cause(ctx)
			}
			return s.fail(f.Err), nil
		}
		o, how, from, q.upstream = f.Object, f.Outcome, f.Trace.Source(), int16(f.Trace.Status())
	}
	return s.respond(ctx, req, &q, o, how, from)
}

// respond makes the response for a peer from a cached object, which it releases.
func (s *peerServer) respond(ctx context.Context, req *web.Request, q *parsedRequest, o *cache.Object, how cache.Outcome, from request.Source) (*web.Response, error) {
	now := time.Now()
	s.presence.Served(q.Path, q.CDNLoop, now)
	told := statusParams{how: how, fwd: q.fwd, upstream: int(q.upstream), stored: o.Stored(now), ttl: o.TTL(now), from: from}
	version := o.Version()
	resp := o.Response(now)
	if o.Ended() { // else the peer would treat it as fresh
		live.CapLifetime(resp, 0, now)
	}
	o.Release()
	if q.MaxAge > 0 {
		live.CapLifetime(resp, q.MaxAge, now)
	}
	resp, err := s.reply.present(ctx, req, &q.Target, resp, recipient{peer: true})
	if err != nil {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		return s.fail(err), nil
	}
	s.reply.status.add(resp, told)
	resp.Header.Add(request.NodeField, s.node)
	if resp.Status < http.StatusBadRequest {
		s.live.SetMarkOfVersion(&resp.Header, &q.Target, version)
	}
	s.reply.metrics.peers.WithLabelValues(how.String()).Inc()
	return resp, nil
}

var errNoCluster = &web.Error{Status: http.StatusForbidden, Reason: request.ReasonPeer, Err: peers.ErrNotPeer}

// fail answers a request that failed.
func (s *peerServer) fail(err error) *web.Response {
	s.reply.metrics.peers.WithLabelValues(failed.String()).Inc()
	resp := web.ErrorResponse(request.StatusError(err))
	resp.Header.Add(request.NodeField, s.node)
	if errors.Is(err, cache.ErrClosed) {
		resp.Header.Add(request.RefusedField, request.ReasonClosing) // so that the peer asks another upstream
	}
	if web.ReasonOf(err) == request.ReasonBehind {
		resp.Header.Add(request.BehindField, "1")
	}
	return resp
}

// refuse answers a request that this edge does not handle, and logs why.
func (s *peerServer) refuse(req *web.Request, err error) *web.Response {
	resp := web.ErrorResponse(err)
	reason := web.ReasonOf(err)
	if reason == "" {
		reason = request.ReasonPeer
	}
	resp.Header.Add(request.NodeField, s.node)
	resp.Header.Add(request.RefusedField, reason)
	if ok, before := s.reply.quiet.Allow(reason, time.Second); ok {
		s.reply.log.Warn("peer refused", "reason", reason, "method", req.Method, "path", redact.Path(req.Path), "remote", req.Remote,
			"error", err, "suppressed", before)
	}
	s.reply.metrics.peers.WithLabelValues(refused.String()).Inc()
	return resp
}

// lookUpForNewOwner returns the cached copy of an object for the edge that owns its key now. It must be
// fresh, and if it is still arriving, come from an origin. Objects in slices are excluded, since some
// slices might have to be fetched. Body is the key under which the body counts as relayed.
func (s *peerServer) lookUpForNewOwner(cq cache.Query, body string) (*cache.Object, bool) {
	o, ok := s.cache.Lookup(cq)
	if !ok {
		return nil, false
	}
	if o.Filling() && s.peers.IsRelaying(body) || o.Header().Has(request.SlicesField) {
		o.Release()
		return nil, false
	}
	return o, true
}

// serveNewOwner answers the edge that has become the owner of a key, from the cache only.
func (s *peerServer) serveNewOwner(ctx context.Context, req *web.Request, q *parsedRequest) (*web.Response, error) {
	if s.live.EvictIfPeerAhead(&q.Target) {
		return s.refuseNotStored(), nil
	}
	o, ok := s.lookUpForNewOwner(q.CacheQuery(), q.Key)
	if !ok {
		return s.refuseNotStored(), nil
	}
	return s.respond(ctx, req, q, o, request.LookupOutcome(o), request.FromNone)
}

// refuseNotStored answers a new owner if nothing suitable is cached.
func (s *peerServer) refuseNotStored() *web.Response {
	resp := web.ErrorResponse(errNotStored)
	resp.Header.Add(request.NodeField, s.node)
	resp.Header.Add(request.RefusedField, request.ReasonNotStored)
	return resp
}

// mustShed reports whether a peer's request for a segment is left to the second owner. Here says that the
// object is cached or being fetched. An init segment is too small to be worth a second fetch from the origin.
func (s *peerServer) mustShed(req *web.Request, class cache.Class, here bool) bool {
	if class != cache.Segment || req.Header.Has(request.InsistField) {
		return false
	}
	if req.Header.Has(request.ResumeField) { // the rest of a body is requested from one owner only
		return false
	}
	level := s.shedder.Level.Load()
	if here {
		return level >= peers.ShedCachedLevel
	}
	// The edges that have heard of a drain ask the second owner already, which would fetch the object too.
	isLeaving := s.cluster.Draining() && !peers.AsksRelay(req)
	return level >= peers.ShedUncachedLevel || isLeaving
}

// isCached reports whether an object is cached or being fetched.
func (s *peerServer) isCached(q cache.Query) bool {
	o, ok := s.cache.Lookup(q)
	if ok {
		o.Release()
	}
	return ok
}

// refuseOverloaded refuses a peer's request because of overload or a drain.
func (s *peerServer) refuseOverloaded() *web.Response {
	resp := web.ErrorResponse(&web.Error{Status: http.StatusServiceUnavailable, Reason: request.ReasonBusy, Err: peers.ErrOverloaded})
	resp.Header.Add(request.NodeField, s.node)
	resp.Header.Add(request.RefusedField, request.ReasonBusy)
	s.peers.CountShed()
	return resp
}

// serveAfterPurges calls h for a peer's request, unless the peer knows of purges that are not applied
// here yet: then it refuses.
func (s *peerServer) serveAfterPurges(ctx context.Context, req *web.Request, h func(context.Context, *web.Request) (*web.Response, error)) (*web.Response, error) {
	said := req.Header.Get(request.PurgesField)
	if said == "" {
		return h(ctx, req)
	}
	heard, err := strconv.ParseUint(said, 16, 64)
	if err != nil || s.ledger == nil || !s.ledger.Applied(heard) {
		s.reply.metrics.peers.WithLabelValues(refused.String()).Inc()
		return web.NewResponse(http.StatusServiceUnavailable, nil, request.NodeField, s.node, request.RefusedField, peers.ReasonPurges), nil
	}
	return h(ctx, req)
}

// serveLedger handles a peer's purges.
func (s *peerServer) serveLedger(ctx context.Context, req *web.Request) (*web.Response, error) {
	if s.ledger == nil || req.Path != peers.LedgerPath {
		return s.refuse(req, request.ErrMethod), nil
	}
	resp, err := s.ledger.Exchange(ctx, req)
	if err != nil {
		return s.refuse(req, err), nil
	}
	resp.Header.Add(request.NodeField, s.node)
	return resp, nil
}

// serveSlice answers a peer's request for a slice, or for the rest of one. The request names the
// version, so that the object itself is not looked at.
func (s *peerServer) serveSlice(ctx context.Context, req *web.Request, r *request.Target) (*web.Response, error) {
	whole, total, ok := web.ParseContentRange(req.Header.Get(request.SliceField))
	p := request.ByteRange{ETag: req.Header.Get("If-Range"), First: whole.First, Last: whole.Last, Total: total}
	want, wanted := web.ParseRange(req.Header.Get("Range"))
	if !ok || total < 0 || p.Length() > slicing.MaxSlice || len(p.ETag) < 2 || p.ETag[0] != '"' || !wanted || len(want) != 1 ||
		want[0].First < p.First || want[0].Last < want[0].First || want[0].Last > p.Last {
		return s.refuse(req, request.BadDirective(errors.New("the request for a slice is invalid"))), nil
	}
	of := s.slices.Object(r, p.ETag, total)
	of.Target.ByPeer = !peers.AsksRelay(req) // so that an owner fetches it from the shield or the origins
	cq, fetch := s.slices.Slice(of, p)
	if resp := s.peers.RefuseRelay(ctx, req, fetch.Key); resp != nil {
		return resp, nil
	}
	refusal, done := s.peers.Admit(req, fetch.OwnerKey())
	if refusal != nil {
		return refusal, nil
	}
	defer done()
	if !req.Header.Has(request.KeptField) && (s.mustShed(req, cache.Segment, true) || s.mustShed(req, cache.Segment, false) && !s.isCached(cq)) {
		return s.refuseOverloaded(), nil
	}
	o, how, err := s.getSlice(ctx, req, cq, fetch)
	if err != nil {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if err == errNotStored {
			return s.refuseNotStored(), nil
		}
		if request.IsRangeUnavailable(err) {
			s.slices.Outdated(of, err)
		}
		return s.fail(err), nil
	}
	body := o.Response(time.Now()).Body
	o.Release()
	s.reply.metrics.peers.WithLabelValues(how.String()).Inc()
	return web.NewResponse(http.StatusPartialContent, web.Section(body, want[0].First-p.First, want[0].Last-want[0].First+1),
		"ETag", p.ETag, "Content-Range", web.ContentRange(want[0].First, want[0].Last, total), "Cache-Control", "no-store",
		request.NodeField, s.node), nil
}

// getSlice returns a slice for a peer, or errNotStored if the peer only wants a cached one.
func (s *peerServer) getSlice(ctx context.Context, req *web.Request, cq cache.Query, r *request.Request) (*cache.Object, cache.Outcome, error) {
	if !req.Header.Has(request.KeptField) {
		return s.cache.Get(ctx, cq, s.slices.Fill(r))
	}
	o, ok := s.lookUpForNewOwner(cq, r.Key)
	if !ok {
		return nil, cache.Miss, errNotStored
	}
	return o, request.LookupOutcome(o), nil
}

// serveLatestPlaylist answers a peer with the latest version of a playlist that viewers have seen here.
// It sends no requests, so that edges cannot wait for each other.
func (s *peerServer) serveLatestPlaylist(ctx context.Context, req *web.Request, q *parsedRequest) (*web.Response, error) {
	resp := s.live.NewestCopy(&q.Target)
	if resp == nil {
		resp = web.ErrorResponse(&web.Error{Status: http.StatusNotFound, Reason: request.ReasonNotStored, Err: errNotStored})
		resp.Header.Add(request.RefusedField, request.ReasonNotStored)
	} else {
		var err error
		if resp, err = s.reply.present(ctx, req, &q.Target, resp, recipient{peer: true}); err != nil {
			return nil, err
		}
	}
	resp.Header.Add(request.NodeField, s.node)
	s.live.SetMark(&resp.Header, &q.Target)
	return resp, nil
}

// serveVitals answers a peer's health check, with this edge's vitals if the peer wants them.
func (s *peerServer) serveVitals(req *web.Request) *web.Response {
	resp := web.NewResponse(http.StatusNoContent, nil, request.NodeField, s.node)
	if s.vitals != nil && req.Query == peers.VitalsQuery {
		resp.Header.Set(peers.VitalsField, s.vitals())
	}
	return resp
}
