package pair_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/origin"
)

var seeds = flag.Int("seeds", 3, "how many seeds TestRandomFaults tries, and other random tests for each of their set-ups")

// Origins and encoders die and come back, and the link breaks, in random order. A viewer that prefers one origin sees
// valid playlists that never stand still for long, no URL has two contents, and the origins end up the same.
func TestRandomFaults(t *testing.T) {
	tier.Long(t)
	list := []uint64{143} // a follower that is far behind takes over, and must not show its old window of sound
	for seed := range uint64(*seeds) {
		if seed != list[0] {
			list = append(list, seed)
		}
	}
	for _, seed := range list {
		k := []kind{ts, fmp4, low}[seed%3]
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inWorld(t, origin.Channel{Window: 12 * time.Second, DVR: time.Minute}, func(w *world) { randomFaults(w, k, rand.New(rand.NewPCG(seed, 25))) })
		})
	}
}

func randomFaults(w *world, k kind, dice *rand.Rand) {
	nodes := []*node{w.a, w.b}
	pause := func(least, most time.Duration) { time.Sleep(least + time.Duration(dice.Int64N(int64(most-least)))) }
	for _, n := range nodes {
		if dice.IntN(2) == 0 {
			n.withDisk()
		}
		n.start()
	}
	crossed, runs, encoders := dice.IntN(2) == 0, 0, [2]*encoder{}
	start := func(i int) {
		to := nodes[i : i+1]
		if crossed {
			to = nodes
		}
		runs++
		encoders[i] = k.push(w, "c@"+"ab"[i:i+1], runs, to...)
	}
	start(0)
	pause(3*time.Second, 5*time.Second)
	start(1)
	time.Sleep(10 * time.Second)
	viewers := k.watch(w, w.a, w.b)
	if dice.IntN(2) == 0 { // and others that stay with B, whatever becomes of it
		k.watch(w, w.b)
	}
	var healed time.Time
	split := func(least, most time.Duration) {
		w.set(func() { w.cut = true })
		pause(least, most)
		w.set(func() { w.cut, healed = false, time.Now() })
	}
	for range 10 {
		i := dice.IntN(2)
		fault := dice.IntN(6)
		w.Logf("%s: fault %d of %d", time.Now().Format("15:04:05.000"), fault, i)
		switch fault {
		case 0:
			time.Sleep(time.Until(healed.Add(20 * time.Second))) // only an edge can change origins while a split is listed
			nodes[i].kill()
			pause(0, 8*time.Second)
			nodes[i].start()
		case 1:
			encoders[i].stop()
			if encoders[i].feed != nil && runs%2 == 0 { // by a signal, with a last segment
				w.quit(encoders[i], len(k.renditions), 1)
			}
			pause(time.Second, 8*time.Second)
			start(i)
		case 2: // the viewers stay with A
			split(0, 8*time.Second)
		case 4: // the link flaps
			split(time.Second, 8*time.Second)
			pause(0, 4*time.Second)
			split(500*time.Millisecond, 1500*time.Millisecond)
		case 5:
			encoders[1].stop()
			split(time.Second, 8*time.Second)
			start(1)
		case 3:
			_ = nodes[dice.IntN(2)].process().Switch("c", "ab"[i:i+1]) // it may be unhealthy
		}
		pause(9*time.Second, 12*time.Second)
	}
	time.Sleep(20 * time.Second)
	w.same(k.playlists()...)
	for _, v := range viewers {
		v.mu.Lock()
		if longest := max(v.longest, time.Since(v.grew)); longest > k.every+target+polled {
			w.Errorf("a playlist stood still for %v, until %s or the end", longest, v.longestUntil.Format("15:04:05.000"))
		}
		v.mu.Unlock()
	}
}
