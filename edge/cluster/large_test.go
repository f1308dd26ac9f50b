package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/web"
)

// A hundred edges start together while their packets are lost and late, as on machines that are out of
// processor time. Afterwards they agree, and gossip falls back to the probes alone.
func TestAnOverloadedClusterCalmsDown(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // each packet leaves 80 kB of garbage
	synctest.Test(t, func(t *testing.T) {
		const n = 100
		w := newWorld(t)
		defer w.end()
		var packets atomic.Int64
		w.net.Observe = func(_, _ string, _ bool, _ int) { packets.Add(1) }
		rate := func(d time.Duration) float64 {
			packets.Store(0)
			time.Sleep(d)
			return float64(packets.Load()) / n / d.Seconds()
		}
		w.net.Trouble(0.1, 100*time.Millisecond)
		var names []string
		for i := range n {
			names = append(names, fmt.Sprint("n", i))
			w.start(names[i], func(o *Options) { o.Ramp = 30 * time.Second })
		}
		w.within(time.Minute, all(n, names...))
		w.net.Trouble(0.2, 600*time.Millisecond) // longer than a probe may take
		strained := rate(40 * time.Second)
		w.net.Trouble(0, 0)
		took := w.within(time.Minute, all(n, names...))
		time.Sleep(70 * time.Second)
		calm := rate(10 * time.Second)
		t.Logf("packets of an edge in a second: %.1f under strain, %.1f later; %d lost members; whole %v after the trouble", strained, calm, w.deaths(), took)
		if strained > 15 || calm > 3 {
			t.Error("too many packets")
		}
		if i := slices.IndexFunc(names, func(name string) bool { return w.nodes[name].Hash() != w.nodes["n0"].Hash() }); i >= 0 {
			t.Errorf("%s has other owners than n0", names[i])
		}
	})
}

// The pacing relies on what memberlist does not promise.
func TestMemberlistIsTheVersionThatPacingWasCheckedWith(t *testing.T) {
	const checked = "github.com/hashicorp/memberlist v0.7.0\n"
	if mod, err := os.ReadFile("../../go.mod"); err != nil || !strings.Contains(string(mod), checked) {
		t.Errorf("go.mod lacks %q (%v). Before you change this test, check that the new version still has the queue Memberlist.broadcasts and the ticker of gossip as the second of Memberlist.tickers, "+
			"and after Create reads GossipNodes and SuspicionMult only under the lock that it holds during NotifyAlive", checked, err)
	}
}

// A program that imports this package may select a memberlist whose queue has another name. Its edge warns, and joins a
// large cluster all the same.
func TestGossipRunsWithoutPacingIfTheQueueIsMissing(t *testing.T) {
	tier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		var names []string
		for i := range largeCluster + 1 {
			names = append(names, fmt.Sprint("n", i))
			w.start(names[i], nil)
		}
		var log strings.Builder
		opts := w.nodes["n0"].opts
		opts.Name, opts.Transport = "newer", w.net.Transport("newer")
		opts.Registerer, opts.OnChange = nil, nil
		opts.Log = slog.New(slog.NewTextHandler(&log, nil))
		c := newCluster(t, opts)
		c.pacer.queueField = "renamed"
		ctx, stop := context.WithCancel(t.Context())
		n := &node{Cluster: c, stop: stop}
		w.nodes["newer"] = n
		go func() { _ = c.Run(ctx) }()
		w.within(time.Minute, all(largeCluster+2, append(names, "newer")...))
		n.kill()
		if text := log.String(); strings.Count(text, `level=WARN msg="gossip is not paced`) != 1 || !strings.Contains(text, "no field renamed") {
			t.Error(text)
		}
		if w.nodes["n0"].pacer.run.Load() == nil {
			t.Error("with this version of memberlist gossip is not paced either")
		}
	})
}

// Each member confirms a purge within seconds, though one relay is silent and another
// relays nothing. Only the silent member is named as missing.
func TestAFailedRelayHidesNoConfirmation(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	synctest.Test(t, func(t *testing.T) {
		w := newTalk(t)
		defer w.end()
		var names []string
		var sent atomic.Int32
		for i := range 70 { // n00 has groups of nine, from n01 on
			names = append(names, fmt.Sprintf("n%02d", i))
			w.tells(names[i], false, func(o *Options) {
				dial := o.Dial
				o.Dial = func(to, addr string) web.Handler {
					return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
						sent.Add(int32(btoi(i == 0)))
						switch to {
						case "n01", "n22":
							<-ctx.Done()
							return nil, ctx.Err()
						case "n10":
							req.Header.Del("Weir-Relay")
						}
						return dial(to, addr).Serve(ctx, req)
					})
				}
			})
		}
		w.within(joinTime, all(len(names), names...))
		ctx, cancel := context.WithTimeout(t.Context(), 1100*time.Millisecond)
		defer cancel()
		issuer := w.nodes["n00"]
		w.net.Trouble(0, time.Minute) // so that no exchange of states brings a confirmation
		if left := missing(issuer.Await(ctx, issue(t, issuer, "a"))); !slices.Equal(left, []string{"n01", "n22"}) || sent.Load() != 8+9+8+1 {
			t.Errorf("%v are missing after %d requests", left, sent.Load())
		}
	})
}

func FuzzGossipMessage(f *testing.F) {
	f.Add([]byte("\x03\x01a\x01z\x02\x00\x00\x00\x00\x00\x00\x00\x00\x01btext"))
	f.Fuzz(func(t *testing.T, p []byte) {
		c := newCluster(t, Options{})
		defer c.Close()
		delegate{c}.NotifyMsg(p)
		if got := c.Notes(); len(got) > 0 {
			t.Errorf("a node without members has notes: %q", got)
		}
	})
}
