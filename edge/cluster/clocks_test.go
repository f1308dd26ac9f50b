package cluster

import (
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
)

// An edge whose clock is wrong is known, by name and by how much, long before
// the others refuse what it asks; and again when it is right.
func TestClocksThatDifferAreTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out lines
		var wrong atomic.Int64
		w := newWorld(t)
		defer w.end()
		w.start("a", func(o *Options) { o.Log = slog.New(slog.NewTextHandler(&out, nil)) })
		w.start("b", nil)
		w.start("c", func(o *Options) {
			wrong.Store(int64(-1500 * time.Millisecond))
			o.now = func() time.Time { return time.Now().Add(time.Duration(wrong.Load())) }
		})
		w.within(joinTime, all(3, "a", "b", "c"))
		f := func(by time.Duration, told int, of string) {
			t.Helper()
			synctest.Wait()
			wrong.Store(int64(by))
			time.Sleep(8 * time.Second) // each has probed each
			synctest.Wait()
			a, c := w.nodes["a"], w.nodes["c"]
			if got := a.value("weir_cluster_clock_skew_seconds"); got != by.Abs().Seconds() || a.ClockSkew() != by.Abs() || c.ClockSkew() != by.Abs() {
				t.Errorf("%v off: gauge %v, a says %v, c says %v", by, got, a.ClockSkew(), c.ClockSkew())
			}
			for _, m := range a.Members() {
				if want := map[string]float64{"c": by.Seconds()}[m.Name]; m.Ahead != want {
					t.Errorf("%v off: %s is ahead by %v", by, m.Name, m.Ahead)
				}
			}
			if n := strings.Count(out.String(), of); n != told {
				t.Errorf("%v off: told %d times:\n%s", by, n, out.String())
			}
		}
		f(-1500*time.Millisecond, 0, "clocks of edges differ")
		f(2*time.Second, 1, `edge=c clock_ahead=2s`)
		f(25*time.Second, 1, "clocks of edges differ")
		f(-time.Hour, 1, "clocks of edges differ")
		f(1200*time.Millisecond, 0, "clocks of edges agree again")
		f(500*time.Millisecond, 1, "clocks of edges agree again")
		w.nodes["c"].kill()
		w.within(20*time.Second, all(2, "a", "b"))
		if got := w.nodes["a"].ClockSkew(); got != 0 {
			t.Errorf("a clock that has gone is still off by %v", got)
		}
	})
}

// What the way there and back may account for is not held against a clock, and
// a response without a time is passed over.
func TestSlowNetworkIsNoWrongClock(t *testing.T) {
	c := newCluster(t, Options{})
	d := delegate{c}
	c.members["b"] = &member{name: "b"}
	now := time.Unix(1_800_000_000, 0)
	c.opts.now = func() time.Time { return now }
	payload := d.AckPayload()
	f := func(name string, rtt time.Duration, payload []byte, told bool) {
		t.Helper()
		d.NotifyPingComplete(&memberlist.Node{Name: name}, rtt, payload)
		if c.skews[name].warned != told {
			t.Errorf("rtt %v: %+v", rtt, c.skews[name])
		}
	}
	f("b", 5*time.Second, payload, false)
	f("b", time.Second, nil, false)
	f("b", time.Second, []byte("a later version"), false)
	f("b", time.Second, append([]byte{9}, payload[1:]...), false)
	f("stranger", time.Hour, payload, false)
	now = now.Add(5 * time.Second)
	f("b", 2*time.Second, payload, true)
	if len(c.skews) != 1 {
		t.Errorf("%v", c.skews)
	}
}
