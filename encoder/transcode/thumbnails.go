package transcode

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"image/draw"
	"image/jpeg"
	"io"
	"math"
	"time"

	"weir/encoder/ladder"
)

// A sprite has thumbnails in rows.
const (
	spriteColumns = 5
	spriteMost    = 25
)

// thumbnailStep returns the frames from one thumbnail to the next: a second in a clip, ten in a movie.
func (p *Plan) thumbnailStep() int64 {
	return max(1, p.Rate.frame(min(10*time.Second, max(time.Second, p.Duration/100)).Truncate(time.Second)))
}

// place returns where thumbnail n is in its sprite.
func (s Size) place(n int) image.Rectangle {
	return image.Rect(0, 0, s.Width, s.Height).Add(image.Pt(n%spriteColumns*s.Width, n/spriteColumns*s.Height))
}

func (s Size) image() *image.RGBA { return image.NewRGBA(image.Rect(0, 0, s.Width, s.Height)) }

// readThumbnails reads raw frames, and writes them as sprites.
func (w *work) readThumbnails(r io.Reader) error {
	size := w.plan.Video.Thumbnail
	frame := size.image()
	for {
		sheet := image.NewRGBA(image.Rectangle{Max: size.place(spriteMost - 1).Max})
		var used image.Rectangle
		n := 0
		for ; n < spriteMost; n++ {
			if _, err := io.ReadFull(r, frame.Pix); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				return err
			}
			draw.Draw(sheet, size.place(n), frame, image.Point{}, draw.Src)
			used = used.Union(size.place(n))
		}
		if n == 0 {
			return nil
		}
		written, err := w.writeJPEG(spriteName(len(w.result.Sprites)), sheet.SubImage(used), 70)
		if err != nil {
			return err
		}
		w.result.Sprites = append(w.result.Sprites, sprite{n, written})
	}
}

func (w *work) writeJPEG(name string, m image.Image, quality int) (int64, error) {
	var b bytes.Buffer
	if err := jpeg.Encode(&b, m, &jpeg.Options{Quality: quality}); err != nil {
		return 0, err
	}
	return int64(b.Len()), w.out.write(name, b.Bytes())
}

// poster writes the file's cover, or else a frame that shows something.
func (w *work) poster(ctx context.Context) error {
	if cover := w.plan.Poster.Cover; cover != nil {
		err := w.cover(ctx, *cover)
		if !errors.As(err, &refusal{}) && !errors.Is(err, io.EOF) {
			return err
		}
		w.result.Warnings = append(w.result.Warnings, fmt.Sprintf("the attached cover cannot be decoded (%v)", err))
	}
	if w.plan.Video == nil {
		return nil
	}
	if w.plan.Video.HDR && !w.o.Tools.MapsTones() {
		const pale = "the poster and the thumbnails are pale: FFmpeg has no filter zscale for HDR (encoder.ffmpeg)"
		w.result.Warnings = append(w.result.Warnings, pale)
	}
	best := candidate{detail: -1}
	for i := 0; i <= len(w.plan.Poster.Seeks) && best.detail < enoughDetail; i++ {
		var seek *time.Duration // the beginning is the last resort
		if i < len(w.plan.Poster.Seeks) {
			seek = &w.plan.Poster.Seeks[i]
		}
		// If no frame can be decoded anywhere, the pieces of video fail with a better error.
		if err := w.lookAt(ctx, seek, &best); err != nil && !errors.As(err, &refusal{}) {
			return err
		}
	}
	if best.frame == nil {
		w.result.Warnings = append(w.result.Warnings, "the video has no poster: no frame for one can be decoded")
		return nil
	}
	var err error
	w.result.Poster, err = w.writeJPEG(posterName, best.frame, 85)
	return err
}

func (w *work) cover(ctx context.Context, stream int) error {
	var poster []byte
	c := w.input(nil)
	c.output(func(r io.Reader) (err error) {
		if poster, err = io.ReadAll(r); err == nil && len(poster) == 0 {
			return io.EOF
		}
		return err
	}, "-map", fmt.Sprint("0:", stream), "-vf", "setpts=0,scale='min(iw,1280)':'min(ih,1280)':force_original_aspect_ratio=decrease,format=yuvj420p",
		"-fps_mode", "passthrough", "-frames:v", "1", "-c:v", "mjpeg", "-q:v", "3", "-f", "mjpeg")
	if _, err := c.run(ctx, w.src, w.o); err != nil {
		return err
	}
	w.result.Poster = int64(len(poster))
	return w.out.write(posterName, poster)
}

// A candidate is a frame that may become the poster.
type candidate struct {
	frame  *image.RGBA
	detail float64
}

// enoughDetail is the standard deviation of brightness, of 255, from which a frame is neither black nor a fade.
const enoughDetail = 25

// lookAt decodes a frame of each second from a key frame on, and keeps the best.
func (w *work) lookAt(ctx context.Context, seek *time.Duration, best *candidate) error {
	v, size := w.plan.Video, w.plan.Poster.Size
	frames := 1
	if seek == nil {
		frames = 30
	}
	c := w.input(seek)
	c.output(func(r io.Reader) error {
		for {
			frame := size.image()
			if _, err := io.ReadFull(r, frame.Pix); err != nil {
				return unlessEOF(err)
			}
			if d := detail(frame); d > best.detail {
				*best = candidate{frame, d}
			}
		}
	}, "-map", fmt.Sprint("0:", v.Stream), "-vf", v.described()+ladder.Deinterlace+",select='isnan(prev_selected_t)+gte(t-prev_selected_t,1)',"+w.fit(size)+","+w.still(v.HDR),
		"-fps_mode", "passthrough", "-frames:v", fmt.Sprint(frames), "-threads", "1", "-f", "rawvideo")
	_, err := c.run(ctx, w.src, w.o)
	return err
}

// detail returns the standard deviation of an image's brightness.
func detail(m *image.RGBA) float64 {
	var sum, squares float64
	for p := m.Pix; len(p) >= 4; p = p[4:] {
		y := 0.3*float64(p[0]) + 0.6*float64(p[1]) + 0.1*float64(p[2])
		sum, squares = sum+y, squares+y*y
	}
	n := float64(len(m.Pix) / 4)
	return math.Sqrt(max(0, squares/n-sum*sum/n/n))
}
