package trial

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
	"weir/cache"
	"weir/edge"
	"weir/internal/base/backoff"
	"weir/internal/protocol/directory"
	"weir/internal/transport/web"
	"weir/internal/transport/wire"
	"weir/origin"
)

// moveMuxers are FFmpeg's outputs by channel. URL stands for the channel's at the origin.
var moveMuxers = map[string]string{
	"ts":   "-f hls -hls_time 2 -hls_flags program_date_time -master_pl_name master.m3u8 -method PUT URL/v.m3u8",
	"fmp4": "-f hls -hls_time 2 -hls_segment_type fmp4 -master_pl_name master.m3u8 -method PUT URL/v.m3u8",
	"low":  "-f dash -streaming 1 -seg_duration 2 -frag_type duration -frag_duration 0.4 -hls_playlist 1 -window_size 5 -method PUT URL/out.mpd",
}

// serveOn serves a handler on loopback until the test ends, and returns its port.
func serveOn(t *testing.T, h web.Handler) int {
	n, err := wire.NewNet(wire.NetOptions{Handler: h, Name: "test"})
	ln, unheard := net.Listen("tcp", "127.0.0.1:0")
	if err := errors.Join(err, unheard); err != nil {
		t.Fatal(err)
	}
	go func() { _ = n.Serve(ln) }()
	t.Cleanup(func() { _ = n.Shutdown(t.Context()) }) // that context is done, so it waits for no request
	return ln.Addr().(*net.TCPAddr).Port
}

// A host is an origin in this process that has all channels of one generation, each from an FFmpeg of its own.
type host struct {
	*origin.Origin
	kill func() // ends the encoders
}

func newHost(t *testing.T, clip string, generation uint64, checkpoints map[string][]byte) *host {
	o, err := origin.New(origin.Options{OpenIngest: true})
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	wg.Go(func() { _ = o.Run(t.Context()) })
	port := serveOn(t, o.Ingest())
	ctx, kill := context.WithCancel(t.Context())
	for name, muxer := range moveMuxers {
		if err := o.Moves().Continue(name, generation, checkpoints[name]); err != nil {
			t.Fatal(err)
		}
		output := strings.Replace(muxer, "URL", fmt.Sprintf("http://127.0.0.1:%d/ingest/%s", port, name), 1)
		wg.Go(func() {
			cmd := exec.CommandContext(ctx, "ffmpeg", strings.Fields("-nostdin -v error -re -i "+clip+" -c copy "+output)...)
			if out, err := cmd.CombinedOutput(); ctx.Err() == nil {
				t.Errorf("the encoder of %s has ended: %v\n%s", name, err, out)
			}
		})
	}
	return &host{o, kill}
}

// An onlooker is what is known of one player.
type onlooker struct {
	frames  int
	moved   time.Time     // when frames last rose
	longest time.Duration // for which it did not
	stalled time.Duration // in all
}

func (p *onlooker) saw(frames int) {
	if now := time.Now(); frames > p.frames {
		if still := now.Sub(p.moved); p.frames > 0 && still > time.Second/2 {
			p.longest, p.stalled = max(p.longest, still), p.stalled+still
		}
		p.frames, p.moved = frames, now
	}
}

// Players watch through one address, behind which the channels move twice: their origin drains, and the next one dies.
func TestPlayersPlayOnThroughMoves(t *testing.T) {
	story(t)
	tier.In(t, tier.Players)
	tier.Need(t, "ffmpeg")
	clip := t.TempDir() + "/clip.mp4"
	if out, err := exec.Command("ffmpeg", strings.Fields("-v error -f lavfi -i testsrc2=size=160x90:rate=25 -f lavfi -i sine=sample_rate=48000 -t 150 "+
		"-c:v libx264 -preset ultrafast -bf 2 -pix_fmt yuv420p -g 50 -sc_threshold 0 -c:a aac -b:a 32k "+clip)...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Run("origin", func(t *testing.T) { t.Parallel(); playThroughMoves(t, clip, false) })
	t.Run("edge", func(t *testing.T) { t.Parallel(); playThroughMoves(t, clip, true) })
}

// edgeOf returns an edge whose one origin is of a fleet, and has all channels in the generation that at returns.
func edgeOf(t *testing.T, h web.Handler, at func() uint64) web.Handler {
	h = directory.NewServer(func() *directory.Directory {
		d := &directory.Directory{Fleet: "test", Self: "o"}
		for name := range moveMuxers {
			d.Channels = d.Channels.With(map[string]*directory.Placement{name: {Generation: at(), Origins: []string{"o"}}})
		}
		return d
	}).Before(h)
	aware := edge.NewAware(edge.AwareOptions{})
	c, err := cache.New(cache.Options{Bytes: 32 << 20, Judge: aware.Judge})
	if err != nil {
		t.Fatal(err)
	}
	e, err := edge.New(edge.Options{Node: "edge", Cache: c, Aware: aware, Origins: func() []edge.Origin { return []edge.Origin{{Name: "fleet", Handler: h}} }})
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	wg.Go(func() { _ = e.RunProbes(t.Context()) })
	return e
}

func playThroughMoves(t *testing.T, clip string, throughEdge bool) {
	var current atomic.Pointer[host]
	var generation atomic.Uint64
	move := func(checkpoints map[string][]byte) {
		current.Store(newHost(t, clip, generation.Load()+1, checkpoints))
		generation.Add(1)
	}
	move(nil)
	var front web.Handler = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		for {
			if h := current.Load(); h != nil {
				return h.Viewers().Serve(ctx, req)
			}
			// Without an edge the requests have to wait: hls.js stops at the third error in a row.
			if throughEdge || !backoff.Sleep(ctx, 20*time.Millisecond) {
				return nil, syscall.ECONNREFUSED
			}
		}
	})
	if throughEdge {
		front = edgeOf(t, front, generation.Load)
	}
	port := serveOn(t, front)
	files := http.NewServeMux()
	files.HandleFunc("/hls.js", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, hlsJS) })
	files.HandleFunc("/{$}", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, "pair.html") })
	page := httptest.NewServer(files)
	t.Cleanup(page.Close)
	tab, _ := chromium.Open(t, page.URL, chromedp.WindowSize(400, 300))
	time.Sleep(8 * time.Second)

	var inPage []string
	all, decoded := map[string]*onlooker{}, map[string]*atomic.Int64{}
	for name := range moveMuxers {
		url := fmt.Sprintf("http://127.0.0.1:%d/live/%s/index.m3u8", port, name)
		if _, err := chromedp.Run(tab, chromedp.Evaluate[bool](fmt.Sprintf("play(%q, %q)", "hlsjs-"+name, strings.Replace(url, "127.0.0.1", name+".localhost", 1)))); err != nil {
			t.Fatal(err)
		}
		inPage, all["hlsjs-"+name], all["ffmpeg-"+name] = append(inPage, "hlsjs-"+name), &onlooker{}, &onlooker{}
		decoded["ffmpeg-"+name] = decode(t, url)
	}
	var log []string
	// watch returns when each player has shown so many more seconds.
	watch := func(what string, seconds int) {
		goal := map[string]int{}
		for name, p := range all {
			goal[name], p.longest, p.stalled = p.frames+25*seconds, 0, 0
		}
		for deadline := time.Now().Add(time.Minute); len(goal) > 0; time.Sleep(100 * time.Millisecond) {
			shown, err := chromedp.Run(tab, chromedp.Evaluate[[]int]("Array.from(document.querySelectorAll('video'), v => v.getVideoPlaybackQuality().totalVideoFrames)"))
			events, unread := chromedp.Run(tab, chromedp.Evaluate[[]struct {
				Player, Error, Log string
				At                 int64
				Fatal              bool
			}]("events.splice(0).filter(e => e.error || e.log)"))
			for _, e := range events {
				log = append(log, fmt.Sprint(e.At%1e6, " ", e.Player, " ", e.Error, e.Log))
				if e.Fatal {
					err = errors.Join(err, fmt.Errorf("%s: %s", e.Player, e.Error))
				}
			}
			if err = errors.Join(err, unread); err != nil || t.Failed() || time.Now().After(deadline) {
				t.Fatalf("%s: %v; these have not reached their frame: %v\n%s", what, err, goal, strings.Join(log[max(0, len(log)-300):], "\n"))
			}
			for i, name := range inPage {
				all[name].saw(shown[i])
			}
			for name, n := range decoded {
				all[name].saw(int(n.Load()))
			}
			for name, frames := range goal {
				if all[name].frames >= frames {
					delete(goal, name)
				}
			}
		}
		for _, name := range inPage { // a busy machine adds to these
			t.Logf("%s: %s stalls for %v at most, and %v in all", what, name, all[name].longest.Round(100*time.Millisecond), all[name].stalled.Round(100*time.Millisecond))
		}
	}
	checkpoints := func(h *host, yield bool) map[string][]byte {
		saved := map[string][]byte{}
		for name := range moveMuxers {
			if yield {
				h.Moves().Yield(name)
			}
			saved[name] = h.Moves().Checkpoint(name)
		}
		return saved
	}
	watch("start", 4)

	first := current.Load()
	first.kill()
	move(checkpoints(first, true))
	watch("drain", 14)

	second := current.Load()
	saved := checkpoints(second, false)
	time.Sleep(2 * time.Second)
	current.Store(nil)
	second.kill()
	second.Dismiss()
	dead := time.AfterFunc(5*time.Second, func() { move(saved) })
	defer dead.Stop()
	watch("death", 14)
}

// decode has FFmpeg decode the video of a stream until the test ends, and counts its frames.
func decode(t *testing.T, url string) *atomic.Int64 {
	cmd := exec.CommandContext(t.Context(), "ffmpeg", strings.Fields("-nostdin -v warning -threads 1 -analyzeduration 500000 -i "+url+
		" -map 0:v:0 -vf settb=1/25,setpts=N -fps_mode passthrough -flush_packets 1 -f framecrc pipe:1")...)
	var complaints strings.Builder
	cmd.Stderr = &complaints
	out, err := cmd.StdoutPipe()
	if err := errors.Join(err, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	var frames atomic.Int64
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	wg.Go(func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			frames.Add(1)
		}
		if err := cmd.Wait(); t.Context().Err() == nil {
			t.Errorf("FFmpeg has stopped playing %s: %v\n%s", url, err, &complaints)
		}
	})
	return &frames
}
