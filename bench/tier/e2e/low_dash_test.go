package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
)

// shakaForParts are the settings that docs/reference/pushing.md has.
const shakaForParts = "manifest: {defaultPresentationDelay: 1.8, dash: {ignoreSuggestedPresentationDelay: true, autoCorrectDrift: false}}, " +
	"streaming: {liveSync: {enabled: true, targetLatency: 0, targetLatencyTolerance: 0.3}}"

// Shaka and dash.js play a channel of low latency through two edges, by segments that grow. They stay within 3 s of the
// encoder, and the origin sends each segment once. Players that are not set up for it, as on a television, stay some
// segments behind and do not stall.
func TestLowLatencyDASH(t *testing.T) {
	story(t, tier.Players, tier.Timing)
	tier.Need(t, "ffmpeg")
	h, encrypted := buildLow(t, 2)
	began := time.Now()
	h.encodeLow(t, "live", "0.333")
	h.settled(t, 0, "live", 3)
	path := strings.Replace(h.path("live"), ".m3u8", ".mpd", 1)
	j := openJury(t, chromedp.Flag("ignore-certificate-errors", true))
	players := map[string]juror{
		"Shaka, HTTP/1.1": j.play("shaka", h.edges[0]+path, shakaForParts),
		"Shaka, HTTP/2":   j.play("shaka", encrypted[1]+path, shakaForParts),
		"dash.js":         j.play("dashjs", h.edges[1]+path, ""),
	}
	h.settled(t, 0, "live", 5)
	ordinary := []juror{
		j.play("shaka", encrypted[0]+path, ""),
		// By the query it shares no MPD with Shaka in the browser's cache.
		j.play("dashjs", h.edges[0]+path+"?ordinary", "streaming: {applyServiceDescription: false, liveCatchup: {enabled: false}}"),
	}
	var before []int
	for _, p := range ordinary {
		before = append(before, p.playsOn(10).Stalls)
	}
	stalls, latencies := map[string]int{}, map[string][]time.Duration{}
	for name, p := range players {
		stalls[name] = p.playsOn(60).Stalls
	}
	// The time of an MPD counts from 1970, so the position of the video is the date of its frame.
	for end := time.Now().Add(lasting(3*time.Second, 30*time.Second)); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
		for name, p := range players {
			latencies[name] = append(latencies[name], time.Duration(ask[float64](p, "Date.now() - video.currentTime * 1000"))*time.Millisecond)
		}
	}
	for name, p := range players {
		all := slices.Sorted(slices.Values(latencies[name]))
		tier.AtMost(t, "DASH, "+name+": median latency", all[len(all)/2], 3*time.Second)
		tier.AtMost(t, "DASH, "+name+": stalls", p.playsOn(10).Stalls-stalls[name], 1)
	}
	for i, p := range ordinary {
		f := p.playsOn(10)
		tier.AtMost(t, fmt.Sprint("DASH, ordinary player ", i, ": stalls"), f.Stalls-before[i], 0)
		if f.Latency < 6 {
			t.Errorf("%s is only %.1f s behind the encoder, which is less than three segments", p.name, f.Latency)
		}
		p.leave()
	}
	for _, p := range players {
		p.leave()
	}

	const tracks = 4
	answers := func(kind string) float64 {
		return h.metric("origin", fmt.Sprintf(`weir_origin_answers_total{code_class="2xx",kind=%q}`, kind))
	}
	growing, whole := answers("growing"), answers("segment")
	if published := tracks * (time.Since(began).Seconds()/2 + 1); growing == 0 || growing+whole > published {
		t.Errorf("the origin sent %v growing and %v whole segments, and published at most %.0f", growing, whole, published)
	}
	for _, edge := range []string{"e1", "e2"} {
		if up, failovers := h.metric(edge, "weir_edge_origin_up"), h.metric(edge, "weir_edge_failovers_total"); up != 1 || failovers > 0 {
			t.Errorf("%s has %v origins up, after %v failovers", edge, up, failovers)
		}
		h.sawNoAbuse(t, edge)
	}
}

// Growing segments are encrypted, and players go on where the key rotates and where the encoder restarts.
func TestLowLatencyDASHPlaysOnIntoNewPeriods(t *testing.T) {
	story(t, tier.Players)
	h := keyedHouse(t, "none", pattern("news", "encryption: cbcs"))
	h.awaitListed("news", 3)
	all := openJury(t).playAll(h.link("/live/news/"), []seating{dashjsOnDASH, shakaOnDASH})
	for _, p := range all {
		p.playsOn(smokeRate)
	}
	h.operate("channel", "stop", "news")
	h.operate("channel", "start", "news")
	until := time.Now().Add(4 * time.Second).Truncate(keyPeriod).Add(keyPeriod + 4*time.Second)
	for _, p := range all {
		p.reaches(until)
	}
	if h.metric("origin", `weir_origin_answers_total{code_class="2xx",kind="growing"}`) == 0 {
		t.Error("no segment has grown")
	}
}

// Shaka starts a channel that is younger than the suggested delay at its earliest segment. That is of the audio, which
// FFmpeg begins a frame before the video.
func TestLowLatencyDASHPlaysAChannelThatHasJustBegun(t *testing.T) {
	story(t, tier.Players)
	j := openJury(t)                                                          // first, or the channel would age while Chromium starts
	h := keyedHouse(t, "none", pattern("news", "window: 5m, retention: 15m")) // a player that hangs is freed when the window moves
	h.eventually(30*time.Second, "an MPD of low latency", func() error {
		text, err := h.get(h.link("/live/news/") + "index.mpd")
		if err == nil && !strings.Contains(text, "availabilityTimeOffset") {
			return fmt.Errorf("it is\n%s", maskedText(text))
		}
		return err
	})
	for _, p := range j.playAll(h.link("/live/news/"), []seating{shakaOnDASH, dashjsOnDASH}) {
		p.playsOn(smokeRate)
	}
}

// The leader of a pair is killed while a segment grows. The other origin publishes that number under another name, and
// players go on into its period.
func TestLowLatencyDASHOutlivesTheLeader(t *testing.T) {
	story(t, tier.Players)
	tier.Need(t, "ffmpeg")
	h := &house{t: t, dir: t.TempDir(), admin: map[string]string{}, nodes: map[string]*process{}}
	port := testport.Loopback(t, 11)
	run := func(kind, name, config string) {
		admin := port()
		h.admin[name] = "http://" + admin
		h.file(name+".yaml", config+"admin: {listen: "+admin+"}\n")
		h.run(name, kind, "--config", filepath.Join(h.dir, name+".yaml"))
	}
	h.file("peer.key", "e2e-peer-key-0123456789abcdef0123456789abcdef\n")
	views, ingests, peers, edge := []string{port(), port()}, []string{port(), port()}, []string{port(), port()}, port()
	for i, name := range []string{"o1", "o2"} {
		run("origin", name, fmt.Sprintf("listen: %s\ningest: {listen: %s}\npeer: {listen: %s, origins: [%s], key_file: peer.key}\n", views[i], ingests[i], peers[i], peers[1-i]))
	}
	run("edge", "edge", fmt.Sprintf("listen: %s\norigins: [http://%s, http://%s]\ndrain: {delay: 0s}\n", edge, views[0], views[1]))
	for name := range h.nodes {
		h.eventually(20*time.Second, name+" ready", func() error { _, err := h.get(h.admin[name] + "/-/ready"); return err })
	}
	run("encode", "encoder", fmt.Sprintf("encoder: {origins: [http://%s, http://%s], hardware: off}\nchannels:\n  %s\n", ingests[0], ingests[1], pattern("news", "preset: ultrafast, stall: 1m")))
	awaitListed(t, "http://"+edge+"/live/news/90p/index.m3u8", 5)
	all := openJury(t).playAll("http://"+edge+"/live/news/", []seating{dashjsOnDASH, shakaOnDASH, {"shaka", "index.mpd", shakaForParts}})
	for _, p := range all {
		p.playsOn(smokeRate)
		// Until the other origin leads, Shaka reports failed requests for that segment, and repeats them.
		evaluate[int](p.browser, fmt.Sprintf(`(jurors[%d].errors.push = function (e) { /^100[12] .*m4s/.test(e) || [].push.call(this, e); }, 0)`, p.seat))
	}
	leader := "o1"
	if h.metric("o2", `weir_origin_leader{channel="news"}`) == 1 {
		leader = "o2"
	}
	// The leader dies when Shaka has just requested a segment, which is then still growing.
	ask[int](all[2], `new Promise((done) => player.getNetworkingEngine().registerRequestFilter((_, r) => { if (/90p.*m4s/.test(r.uris[0])) done(0); }))`)
	h.nodes[leader].kill()
	until := time.Now().Add(6 * time.Second)
	for _, p := range all {
		p.reaches(until)
	}
}

// The player page shortens the delay that an MPD suggests to televisions.
func TestThePlayerStaysNearTheEncoderWithDASH(t *testing.T) {
	story(t, tier.App)
	h := keyedHouse(t, "none", pattern("news", "window: 1m"))
	h.awaitListed("news", 5)
	s := spectate(t, h.edges[0]+"/play/live/news?format=dash&token="+h.token)
	s.playsOn(smokeRate)
	s.Holds(`Date.now() / 1000 - document.querySelector('weir-video').playback.shaka.value.getPlayheadTimeAsDate() / 1000 < 5`)
}
