package scale

import (
	"context"
	"fmt"
	"slices"
	"time"

	"weir/bench"
	"weir/edge"
	"weir/internal/base/backoff"
	"weir/internal/base/cowmap"
	"weir/internal/base/loop"
	"weir/internal/protocol/directory"
	"weir/internal/storage/records"
	"weir/internal/storage/records/recordstest"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/origin/fleet"
)

// Variants have small segments, which stand for those of their bit rates.
const (
	source          = "mute"
	segmentUnits    = 5
	segmentDuration = segmentUnits * bench.Unit

	// Each variant's segments have so many bytes more than the next one's. Edges take variants that look alike for
	// backups, and do not steer a playlist that has those.
	stagger = 64
)

func channelName(n int) string { return fmt.Sprintf("ch%d", n+1) }
func channelPath(n int) string { return "/live/" + channelName(n) + "/index.m3u8" }

// An originNode is an origin of a fleet, assembled as in node, on its machine.
type originNode struct {
	*machine
	fleet           *fleet.Fleet
	viewers, ingest web.Handler
}

// placed is what the fleet needs of an origin.
type placed struct {
	origin.Moves
	*origin.Origin
}

// Idle implements [fleet.Origin]. The channels of a simulation never end.
func (placed) Idle(string) bool { return false }

// startOrigins starts a fleet whose database is in memory, and a publisher for each channel.
func (w *world) startOrigins() error {
	s, err := bench.NewSource(source)
	if err != nil {
		return err
	}
	for i, v := range w.ladder {
		size := len(s.MP4(0, segmentUnits)) + stagger*(len(w.ladder)-1-i)
		w.record.scales = append(w.record.scales, v.bitrate/8*segmentDuration.Seconds()/float64(size))
	}
	db, err := records.Open(records.Options{})
	if err != nil {
		return err
	}
	w.run(w.ctx, func(ctx context.Context) error { <-ctx.Done(); return db.Close() })
	leases := &recordstest.MemoryLeases{}
	for i := range w.Origins {
		n := &originNode{machine: w.newMachine(fmt.Sprintf("o%d", i+1), i%w.Zones)}
		o, err := origin.New(origin.Options{OpenIngest: true})
		if err != nil {
			return err
		}
		w.run(n.ctx, func(ctx context.Context) error { defer o.Close(); return o.Run(ctx) })
		n.fleet = fleet.New(fleet.Options{Name: n.name, Address: n.name, ID: func() string { return "simulated" }, Records: db, Leases: leases,
			Self:   func() fleet.Node { return fleet.Node{Channels: w.Channels} },
			Added:  func() cowmap.Map[fleet.Want] { return cowmap.Map[fleet.Want]{} },
			Origin: placed{o.Moves(), o}, Dial: n.dial})
		n.viewers = directory.NewServer(n.fleet.Directory).Before(n.fleet.Router().Viewers(o.Viewers()))
		n.ingest = n.fleet.Router().Publishers(o.Ingest(), o.BeforeBody, func(string) *fleet.Want { return &fleet.Want{Pushed: true} })
		w.origins = append(w.origins, n)
	}
	for _, n := range w.origins {
		w.run(n.ctx, n.fleet.Run)
	}
	for c := range w.Channels {
		w.run(w.ctx, func(ctx context.Context) error { return w.publish(ctx, c) })
	}
	return nil
}

func (w *world) originNamed(name string) *originNode {
	return w.origins[slices.IndexFunc(w.origins, func(n *originNode) bool { return n.name == name })]
}

// dial returns the client by which an origin passes requests on to another.
func (n *originNode) dial(name string) web.Handler {
	to := n.w.originNamed(name)
	return &wire{from: n.machine, to: to.machine, handler: to.fleet.Handler(), count: func(*web.Request, *web.Response, float64) {}}
}

// publish pushes a channel to the first origin that is alive, counted from the channel's number. As with FFmpeg, a segment
// whose upload fails is lost.
func (w *world) publish(ctx context.Context, channel int) error {
	ingest := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		for i := range w.origins {
			if n := w.origins[(channel+i)%len(w.origins)]; n.ctx.Err() == nil {
				if isSegment(req.Path) {
					bytes := w.ladder[w.variantOf(req.Path)].bitrate / 8 * segmentDuration.Seconds()
					w.post(func() { n.charge(cpuPerIngestByte * bytes) })
				}
				return n.ingest.Serve(ctx, req)
			}
		}
		return nil, errRefused
	})
	var rungs []bench.Rung
	for _, v := range w.ladder {
		rungs = append(rungs, bench.Rung{Path: v.name, Source: source})
	}
	feed, err := bench.NewFeed(bench.FeedOptions{Ingest: ingest, Channel: channelName(channel), Units: segmentUnits, Rungs: rungs, Stagger: stagger})
	if err != nil {
		return err
	}
	backoff.Sleep(ctx, segmentDuration*time.Duration(channel)/time.Duration(w.Channels))
	for range loop.Every(ctx, segmentDuration) {
		upload, cancel := context.WithTimeout(ctx, segmentDuration-tick)
		_ = feed.Step(upload) // viewers show what a failure costs
		cancel()
	}
	return nil
}

// originOf returns the machine that publishes a channel, or the first origin if none does.
func (w *world) originOf(channel int) *machine {
	for _, n := range w.origins {
		if d := n.fleet.Directory(); !n.lost() && d != nil && slices.Contains(d.Channels[channelName(channel)].Origins, n.name) {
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
