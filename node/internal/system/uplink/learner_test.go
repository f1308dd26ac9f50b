package uplink

import (
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"

	"weir/bench/tier"
)

const (
	bitRate = 60e3 // bytes a second
	step    = 25 * time.Millisecond
)

// A viewer is sent three segments of 2 s at first, and then one after the other.
type viewer struct {
	socket
	queued int64
	line   float64 // bytes a second
	reader bool    // line is how fast the player reads
	phase  int
}

// A network shares its link fairly among the viewers who wait.
type network struct {
	link    float64
	noise   float64       // by how much lines vary
	jitter  time.Duration // by how much the times of readings are off
	viewers []*viewer
	random  *rand.Rand
	steps   int

	connections
	learner
	highest float64 // limit so far
}

func newNetwork(link float64) *network {
	return &network{link: link, random: rand.New(rand.NewPCG(1, 2))}
}

func (n *network) join(count int, line float64, reader bool) {
	for range count {
		id := len(n.viewers)
		n.viewers = append(n.viewers, &viewer{socket{id: int64(id), remote: netip.AddrFrom4([4]byte{192, 0, 2, byte(id)})}, 6 * bitRate, line, reader, id % 2 * n.random.IntN(80)})
	}
}

func (n *network) run(d time.Duration) {
	for range d / interval {
		for range interval / step {
			n.send()
		}
		var sockets []socket
		for _, v := range n.viewers {
			sockets = append(sockets, v.socket)
		}
		readAt := time.Unix(0, 0).Add(time.Duration(n.steps) * step)
		if n.jitter > 0 {
			readAt = readAt.Add(time.Duration(n.random.Int64N(int64(n.jitter))))
		}
		r := n.update(readAt, sockets)
		r.carried = r.delivered
		n.add(r)
		n.highest = max(n.highest, n.limit)
	}
}

func (n *network) send() {
	n.steps++
	count, left := 0.0, n.link*step.Seconds()
	for _, v := range n.viewers {
		if n.steps%80 == v.phase {
			v.queued += 2 * bitRate
		}
		if v.queued > 0 {
			count++
		}
	}
	for _, v := range n.viewers {
		if v.queued == 0 {
			continue
		}
		most := min(left/count, v.line*step.Seconds()*(1-n.noise*n.random.Float64()))
		bytes := min(v.queued, int64(most))
		v.queued -= bytes
		v.delivered += bytes
		v.busy += time.Duration(float64(step) * float64(bytes) / most)
		if v.reader {
			v.unread = v.busy
		}
		left -= float64(bytes)
		count--
	}
}

func (n *network) wantLimit(t *testing.T, want float64) {
	t.Helper()
	if n.limit < 0.9*want || n.limit > 1.1*want {
		t.Errorf("the limit is %.0f, want %.0f", n.limit, want)
	}
}

func TestASurgeShowsTheLimitBeforeViewersFallBehind(t *testing.T) {
	n := newNetwork(50 * bitRate)
	for range 37 {
		n.join(1, 1e9, false)
		n.run(interval)
	}
	n.wantLimit(t, n.link)
	if n.behind > 0 || n.census.starting < 0.1 {
		t.Errorf("%v are behind, and %v of the bytes are bursts", n.behind, n.census.starting)
	}
	n.run(10 * time.Second)
	if n.census.starting > 0 {
		t.Errorf("%v of the bytes are still bursts", n.census.starting)
	}
	n.viewers = nil
	n.run(5 * time.Minute)
	n.wantLimit(t, n.link)
}

// The machine also encodes, so that the edge is interrupted while it reads its sockets.
func TestABusyMachineNoticesAFullLink(t *testing.T) {
	n := newNetwork(50 * bitRate)
	n.jitter = interval / 2
	for range 60 {
		n.join(1, 1e9, false)
		n.run(2 * interval)
	}
	n.wantLimit(t, n.link)
}

// Those who join a full link have never been faster.
func TestNewcomersDoNotHideThatViewersFallBehind(t *testing.T) {
	n := newNetwork(50 * bitRate)
	n.join(20, 1e9, false)
	n.run(15 * time.Second)
	n.join(70, 1e9, false)
	n.run(10 * time.Second)
	if n.behind < 0.9 {
		t.Errorf("%v are behind", n.behind)
	}
}

func TestTheLimitFollowsALinkThatShrinksAndGrows(t *testing.T) {
	n := newNetwork(1e9)
	n.join(30, 1e7, false)
	n.run(10 * time.Second)
	n.link = 21 * bitRate
	n.run(10 * time.Second)
	n.wantLimit(t, n.link)
	if n.behind < 0.9 {
		t.Errorf("%v are behind", n.behind)
	}
	n.link = 1e9
	n.run(10 * time.Second)
	n.wantLimit(t, 0)
	if n.behind > 0 {
		t.Errorf("%v are still behind", n.behind)
	}
}

// An edge that keeps below a wrong limit would never see it exceeded.
func TestALimitInUseGrowsUnlessItIsConfirmed(t *testing.T) {
	n := newNetwork(1e9)
	n.join(10, bitRate, false)
	n.limit, n.confirmed = 11*bitRate, time.Unix(0, 0)
	n.run(5 * time.Minute)
	n.wantLimit(t, 10*bitRate/probeShare)
}

func TestSlowViewersOnAFreeLinkTeachNothing(t *testing.T) {
	f := func(name string, play func(*network)) {
		t.Helper()
		n := newNetwork(1e10)
		n.noise = 0.5
		play(n)
		n.run(time.Minute)
		if n.highest > 0 {
			t.Errorf("%s: a limit of %.0f", name, n.highest)
		}
	}
	f("slow lines", func(n *network) { n.join(30, bitRate/2, false) })
	f("players that slow down together", func(n *network) {
		n.join(30, 1e7, true)
		n.run(10 * time.Second)
		for _, v := range n.viewers {
			v.line = bitRate / 2
		}
	})
	f("slow lines that join fast ones", func(n *network) {
		n.join(200, 1e7, false)
		for range 30 {
			n.join(1, bitRate/4, false)
			n.run(time.Second)
		}
	})
}

func TestAnOrdinaryAudienceTeachesNothing(t *testing.T) {
	tier.Long(t)
	for _, size := range []int{10, 30, 100, 300} {
		n := newNetwork(1e10)
		n.noise = 0.8
		n.join(size, 5*bitRate, false)
		for range 3600 {
			v := n.viewers[n.random.IntN(size)]
			v.socket, v.queued = socket{id: n.random.Int64()}, 6*bitRate
			v.line, v.phase = bitRate*(1+8*n.random.ExpFloat64()), n.random.IntN(80)
			n.run(time.Second)
		}
		if n.highest > 0 {
			t.Errorf("%d viewers: a limit of %.0f bit rates", size, n.highest/bitRate)
		}
	}
}

// The televisions of a hotel fill its line. A viewer on a fast line must not be refused for that.
func TestTheLineOfOneHouseholdTeachesNothing(t *testing.T) {
	f := func(name string, address func(i int) netip.Addr) {
		t.Helper()
		n := newNetwork(50 * bitRate)
		for i := range 90 {
			n.join(1, 1e9, false)
			n.viewers[i].remote = address(i)
			n.run(interval)
		}
		n.run(10 * time.Second)
		if n.highest > 0 || n.behind > 0 {
			t.Errorf("%s: a limit of %.0f, and %v are behind", name, n.highest, n.behind)
		}
	}
	f("one address", func(int) netip.Addr { return netip.MustParseAddr("192.0.2.1") })
	f("one network of IPv6", func(i int) netip.Addr { return netip.AddrFrom16([16]byte{0x20, 0x01, 0xd, 0xb8, 15: byte(i)}) })
	f("both versions of IP", func(i int) netip.Addr { return netip.MustParseAddr([]string{"192.0.2.1", "2001:db8::1"}[i%2]) })
	f("beside a few others", func(i int) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, byte(min(i, 5))}) })
}
