package fleet_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/origin/fleet"
)

func (w *world) requires(channel, ability string) bool {
	defer w.lock()()
	return channel == w.encrypted && ability == "encrypt"
}

func (n *node) CanShare(channel string) bool {
	defer n.w.lock()()
	return n.Encodes(channel) && channel != n.unreadable
}

// Preload takes a second on a slow node. It notes the channels that have not come here by then.
func (n *node) Preload(ctx context.Context, channel string) error {
	if n.slow.Load() && !backoff.Sleep(ctx, time.Second) {
		return ctx.Err()
	}
	defer n.w.lock()()
	if channel == n.unreadable {
		return errors.New("403 Forbidden")
	}
	if !n.Encodes(channel) {
		n.preloaded = append(n.preloaded, channel)
	}
	return nil
}

func (n *node) cannotRead(channel string) {
	defer n.w.lock()()
	n.unreadable = channel
}

func (n *node) stop() {
	n.PrepareToLeave(n.w.Context())
	n.Leave(n.w.Context())
	n.kill()
}

// moved returns moves as in "a o1>o2, b o1>o3", once the nodes have followed them.
func (w *world) moved(moves api.Moves, err error) string {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
	time.Sleep(time.Second)
	synctest.Wait()
	var all []string
	for _, m := range moves.Moves {
		all = append(all, strings.TrimSpace(fmt.Sprintf("%s %s>%s %s", m.Channel, m.From, m.To, m.Problem)))
	}
	return strings.Join(all, ", ")
}

func (w *world) refuses(err error, status int, why string) {
	w.Helper()
	if err == nil || web.StatusOf(err) != status || !strings.Contains(err.Error(), why) {
		w.Errorf("got %v, want %d with %q", err, status, why)
	}
}

func (w *world) equal(got, want string) {
	w.Helper()
	if got != want {
		w.Errorf("got %q, want %q", got, want)
	}
}

func TestAMovePreloadsTheInputAndHandsTheChannelOver(t *testing.T) {
	inWorld(t, func(w *world) {
		w.returnAfter = 10 * time.Second
		o1, o2 := w.start("o1", usual), w.start("o2", usual)
		w.add(small, "a", "b")
		o2.slow.Store(true)
		w.equal(w.moved(o1.Move(w.Context(), "a", "o2", false)), "a o1>o2")
		w.equal(fmt.Sprint(o2.preloaded, o2.inherited["a"]), "[a]o1, on air: false")
		w.equal(w.moved(o1.Move(w.Context(), "a", "o2", false)), "")
		time.Sleep(time.Minute)
		w.has("o1:; o2: a b")
	})
}

func TestAStreamGetsWhatItWouldSkipFromTheFormerOrigin(t *testing.T) {
	inWorld(t, func(w *world) {
		o1, o2 := w.start("o1", usual), w.start("o2", usual)
		w.add(small, "a")
		w.equal(w.moved(o1.Move(w.Context(), "a", "o2", false)), "a o1>o2")
		const skipped = "/live/a/skipped-by-o2/weir-1-1.ts"
		for _, n := range []*node{o1, o2} {
			w.equal(n.get(skipped), "o1")
			w.equal(n.get("/live/a/video/weir-2-2.ts"), "o2")
		}
		o1.slow.Store(true)
		w.equal(o2.get(skipped), "a pause")
		o1.kill()
		w.equal(o2.get(skipped), "a pause")
	})
}

func TestAMoveTakesAnyKindOfNode(t *testing.T) {
	inWorld(t, func(w *world) {
		o1 := w.start("o1", usual)
		w.add(small, "a")
		w.start("e1", usual)
		w.start("o2", fleet.Node{})
		w.start("o3", fleet.Node{Capacity: 100})
		w.start("p1", fleet.Node{Capacity: 100, Pair: "p"}).cannotRead("a")
		w.start("p2", fleet.Node{Capacity: 100, Pair: "p"})
		f := func(to, want string) {
			w.Helper()
			w.moved(o1.Move(w.Context(), "a", to, false))
			w.equal(o1.Placement("a").Origin+" "+o1.Placement("a").Encoder, want)
		}
		f("p1", "p p")
		f("o3", "o3 o3")
		f("p", "p p")
		f("o2", "o2 e1")
		f("o1", "o1 e1")
		f("o1", "o1 o1")
		f("e1", "o1 e1")
	})
}

func TestAMoveThatWouldTakeAChannelOffTheAirIsRefused(t *testing.T) {
	inWorld(t, func(w *world) {
		w.encrypted = "a"
		o1 := w.start("o1", usual)
		w.add(small, "a")
		w.start("full", fleet.Node{Capacity: 5})
		w.start("stopped", usual).stop()
		w.start("killed", usual).kill()
		w.start("keyless", fleet.Node{Capacity: 100, Unable: map[string]string{"encrypt": "has no secret"}})
		w.start("blocked", usual).cannotRead("a")
		f := func(channel, to string, status int, why string) {
			w.Helper()
			_, err := o1.Move(w.Context(), channel, to, false)
			w.refuses(err, status, why)
		}
		f("a", "full", http.StatusConflict, "full has 5.0 left (fleet.capacity)")
		f("a", "stopped", http.StatusConflict, "stopped is dead or draining")
		f("a", "killed", http.StatusConflict, "killed cannot be reached")
		f("a", "keyless", http.StatusConflict, "keyless has no secret")
		f("a", "blocked", http.StatusConflict, "blocked cannot read its input: 403")
		f("a", "nobody", http.StatusNotFound, `no node "nobody"`)
		f("nothing", "o1", http.StatusNotFound, `no channel "nothing"`)
		w.equal(fmt.Sprint(o1.Generation("a")), "1")
		w.equal(w.moved(o1.Move(w.Context(), "a", "blocked", true)), "a o1>blocked")
	})
}

// The node still has its lease, and the channel has no input whose preload could fail.
func TestNoChannelIsMovedToANodeThatHasJustDied(t *testing.T) {
	inWorld(t, func(w *world) {
		o1 := w.start("o1", usual)
		w.add(fleet.Want{}, "a")
		w.start("o2", usual).kill()
		_, err := o1.Move(w.Context(), "a", "o2", false)
		w.refuses(err, http.StatusConflict, "o2 cannot be reached")
	})
}

func TestAMoveIsCheckedAgainAfterItsPreload(t *testing.T) {
	inWorld(t, func(w *world) {
		o1 := w.start("o1", usual)
		w.add(small, "a", "b")
		w.start("o2", fleet.Node{Capacity: 10}).slow.Store(true)
		time.AfterFunc(time.Second/2, func() { _, _ = o1.Move(w.Context(), "b", "o2", true) })
		_, err := o1.Move(w.Context(), "a", "o2", false)
		w.refuses(err, http.StatusConflict, "o2 has 0.0 left")
		w.has("o1: a; o2: b")
	})
}

func TestADrainThatWouldTakeAChannelOffTheAirIsRefused(t *testing.T) {
	inWorld(t, func(w *world) {
		o1 := w.start("o1", usual)
		w.add(small, "a", "b")
		w.refuses(o1.CanSpare("o1"), http.StatusConflict, "channel a: it fits nowhere")
		w.start("o2", usual).cannotRead("b")
		o1.frozen.Store(true)
		w.refuses(w.nodes["o2"].Drain(w.Context(), "o1", true), http.StatusConflict, "o1 does not say whether it is on air")
		o1.frozen.Store(false)
		w.refuses(o1.Drain(w.Context(), "o1", true), http.StatusConflict, "channel b: o2 cannot read its input")
		settle()
		w.has("o1: a b; o2:")
		o1.cannotRead("b") // a dead source does not keep a node from being drained
		if err := errors.Join(o1.CanSpare("o1"), o1.Drain(w.Context(), "o1", true)); err != nil {
			t.Fatal(err)
		}
		settle()
		w.has("o1:; o2: a b")
	})
}

func TestARollingRestartLeavesEachChannelWhereItWas(t *testing.T) {
	for _, pause := range []time.Duration{time.Second, 11 * time.Second, time.Minute} {
		inWorld(t, func(w *world) {
			w.returnAfter = 10 * time.Second
			names := []string{"o1", "o2", "o3"}
			for _, name := range names {
				w.start(name, usual)
			}
			w.add(small, "a", "b", "c", "d", "e", "f")
			const even = "o1: a d; o2: b e; o3: c f"
			w.has(even)
			for _, name := range names {
				w.nodes[name].stop()
				w.start(name, usual)
				time.Sleep(pause)
			}
			time.Sleep(13 * time.Second)
			w.has(even)
		})
	}
}

func TestANodeThatKeepsFailingWaitsLongerForItsChannels(t *testing.T) {
	inWorld(t, func(w *world) {
		w.returnAfter = 10 * time.Second
		o1, o2 := w.start("o1", usual), w.start("o2", usual)
		w.add(small, "a", "b")
		for _, wait := range []time.Duration{10 * time.Second, 20 * time.Second, 40 * time.Second} {
			o2.kill()
			settle()
			o2 = w.start("o2", usual)
			time.Sleep(wait - time.Second)
			w.has("o1: a b; o2:")
			w.equal(fmt.Sprint(o1.Status(w.Context()).Moves), "[{b o1 o2 }]")
			settle()
			w.has("o1: a; o2: b")
		}
	})
}

func TestAChannelReturnsOnlyIfItsInputCanBeReadAndNoOperatorHasPlacedIt(t *testing.T) {
	inWorld(t, func(w *world) {
		w.returnAfter = 10 * time.Second
		o1 := w.start("o1", usual)
		w.add(small, "a", "b", "c")
		o2 := w.start("o2", usual)
		settle()
		o1.stop()
		w.equal(fmt.Sprint(slices.Sorted(slices.Values(o2.preloaded))), "[a b c]")
		o1 = w.start("o1", usual)
		o1.cannotRead("b")
		w.moved(o1.Move(w.Context(), "c", "o2", false))
		time.Sleep(15 * time.Second)
		w.has("o1: a; o2: b c")
		o1.cannotRead("")
		time.Sleep(time.Minute)
		w.has("o1: a b; o2: c")
	})
}

func TestOriginsThatStopTogetherDoNotWaitForEachOthersInputs(t *testing.T) {
	inWorld(t, func(w *world) {
		o1, o2 := w.start("o1", usual), w.start("o2", usual)
		w.add(small, "a", "b")
		o2.slow.Store(true)
		go o1.stop()
		time.Sleep(50 * time.Millisecond)
		o2.stop()
		settle()
		w.start("o1", usual)
		w.start("o2", usual)
		w.has("o1: a; o2: b")
	})
}

// That is the shape of a service that has grown by invitations.
func TestAPairAndFurtherOriginsShareTheLoad(t *testing.T) {
	inWorld(t, func(w *world) {
		p1 := w.start("p1", fleet.Node{Capacity: 100, Pair: "p"})
		w.start("p2", fleet.Node{Capacity: 100, Pair: "p"})
		w.add(fleet.Want{Cost: 10, Pair: true, Local: true}, "a")
		w.add(small, "b", "c", "d")
		w.start("o3", usual)
		w.equal(w.moved(p1.Rebalance(w.Context(), true)), "b p>o3, c p>o3")
		w.has("o3:; p1: a b c d; p2: a b c d")
		w.equal(w.moved(p1.Rebalance(w.Context(), false)), "b p>o3, c p>o3")
		w.add(small, "e", "f")
		w.has("o3: b c e; p1: a d f; p2: a d f")
	})
}

func TestARebalanceSpreadsPushedChannelsAndNamesThoseThatStay(t *testing.T) {
	inWorld(t, func(w *world) {
		o1 := w.start("o1", usual)
		w.add(small, "a", "b")
		w.add(fleet.Want{}, "x", "y")
		w.start("o2", usual).cannotRead("a")
		w.equal(w.moved(o1.Rebalance(w.Context(), false)), "a o1>o2 o2 cannot read its input: 403 Forbidden, x o1>o2")
		w.has("o1: a b y; o2: x")
	})
}

func TestARebalanceLeavesNothingForTheNext(t *testing.T) {
	for seed := range uint64(10) {
		inWorld(t, func(w *world) {
			random := rand.New(rand.NewPCG(seed, 0))
			o1 := w.start("o1", fleet.Node{Capacity: 800})
			for i := range 20 {
				w.add(fleet.Want{Cost: float64(10 * random.IntN(5))}, fmt.Sprint("c", i))
			}
			for _, name := range []string{"o2", "o3", "e1"} {
				w.start(name, fleet.Node{Capacity: float64(200 + random.IntN(600))})
			}
			w.moved(o1.Rebalance(w.Context(), false))
			w.equal(w.moved(o1.Rebalance(w.Context(), false)), "")
			nodes := o1.Status(w.Context()).Nodes
			for _, busy := range nodes {
				if slices.ContainsFunc(nodes, func(n api.FleetNode) bool { return (n.Load+41)/n.Capacity < busy.Load/busy.Capacity }) {
					t.Errorf("seed %d: the load is uneven: %+v", seed, nodes)
				}
			}
		})
	}
}

func TestAChannelKeepsOffOriginsThatLackAnAbility(t *testing.T) {
	inWorld(t, func(w *world) {
		unable := map[string]string{"encrypt": "has no secret"}
		w.start("o1", fleet.Node{Capacity: 100, Unable: unable})
		w.add(small, "a", "b")
		w.start("p1", fleet.Node{Capacity: 100, Pair: "p", Unable: unable})
		settle()
		w.start("p2", fleet.Node{Capacity: 100, Pair: "p"})
		settle()
		unlock := w.lock()
		w.encrypted = "a"
		unlock()
		w.add(small)
		w.has("o1: b; p1: a; p2: a")
	})
}

func TestAChannelMayRequireOnlyWhatSomeEncoderIsAbleTo(t *testing.T) {
	inWorld(t, func(w *world) {
		o1 := w.start("o1", fleet.Node{Capacity: 100, UnableToEncode: map[string]string{"av1": "cannot encode AV1"}})
		w.add(small, "a")
		w.refuses(o1.CanEncode("a", "av1"), http.StatusConflict, "o1 cannot encode AV1")
		w.start("e1", usual)
		settle()
		if err := o1.CanEncode("a", "av1"); err != nil {
			t.Error(err)
		}
	})
}
