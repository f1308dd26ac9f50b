package trial

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
)

const hlsJS = "../../../ui/node_modules/hls.js/dist/hls.min.js"

// players watch each channel through the edge: hls.js, Chromium's own player and FFmpeg.
type players struct {
	*site
	tab     context.Context // nil: there is no browser
	close   func()
	ffmpegs []*process
	count   int
	said    map[string][]byte // the log of each player in the browser
}

// newPlayers starts the browser.
func newPlayers(s *site) *players {
	p := &players{site: s, said: map[string][]byte{}}
	if s.plan.browser {
		files := http.NewServeMux()
		files.HandleFunc("/hls.js", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, hlsJS) })
		files.HandleFunc("/{$}", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, "pair.html") })
		page := httptest.NewServer(files)
		s.Cleanup(page.Close)
		p.tab, p.close = chromium.Open(s.TB, page.URL, chromedp.WindowSize(400, 300))
	}
	return p
}

// play returns when all show video.
func (p *players) play() {
	s := p.site
	for _, c := range s.plan.channels {
		url := s.edge + "/live/" + c.name + "/index.m3u8"
		p.startFFmpeg("ffmpeg-"+c.name, url, c.muxer.apart)
		for _, engine := range []string{"hlsjs", "native"} {
			if p.tab == nil {
				break
			}
			// Chromium opens six connections to a host, so each player has a name of its own for the edge.
			name := engine + "-" + c.name
			call := fmt.Sprintf("play(%q, %q)", name, strings.Replace(url, "127.0.0.1", name+".localhost", 1))
			if _, err := chromedp.Run(p.tab, chromedp.Evaluate[bool](call)); err != nil {
				s.Fatal(err)
			}
			p.count++
		}
	}
	s.await("all players play", func() (err error) {
		p.collect()
		s.record.add(func() {
			playing := 0
			for _, seen := range s.record.screens {
				if len(seen) > 5 {
					playing++
				}
			}
			if playing < p.count {
				err = fmt.Errorf("%d of %d do", playing, p.count)
			}
		})
		return err
	})
}

// reach returns when each player has shown a frame that was taken after a time.
func (p *players) reach(t time.Time) {
	r := p.record
	p.await("all players get past the last fault", func() (err error) {
		p.collect()
		r.add(func() {
			for name, seen := range r.screens {
				if last := seen[len(seen)-1].picture; last.taken() <= t.Sub(r.began) {
					err = errors.Join(err, fmt.Errorf("%s shows %v", name, last))
				}
			}
		})
		return err
	})
}

// startFFmpeg starts a player that decodes all it can get and ends at the first error. A frame
// counts as shown as long after the one before it as the camera took it, or else when it comes.
//
// Where timestamps go back, FFmpeg's reader of MP4 discards the first fragment that it has fetched. The last
// frame then stays for that long, up to a target duration, and the player keeps its buffer.
//
// FFmpeg interleaves two playlists by their timestamps and ignores discontinuities: where timestamps
// go back by a minute, one track waits for a minute. So audio that is apart gets an FFmpeg of its own.
func (p *players) startFFmpeg(name, url string, apart bool) {
	grey, out, err := os.Pipe()
	if err != nil {
		p.Fatal(err)
	}
	defer out.Close()
	input := "-nostdin -v error -xerror -threads 1 -analyzeduration 500000 -i " + url
	sound := " -map 0:a:0 -af asetpts=N/SR/TB -f null -"
	if apart {
		p.ffmpegs = append(p.ffmpegs, p.start(name+"-sound", exec.Command("ffmpeg", strings.Fields(input+sound)...)))
		sound = ""
	}
	pictures := " -map 0:v:0 -vf " + readSquares + ",settb=1/25,setpts=N -fps_mode passthrough -flush_packets 1 -f rawvideo pipe:1"
	cmd := exec.Command("ffmpeg", strings.Fields(input+pictures+sound)...)
	cmd.Stdout = out
	p.ffmpegs = append(p.ffmpegs, p.start(name, cmd))
	p.count++
	go func() { // ends with the process
		defer grey.Close()
		var at time.Time
		var last picture
		for buf := make([]byte, squares); ; {
			if _, err := io.ReadFull(grey, buf); err != nil {
				return
			}
			step := max(frame, min(readPicture(buf).taken()-last.taken(), target))
			at, last = at.Add(step), readPicture(buf)
			if time.Now().After(at) {
				at = time.Now()
			}
			p.record.add(func() {
				if p.record.over.IsZero() {
					p.record.screens[name] = append(p.record.screens[name], sight{at, last})
				}
			})
		}
	}()
}

// collect adds to the record what the page has seen since it was last asked.
func (p *players) collect() {
	if p.tab == nil {
		return
	}
	type event struct {
		Player  string
		At      int64 // ms
		Picture picture
		Paused  time.Duration // ms, until At, for which the page did not run
		Log     string
		Error   string
		Fatal   bool
	}
	ctx, cancel := context.WithTimeout(p.tab, patience)
	defer cancel()
	events, err := chromedp.Run(ctx, chromedp.Evaluate[[]event]("events.splice(0)"))
	if err != nil {
		p.record.find(plays, "ask the page: %v", err)
	}
	r := p.record
	for _, e := range events {
		switch at := time.UnixMilli(e.At); {
		case e.Paused > 0:
			r.add(func() { r.pagePauses = append(r.pagePauses, period{at.Add(-e.Paused * time.Millisecond), at}) })
		case e.Log != "":
			p.said[e.Player] = fmt.Appendf(p.said[e.Player], "%s %s\n", r.clock(at), e.Log)
		case e.Fatal:
			r.findAt(at, plays, "%s: %s", e.Player, e.Error)
		case e.Error != "":
			r.add(func() { r.timeline = append(r.timeline, finding{at, "", "    " + e.Player + ": " + e.Error}) })
		default:
			r.add(func() { r.screens[e.Player] = append(r.screens[e.Player], sight{at, e.Picture}) })
		}
	}
}

func (p *players) stop() {
	p.record.add(func() { p.record.over = time.Now() })
	p.collect()
	for name, text := range p.said {
		p.keep(name+".log", string(text))
	}
	if p.tab != nil {
		p.close()
	}
	for _, f := range p.ffmpegs {
		p.end(f, syscall.SIGKILL)
	}
}
