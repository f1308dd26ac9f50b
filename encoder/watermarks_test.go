package encoder

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/tier"
	picture "weir/encoder/watermark"
	"weir/internal/format/cmaf"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
	"weir/playlist"
)

var testKey = watermark.PictureKey{7}

func withTestKey(context.Context) (watermark.PictureKey, error) { return testKey, nil }

// newMarkingHouse returns a house that has the key, and keeps its watermarks on a busy machine.
func newMarkingHouse(t *testing.T) *house {
	t.Helper()
	h := newHouse(t)
	h.e.env.pictureKey.fetch, h.e.env.markPatience = withTestKey, time.Hour
	return h
}

// An uploadLog keeps the init segments and segments of one rendition as the encoder sends them.
type uploadLog struct {
	rendition string

	mu     sync.Mutex
	files  map[string][]byte
	listed []playlist.Segment
}

// A storedSegment is a segment with its init segment.
type storedSegment struct{ init, media []byte }

// logUploads has a house send its uploads to a log, and not to its origin.
func (h *house) logUploads(rendition string) *uploadLog {
	u := &uploadLog{rendition: rendition, files: map[string][]byte{}}
	h.e.opts.Ingest = []web.Handler{u}
	return u
}

func (u *uploadLog) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	if req.Body == nil {
		return web.NewResponse(404, web.String("")), nil
	}
	body, err := io.ReadAll(req.Body)
	_, name, isOurs := strings.Cut(req.Path, "/"+u.rendition+"/")
	if err == nil && isOurs {
		err = u.add(name, body)
	}
	return web.NewResponse(204, web.String("")), err
}

func (u *uploadLog) add(name string, body []byte) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if !strings.HasSuffix(name, ".m3u8") {
		u.files[name] = body
		return nil
	}
	m, err := playlist.ParseMedia(body)
	if err != nil {
		return err
	}
	for _, s := range m.Segments {
		if !s.Gap && !slices.ContainsFunc(u.listed, func(x playlist.Segment) bool { return x.URI == s.URI }) {
			u.listed = append(u.listed, s)
		}
	}
	return nil
}

// marked returns the segments whose init segments declare twins.
func (u *uploadLog) marked() (all []storedSegment) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, s := range u.listed {
		x := storedSegment{u.files[s.Map.URI], u.files[s.URI]}
		if parsed, err := cmaf.ParseInit(x.init); err == nil && parsed.Tracks[0].Twinned && x.media != nil {
			all = append(all, x)
		}
	}
	return all
}

// sends waits for so many more marked segments, and returns all.
func (h *house) sends(u *uploadLog, more int) []storedSegment {
	h.t.Helper()
	want := len(u.marked()) + more
	h.until(fmt.Sprint("there are ", want, " marked segments"), func() bool { return len(u.marked()) >= want })
	return u.marked()
}

// cellsOf decodes a variant of a stored segment into frames with one pixel for each cell.
func cellsOf(t *testing.T, init, segment []byte, second bool) (frames []byte, pattern int) {
	t.Helper()
	variant, pattern, err := cmaf.Variant(segment, second)
	if err != nil {
		t.Fatal(err)
	}
	scale := fmt.Sprintf("scale=%d:%d:flags=area,format=gray", picture.Columns, picture.Rows)
	cmd := exec.Command("ffmpeg", "-v", "error", "-xerror", "-i", "pipe:0", "-vf", scale, "-fps_mode", "passthrough", "-f", "rawvideo", "pipe:1")
	cmd.Stdin = strings.NewReader(string(init) + string(variant))
	if frames, err = cmd.Output(); err != nil {
		t.Fatal(err)
	}
	return frames, pattern
}

// The arguments of clips in which a watermark is all there is to see.
const (
	stillVideo    = "-f lavfi -i color=gray:s=320x180:r=30000/1001 "
	stillEncoding = "-t 12 -c:v libx264 -preset ultrafast -g 45"
	stillClip     = stillVideo + "A -c:a aac " + stillEncoding
)

// A trace goes by the pattern that a segment names. So each of its frames has to have that one, from the first to the last.
func TestEachFrameHasThePatternOfItsSegment(t *testing.T) {
	t.Parallel()
	const hdr = stillClip + " -pix_fmt yuv420p10le -color_trc smpte2084 -color_primaries bt2020 -colorspace bt2020nc"
	const interlaced = stillClip + " -vf setfield=tff -flags +ildct+ilme"
	for name, x := range map[string]struct {
		clip, ladder string
		change       func(*Channel)
		needs        [2]string // of FFmpeg
	}{
		"a copy":                         {clip: stillClip, ladder: "copy"},
		"a quick start at constant rate": {clip: stillClip, ladder: "source 180p 90p", change: func(c *Channel) { c.Tune, c.Linger = "zerolatency", time.Hour }},
		"a ladder with silence":          {clip: stillVideo + stillEncoding, ladder: "180p 90p"},
		"a source with B-frames":         {clip: stillClip + " -bf 3", ladder: "copy"},
		"a copy's fields":                {clip: interlaced, ladder: "copy", change: func(c *Channel) { c.FieldRate = true }},
		"HDR as SDR":                     {clip: hdr, ladder: "180p", needs: [2]string{"filter", "zscale"}},
		"HDR in HEVC":                    {clip: hdr, ladder: "180p:5Mbit/s", change: func(c *Channel) { c.Codec = "hevc" }, needs: [2]string{"encoder", "libx265"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newMarkingHouse(t)
			if kind := x.needs[0]; kind != "" {
				tier.FFmpegWith(t, kind, x.needs[1])
			}
			uploads := h.logUploads("180p")
			c := h.channel(clip(t, "a.ts", x.clip), strings.Fields(x.ladder)...)
			c.Watermark = true
			if x.change != nil {
				x.change(&c)
			}
			h.set(c)
			patterns := h.stopAndCheck(h.sends(uploads, 3))
			if patterns[1] != patterns[0]+1 || patterns[2] != patterns[0]+2 {
				t.Errorf("the patterns are %v", patterns)
			}
		})
	}
}

// The same holds where FFmpeg starts within a source, or has to set its filters up anew.
func TestFramesKeepThePatternsOfTheirSegmentsAcrossChanges(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]func(*house, *uploadLog){
		"the switch within a long GOP": func(h *house, u *uploadLog) {
			c := h.channel(clip(h.t, "a.ts", stillClip+" -t 60 -g 140"), "180p")
			h.set(c)
			h.until("a segment is listed", func() bool {
				u.mu.Lock()
				defer u.mu.Unlock()
				return len(u.listed) > 0
			})
			c.Watermark = true
			h.set(c)
			h.sends(u, 3)
		},
		"an ad break with B-frames": func(h *house, u *uploadLog) {
			h.setMarked(serveBreak(h.t, stillClip+" -g 30 -t 30", "mpegts"), "copy")
			h.sends(u, 5)
		},
		"a source of two sizes": func(h *house, u *uploadLog) {
			first, second := clip(h.t, "a.ts", stillClip+" -t 3"), clip(h.t, "b.ts", stillClip+" -s 160x120 -output_ts_offset 3")
			h.setMarked(clip(h.t, "both.ts", "-i concat:"+first+"|"+second+" -c copy"), "180p", "90p")
			h.sends(u, 4)
		},
		"a backup of another size": func(h *house, u *uploadLog) { h.failsOverTo(u, clip(h.t, "a.ts", stillClip+" -s 160x120 -r 25")) },
		"a slate":                  func(h *house, u *uploadLog) { h.failsOverTo(u, "slate") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newMarkingHouse(t)
			uploads := h.logUploads("180p")
			script(h, uploads)
			h.stopAndCheck(uploads.marked())
		})
	}
}

// setMarked has the encoder run one channel with a watermark.
func (h *house) setMarked(inputs string, ladder ...string) {
	h.t.Helper()
	c := h.channel(inputs, ladder...)
	c.Watermark = true
	h.set(c)
}

// failsOverTo has a marked channel that would copy lose its camera.
func (h *house) failsOverTo(u *uploadLog, backup string) {
	h.t.Helper()
	a := h.camera(h.port(), "-vf", "drawbox=c=gray:t=fill")
	h.setMarked(a.url+" "+backup, "copy")
	h.shows("at first", 0)
	h.sends(u, 1)
	a.kill()
	h.shows("without the camera", 1)
	h.sends(u, 3)
}

// stopAndCheck ends the channel, checks the frames of its segments, and returns their patterns.
func (h *house) stopAndCheck(segments []storedSegment) (patterns []watermark.Pattern) {
	h.t.Helper()
	h.set()
	for _, s := range segments {
		patterns = append(patterns, checkFrames(h.t, s.init, s.media))
	}
	return patterns
}

// checkFrames returns the pattern of a segment, and checks that it is what its variants differ by in each frame.
func checkFrames(t *testing.T, init, segment []byte) watermark.Pattern {
	t.Helper()
	a, pattern := cellsOf(t, init, segment, false)
	b, _ := cellsOf(t, init, segment, true)
	if len(a) != len(b) || len(a) == 0 || pattern < 0 {
		t.Fatalf("the variants of pattern %d have %d and %d cells", pattern, len(a), len(b))
	}
	layout := picture.NewLayout(testKey)
	for frame := range len(a) / picture.Cells {
		var cells [picture.Cells]float32
		for i := range cells {
			cells[i] = float32(a[frame*picture.Cells+i]) - float32(b[frame*picture.Cells+i])
		}
		sums, best := layout.Correlate(&cells), 0
		for p, sum := range sums {
			if sum > sums[best] {
				best = p
			}
		}
		if best != pattern {
			t.Errorf("frame %d of %d has pattern %d, and its segment names %d", frame, len(a)/picture.Cells, best, pattern)
		}
	}
	return watermark.Pattern(pattern)
}

// marks waits until the channel is on air with a watermark, or without one for a reason that has some words.
func (h *house) marks(marked bool, words string) Status {
	h.t.Helper()
	var s Status
	h.until(fmt.Sprintf("marked is %t (%s)", marked, words), func() bool {
		s, _ = h.e.Status("c")
		return s.State == OnAir && s.Marked == marked && strings.Contains(s.Unmarked, words)
	})
	return s
}

// running returns the channel and its run on air.
func (h *house) running() (*channel, *run) {
	c := h.e.named("c")
	c.mu.Lock()
	defer c.mu.Unlock()
	return c, c.current
}

// Viewers play on without a discontinuity, and a publisher need not reconnect.
func TestAWatermarkComesAndGoesOnAir(t *testing.T) {
	t.Parallel()
	h := newMarkingHouse(t)
	c := h.channel("test:320x180", "copy") // its timescale is not that of a ladder
	h.set(c)
	first := h.publishes("180p", 1)
	before, _ := h.running()
	for _, c.Watermark = range []bool{true, false} {
		h.set(c)
		if s := h.marks(c.Watermark, ""); (s.Renditions != nil) != c.Watermark || s.Restarts > 0 {
			t.Errorf("%+v", s)
		}
		m := h.publishes("180p", 2)
		for _, x := range m.Segments {
			if x.Gap || x.Discontinuity || m.DiscontinuitySequence != first.DiscontinuitySequence {
				t.Errorf("with watermark: %t, segment %s is a gap or follows a discontinuity", c.Watermark, x.URI)
			}
		}
	}
	if now, _ := h.running(); now != before {
		t.Error("the channel was restarted")
	}
}

// Viewers keep their channel whatever keeps the watermark from it, and it returns when that is over.
func TestAChannelNeverGoesOffTheAirForItsWatermark(t *testing.T) {
	t.Parallel()
	h := newMarkingHouse(t)
	var hasKey atomic.Bool
	var room atomic.Int64
	h.e.env.capacity.limit = func() int { return int(room.Load()) }
	h.e.env.pictureKey.fetch = func(ctx context.Context) (watermark.PictureKey, error) {
		if !hasKey.Load() {
			return watermark.PictureKey{}, errors.New("no origin responds")
		}
		return withTestKey(ctx)
	}
	def := h.channel(clip(t, "a.ts", "V A -t 90 -c:a aac -c:v libx264 -preset ultrafast -g 25")+" slate", "source", "180p", "90p")
	def.Watermark = true
	h.set(def)
	review := func() {
		c, _ := h.running()
		c.mu.Lock()
		defer c.mu.Unlock()
		c.sources[0].review.at, c.sources[0].marking.barred = time.Now(), time.Time{}
	}
	h.marks(false, "no origin responds")
	hasKey.Store(true)
	review()
	h.marks(false, "encoder.capacity")
	if cost, err := h.e.MarkCost(&def); err != nil || cost.Assumed != 0 || !cost.Copied || cost.More < 6 || cost.More > 8 || cost.Room > 0 {
		t.Errorf("the estimate is %+v: %v", cost, err)
	}
	room.Store(100)
	review()
	h.marks(true, "")
	_, r := h.running()
	r.process.Kill()
	if s := h.marks(false, "with the watermark failed"); s.Input != 0 || s.Switches > 0 || s.Inputs[0].Error != "" {
		t.Errorf("the input is blamed: %+v", s)
	}
	h.publishes("180p", 1)
	hasKey.Store(false) // the encoder remembers it
	review()
	h.marks(true, "")
	c, r := h.running()
	c.mu.Lock()
	c.dropExtras(r, time.Now().Add(2*time.Hour))
	c.mu.Unlock()
	h.marks(false, "slower than the input")
}
