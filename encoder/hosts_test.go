package encoder

import (
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"weir/encoder/ffmpeg"
	"weir/encoder/input"
)

func limited(n int) *hosts { return &hosts{limit: func(string) int { return n }} }

// leaseOf returns a lease of a channel of its own; nil: the host refuses it.
func leaseOf(h *hosts, connection string, p priority) *lease {
	l := &lease{hosts: h, connection: connection, channel: &channel{}, priority: p, released: make(chan struct{})}
	if !h.acquire(l, allowance{host: "iptv.example", limit: h.limit("")}) {
		return nil
	}
	return l
}

func TestTheConnectionThatIsNeededLeastGivesWay(t *testing.T) {
	h := limited(4)
	air, spare, left, failing := leaseOf(h, "a", needed), leaseOf(h, "b", standby), leaseOf(h, "c", lingering), leaseOf(h, "d", retrying)
	if leaseOf(h, "e", needed) == nil || !left.revoked || spare.revoked {
		t.Error("a channel without viewers does not give way first")
	}
	if leaseOf(h, "f", standby) != nil {
		t.Error("a standby displaces another")
	}
	if leaseOf(h, "g", needed) == nil || !spare.revoked {
		t.Error("a standby keeps a viewer out")
	}
	if leaseOf(h, "h", needed) != nil || air.revoked || failing.revoked {
		t.Error("a channel with viewers loses its connection, or does so while it reconnects")
	}
}

func TestProgrammesOfOneMultiplexCountAsOneConnection(t *testing.T) {
	h := limited(1)
	if leaseOf(h, "a", lingering) == nil || leaseOf(h, "a", needed) == nil || leaseOf(h, "b", needed) != nil {
		t.Errorf("%d leases", len(h.leases["iptv.example"]))
	}
}

// A provider refuses a connection that opens before it has seen the last one close.
func TestASourceConnectsAfterTheOneThatItDisplacesHasClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, began := limited(1), time.Now()
		old, next := leaseOf(h, "a", lingering), leaseOf(h, "b", needed)
		time.AfterFunc(time.Second, old.release)
		next.await(t.Context())
		if time.Since(began) != time.Second+HangUp {
			t.Errorf("it connects after %v", time.Since(began))
		}
		next.release()
		<-next.released
		if len(h.leases) > 0 {
			t.Error("the host is not forgotten")
		}
	})
}

// A viewer who changes channels waits for the old one to give way. One who would displace another viewer is refused
// with that viewer's next request, which an edge's own reloads are not.
func TestARefusalComesAsSoonAsAnotherViewerShows(t *testing.T) {
	in, err := input.Parse("http://iptv.example/1.ts")
	if err != nil {
		t.Fatal(err)
	}
	e, now := &env{tools: &ffmpeg.Tools{}, hosts: hosts{limit: func(string) int { return 1 }}}, time.Now()
	connect := func() *channel {
		c := newChannel(Channel{Inputs: []input.Input{in}, Segment: 2 * time.Second, Linger: time.Hour}, e, nil, slog.New(slog.DiscardHandler))
		c.demand = demandOf(&c.Channel, nil)
		c.demand.note(now, Request{})
		c.mayConnect(c.sources[0], needed, now)
		return c
	}
	holder, other := connect(), connect()
	f := func(after time.Duration, want error) {
		t.Helper()
		if err := other.refusal(now, now.Add(after)); !errors.Is(err, want) {
			t.Errorf("after %v: %v, want %v", after, err, want)
		}
	}
	f(time.Second, nil)
	f(viewerWait, pending{ErrNoConnection})
	holder.demand.note(now.Add(2*time.Second), Request{Cache: "edge", Ahead: true})
	f(2*time.Second, nil)
	holder.demand.note(now.Add(2*time.Second), Request{Cache: "edge"}) // it waits for the channel to open
	f(2*time.Second, nil)
	holder.demand.playable = true
	holder.demand.note(now.Add(time.Second), Request{Cache: "edge", Chunk: true})
	f(2*time.Second, nil)
	holder.demand.note(now.Add(2*time.Second), Request{})
	f(2*time.Second, ErrNoConnection)
	if MayOpen(other.refusal(now, now.Add(viewerWait))) {
		t.Error("the request would be repeated")
	}
}
