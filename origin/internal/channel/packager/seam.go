package packager

import (
	"context"
	"io"
	"slices"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/format/timedtext"
	"weir/internal/media"
	"weir/internal/protocol/seam"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/pushed"
)

// maxHole is the longest hole that a rendition fills. Its own is longer than the channel's if it has ended before others.
const maxHole = 2 * seam.MaxHole

// Edge returns where the channel's video and audio end, as far as they are fragmented MP4.
func (pub *Publication) Edge() (edge seam.Edge) {
	var inits [][]byte
	for _, r := range pub.renditions {
		at, init := r.mediaEnd()
		if init != nil && at > edge.At {
			edge.At, edge.Date = at, r.Ends()
		}
		switch {
		case r.gone || r.ended || r.format == pushed.WebVTT:
		case init != nil:
			inits = append(inits, init.Raw)
		case r.placed:
			inits = append(inits, nil) // no stream has its format
		}
	}
	edge.Format = seam.Format(inits)
	return edge
}

// mediaEnd returns the media time at which the rendition ends, and the init segment of its last media; nil: memory
// has none of fragmented MP4.
func (r *Rendition) mediaEnd() (at time.Duration, _ *media.Init) {
	if s := r.open; s != nil && len(r.parts) > 0 && s.Init != nil {
		return s.Start + live.Total(r.parts), s.Init.Indexed()
	}
	if r.awaitsFirst() {
		if s := r.before.Last(); s.Timescale != 0 {
			return media.DurationOf(s.Start+s.Ticks, s.Timescale), s.Init
		}
		return 0, nil
	}
	for _, s := range slices.Backward(r.log) {
		switch {
		case s.Upload == nil:
			at += s.Duration
		case s.Timed:
			return at + endOf(s), s.Init.Indexed()
		default:
			return 0, nil
		}
	}
	return 0, nil
}

// endOf returns the media time at which a segment with media ends. Its listed duration may be rounded.
func endOf(s *live.Segment) time.Duration {
	if u := s.Upload; u.Timed && u.Start == s.Start && u.End > u.Start {
		return u.End
	}
	return s.Start + s.Duration
}

// A fill is the segments that close the hole before the first segment of a stream.
type fill struct {
	hole   time.Duration
	pieces int          // 0: there is no hole to speak of
	filler *seam.Filler // nil: they are subtitles
	format string       // of the stream
}

// A cutting is into how many segments a hole was cut that ends at a date.
type cutting struct {
	until  time.Time
	pieces int
}

// planFill returns the fill before a segment of that upload and init segment, which begins at a media time or, if it has
// subtitles, at a date. It returns nil if the rendition cannot go on with it.
func (r Writer) planFill(u, init *pushed.Upload, at time.Duration, date time.Time) *fill {
	if !r.placed || r.newWindow || r.timeline != r.pub.status.Lines.Latest.Number || (r.format == pushed.WebVTT) != (init == nil) {
		return nil
	}
	if r.outrun.givesUpFill(time.Now()) {
		return nil
	}
	f := &fill{hole: date.Sub(r.date), format: u.Seam.Format}
	if init != nil {
		end, last := r.mediaEnd()
		if last == nil || !sameFormat(last.Raw, bytesOf(init)) {
			return nil
		}
		f.hole = at - end
	}
	if f.hole < -pushed.Continuity || f.hole > maxHole {
		return nil
	}
	f.hole -= time.Duration(r.skippedNumbers) * time.Millisecond
	if f.hole < time.Millisecond {
		return f
	}
	if init != nil {
		var err error
		if f.filler, err = seam.NewFiller(bytesOf(init), bytesOf(u)); err != nil {
			r.warnUnfilled(err)
			return nil
		}
	}
	// Players switch by number, so renditions whose holes differ by a frame get as many segments.
	target, until, like := r.TargetDuration(), r.date.Add(f.hole), r.pub.filled
	f.pieces = int((f.hole + target - 1) / target)
	if like.until.Sub(until).Abs() < seam.MinHole && r.pieces(f.hole, like.pieces) == like.pieces {
		f.pieces = like.pieces
	}
	r.pub.filled = cutting{until, f.pieces}
	f.pieces += r.lag
	return f
}

// sameFormat reports whether the media of two init segments may follow each other on one timeline.
func sameFormat(a, b []byte) bool {
	format := seam.Format([][]byte{a})
	return format != "" && format == seam.Format([][]byte{b})
}

// bytesOf returns those that an upload has so far.
func bytesOf(u *pushed.Upload) []byte {
	all := make([]byte, 0, u.Buffer.Size())
	pushed.EachView(u.Buffer, func(v []byte) bool {
		all = append(all, v...)
		return true
	})
	return all
}

func (r Writer) warnUnfilled(err error) {
	r.pub.Env.Faults.Of("unfilled", r.pub.Name).Warn(r.pub.Log, "the hole between two streams cannot be filled", "rendition", r.Name, "error", err)
}

// listFill appends the segments of a fill. Numbers that an earlier process may have used come first, as gaps of that epoch.
func (r Writer) listFill(f *fill, init *live.Init, gapEpoch string, now time.Time) {
	r.fillSkipped(gapEpoch, r.date, now)
	r.lag = 0
	if f.pieces == 0 {
		return
	}
	segments := slices.Repeat([][]byte{[]byte(seam.NoText)}, f.pieces)
	if f.filler != nil {
		from, _ := r.mediaEnd()
		var err error
		if segments, err = f.filler.Segments(media.TicksOf(from, f.filler.Timescale), media.TicksOf(from+f.hole, f.filler.Timescale), f.pieces); err != nil {
			r.warnUnfilled(err)
			r.listLost(r.Path, f.hole, now)
			return
		}
	}
	for _, raw := range segments {
		u := r.pub.Store.NewUpload(r.pub.Env.Slab, r.pub.Env.Seed, raw)
		seg := &live.Segment{Duration: f.hole / time.Duration(f.pieces), Init: init, Upload: u}
		u.Done, u.Seam.Format = now, f.format
		if init != nil {
			u.Complete(init.Upload.Init)
			u.Sound = pushed.SoundUnknown // its silence is not the encoder's
			seg.Start, seg.Timed, seg.Duration, seg.KeyFrame = u.Start, u.Timed, u.End-u.Start, leadingKeyFrame(u)
		}
		seg.Duration = seg.Duration.Truncate(time.Microsecond) // as it is rendered
		r.appendSegment(seg, now)
	}
	if f.hole > r.rule.least()/2 { // viewers who have waited need its first segment, whenever they load the playlist next
		r.heldUntil = now.Add(3 * r.TargetDuration())
	}
	r.bandwidth.Cut()
	r.iframeBandwidth.Cut()
	r.pub.Env.Metrics.Filled.WithLabelValues(r.pub.Name).Add(float64(len(segments)))
	r.pub.Env.Faults.Of("filled", r.pub.Name).Info(r.pub.Log, "the hole between two streams is filled, and the timeline goes on", "rendition", r.Name, "duration", f.hole.Round(time.Millisecond))
}

// moved returns an upload of the channel's own with the media of a copy at their later times, and sets the times of seg.
// While the segment is open, it adds to the bytes that it has copied before. The caller passes the writer to
// [Rendition.body] once it has published the parts.
func (r Writer) moved(x *Copy, seg *live.Segment) (own *pushed.Upload, body *spool.Writer) {
	u, pub := x.Segment.Upload, r.pub
	if x.Segment.Init == nil {
		own = pub.Store.NewUpload(pub.Env.Slab, pub.Env.Seed, timedtext.Move(bytesOf(u), x.Later))
		own.Path, own.Done = u.Path, u.Done
		return own, nil
	}
	body, r.body = r.body, nil
	if body != nil {
		own = pub.share(r.open.Upload, false)
	} else {
		own = &pushed.Upload{Path: u.Path, Holders: 1}
		body, own.Buffer = pub.Env.Slab.NewStandby(0)
		r.planRestart(x)
	}
	size, scale := u.Buffer.Size(), max(1, media.Timescale(x.Segment.Init.Tracks))
	if !x.Complete {
		size = x.Parts[len(x.Parts)-1].To
	}
	ticks, done := media.TicksOf(x.Later.Abs(), scale), body.Written()
	if x.Later < 0 {
		ticks = -ticks
	}
	from := func(offset int64) io.Reader {
		return io.LimitReader(web.NewReader(context.Background(), u.Buffer, offset), size-offset)
	}
	if r.restart.video != nil {
		seg.Parts = r.copyRestarted(body, x, ticks)
		seg.KeyFrame.Length = 0 // it is measured when the segment is complete
	} else if err := cmaf.CopyShifted(body, from(done), ticks); err != nil {
		pub.Env.Faults.Of("unmoved", pub.Name).Warn(pub.Log, "segment keeps its own media times", "rendition", r.Name, "file", u.Path, "error", err)
		_, _ = body.ReadFrom(from(body.Written())) // they are in memory
	}
	by := media.DurationOf(ticks, scale)
	seg.Start, seg.KeyFrame.At = seg.Start+by, seg.KeyFrame.At+by
	own.Done, own.Format = u.Done, u.Format
	if !x.Complete {
		return own, body
	}
	_ = body.Complete() // no length was announced that it could differ from
	if r.restart.video != nil {
		own.Probe = pushed.Inspect(own.Buffer)
		own.Complete(x.Segment.Init.Upload.Init)
		seg.KeyFrame = leadingKeyFrame(own)
	}
	own.Probe = u.Probe
	own.Start, own.End, own.KeyFrames = u.Start+by, u.End+by, nil
	pub.Store.ChargeUpload(own)
	return own, nil
}
