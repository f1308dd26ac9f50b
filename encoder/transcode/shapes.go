package transcode

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Shape is that of a broadcast's pixels, from a key frame until the next Shape.
type Shape struct {
	From  time.Duration // since the first frame
	Width float64       // how many times as wide as high a pixel is shown
}

const (
	highestSD  = 576
	mostShapes = 1000 // their filter must fit into one argument
)

// findShapes decodes all key frames of a broadcast whose aspect ratio may change, and notes where it does. Only SD
// has two ratios at one size as a rule, and only its frames are cheap enough to decode them on suspicion.
func (f *File) findShapes(ctx context.Context, program string, src *Source, o *Options) error {
	v := f.video
	if !f.isBroadcast() || v.Height > highestSD && !f.changes {
		return nil
	}
	c := command{program: program, size: f.size, before: []string{"-of", "compact=p=0", "-select_streams", strconv.Itoa(v.Index),
		"-skip_frame", "nokey", "-show_entries", "frame=pts_time,width,height,sample_aspect_ratio"}}
	c.stdout = f.readShapes
	if _, err := c.run(ctx, src, o); err != nil && !errors.As(err, &refusal{}) {
		return err
	}
	if len(f.shapes) < 2 {
		f.shapes = nil
	}
	f.changes = f.changes || f.shapes != nil
	return nil
}

// readShapes reads ffprobe's list of key frames. Their times are the file's, so the keys of the packets, which come
// in the same order, take the jumps out.
func (f *File) readShapes(r io.Reader) error {
	t := &f.video.timing
	keys := t.keys
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		frame, _ := parsePacket(lines.Text())
		at := slices.IndexFunc(keys, func(k key) bool {
			since := frame.pts + k.shift - k.pts
			return since >= 0 && since < keysApart
		})
		if !frame.timed || at < 0 {
			continue
		}
		keys = keys[at:]
		width := cmp.Or(ratio(parseSample(lines.Text()).Shape), 1)
		if n := len(f.shapes); n > 0 && f.shapes[n-1].Width == width {
			continue
		}
		if len(f.shapes) > mostShapes {
			return bad("its aspect ratio changes more than %d times: divide the file", mostShapes)
		}
		f.shapes = append(f.shapes, Shape{frame.pts + keys[0].shift - t.first, width})
	}
	return lines.Err()
}

// aspect returns an expression for the aspect ratio of the piece's frames, in a filter whose time is 0 at its first.
// From version 7 on, FFmpeg gives all frames of one size the shape of pixels that the first has.
func (w *work) aspect() string {
	p, shapes := w.plan, w.plan.Video.Shapes
	if shapes == nil || w.o.Tools.Before(7, 0) {
		return "dar"
	}
	start, end := p.Rate.time(w.piece.From), p.Rate.time(w.piece.To)
	for len(shapes) > 1 && shapes[1].From <= start {
		shapes = shapes[1:]
	}
	var b strings.Builder
	fmt.Fprintf(&b, "(iw/ih*(%.4f", shapes[0].Width)
	for i, s := range shapes[1:] {
		if s.From < end {
			fmt.Fprintf(&b, "%+.4f*gt(t,%.3f)", s.Width-shapes[i].Width, (s.From - start - p.Rate.time(1)/2).Seconds())
		}
	}
	return b.String() + "))"
}
