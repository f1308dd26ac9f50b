package encoder

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/encoder/input"
	"weir/encoder/internal/fragment"
	"weir/encoder/internal/output"
	"weir/encoder/ladder"
	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/internal/protocol/seam"
	"weir/internal/transport/web"
)

// newestInit returns the init segment of a rendition's newest segment.
func (h *house) newestInit(rendition string) (raw []byte, _ *cmaf.Init) {
	h.t.Helper()
	m := h.media(rendition)
	_, text := h.get("/live/c/" + rendition + "/" + m.Segments[len(m.Segments)-1].Map.URI)
	init, err := cmaf.ParseInit([]byte(text))
	if err != nil {
		h.t.Fatal(err)
	}
	return []byte(text), init
}

// A camera with nothing usual about it fails. Viewers get the slate in its format, and in the renditions that weir encodes
// with the very same init segments.
func TestTheSlateKeepsTheChannelsFormat(t *testing.T) {
	t.Parallel()
	const camera = "-vf scale=240:192,setsar=16/11,fps=30000/1001 -g 30 -x264-params cabac=1 -color_primaries bt470bg -color_trc bt709 -colorspace bt470bg " +
		"-ar 44100 -metadata:s:a language=deu"
	f := func(name, slate, ladder string, copied, encoded []string) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHouse(t)
			c := h.camera(h.port(), strings.Fields(camera)...)
			h.set(h.channel(c.url+" "+slate, strings.Fields(ladder)...))
			h.shows("at first", 0)
			renditions, raws, inits := append(copied, encoded...), map[string][]byte{}, map[string]*cmaf.Init{}
			for _, r := range renditions {
				h.publishes(r, 2)
				raws[r], inits[r] = h.newestInit(r)
			}
			c.kill()
			h.shows("without the camera", 1)
			h.publishes(renditions[0], 3)
			for i, r := range renditions {
				raw, init := h.newestInit(r)
				is, was := &init.Tracks[0], &inits[r].Tracks[0]
				if init.Format() != inits[r].Format() || is.Codec[:7] != was.Codec[:7] || is.FrameRate != was.FrameRate {
					t.Errorf("%s has %+v, and had %+v", r, is, was)
				}
				if i >= len(copied) && !bytes.Equal(raw, raws[r]) {
					t.Errorf("%s has the init segment\n%q\nand had\n%q", r, raw, raws[r])
				}
			}
		})
	}
	f("copy", "slate", "copy", []string{"192p", "deu"}, nil)
	f("image", "slate:"+clip(t, "a.png", "V -frames:v 1"), "copy", []string{"192p", "deu"}, nil)
	f("clip", "slate:"+clip(t, "a.mp4", "V A -t 2 -preset ultrafast"), "copy", []string{"192p", "deu"}, nil)
	f("copied top", "slate", "source 240p 90p", []string{"192p"}, []string{"90p", "deu"})
	f("encoded", "slate", "144p 90p", nil, []string{"144p", "90p", "deu"})
}

// weir has restarted, and the publisher is not back yet. VLC would quit at a slate of another format, so that one waits.
func TestAfterARestartASlateOfAnotherFormatWaits(t *testing.T) {
	init, err := os.ReadFile("../origin/playout/testdata/video.init")
	if err != nil {
		t.Fatal(err)
	}
	tracks, err := cmaf.Split(init, 0)
	if err != nil {
		t.Fatal(err)
	}
	h, list := &fragment.Header{Init: init, Tracks: tracks}, []output.Rendition{{Name: "v", Kind: cmaf.Video}}
	f := func(kind input.Kind, format string, age, want time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			edge, _ := json.Marshal(seam.Edge{At: time.Hour, Date: time.Now().Add(-age), Format: format}) // its fields cannot fail
			origin := web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
				return web.NewResponse(http.StatusOK, web.Bytes(edge)), nil
			})
			out, err := output.New(output.Options{Channel: "c", Ingest: []web.Handler{origin}, Segment: time.Second})
			if err != nil {
				t.Fatal(err)
			}
			go out.Run(t.Context())
			synctest.Wait()
			c := newChannel(Channel{Name: "c", Segment: time.Second, Inputs: []input.Input{{Text: "a"}, {Text: "b"}}}, &env{}, out, slog.New(slog.DiscardHandler))
			c.began, c.sources[1].in.Kind = time.Now(), kind
			first := fragment.Chunk{Start: fragment.Zero, Duration: time.Second, Key: true, Samples: 25}
			r := &run{index: 1, plan: &ladder.Plan{Tracks: make([]ladder.Track, 1)}, feed: c.sources[1].feed, follower: newFollower(h, &clock{zero: c.began}, []fragment.Chunk{first}), from: fragment.Zero}
			for c.next = r; c.current == nil && time.Since(c.began) < time.Minute; first.Start += time.Second {
				if s, _ := c.air(r, h, list, &first); s == nil {
					time.Sleep(time.Second)
				}
			}
			if waited := time.Since(c.began); waited != want {
				t.Errorf("input of kind %v, %v after the format %q: it waited for %v, want %v", kind, age, format, waited, want)
			}
		})
	}
	f(input.Slate, "other", time.Second, 20*time.Second)
	f(input.Slate, "other", 55*time.Second, 6*time.Second)
	f(input.Slate, seam.Format([][]byte{tracks[0].Init}), time.Second, 0)
	f(input.Slate, "", time.Second, 0)
	f(input.Publish, "other", time.Second, 0)
}

// A publisher who returns the next day with a smaller picture is not scaled up.
func TestALongOutageFreesTheFormat(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	h.set(h.channel("test:160x90", "90p"))
	h.publishes("90p", 1)
	h.e.mu.Lock()
	c := h.e.channels["c"]
	h.e.mu.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	last := c.out.Published()
	if soon, late := c.toKeep(last.Add(time.Second)), c.toKeep(last.Add(time.Hour)); soon.Model == nil || late.Model != nil || late.Height != 90 {
		t.Errorf("it keeps %+v after a second, and %+v after an hour", soon, late)
	}
}

// A slate that is on air for hours has no hole and no overlap, and its audio stays with its video.
func TestASlateLoopsAtAnyRate(t *testing.T) {
	tier.Long(t)
	f := func(frameRate string, audio ...input.Sound) {
		in, err := input.Parse("slate")
		if err != nil {
			t.Fatal(err)
		}
		in = in.Slate("c", input.Look{Width: 64, Height: 36, FrameRate: frameRate, Timescale: 90000, Audio: audio}, false)
		file, err := exec.CommandContext(t.Context(), "ffmpeg", in.Read(&input.Listing{}, 310*time.Millisecond).Args...).Output()
		r := fragment.NewReader(bytes.NewReader(file))
		h, unread := r.Header()
		if err != nil || unread != nil || len(h.Tracks) != 1+len(audio) {
			t.Fatal(err, unread, h)
		}
		var chunks []fragment.Chunk
		for c, err := r.Next(); !errors.Is(err, io.EOF); c, err = r.Next() {
			chunks = append(chunks, c)
			if err != nil {
				t.Fatal(err)
			}
		}
		init, _ := cmaf.ParseInit(h.Init) // the reader has parsed it
		l, ends := newSlateLoop(h, chunks), make([]uint64, len(h.Tracks))
		for n := range 500 {
			round, err := l.next()
			if err != nil {
				t.Fatal(err)
			}
			for _, c := range round {
				info, err := cmaf.InspectSegment(c.Bytes, init)
				if err != nil {
					t.Fatal(err)
				}
				is, scale := info.Tracks[0], h.Tracks[c.Track].Timescale
				if end := ends[c.Track]; end > 0 && is.BaseTime != end || is.Samples != c.Samples || int64(is.BaseTime) != media.TicksOf(c.Start, scale) {
					t.Fatalf("%s, round %d: %+v at %v follows %d", frameRate, n, is, c.Start, end)
				}
				ends[c.Track] = is.BaseTime + is.Duration
			}
			for i, end := range ends {
				if off := media.DurationOf(int64(end), h.Tracks[i].Timescale) - media.DurationOf(int64(ends[0]), 90000); off.Abs() > 100*time.Millisecond {
					t.Fatalf("%s, round %d: track %d is off by %v", frameRate, n, i, off)
				}
			}
		}
	}
	f("25", input.Sound{Encoder: "aac", SampleRate: 48000, Channels: 2})
	f("30000/1001", input.Sound{Encoder: "aac", SampleRate: 44100, Channels: 1}, input.Sound{Encoder: "ac3", SampleRate: 48000, Channels: 6})
	f("24000/1001", input.Sound{Encoder: "eac3", SampleRate: 48000, Channels: 2})
	f("12.5")
}
