package hosts

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/edge/cluster"
	"weir/internal/transport/web"
)

// What comes from strangers is refused, counted and told in a few lines, and viewers notice none
// of it.
func TestStrangersAreRefused(test *testing.T) {
	t := story(test)
	p := plan{edges: 3, tokens: true}
	w := build(t, p)
	c := w.encode("cam", 2, 30_000)
	c.prefix = "/t/" + w.token
	a := newAudience(c)
	var over atomic.Bool
	for _, e := range w.edges {
		a.read(w, e, 400*time.Millisecond, &over)
	}
	time.Sleep(2 * time.Second)
	f := func(name string, f func(w *world, t testing.TB)) {
		t.Run(name, func(test *testing.T) {
			t := recorder{test}
			before, began := map[*node]int{}, time.Now()
			for _, e := range w.edges {
				before[e] = e.lines("")
			}
			f(w, t)
			for _, e := range w.edges {
				if err := e.sees(len(w.edges)); err != nil {
					t.Error(err)
				}
				n := e.lines("") - before[e]
				t.Logf("%s told it in %d lines", e.name, n)
				if most := max(fewLines, 6*(2+int(time.Since(began).Seconds()))); n > most {
					t.Errorf("%s said %d lines of it, want %d at most", e.name, n, most)
				}
			}
		})
	}
	f("an edge with another key", wrongKey)
	f("a member of another cluster", otherCluster)
	f("who asks the peer listener", atThePeerListener)
	f("peers' powers through the viewers' listener", atTheViewersListener)
	f("garbage on the gossip port", garbage)
	over.Store(true)
	a.content(w.edges...)
	c.right()
}

// fewLines is how many lines an edge may say of hundreds of wrongs of one kind: memberlist's are
// held to 20 in 10 s, and each reason that peers are refused for to one in a while.
const fewLines = 50

// refusedGossip is how many pieces of gossip edges have counted as refused.
func (w *world) refusedGossip() (n int) {
	w.Helper()
	for _, e := range w.edges {
		n += e.count("weir_cluster_gossip_refused_total")
	}
	return n
}

// refuses waits until edges have counted at least n pieces of gossip as refused, beyond those of before.
func (w *world) refuses(t testing.TB, before, n int) {
	t.Helper()
	eventually(t, "gossip is counted as refused", func() error {
		if is := w.refusedGossip() - before; is < n {
			return fmt.Errorf("%d pieces were, want %d", is, n)
		}
		return nil
	})
	t.Logf("%d pieces of gossip were counted as refused", w.refusedGossip()-before)
}

// An edge with another key knocks for as long as it lives, at all seeds, and stays alone.
func wrongKey(w *world, t testing.TB) {
	x := w.node("x", 99)
	w.file("other.key", strings.ToUpper(secret)+"\n")
	w.file("x.yaml", w.config(x, plan{origin: "http://" + w.origin.view, tokens: true}, x.gossip, []string{w.edges[0].seed, w.edges[1].seed, w.edges[2].seed}, "other.key"))
	x.args = []string{"edge", "--config", filepath.Join(w.dir, "x.yaml")}
	before := w.refusedGossip()
	x.start()
	eventually(t, "it is ready", x.ready)
	time.Sleep(4 * time.Second)
	w.refuses(t, before, 1)
	if err := x.sees(1); err != nil {
		t.Error(err)
	}
	x.kill()
}

// One that has the secret, and is of another cluster, stays out as well.
func otherCluster(w *world, t testing.TB) {
	o := member("y", []byte(secret))
	o.Label, o.Bind, o.Join = "another", here()+":0", []string{w.edges[0].seed, w.edges[1].seed}
	y, err := cluster.New(o)
	if err != nil {
		t.Fatal(err)
	}
	before := w.refusedGossip()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	running.Go(func() {
		if err := y.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	time.Sleep(4 * time.Second)
	w.refuses(t, before, 1)
	if n := y.Alive(); n != 1 {
		t.Errorf("it sees %d members", n)
	}
}

// member are the options of a member that nobody can ask.
func member(name string, secret []byte) cluster.Options {
	return cluster.Options{Name: name, Bind: "127.0.0.1:0", PeerAddr: "127.0.0.1:1", Secret: secret,
		Dial: func(string, string) web.Handler { return nil }}
}
