package edge

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/audience"
	"weir/edge/cdn"
	"weir/edge/internal/live"
	"weir/edge/reach"
	"weir/edge/steering"
	"weir/internal/transport/web"
)

// An autoscaledEdge has subscribers, so it admits nobody by itself.
type autoscaledEdge struct {
	*Edge
	audience     *audience.Counter
	dead, silent atomic.Bool
	probes       atomic.Int64
}

func (e *autoscaledEdge) ping(ctx context.Context) error {
	e.probes.Add(1)
	switch {
	case e.silent.Load():
		<-ctx.Done()
		return ctx.Err()
	case e.dead.Load():
		return errors.New("connection refused")
	}
	return nil
}

// A scaledRig is a lasting edge with an uplink for 20 viewers, and autoscaled ones, whose gossip the test writes.
type scaledRig struct {
	*crowdAtRig
	edges map[string]*autoscaledEdge

	mu    sync.Mutex
	table reach.Table
}

func newScaledRig(t *testing.T, o Options, names ...string) *scaledRig {
	r := &scaledRig{edges: map[string]*autoscaledEdge{}}
	r.table = reach.Table{Self: steering.Edge{Name: "lasting"}, Secrets: reach.Secrets{"secret"}, Rush: new(reach.Rush),
		Entrance: reach.Entrance{Host: "lasting", Ports: []string{"80"}, Names: reach.NewNames(noDNS)}}
	o.Redirects = func() *reach.Table { return r.tableOf("lasting") }
	r.crowdAtRig = &crowdAtRig{offloadRig: newOffloadRig(t, o, cdn.Options{})}
	for _, name := range names {
		e := &autoscaledEdge{audience: audience.New(audience.Options{})}
		e.Edge = awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{Audience: e.audience, Subscribers: r.register.Copy,
			CORSOrigins: o.CORSOrigins, Redirects: func() *reach.Table { return r.tableOf(name) }}, web.HandlerFunc(broadcast))
		r.edges[name] = e
		r.gossip(func(t *reach.Table) {
			t.Others = append(t.Others, reach.Target{Edge: steering.Edge{Name: name, Weight: 10, Autoscaled: true},
				Sites: []string{"http://" + name + ".cdn"}, Pulse: reach.NewPulse(e.ping)})
		})
	}
	return r
}

func (r *scaledRig) tableOf(name string) *reach.Table {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := r.table
	t.Self.Name = name
	return &t
}

// gossip changes what the edges know, and lets them notice.
func (r *scaledRig) gossip(change func(*reach.Table)) {
	r.mu.Lock()
	r.table.Others = slices.Clone(r.table.Others)
	change(&r.table)
	r.mu.Unlock()
	r.run(250*time.Millisecond, nil)
}

// fill has endless MPEG-TS take 80 % of the lasting edge, and returns a viewer who starts then.
func (r *scaledRig) fill(fields ...string) *hlsViewer {
	r.endless = 16
	r.run(5*time.Second, nil)
	r.gossip(func(t *reach.Table) { t.Self.Used = 80 })
	return r.tune(r.ann+newsIndex, 1, fields...)
}

// signedURL returns where the newest segment is listed, or redirected to.
func (v *hlsViewer) signedURL() string {
	if uri := v.reload(); !strings.Contains(uri, "://") {
		return v.get(v.dir + uri).Get("Location")
	}
	return v.reload()
}

func (r *scaledRig) fetch(location string, fields ...string) got {
	r.t.Helper()
	u, err := url.Parse(location)
	if err != nil || r.edges[strings.TrimSuffix(u.Host, ".cdn")] == nil {
		r.t.Fatalf("%q leads to no autoscaled edge", location)
	}
	return ask(r.t, r.edges[strings.TrimSuffix(u.Host, ".cdn")], requestTo(u.Host, u.RequestURI(), fields...))
}

// sources returns how many of some new viewers get their segments from where.
func (r *scaledRig) sources(n int) map[string]int {
	all := map[string]int{}
	for i := range n {
		all[r.tune(r.ann+newsIndex, 1000+i).source()]++
	}
	return all
}

var (
	asMPV    = []string{"User-Agent", "mpv 0.35.1"}
	asVLC    = []string{"User-Agent", "VLC/3.0.24 LibVLC/3.0.24"}
	asIPhone = []string{"User-Agent", "AppleCoreMedia/1.0.0"}
)

// The viewer's playlist stays at the lasting edge, which counts them. The autoscaled one counts the bytes, and nobody bills those.
func TestAnAutoscaledEdgeSendsOnlySegments(t *testing.T) {
	for _, player := range [][]string{asMPV, asIPhone, {"Origin", "https://page.example"}} {
		synctest.Test(t, func(t *testing.T) {
			r := newScaledRig(t, Options{CORSOrigins: []string{"https://page.example"}}, "x")
			r.use(provider("a", cdn.Overflow))
			v := r.fill(player...)
			want(t, "listed", strings.Contains(v.reload(), "://"), slices.Equal(player, asIPhone))
			g := r.fetch(v.signedURL()+"&CMCD=sid%3D%22a%22", "Origin", "null")
			want(t, "status", g.Status, http.StatusOK)
			want(t, "CORS", g.Get(web.AllowOrigin), "*")
			want(t, "private", strings.Contains(g.Get("Cache-Control"), "private"), true)
			want(t, "loading there", r.edges["x"].SegmentViewers(), 1)
			want(t, "counted as the CDN's overflow", counted(r.Edge, "weir_cdn_overflowing"), 0.0)

			r.viewers = append(r.viewers, v)
			r.run(20*time.Second, nil)
			want(t, "loading there later", r.edges["x"].SegmentViewers(), 0)
			r.edges["x"].audience.Count()
			there, here := r.edges["x"].audience.Snapshot().Channels, r.audience.Snapshot().Channels
			hasViewers := func(c audience.Channel) bool { return c.Viewers > 0 }
			if g.Sent == nil || slices.ContainsFunc(there, hasViewers) || len(here) != 1 || here[0].Viewers != 1 {
				t.Errorf("the autoscaled edge counts %+v, and the lasting one %+v", there, here)
			}
		})
	}
}

func TestASignedURLOpensOneSegmentAtOneEdge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newScaledRig(t, Options{}, "x", "y")
		r.gossip(func(t *reach.Table) { t.Others = t.Others[:1] })
		v := r.fill(asMPV...)
		signed := v.signedURL()
		f := func(what, location string, status int) {
			t.Helper()
			want(t, what, r.fetch(location).Status, status)
		}
		path, query, _ := strings.Cut(signed, "?")
		f("as it is", signed, http.StatusOK)
		f("unsigned", path, http.StatusForbidden)
		f("another edge", strings.Replace(signed, "//x", "//y", 1), http.StatusForbidden)
		f("another rendition", strings.Replace(signed, "/hd/", "/sd/", 1), http.StatusForbidden)
		f("another segment", strings.Replace(signed, "/e-", "/e-1", 1), http.StatusForbidden)
		f("the playlist", "http://x.cdn/live/news/hd/index.m3u8?"+query, http.StatusForbidden)
		f("a later expiry", strings.Replace(signed, "weir_sig=", "weir_sig=1", 1), http.StatusForbidden)

		r.gossip(func(t *reach.Table) { t.Secrets = reach.Secrets{"next", "secret"} })
		next := v.signedURL()
		f("while its secret is accepted", signed, http.StatusOK)
		r.gossip(func(t *reach.Table) { t.Secrets = reach.Secrets{"next"} })
		f("afterwards", signed, http.StatusForbidden)
		f("with the next secret", next, http.StatusOK)
		wait(2 * time.Minute)
		f("expired", next, http.StatusForbidden)

		r.gossip(func(t *reach.Table) { t.Secrets = reach.Secrets{""} })
		f("without a secret", "http://x.cdn/live/news/hd/e-1.m4s?"+
			reach.SignSegment("", "x", "/live/news/hd/e-1.m4s", time.Now().Add(time.Hour)), http.StatusForbidden)
	})
}

// VLC would end at a redirect to a dead edge, and mpv would hang at a silent one. Gossip has not noticed yet.
func TestNoViewerIsRedirectedToAnEdgeThatHasJustDied(t *testing.T) {
	for _, isSilent := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			r := newScaledRig(t, Options{}, "x", "y")
			v := r.fill(asMPV...)
			first := v.source()
			for _, next := range []string{map[string]string{"x": "y", "y": "x"}[first], "edge"} {
				e := r.edges[v.source()]
				e.dead.Store(true)
				e.silent.Store(isSilent)
				wait(50 * time.Millisecond)
				began := time.Now()
				want(t, "the next segment", v.source(), next)
				want(t, "within a second", time.Since(began) <= time.Second, true)
			}
		})
	}
}

func TestViewersShareTheProbesOfAnEdge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newScaledRig(t, Options{}, "x")
		v := r.fill(asMPV...)
		for range 100 {
			want(t, "source", v.source(), "x")
			wait(10 * time.Millisecond)
		}
		if n := r.edges["x"].probes.Load(); n > 21 {
			t.Errorf("%d probes in a second", n)
		}
	})
}

// An iPhone refuses a playlist in which a segment has moved. It still loads the listed ones from a drained edge, and skips
// those of a dead one.
func TestListedSegmentsStayWhenAnEdgeLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newScaledRig(t, Options{}, "x")
		v, other := r.fill(asIPhone...), r.tune(r.ann+newsIndex, 2, asMPV...)
		listed := v.reload()
		want(t, "at first", v.source(), "x")
		r.gossip(func(t *reach.Table) { t.Others[0].Closed = true })
		want(t, "a redirect after the drain", other.source(), "edge")
		want(t, "new segments after the drain", v.watch(4*time.Second), "[edge]")
		want(t, "gaps", v.gaps, 0)
		want(t, "a listed segment", r.fetch(listed).Status, http.StatusOK)

		r.gossip(func(t *reach.Table) { t.Others[0].Closed = false })
		want(t, "after an undrain", v.watch(4*time.Second), "[x]")
		wait(time.Millisecond)
		r.edges["x"].dead.Store(true)
		want(t, "after its death", v.watch(4*time.Second), "[x edge]")
		want(t, "gaps", v.gaps > 0, true)
	})
}

// An iPhone loads a video's playlist once, so it would end with the edge.
func TestAVideoIsNeverListedAtAnAutoscaledEdge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newScaledRig(t, Options{}, "x")
		r.fill()
		r.run(20*time.Second, nil)
		g := get(t, r, r.ann+filmDir+"hd/index.m3u8", append(asIPhone, "Accept-Encoding", "gzip")...)
		want(t, "signed", g.Get("Cache-Control") == "private, no-store", false)
	})
}

func TestOnlyWhatAutoscaledEdgesCannotTakeGoesToTheCDN(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newScaledRig(t, Options{}, "x", "y", "far")
		r.gossip(func(t *reach.Table) { t.Others[1].Weight, t.Others[2].Zone = 30, "far" })
		r.use(provider("a", cdn.Overflow))
		r.fill()
		if got := r.sources(400); len(got) != 2 || got["x"] < 70 || got["y"] < 270 {
			t.Errorf("by weight in the viewers' zone: %v", got)
		}
		r.gossip(func(t *reach.Table) { t.Others[0].Closed, t.Others[1].Used = true, 90 })
		if got := r.sources(400); len(got) != 2 || got["far"] < 70 || got["y"] < 270 {
			t.Errorf("a full edge has to lose nearly a quarter: %v", got)
		}
		r.gossip(func(t *reach.Table) { t.Others[2].Closed = true })
		if got := r.sources(400); len(got) != 2 || got["a"] < 70 || got["y"] < 270 {
			t.Errorf("the CDN has to get only that quarter: %v", got)
		}
		r.gossip(func(t *reach.Table) { t.Others[1].Used = 50 })
		r.run(11*time.Second, nil)
		want(t, "with room again", r.sources(50), "map[y:50]")
	})
}

// Viewers who were playing before the peak make room for endless MPEG-TS without any CDN, and return after it.
func TestRunningViewersMoveToAnAutoscaledEdgeAndReturn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newScaledRig(t, Options{}, "x")
		for range 10 {
			r.arrive(1, "steady.m3u8")
			r.run(4*time.Second, nil)
		}
		want(t, "at first", r.onEdge, 10)
		for r.endless < 15 {
			r.endless++
			r.run(6*time.Second, nil)
		}
		r.run(30*time.Second, nil)
		want(t, "at the peak", r.onEdge, 0)
		r.endless = 0
		r.run(3*time.Minute, nil)
		want(t, "afterwards", r.onEdge, 10)
	})
}

// VLC ends if an edge dies during its request. So it moves only when the others have not made enough room.
func TestVLCGoesToAnAutoscaledEdgeLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newScaledRig(t, Options{}, "x")
		for i := range 8 {
			r.viewers = append(r.viewers, r.tune(r.ann+newsIndex, 100+i, asVLC...))
			r.run(4*time.Second, nil)
		}
		r.arrive(4, "steady.m3u8")
		f := func(endless int) {
			r.endless = endless
			r.run(90*time.Second, nil)
		}
		f(7)
		want(t, "at 75 %", r.onEdge, 8)
		want(t, "one who starts then", r.tune(r.ann+newsIndex, 200, asVLC...).source(), "edge")
		r.endless = 14
		r.run(3*time.Second, nil)
		f(7)
		want(t, "after a spike", r.onEdge, 8)
		f(12)
		if r.onEdge == 0 || r.onEdge > 4 {
			t.Errorf("%d stay beside 60 %% of endless MPEG-TS", r.onEdge)
		}
		f(0)
		f(0)
		want(t, "after the peak", r.onEdge >= 11, true)

		r.viewers, r.endless = nil, 17
		r.run(5*time.Second, nil)
		want(t, "one who starts at 85 %", r.tune(r.ann+newsIndex, 201, asVLC...).source(), "x")
		r.use(provider("a", cdn.Overflow))
		want(t, "with a CDN", r.tune(r.ann+newsIndex, 202, asVLC...).source(), "a")
	})
}

func TestAStartGoesToAnAutoscaledEdgeOnlyBeforeARefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newScaledRig(t, Options{}, "x")
		device := 0
		f := func(path, host string, fields ...string) {
			t.Helper()
			device++
			g := ask(t, r, requestTo("lasting", r.ann+path, append(fields, "User-Agent", fmt.Sprint("player ", device))...))
			to, _ := url.Parse(g.Get("Location"))
			want(t, path, to.Host, host)
			want(t, "refused", g.Status == http.StatusServiceUnavailable, false)
		}
		withCookie := []string{"Origin", "http://lasting", "Cookie", "a=b"}
		load := func(percent int) {
			r.endless = percent / 5
			r.run(8*time.Second, nil)
			r.gossip(func(t *reach.Table) { t.Self.Used = percent })
		}
		load(60)
		f(newsIndex, "")
		f(newsIndex, "", withCookie...)
		f("/live/news/index.ts", "")
		load(100)
		f(newsIndex, "")
		f("/live/news/steady.mpd", "")
		f(newsIndex, "x.cdn", withCookie...)
		f("/live/news/index.ts", "x.cdn")

		load(60)
		r.gossip(func(t *reach.Table) { t.Self.Autoscaled = true })
		f(newsIndex, "x.cdn")
		r.gossip(func(t *reach.Table) {
			t.Others = append(t.Others, reach.Target{Edge: steering.Edge{Name: "old", Weight: 1, Used: 40}, Sites: []string{"http://old"}})
		})
		f("/live/news/index.ts", "old")
	})
}

// A viewer behind a proxy may be unable to reach any other host.
func TestAViewerBehindAProxyGetsNoSegmentFromAnAutoscaledEdge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newScaledRig(t, Options{}, "x")
		v := r.fill("X-Forwarded-For", "192.0.2.1")
		r.run(30*time.Second, nil)
		want(t, "source", v.source(), "edge")
	})
}
