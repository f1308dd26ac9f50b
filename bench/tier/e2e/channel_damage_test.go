package e2e

import (
	"flag"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/internal/format/mpegts/damagetest"
	"weir/playlist"
)

var damageFor = flag.Duration("damage", 48*time.Second, "for how long a ladder gets a damaged feed")

// damagedChannel starts an origin and an edge with the channel tv, and sends it a feed by UDP until the test ends.
func damagedChannel(t *testing.T, ladder string, feed damagetest.Feed) *house {
	t.Helper()
	address := testport.Loopback(t, 1)()
	h := site{edges: 1, ingest: ", stall_timeout: 10m", origin: fmt.Sprintf(`encoder: {hardware: off}
channels:
  tv: {input: "udp://%s", ladder: %s, preset: ultrafast, stall: 1m, hold: 5m}
`, address, ladder)}.build(t)
	conn, err := net.Dial("udp", address)
	if err != nil {
		t.Fatal(err)
	}
	var sender sync.WaitGroup
	sender.Go(func() { feed.Send(t.Context(), conn) })
	t.Cleanup(func() { sender.Wait(); _ = conn.Close() })
	h.awaitListed("tv", 1)
	return h
}

// A tape has the segments of a rendition as MP4 files, one from each discontinuity on.
type tape struct {
	url    string
	files  [][]byte
	seen   map[string]bool
	length time.Duration
}

// extend adds the segments that are new.
func (p *tape) extend(h *house) {
	h.t.Helper()
	base := strings.TrimSuffix(p.url, "index.m3u8")
	fetch := func(uri string) []byte {
		body, err := h.get(base + uri)
		if err != nil {
			h.t.Fatalf("%s: %v", uri, err)
		}
		return []byte(body)
	}
	m, err := playlist.ParseMedia(fetch("index.m3u8"))
	if err != nil {
		h.t.Fatal(err)
	}
	var init *playlist.Map
	for _, s := range m.Segments {
		if s.Map != nil {
			init = s.Map
		}
		if p.seen[s.URI] || s.Gap {
			continue
		}
		if s.Discontinuity || p.files == nil {
			p.files = append(p.files, fetch(init.URI))
		}
		last := &p.files[len(p.files)-1]
		*last, p.seen[s.URI], p.length = append(*last, fetch(s.URI)...), true, p.length+s.Duration
	}
}

// A broadcast with MP2 loses and reorders datagrams, comes in bursts, moves to other PIDs, and none of its clocks is
// right. Viewers of the ladder see each flash and hear its beep within 40 ms.
func TestALadderKeepsADamagedFeedInSync(t *testing.T) {
	story(t, tier.Encoder)
	tier.Need(t, "ffmpeg")
	const ms = time.Millisecond
	feed := damagetest.Loop(damagetest.Clapper{Size: "320x180", Codec: "mp2", Channels: 2}.Clip(t)).
		Resample(-1e-3, 24*ms).Shift(damagetest.Audio, damagetest.Drift(2e-4)).Shift(damagetest.All, damagetest.Step(0, damagetest.Wrap-20*time.Second)).
		Remap(15*time.Second).Delay(damagetest.Drift(1e-3)).
		Lose(1, 0.005).Outage(damagetest.Spells(2, 20*time.Second, time.Second)).Reorder(3, 0.002, 80*ms).Duplicate(4, 0.002, 80*ms).Bursts(200 * ms)
	h := damagedChannel(t, "[180p, 90p]", feed)
	video := &tape{url: h.origin + "/live/tv/180p/index.m3u8", seen: map[string]bool{}}
	audio := &tape{url: h.origin + "/live/tv/audio/index.m3u8", seen: map[string]bool{}}
	for deadline := time.Now().Add(patience(*damageFor)); video.length < *damageFor; time.Sleep(time.Second) {
		if time.Now().After(deadline) {
			t.Fatalf("only %v are published", video.length)
		}
		video.extend(h)
		audio.extend(h)
	}
	// Only a change of PIDs that meets a loss may cost one.
	if len(video.files) != len(audio.files) || len(video.files) > 1+int(*damageFor/(3*time.Minute)) {
		t.Fatalf("the video has %d discontinuities, and the audio %d", len(video.files)-1, len(audio.files)-1)
	}
	var claps []damagetest.Clap
	for i := range video.files {
		claps = append(claps, damagetest.Claps(t, video.files[i], audio.files[i])...)
	}
	if sent := int(video.length / (2400 * ms)); len(claps) < sent/2 {
		t.Fatalf("%d of %d claps are whole: %v", len(claps), sent, claps)
	}
	byLateness := func(a, b damagetest.Clap) int { return int(a.Late - b.Late) }
	earliest, latest := slices.MinFunc(claps, byLateness), slices.MaxFunc(claps, byLateness)
	t.Logf("%d whole claps in %v with %d discontinuities: the beep is from %v to %v late, and %v at the end", len(claps), video.length, len(video.files)-1, earliest.Late, latest.Late, claps[len(claps)-1].Late)
	if earliest.Late < -40*ms || latest.Late > 40*ms {
		t.Errorf("a beep is more than 40 ms from its flash: %v", claps)
	}
	if log := h.nodes["origin"].tail(1 << 20); !strings.Contains(log, "weir adds silence") {
		t.Error("the log does not say what was repaired")
	}
	h.neverCounted(t, "origin", "weir_encoder_restarts_total")
}

// listen makes the page note the media time of each flash that it shows, and of each beep that it plays.
const listen = `{
	const video = document.getElementById('video'), context = new AudioContext(), meter = context.createAnalyser();
	const samples = new Float32Array(meter.fftSize = 512), canvas = new OffscreenCanvas(1, 1).getContext('2d', {willReadFrequently: true});
	context.createMediaElementSource(video).connect(meter).connect(context.destination);
	video.muted = false;
	window.claps = {flashes: [], beeps: []};
	let loud = true, bright = true;
	setInterval(() => {
		meter.getFloatTimeDomainData(samples);
		const was = loud;
		if ((loud = samples.some(x => x > 0.2)) && !was) claps.beeps.push(video.currentTime);
	}, 5);
	video.requestVideoFrameCallback(function look(_, frame) {
		canvas.drawImage(video, 0, 0, 1, 1);
		const was = bright;
		if ((bright = canvas.getImageData(0, 0, 1, 1).data.every(x => x > 220)) && !was) claps.flashes.push(frame.mediaTime);
		video.requestVideoFrameCallback(look);
	});
	true
}`

// A copied channel loses and reorders datagrams, and with them seconds of audio in all. Chromium with hls.js plays
// on without a fatal error, and at the end still plays the beep with the flash.
func TestChromiumPlaysACopiedChannelThroughLoss(t *testing.T) {
	story(t, tier.Encoder, tier.Players)
	tier.Need(t, "ffmpeg")
	for name, options := range map[string]string{"without B-frames": "-bf 0", "with B-frames": "-bf 3"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			playThroughLoss(t, damagetest.Clapper{Size: "320x180", Channels: 2, Options: "-preset veryfast -crf 24 " + options}.Clip(t))
		})
	}
}

func playThroughLoss(t *testing.T, clip damagetest.Clip) {
	h := damagedChannel(t, "copy", damagetest.Loop(clip).Lose(1, 0.01).Outage(damagetest.Spells(2, 5*time.Second, 700*time.Millisecond)).Reorder(3, 0.002, 100*time.Millisecond))
	h.awaitListed("tv", 3)
	b := open(t, servePage(t, h.edges, strings.TrimPrefix(h.url(0, "tv"), h.edges[0]))+"/?engine=hls")
	b.firstFrame(20 * time.Second)
	if _, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](listen)); err != nil {
		t.Fatal(err)
	}
	from := b.advance(30*time.Second, 40*time.Second).Time
	// A page that lacks processor time notes a flash or a beep late, so one pair that is together shows the sync.
	h.eventually(15*time.Second, "a beep with its flash", func() error {
		claps, err := chromedp.Run(b.ctx, chromedp.Evaluate[struct{ Flashes, Beeps []float64 }]("claps"))
		for _, flash := range claps.Flashes {
			if flash > from && slices.ContainsFunc(claps.Beeps, func(beep float64) bool { return beep > flash-0.15 && beep < flash+0.15 }) {
				t.Logf("%+v", claps)
				return nil
			}
		}
		return fmt.Errorf("%+v, %v", claps, err)
	})
	p := b.playback()
	if said := fmt.Sprint(p.Errors); strings.Contains(said, " fatal") || strings.Contains(said, "media error") || p.Recoveries > 0 || p.Moves > 0 {
		t.Errorf("the player has failed: %+v", p)
	}
}
