package origin

import (
	"context"
	"iter"
	"maps"
	"net/http"
	"slices"
	"time"

	"weir/internal/protocol/progressive"
	"weir/internal/storage/seglog"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/internal/input/ingest"
	"weir/origin/internal/redundancy/failover"
	"weir/origin/internal/redundancy/pair"
	"weir/origin/internal/redundancy/replica"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
	"weir/origin/internal/storage/recording"
)

// Peer is the other origin of a pair. Both publish the same.
type Peer struct {
	// Client sends a request to the other origin's [Origin.PeerHandler], and streams both bodies. It reads
	// no request's body after it has returned.
	Client web.Handler
	// Shared are further collections that the origins keep the same.
	Shared []Shared
}

// What operators see of a pair of origins and of a channel's encoders.
type (
	Shared      = pair.Shared
	PeerStatus  = pair.Status
	PeerState   = pair.State
	EncoderInfo = failover.Info
)

// The values of [PeerState].
const (
	PeerOff        = pair.Off
	PeerStarting   = pair.Starting
	PeerAway       = pair.Away
	PeerCatchingUp = pair.CatchingUp
	PeerInSync     = pair.InSync
)

// linkOptions returns those of the link to a peer.
func (o *Origin) linkOptions(peer Peer) pair.Options {
	shared := append([]Shared{o.env.Preambles}, peer.Shared...)
	if o.assets != nil {
		if m := o.assets.Mirror(); m != nil {
			shared = append(shared, m)
		}
		shared = append(shared, o.assets.Shared()) // after the records, which say what it lacks
	}
	return pair.Options{Origin: linked{o}, Client: peer.Client, Shared: shared, Owners: o.owners, Slab: o.env.Slab, Metrics: o.pairMetrics, Log: o.opts.Log}
}

// startPaired gives a new origin its link to the peer, and the restored channels their roles.
func (o *Origin) startPaired(peer Peer) {
	o.link.Store(pair.New(o.linkOptions(peer)))
	for _, c := range *o.channels.Load() {
		c.mu.Lock()
		o.assignRole(c, time.Now())
		c.mu.Unlock()
	}
	close(o.paired)
}

// Pair makes a lone origin one of a pair, also while it runs. It stays ready and leads its channels, whose encoders and
// viewers notice nothing. An origin keeps its first Peer for life, so after [Origin.Unpair] that one's Client has to
// reach the next peer.
func (o *Origin) Pair(peer Peer) {
	if o.assets != nil {
		o.assets.SetPaired(true)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if link := o.link.Load(); link != nil {
		link.Resume()
		return
	}
	opts := o.linkOptions(peer)
	opts.WasAlone = true
	link := pair.New(opts)
	for _, c := range *o.channels.Load() {
		c.mu.Lock()
		if c.switcher == nil {
			c.beginSwitching(recording.Air{}, true, time.Now())
		}
		c.assigned.Store(replica.NewLeader(c.switcher, o.roleOptions(c, link)))
		c.mu.Unlock()
	}
	o.link.Store(link)
	close(o.paired)
}

// Unpair has an origin of a pair go on alone. It takes over all channels as if its peer had failed, but misses no peer.
func (o *Origin) Unpair() {
	if link := o.link.Load(); link != nil {
		link.Suspend()
	}
	if o.assets != nil {
		o.assets.SetPaired(false)
	}
}

// runLink runs the link from when there is one, until ctx is done.
func (o *Origin) runLink(ctx context.Context) {
	select {
	case <-o.paired:
		o.link.Load().Run(ctx)
	case <-ctx.Done():
	}
}

// assignRole makes a channel that is not in use yet a follower. The caller holds its lock.
func (reg *registry) assignRole(c *channel, now time.Time) {
	if c.switcher == nil {
		c.beginSwitching(recording.Air{}, false, now)
	}
	c.assigned.Store(replica.New(c.switcher, reg.roleOptions(c, reg.link.Load())))
}

func (reg *registry) roleOptions(c *channel, link *pair.Link) replica.Options {
	return replica.Options{
		Link: link, Lock: c.mu, Adopted: c.by == byPeer, Memory: reg.opts.Memory, Disk: reg.storeStatus, SetState: c.setState, AddRange: c.addRange,
		Load: func(at seglog.Ref) (*spool.Buffer, error) { return recording.Load(reg.env.Slab, channelLog{c}, at) },
	}
}

// PeerHandler responds to the other origin. It checks no access: its listener does.
func (o *Origin) PeerHandler() web.Handler {
	if link := o.link.Load(); link != nil {
		return link
	}
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if link := o.link.Load(); link != nil {
			return link.Serve(ctx, req)
		}
		return nil, response.Errorf(http.StatusNotFound, "no_peer", "this origin has no peer")
	})
}

// PeerStatus returns how the origin stands with its peer.
func (o *Origin) PeerStatus() PeerStatus {
	link := o.link.Load()
	if !link.Active() {
		return PeerStatus{State: PeerOff, Ready: true}
	}
	s := link.Status()
	if o.assets != nil {
		s.Warnings = slices.Concat(s.Warnings, o.assets.Warnings())
	}
	return s
}

// linked is the origin as a [pair.Link] sees it.
type linked struct{ o *Origin }

// byPeer is the publisher of a channel that the other origin has created.
const byPeer = "the other origin"

// Channels implements [pair.Origin].
func (e linked) Channels() iter.Seq2[string, pair.Channel] {
	return func(yield func(string, pair.Channel) bool) {
		for name, c := range *e.o.channels.Load() {
			if !yield(name, c.role().Channel()) {
				return
			}
		}
	}
}

// Channel implements [pair.Origin].
func (e linked) Channel(name string) pair.Channel {
	if c := e.o.channel(name); c != nil {
		return c.role().Channel()
	}
	return nil
}

// Adopt implements [pair.Origin]. The peer has checked the publisher, and has taken in whether the name is closed.
func (e linked) Adopt(name string) (pair.Channel, error) {
	e.o.mu.Lock()
	e.o.forgetEnded(name)
	e.o.mu.Unlock()
	c, err := e.o.create(ingest.Target{Channel: name, Publisher: byPeer, Encoder: true})
	if err != nil {
		return nil, err
	}
	return c.role().Channel(), nil
}

// Gone implements [pair.Origin].
func (e linked) Gone() iter.Seq2[string, pair.Standing] {
	e.o.mu.Lock()
	defer e.o.mu.Unlock()
	return maps.All(maps.Clone(e.o.gone))
}

// Bury implements [pair.Origin].
func (e linked) Bury(name string, s *pair.Standing) {
	reg := e.o.registry
	reg.mu.Lock()
	defer reg.mu.Unlock()
	if !s.StateAt.After(reg.gone[name].StateAt) || reg.channel(name) != nil {
		return
	}
	state := ingest.ParseState(s.State)
	reg.rememberGone(name, state, *s)
	if state == StateEnded {
		reg.rememberEnded(name, s.StateAt)
	} else {
		reg.forgetEnded(name)
	}
}

// View implements [pair.Origin].
func (e linked) View(ctx context.Context, req *web.Request) (*web.Response, error) {
	if err := e.o.link.Load().Await(ctx); err != nil {
		return nil, err
	}
	compares := req.Method == http.MethodHead && isSpanFile(req.Path)
	if progressive.IsOptional(req.Path) && !compares { // the peer would hold all of it in memory, and edges have another way
		return response.Status(http.StatusNotFound, "no_such_file", "each origin makes this file itself", response.Soon), nil
	}
	_, resp, err := e.o.answerAlone(ctx, req, true)
	return resp, err
}

// Disk implements [pair.Origin].
func (e linked) Disk() recording.State {
	state := e.o.StoreStatus().State
	if state > recording.StateOK {
		e.o.diskFailed.Store(new(time.Now()))
	}
	return state
}

// LackedRoom implements [pair.Origin].
func (e linked) LackedRoom() time.Duration {
	if e.o.store == nil {
		return 0
	}
	return e.o.store.LackedRoom()
}

// Starts implements [pair.Origin].
func (e linked) Starts() dvr.Starts { return e.o.ownStarts() }

// Full implements [pair.Origin].
func (e linked) Full() bool { return len(*e.o.channels.Load()) >= e.o.opts.MaxChannels }

// HasRoom implements [pair.Origin].
func (e linked) HasRoom(channel string, bytes int64) bool {
	memory := ingested(e)
	if memory.Admit(channel) != nil {
		return false
	}
	return e.o.makeRoom(bytes) || bytes <= e.o.opts.Memory/8 && memory.Grow(channel) == nil
}
