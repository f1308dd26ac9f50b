// Package remux makes publishable copies of uploads that cannot be published as they are.
//
// A segment that is longer than the target duration is split at its key frames. Each piece
// starts with the program tables in force (MPEG-TS) or at a moof (fragmented MP4), and holds whole
// units of every track.
package remux

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
	"weir/internal/protocol/seam"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/internal/channel/daterange"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/input/uploads"
)

// A Remuxer copies uploads that cannot be published as they are: segments that are too long, too short or
// without parameter sets, and captions without an X-TIMESTAMP-MAP.
type Remuxer struct {
	Slab  *spool.Slab
	Full  func() bool    // memory is full: no segments are split then, and no parameter sets added
	Store *uploads.Store // of the channel, which is charged for the copies
}

// maxPieces bounds the pieces into which a segment that is too long is split.
const maxPieces = 64

// planCuts plans how to split a segment of duration dur into as few pieces as possible, each of which begins
// with a key frame and is no longer than target seconds, rounded as in HLS. nil: it is not possible. The
// durations add up to dur, in whole microseconds but for the last.
func planCuts(keys []cmaf.KeyFrame, start, dur time.Duration, target int) []pushed.Cut {
	pieces := []pushed.Cut{{}}
	for {
		last := &pieces[len(pieces)-1]
		if sequence.Seconds(dur-last.Start) <= target {
			last.Duration = dur - last.Start
			return pieces
		}
		var next pushed.Cut
		for i := range keys {
			from := (keys[i].At - start).Truncate(time.Microsecond)
			if i == 0 && from <= pushed.Continuity {
				continue // the segment's own first key frame, which may be shown after frames that are sent later
			}
			if from > last.Start && from < dur && sequence.Seconds(from-last.Start) <= target && from > next.Start && keys[i].Cut > last.Offset {
				next = pushed.Cut{Offset: keys[i].Cut, Start: from}
			}
		}
		if next.Start == 0 || len(pieces) == maxPieces {
			return nil
		}
		last.Duration = next.Start - last.Start
		pieces = append(pieces, next)
	}
}

// pieces copies the bytes of an upload into an upload for each piece. u is the one holder of each, and
// releases them when it is released itself. nil: memory is full.
func (m *Remuxer) pieces(u *pushed.Upload, cuts []pushed.Cut) []*pushed.Upload {
	if m.Full() {
		return nil
	}
	writers := make([]*spool.Writer, len(cuts))
	pieces := make([]*pushed.Upload, len(cuts))
	for i := range cuts {
		end := u.Buffer.Size()
		if i+1 < len(cuts) {
			end = cuts[i+1].Offset
		}
		w, buf := m.Slab.New(end - cuts[i].Offset)
		writers[i], pieces[i] = w, &pushed.Upload{Path: u.Path, Generation: u.Generation, Buffer: buf, Begun: u.Begun, Done: u.Done, Seam: seam.SegmentInfo{Format: u.Seam.Format}, Holders: 1}
		if i == 0 {
			pieces[i].Seam = u.Seam
		}
	}
	switch u.Format {
	case pushed.TS:
		offsets := make([]int64, len(cuts)-1)
		for i := range offsets {
			offsets[i] = cuts[i+1].Offset
		}
		s := mpegts.NewSplitter(offsets, func(i int, p []byte) { writers[i].Append(p) })
		pushed.EachView(u.Buffer, func(v []byte) bool { s.Write(v); return true })
	default:
		i, at := 0, int64(0)
		pushed.EachView(u.Buffer, func(v []byte) bool {
			for len(v) > 0 {
				n := int64(len(v))
				if i+1 < len(cuts) {
					n = min(n, cuts[i+1].Offset-at)
				}
				writers[i].Append(v[:n])
				v, at = v[n:], at+n
				if i+1 < len(cuts) && at == cuts[i+1].Offset {
					i++
				}
			}
			return true
		})
	}
	for i, p := range pieces {
		_ = writers[i].Complete() // it cannot fail: no length was announced
		p.Cost, p.Probe = p.Buffer.Cost(), pushed.Inspect(p.Buffer)
		m.Store.Charge(p.Cost)
	}
	return pieces
}

// SplitOnArrival splits an upload that is longer than the target duration as soon as it is complete,
// before a viewer can wait for it, by the duration that its bytes tell. target is in seconds; 0: it is
// not known.
func (m *Remuxer) SplitOnArrival(u *pushed.Upload, target int) {
	if target == 0 || sequence.Seconds(u.End-u.Start) <= target {
		return
	}
	u.Cuts = planCuts(u.KeyFrames, u.Start, u.End-u.Start, target)
	if u.Cuts != nil {
		u.Pieces = m.pieces(u, u.Cuts)
	}
}

// Split returns the step in pieces no longer than target seconds; nil: it cannot be split.
func (m *Remuxer) Split(s *sequence.Step, target int) []sequence.Step {
	u := s.Upload
	if s.Init != nil && u.Format == pushed.FMP4 {
		u.Complete(s.Init.Probe.Init)
	}
	cuts := planCuts(slices.Concat(u.KeyFrames, u.AudioCuts), u.Start, s.Duration, target)
	if !u.Timed || s.Tags.Encrypted() || cuts == nil {
		return nil
	}
	same := func(a, b pushed.Cut) bool { return a.Offset == b.Offset }
	if u.Pieces == nil || !slices.EqualFunc(cuts, u.Cuts, same) {
		for _, p := range u.Pieces {
			m.Store.Release(p)
		}
		// Foresee could not tell how long fragments are without their init segment.
		u.Cuts, u.Pieces = cuts, m.pieces(u, cuts)
	}
	steps := make([]sequence.Step, len(u.Pieces))
	for i, p := range u.Pieces {
		x := *s
		x.Upload, x.Duration = p, cuts[i].Duration
		if i > 0 {
			x.NewRun, x.Discontinuity, x.Marks = false, false, daterange.GoingOn(s.Marks)
			if !x.Date.IsZero() {
				x.Date = x.Date.Add(cuts[i].Start)
			}
		}
		steps[i] = x
	}
	if len(steps) == 0 {
		return nil
	}
	return steps
}

// Join returns one step made of several, whose duration together is lasts. It retains the uploads of the
// new step and releases those of the others.
func (m *Remuxer) Join(steps []sequence.Step, lasts time.Duration) sequence.Step {
	var size int64
	for i := range steps {
		size += steps[i].Upload.Buffer.Size()
	}
	w, buf := m.Slab.New(size)
	for i := range steps {
		pushed.EachView(steps[i].Upload.Buffer, func(v []byte) bool { w.Append(v); return true })
	}
	_ = w.Complete() // it cannot fail: no length was announced
	one, last := steps[0], steps[len(steps)-1].Upload
	one.Duration, one.Upload = lasts, one.Upload.With(buf)
	one.Upload.Generation, one.Upload.Done, one.Upload.End = last.Generation, last.Done, last.End
	m.Store.Charge(one.Upload.Cost)
	one.EachUpload(m.Store.Retain)
	for i := range steps {
		steps[i].Upload.Copied = true
		steps[i].EachUpload(m.Store.Release)
	}
	return one
}

// With open GOPs and intra refresh FFmpeg writes parameter sets into the first
// segment of a run alone: a player that starts with a later one would show nothing, from any server.

// WithParameterSets returns a copy of a transport stream that lacks parameter sets, with sets, those of the segments
// before it, added. It returns u itself if u lacks none, none are known or memory is full.
func (m *Remuxer) WithParameterSets(u *pushed.Upload, sets []byte) *pushed.Upload {
	if u.LacksSets == nil || sets == nil || m.Full() {
		return u
	}
	w, buf := m.Slab.New(u.Buffer.Size())
	in := mpegts.NewInserter(u.LacksSets, sets, func(p []byte) { w.Append(p) })
	pushed.EachView(u.Buffer, func(v []byte) bool { in.Write(v); return true })
	_ = w.Complete() // it cannot fail: no length was announced
	x := u.With(buf)
	x.Probe = pushed.Inspect(buf)
	m.Store.Charge(x.Cost)
	return x
}

// WithTimestampMap returns a copy of a WebVTT segment with an X-TIMESTAMP-MAP that shows its cues later by delay:
// media times are ahead of the encoder's cue times by that much.
func (m *Remuxer) WithTimestampMap(u *pushed.Upload, delay time.Duration) *pushed.Upload {
	p, err := web.ReadAll(context.Background(), u.Buffer, pushed.MaxCaptions)
	if err != nil {
		return u
	}
	at := u.Captions.FirstCue
	ticks := ((at + delay) * 9 / 100000) % (1 << 33) // 90 kHz, 33 bits
	text := make([]byte, 0, len(p)+80)
	text = append(text, bytes.TrimRight(p[:u.Captions.FirstLine], "\r\n")...)
	text = fmt.Appendf(text, "\nX-TIMESTAMP-MAP=LOCAL:%02d:%02d:%02d.%03d,MPEGTS:%d\n", at/time.Hour, at/time.Minute%60, at/time.Second%60, at/time.Millisecond%1000, ticks)
	text = append(text, p[u.Captions.FirstLine:]...)
	x := &pushed.Upload{Path: u.Path, Generation: u.Generation, Buffer: m.Slab.NewBuffer(text), Begun: u.Begun, Done: u.Done, Probe: u.Probe}
	x.Cost = x.Buffer.Cost()
	m.Store.Charge(x.Cost)
	return x
}
