package encoder

import (
	"bytes"
	"errors"
	"io"
	"os/exec"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/encoder/input"
	"weir/encoder/internal/fragment"
	"weir/internal/cmaf"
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
			if chunks = append(chunks, c); err != nil {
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
				if end := ends[c.Track]; end > 0 && is.BaseTime != end || is.Samples != c.Samples || int64(is.BaseTime) != ticksOf(c.Start, scale) {
					t.Fatalf("%s, round %d: %+v at %v follows %d", frameRate, n, is, c.Start, end)
				}
				ends[c.Track] = is.BaseTime + is.Duration
			}
			for i, end := range ends {
				if off := durationOf(int64(end), h.Tracks[i].Timescale) - durationOf(int64(ends[0]), 90000); off.Abs() > 100*time.Millisecond {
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
