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
	"time"
)

// A Shape is that of a broadcast's pixels, from a key frame until the next Shape.
type Shape struct {
	From   time.Duration // since the first frame
	Packet int64         // the number of the video's packet that is a key frame at From, or shortly before
	After  time.Duration // from that key frame to From
	Width  float64       // how many times as wide as high a pixel is shown
}

// mostShapes bounds a file's shapes, whose filter must fit into one argument.
const mostShapes = 1000

// hidesShapes reports whether FFmpeg hides the aspect ratio of a broadcast's frames from its filters. From version 7
// on, it gives all of them the shape of pixels that the first has.
func (o *Options) hidesShapes() bool { return !o.Tools.Before(7, 0) }

// findShapes reads all key frames of a broadcast, and notes where the shape of their pixels changes.
func (f *File) findShapes(ctx context.Context, program string, src *Source, o *Options) error {
	v := f.video
	if !f.isBroadcast() || !o.hidesShapes() {
		return nil
	}
	c := command{program: program, size: f.size, before: []string{"-of", "compact=p=0", "-select_streams", strconv.Itoa(v.Index),
		"-skip_frame", "nokey", "-skip_idct", "all", "-skip_loop_filter", "all", "-show_entries", "frame=pts_time,width,height,sample_aspect_ratio"}}
	c.stdout = f.readShapes
	if _, err := c.run(ctx, src, o); err != nil && !errors.As(err, &refusal{}) {
		return err
	}
	f.changes = f.changes || len(f.shapes) > 1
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
		if !frame.timed {
			continue
		}
		at := slices.IndexFunc(keys, func(k key) bool {
			since := frame.pts + k.shift - k.pts
			return since >= 0 && since < keysApart
		})
		if at < 0 {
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
		shown := frame.pts + keys[0].shift
		f.shapes = append(f.shapes, Shape{From: shown - t.first, Packet: keys[0].packet, After: shown - keys[0].pts, Width: width})
	}
	return lines.Err()
}

// placeShapes notes the shapes that the piece's frames have.
func (w *work) placeShapes(ctx context.Context) error {
	p := w.plan
	if p.Video == nil || !w.o.hidesShapes() {
		return nil
	}
	start, end := p.Rate.time(w.piece.From), p.Rate.time(w.piece.To)
	for i, s := range p.Video.Shapes {
		s.From -= start
		if i == 0 || s.From <= 0 {
			w.shapes = []Shape{s}
		} else if p.Jumps || s.From < end-start {
			w.shapes = append(w.shapes, s)
		}
	}
	if !p.Jumps || len(w.shapes) < 2 {
		return nil
	}
	// How FFmpeg closes jumps depends on the streams that it reads, so only FFmpeg can tell when a packet is shown.
	args := []string{"-map", fmt.Sprint("0:", p.Video.Stream)}
	for _, track := range w.piece.Tracks {
		if t := &p.Tracks[track]; t.Audio && t.Stream >= 0 {
			args = append(args, "-map", fmt.Sprint("0:", t.Stream))
		}
	}
	c := w.input(nil)
	c.output(w.timeShapes, append(args, "-c", "copy", "-avoid_negative_ts", "disabled", "-f", "framecrc")...)
	_, err := c.run(ctx, w.src, w.o)
	return err
}

// timeShapes reads FFmpeg's list of packets, whose lines start with the stream, the decode time and the time.
func (w *work) timeShapes(r io.Reader) error {
	const ticks = 90000 // a second, in MPEG-TS and MPEG-PS
	shapes, packet := w.shapes, int64(0)
	lines := bufio.NewScanner(r)
	for len(shapes) > 0 && lines.Scan() {
		var dts, pts int64
		if _, err := fmt.Sscanf(lines.Text(), "0, %d, %d", &dts, &pts); err != nil {
			continue // a comment, or audio
		}
		for len(shapes) > 0 && shapes[0].Packet == packet {
			shapes[0].From = duration(float64(max(dts, pts))/ticks) + shapes[0].After
			shapes = shapes[1:]
		}
		packet++
	}
	return lines.Err()
}

// aspect returns an expression for the aspect ratio of the piece's frames, in a filter whose time is 0 at its first;
// "": they all have the video's.
func (w *work) aspect() string {
	switch {
	case w.shapes != nil:
		return "iw/ih*" + widthAt(w.shapes, w.plan.Rate.time(1)/2)
	case w.plan.Video.Changes && !(w.plan.Broadcast && w.o.hidesShapes()):
		return "dar"
	}
	return ""
}

// widthAt returns an expression that finds the shape at a time by halves, since FFmpeg refuses a long chain.
func widthAt(shapes []Shape, slack time.Duration) string {
	half := len(shapes) / 2
	if half == 0 {
		return fmt.Sprintf("%.4f", shapes[0].Width)
	}
	return fmt.Sprintf("if(lt(t,%.3f),%s,%s)", (shapes[half].From - slack).Seconds(), widthAt(shapes[:half], slack), widthAt(shapes[half:], slack))
}
