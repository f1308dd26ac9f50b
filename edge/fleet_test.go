package edge

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/edge/internal/live"
	"weir/edge/internal/peers"
	"weir/edge/internal/request"
	"weir/internal/base/cowmap"
	"weir/internal/protocol/directory"
	"weir/internal/transport/web"
	"weir/playlist"
)

// A fleetOrigin publishes the channels that its own directory gives it, and passes requests for the others on.
type fleetOrigin struct {
	*twin
	name    string
	fleet   map[string]*fleetOrigin
	knows   atomic.Pointer[directory.Directory]
	handler web.Handler

	refuses, silent, starting, unaware atomic.Bool
	cutOff                             atomic.Bool // from the database
	reads, own, passed                 atomic.Int64
}

func (o *fleetOrigin) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if req.Path == directory.Path {
		o.reads.Add(1)
	}
	if !o.refuses.Load() && !o.silent.Load() {
		resp, err := o.handler.Serve(ctx, req)
		if !o.refuses.Load() && !o.silent.Load() {
			return resp, err
		}
	}
	if o.silent.Load() {
		return silent(ctx, req)
	}
	return unreachable(ctx, req)
}

func (o *fleetOrigin) viewers(ctx context.Context, req *web.Request) (resp *web.Response, err error) {
	p, known := o.knows.Load().Channels.Lookup(directory.Channel(req.Path))
	if !known || strings.Contains(req.Path, "/"+o.name+"-") { // it keeps its media when the channel has left
		return o.twin.Serve(ctx, req)
	}
	if len(p.Origins) > 0 && !strings.Contains(strings.Join(p.Origins, ""), o.name) {
		o.passed.Add(1)
		if resp, err = o.fleet[p.Origins[0]].Serve(ctx, req); err != nil && ctx.Err() == nil {
			return web.Text(http.StatusBadGateway, "the channel's origin cannot be reached\n"), nil
		}
		return resp, err
	}
	o.own.Add(1)
	switch {
	case len(p.Origins) == 0 || o.starting.Load():
		return web.Text(http.StatusServiceUnavailable, "nothing is published yet\n"), nil
	case o.unaware.Load():
		return web.Text(http.StatusNotFound, "no such channel\n"), nil
	case strings.HasSuffix(req.Path, "/master.m3u8"):
		resp = web.NewResponse(200, web.String("#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\n"+o.name+"/index.m3u8\n"), "Cache-Control", "max-age=60, stale-if-error=60")
	case strings.Contains(req.Path, "/b/") && o.name != "b":
		resp = web.NewResponse(404, web.String("no\n"), "Cache-Control", "max-age=10")
	default:
		if resp, err = o.twin.Serve(ctx, req); err != nil {
			return nil, err
		}
		if resp.Status == 200 && strings.HasSuffix(req.Path, ".m3u8") {
			resp.Header.Set("Cache-Control", "max-age=1, stale-if-error=60")
		}
	}
	resp.Header.Set(directory.GenerationField, fmt.Sprint(p.Generation))
	return resp, nil
}

// A fleetWorld has three origins. Channel news is at b to begin with, and channel sport at c.
type fleetWorld struct {
	*testing.T
	ctx     context.Context
	a, b, c *fleetOrigin
	placing sync.Mutex // guards id and placed, since timers place channels too
	id      string
	placed  map[string]directory.Placement
	log     lockedText
}

type lockedText struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lockedText) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *lockedText) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

const newsList, sportList = "/live/news/r/index.m3u8", "/live/sport/r/index.m3u8"

func withFleet(t *testing.T, test func(w *fleetWorld)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		w, all := &fleetWorld{T: t, ctx: ctx, id: "one", placed: map[string]directory.Placement{}}, map[string]*fleetOrigin{}
		for _, name := range []string{"a", "b", "c"} {
			o := &fleetOrigin{twin: newTwin(), name: name, fleet: all}
			o.epochs[0], o.tower.name = name, name
			o.handler = directory.NewServer(o.knows.Load).Before(web.HandlerFunc(o.viewers))
			all[name] = o
		}
		w.a, w.b, w.c = all["a"], all["b"], all["c"]
		w.place("news", "b")
		w.place("sport", "c")
		test(w)
		cancel()
		wait(40 * time.Second)
	})
}

// place gives a channel its next generation.
func (w *fleetWorld) place(channel string, origins ...string) {
	w.placing.Lock()
	defer w.placing.Unlock()
	was := w.placed[channel]
	w.placed[channel] = directory.Placement{Generation: was.Generation + 1, Origins: origins, Former: was.Origins}
	for _, o := range w.a.fleet {
		if !o.cutOff.Load() {
			o.knows.Store(&directory.Directory{Fleet: w.id, Self: o.name, Channels: cowmap.Of(w.placed)})
		}
	}
}

func (w *fleetWorld) edge(o Options, origins ...web.Handler) *Edge {
	o.Log = slog.New(slog.NewTextHandler(&w.log, nil))
	e := awareEdge(w.T, live.PlaylistsOptions{NoPrefetch: true}, o, origins...)
	go e.RunProbes(w.ctx)
	synctest.Wait()
	return e
}

// behind returns an edge for which another one owns all keys, or is the shield.
func (w *fleetWorld) behind(up *Edge, shield bool, name string) (*Edge, *ring) {
	other := &ring{self: name, owner: func(string) string { return "up" }, peers: map[string]*ringPeer{"up": {"up", up.PeerHandler()}}}
	o := Options{Node: name, Peers: other}
	if shield {
		o.Peers, o.Shield = alone(name), peers.Ring(other)
	}
	return w.edge(o, w.a, w.b, w.c), other
}

func alone(name string) *ring { return &ring{self: name, owner: func(string) string { return name }} }

// air has origins publish a part each half second.
func (w *fleetWorld) air(d time.Duration, at ...*fleetOrigin) {
	for range d / (500 * time.Millisecond) {
		wait(500 * time.Millisecond)
		for _, o := range at {
			o.twin.air()
		}
	}
}

// poll reloads a playlist as a player without blocking requests does, and returns the newest version.
func (w *fleetWorld) poll(e *Edge, path string) *pairedViewer {
	v := &pairedViewer{}
	go func() {
		names := map[uint64]string{}
		for ; w.ctx.Err() == nil; time.Sleep(700 * time.Millisecond) {
			asked := time.Now()
			resp, err := e.Serve(w.ctx, newRequest("GET", path))
			if err != nil {
				return
			}
			g := read(resp)
			m, err := playlist.ParseUpdate([]byte(g.text))
			if g.Status != 200 || err != nil || v.list != nil && (m.Next() < v.list.Next() || m.MediaSequence < v.list.MediaSequence) {
				w.Errorf("%s: %d %q: %v", path, g.Status, g.text, err)
				return
			}
			for i, s := range m.Segments {
				n := m.MediaSequence + uint64(i)
				if was := names[n]; was != "" && was != s.URI {
					w.Errorf("%s: segment %d was %s, and is %s", path, n, was, s.URI)
				}
				names[n] = s.URI
			}
			v.mu.Lock()
			v.list, v.longest = m, max(v.longest, time.Since(asked))
			v.mu.Unlock()
		}
	}()
	return v
}

// sees fails unless the viewer has only that origin's segments, and has never waited longer than most.
func (w *fleetWorld) sees(v *pairedViewer, origin string, most time.Duration) {
	w.Helper()
	got := v.sketch()
	v.mu.Lock()
	defer v.mu.Unlock()
	if strings.Trim(got, origin) != "" || v.longest > most {
		w.Errorf("the viewer has %s and waited for %v, want only %s and at most %v", got, v.longest, origin, most)
	}
}

func TestRequestsGoToTheOriginThatHasTheChannel(t *testing.T) {
	withFleet(t, func(w *fleetWorld) {
		e := w.edge(Options{}, w.a, w.b, w.c)
		news, sport := watchPair(w.ctx, w.T, e, newsList, ""), w.poll(e, sportList)
		w.air(61*time.Second, w.b, w.c)
		w.sees(news, "b", 500*time.Millisecond)
		w.sees(sport, "c", 0)
		want(w.T, "requests passed on", w.a.passed.Load()+w.b.passed.Load()+w.c.passed.Load(), 0)
		want(w.T, "requests for the playlist of news", w.b.own.Load(), 2+122)
		want(w.T, "reads of a directory in a minute", w.a.reads.Load(), 5)
		want(w.T, "warnings", e.router.defaultRoute.origins.Warnings(), []string{})
		says(w.T, e, directory.Path, 404, "")
		want(w.T, "reads for a viewer", w.a.reads.Load(), 5)
	})
}

func TestAnotherOriginPassesOnWhatTheEdgeCannotGetItself(t *testing.T) {
	withFleet(t, func(w *fleetWorld) {
		unlisted := w.edge(Options{}, w.a, w.c)
		says(w.T, unlisted, newsList, 200, "")
		want(w.T, "relayed", counted(unlisted, "weir_edge_fleet_requests_total", "relayed"), 1)

		var cut atomic.Bool
		e := w.edge(Options{}, w.a, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if cut.Load() {
				return unreachable(ctx, req)
			}
			return w.b.Serve(ctx, req)
		}))
		v := watchPair(w.ctx, w.T, e, newsList, "")
		cut.Store(true)
		w.air(10*time.Second, w.b)
		cut.Store(false)
		w.air(20*time.Second, w.b)
		relayed := counted(e, "weir_edge_fleet_requests_total", "relayed")
		w.air(5*time.Second, w.b)
		w.sees(v, "b", 500*time.Millisecond)
		if relayed < 20 || counted(e, "weir_edge_fleet_requests_total", "relayed") != relayed {
			w.Errorf("%v requests were relayed, and more when the origin was back", relayed)
		}
	})
}

func TestAPairInAFleetFailsOverWithinItself(t *testing.T) {
	withFleet(t, func(w *fleetWorld) {
		w.c.epochs[0], w.c.tower.name = "b", "b"
		w.place("news", "c", "b")
		e := w.edge(Options{}, w.a, w.b, w.c)
		v := watchPair(w.ctx, w.T, e, newsList, "")
		w.air(5*time.Second, w.b, w.c)
		want(w.T, "requests to the second in the config", w.c.own.Load(), 0)
		w.b.silent.Store(true)
		w.air(20*time.Second, w.c)
		w.sees(v, "b", 1600*time.Millisecond)
		want(w.T, "requests to the origin outside the pair", w.a.passed.Load(), 0)
	})
}

// The origin dies, the directory names it for eight seconds more, and its successor takes two to publish. Viewers of an
// edge, of one behind that as a shield, and of a peer of the second see no error. Those of another channel see nothing.
func TestAMoveIsNoErrorForViewers(t *testing.T) {
	tier.LongIfRaced(t)
	refuses := func(o *fleetOrigin) {
		o.refuses.Store(true)
		o.breakOff()
	}
	fallsSilent := func(o *fleetOrigin) { o.silent.Store(true) }
	for name, c := range map[string]struct {
		dies  func(o *fleetOrigin)
		ahead int     // segments by which the successor's numbers are
		held  float64 // at most: the two blocking requests, and the revalidations that a silent origin has when the channel moves
	}{
		"refused":              {refuses, 6, 2},
		"silent":               {fallsSilent, 6, 4},
		"beyond the window":    {refuses, 30, 2},
		"with the same number": {fallsSilent, 0, 4},
		"with far lower ones":  {refuses, -30, 2},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, func(w *fleetWorld) {
				shield := w.edge(Options{Node: "shield", Peers: alone("shield")}, w.a, w.b, w.c)
				owner, _ := w.behind(shield, true, "owner")
				peer, view := w.behind(owner, false, "peer")
				var blocking, polling, others []*pairedViewer
				for _, e := range []*Edge{shield, owner, peer} {
					blocking = append(blocking, watchPair(w.ctx, w.T, e, newsList, ""), watchPair(w.ctx, w.T, e, "/live/news/delta/index.m3u8", "&_HLS_skip=YES"))
					polling = append(polling, w.poll(e, newsList), w.poll(e, "/live/news/plain/index.m3u8"))
					others = append(others, watchPair(w.ctx, w.T, e, sportList, ""))
				}
				w.air(7*time.Second, w.b, w.c)
				c.dies(w.b)
				w.a.starting.Store(true)
				w.air(8*time.Second, w.c)
				w.place("news", "a")
				w.air(2*time.Second, w.c)
				w.a.change(func() { w.a.next, w.a.late = w.b.next+c.ahead, time.Duration(5-c.ahead)*2*time.Second })
				w.a.starting.Store(false)
				w.air(30*time.Second, w.a, w.c)
				for i := range blocking {
					w.sees(blocking[i], "a", 12500*time.Millisecond)
					w.sees(polling[i], "a", 4*time.Second)
					w.sees(others[i/2], "c", 500*time.Millisecond)
				}
				want(w.T, "edges taken for dead", view.failures(), []string{})
				want(w.T, "moves", counted(peer, "weir_edge_channel_moves_total"), 1)
				// Revalidations pause between attempts. When they do depends on the order of requests at one instant.
				if held := counted(shield, "weir_edge_fleet_requests_total", "held"); held < 2 || held > c.held {
					w.Errorf("%v requests were held, want 2 to %v", held, c.held)
				}
				if log := w.log.String(); strings.Contains(log, "origin=o1") || strings.Contains(log, "origin=o3") || strings.Contains(log, "reach each other") {
					w.Errorf("a healthy origin is blamed:\n%s", log)
				}
			})
		})
	}
}

func TestAViewerWhoArrivesDuringAMoveIsHeld(t *testing.T) {
	withFleet(t, func(w *fleetWorld) {
		e := w.edge(Options{}, w.a, w.b, w.c)
		w.b.refuses.Store(true)
		time.AfterFunc(3*time.Second, func() { w.place("news") })
		time.AfterFunc(6*time.Second, func() { w.a.unaware.Store(true); w.place("news", "a") })
		time.AfterFunc(9*time.Second, func() { w.a.unaware.Store(false) })
		start := time.Now()
		says(w.T, e, newsList, 200, "")
		want(w.T, "the wait", time.Since(start).Truncate(time.Second), 9*time.Second)

		w.place("nowhere")
		wait(time.Second)
		start = time.Now()
		says(w.T, e, "/live/nowhere/r/index.m3u8", 503, "")
		want(w.T, "the wait for a channel that fits nowhere", time.Since(start).Round(time.Second), 10*time.Second)
	})
}

// Otherwise each viewer of a channel without a publisher would wait for each error, and each wait would ask the origin again and again.
func TestAChannelThatStaysOffTheAirFailsAtOnce(t *testing.T) {
	withFleet(t, func(w *fleetWorld) {
		e := w.edge(Options{}, w.a, w.b, w.c)
		const atOnce time.Duration = 0
		took := func(path string, status int) time.Duration {
			wait(2 * time.Second) // longer than the cache keeps an error
			start := time.Now()
			says(w.T, e, path, status, "")
			return time.Since(start).Round(time.Second)
		}
		want(w.T, "the wait for an unknown channel", took("/live/unknown/r/1.m4s", 404), atOnce)
		want(w.T, "the wait for an unknown segment", took("/live/news/r/b-1.m4s", 404), atOnce)
		w.b.starting.Store(true)
		want(w.T, "the first waits", []time.Duration{took(newsList, 503), took(newsList, 503)}, []time.Duration{10 * time.Second, 9 * time.Second})
		asked := w.b.own.Load()
		want(w.T, "later waits", took(newsList, 503)+took("/live/news/r/1.m4s", 503), atOnce)
		want(w.T, "their requests to the origin", w.b.own.Load()-asked, 2)

		w.b.starting.Store(false)
		took(newsList, 200)
		w.b.starting.Store(true)
		want(w.T, "the wait in the next outage", took("/live/news/r/2.m4s", 503), 10*time.Second)
	})
}

// Origin a has lost the database and publishes on, with higher numbers than its successor.
func TestEdgesDoNotGoBackToAnOriginThatLostTheDatabase(t *testing.T) {
	withFleet(t, func(w *fleetWorld) {
		w.place("news", "a")
		w.a.change(func() { w.a.next, w.a.late = 103, -6*time.Second })
		e := w.edge(Options{}, w.a, w.b, w.c)
		older := awareEdge(w.T, live.PlaylistsOptions{}, Options{Node: "older", Peers: alone("older")}, w.a, w.b, w.c) // it reads no directory
		peer, _ := w.behind(older, false, "peer")
		v, behindOlder := watchPair(w.ctx, w.T, e, newsList, ""), w.poll(peer, newsList)
		w.air(5*time.Second, w.a, w.b)
		w.a.cutOff.Store(true)
		w.place("news", "b")
		w.air(time.Second, w.a, w.b)
		says(w.T, e, "/live/news/r/a-104.m4s", 200, "bytes")
		w.air(45*time.Second, w.a, w.b)
		w.sees(v, "b", 2*time.Second)
		w.sees(behindOlder, "b", 2*time.Second)
		if counted(peer, "weir_edge_playlists_total", "outdated") == 0 {
			w.Error("no playlist of the older edge was counted as outdated")
		}

		// The other origins take a moment to respond to an edge that restarts, and later the successor is away.
		slow := func(o *fleetOrigin) web.Handler {
			return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				time.Sleep(200 * time.Millisecond)
				return o.Serve(ctx, req)
			})
		}
		restarted := w.edge(Options{}, w.a, slow(w.b), slow(w.c))
		want(w.T, "the generation after a restart", get(w.T, restarted, newsList).Get(directory.GenerationField), 3)
		for _, list := range [][]web.Handler{{w.a, w.c}, {w.c, w.a}} {
			want(w.T, "the generation through a relay", get(w.T, w.edge(Options{}, list...), newsList).Get(directory.GenerationField), 3)
		}
		w.b.refuses.Store(true)
		w.b.breakOff()
		w.air(5*time.Second, w.a)
		for _, e := range []*Edge{e, restarted} {
			want(w.T, "the generation without the successor", get(w.T, e, newsList).Get(directory.GenerationField), 3)
		}
	})
}

func TestMediaThatTheSuccessorLacksComeFromTheFormerOrigin(t *testing.T) {
	withFleet(t, func(w *fleetWorld) {
		e := w.edge(Options{}, w.a, w.b, w.c)
		w.place("news", "a")
		wait(time.Second)
		says(w.T, e, "/live/news/r/b-99.m4s", 200, "bytes")
		says(w.T, e, "/live/news/r/b-1.m4s", 404, "")
		want(w.T, "from the former origin", counted(e, "weir_edge_fleet_requests_total", "former"), 1)
		w.b.silent.Store(true)
		start := time.Now()
		says(w.T, e, "/live/news/r/b-98.m4s", 404, "")
		want(w.T, "the wait for one that is silent", time.Since(start), time.Second)
	})
}

func TestAPeerThatKnowsOfAMoveFirstIsNotContradicted(t *testing.T) {
	withFleet(t, func(w *fleetWorld) {
		up := w.edge(Options{Node: "up", Peers: alone("up")}, w.a, w.b)
		view := &ring{self: "e", owner: func(string) string { return "up" }, peers: map[string]*ringPeer{"up": {"up", up.PeerHandler()}}}
		e := w.edge(Options{Node: "e", Peers: view}, w.b)
		w.b.cutOff.Store(true)
		w.place("news", "a")
		w.b.change(func() { w.b.next = 104 })
		wait(time.Second)
		shown := get(w.T, e, newsList).text
		view.Failed("up")
		wait(3 * time.Second)
		says(w.T, e, newsList, 200, shown)
		want(w.T, "outdated", counted(e, "weir_edge_playlists_total", "outdated"), 1)
	})
}

func TestAMoveEvictsTheOldGenerations404sAndMultivariantPlaylist(t *testing.T) {
	withFleet(t, func(w *fleetWorld) {
		w.place("news", "a")
		e := w.edge(Options{}, w.a, w.b, w.c)
		const master, onlyAtB = "/live/news/master.m3u8", "/live/news/b/index.m3u8"
		before := get(w.T, e, master).text
		says(w.T, e, onlyAtB, 404, "")
		w.place("news", "b")
		wait(200 * time.Millisecond)
		says(w.T, e, newsList, 200, "")
		says(w.T, e, master, 200, strings.Replace(before, "a/", "b/", 1))
		says(w.T, e, onlyAtB, 200, "")
	})
}

func TestGenerationsStartAgainInAnotherFleet(t *testing.T) {
	withFleet(t, func(w *fleetWorld) {
		w.place("news", "b")
		e := w.edge(Options{}, w.a, w.b, w.c)
		says(w.T, e, newsList, 200, "")
		w.b.refuses.Store(true)
		w.b.cutOff.Store(true)
		w.b.knows.Store(&directory.Directory{}) // ends the request that waits
		w.id, w.placed = "two", map[string]directory.Placement{}
		w.place("news", "a")
		w.air(8*time.Second, w.a)
		if g := get(w.T, e, newsList); g.Get(directory.GenerationField) != "1" || !strings.Contains(g.text, "a-103") {
			w.Errorf("generation %s:\n%s", g.Get(directory.GenerationField), g.text)
		}
	})
}

func TestOtherServersAreAskedForADirectoryOnceAnHour(t *testing.T) {
	withFleet(t, func(w *fleetWorld) {
		bucket, page, only := &fake{answer: answering(403, "denied")}, &fake{answer: media}, &fake{answer: media}
		w.edge(Options{}, bucket, page)
		w.edge(Options{}, only)
		wait(59 * time.Minute)
		want(w.T, "requests", []int{bucket.count(), page.count(), only.count()}, []int{1, 1, 0})
		wait(3 * time.Minute)
		want(w.T, "requests", bucket.count(), 2)
		want(w.T, "the log", w.log.String(), "")
	})
}

// A balancer in front of the fleet is the edge's only origin.
func TestASingleOriginIsAskedForItsDirectoryOnceItNamesAGeneration(t *testing.T) {
	withFleet(t, func(w *fleetWorld) {
		e := w.edge(Options{}, w.a)
		v := watchPair(w.ctx, w.T, e, newsList, "")
		w.air(3*time.Second, w.b)
		w.b.refuses.Store(true)
		w.b.breakOff()
		w.air(9*time.Second, w.c)
		w.place("news", "c")
		w.air(25*time.Second, w.c)
		w.sees(v, "c", 10*time.Second)
	})
}

func TestAnEdgeWarnsOfOriginsThatServeDifferentChannels(t *testing.T) {
	withFleet(t, func(w *fleetWorld) {
		has := func(o *fleetOrigin, fleet string, names ...string) {
			d := &directory.Directory{Fleet: fleet}
			for _, name := range names {
				d.Channels = d.Channels.With(map[string]*directory.Placement{name: {}})
			}
			o.knows.Store(d)
		}
		has(w.a, "", "news")
		has(w.b, "", "news")
		has(w.c, "") // a standby
		list := []request.Origin{{Name: "http://a", Handler: w.a}, {Name: "http://b", Handler: w.b}, {Name: "http://c", Handler: w.c}}
		e := w.edge(Options{Origins: func() []request.Origin { return list }})
		has(w.a, "", "news", "starts")
		wait(50 * time.Second)
		has(w.b, "", "news", "starts")
		wait(5 * time.Minute)
		want(w.T, "the log of a pair", w.log.String(), "")

		for _, fleets := range [][2]string{{"", ""}, {"one", "two"}} {
			has(w.a, fleets[0], "news", "1", "2", "3", "4")
			has(w.b, fleets[1], "news", "sport")
			wait(2 * time.Minute)
			want(w.T, "warnings", e.router.defaultRoute.origins.Warnings(), []string{`the origins serve different channels, so viewers may receive 404 (http://a lacks "sport"; ` +
				`http://b lacks "1" "2" "3" and 1 more): give each origin its own paths under routes, or make them one fleet with database`})
			want(w.T, "placed", e.router.defaultRoute.origins.Position(sportList).Fleet, "")
		}
		want(w.T, "lines in the log", strings.Count(w.log.String(), "level=WARN"), 1)

		w.b.refuses.Store(true) // an origin that is away lacks nothing
		wait(time.Minute)
		want(w.T, "warnings", e.router.defaultRoute.origins.Warnings(), []string{})
	})
}
