package e2e

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"weir/bench/tier"
)

// What a viewer is promised with parts of a third of a second, and of one second.
var (
	thirds  = bar{p50: 1.25, p95: 1.5, first: 1}
	seconds = bar{p50: 3.5}
)

// A viewer plays a channel with hls.js in Chromium: three renditions and the audio, through an
// edge that is not the owner of everything, over HTTP/1.1 and over HTTP/2. For a minute the
// frame is little more than a second old, the first one is there within a second, and
// nothing stalls. With parts of a second it is three and a half seconds old at most.
func TestLowLatencyInHLSJS(t *testing.T) {
	story(t, tier.Players, tier.App, tier.Timing)
	tier.Need(t, "ffmpeg")
	h, encrypted := buildLow(t, 2)
	encoder := h.encodeLow(t, "live", "0.333")
	h.settled(t, 0, "live", 4)
	length := lasting(4*time.Second, time.Minute)
	t.Run("HTTP/1.1", func(t *testing.T) {
		h.playLow(t, "hls.js, HTTP/1.1", "live", length, h.edges[0], "http/1.1").report(t, thirds)
		h.shared(t)
	})
	t.Run("HTTP/2", func(t *testing.T) {
		h.playLow(t, "hls.js, HTTP/2", "live", length, encrypted[0], "h2").report(t, thirds)
		h.sawNoAbuse(t, "e1")
	})
	encoder.kill()
	h.encodeLow(t, "second", "1.0")
	h.settled(t, 0, "second", 5)
	t.Run("parts of a second", func(t *testing.T) {
		h.playLow(t, "hls.js, HTTP/1.1, 1 s", "second", min(length, 20*time.Second), h.edges[0], "http/1.1").report(t, seconds)
	})
}

// shared fails the test where the edge that was watched never asked the other one: then it was
// the owner of all, and there were not two hops.
func (h *house) shared(t *testing.T) {
	t.Helper()
	asked := h.metric("e2", "weir_edge_peer_requests_total")
	if asked == 0 {
		t.Error("e1 never asked e2")
	}
	t.Logf("e1 asked e2 for %v of the %v things that it did not have", asked, h.metric("e1", "weir_edge_upstream_requests_total"))
}

// lowHiccup matches more errors of hls.js 1.7.4 that are only figures in low latency:
//   - It jumps over the parts that it did not load in time.
//   - It gives a blocking reload three part targets or 0.8 target durations, which a starved encoder exceeds.
//   - It may throw one exception as it starts.
var lowHiccup = regexp.MustCompile(` (bufferSeekOverHole|(level|audioTrack)LoadTimeOut|` +
	`internalException TypeError: Cannot read properties of null \(reading 'start'\))$`)

// playLow plays a channel in a fresh Chromium for so long, and holds each answer of the edge to
// the protocol it is to come by and, where that is HTTP/2, to an urgency (HLSbis B.1).
func (h *house) playLow(t *testing.T, name, channel string, length time.Duration, edge, protocol string) *lowRun {
	t.Helper()
	b := open(t, "about:blank", chromedp.Flag("ignore-certificate-errors", true))
	defer b.close()
	loads := 1
	if tier.Timed() {
		loads = 3
		time.Sleep(3 * time.Second) // a viewer's browser has been started before
	}
	seen := watchAnswers(t, b, edge+h.path(channel))
	page := h.lowPage(t, channel, edge) + "/?engine=hls"
	var firsts []float64 // a single one says more of what else the machine did
	for range loads {
		b.navigate(page)
		firsts = append(firsts, b.firstFrame(20*time.Second))
	}
	t.Logf("%s: first frames %.2f s", name, firsts)
	run := &lowRun{name: name, series: b.sampleFor(length), first: quantile(slices.Sorted(slices.Values(firsts)), 0.5)}
	p := b.playback()
	run.stalls, run.partTarget = p.Stalls, deref(p.PartTarget)
	run.figures()
	file := strings.NewReplacer(" ", "-", ",", "", "/", "", ".", "").Replace(name)
	run.keep(t, file)
	b.screenshot(file)
	// "aborted" is hls.js itself, which gave up a load for another rendition's.
	errors := slices.DeleteFunc(p.Errors, func(e string) bool { return strings.HasSuffix(e, "networkError aborted") })
	tier.AtMost(t, name+": errors of the player", len(errors), 0)
	faults := slices.DeleteFunc(playerFaults(errors), lowHiccup.MatchString)
	if len(faults) > 0 || p.Moves > 0 { // each recovery is among the errors
		t.Errorf("%s: %d moves, %d recoveries, errors %q", name, p.Moves, p.Recoveries, errors)
	}
	seen.verdict(t, name, protocol, length)
	return run
}

// answers are what an edge told a browser.
type answers struct {
	browser *browser

	mu        sync.Mutex
	playlists []*network.EventResponseReceived
	protocols map[string]int // by which protocol, how many answers
	failed    []string       // status and path of those that were none
	notFound  []string       // parts that got 404, as one does that was hinted at when its segment ended
	priority  map[string]int // by kind and urgency
	parts     int            // partial segments that came
	blocking  int            // media playlists that came for _HLS_msn and _HLS_part
	unblocked int            // and those asked for without _HLS_msn since the last multivariant playlist
}

// watchAnswers notes from now on all that a browser gets of the channel whose multivariant
// playlist is at src.
func watchAnswers(t *testing.T, b *browser, src string) *answers {
	t.Helper()
	base := strings.TrimSuffix(src, "index.m3u8")
	a := &answers{browser: b, protocols: map[string]int{}, priority: map[string]int{}}
	err := chromedp.Listen(b.ctx, func(ev any) {
		r, ok := ev.(*network.EventResponseReceived)
		if !ok || !strings.HasPrefix(r.Response.URL, base) || r.Response.URL == base+"_cmcd" {
			return
		}
		if strings.HasPrefix(r.Response.URL, base+"weir-steering.json") { // it is neither a playlist nor media
			return
		}
		a.mu.Lock()
		defer a.mu.Unlock()
		a.note(r, src)
	})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func (a *answers) note(ev *network.EventResponseReceived, multivariant string) {
	r := ev.Response
	a.protocols[r.Protocol]++
	path, query, _ := strings.Cut(r.URL, "?")
	kind := "media"
	if strings.HasSuffix(path, ".m3u8") {
		kind = "playlist"
		a.playlists = append(a.playlists, ev)
	}
	switch {
	case r.Status == http.StatusNotFound && partName.MatchString(path):
		a.notFound = append(a.notFound, path)
	case r.Status >= 400:
		a.failed = append(a.failed, fmt.Sprint(r.Status, " ", maskedText(r.URL)))
	case path == multivariant: // the player starts anew
		a.unblocked = 0
	case partName.MatchString(path):
		a.parts++
	case kind == "playlist" && !strings.Contains(query, "_HLS_msn="):
		a.unblocked++
	case kind == "playlist" && strings.Contains(query, "_HLS_part="):
		a.blocking++
	}
	urgency := "none"
	for name, v := range r.Headers {
		if strings.EqualFold(name, "priority") {
			urgency = fmt.Sprint(v)
		}
	}
	a.priority[kind+" "+urgency]++
}

// listedParts returns the URLs of the parts in the playlists that the browser got, except gaps.
func (a *answers) listedParts() map[string]bool {
	a.mu.Lock()
	playlists := slices.Clone(a.playlists)
	a.mu.Unlock() // the browser answers no command while its listener waits
	listed := map[string]bool{}
	for _, p := range playlists {
		got, err := chromedp.Call(a.browser.ctx, network.GetResponseBody, network.GetResponseBodyParams{RequestID: p.RequestID})
		if err != nil {
			continue // the player aborted the request, or its page is gone
		}
		base, _, _ := strings.Cut(p.Response.URL, "index.m3u8")
		for _, part := range partLine.FindAllStringSubmatch(string(got.Body), -1) {
			if !strings.Contains(part[0], "GAP=YES") {
				listed[base+part[1]] = true
			}
		}
	}
	return listed
}

// verdict holds the answers of a run of that length to one protocol, media to parts, playlists to
// blocking reload and, over HTTP/2, all to the urgencies of the profile: u=1 for playlists, 2 to 6
// for media (LL-33). What a player that was held up may cause itself becomes figures of that name.
func (a *answers) verdict(t *testing.T, name, protocol string, length time.Duration) {
	t.Helper()
	// Video and audio have a part a second each, or more: half of that is no accident.
	lacking := func() int {
		a.mu.Lock()
		defer a.mu.Unlock()
		return max(0, int(length.Seconds())-min(a.parts, a.blocking))
	}
	tier.AtMost(t, name+": parts or blocking reloads short of one a second", lacking(), 0)
	eventually(t, 30*time.Second, "the player loads parts by blocking reloads", func() error {
		if n := lacking(); n > 0 {
			return fmt.Errorf("%d too few", n)
		}
		return nil
	})
	listed := a.listedParts()
	if len(listed) == 0 {
		t.Error("the browser has no playlist that lists a part")
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, part := range a.notFound {
		if listed[part] {
			t.Errorf("a playlist lists %s, which got 404", maskedText(part))
		}
	}
	if len(a.protocols) != 1 || a.protocols[protocol] == 0 {
		t.Errorf("answers came by %v, want %s alone", a.protocols, protocol)
	}
	if len(a.failed) > 0 {
		t.Errorf("refused: %q", a.failed)
	}
	tier.AtMost(t, name+": parts not found", len(a.notFound), 0)
	// The first of each of four, and again where a rendition is switched to.
	tier.AtMost(t, name+": playlists requested without _HLS_msn", a.unblocked, 8)
	t.Logf("answers by %v, urgencies %v, %d parts, %d blocking reloads, %d playlists unblocked", a.protocols, a.priority, a.parts, a.blocking, a.unblocked)
	for what := range a.priority {
		kind, urgency, _ := strings.Cut(what, " ")
		ok := urgency == "u=1"
		if kind == "media" {
			ok = len(urgency) == 3 && urgency >= "u=2" && urgency <= "u=6"
		}
		if !ok && protocol == "h2" {
			t.Errorf("a %s came with priority %s", kind, urgency)
		}
	}
}
