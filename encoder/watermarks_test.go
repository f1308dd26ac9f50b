package encoder

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	picture "weir/encoder/watermark"
	"weir/internal/format/cmaf"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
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

	mu       sync.Mutex
	init     []byte
	segments [][]byte
}

func (u *uploadLog) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	if req.Body == nil {
		return web.NewResponse(404, web.String("")), nil
	}
	body, err := io.ReadAll(req.Body)
	u.mu.Lock()
	defer u.mu.Unlock()
	switch {
	case err != nil, !strings.Contains(req.Path, "/"+u.rendition+"/"):
	case strings.HasSuffix(req.Path, ".mp4"):
		u.init = body
	case strings.HasSuffix(req.Path, ".m4s"):
		u.segments = append(u.segments, body)
	}
	return web.NewResponse(204, web.String("")), err
}

func (u *uploadLog) all() (init []byte, segments [][]byte) {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.init, u.segments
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

// A trace goes by the pattern that a segment names. So each of its frames has to have that one, from the first to the last.
func TestEachFrameHasThePatternOfItsSegment(t *testing.T) {
	t.Parallel()
	const still = "-f lavfi -i color=gray:s=320x180:r=30000/1001 "
	const encoding = "-t 12 -c:v libx264 -preset ultrafast -g 45"
	sound := clip(t, "sound.ts", still+"-f lavfi -i sine=sample_rate=48000 -c:a aac "+encoding)
	for name, x := range map[string]struct {
		file   string
		ladder []string
		tune   string
		linger time.Duration
	}{
		"a copy":                         {file: sound, ladder: []string{"copy"}},
		"a quick start at constant rate": {file: sound, ladder: []string{"source", "180p", "90p"}, tune: "zerolatency", linger: time.Hour},
		"a ladder with silence":          {file: clip(t, "mute.ts", still+encoding), ladder: []string{"180p", "90p"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h, uploads := newMarkingHouse(t), &uploadLog{rendition: "180p"}
			h.e.opts.Ingest = []web.Handler{uploads}
			c := h.channel(x.file, x.ladder...)
			c.Watermark, c.Tune, c.Linger = true, x.tune, x.linger
			h.set(c)
			h.until("there are three segments", func() bool {
				_, segments := uploads.all()
				return len(segments) >= 3
			})
			h.set()
			init, segments := uploads.all()
			if parsed, err := cmaf.ParseInit(init); err != nil || !parsed.Tracks[0].Twinned {
				t.Errorf("the init segment declares no twins: %v", err)
			}
			var patterns []watermark.Pattern
			for _, segment := range segments[:3] {
				patterns = append(patterns, checkFrames(t, init, segment))
			}
			if patterns[1] != patterns[0]+1 || patterns[2] != patterns[0]+2 {
				t.Errorf("the patterns are %v", patterns)
			}
		})
	}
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
	if cost, err := h.e.MarkCost(&def); err != nil || cost.Assumed != 0 || !cost.Copied || cost.More < 5 || cost.More > 7 || cost.Room > 0 {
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
