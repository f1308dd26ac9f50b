// Package peers asks the edge that owns a key, so that the origins get one request for each object and
// not one from each edge.
//
// An edge sends one object to at most 16 others. It refers further edges to those, which relay the object
// while it arrives.
//
// It promises that edges never wait for each other in a circle. An edge that is asked as the owner asks only
// the shield, if there is one, and the origins, but no edge of its own zone. An edge that is asked as a
// relay waits only for edges that are nearer to the owner.
//
// While an edge waits for an owner, it checks every second that the owner is alive. So it leaves a dead
// one within two seconds, and does not blame a live one for a slow origin. It checks in the same way
// when a body with a strong ETag has brought no byte for a second, and then gets the rest elsewhere.
//
// An edge that has just become the owner asks the former one for its copy. An overloaded owner refuses
// media to its peers, which then ask the second owner. So does one that drains, for media that it lacks.
//
// For a minute after a change (or cluster.ramp, if longer), a new owner first asks the former owner for a
// copy. This does not cover blocking playlist requests, or objects that are only on disk.
//
// An edge skips a failed edge for 1 s, then 2 s, up to 30 s. It does not wait for gossip, which takes 7 s
// or more. If no owner answers it asks the origin, within fetch.fallback. An object's owner and next owner
// are exempt. A request beyond the allowance waits for up to half a second, then gets 503 with Retry-After.
package peers

import (
	"context"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/cache"
	"weir/edge/internal/exchange"
	"weir/edge/internal/request"
	"weir/internal/base/faultlog"
	"weir/internal/transport/web"
)

// A Peer is another edge, to which requests can be sent.
type Peer = interface {
	web.Handler
	Name() string
}

// A Ring maps each key to the edge of a zone that fetches it, by consistent hashing. Package
// edge/cluster implements it.
type Ring interface {
	// Owner returns the live edge that fetches key for its whole zone. Requests to it are signed by this
	// edge. Self, or a nil peer, means this edge.
	Owner(key string) (peer Peer, self bool)
	// Second returns the live edge that owns key after the first owner, or self; neither if there is
	// none.
	Second(key string) (peer Peer, self bool)
}

// Peers are the other edges of the cluster, and the Ring of this edge's zone. Package edge/cluster
// implements it. If they have a method ShieldedZones() int, an owner keeps room for that many other zones
// among the edges to which it sends an object.
type Peers interface {
	Ring
	// Failed reports that the named peer could not be reached, so that Owner skips it for a while.
	Failed(name string)
	// Former returns the live edge that owned key before this edge did, if that changed recently; nil:
	// there is none. Requests to it are signed by this edge.
	Former(key string) Peer
	// Heir reports whether this edge owns key, or will own it if the owner fails, regardless of calls of
	// Failed.
	Heir(key string) bool
	// Draining reports whether this edge has given up its keys, which other edges may not know yet.
	Draining() bool
	// Alive returns the number of live edges, including this one.
	Alive() int
	// Named returns the live edge with that name; nil if there is none, or it is this edge.
	Named(name string) Peer
	// Verify returns an error unless a member of the cluster has signed req.
	Verify(req *web.Request) error
}

// Options configures a [Stage].
type Options struct {
	Node       string
	Cluster    Peers  // nil: this edge has no peers
	Shield     Ring   // the zone that is asked before the origins; nil: none
	Ledger     Ledger // nil: purges apply to this edge only
	Loop       request.Loop
	Timeouts   request.Timeouts
	HopTimeout time.Duration // how long a peer may go without answering health checks while a request to it is pending
	Fallback   int           // requests a second that the whole cluster may send to origins because owners are unreachable
	QueryAll   bool          // errors of origins are passed on like other responses

	Next interface { // the next stage, which asks the origins
		request.Fetcher
		TryEach(ctx context.Context, req *web.Request, use func(*web.Response) (done bool, cut error)) error
		Candidates(r *request.Request, asked, lags bool) []request.Candidate
		FetchFrom(ctx context.Context, c request.Candidate, r *request.Request) (*web.Response, error)
	}

	Sender     *exchange.Sender
	Log        *slog.Logger
	Registerer prometheus.Registerer // nil: metrics are kept but not registered
}

// Stage is the stage of the chain that asks the edge which owns a key, if that is another one.
type Stage struct {
	opts          Options
	relays        relayedBodies
	fanout        fanout
	waits         waits
	fallback      fallbackLimiter
	shieldBreaker breaker // of the shield
	formerBackoff peerBackoff
	quiet         faultlog.Log
	metrics       *peerMetrics
}

func New(o Options) *Stage {
	p := &Stage{opts: o}
	p.metrics = newPeerMetrics(o.Registerer, p.fanout.most)
	return p
}

// Owns reports whether this edge fetches key itself. Such a fetch waits for no peer of the zone, so that
// the peers may wait for it.
func (p *Stage) Owns(key string) bool {
	if p.opts.Cluster == nil {
		return true
	}
	peer, self := p.opts.Cluster.Owner(key)
	return self || peer == nil
}

// Fetch implements [request.Fetcher]. It asks the owner of the key, then the edge that owned it before,
// then the shield, and then the next stage.
func (p *Stage) Fetch(ctx context.Context, r *request.Request, prior *cache.Object) (request.Answer, error) {
	a, err := p.fetch(ctx, r, prior)
	if a.Response != nil {
		if a.Source != request.FromOrigin { // only edges are trusted to set these fields
			a.Progress = progressOf(a.Response)
		}
		p.clean(a.Response)
	}
	return a, err
}

func (p *Stage) fetch(ctx context.Context, r *request.Request, prior *cache.Object) (request.Answer, error) {
	req := p.request(r, prior)
	if !r.NoPeer {
		if resp, err := r.DiscardMismatch(p.askOwners(ctx, p.opts.Cluster, r, req)); resp != nil || err != nil {
			return request.Answer{Response: resp, Source: request.FromPeer}, err
		}
		if r.Range == nil && p.Owns(r.OwnerKey()) {
			return request.Answer{}, request.ErrBecameOwner
		}
	}
	if resp := p.askFormer(ctx, r, req, prior); resp != nil {
		return request.Answer{Response: resp, Source: request.FromFormerOwner}, nil
	}
	if !r.ShieldLags {
		if resp, err := r.DiscardMismatch(p.askShield(ctx, r, req)); resp != nil || err != nil {
			return request.Answer{Response: resp, Source: request.FromShield}, err
		}
	}
	if err := p.mayFallBack(ctx, r); err != nil {
		return request.Answer{Source: request.FromOrigin}, err
	}
	a, err := p.opts.Next.Fetch(ctx, r, prior)
	a.Response = p.resumable(a.Response, r, req)
	return a, err
}

// request returns r as it is sent to another edge.
func (p *Stage) request(r *request.Request, prior *cache.Object) *web.Request {
	req := r.Upstream(prior, p.opts.Loop.Add(""))
	if r.Range != nil {
		req.Header.Set(request.SliceField, r.Range.ContentRange())
	}
	if r.Listed {
		req.Header.Set(request.ListedField, "1")
	}
	if r.Blocking && (r.Class == cache.Segment || r.Class == cache.Init) {
		req.Header.Set(request.HintedField, "1")
	}
	if r.Mark != "" {
		req.Header.Set(request.MarkField, r.Mark)
		req.Header.Set(request.NodeField, p.opts.Node)
	}
	return req
}

// progressOf reads the header fields in which a peer reports its progress with a playlist.
func progressOf(resp *web.Response) request.Progress {
	return request.Progress{Mark: resp.Get(request.MarkField), Node: resp.Get(request.NodeField), Behind: resp.Get(request.BehindField) != ""}
}

// clean removes the header fields that are for edges only, and those that can only be meant for one
// viewer, since many share the response.
func (p *Stage) clean(resp *web.Response) {
	names := [...]string{request.NodeField, request.RefusedField, request.PurgesField, request.SlicesField, request.MarkField, request.BehindField, request.SteerableField, "Set-Cookie"}
	for _, name := range names {
		if name == "Set-Cookie" && p.opts.QueryAll {
			continue // the response may be shared by all who send the same request
		}
		if resp.Get(name) != "" {
			resp.Header.Set(name, "")
		}
	}
}

// Newer asks the origins in turn for a newer version of a playlist, after r got one that is older than
// what viewers have seen already, until use accepts a response. Asked says that r was answered by an
// origin, lags that a peer reported all its upstreams to be behind.
func (p *Stage) Newer(ctx context.Context, r *request.Request, asked, lags bool, use func(*web.Response) (done bool)) error {
	all := p.opts.Next.Candidates(r, asked, lags)
	if len(all) == 0 {
		return nil
	}
	if !asked {
		if err := p.mayFallBack(ctx, r); err != nil {
			return context.Cause(ctx)
		}
	}
	for _, c := range all {
		resp, err := p.opts.Next.FetchFrom(ctx, c, r)
		if err != nil {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			continue
		}
		resp = p.resumable(resp, r, p.request(r, nil))
		p.clean(resp)
		if use(resp) {
			break
		}
	}
	return nil
}

// Shown asks the named edge for its latest copy of a playlist. That edge answers from memory and sends
// no requests, since it may be waiting for this edge. Nil: it has no copy, or is unreachable.
func (p *Stage) Shown(ctx context.Context, by, path, query string, header *web.Header) (*web.Response, error) {
	if p.opts.Cluster == nil {
		return nil, nil
	}
	peer := p.opts.Cluster.Named(by)
	if peer == nil {
		return nil, nil
	}
	req := &web.Request{Method: "GET", Path: path, Query: query, Header: header.Clone()}
	req.Header.Set(request.ShownField, "1")
	req = p.withPurgeVersion(req)
	pctx, cancel := context.WithCancelCause(ctx)
	resp, err := p.opts.Sender.Send(pctx, cancel, peer, "peer", req, p.opts.HopTimeout)
	if err != nil {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		return nil, nil
	}
	if resp.Status != 200 || resp.Body == nil || resp.Get(request.NodeField) == "" || resp.Get(request.RefusedField) != "" {
		resp.Close()
		return nil, nil
	}
	p.clean(resp)
	return resp, nil
}
