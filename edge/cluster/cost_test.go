package cluster

import (
	"crypto/rand"
	"fmt"
	"math"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/edge/cluster/memnet"
)

func cpuTime(t testing.TB) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// gossipCost returns the share of a core that each of n nodes takes while
// nothing happens, in real time. It is the least of several periods, since
// the nodes gossip about their joins for ten seconds or so. If there is a
// note the nodes post it all the time.
func gossipCost(t testing.TB, n, periods int, during time.Duration, transport func(name string) Transport, note []byte) float64 {
	t.Helper()
	var nodes []*Cluster
	var seeds []string
	for i := range n {
		opts := Options{Name: fmt.Sprint("n", i), Secret: secret, Join: seeds}
		if transport != nil {
			opts.Transport = transport(opts.Name)
		}
		if note != nil {
			opts.Public = "https://" + opts.Name
		}
		c := newCluster(t, opts)
		ended := make(chan error, 1)
		go func() { ended <- c.Run(t.Context()) }()
		select {
		case <-c.Up():
		case err := <-ended:
			t.Fatal(err)
		}
		if i == 0 {
			seeds = []string{c.Addr()}
		}
		nodes = append(nodes, c)
	}
	for end := time.Now().Add(3 * time.Minute); ; time.Sleep(10 * time.Millisecond) {
		whole := 0
		for _, c := range nodes {
			if c.Alive() == n {
				whole++
			}
		}
		if whole == n {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("%d of %d see all", whole, n)
		}
	}
	share := math.Inf(1)
	for range periods {
		start, before := time.Now(), cpuTime(t)
		if note == nil {
			time.Sleep(during)
		} else {
			postFor(during, nodes, note)
		}
		took := cpuTime(t) - before
		share = min(share, took.Seconds()/time.Since(start).Seconds()/float64(n))
	}
	for _, c := range nodes {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	}
	return share
}

// postFor has each node post a note every three seconds, one after the other.
func postFor(d time.Duration, nodes []*Cluster, note []byte) {
	tick := time.NewTicker(3 * time.Second / time.Duration(len(nodes)))
	defer tick.Stop()
	for i, end := 0, time.Now().Add(d); (<-tick.C).Before(end); i++ {
		nodes[i%len(nodes)].Post(note)
	}
}

// checkGossipTraffic counts what each of fifty idle nodes sends. It runs under
// the fake clock, so a busy machine does not change the counts.
func checkGossipTraffic(t *testing.T) {
	const n, seconds = 50, 60
	w := newWorld(t)
	defer w.end()
	var writes, sent atomic.Int64
	w.net.Observe = func(_, _ string, _ bool, size int) {
		writes.Add(1)
		sent.Add(int64(size))
	}
	var names []string
	for i := range n {
		names = append(names, fmt.Sprint("n", i))
		w.start(names[i], nil)
	}
	w.within(3*time.Minute, all(n, names...))
	time.Sleep(time.Minute) // the gossip about the joins ends
	writes.Store(0)
	sent.Store(0)
	time.Sleep(seconds * time.Second)
	packets, size := float64(writes.Load())/n/seconds, sent.Load()/n/seconds
	t.Logf("a node sends %.1f packets and %d bytes a second", packets, size)
	if packets < 1 || packets > 3 || size > 1000 {
		t.Error("want 1 to 3 packets, and at most 1000 bytes")
	}
}

// Gossip of fifty edges costs each of them next to nothing: less than a
// hundredth of a core.
func TestGossipOfFiftyCostsLittle(t *testing.T) {
	tier.In(t, tier.Timing)
	tier.Long(t)
	tier.Unraced(t)
	synctest.Test(t, checkGossipTraffic)
	network := new(memnet.Network)
	periods, during := 1, 200*time.Millisecond
	if tier.Timed() {
		periods, during = 5, 3*time.Second
	}
	share := gossipCost(t, 50, periods, during, func(name string) Transport { return network.Transport(name) }, nil)
	tier.AtMost(t, "percent of a core for each node", 100*share, 1)
}

func BenchmarkGossipOfFifty(b *testing.B) {
	network := new(memnet.Network)
	for name, transport := range map[string]func(string) Transport{
		"memory": func(name string) Transport { return network.Transport(name) }, "sockets": nil,
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				b.ReportMetric(100*gossipCost(b, 50, 2, 15*time.Second, transport, nil), "%core/node")
			}
		})
	}
	b.Run("sockets-notes", func(b *testing.B) {
		note := make([]byte, maxNote)
		rand.Read(note) // it does not get smaller by compression
		for b.Loop() {
			b.ReportMetric(100*gossipCost(b, 50, 2, 15*time.Second, nil, note), "%core/node")
		}
	})
}
