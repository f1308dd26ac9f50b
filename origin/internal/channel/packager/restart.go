package packager

import (
	"bytes"
	"context"
	"io"
	"slices"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/internal/channel/live"
)

// A restart is how a rendition rewrites the video of an encoder that has gone on air at an open GOP.
type restart struct {
	later  time.Duration   // as in the copies of that encoder
	video  *cmaf.Restarter // nil: the segment keeps its samples
	copied int64           // bytes of the source that the open segment has
}

// planRestart decides whether a copy that begins a segment is rewritten.
func (r Writer) planRestart(x *Copy) {
	s := x.Segment
	if !x.Joins && !s.Upload.Seam.First && x.Later == r.restart.later {
		if r.restart.video.Done() {
			r.restart.video = nil
		}
		return
	}
	video, err := cmaf.NewRestarter(bytesOf(s.Init.Upload), bytesOf(s.Upload))
	if err != nil {
		r.warnNotRestarted(err)
	}
	r.restart = restart{later: x.Later, video: video}
}

// copyRestarted adds what is new of a copy to body, rewritten and so many ticks later. It returns all parts with their
// offsets in body.
func (r Writer) copyRestarted(body *spool.Writer, x *Copy, ticks int64) (parts []live.Part) {
	var done int64
	if body.Written() > 0 {
		parts = slices.Clone(r.parts)
		done = r.restart.copied
	}
	source := x.Segment.Upload.Buffer
	copyUpTo := func(end int64) {
		chunks := io.LimitReader(web.NewReader(context.Background(), source, done), end-done)
		if err := r.restartChunks(body, chunks, ticks); err != nil {
			r.warnNotRestarted(err)
		}
		done = end
	}
	for _, p := range x.Parts[min(len(parts), len(x.Parts)):] {
		p.From = body.Written()
		copyUpTo(p.To)
		p.To = body.Written()
		parts = append(parts, p)
	}
	if x.Complete {
		copyUpTo(source.Size())
	}
	r.restart.copied = done
	return parts
}

// restartChunks copies whole chunks. Those that cannot be rewritten keep their samples.
func (r Writer) restartChunks(to io.Writer, from io.Reader, ticks int64) error {
	chunks, err := io.ReadAll(from)
	if err != nil {
		return err
	}
	rewritten, err := r.restart.video.Fragments(chunks)
	if err != nil {
		r.warnNotRestarted(err)
		rewritten = chunks
	}
	return cmaf.CopyShifted(to, bytes.NewReader(rewritten), ticks)
}

func (r Writer) warnNotRestarted(err error) {
	r.pub.Env.Faults.Of("unrestarted", r.pub.Name).Warn(r.pub.Log, "the video may not decode after the change of encoder",
		"rendition", r.Name, "error", err)
}
