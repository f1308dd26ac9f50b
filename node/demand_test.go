package node

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/origin"
	"weir/playlist"
)

// A provider serves a live transport stream at every path, and counts its connections.
type provider struct {
	url  string
	clip []byte

	mu         sync.Mutex
	open       map[string]int // by path
	peak, made int
	down       string        // the paths with this prefix are 404; "": none is
	backlog    time.Duration // that a new connection receives at once
	burst      time.Duration // it then sends so much at a time
	firstKey   time.Time     // when the last connection got its first key frame
	secondKey  time.Time     // when the last connection got its second key frame
}

const providerRate = 400_000 // bits a second

// newProvider returns one whose key frames are gop seconds apart. Clients join it late seconds before one.
func newProvider(t *testing.T, gop, late int) *provider {
	t.Helper()
	return newProviderOf(t, "-c:v libx264 -preset ultrafast -c:a aac -aac_coder fast", gop, late)
}

// newProviderOf is newProvider with FFmpeg's options for the codecs.
func newProviderOf(t *testing.T, codecs string, gop, late int) *provider {
	t.Helper()
	tier.Long(t)
	tier.Need(t, "ffmpeg")
	t.Parallel()
	clip, err := exec.Command("ffmpeg", strings.Fields(fmt.Sprintf("-v error -f lavfi -i testsrc=s=320x180:r=25 -f lavfi -i sine=r=48000 -t 45 %s "+
		"-pix_fmt yuv420p -b:v 100k -g %d -b:a 48k -muxrate %d -muxdelay 0.2 -pes_payload_size 0 -f mpegts -", codecs, 25*gop, providerRate))...).Output()
	if err != nil {
		t.Fatal(err)
	}
	p := &provider{clip: clip[(gop-late)%gop*providerRate/8/188*188:], open: map[string]int{}}
	s := httptest.NewServer(p)
	t.Cleanup(func() { s.CloseClientConnections(); s.Close() })
	p.url = s.URL
	return p
}

func (p *provider) with(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
}

func (p *provider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	down := false
	p.with(func() {
		p.open[r.URL.Path]++
		all := 0
		for _, n := range p.open {
			all += n
		}
		p.peak, p.made, down = max(p.peak, all), p.made+1, p.down != "" && strings.HasPrefix(r.URL.Path, p.down)
	})
	defer p.with(func() { p.open[r.URL.Path]-- })
	if down {
		http.NotFound(w, r)
		return
	}
	began, keys := time.Now(), 0
	for at := 0; at < len(p.clip); at += 188 {
		if at%(7*188) == 0 {
			w.(http.Flusher).Flush()
			due := time.Duration(at)*8*time.Second/providerRate - p.backlog
			if due > 0 {
				due = (due + p.burst).Truncate(p.burst)
			}
			select {
			case <-time.After(time.Until(began.Add(due))):
			case <-r.Context().Done():
				return
			}
		}
		b := p.clip[at : at+188]
		if b[1] == 0x41 && b[2] == 0 && b[3]&0x20 != 0 && b[4] > 0 && b[5]&0x40 != 0 { // the first stream, with random_access_indicator
			keys++
			if keys == 1 {
				p.with(func() { p.firstKey = time.Now() })
			}
			if keys == 2 {
				p.with(func() { p.secondKey = time.Now() })
			}
		}
		_, _ = w.Write(b)
	}
}

func (p *provider) connections(path string) (n int) {
	p.with(func() { n = p.open[path] })
	return n
}

func (p *provider) had() (made, peak int) {
	p.with(func() { made, peak = p.made, p.peak })
	return made, peak
}

// origin starts an origin with these lines in its config, in which URL stands for the provider. reload replaces them.
func (p *provider) origin(t *testing.T, lines ...string) (o operator, reload func(lines ...string)) {
	t.Helper()
	dir := t.TempDir()
	write(t, filepath.Join(dir, "pull.key"), "edge "+pairKey)
	load := func() (*config.Origin, error) {
		text := "listen: 127.0.0.1:0\ningest: {listen: 127.0.0.1:0}\nadmin: {listen: 127.0.0.1:0}\ndrain: {delay: 0s}\n" + strings.Join(lines, "\n")
		c, _, err := config.LoadOrigin(write(t, filepath.Join(dir, "origin.yaml"), strings.ReplaceAll(text, "URL", p.url)))
		if err == nil {
			c.Admin.Token, c.Encoder.Hardware, c.Store.Memory = adminToken, "off", 64*config.MiB
		}
		return c, err
	}
	c, err := load()
	if err != nil {
		t.Fatal(err)
	}
	n := startOrigin(t, c, func(o *Options[config.Origin]) { o.Reread = load })
	client, err := api.New(api.Options{URL: "http://" + n.Addrs().Admin, Token: adminToken, Kind: "origin"})
	if err != nil {
		t.Fatal(err)
	}
	return operator{client, n, t}, func(next ...string) {
		t.Helper()
		lines = next
		if _, err := n.Reload(); err != nil {
			t.Fatal(err)
		}
	}
}

func liveURL(r *running, channel string) string {
	return "http://" + r.Addrs().Viewers + "/live/" + channel + "/index.m3u8"
}

func awaitPlaylist(t *testing.T, r *running, channel string) {
	t.Helper()
	eventually(t, "it is published", func() bool { status, _ := ask(t, "GET", liveURL(r, channel)); return status == http.StatusOK })
}

// tuneIn requests a channel's multivariant playlist once, and returns the URL of its variant.
func tuneIn(t *testing.T, r *running, channel string) string {
	t.Helper()
	status, text := ask(t, "GET", liveURL(r, channel))
	if status != http.StatusOK || !strings.Contains(text, "TYPE=AUDIO") || len(uris(text)) == 0 {
		t.Fatalf("%d %s\n%s", status, text, r.log)
	}
	return resolve(t, liveURL(r, channel), uris(text)[0])
}

// mediaAt requests a media playlist and its newest segment.
func mediaAt(t *testing.T, url string) *playlist.Media {
	t.Helper()
	status, text := ask(t, "GET", url)
	m, err := playlist.ParseMedia([]byte(text))
	if status != http.StatusOK || err != nil || len(m.Segments) == 0 {
		t.Fatalf("%d %s, %v", status, text, err)
	}
	if status, text := ask(t, "GET", resolve(t, url, m.Segments[len(m.Segments)-1].URI)); status != http.StatusOK {
		t.Fatalf("the newest segment: %d %s", status, text)
	}
	return m
}

func afterLast(m *playlist.Media) uint64 { return m.MediaSequence + uint64(len(m.Segments)) }

// watchFor plays a media playlist until it has grown by n segments without a discontinuity, and returns the last version.
func watchFor(t *testing.T, url string, n uint64) (m *playlist.Media) {
	t.Helper()
	first := mediaAt(t, url)
	eventually(t, "the playlist grows", func() bool {
		time.Sleep(200 * time.Millisecond)
		m = mediaAt(t, url)
		return afterLast(m) >= afterLast(first)+n
	})
	for _, s := range m.Segments {
		if s.Discontinuity || m.DiscontinuitySequence != first.DiscontinuitySequence {
			t.Fatalf("a discontinuity:\n%s", m.Append(nil))
		}
	}
	return m
}

// keepWatching reloads a playlist until leave is called.
func keepWatching(t *testing.T, url string) (leave func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var viewer sync.WaitGroup
	viewer.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
			if status, text, err := try("GET", url); status != http.StatusOK && ctx.Err() == nil {
				t.Errorf("a viewer loses the channel: %d %s, %v", status, text, err)
				return
			}
		}
	})
	leave = func() { cancel(); viewer.Wait() }
	t.Cleanup(leave)
	return leave
}

func wantNewWindow(t *testing.T, before, m *playlist.Media) {
	t.Helper()
	if m.MediaSequence < afterLast(before) || m.DiscontinuitySequence <= before.DiscontinuitySequence {
		t.Errorf("a returning viewer gets\n%s\nafter\n%s", m.Append(nil), before.Append(nil))
	}
}

func wantRefusal(t *testing.T, url, words string) {
	t.Helper()
	if status, text := ask(t, "GET", url); status != http.StatusServiceUnavailable || !strings.Contains(text, words) || strings.Contains(text, "127.0.0.1") {
		t.Errorf("%d %s; want 503 with %q", status, text, words)
	}
}

// Viewers of an edge never get 404 or the playlist of an earlier viewing, and the edge's own reloads keep nothing open.
func TestAnOnDemandChannelIsOpenOnlyWhileItHasViewers(t *testing.T) {
	p := newProvider(t, 1, 0)
	o, _ := p.origin(t, "catalog: {serve: true}")
	e := startEdge(t, edgeConfig("http://"+o.Addrs().Viewers))
	if _, err := o.Define(t.Context(), "c", map[string]any{"input": p.url + "/c", "on_demand": true, "linger": "1s"}); err != nil {
		t.Fatal(err)
	}
	o.findsFFmpeg()
	o.sees("idle, idle")
	if _, list := ask(t, "GET", "http://"+o.Addrs().Viewers+"/playlist.m3u"); !strings.Contains(list, "/live/c/ts.m3u8") {
		t.Errorf("apps do not see the channel:\n%s", list)
	}
	variant := tuneIn(t, e, "c")
	last := watchFor(t, variant, 4) // longer than it lingers
	o.sees("live, on_air")
	eventually(t, "the input is closed", func() bool { return p.connections("/c") == 0 })
	o.sees("idle, idle")

	back := mediaAt(t, variant) // a player that remembers the variant
	wantNewWindow(t, last, back)
	tuneIn(t, o.running, "c")
	watchFor(t, variant, 1)
	o.sees("idle, idle")
	eventually(t, "no alert can fire", func() bool { return o.counter(t, "weir_origin_last_publish_timestamp_seconds") == 0 })
	if made, _ := p.had(); made != 2 || strings.Contains(o.log.String()+e.log.String(), "level=WARN") {
		t.Errorf("%d connections for two viewings\n%s%s", made, o.log, e.log)
	}

	p.with(func() { p.down = "/" })
	wantRefusal(t, variant, "source_failed") // although the edge's copy allows stale-if-error
}

// An app that plays the URL of its list opens the channel.
func TestTheSteadyFormOpensAnOnDemandChannel(t *testing.T) {
	p := newProvider(t, 1, 0)
	o, _ := p.origin(t, "channels: {c: {input: URL/c, on_demand: true}}")
	o.findsFFmpeg()
	url := "http://" + o.Addrs().Viewers + "/live/c/steady.m3u8"
	status, top := ask(t, "GET", url)
	if status != http.StatusOK {
		t.Fatalf("%d %s", status, top)
	}
	variant := resolve(t, url, uris(top)[0])
	m := mediaAt(t, variant)
	if made, _ := p.had(); made != 1 || !strings.HasSuffix(variant, "/steady.m3u8") || m.PartTarget != 0 {
		t.Errorf("%d connections; %s has parts of %v", made, variant, m.PartTarget)
	}
}

// mpv loads simple.mpd once, and then requests only slots.
func TestSlotsKeepAnOnDemandChannelOpen(t *testing.T) {
	p := newProvider(t, 1, 0)
	o, _ := p.origin(t, "channels: {c: {input: URL/c, on_demand: true, linger: 4s}}")
	o.findsFFmpeg()
	url := "http://" + o.Addrs().Viewers + "/live/c/simple.mpd"
	status, text := ask(t, "GET", url)
	m := regexp.MustCompile(`media="([^"]*slot-\d+-(\d+)-)`).FindStringSubmatch(text)
	if m == nil {
		t.Fatalf("%d %s", status, text)
	}
	each, _ := strconv.ParseInt(m[2], 10, 64)
	now := time.Now().Unix()
	for n := now / each; n <= (now+8)/each; n++ { // twice as long as it lingers
		if status, text := ask(t, "GET", resolve(t, url, fmt.Sprintf("%s%d.m4s", m[1], n))); status != http.StatusOK {
			t.Fatalf("after %d s: %d %s", time.Now().Unix()-now, status, text)
		}
	}
	if made, _ := p.had(); made != 1 || p.connections("/c") != 1 {
		t.Errorf("%d connections were made, and %d are open", made, p.connections("/c"))
	}
}

func TestRequestsOfNoViewerOpenNoChannel(t *testing.T) {
	p := newProvider(t, 1, 0)
	o, _ := p.origin(t, "access: {mode: pull-key, keys_file: pull.key}", "channels: {c: {input: URL/c, on_demand: true}}")
	o.findsFFmpeg()
	key, url := []string{origin.PullKeyHeader, pairKey}, liveURL(o.running, "c")
	refused, _ := ask(t, "GET", url)
	probe, _ := ask(t, "OPTIONS", url, key...)
	segment, _ := ask(t, "GET", resolve(t, url, "video/a-1.m4s"), key...)
	if watched := o.origin.Components().Transcoder.Encoder().Watched(); refused/100 != 4 || probe != 204 || segment != 404 || len(watched) > 0 {
		t.Errorf("%d %d %d; watched: %v", refused, probe, segment, watched)
	}
	if status, text := ask(t, "GET", url, key...); status != http.StatusOK {
		t.Errorf("%d %s", status, text)
	}
}

// The provider allows one connection. A viewer can change channels, but cannot take the connection from another viewer.
func TestAHostsConnectionGoesToTheChannelThatHasViewers(t *testing.T) {
	p := newProvider(t, 1, 0)
	o, _ := p.origin(t, "encoder: {source_hosts: [{host: 127.0.0.1, connections: 1}]}",
		"channels: {defaults: {on_demand: true, linger: 1h}, a: {input: [URL/a, URL/a2]}, c: {input: [URL/c, slate]}}")
	leave := keepWatching(t, tuneIn(t, o.running, "a"))
	wantRefusal(t, liveURL(o.running, "c"), "encoder.source_hosts")
	o.sees("idle, idle")
	if c, _ := o.Channel(t.Context(), "c"); !strings.Contains(c.Encoder.Error, "encoder.source_hosts") || !strings.Contains(o.log.String(), "has to wait for a connection") {
		t.Errorf("status: %q\n%s", c.Encoder.Error, o.log)
	}
	leave()
	tuneIn(t, o.running, "c")
	if a, _ := o.Channel(t.Context(), "a"); a.State != api.Idle || p.connections("/c") != 1 {
		t.Errorf("the channel without viewers is %s", a.State)
	}
	if made, peak := p.had(); made != 2 || peak != 1 {
		t.Errorf("%d connections, %d at once", made, peak)
	}
}

func TestABackupOnTheSameHostGetsTheConnectionOfAnInputThatFails(t *testing.T) {
	p := newProvider(t, 1, 0)
	p.down = "/first"
	o, _ := p.origin(t, "encoder: {source_hosts: [{host: 127.0.0.1, connections: 1}]}", "channels: {c: {input: [URL/first, URL/second]}}")
	awaitPlaylist(t, o.running, "c")
	watchFor(t, tuneIn(t, o.running, "c"), 3)
	if _, peak := p.had(); peak != 1 {
		t.Errorf("%d connections at once", peak)
	}
}

func TestAViewerOfADeadSourceGetsTheSlate(t *testing.T) {
	p := newProvider(t, 1, 0)
	p.down = "/"
	o, _ := p.origin(t, "channels: {c: {input: [URL/c, slate], ladder: 240p, preset: ultrafast, on_demand: true}}")
	o.findsFFmpeg()
	mediaAt(t, tuneIn(t, o.running, "c"))
}

func TestViewersStayWhenAReloadMakesTheirChannelOnDemand(t *testing.T) {
	p := newProvider(t, 1, 0)
	o, reload := p.origin(t, "channels: {c: {input: URL/c}}")
	awaitPlaylist(t, o.running, "c")
	variant := tuneIn(t, o.running, "c")
	before := mediaAt(t, variant)
	for i, linger := range []string{"2s", "1s"} {
		reload("channels: {c: {input: URL/c, on_demand: true, linger: " + linger + "}}")
		eventually(t, "the input is on air again", func() bool { mediaAt(t, variant); return strings.Count(o.log.String(), "input is on air") == i+2 })
		if m := mediaAt(t, variant); m.MediaSequence != before.MediaSequence {
			t.Errorf("the playlist has lost segments:\n%s", m.Append(nil))
		}
	}
	o.sees("idle, idle")
}

// The origin is killed while the channel has viewers, for which a copy of its disk stands. Later it restarts while the
// channel is idle.
func TestAnOnDemandChannelStartsAfreshAfterACrash(t *testing.T) {
	p := newProvider(t, 1, 0)
	dir := t.TempDir()
	var last *playlist.Media
	for _, state := range []string{"live, on_air", "idle, idle", "live, on_air"} {
		o, _ := p.origin(t, "store: {dir: "+dir+", keep_free: 16MiB}", "channels: {c: {input: URL/c, on_demand: true, linger: 1s}}")
		variant := tuneIn(t, o.running, "c")
		m := mediaAt(t, variant)
		if m.Segments[0].Gap || last != nil && m.MediaSequence < afterLast(last) || strings.Contains(o.log.String(), "without renditions") {
			t.Errorf("%s\n%s", m.Append(nil), o.log)
		}
		last = watchFor(t, variant, 2)
		o.sees(state)
		if state == "idle, idle" {
			o.end(t)
			continue
		}
		image := t.TempDir()
		if err := os.CopyFS(image, os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
		o.end(t)
		dir = image
	}
}

// Both origins read the channel while either has viewers, so that one can fail. Both close it, and neither warns.
func TestAPairOpensAndClosesAnOnDemandChannelTogether(t *testing.T) {
	p := newProvider(t, 1, 0)
	a, b := newPairSites(t)
	a.start(pairKey)
	b.start(pairKey)
	a.becomes("in_sync")
	if _, err := a.Define(t.Context(), "c", map[string]any{"input": p.url + "/c", "on_demand": true, "linger": "1s"}); err != nil {
		t.Fatal(err)
	}
	e := startEdge(t, edgeConfig("http://"+a.Addrs().Viewers, "http://"+b.Addrs().Viewers))
	var last *playlist.Media
	for _, at := range []*running{e, b.running, a.running, e} {
		a.sees("idle, idle")
		b.sees("idle, idle")
		eventually(t, "both inputs are closed", func() bool { return p.connections("/c") == 0 })
		variant := tuneIn(t, at, "c")
		if last != nil {
			wantNewWindow(t, last, mediaAt(t, variant))
		}
		last = watchFor(t, variant, 3)
		if p.connections("/c") != 2 {
			t.Errorf("%d origins read the channel", p.connections("/c"))
		}
	}
	for _, r := range []*running{a.running, b.running, e} {
		if _, since, _ := strings.Cut(r.log.String(), "has a viewer"); strings.Contains(since, "level=WARN") || strings.Contains(r.log.String(), "origin failed") {
			t.Errorf("%s", r.log)
		}
	}
}

// The slate behind the input neither delays the first playlist nor appears in it.
func TestTheFirstPlaylistFollowsTheSecondKeyFrame(t *testing.T) {
	tier.In(t, tier.Timing)
	for _, tc := range []struct {
		ladder     string
		gop, first int // in seconds: the input's GOP, and the first segment
	}{{"copy", 1, 1}, {"copy", 2, 2}, {"copy", 4, 4}, {"copy", 6, 6}, {"[180p, 90p]", 1, 1}} {
		t.Run(fmt.Sprint(tc.ladder, tc.gop), func(t *testing.T) {
			p := newProvider(t, tc.gop, tc.gop-1)
			o, _ := p.origin(t, "channels: {c: {input: [URL/c, slate], on_demand: true, ladder: "+tc.ladder+"}}")
			o.findsFFmpeg()
			m := mediaAt(t, tuneIn(t, o.running, "c"))
			p.with(func() {
				tier.AtMost(t, fmt.Sprintf("ms from the second key frame to the first playlist, %s with GOPs of %d s", tc.ladder, tc.gop), time.Since(p.secondKey).Milliseconds(), 1000)
			})
			if c, _ := o.Channel(t.Context(), "c"); c.Encoder.Switches > 0 || c.Encoder.Input == "slate" || m.Segments[0].Duration.Round(time.Second) != time.Duration(tc.first)*time.Second {
				t.Errorf("%+v\n%s", c.Encoder, m.Append(nil))
			}
		})
	}
}

// The short first segment must leave the later ones whole, in all renditions.
func TestAnOnDemandLadderStartsWithAShortSegment(t *testing.T) {
	p := newProvider(t, 1, 0)
	o, _ := p.origin(t, "channels: {c: {input: URL/c, on_demand: true, low_latency: false, ladder: [180p, 90p]}}")
	o.findsFFmpeg()
	variant := tuneIn(t, o.running, "c")
	for _, url := range []string{variant, strings.Replace(variant, "180p", "90p", 1)} {
		m := watchFor(t, url, 1)
		var lengths []time.Duration
		for _, s := range m.Segments {
			lengths = append(lengths, s.Duration.Round(100*time.Millisecond))
		}
		if lengths[0] != time.Second || slices.ContainsFunc(lengths[1:], func(d time.Duration) bool { return d != 2*time.Second }) {
			t.Errorf("%s has segments of %v", url, lengths)
		}
	}
}
