package trial

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
)

// provider returns a URL of the source, at which admit decides about each connection.
func (f *fleet) provider(admit func(*http.Request) bool) string {
	source, _ := url.Parse(f.source)
	proxy := httputil.NewSingleHostReverseProxy(source)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if admit(r) {
			proxy.ServeHTTP(w, r)
		} else {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	f.Cleanup(func() { s.CloseClientConnections(); s.Close() })
	return s.URL + "/live.ts"
}

// Viewers of steady HLS, steady DASH and HLS in MPEG-TS watch channels that weir copies, encodes, opens on demand and receives
// by RTMP. Their provider takes 4 s for each connection. The channels move between single origins and a pair.
func TestAPlannedMoveStallsNoSteadyViewer(t *testing.T) {
	tier.In(t, tier.Timing)
	story(t)
	f := newFleet(t)
	slow := f.provider(func(r *http.Request) bool { return backoff.Sleep(r.Context(), 4*time.Second) })
	key, port := filepath.Join(t.TempDir(), "peer.key"), testport.Loopback(t, 2)
	if err := os.WriteFile(key, []byte(strings.Repeat("3f9c1b7e5a2d48f6", 4)), 0o600); err != nil {
		t.Fatal(err)
	}
	receiver := f.join("origin", "o1", "", "")
	f.awaitNodes(1)
	channels := []string{"copied", "encoded", "demanded", "pushed"}
	f.add(receiver, "copied", map[string]any{"input": slow})
	f.add(receiver, "encoded", map[string]any{"input": slow, "ladder": "240p"})
	f.add(receiver, "demanded", map[string]any{"input": slow, "on_demand": true})
	f.ffmpeg("-g 20 -f flv rtmp://" + receiver.rtmp + "/live/pushed")
	receiver.placement("pushed", anywhere)
	second := f.join("origin", "o2", "", "")
	a, b := port(), port()
	for name, own := range map[string]string{"p1": a, "p2": b} {
		f.join("origin", name, "pair: studio", fmt.Sprintf("peer: {listen: %s, origins: [%s, %s], key_file: %s}\n", own, a, b, key))
	}
	f.awaitNodes(4)
	f.startEdge()
	play := func() {
		after := time.Now().Add(8 * time.Second)
		f.edge.until("further segments of all channels", func() bool {
			all := true
			for _, name := range channels { // each request keeps a channel on demand open
				m, _ := f.edge.live(name)
				all = all && m != nil && len(m.Segments) > 3 && m.Segments[len(m.Segments)-1].ProgramDateTime.After(after)
			}
			return all
		})
	}
	play()
	watched := func(what string, change func()) {
		viewers := map[string]func() bench.Report{}
		for _, name := range channels {
			for _, file := range []string{"steady.m3u8", "steady.mpd", "ts.m3u8"} {
				viewers[name+"/"+file] = f.edge.watchFile(file, true, name)
			}
		}
		change()
		play()
		var stalls int64
		for name, stop := range viewers {
			r := stop()
			t.Logf("%s, %s: stalled for %v", what, name, r.Stalled)
			f.sawNoError(r)
			stalls += r.Stalls + r.Silences
		}
		tier.AtMost(t, "stalls of steady viewers at "+what, stalls, 0)
	}
	moveTo := func(node string) func() {
		return func() {
			for _, name := range channels {
				receiver.command("fleet", "move", name, node)
				receiver.placement(name, func(p api.Placement) bool { return p.Origin == node })
			}
		}
	}
	watched("a move to a pair", moveTo("studio"))
	watched("a move from a pair", moveTo("o2"))
	watched("a stop", func() { second.stopped() })
	watched("the return", func() {
		second.start()
		for _, name := range channels {
			receiver.placement(name, func(p api.Placement) bool { return p.Origin == "o2" })
		}
	})
}

// The next origin lists the last segment of a stopped one only with its own first, for which a slow provider makes it wait.
func TestAStoppedOriginServesItsLastSegmentAfterASlowMove(t *testing.T) {
	story(t)
	f := newFleet(t)
	var admitsAt atomic.Int64
	input := f.provider(func(r *http.Request) bool {
		return backoff.Sleep(r.Context(), time.Until(time.UnixMilli(admitsAt.Load())))
	})
	first := f.join("origin", "o1", "", "")
	f.awaitNodes(1)
	f.add(first, "news", map[string]any{"input": input})
	f.join("origin", "o2", "", "")
	f.awaitNodes(2)
	f.startEdge()
	f.edge.awaitLive("news", time.Now().Add(8*time.Second))
	var viewers []func() bench.Report
	for _, file := range []string{"steady.m3u8", "steady.mpd", "ts.m3u8"} {
		viewers = append(viewers, f.edge.watchFile(file, true, "news"))
	}
	admitsAt.Store(time.Now().Add(8 * time.Second).UnixMilli())
	first.stopped()
	f.edge.awaitLive("news", time.Now().Add(6*time.Second))
	for _, stop := range viewers {
		f.sawNoError(stop())
	}
}

// A provider refuses further connections. The channel stays on air where it is, and moves once the provider admits them.
func TestAChannelMovesOnlyToANodeThatReadsItsInput(t *testing.T) {
	story(t)
	f := newFleet(t)
	var closed atomic.Bool
	input := f.provider(func(*http.Request) bool { return !closed.Load() })
	first := f.join("origin", "o1", "", "")
	f.awaitNodes(1)
	for _, name := range []string{"news", "sport"} {
		f.add(first, name, map[string]any{"input": input + "?password=hidden"})
		first.awaitLive(name, time.Time{})
	}
	second := f.join("origin", "o2", "", "")
	f.awaitNodes(2)
	closed.Store(true)
	_, unmoved := first.api.MoveChannel(t.Context(), "news", api.MoveRequest{To: "o2"})
	_, undrained := second.api.DrainNode(t.Context(), "o1", true)
	for _, err := range []error{unmoved, undrained} {
		if said := fmt.Sprint(err); !strings.Contains(said, "o2 cannot read its input") || !strings.Contains(said, "403") || strings.Contains(said, "hidden") {
			t.Errorf("the operator reads: %s", said)
		}
	}
	closed.Store(false)
	says := func(want string, args ...string) {
		t.Helper()
		if said := strings.Join(strings.Fields(second.command(args...)), " "); !strings.Contains(said, want) {
			t.Errorf("weir %v says %q, want %q", args, said, want)
		}
	}
	says("news o1 o2 would move", "fleet", "rebalance", "--dry-run")
	says("news o1 o2 moved", "fleet", "rebalance")
	says("No move", "fleet", "rebalance")
	says("on o2 already", "fleet", "move", "news", "o2")
	second.awaitLive("news", time.Now())
	closed.Store(true)
	says("o1 draining origin 0", "fleet", "drain", "o1", "--force")
}
