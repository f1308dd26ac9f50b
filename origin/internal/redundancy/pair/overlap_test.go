package pair_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/web"
	"weir/origin"
)

// An encoder and an origin fail within moments of each other, soon after the last fault, as in `make redundancy` but
// without players. Viewers of an edge see one discontinuity for each change of encoder, and no long pause. Half the
// seeds have disks, whose recordings are judged too.
func TestFaultsThatOverlap(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for seed := range uint64(*seeds) * uint64(len(muxers)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			config := origin.Channel{Window: 12 * time.Second, TargetDuration: target}
			if seed/3%2 == 1 {
				config.Encoders, config.ReturnAfter = []string{"a", "b"}, 4*time.Second
			}
			if seed%2 == 1 {
				config.DVR = time.Hour
			}
			inWorld(t, config, func(w *world) {
				for _, n := range []*node{w.a, w.b} {
					if config.DVR > 0 {
						n.withDisk()
					}
					n.start()
				}
				time.Sleep(time.Second)
				s := newSite(w, seed)
				began := time.Now()
				for i := 0; i < 8 && !t.Failed(); i++ {
					s.suffer()
					s.judge()
				}
				if config.DVR > 0 {
					s.tape.replay(w.a, began, s.kind.renditions[0])
					s.tape.replay(w.b, began, s.kind.renditions[0])
				}
			})
		})
	}
}

// A muxer is how the encoders of a site push.
type muxer struct {
	kind
	start func(w *world, channel string, nth int, by web.Handler) *encoder
	// pause bounds how long a playlist stands still. Whole segments: a preferred encoder dies before its first one is on
	// air. Parts: the leader is lost just as it gives up on its encoder, and each takes over a second to notice.
	pause time.Duration
	joins time.Duration // until a restarted origin cuts the sound like its peer: a key frame and two segments
}

var muxers = []muxer{
	{fmp4, (*world).segments, 5 * target / 2, 0},
	{low, (*world).dash, 2850 * time.Millisecond, 0},
	{low, (*world).endless, 2850 * time.Millisecond, 7 * target / 2},
}

// A site is a pair with two encoders, which a seed sets up and harms.
type site struct {
	*world
	dice *rand.Rand
	muxer
	nodes    []*node
	ways     [2]ways
	encoders [2]*encoder
	runs     int
	viewers  audience
	tape     *tape
}

func newSite(w *world, seed uint64) *site {
	s := &site{world: w, dice: rand.New(rand.NewPCG(seed, 72)), muxer: muxers[seed%3], nodes: []*node{w.a, w.b}}
	s.tape = &tape{world: w, edge: w.startEdge(), shots: map[string]shot{}}
	w.set(func() { w.delay = time.Millisecond })
	crossed := s.dice.IntN(3) > 0
	w.Logf("encoders push to both origins: %v", crossed)
	for i := range s.encoders {
		for j, n := range s.nodes {
			if crossed || i == j {
				s.ways[i] = append(s.ways[i], w.wayTo(n, s.upTo(20*time.Millisecond)))
			}
		}
		s.start(i)
		time.Sleep(s.upTo(target))
	}
	time.Sleep(4 * target)
	s.viewers = s.kind.watch(w, s.tape.edge)
	s.tape.follow(s.viewers[0], s.kind.renditions[0])
	if s.every < target {
		s.tape.matchSound(s.viewers)
	}
	return s
}

func (s *site) upTo(d time.Duration) time.Duration { return time.Duration(s.dice.Int64N(int64(d))) }

func (s *site) note(who, what string) {
	s.Logf("%s: %s %s", time.Now().Format("15:04:05.000"), who, what)
}

func (s *site) start(i int) {
	channel := "c@" + "ab"[i:i+1]
	s.note(channel, "starts")
	s.runs++
	s.encoders[i] = s.muxer.start(s.world, channel, s.runs, s.tape.record(s.runs, s.ways[i]))
}

func (s *site) freeze(i int, d time.Duration) {
	s.note("ab"[i:i+1], fmt.Sprint("is frozen for ", d))
	for _, y := range s.ways[i] {
		y.hold(d)
	}
}

// suffer harms an encoder, an origin or both, and returns soon after both are back.
func (s *site) suffer() {
	time.Sleep(s.upTo(target))
	i, apart, lasts := s.dice.IntN(2), s.upTo(target), s.upTo(3*target)
	n := s.ways[i][s.dice.IntN(len(s.ways[i]))].to // so that the other encoder keeps an origin
	encoder := s.dice.IntN(3)
	switch encoder {
	case 0:
		s.note("ab"[i:i+1], "is killed")
		s.encoders[i].stop()
	case 1:
		s.freeze(i, apart+lasts)
	}
	time.Sleep(apart)
	if s.dice.IntN(3) == 0 {
		s.split(n, lasts)
	} else {
		s.harm(n, lasts)
	}
	if encoder == 0 {
		s.start(i)
	}
	if n.process() == nil {
		s.note(n.name, "starts")
		n.start()
		if s.joins > 0 {
			s.tape.excuse(s.joins)
		}
		time.Sleep(target)
	}
	time.Sleep(target * 5 / 4)
	for began := time.Now(); !s.healthy(); time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > 10*target {
			s.Fatalf("the encoders do not recover: %+v", s.a.stream().Encoders)
		}
	}
}

// harm stops, kills, isolates or spares an origin, and returns after d.
func (s *site) harm(n *node, d time.Duration) {
	switch s.dice.IntN(4) {
	case 0:
		s.note(n.name, "stops")
		n.process().Leave()
		time.Sleep(500 * time.Millisecond)
		fallthrough
	case 1:
		s.note(n.name, "is killed")
		n.kill()
	case 2:
		s.note(n.name, "is cut off from everything")
		n.hide(d)
		for _, y := range slices.Concat(s.ways[:]...) {
			if y.to == n {
				y.hold(d)
			}
		}
		defer s.unlink(d)()
	}
	time.Sleep(d)
}

// split cuts the link, and harms an origin after d. Until then that may have viewers of its own.
func (s *site) split(n *node, d time.Duration) {
	defer s.unlink(2 * d)()
	if s.dice.IntN(2) == 0 {
		s.note("both", "have viewers")
		s.tasks.Go(func() {
			for end := time.Now().Add(2*d + target); time.Now().Before(end); time.Sleep(300 * time.Millisecond) {
				s.a.get("/live/c/" + s.kind.playlists()[1])
				s.b.get("/live/c/" + s.kind.playlists()[1])
			}
		})
	}
	time.Sleep(d + 50*time.Millisecond) // an origin cannot tell the beginning of a thawed encoder's backlog from new media
	s.harm(n, d)
}

// unlink cuts the link for about d.
func (s *site) unlink(d time.Duration) (mend func()) {
	s.note("the link", "is cut")
	s.tape.excuse(d + 5*target)
	s.set(func() { s.cut = true })
	return func() {
		s.note("the link", "is back")
		s.set(func() { s.cut = false })
	}
}

func (s *site) healthy() bool {
	healthy := 0
	for _, e := range s.a.stream().Encoders {
		if e.Health == "healthy" {
			healthy++
		}
	}
	return healthy == len(s.ways[0])+len(s.ways[1]) && s.a.stream().Role != s.b.stream().Role
}

func (s *site) judge() {
	for _, v := range s.viewers {
		v.mu.Lock()
		if longest := max(v.longest, time.Since(v.grew)); longest > s.pause {
			s.Errorf("a playlist stood still for %v, until %s or now:\n%s", longest, v.longestUntil.Format("15:04:05.000"), v.text)
		}
		if v.gapTimelines > 0 && (v == s.viewers[0] || s.every == target) { // sound gets one if the leader dies while that trails the pictures
			s.Errorf("a gap has a discontinuity:\n%s", v.text)
		}
		v.mu.Unlock()
	}
}

// Both encoders restart and freeze at random, faster than the channel recovers. Pauses and repetitions are then
// unavoidable. Playlists still keep the rules, and media never change their run or go back without a discontinuity.
func TestEncodersThatNeverRecover(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for seed := range uint64(*seeds) * uint64(len(muxers)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inPair(t, origin.Channel{Window: 20 * time.Second, TargetDuration: target}, func(w *world) {
				s := newSite(w, seed)
				s.tape.overlook()
				var started [2]time.Time
				for range 20 {
					time.Sleep(s.upTo(2 * target))
					// An endless body that begins again within its first segment counts as a reconnection.
					if i := s.dice.IntN(2); s.dice.IntN(2) == 0 || s.joins > 0 && time.Since(started[i]) < 3*target/2 {
						s.freeze(i, s.upTo(2*target))
					} else {
						s.encoders[i].stop()
						s.start(i)
						started[i] = time.Now()
					}
				}
				time.Sleep(5 * target)
			})
		})
	}
}
