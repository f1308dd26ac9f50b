package encoder

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"weir/encoder/input"
)

func TestOnlyAStreamsURLShouldBeLive(t *testing.T) {
	for text, want := range map[string]bool{
		"http://h/live/u/p/1.ts": true, "http://h/u/p/1": true, "https://h/news/index.m3u8?t=1700000000": true,
		"http://h/film.mp4": false, "film.ts": false, "loop:promo.ts": false,
		"http://h/timeshift/u/p/60/2026-01-01:20-00/1.ts": false, "http://h/news/archive-1700000000-3600.m3u8": false, "http://h/1.m3u8?utc=1700000000": false,
	} {
		in, err := input.Parse(text)
		if err != nil || shouldBeLive(&in) != want {
			t.Errorf("%s: %v, want %t", text, err, want)
		}
	}
}

// A radio server declares a length of a gigabyte, and a provider's script sends its clip without any.
func TestAClipIsKnownByItsLengthOrItsBytes(t *testing.T) {
	feed := &feed{shouldBeLive: true}
	f := func(what string, length int64, body string, want clipKind) {
		t.Helper()
		r := &reading{feed: feed, file: isFile(&http.Response{ContentLength: length})}
		if _, err := io.ReadAll(r.watchForClip(iotest.HalfReader(strings.NewReader(body)))); err != nil || r.clipKind() != want {
			t.Errorf("%s: %d, %v", what, r.clipKind(), err)
		}
	}
	offline := strings.Repeat("offline", 5000)
	f("a file", 35000, offline, recorded)
	f("a radio", 1<<30-1, "music", noClip)
	f("no length", -1, offline, noClip)
	f("the same again", -1, offline, replayed)
	f("it goes on this time", -1, offline+"more", noClip)
	f("live again", -1, "news", noClip)
}

// sendLive sends a transport stream of a minute in real time.
func sendLive(w http.ResponseWriter, r *http.Request, file string) {
	data, _ := os.ReadFile(file)
	for rest, step := bytes.NewBuffer(data), len(data)/600; rest.Len() > 0 && r.Context().Err() == nil; time.Sleep(100 * time.Millisecond) {
		_, _ = w.Write(rest.Next(step))
		w.(http.Flusher).Flush()
	}
}

// A provider sends something else in place of its channel. Viewers get the backup, and the provider when it is live again.
// Without a backup they get what there is, and the status says what is wrong.
func TestASubstituteGivesWayToABackup(t *testing.T) {
	const video = "V A -t 60 -s 160x90 -c:v libx264 -preset ultrafast -g 25"
	for name, fault := range map[string]string{"a.ts": notLive, "a.mp4": notLive, "a.m3u8": notLive, "sound.ts": withoutVideo} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHouse(t)
			live, args := clip(t, "live.ts", video), video+" -movflags faststart"
			if fault == withoutVideo {
				args = "A -t 60 -c:a aac"
			}
			substitute := clip(t, name, args)
			var isBack atomic.Bool
			provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case r.URL.Path == "/backup", r.URL.Path == "/1" && isBack.Load():
					sendLive(w, r, live)
				case r.URL.Path == "/1" && fault == withoutVideo:
					sendLive(w, r, substitute)
				case r.URL.Path == "/1":
					http.Redirect(w, r, "/"+name, http.StatusFound)
				default:
					http.ServeFile(w, r, filepath.Join(filepath.Dir(substitute), r.URL.Path))
				}
			}))
			t.Cleanup(func() { h.set(); provider.Close() })
			c := h.channel(provider.URL+"/1 "+provider.URL+"/backup", "copy")
			c.Stall = time.Hour
			isNamed := func() bool { s, _ := h.e.Status("c"); return s.Inputs[0].Fault == fault }
			if fault == notLive {
				alone := c
				alone.Inputs = c.Inputs[:1]
				h.set(alone)
				h.shows("the clip", 0)
				h.until("the status names it", isNamed)
			}
			h.set(c)
			h.shows("the backup", 1)
			h.until("the status names the fault", isNamed)
			isBack.Store(true)
			if s := h.shows("the provider", 0); s.Inputs[0].Fault != "" {
				t.Errorf("%+v", s)
			}
		})
	}
}

// A radio station with a backup and a slate is not taken for a channel that has lost its video.
func TestARadioStationHasNoFault(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	sound := clip(t, "sound.ts", "A -t 60 -c:a aac")
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { sendLive(w, r, sound) }))
	t.Cleanup(func() { h.set(); provider.Close() })
	c := h.channel(provider.URL+"/1 "+provider.URL+"/2 slate", "copy")
	c.Stall = time.Hour
	h.set(c)
	h.until("the slate is ready", func() bool { s, _ := h.e.Status("c"); return s.Input == 0 && s.Inputs[2].State == "ready" })
	if s, _ := h.e.Status("c"); s.Inputs[0].Fault != "" {
		t.Errorf("%+v", s)
	}
}

// The only input has had no video since weir started, but the channel's list says that it is no radio station.
func TestAListSaysThatVideoIsMissing(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	h.e.env.isTelevision = func(string) bool { return true }
	sound := clip(t, "sound.ts", "A -t 60 -c:a aac")
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { sendLive(w, r, sound) }))
	t.Cleanup(func() { h.set(); provider.Close() })
	c := h.channel(provider.URL+"/1", "copy")
	c.Stall = time.Hour
	h.set(c)
	h.shows("the audio", 0)
	h.until("the status names the fault", func() bool { s, _ := h.e.Status("c"); return s.Inputs[0].Fault == withoutVideo })
}

// A cover is no video, so the station that has one does not discredit the one that has none.
func TestACoverDoesNotMakeRadioTelevision(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	cover := clip(t, "cover.jpg", "V -frames:v 1")
	files := map[string]string{
		"/1": clip(t, "plain.mp3", "A -t 60"),
		"/2": clip(t, "cover.mp3", "A -i "+cover+" -t 60 -map 0 -map 1 -c:v copy -disposition:v attached_pic"),
	}
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { sendLive(w, r, files[r.URL.Path]) }))
	t.Cleanup(func() { h.set(); provider.Close() })
	c := h.channel(provider.URL+"/1 "+provider.URL+"/2", "copy")
	c.Stall = time.Hour
	h.set(c)
	h.until("the backup is ready", func() bool { s, _ := h.e.Status("c"); return s.Input == 0 && s.Inputs[1].State == "ready" })
	time.Sleep(3 * tick)
	if s, _ := h.e.Status("c"); s.Inputs[0].Fault+s.Inputs[1].Fault != "" {
		t.Errorf("%+v", s)
	}
}

// A playlist goes on for ever, with the same three segments under new numbers.
func TestALoopingPlaylistGivesWayToABackup(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	const video = "V A -s 160x90 -c:v libx264 -preset ultrafast -g 25"
	live, dir := clip(t, "live.ts", video+" -t 60"), filepath.Dir(clip(t, "s.m3u8", video+" -t 6 -hls_time 2"))
	began := time.Now()
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/backup":
			sendLive(w, r, live)
		case "/1.m3u8":
			first := int(time.Since(began) / (2 * time.Second))
			fmt.Fprintf(w, "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:%d\n", first)
			for n := first; n < first+5; n++ {
				fmt.Fprintf(w, "#EXTINF:2,\ns%d.ts?n=%d\n", n%3, n)
			}
		default:
			http.ServeFile(w, r, filepath.Join(dir, r.URL.Path))
		}
	}))
	t.Cleanup(func() { h.set(); provider.Close() })
	c := h.channel(provider.URL+"/1.m3u8 "+provider.URL+"/backup", "copy")
	c.Stall = time.Hour
	h.set(c)
	time.Sleep(20 * time.Second) // no loop is known earlier
	h.until("the backup replaces the loop", func() bool { s, _ := h.e.Status("c"); return s.Input == 1 && s.Inputs[0].Fault == notLive })
}

// The first channel has the only connection of the first account.
func TestAFullAccountGivesWayToASecondOne(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	h.e.env.hosts.account = func(_ string, in *input.Input) (string, int) { return path.Base(in.URL()), 1 }
	live := clip(t, "live.ts", "V A -t 60 -s 160x90 -c:v libx264 -preset ultrafast -g 25")
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { sendLive(w, r, live) }))
	t.Cleanup(func() { h.set(); provider.Close() })
	first, c := h.channel(provider.URL+"/1/ann "+provider.URL+"/1/bob", "copy"), h.channel(provider.URL+"/2/ann "+provider.URL+"/2/bob", "copy")
	first.Name, first.Stall, c.Stall = "first", time.Hour, time.Hour
	h.set(first)
	h.until("the first has both", func() bool { s, _ := h.e.Status("first"); return s.Input == 0 && s.Inputs[1].State == "ready" })
	h.set(first, c)
	h.shows("the second account", 1)
	if s, _ := h.e.Status("first"); s.Input != 0 || s.Inputs[1].State != "closed" {
		t.Errorf("%+v", s)
	}
}
