package pair_test

import (
	"context"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"weir/cache"
	"weir/edge"
	"weir/internal/transport/web"
	"weir/origin"
)

// startEdge starts an edge that prefers A.
func (w *world) startEdge() *node {
	aware := edge.NewAware(edge.AwareOptions{})
	c, err := cache.New(cache.Options{Bytes: 8 << 20, Judge: aware.Judge})
	if err != nil {
		w.Fatal(err)
	}
	w.Cleanup(func() {
		time.Sleep(time.Minute) // its fetches end
		c.Close()
	})
	origins := []edge.Origin{{Name: "A", Handler: web.HandlerFunc(w.a.answerEdge)}, {Name: "B", Handler: web.HandlerFunc(w.b.answerEdge)}}
	e, err := edge.New(edge.Options{Node: "edge", Cache: c, Aware: aware, Origins: func() []edge.Origin { return origins }})
	if err != nil {
		w.Fatal(err)
	}
	return &node{w: w, name: "the edge", edge: e}
}

func (n *node) view(req *web.Request) (*web.Response, error) {
	if n.edge != nil {
		return n.edge.Serve(context.Background(), req)
	}
	return n.serve(context.Background(), req, (*process).Viewers)
}

// hide holds up all requests of edges and their responses for d.
func (n *node) hide(d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hidden = time.Now().Add(d)
}

func (n *node) answerEdge(ctx context.Context, req *web.Request) (*web.Response, error) {
	travel := func() error {
		n.mu.Lock()
		until := n.hidden
		n.mu.Unlock()
		select {
		case <-time.After(max(time.Millisecond, time.Until(until))):
		case <-ctx.Done():
		}
		return context.Cause(ctx)
	}
	if err := travel(); err != nil {
		return nil, err
	}
	resp, err := n.serve(ctx, req, (*process).Viewers)
	if n.process() == nil { // a killed process says nothing more
		err = syscall.ECONNREFUSED
	}
	if err == nil {
		err = travel()
	}
	if err != nil {
		return nil, err
	}
	return resp, nil
}

// After a pause hls.js polls for delta updates, about once a second. It gets what other viewers of the edge have got
// meanwhile, however old the cached update is.
func TestAnEdgeServesNoOutdatedDeltaUpdate(t *testing.T) {
	alone(t, origin.Channel{}, func(w *world) {
		low.push(w, "c", 0, w.a)
		time.Sleep(7 * time.Second)
		edge := w.startEdge()
		w.watch("media_0", edge)
		var last string
		for _, pause := range []time.Duration{0, 600, 1010, 1500, 2100} {
			time.Sleep(pause * time.Millisecond)
			status, text := edge.get("/live/c/media_0/index.m3u8?_HLS_skip=v2")
			if status != 200 || text == last {
				t.Errorf("after %d ms: status %d, or the same playlist again", pause, status)
			}
			last = text
		}
	})
}

// The encoder on air freezes just before the link breaks, so the origins replace it about when the edge gives up on
// its own. Pictures and sound come from the same one, though the sound resumes later.
func TestAnEdgeWaitsForSoundThatTrailsThePictures(t *testing.T) {
	inWorld(t, origin.Channel{}, func(w *world) {
		s := &site{world: w, dice: rand.New(rand.NewPCG(93, 311)), muxer: muxers[1]} // one seed in 200 has this timing
		s.tape = &tape{world: w, edge: w.startEdge(), shots: map[string]shot{}}
		for i, n := range []*node{w.b, w.a} {
			n.start()
			s.ways[i] = ways{w.wayTo(w.a, 0), w.wayTo(w.b, 0)}
			s.start(i)
			time.Sleep(2*target + s.upTo(target))
		}
		viewers := low.watch(w, s.tape.edge)
		s.tape.matchSound(viewers)
		time.Sleep(target)
		s.freeze(0, 4*target)
		time.Sleep(s.upTo(target / 4))
		s.unlink(4 * target)
		time.Sleep(4 * target)
		viewers.saw(1, 1, s.pause)
	})
}
