package ingest

import (
	"time"

	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/grid"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
)

// maxFirstChunk is how many PART-TARGETs the first chunk of an upload may last for the upload to be
// published by parts. A longer one is a whole segment.
const maxFirstChunk = 2

// publishChunks publishes the new chunks of the feed's first piece, and reports whether that is
// complete now.
func (q *sequencer) publishChunks(f *feed, now time.Time) (closed bool) {
	r := f.r
	if !q.publishing() {
		return false
	}
	if s := r.stream; s != nil && len(s.waiting) > 0 {
		return false // whole uploads that come before the chunks
	}
	for len(f.queue) > 0 {
		p := f.queue[0]
		if f.open == nil && f.isOvertaken(p.a, now) {
			q.warnOvertaken(r, p.a)
			f.dropFirst()
			continue
		}
		if f.open == nil && len(p.chunks) == 0 {
			if !p.ended && !f.overdue(p, now) {
				return false
			}
			f.dropFirst()
			continue
		}
		if f.open == nil && !q.openSegment(f, p, now) {
			if len(f.queue) > 0 && f.queue[0] == p {
				return false // p has to wait
			}
			if len(r.held) > 0 {
				return true // publishWhole made it a step
			}
			continue
		}
		shown := p.inParts
		f.parts = f.parts[:0]
		for ; p.inParts < len(p.chunks); p.inParts++ {
			x := &p.chunks[p.inParts]
			s := x.Fragment.Span(f.init.Probe.Init)
			f.grid.Add(grid.Chunk{To: x.End, Dur: s.Dur, Independent: s.Independent}, func(y live.Part) { f.parts = append(f.parts, y) })
		}
		came, chunks := f.parts, p.chunks[shown:]
		closed = p.ended || f.overdue(p, now)
		if closed {
			q.closeSegment(f, came, now)
		} else {
			r.AppendParts(came, false, now)
			if len(came) > 0 {
				f.lastPublished = now
			}
		}
		q.countParts(r, came, chunks)
		return closed
	}
	return false
}

// overdue reports whether a piece has received nothing for so long that the segment after it need
// not wait any longer: no byte for about a part, or no complete chunk for a target duration,
// however its bytes trickle in.
func (f *feed) overdue(p *piece, now time.Time) bool {
	got := p.up.Begun
	if n := len(p.chunks); n > 0 {
		got = p.chunks[n-1].At
	}
	if now.Sub(time.Unix(0, p.lastReceived.Load())) < max(f.r.Rule().Part, 2*TickEvery) && now.Sub(got) < f.r.TargetDuration() {
		return false
	}
	if len(f.r.held) > 0 {
		return true
	}
	for _, x := range f.queue[1:] {
		if len(x.chunks) > 0 && !f.isOvertaken(x.a, now) {
			return true
		}
	}
	return false
}

// openSegment opens the segment that a piece makes. It reports false where the piece has to wait or is
// published in another way.
func (q *sequencer) openSegment(f *feed, p *piece, now time.Time) bool {
	r, x, u := f.r, &p.chunks[0], p.up
	if len(r.held) > 0 || !q.admits(now) {
		return false
	}
	init := f.initSegment()
	if init == nil || q.pub.Store.Arriving(f.initPath) && now.Sub(x.At) < q.pub.Rule().Hold {
		return false
	}
	s := x.Fragment.Span(init.Probe.Init)
	fits := f.isOneSegment(p, init)
	if !s.Timed || !fits && !p.ended {
		f.leaveToPlaylists(p)
		return false
	}
	// A new window begins with a whole segment: players cannot begin with parts alone, and until
	// then the old window is better than nothing.
	if !fits || r.Status().NewWindow || r.Rule().Part == 0 || s.Dur > maxFirstChunk*r.Rule().Part || sequence.Seconds(s.Dur) > r.Rule().Target {
		f.publishWhole(p, init, now)
		return false
	}
	st := &sequence.Step{Entry: sequence.Entry{Path: p.a.path, InitPath: f.initPath, Duration: s.Dur, Date: x.At.Add(-s.Dur), Listed: x.At, Init: init, Marks: u.Marks}, Upload: u, Exact: true}
	if !u.Date.IsZero() {
		st.Date = u.Date
	}
	f.recordSource(p, init)
	u.Format, u.Tracks = pushed.FMP4, nil
	if !p.ended {
		u.Done = x.At
	}
	st.Discontinuity, r.interrupted = r.interrupted, false
	if !r.OpenSegment(st, s, now) {
		return false
	}
	f.open, f.grid, f.lastPublished = p, grid.PartBuilder{Target: r.Rule().Part}, now
	if len(u.Marks) > 0 { // viewers play its parts before the encoder's playlist lists it
		q.queueMarks(r, st)
		q.applyMarks(r, now)
	}
	return true
}

// isOneSegment reports whether the chunks of a piece so far make one segment. [feed.startsSegment] has not
// seen those that came before the feed existed.
func (f *feed) isOneSegment(p *piece, init *pushed.Upload) bool {
	var end time.Duration
	for i := range p.chunks {
		s := p.chunks[i].Fragment.Span(init.Probe.Init)
		if i > 0 && (!s.Timed || (s.Start-end).Abs() > pushed.Continuity) {
			return false
		}
		end = s.Start + s.Dur
	}
	return sequence.Seconds(p.totalDuration(init.Probe.Init)) <= f.r.Rule().Target
}

// recordSource notes which upload and init segment the next segment is made of. If the number in
// the upload's path is not the next, or the init segment is another, its media times must show that
// it continues the one before.
func (f *feed) recordSource(p *piece, init *pushed.Upload) {
	if n := p.a.number; f.numberKnown && n != f.number+1 && n != f.number || f.init != nil && f.init.Digest != init.Digest {
		f.r.interrupted = true
	}
	f.init = init
	f.noteNumber(p.a.number)
}

// publishWhole makes a piece that is not published by parts a step, once it is complete or overdue:
// an encoder may push whole segments for a while.
func (f *feed) publishWhole(p *piece, init *pushed.Upload, now time.Time) {
	if !p.ended && !f.overdue(p, now) {
		return
	}
	r, u := f.r, p.up
	p.close(f.files)
	f.queue, f.lastPublished = f.queue[1:], now
	f.recordSource(p, init)
	u.Feed, u.Chunks = f.id, p.chunks
	u.Probe = pushed.Probe{Format: pushed.FMP4, Outline: p.outline()}
	u.Complete(init.Probe.Init)
	first, last := &p.chunks[0], &p.chunks[len(p.chunks)-1]
	if u.Done.IsZero() {
		u.Done = last.At
	}
	st := sequence.Step{
		Entry:  sequence.Entry{Path: u.Path, InitPath: f.initPath, Duration: (u.End - u.Start).Truncate(time.Microsecond), Listed: last.At, Init: init, Marks: u.Marks},
		Upload: u, Exact: true, FromFeed: true,
	}
	st.Date = first.At.Add(-first.Fragment.Span(init.Probe.Init).Dur)
	if len(p.chunks) == 1 || !isIncremental(p.chunks) { // it was encoded before it was uploaded
		st.Date = last.At.Add(-st.Duration)
	}
	if !u.Date.IsZero() {
		st.Date = u.Date
	}
	st.EachUpload(f.files.Retain)
	r.held = append(r.held, st)
	f.files.Release(u) // the step has its own reference
}

// leaveToPlaylists removes a piece whose duration the feed cannot tell. A playlist may publish its
// upload.
func (f *feed) leaveToPlaylists(p *piece) {
	a, u := p.a, p.up
	if p.ended && !u.Unstored && f.files.Complete(u.Path) != u { // closed early: the rest of its upload still comes
		f.dropFirst()
		return
	}
	f.queue = f.queue[1:]
	a.playlistOnly, a.feed = true, nil
	if !p.ended {
		return
	}
	p.close(f.files)
	if u.Probe.Format == pushed.Unknown {
		u.Probe = pushed.Probe{Format: pushed.FMP4, Outline: p.outline()}
	}
	u.Feed = 0
	if !u.Unstored { // the store has its own reference
		f.files.Release(u)
	}
}

// closeSegment completes the open segment with the chunks received so far, and publishes it. parts are
// not published yet.
func (q *sequencer) closeSegment(f *feed, parts []live.Part, now time.Time) {
	p, r := f.open, f.r
	if p == nil {
		return
	}
	u, was := p.up, len(parts)
	if last, ok := f.grid.Finish(); ok {
		parts = append(parts, last)
	}
	p.close(q.pub.Store)
	f.queue, f.open, f.lastPublished = f.queue[1:], nil, now
	u.Probe = pushed.Probe{Format: pushed.FMP4, Outline: p.outline()}
	u.Complete(f.init.Probe.Init)
	r.AppendParts(parts, true, now)
	q.pub.Env.Metrics.Delay.Observe(now.Sub(p.chunks[len(p.chunks)-1].At).Seconds())
	q.countParts(r, parts[was:], p.chunks[len(p.chunks)-1:])
	p.chunks, u.Chunks = nil, nil
}

// countParts counts published parts and their delay. chunks are the newest that they were made of.
func (q *sequencer) countParts(r *Input, parts []live.Part, chunks []pushed.Chunk) {
	m := q.pub.Env.Metrics
	m.Parts.WithLabelValues(q.pub.Name).Add(float64(len(parts)))
	now := time.Now()
	for i := range parts {
		if parts[i].Duration > r.Rule().Part {
			r.longParts++
			m.PartsUnfit.WithLabelValues(q.pub.Name).Inc()
		}
		if i < len(chunks) {
			m.PartDelay.Observe(now.Sub(chunks[len(chunks)-1-i].At).Seconds())
		}
	}
}
