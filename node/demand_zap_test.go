package node

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/format/mpegts"
	"weir/internal/protocol/api"
	"weir/internal/protocol/presence"
)

const (
	oneConnection = "encoder: {source_hosts: [{host: 127.0.0.1, connections: 1}]}"
	twoChannels   = "channels: {defaults: {on_demand: true, linger: 1h}, a: {input: URL/a}, c: {input: URL/c}}"
)

// A tuner reads a channel's endless MPEG-TS.
type tuner struct {
	io.Closer
	video  uint16
	frames atomic.Int64
	ended  atomic.Bool

	mu       sync.Mutex
	received bytes.Buffer
	first    time.Time     // when the first frame arrived
	late     time.Duration // by how much a frame came too late at most, for a player that started then
}

func (v *tuner) Streams(list []mpegts.Stream) { v.video = list[0].PID }

func (v *tuner) Unit(u *mpegts.Unit) {
	if u.PID != v.video {
		return
	}
	if v.first.IsZero() {
		v.first = time.Now()
	}
	v.late = max(v.late, time.Since(v.first)-time.Duration(v.frames.Load())*time.Second/25)
	v.frames.Add(1)
}

func streamURL(r *running, channel string) string {
	return "http://" + r.Addrs().Viewers + "/live/" + channel + "/index.ts"
}

// tune returns when the stream starts.
func tune(t *testing.T, r *running, channel string) *tuner {
	t.Helper()
	return tuneTo(t, streamURL(r, channel))
}

func tuneTo(t *testing.T, url string) *tuner {
	t.Helper()
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = resp.Body.Close() })
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(resp.Body)
		t.Fatalf("%s: %s %s", url, resp.Status, text)
	}
	v := &tuner{Closer: resp.Body}
	go func() {
		d, buf := mpegts.NewDemuxer(v, mpegts.DemuxerOptions{}), make([]byte, 32<<10)
		for !v.ended.Load() {
			n, err := resp.Body.Read(buf)
			v.mu.Lock()
			v.received.Write(buf[:n])
			d.Write(buf[:n], time.Now())
			v.mu.Unlock()
			v.ended.Store(err != nil)
		}
	}()
	return v
}

// receives waits until the tuner has so many seconds of video.
func (v *tuner) receives(t *testing.T, seconds int64) {
	t.Helper()
	eventually(t, fmt.Sprint(seconds, " s of video arrive"), func() bool { return v.frames.Load() >= 25*seconds-1 })
}

// The channel stays with the second viewer when the first leaves, and gives way when both have left. Its GOPs are so long
// that the time since the last request could not show that.
func TestAClosedStreamFreesTheLastConnection(t *testing.T) {
	p := newProvider(t, 10, 0)
	p.backlog = 12 * time.Second
	o, _ := p.origin(t, oneConnection, twoChannels)
	o.findsFFmpeg()
	edges := edgesOf(t, 2, "http://"+o.Addrs().Viewers, nil)
	e := edges[0]
	first, second := tune(t, e, "a"), tune(t, edges[1], "a")
	_ = first.Close()
	wantRefusal(t, streamURL(e, "c"), "source_busy")
	if status, _ := ask(t, "GET", resolve(t, liveURL(e, "a"), presence.File+"?id=a&idle=0")); status != http.StatusForbidden {
		t.Errorf("a viewer's report gets %d", status)
	}
	_ = second.Close()
	_ = tune(t, o.running, "c").Close()
	tune(t, e, "a").receives(t, 10)
	if made, peak := p.had(); made != 3 || peak != 1 {
		t.Errorf("%d connections, %d at once\n%s", made, peak, o.log)
	}
}

// The edge goes on reloading ahead of a player that has left, which must not keep the connection.
func TestAPlayerOfHLSChangesChannelsOnTheLastConnection(t *testing.T) {
	p := newProvider(t, 4, 0)
	p.backlog = 12 * time.Second
	o, _ := p.origin(t, oneConnection, twoChannels)
	o.findsFFmpeg()
	e := startEdge(t, edgeConfig("http://"+o.Addrs().Viewers))
	variant := tuneIn(t, e, "a")
	leave := keepWatching(t, variant)
	_ = tune(t, e, "a").Close()
	wantRefusal(t, liveURL(e, "c"), "source_busy")
	watchFor(t, variant, 1)
	leave()
	time.Sleep(2 * time.Second) // between two reloads
	mediaAt(t, tuneIn(t, e, "c"))
	if made, peak := p.had(); made != 2 || peak != 1 {
		t.Errorf("%d connections, %d at once\n%s", made, peak, o.log)
	}
}

// The old channel gives way after 7.5 s, and the new one has its first segment 6 s later. No request is held for that long.
func TestAPlayerOfHLSNeedsOneAttemptWithLongGOPs(t *testing.T) {
	for _, server := range []string{"origin", "edge"} {
		t.Run(server, func(t *testing.T) {
			p := newProvider(t, 6, 0)
			o, _ := p.origin(t, oneConnection, twoChannels)
			o.findsFFmpeg()
			at := o.running
			if server == "edge" {
				at = startEdge(t, edgeConfig("http://"+o.Addrs().Viewers))
			}
			mediaAt(t, tuneIn(t, at, "a"))
			left := time.Now()
			m := mediaAt(t, tuneIn(t, at, "c"))
			p.with(func() {
				t.Logf("the change takes %v, of which %v follow the first key frame; parts last %v", time.Since(left), time.Since(p.firstKey), m.PartTarget)
			})
			if made, peak := p.had(); made != 2 || peak != 1 {
				t.Errorf("%d connections, %d at once\n%s", made, peak, o.log)
			}
		})
	}
}

// The provider sends 11 s and then pauses for 4 s each time. The pauses are no stalls, although weir has given its buffer away.
func TestTheFirstViewerReceivesTheBacklog(t *testing.T) {
	p := newProvider(t, 2, 0)
	p.backlog, p.burst = 11*time.Second, 4*time.Second
	o, _ := p.origin(t, twoChannels)
	o.findsFFmpeg()
	v := tune(t, o.running, "c")
	v.receives(t, 10)
	variant := tuneIn(t, o.running, "c")
	p.with(func() {
		if since := time.Since(p.firstKey); since > 7*time.Second {
			t.Errorf("the backlog is paced: it has taken %v", since)
		}
	})
	m := mediaAt(t, variant)
	if ahead := time.Until(m.Segments[0].ProgramDateTime.Add(10 * time.Second)); ahead > 0 {
		t.Errorf("it is dated %v ahead of the clock", ahead)
	}
	v.receives(t, 12)
	watchFor(t, variant, 3)
	if log := o.log.String(); v.ended.Load() || strings.Count(log, "input is on air") != 1 || strings.Contains(log, "discontinuity") {
		t.Error(log)
	}
}

// The viewer then plays on through the ends of the first segments.
func TestTheFirstFrameFollowsTheProvidersKeyFrame(t *testing.T) {
	tier.In(t, tier.Timing)
	for _, gop := range []int{2, 4, 6} {
		for _, backlog := range []time.Duration{12 * time.Second, 0} {
			name := fmt.Sprintf("GOPs of %d s and a backlog of %v", gop, backlog)
			t.Run(name, func(t *testing.T) {
				p := newProvider(t, gop, 0)
				p.backlog = backlog
				o, _ := p.origin(t, oneConnection, twoChannels)
				o.findsFFmpeg()
				e := startEdge(t, edgeConfig("http://"+o.Addrs().Viewers))
				old := tune(t, e, "a")
				time.Sleep(2 * presence.Every)
				_ = old.Close()
				left := time.Now()
				v := tune(t, e, "c")
				v.receives(t, 7)
				v.receives(t, 14)
				v.mu.Lock()
				defer v.mu.Unlock()
				tier.AtMost(t, "ms of buffer that a player needs, "+name, v.late.Milliseconds(), 200)
				p.with(func() {
					tier.AtMost(t, "ms from closing a stream to the provider's next channel, "+name, p.firstKey.Sub(left).Milliseconds(), 1000)
					tier.AtMost(t, "ms from the first key frame to the first frame, "+name, v.first.Sub(p.firstKey).Milliseconds(), 1000)
				})
			})
		}
	}
}

func TestTheFirstFrameFollowsForRadioAndWithALimit(t *testing.T) {
	tier.In(t, tier.Timing)
	for name, tc := range map[string]struct {
		codecs string
		limit  int64
	}{
		"radio":              {onlyAudio, 0},
		"radio in MP2":       {"-vn -c:a mp2", 0},
		"radio with a limit": {onlyAudio, 1_000_000},
		"video with a limit": {"-c:v libx264 -preset ultrafast -c:a aac -aac_coder fast", 1_000_000},
	} {
		t.Run(name, func(t *testing.T) {
			p := newProviderOf(t, tc.codecs, 6, 0)
			o, _ := p.origin(t, oneConnection, twoChannels)
			o.findsFFmpeg()
			live := limitedLink(t, o, tc.limit)
			_ = tuneTo(t, live+"a/index.ts").Close()
			v := tuneTo(t, live+"c/index.ts")
			v.receives(t, 9)
			if o.counter(t, "weir_origin_answers_total", "kind", "part") == 0 {
				t.Error("the viewer has waited for a segment")
			}
			v.mu.Lock()
			defer v.mu.Unlock()
			p.with(func() {
				tier.AtMost(t, "ms from the first key frame to the first frame, "+name, v.first.Sub(p.firstKey).Milliseconds(), 1000)
			})
		})
	}
}

// The machine has room for one channel. That stays with its viewer, and gives way when it only lingers.
func TestWhatCannotBeCopiedIsEncodedWithinTheCapacity(t *testing.T) {
	for name, codecs := range map[string]string{
		"video":            "-c:v mpeg2video -c:a mp2",
		"audio":            "-c:v libx264 -preset ultrafast -c:a mp2",
		"while it is read": "-c:v mpeg4 -c:a aac -aac_coder fast",
	} {
		t.Run(name, func(t *testing.T) {
			p := newProviderOf(t, codecs, 1, 0)
			p.backlog = 8 * time.Second
			o, _ := p.origin(t, "encoder: {capacity: 1}", twoChannels)
			o.findsFFmpeg()
			v := tune(t, o.running, "a")
			wantRefusal(t, streamURL(o.running, "c"), "encoder_busy")
			v.receives(t, 8)
			_ = v.Close()
			tune(t, o.running, "c").receives(t, 2)
			if _, top := ask(t, "GET", liveURL(o.running, "c")); !strings.Contains(top, "avc1.") || !strings.Contains(top, "mp4a.40.2") {
				t.Error(top)
			}
			eventually(t, "the other channel closes", func() bool { return p.connections("/a") == 0 })
			if n := o.counter(t, "weir_origin_encoder_busy_total"); n != 1 {
				t.Errorf("%v refusals are counted\n%s", n, o.log)
			}
		})
	}
}

// The channel that has played is removed with those that never have.
func TestAnOperatorPreviewsChangesAndRemovesImportedChannels(t *testing.T) {
	p := newProvider(t, 1, 0)
	o, _ := p.origin(t, "channels: {file: {input: URL/f, on_demand: true}}")
	for _, name := range []string{"a", "b", "c"} {
		if _, err := o.Define(t.Context(), name, map[string]any{"input": p.url + "/" + name, "on_demand": true, "tags": []string{"Old", "Kept"}}); err != nil {
			t.Fatal(err)
		}
	}
	o.findsFFmpeg()
	if status, text := ask(t, "GET", "http://"+o.Addrs().Admin+"/page/live/c/index.m3u8", "Authorization", "Bearer "+adminToken); status != http.StatusOK {
		t.Errorf("the preview gets %d %s", status, text)
	}
	f := func(b api.ChannelBatch, done int, words string) {
		t.Helper()
		b.Channels = []string{"b", "c", "c", "file", "none"}
		result, err := o.ChangeChannels(t.Context(), b)
		if said := fmt.Sprint(result.Refused, err); result.Done != done || !strings.Contains(said, words) {
			t.Errorf("%+v: %d are done; %s", b, result.Done, said)
		}
	}
	f(api.ChannelBatch{Remove: true, Hidden: new(true)}, 0, "either remove")
	f(api.ChannelBatch{Settings: api.Settings{"input": "slate"}}, 0, "cannot be set for many")
	f(api.ChannelBatch{Settings: api.Settings{"ladder": "huge"}, AddTags: []string{"Never"}}, 0, "no ladder")
	f(api.ChannelBatch{Settings: api.Settings{"on_air": false}, AddTags: []string{" New"}, RemoveTags: []string{"old"}}, 2, "file:it was neither")
	if b, _ := o.Channel(t.Context(), "b"); b.Status != "stopped" || fmt.Sprint(b.Tags) != "[Kept New]" {
		t.Errorf("%+v", b)
	}
	f(api.ChannelBatch{Remove: true}, 2, "none:there is no such channel")
	all, err := o.Channels(t.Context())
	var left []string
	for _, c := range all {
		left = append(left, fmt.Sprint(c.Name, ":", c.Status))
	}
	if got := strings.Join(left, " "); err != nil || got != "a:idle c:removed file:idle" {
		t.Errorf("%s, %v", got, err)
	}
}
