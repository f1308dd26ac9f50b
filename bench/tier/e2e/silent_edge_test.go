package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

// noteMoves runs in the player's page before its scripts, and keeps a [journey].
const noteMoves = `
const begin = window.begin = () => Object.assign(window.journey ??= {}, {still: 0, skipped: 0, loads: 0, pings: 0, probes: 0, least: 1e9, errors: []});
begin();
new PerformanceObserver((list) => list.getEntries().forEach(({name, responseStatus}) => {
	const {origin, pathname} = new URL(name);
	if (responseStatus !== 200) return;
	if (pathname.endsWith('.m4s')) journey.media = origin;
	if (pathname.endsWith('/weir-steering.json')) journey.steering = origin;
})).observe({type: 'resource'});
const send = fetch;
window.fetch = (url, init) => {
	if (String(url).endsWith('/weir-time')) journey.pings++;
	if (init?.method === 'HEAD') journey.probes++;
	return send(url, init);
};
let engine;
Object.defineProperty(window, 'Hls', {get: () => engine, set(Hls) {
	const {loadSource} = Hls.prototype;
	Hls.prototype.loadSource = function (url) {
		this.on(Hls.Events.ERROR, (_, e) => journey.errors.push(e.details + ': ' + e.error?.message?.replace(/http\S+\/live\//g, '')));
		loadSource.call(this, url);
	};
	engine = Hls;
}});
addEventListener('emptied', () => journey.loads++, true);
let last, moved, looked;
// The video's time also runs while only its sound plays, so a stall is the time between two frames.
const shown = (video) => video.requestVideoFrameCallback(() => (moved = performance.now() / 1000, shown(video)));
setInterval(() => {
	const video = document.querySelector('video'), now = performance.now() / 1000;
	if (!video?.played.length) return;
	const {currentTime: time, buffered} = video;
	if (Math.abs(time - last) > 1.2 * (now - looked) + 0.25) journey.skipped += Math.abs(time - last);
	looked = now;
	if (last === undefined) moved = now, shown(video);
	last = time;
	journey.still = Math.max(journey.still, now - moved);
	journey.time = time;
	journey.buffer = buffered.length ? buffered.end(buffered.length - 1) - time : 0;
	journey.least = Math.min(journey.least, journey.buffer);
}, 20);`

// A journey is what weir's player has done. Its counts are since [traveller.begin], and its times are seconds.
type journey struct {
	Media    string // the edge of the last segment or part
	Steering string // the edge of the last steering manifest
	Time     float64
	Buffer   float64
	Least    float64 // buffer
	Still    float64 // the longest stall
	Skipped  float64
	Loads    int      // how often the page has emptied the video
	Pings    int      // requests for the time
	Probes   int      // requests to edges that the player might move to
	Errors   []string // of hls.js; some make it change edges
}

// A traveller watches in weir's player, on a steered house.
type traveller struct {
	*chromium.Page
	t *testing.T
	h *house
}

// travel opens a page of the first edge, and returns once it is steered and has played for a while.
func travel(t *testing.T, h *house, path string) traveller {
	t.Helper()
	return travelWith(t, h, path, h.sign("--path /live/ --path /vod/"))
}

func travelWith(t *testing.T, h *house, path, token string) traveller {
	t.Helper()
	v := traveller{chromium.Visit(t, "about:blank"), t, h}
	for _, edge := range h.edges {
		v.Allow(edge)
	}
	script := page.AddScriptToEvaluateOnNewDocumentParams{Source: "{" + noteMoves + "}"}
	if _, err := chromedp.Call(v.Tab, page.AddScriptToEvaluateOnNewDocument, script); err != nil {
		t.Fatal(err)
	}
	v.Go(h.edges[0] + path + "&token=" + token)
	v.Holds("journey.time && journey.steering")
	v.plays(6)
	return v
}

func (v traveller) journey() journey { return chromium.Await[journey](v.Page, "journey") }

// begin resets the counts, and returns how things stand.
func (v traveller) begin() journey { return chromium.Await[journey](v.Page, "begin()") }

// until waits for a journey of which something holds.
func (v traveller) until(what string, holds func(journey) bool) (j journey) {
	v.t.Helper()
	eventually(v.t, 15*time.Second, what, func() error {
		j = v.journey()
		if !holds(j) {
			return fmt.Errorf("%+v", j)
		}
		return nil
	})
	return j
}

func (v traveller) plays(seconds float64) journey {
	v.t.Helper()
	from := v.journey().Time
	return v.until("the player plays on", func(j journey) bool { return j.Time > from+seconds })
}

// freeze stops processes as if their machines had vanished: nothing refuses a request. It returns what wakes them.
func freeze(t *testing.T, processes ...*process) (wake func()) {
	t.Helper()
	signal := func(s syscall.Signal) {
		for _, p := range processes {
			if err := p.cmd.Process.Signal(s); err != nil {
				t.Error(err)
			}
		}
	}
	signal(syscall.SIGSTOP)
	return func() { signal(syscall.SIGCONT) }
}

// edgeName returns the name of the edge with a base URL.
func (h *house) edgeName(base string) string { return fmt.Sprint("e", slices.Index(h.edges, base)+1) }

// twoZones is a house with two edges in each of two zones.
func twoZones(t *testing.T, ttl string) *house {
	t.Helper()
	tier.Need(t, "ffmpeg")
	origin := "store: {dir: data, keep_free: 16MiB}\nvod: {preset: ultrafast, segment: 2s}\n"
	return site{edges: 4, origin: origin}.steered(t, ttl, "a", "a", "b", "b")
}

// neighbour returns the other edge of an edge's zone, in a house of [twoZones].
func (h *house) neighbour(edge string) string { return h.edges[slices.Index(h.edges, edge)^1] }

// tokenPlacedAt returns the token of a viewer whom the first edge keeps, or else gives to its neighbour.
func (h *house) tokenPlacedAt(t *testing.T, channel string, first bool) string {
	t.Helper()
	for viewer := range 50 {
		token := h.sign(fmt.Sprint("--path /live/ --subject viewer", viewer))
		manifest, err := h.get(h.edges[0] + "/live/" + channel + "/weir-steering.json?token=" + token)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(manifest, `"PATHWAY-PRIORITY":["_entry"`) == first {
			return token
		}
	}
	t.Fatal("all viewers are placed at one edge")
	return ""
}

// loses freezes the viewer's edge, or its whole zone, and returns what the viewer has seen by the time that the
// former buffer has played. The edges then return.
func (v traveller) loses(zone bool) journey {
	v.t.Helper()
	h, before := v.h, v.begin()
	lost := []string{before.Media}
	if zone {
		lost = append(lost, h.neighbour(before.Media))
	}
	var processes []*process
	for _, edge := range lost {
		processes = append(processes, h.nodes[h.edgeName(edge)])
	}
	wake, began := freeze(v.t, processes...), time.Now()
	defer wake()
	v.until("the player leaves", func(j journey) bool { return !slices.Contains(lost, j.Media) })
	left := time.Since(began).Round(100 * time.Millisecond)
	j := v.plays(min(before.Buffer, 10) + 3)
	v.t.Logf("with %.1f s in its buffer, the player left %s after %v: %+v", before.Buffer, before.Media, left, j)
	if j.Loads > 0 || j.Skipped > 0 || j.Probes == 0 || slices.Contains(lost, j.Media) {
		v.t.Error("the player has not moved by itself, or has lost its place")
	}
	return j
}

// noStall is the longest time between two frames that counts as none, in seconds.
const noStall = 0.25

// A viewer's edge goes silent, or its whole zone. No manifest comes in time to help. A viewer with a buffer notices
// nothing, and one at low latency a short pause.
func TestThePlayerLeavesASilentEdge(t *testing.T) {
	story(t, tier.App, tier.Timing)
	h := twoZones(t, "5m")
	h.encodeLow(t, "steer", "0.333333")
	h.settled(t, 0, "steer", 7)
	f := func(name, latency string, first, zone bool, longest float64) {
		t.Run(name, func(t *testing.T) {
			h.whole("e1")
			j := travelWith(t, h, "/play/live/steer?latency="+latency, h.tokenPlacedAt(t, "steer", first)).loses(zone)
			tier.AtMost(t, "longest stall, s", j.Still, longest)
		})
	}
	// Only one of the two edges owns the video's playlist, but both own parts.
	f("an edge, low latency", "lowest", true, false, 2)
	f("its neighbour, low latency", "lowest", false, false, 2)
	f("a zone, steady", "steady", true, true, noStall)
	f("a zone, low latency", "lowest", false, true, 2)
}

// Media from another zone costs the operator, so a viewer with a buffer moves to the neighbour of a silent edge. One of
// the two edges owns the playlist, and its neighbour is then late with it.
func TestThePlayerOfASilentEdgeStaysInItsZone(t *testing.T) {
	story(t, tier.App, tier.Timing)
	h := twoZones(t, "5m")
	h.encodeLow(t, "steer", "0.333333")
	h.settled(t, 0, "steer", 7)
	for _, edge := range h.edges[:2] {
		t.Run(h.edgeName(edge), func(t *testing.T) {
			h.whole("e1")
			v := travelWith(t, h, "/play/live/steer?latency=steady", h.tokenPlacedAt(t, "steer", edge == h.edges[0]))
			neighbour := h.neighbour(v.journey().Media)
			j := v.loses(false)
			strays := 0
			if j.Media != neighbour { // on a busy machine its buffer can be too short to wait for the neighbour
				strays++
			}
			tier.AtMost(t, "moves to another zone", strays, 0)
			tier.AtMost(t, "longest stall, s", j.Still, noStall)
		})
	}
}

// The video is longer than the ten minutes that hls.js loads ahead.
func TestThePlayerOfAVideoLeavesASilentZone(t *testing.T) {
	story(t, tier.App, tier.Timing)
	h := twoZones(t, "5m")
	h.onDisk(t)
	file := filepath.Join(h.dir, "long.mp4")
	args := append(strings.Fields("-v error -f lavfi -i testsrc2=s=128x72:r=10:d=700 -c:v libx264 -preset ultrafast"), file)
	if said, err := exec.CommandContext(t.Context(), "ffmpeg", args...).CombinedOutput(); err != nil {
		t.Fatalf("ffmpeg: %v: %s", err, said)
	}
	h.weir("vod", "add", file, "--admin", h.admin["origin"], "--admin-token", filepath.Join(h.dir, "admin.token"))
	j := travel(t, h, "/play/vod/long?").loses(true)
	tier.AtMost(t, "longest stall, s", j.Still, noStall)
}

// While the encoder pauses, edges hold the requests of all viewers. Those stay where they are, and ask little.
func TestThePlayerStaysWhileTheEncoderPauses(t *testing.T) {
	story(t, tier.App, tier.Timing)
	h := twoZones(t, "5m")
	encoder := h.encodeLow(t, "steer", "0.333333")
	h.settled(t, 0, "steer", 3)
	v := travel(t, h, "/play/live/steer?latency=lowest")
	before := v.begin()
	wake := freeze(t, encoder)
	v.until("the picture stands", func(j journey) bool { return j.Still > 8 }) // after which the edge has given up
	wake()
	j := v.plays(3)
	t.Logf("%+v", j)
	if j.Media != before.Media || j.Pings == 0 {
		t.Errorf("the player was at %s", before.Media)
	}
	tier.AtMost(t, "requests for the time", j.Pings, 6)
	tier.AtMost(t, "requests to other edges", j.Probes, 0)
}

// To a viewer whose line is down for a while, all edges are silent. They continue with their own.
func TestThePlayerStaysWhenAllEdgesWereSilent(t *testing.T) {
	story(t, tier.App, tier.Timing)
	h := twoZones(t, "5m")
	h.encodeLow(t, "steer", "0.333333")
	h.settled(t, 0, "steer", 7)
	v := travel(t, h, "/play/live/steer?latency=steady")
	before := v.begin()
	wake := freeze(t, h.nodes["e1"], h.nodes["e2"], h.nodes["e3"], h.nodes["e4"])
	asked := v.until("the player asks the other edges", func(j journey) bool { return j.Probes > 0 })
	v.until("a second passes", func(j journey) bool { return j.Time > asked.Time+1 || j.Still > 1 })
	wake()
	j := v.plays(5)
	t.Logf("%+v", j)
	if j.Loads > 0 || j.Skipped > 0 {
		t.Error("the player has lost its place")
	}
	moves := 0
	if j.Media != before.Media {
		moves++
	}
	tier.AtMost(t, "moves", moves, 0)
	tier.AtMost(t, "longest stall, s", j.Still, noStall)
}

// A viewer's line is down for longer than hls.js waits for a playlist, twice over. They continue with their own edge.
func TestThePlayerStaysAfterALongSilenceOfAllEdges(t *testing.T) {
	story(t, tier.App, tier.Timing)
	h := twoZones(t, "5m")
	h.encodeLow(t, "steer", "0.333333")
	h.settled(t, 0, "steer", 3)
	v := travel(t, h, "/play/live/steer?latency=lowest")
	before := v.begin()
	wake := freeze(t, h.nodes["e1"], h.nodes["e2"], h.nodes["e3"], h.nodes["e4"])
	v.until("the picture stands", func(j journey) bool { return j.Still > 10 })
	v.until("it stands for long", func(j journey) bool { return j.Still > 22 })
	wake()
	v.plays(1)
	j := v.plays(3)
	t.Logf("%+v", j)
	moves := 0
	if j.Media != before.Media {
		moves++
	}
	tier.AtMost(t, "moves", moves, 0)
}

// A viewer loses their zone, and later the edge that steers them. They still leave an edge that is drained.
func TestThePlayerIsSteeredAfterItHasMoved(t *testing.T) {
	story(t, tier.App)
	h := twoZones(t, "2s")
	h.encodeLow(t, "steer", "0.333333")
	h.settled(t, 0, "steer", 3)
	v := travel(t, h, "/play/live/steer?latency=lowest")
	v.loses(true)
	h.whole("e1")

	before := v.until("another edge steers", func(j journey) bool { return j.Steering != j.Media })
	defer freeze(t, h.nodes[h.edgeName(before.Steering)])()
	before = v.until("a third edge steers", func(j journey) bool { return j.Steering != before.Steering && j.Media != before.Steering })
	h.weir("cluster", "drain", "--admin", h.admin[h.edgeName(before.Media)], "--admin-token", filepath.Join(h.dir, "admin.token"))
	v.until("the player leaves the drained edge", func(j journey) bool { return j.Media != before.Media })
	v.plays(2)
}
