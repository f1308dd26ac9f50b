package scale

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"time"

	"weir/bench"
	"weir/edge"
	"weir/internal/base/backoff"
	"weir/internal/base/cowmap"
	"weir/internal/base/loop"
	"weir/internal/protocol/directory"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/origin/fleet"
	"weir/origin/profiles"
)

// Variants have small segments, which stand for those of their bit rates.
const (
	source          = "mute"
	segmentUnits    = 5
	segmentDuration = segmentUnits * bench.Unit

	// Each variant's segments are so many times as large as the next one's. All have one height, and edges take variants
	// whose bit rates are within a fifth for one rung of the ladder.
	rungGrowth = 1.3
)

// pairName is that of the first two origins in the fleet, if they are a pair.
const pairName = "pair"

func channelName(n int) string { return fmt.Sprintf("ch%d", n+1) }
func channelPath(n int) string { return "/live/" + channelName(n) + "/index.m3u8" }

// An originNode is an origin of a fleet, assembled as in node, on its machine.
type originNode struct {
	*machine
	origin          *origin.Origin
	peer            *originNode // nil: it is in no pair
	fleet           *fleet.Fleet
	viewers, ingest web.Handler
}

// placed is what the fleet needs of an origin.
type placed struct {
	origin.Moves
	*origin.Origin
}

// Defer implements [fleet.Origin]. No channel of a simulation is on demand.
func (placed) Defer(string, uint64) bool { return false }

// Idle implements [fleet.Origin]. The channels of a simulation never end.
func (placed) Idle(string) bool { return false }

// startOrigins starts a fleet whose database is in memory, and a publisher for each channel.
func (w *world) startOrigins() (err error) {
	if err := w.sizeSegments(); err != nil {
		return err
	}
	if w.database.records, err = records.Open(records.Options{}); err != nil {
		return err
	}
	w.run(w.ctx, func(ctx context.Context) error { <-ctx.Done(); return w.database.records.Close() })
	for i := range w.Origins {
		w.origins = append(w.origins, &originNode{machine: w.newMachine(fmt.Sprintf("o%d", i+1), i%w.Zones)})
	}
	if w.Pair {
		w.origins[0].peer, w.origins[1].peer = w.origins[1], w.origins[0]
	}
	for _, n := range w.origins {
		if err := n.assemble(); err != nil {
			return err
		}
	}
	for _, n := range w.origins {
		w.run(n.ctx, func(ctx context.Context) error { defer n.origin.Close(); return n.origin.Run(ctx) })
		w.run(n.ctx, n.fleet.Run)
	}
	for c := range w.Channels {
		w.startPublisher(c)
	}
	return nil
}

// sizeSegments finds the padding of each variant's segments, and what their bytes stand for.
func (w *world) sizeSegments() error {
	s, err := bench.NewSource(source)
	if err != nil {
		return err
	}
	const emptyBox = 8
	frames := len(s.MP4(0, segmentUnits))
	for i := range w.ladder {
		size := int(float64(frames+emptyBox) * math.Pow(rungGrowth, float64(len(w.ladder)-1-i)))
		w.padding = append(w.padding, size-frames)
		w.record.scales = append(w.record.scales, w.segmentBytes(i, false)/float64(size))
	}
	return nil
}

func (n *originNode) assemble() error {
	w := n.w
	options, self := origin.Options{OpenIngest: true, Log: n.log()}, fleet.Node{Channels: w.Channels}
	if n.peer != nil {
		options.Peer, self.Pair = &origin.Peer{Client: n.dialPeer()}, pairName
	}
	o, err := origin.New(options)
	if err != nil {
		return err
	}
	n.origin = o
	n.fleet = fleet.New(fleet.Options{Name: n.name, Address: n.name, ID: func() string { return "simulated" },
		Records: w.database.records, Leases: &w.database,
		Self:   func() fleet.Node { return self },
		Added:  func() cowmap.Map[fleet.Want] { return cowmap.Map[fleet.Want]{} },
		Origin: placed{o.Moves(), o}, Dial: n.dial, Log: n.log()})
	n.ingest = n.fleet.Router().Publishers(o.Ingest(), o.BeforeBody, func(channel string) *fleet.Want {
		return &fleet.Want{Pushed: true, Pair: w.Pair && channel == channelName(0)}
	})
	n.viewers = n.fleet.Router().Viewers(o.Viewers())
	if w.Subscribers {
		if err := n.serveSubscribers(); err != nil {
			return err
		}
	}
	n.viewers = directory.NewServer(n.fleet.Directory).Before(n.viewers)
	return nil
}

// serveSubscribers adds the catalogue and the store of profiles to what the origin serves.
func (n *originNode) serveSubscribers() error {
	w := n.w
	c, err := w.newCatalog()
	if err != nil {
		return err
	}
	w.run(n.ctx, func(ctx context.Context) error { defer c.Close(); return c.Run(ctx) })
	connections := make(chan struct{}, profileConnections)
	store := profiles.New(profiles.Options{
		Subscribers: registry{w.keys.Credential()},
		Database:    table{n.machine, connections, &w.database.profiles},
		Activity: profiles.ActivityOptions{
			Database: table{n.machine, connections, &w.database.activity},
			Keeps:    func() bool { return true },
			Listing:  lastPlaybacks{n.machine},
		},
		Log: n.log(),
	})
	w.run(n.ctx, store.Run)
	n.viewers = store.Before(c.Viewers(w.markingChunks(n.viewers)))
	return nil
}

func (n *originNode) log() *slog.Logger { return n.logAs("an origin") }

// dialPeer returns the client by which an origin reaches the other one of its pair, which may not be assembled yet.
func (n *originNode) dialPeer() web.Handler {
	handler := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		return n.peer.origin.PeerHandler().Serve(ctx, req)
	})
	return &wire{from: n.machine, to: n.peer.machine, handler: handler, count: func(req *web.Request, _ *web.Response, _ float64) {
		if strings.Contains(req.Path, "/update/") {
			n.w.record.add(Updates, 1)
		}
	}}
}

func (w *world) originNamed(name string) *originNode {
	return w.origins[slices.IndexFunc(w.origins, func(n *originNode) bool { return n.name == name })]
}

// dial returns the client by which an origin passes requests on to another.
func (n *originNode) dial(name string) web.Handler {
	to := n.w.originNamed(name)
	return &wire{from: n.machine, to: to.machine, handler: to.fleet.Handler(), count: func(*web.Request, *web.Response, float64) {}}
}

// startPublisher has a channel pushed. The encoder of the match pushes to both origins of a pair. Any other pushes to the
// first origin that is alive, counted from the channel's number, or from the first origin after the pair.
func (w *world) startPublisher(channel int) {
	first := channel
	if w.Pair && channel == 0 {
		for _, n := range w.origins[:2] {
			w.run(n.ctx, func(ctx context.Context) error { return w.publish(ctx, channel, []*originNode{n}) })
		}
		return
	}
	if w.Pair {
		first++
	}
	first %= len(w.origins)
	to := slices.Concat(w.origins[first:], w.origins[:first])
	w.run(w.ctx, func(ctx context.Context) error { return w.publish(ctx, channel, to) })
}

// publish pushes a channel to the first of some origins that is alive. As with FFmpeg, a segment whose upload fails is lost.
func (w *world) publish(ctx context.Context, channel int, to []*originNode) error {
	ingest := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		i := slices.IndexFunc(to, func(n *originNode) bool { return n.ctx.Err() == nil })
		if i < 0 {
			return nil, errRefused
		}
		if isSegment(req.Path) {
			work := cpuPerIngestByte * w.bytesOf(req.Path)
			w.post(func() { to[i].charge(work) })
		}
		return to[i].ingest.Serve(ctx, req)
	})
	var rungs []bench.Rung
	for _, v := range w.ladder {
		rungs = append(rungs, bench.Rung{Path: v.name, Source: source})
	}
	feed, err := bench.NewFeed(bench.FeedOptions{Ingest: ingest, Channel: channelName(channel), Units: segmentUnits, Rungs: rungs, Free: w.padding})
	if err != nil {
		return err
	}
	backoff.Sleep(ctx, segmentDuration*time.Duration(channel)/time.Duration(w.Channels))
	hasInits := false
	for range loop.Every(ctx, segmentDuration) {
		upload, cancel := context.WithTimeout(ctx, segmentDuration-tick)
		if !hasInits { // a feed would not repeat them
			hasInits = feed.Inits(upload) == nil
		}
		if err := feed.Step(upload); err != nil && ctx.Err() == nil {
			first, _, _ := strings.Cut(err.Error(), "\n")
			w.post(func() { w.record.explain("a publisher's upload fails", first, 1) })
		}
		cancel()
	}
	return nil
}

// leader returns the origin of the pair that leads the match; nil: none does.
func (w *world) leader() *originNode {
	for _, n := range w.origins {
		if n.peer == nil || n.lost() {
			continue
		}
		if s, err := n.origin.Stream(channelName(0)); err == nil && s.Role == "leader" {
			return n
		}
	}
	return nil
}

// isPaired reports whether the match has a leader, and both origins of its pair have the same.
func (w *world) isPaired() bool {
	n := w.leader()
	return n != nil && n.origin.PeerStatus().State == origin.PeerInSync && n.peer.origin.PeerStatus().State == origin.PeerInSync
}

// originOf returns the machine that publishes a channel, or the first origin if none does. Of a pair it is the leader.
func (w *world) originOf(channel int) *machine {
	if n := w.leader(); n != nil && channel == 0 {
		return n.machine
	}
	for _, n := range w.origins {
		if d := n.fleet.Directory(); !n.lost() && d != nil && slices.Contains(d.Channels.Get(channelName(channel)).Origins, n.name) {
			return n.machine
		}
	}
	return w.origins[0].machine
}

// dialOrigins returns the origins of an edge's config.
func (e *edgeNode) dialOrigins() (origins []edge.Origin) {
	for _, n := range e.w.origins {
		origins = append(origins, edge.Origin{Name: n.name, Handler: &wire{from: e.machine, to: n.machine, handler: n.viewers,
			count: func(req *web.Request, resp *web.Response, bytes float64) {
				e.w.record.fromOrigin(e.machine, req, resp, bytes)
			}}})
	}
	return origins
}
