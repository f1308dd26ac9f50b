package archive_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/protocol/directory"
	"weir/origin"
	"weir/origin/internal/redundancy/checkpoint"
	"weir/playlist"
)

func (n *node) moves() origin.Moves { return n.run.Load().Moves() }

// place has a node continue channel c.
func (n *node) place(generation uint64, from []byte) {
	n.w.Helper()
	if err := n.moves().Continue("c", generation, from); err != nil {
		n.w.Fatal(err)
	}
}

// drain has a node yield channel c, and returns its final checkpoint.
func (n *node) drain() []byte {
	n.moves().Yield("c")
	return n.moves().Checkpoint("c")
}

func (n *node) kill() {
	n.disk.Kill(rand.New(rand.NewPCG(1, 2)))
	n.stop()
}

func discontinuities(m *playlist.Media) (n int) {
	for _, s := range m.Segments {
		if s.Discontinuity {
			n++
		}
	}
	return n
}

// announced names the renditions, so that a channel goes on air with its first segments.
func announced(c origin.Channel) origin.Channel {
	c.Renditions = renditions
	return c
}

// The packs are of five minutes, so the bucket has nothing of a visit unless the move has it uploaded.
func TestCatchUpSpansAMoveAndAReturn(t *testing.T) {
	inWorld(t, announced(origin.Channel{TargetDuration: 6 * time.Second, DVR: time.Hour, Archive: 720 * time.Hour}), func(w *world) {
		a, b := w.origin(), w.origin()
		a.place(1, nil)
		w.run(minute, a.encoder(bench.FeedOptions{}))
		b.place(2, a.drain())
		w.run(minute, b.encoder(bench.FeedOptions{}))
		b.has(0, 90*time.Second)
		a.is("/live/c/a/"+w.seen["a"][8].URI, 200)
		a.is(w.span(0, 0)+"a/index.m3u8", 503)

		a.place(3, b.drain())
		time.Sleep(30 * time.Second)
		if m := a.play(w.span(0, 0), "a"); m.EndList || len(m.Segments) != 20 {
			t.Errorf("before the first segment: %d segments, ended: %t", len(m.Segments), m.EndList)
		}
		e := a.encoder(bench.FeedOptions{})
		w.run(minute, e)
		a.has(0, 3*minute)
		a.crash()
		a.has(0, 3*minute)
		if m := a.play(w.span(0, 0), "a"); m.EndList || discontinuities(m) != 2 {
			t.Errorf("%d discontinuities, ended: %t", discontinuities(m), m.EndList)
		}
		w.once()
	})
}

func TestCatchUpSkipsWhatADeadOriginHadNotUploaded(t *testing.T) {
	inWorld(t, announced(byMinute), func(w *world) {
		a, b := w.origin(), w.origin()
		a.place(1, nil)
		w.run(150*time.Second, a.encoder(bench.FeedOptions{}))
		from := a.moves().Checkpoint("c")
		a.kill()
		b.place(2, from)
		w.run(minute, b.encoder(bench.FeedOptions{}))
		if m := b.play(w.span(0, 0), "a"); len(m.Segments) != 30 || discontinuities(m) != 1 || !m.Segments[20].Discontinuity {
			t.Errorf("%d segments, %d discontinuities", len(m.Segments), discontinuities(m))
		}
		a.start().moves().Yield("c")
		time.Sleep(15 * time.Second)
		b.has(0, 3*minute)
	})
}

func TestARemovalAfterMovesDeletesTheWholeArchive(t *testing.T) {
	inWorld(t, announced(byMinute), func(w *world) {
		var from []byte
		var n *node
		for g := range uint64(3) {
			if n != nil {
				from = n.drain()
			}
			n = w.origin()
			n.place(g+1, from)
			w.run(2*minute, n.encoder(bench.FeedOptions{}))
		}
		if claims := w.keys("archive/owners/"); len(claims) != 3 {
			t.Fatalf("the claims are %q", claims)
		}
		n.crash()
		n.remove()
		if left := slices.Concat(w.keys("archive/packs/"), w.keys("archive/owners/")); len(left) > 0 {
			t.Errorf("%q are left", left)
		}
	})
}

// A site is one origin or a pair, with the encoder that pushes to it.
type site struct {
	nodes      []*node
	encoder    *encoder // nil: it publishes nothing
	generation uint64
	skew       time.Duration // by how much its clock is ahead
}

// A roamer moves a channel between sites at random, and checks all that they list.
type roamer struct {
	*world
	random *rand.Rand
	sites  []*site
	ts     bool

	shown   map[uint64]map[string]reach // by generation and rendition
	content map[string]uint32           // by URL
	listers map[string]uint64           // the generation that lists a segment's URL
}

// A reach is what one generation has listed of a rendition.
type reach struct {
	first, next, firstLine, lastLine uint64
	begins, ends                     time.Time
}

// skewed returns a checkpoint as it would be from a clock that is so far ahead.
func (r *roamer) skewed(from []byte, by time.Duration) []byte {
	x, err := checkpoint.Decode(from)
	if err != nil {
		r.Fatal(err)
	}
	x.Floor.At = x.Floor.At.Add(by)
	return x.Encode()
}

// step has all encoders push a segment, and looks at all playlists.
func (r *roamer) step() {
	time.Sleep(segment - time.Second)
	for _, s := range r.sites {
		if s.encoder != nil {
			if err := s.encoder.Step(r.Context()); err != nil {
				r.Fatal(err)
			}
		}
	}
	time.Sleep(time.Second)
	for _, s := range r.sites {
		for _, n := range s.nodes {
			for _, name := range renditions {
				if s.encoder != nil {
					r.look(s, n, name)
				}
			}
		}
	}
}

func (r *roamer) look(s *site, n *node, name string) {
	dir := "/live/c/" + name + "/"
	a := n.is(dir+"index.m3u8", 200)
	m, err := playlist.ParseMedia([]byte(a.body))
	if got := a.header.Get(directory.GenerationField); err != nil || got != fmt.Sprint(s.generation) || m.EndList || discontinuities(m) > 0 {
		r.Fatalf("generation %s for %d: %v\n%s", got, s.generation, err, a.body)
	}
	for _, x := range m.Segments {
		if g, ok := r.listers[dir+x.URI]; x.Gap || ok && g != s.generation {
			r.Fatalf("generation %d lists a gap, or what %d has listed: %s", s.generation, g, x.URI)
		}
		r.listers[dir+x.URI] = s.generation
		for _, uri := range []string{x.URI, initOrSelf(&x)} {
			got := sum(n.is(dir+uri, 200).body)
			if was, ok := r.content[dir+uri]; ok && was != got {
				r.Fatalf("%s has two contents", dir+uri)
			}
			r.content[dir+uri] = got
		}
	}
	last := m.Segments[len(m.Segments)-1]
	x, ok := r.shown[s.generation][name]
	if !ok {
		x = reach{first: m.MediaSequence, firstLine: m.DiscontinuitySequence, begins: m.Segments[0].ProgramDateTime}
		for g, all := range r.shown {
			if was, ok := all[name]; ok && g < s.generation && (x.first < was.next || x.firstLine <= was.lastLine) {
				r.Fatalf("generation %d begins with %+v, after generation %d has listed %+v", s.generation, x, g, was)
			}
		}
	}
	if m.Next() < x.next || m.DiscontinuitySequence != x.firstLine {
		r.Fatalf("after %+v:\n%s", x, a.body)
	}
	x.next, x.lastLine, x.ends = m.Next(), m.DiscontinuitySequence, last.ProgramDateTime.Add(last.Duration)
	r.shown[s.generation][name] = x
}

// initOrSelf returns the URI of a segment's init segment, or its own if it has none.
func initOrSelf(s *playlist.Segment) string {
	if s.Map != nil {
		return s.Map.URI
	}
	return s.URI
}

func (r *roamer) place(s *site, generation uint64, from []byte) {
	for _, n := range s.nodes {
		n.place(generation, from)
		time.Sleep(time.Duration(r.random.IntN(300)) * time.Millisecond)
	}
	s.generation, r.shown[generation] = generation, map[string]reach{}
	s.nodes[0].is("/live/c/a/index.m3u8", 503, "channel_moved")
	s.encoder = s.nodes[r.random.IntN(len(s.nodes))].encoder(bench.FeedOptions{TS: r.ts, Date: time.Now().Add(s.skew), Start: time.Duration(generation) * time.Second})
}

func (s *site) yield() {
	for _, n := range s.nodes {
		n.moves().Yield("c")
	}
	s.encoder = nil
}

// All sites read one fake clock, so the dates in checkpoints and of encoders are shifted in its place.
func TestChannelsMoveAtRandom(t *testing.T) {
	tier.Long(t)
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inWorld(t, byMinute, func(w *world) {
				r := &roamer{world: w, random: rand.New(rand.NewPCG(seed, 0)), ts: seed%2 == 0,
					shown: map[uint64]map[string]reach{}, content: map[string]uint32{}, listers: map[string]uint64{}}
				a, b := w.pair()
				for _, nodes := range [][]*node{{w.origin()}, {w.origin()}, {a, b}} {
					r.sites = append(r.sites, &site{nodes: nodes, skew: time.Duration(r.random.IntN(5000)-2500) * time.Millisecond})
				}
				at := r.sites[seed%3]
				r.place(at, 1, nil)
				for g := uint64(2); g <= 8; g++ {
					at = r.move(at, g)
				}
			})
		})
	}
}

// move lets the channel run at a site, and then moves it in one of four ways.
func (r *roamer) move(from *site, generation uint64) (to *site) {
	for range 1 + r.random.IntN(3) {
		r.step()
	}
	for _, s := range r.sites {
		if s != from {
			s.yield() // it has the database again
		}
	}
	to = r.sites[r.random.IntN(len(r.sites))]
	writer := from.nodes[r.random.IntN(len(from.nodes))]
	saved, how, lines := writer.moves().Checkpoint("c"), r.random.IntN(4), uint64(1)
	r.Logf("generation %d: way %d from site %d to %d", generation, how, slices.Index(r.sites, from), slices.Index(r.sites, to))
	switch how {
	case 0: // it drains
		from.yield()
		saved = nil
		for _, n := range from.nodes { // of a pair, only the leader has the final checkpoint
			if final := n.moves().Checkpoint("c"); final != nil {
				saved = final
			}
		}
	case 1: // it dies, and starts again
		r.step()
		from.encoder = nil
		for _, n := range from.nodes {
			n.crash()
		}
		time.Sleep(2 * time.Second)
	case 2: // it loses the database, and publishes on
		r.step()
	case 3: // for minutes
		for range 20 {
			r.step()
		}
		lines = 3
	}
	r.place(to, generation, r.skewed(saved, from.skew-to.skew))
	r.step()
	for _, name := range renditions {
		was, is := r.shown[generation-1][name], r.shown[generation][name]
		exact := how == 0 && len(from.nodes) == 1
		if is.firstLine > was.lastLine+lines || is.first > was.next+40*lines || exact && is.first != was.next || how < 2 && is.begins.Before(was.ends) {
			r.Fatalf("generation %d has %+v after %+v", generation, is, was)
		}
	}
	return to
}
