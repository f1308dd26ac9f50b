package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench"
	"weir/bench/fixture/testport"
	"weir/bench/tier"
)

// steeringPage plays a URL with hls.js alone: whatever moves it is Content Steering.
const steeringPage = `<!doctype html><video id=video muted autoplay></video><script src="/player/hls.min.js"></script><script>
const video = document.getElementById('video');
const lines = window.lines = []; // what hls.js says of itself
const say = (...a) => { if (lines.push(Math.round(performance.now()) + ' ' + a.join(' ').replace(/\/t\/[^/]*/g, '')) > 400) lines.splice(100, 1); };
const seen = window.seen = {hosts: [], manifests: [], offered: [], steered: 0, errors: [], stalls: 0, still: 0, buffer: 0, time: 0};
const hls = window.hls = new Hls({debug: {debug: say, log: say, info: say, warn: say, error: say, trace() {}}, ...CONFIG});
const host = (url) => new URL(url, location).host;
const note = (list, h) => { if (list[list.length - 1] !== h) list.push(h); };
hls.on(Hls.Events.FRAG_LOADED, (_, d) => note(seen.hosts, host(d.frag.url)));
const entry = new URL(URL_), pathways = {_entry: entry.host};
hls.on(Hls.Events.STEERING_MANIFEST_LOADED, (_, d) => {
  for (const c of d.steeringManifest['PATHWAY-CLONES'] || []) pathways[c.ID] = c['URI-REPLACEMENT'].HOST + ':' + entry.port;
  seen.offered = d.steeringManifest['PATHWAY-PRIORITY'].map((id) => pathways[id]);
  seen.steered++;
  note(seen.manifests, host(d.url));
});
hls.on(Hls.Events.ERROR, (_, d) => seen.errors.push(Math.round(performance.now()) + ' ' + d.details + (d.fatal ? ' fatal' : '') + ' ' + (d.url || d.frag && d.frag.url || '').replace(/\/t\/[^/]*/, '')));
let played = false, last = 0, moved = 0;
video.addEventListener('playing', () => { played = true; });
video.addEventListener('waiting', () => { if (played) seen.stalls++; });
setInterval(() => {
  const now = performance.now(), t = video.currentTime;
  if (t !== last || !played) { last = t; moved = now; }
  seen.still = Math.max(seen.still, (now - moved) / 1000);
  seen.time = t;
  seen.buffer = video.buffered.length ? video.buffered.end(video.buffered.length - 1) - t : 0;
}, 50);
hls.loadSource(URL_);
hls.attachMedia(video);
</script>`

// steeringSeen is what the page noticed.
type steeringSeen struct {
	Hosts     []string `json:"hosts"`     // that segments came from, in turn
	Manifests []string `json:"manifests"` // that steering manifests came from, in turn
	Offered   []string `json:"offered"`   // the hosts of the last manifest's pathways
	Steered   int      `json:"steered"`   // manifests that came
	Errors    []string `json:"errors"`
	Stalls    int      `json:"stalls"`
	Still     float64  `json:"still"`  // the longest time that the video stalled, in seconds
	Buffer    float64  `json:"buffer"` // seconds
	Time      float64  `json:"time"`
}

func (s *steeringSeen) host() string { return s.Hosts[len(s.Hosts)-1] }

// steeredHouse is a house of steeredEdges, and a live channel.
func steeredHouse(t *testing.T, n int, ttl string) *house {
	t.Helper()
	h := steeredEdges(t, n, ttl)
	encoder, err := bench.NewEncoder(bench.EncoderOptions{Ingest: client(t, h.ingest), Channel: "steer", Key: publishKey, Continuous: true})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() { _ = encoder.Run(ctx); close(ended) }()
	t.Cleanup(func() { stop(); <-ended })
	h.eventually(20*time.Second, "the channel has begun", func() error {
		text, err := h.get(strings.Replace(h.url(0, "steer"), "/index.m3u8", "/180p/index.m3u8", 1))
		if err == nil && strings.Count(text, "#EXTINF") < 5 {
			err = errNotYet
		}
		return err
	})
	return h
}

// steeredEdges is a house whose edges differ by their host alone.
func steeredEdges(t *testing.T, n int, ttl string) *house {
	t.Helper()
	return site{edges: n}.steered(t, ttl)
}

// steered builds a site whose edges differ by their host alone. zones has the zone of each edge, or is empty.
func (s site) steered(t *testing.T, ttl string, zones ...string) *house {
	t.Helper()
	port := commonPort(t)
	s.hasty = true // an edge that vanishes must be given up
	s.more = func(_ *house, i int) string {
		return fmt.Sprintf("steering: {public: \"http://127.0.0.%d:%s\", ttl: %s}\nplayer: {serve: true}\n", i+1, port, ttl)
	}
	h := s.build(t)
	for i := range s.edges { // the house knows one address only
		name, at := fmt.Sprintf("e%d", i+1), fmt.Sprintf("127.0.0.%d:%s", i+1, port)
		h.rewrite(name, "listen: "+strings.TrimPrefix(h.edges[i], "http://")+"\n", "listen: "+at+"\n")
		if len(zones) > 0 {
			h.rewrite(name, "cluster: {", "cluster: {zone: "+zones[i]+", ")
		}
		h.edges[i] = "http://" + at
		h.replace(name, weirBinary)
	}
	return h
}

// rewrite changes a node's file.
func (h *house) rewrite(node, old, new string) {
	h.t.Helper()
	text, err := os.ReadFile(filepath.Join(h.dir, node+".yaml"))
	if err != nil || !strings.Contains(string(text), old) {
		h.t.Fatalf("%s.yaml has no %q: %v", node, old, err)
	}
	h.file(node+".yaml", strings.Replace(string(text), old, new, 1))
}

// commonPort reserves a port on all addresses of loopback.
func commonPort(t *testing.T) string {
	t.Helper()
	if l, err := net.Listen("tcp", "127.0.0.2:0"); err != nil {
		tier.Unsupported(t, "loopback has one address:", err)
	} else {
		_ = l.Close()
	}
	return fmt.Sprint(testport.Reserve(t, "", 1)[0])
}

// watchSteered opens a player, with hls.js set up as config says. Once that has a segment and a
// steering manifest, it returns a function that tells what the player sees.
func watchSteered(t *testing.T, h *house, config string) (look func() *steeringSeen) {
	t.Helper()
	source, _ := json.Marshal(h.url(0, "steer"))
	html := strings.NewReplacer("CONFIG", config, "URL_", string(source)).Replace(steeringPage)
	mux := judge(t, nil, "")
	mux.HandleFunc("/steered.html", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, html) })
	b := open(t, serve(t, mux)+"/steered.html")
	t.Cleanup(func() {
		if !t.Failed() {
			return
		}
		const media = "'media '+video.readyState+' '+video.networkState+' '+document.visibilityState"
		lines, err := chromedp.Run(b.ctx, chromedp.Evaluate[[]string]("["+media+", ...window.lines]"))
		t.Logf("the player said (%v):\n%s", err, strings.Join(lines, "\n"))
	})
	look = func() *steeringSeen {
		t.Helper()
		s, err := chromedp.Run(b.ctx, chromedp.Evaluate[steeringSeen]("window.seen"))
		if err != nil {
			t.Fatal(err)
		}
		return &s
	}
	h.eventually(30*time.Second, "the player starts", func() error {
		if s := look(); s.Time == 0 || len(s.Hosts) == 0 || len(s.Manifests) == 0 {
			return fmt.Errorf("%+v", *s)
		}
		return nil
	})
	return look
}

// longestStill is how long the video may stall at most when its player moves. What it has
// in its buffer is to be enough: the second is for the machine, which is busy.
const longestStill = 1.0 // seconds

// All edges are restarted one after the other, as an operator does it: drain, wait, restart.
// A browser that plays from them directly, with hls.js and without a load balancer, moves
// each time before its edge goes, and so does its steering: no request of it fails.
func TestPlayersMoveWhenTheirEdgeDrains(t *testing.T) {
	story(t, tier.Edge, tier.Timing)
	h := steeredHouse(t, 3, "2s")
	look := watchSteered(t, h, "{}")
	h.plays(look, 2)
	for i := range h.edges {
		name := fmt.Sprintf("e%d", i+1)
		h.weir("cluster", "drain", "--until-stop", "--admin", h.admin[name], "--admin-token", filepath.Join(h.dir, "admin.token"))
		began := time.Now()
		h.eventually(15*time.Second, "the player leaves "+name, func() error {
			if s := look(); s.host() == h.authority(i) || s.Manifests[len(s.Manifests)-1] == h.authority(i) {
				return fmt.Errorf("%+v", *s)
			}
			return nil
		})
		t.Logf("%s is left after %v", name, time.Since(began).Round(100*time.Millisecond))
		h.replace(name, weirBinary)
	}
	s := h.plays(look, 4)
	t.Logf("%+v", *s)
	// A drained edge that stops too early refuses requests. A starved one lets them time out.
	timedOut := func(e string) bool { return strings.Contains(e, "LoadTimeOut") && !strings.Contains(e, " fatal") }
	rest := slices.DeleteFunc(slices.Clone(s.Errors), timedOut)
	tier.AtMost(t, "requests that timed out", len(s.Errors)-len(rest), 0)
	failed := func(e string) bool { return strings.Contains(e, "Load") }
	if slices.ContainsFunc(rest, failed) || len(s.Hosts) < 2 || len(s.Manifests) < 2 {
		t.Error("the viewer noticed")
	}
	tier.AtMost(t, "longest stall, s", s.Still, longestStill)
}

// The edge that a browser plays from is killed, three times in a row: hls.js goes on from
// another, and the video does not stall. Then one vanishes, as by a power cut: nothing
// refuses a request, and hls.js by itself would wait for more than a minute. The edge that
// steers it tells it to leave, as soon as gossip knows.
func TestPlayersMoveWhenTheirEdgeDies(t *testing.T) {
	story(t, tier.Edge, tier.Timing)
	h := steeredHouse(t, 3, "2s")
	look := watchSteered(t, h, "{}")
	h.plays(look, 2)
	leaves := func(before *steeringSeen) {
		t.Helper()
		h.eventually(30*time.Second, "the player leaves "+h.serving(before), func() error {
			if s := look(); s.host() == before.host() {
				return fmt.Errorf("%+v", *s)
			}
			return nil
		})
	}
	for range h.edges {
		before := look()
		name := h.serving(before)
		h.nodes[name].kill()
		leaves(before)
		t.Logf("%s was killed: %+v", name, *h.plays(look, 4))
		h.run(name, "edge", "--config", filepath.Join(h.dir, name+".yaml"))
		h.eventually(20*time.Second, name+" is ready", func() error { _, err := h.get(h.admin[name] + "/-/ready"); return err })
		h.eventually(20*time.Second, name+" is back, and players hear of it", func() error {
			if s := look(); s.Steered < before.Steered+4 || h.metric(name, `weir_cluster_members{state="alive"}`) != 3 {
				return errNotYet
			}
			return nil
		})
	}

	var before *steeringSeen
	h.eventually(20*time.Second, "the steering manifest offers the player's edge", func() error {
		before = look()
		if !slices.Contains(before.Offered, before.host()) {
			return fmt.Errorf("%+v", *before)
		}
		return nil
	})
	tier.AtMost(t, "longest stall when edges are killed, s", before.Still, longestStill)
	gone := h.nodes[h.serving(before)].cmd.Process
	if err := gone.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = gone.Signal(syscall.SIGCONT) }()
	h.eventually(30*time.Second, "the steering manifest drops the edge that vanished", func() error {
		if s := look(); slices.Contains(s.Offered, before.host()) {
			return fmt.Errorf("%+v", *s)
		}
		return nil
	})
	leaves(before)
	tier.AtMost(t, "longest stall when an edge vanishes, s", h.plays(look, 2).Still, 15)
}

// serving returns the name of the edge that a player has its last segment from.
func (h *house) serving(s *steeringSeen) string {
	at := slices.IndexFunc(h.edges, func(e string) bool { return strings.HasSuffix(e, "/"+s.host()) })
	return fmt.Sprintf("e%d", at+1)
}

// plays waits until a player has played on for so many seconds.
func (h *house) plays(look func() *steeringSeen, seconds float64) (s *steeringSeen) {
	h.t.Helper()
	from := look().Time
	h.eventually(30*time.Second, "the player plays on", func() error {
		s = look()
		if s.Time < from+seconds {
			return fmt.Errorf("%+v", *s)
		}
		return nil
	})
	return s
}

func (h *house) authority(edge int) string { return strings.TrimPrefix(h.edges[edge], "http://") }

// Players that do not know Content Steering play as before: Chromium's own, FFmpeg and mpv.
func TestPlayersWithoutSteeringPlayOn(t *testing.T) {
	story(t, tier.Players, tier.App, tier.Timing)
	tier.Need(t, "ffmpeg", "mpv")
	h := steeredHouse(t, 2, "2s")
	b := open(t, servePage(t, h.edges, "/t/"+h.token+"/live/steer/index.m3u8")+"/?engine=native")
	p := b.advance(4*time.Second, 40*time.Second)
	// The page takes a starved native player for failed, and loads it anew.
	tier.AtMost(t, "moves and errors of Chromium's own player", p.Moves+len(p.Errors), 0)
	if p.Engine != "native" {
		t.Errorf("Chromium: %+v", p)
	}
	for _, args := range [][]string{
		{"ffmpeg", "-nostdin", "-v", "warning", "-i", h.url(0, "steer"), "-t", "3", "-f", "null", "-"},
		{"mpv", "--no-config", "--vo=null", "--ao=null", "--length=3", "--msg-level=all=warn", h.url(1, "steer")},
	} {
		if code := start(t, args[0], args[0], args[1:]...).wait(60 * time.Second); code != 0 {
			t.Errorf("%s exited with %d", args[0], code)
		}
	}
}
