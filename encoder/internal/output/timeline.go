package output

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"weir/encoder/internal/fragment"
	"weir/internal/base/backoff"
	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/internal/protocol/seam"
	"weir/internal/transport/web"
)

const (
	// edgeWait is how long the first stream waits for an origin that starts at the same time.
	edgeWait = 4 * time.Second
	// catchUp is how much longer than a hole its fill may be, so that dates which lag the clock get nearer to it.
	catchUp = time.Second
	// smallLag is by how much dates may lag the clock before an ad break takes some of that back.
	smallLag = 3 * time.Second
)

// An alignment is where a stream lies on the channel's timeline.
type alignment struct {
	format    string          // as [seam.Format] returns it
	taken     bool            // its first chunk has decided the rest
	continues bool            // it needs no discontinuity
	abuts     bool            // its leading track goes on without a hole
	later     time.Duration   // how far the channel's media times are ahead of the stream's
	after     time.Duration   // where the channel's media ended before it
	follows   time.Time       // see [Stream.Follows]
	lead      time.Duration   // see [Stream.Lead]
	nudges    []time.Duration // by track: what is added to later, so that audio begins where it has ended
	begun     []bool          // by track: it has had a chunk

	restarters map[int]*cmaf.Restarter // by track, for video that has begun with an open GOP
}

// askForEdge learns from an origin where an earlier encoder has left the channel, unless a stream has begun by then.
func (o *Output) askForEdge(ctx context.Context, t *target) {
	edge, err := t.edge(ctx)
	// An origin that refuses this for good will refuse the uploads too, and those are reported.
	for try := 0; err != nil && isTemporary(err); try++ {
		if !o.lacksEdge() || !backoff.Sleep(ctx, backoff.Doubled(try, 100*time.Millisecond, time.Second)) {
			return
		}
		edge, err = t.edge(ctx)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if err == nil && !o.placed && edge.At > o.edge.At {
		o.edge = edge
	}
	o.asking = false
}

// AwaitEdge waits for some seconds until an origin has said where the channel ends. It is called before [Output.Begin].
func (o *Output) AwaitEdge() {
	for until := time.Now().Add(edgeWait); o.awaitsEdge(); time.Sleep(20 * time.Millisecond) {
		if !time.Now().Before(until) {
			o.targets[0].fail(errors.New("no origin says where the channel ends: its media times begin anew, after a discontinuity"))
			o.mu.Lock()
			o.asking = false
			o.mu.Unlock()
		}
	}
}

func (o *Output) awaitsEdge() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.asking && o.ctx != nil
}

func (o *Output) lacksEdge() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return !o.placed
}

// edge requests the channel's edge. An origin that has none responds with 404.
func (t *target) edge(ctx context.Context) (edge seam.Edge, _ error) {
	ctx, cancel := context.WithTimeout(ctx, stall)
	defer cancel()
	resp, err := t.ingest.Serve(ctx, &web.Request{Method: http.MethodGet, Path: t.dir + "/" + seam.EdgeFile, Host: "ingest"})
	if err != nil {
		return edge, err
	}
	defer resp.Close()
	if resp.Status != http.StatusOK {
		return edge, &refusal{status: resp.Status}
	}
	text, err := web.ReadAll(ctx, resp.Body, 4<<10)
	if err != nil {
		return edge, err
	}
	err = json.Unmarshal(text, &edge)
	return edge, err
}

// format returns that of the renditions as they are now.
func (o *Output) format() string {
	var inits [][]byte
	for _, r := range o.renditions {
		if r.Kind != cmaf.Text {
			inits = append(inits, r.init)
		}
	}
	return seam.Format(inits)
}

// Follows tells the stream up to which date the channel was published before it, by the clock as it is now. The dates of
// the stream before may lag that, which is no hole. It is called before the first Write.
func (s *Stream) Follows(date time.Time) {
	s.o.mu.Lock()
	defer s.o.mu.Unlock()
	s.alignment.follows = date
}

// Lead returns by how much the stream is dated late, because it or those before it have repeated media.
func (s *Stream) Lead() time.Duration {
	s.o.mu.Lock()
	defer s.o.mu.Unlock()
	return s.alignment.lead
}

// align puts a stream that begins with a chunk behind the channel's edge, as far as its date is behind that of the edge.
// The channel's first stream keeps its own times.
func (s *Stream) align(first *fragment.Chunk) {
	edge, date, p := s.o.edge, s.zero.Add(first.Start), &s.alignment
	p.taken, s.o.placed = true, true
	if edge.Date.IsZero() {
		return
	}
	p.restarters = map[int]*cmaf.Restarter{}
	ahead := time.Until(edge.Date) > seam.FarAhead
	p.after, p.continues = edge.At, edge.Takes(p.format, date) && !ahead
	hole := min(edge.Hole(date), seam.MaxHole)
	if !p.follows.IsZero() {
		hole = min(hole, max(0, date.Sub(p.follows))+catchUp)
	}
	p.later = (edge.At + hole - first.Start).Round(time.Millisecond) // subtitles have no finer times
	if end, ok := s.abuts(); ok && p.continues {
		// Where no frame is missing, as at an ad break, viewers get no still picture for the sake of a small lag.
		lag := date.Sub(edge.Date)
		p.abuts = lag < end-edge.At+frame || lag < smallLag && date.Sub(p.follows).Abs() < frame
		if p.abuts {
			p.later = end - first.Start
		}
	}
	switch zero := edge.Date.Add(p.later - edge.At); {
	case p.continues:
		p.lead, s.zero = max(0, zero.Sub(s.zero)), zero
	case p.format != "" && !ahead && date.Before(edge.Date): // an origin dates it so, and the next hole takes that back
		p.lead, s.zero = edge.Date.Sub(date), edge.Date.Add(-first.Start)
	}
}

// abuts returns where the leading track can go on without a hole; false: the other video would overlap or have one. An
// encoder is restarted at each ad break, and a hole there would put the dates further ahead each time.
func (s *Stream) abuts() (end time.Duration, ok bool) {
	for track, list := range s.tracks {
		for _, r := range list {
			switch {
			case track != s.leader && r.Kind != cmaf.Video:
			case r.end == 0, track != s.leader && !s.exact, end > 0 && (r.end-end).Abs() > time.Millisecond:
				return 0, false
			default:
				end = r.end
			}
		}
	}
	return end, end > 0
}

// join fits the first chunk of a track to what its renditions have published, and reports whether any of it is left.
func (s *Stream) join(c *fragment.Chunk) bool {
	if !s.alignment.taken {
		s.align(c)
	}
	p, track := &s.alignment, &s.header.Tracks[c.Track]
	switch {
	case p.after == 0:
	case track.Kind == cmaf.Audio && c.Track != s.leader:
		if !s.trim(c) {
			return false
		}
		s.pad(c)
	case track.Kind == cmaf.Video:
		s.joinVideo(c)
	}
	p.begun[c.Track] = true
	return true
}

// joinVideo prepares a track with that first chunk for decoders that have had the stream before. Many players keep their
// decoder at a discontinuity too.
func (s *Stream) joinVideo(c *fragment.Chunk) {
	init := s.header.Tracks[c.Track].Init
	if s.alignment.continues { // players that keep their first init segment need the new parameter sets
		var x cmaf.Retimer
		if _, err := x.Read(init, c.Bytes); err == nil {
			c.Bytes = x.WithParameterSets(slices.Clone(c.Bytes))
			c.Twin = s.twinWithParameterSets(&x, c)
		}
	}
	restarter, err := cmaf.NewRestarter(init, c.Bytes)
	if err != nil {
		s.o.targets[0].fail(fmt.Errorf("reading the first frame of the video: %w", err))
	}
	if restarter != nil {
		s.alignment.restarters[c.Track] = restarter
	}
}

// restart rewrites a chunk of video that has begun with an open GOP.
func (s *Stream) restart(c *fragment.Chunk) {
	restarter := s.alignment.restarters[c.Track]
	if restarter.Done() {
		return
	}
	rewritten, err := restarter.Fragments(c.Bytes)
	if err != nil {
		s.o.targets[0].fail(fmt.Errorf("joining an open GOP to the video before it: %w", err))
		return
	}
	c.Bytes = rewritten
}

// trim removes the frames of audio that would overlap the past of their renditions, and reports whether any are left.
func (s *Stream) trim(c *fragment.Chunk) bool {
	p, end := &s.alignment, s.endOf(c.Track)
	each := max(1, c.Duration/time.Duration(max(1, c.Samples)))
	over := end - c.Start - p.later
	if p.continues {
		over -= each / 2
	}
	if over > 0 {
		scale, frames := s.header.Tracks[c.Track].Timescale, (over+each-1)/each
		_, tail, ticks, err := cmaf.Divide(c.Bytes, uint64(media.TicksOf(frames*each, scale)))
		if err != nil || ticks == 0 {
			return false
		}
		cut := media.DurationOf(int64(ticks), scale)
		c.Bytes, c.Start, c.Duration, c.Samples = tail, c.Start+cut, c.Duration-cut, c.Samples-int(frames)
	}
	if p.continues {
		p.nudges[c.Track] = s.nudge(c, end, each)
	}
	return true
}

// nudge returns what moves the first chunk of audio onto the grid of its past, which ends then. Browsers play frames back
// to back, so a hole of half a frame would cost lip sync at each stream. each is the duration of a frame.
func (s *Stream) nudge(c *fragment.Chunk, end, each time.Duration) time.Duration {
	start := c.Start + s.alignment.later
	if slices.ContainsFunc(s.tracks[c.Track], func(r *rendition) bool { return r.end > 0 }) {
		if start-end <= each { // that spares it a segment for the hole
			return end - start
		}
		return (start - end).Round(each) - (start - end)
	}
	// An earlier encoder has made the past. It had the grid that begins at 0, unless it was the channel's first.
	scale := s.header.Tracks[c.Track].Timescale
	frame := max(1, media.TicksOf(each, scale))
	frames := max((media.TicksOf(start, scale)+frame/2)/frame, (media.TicksOf(end, scale)+frame-1)/frame)
	return media.DurationOf(frames*frame, scale) - start
}

// endOf returns the channel's media time at which the renditions of a track have ended before the stream.
func (s *Stream) endOf(track int) (end time.Duration) {
	for _, r := range s.tracks[track] {
		end = max(end, cmp.Or(r.end, s.alignment.after))
	}
	return end
}

// pad writes silence before the first chunk of audio, if that leaves a short hole and the video leaves none. An origin
// would fill the hole with a segment that the video does not have.
func (s *Stream) pad(first *fragment.Chunk) {
	p, track := &s.alignment, &s.header.Tracks[first.Track]
	from := s.endOf(first.Track) - p.later - p.nudges[first.Track]
	hole := first.Start - from
	if !p.abuts || hole <= 0 || hole > s.o.opts.Segment/2 {
		return
	}
	silence, err := silenceBefore(first, hole, track)
	if err != nil {
		s.o.targets[0].fail(fmt.Errorf("filling a hole in the audio: %w", err))
		return
	}
	s.take(silence)
}

// silenceBefore returns a chunk of that duration, which ends where another one starts.
func silenceBefore(next *fragment.Chunk, d time.Duration, track *cmaf.Single) (c fragment.Chunk, _ error) {
	filler, err := seam.NewFiller(track.Init, next.Bytes)
	if err != nil {
		return c, err
	}
	c = fragment.Chunk{Track: next.Track, Start: next.Start - d, Duration: d, Key: true}
	pieces, err := filler.Segments(media.TicksOf(c.Start, track.Timescale), media.TicksOf(next.Start, track.Timescale), 1)
	if err != nil {
		return c, err
	}
	c.Bytes = pieces[0]
	return c, nil
}

// ticks returns how far the channel's media times are ahead of those of a track of the stream.
func (s *Stream) ticks(track int) int64 {
	later, timescale := s.alignment.later+s.alignment.nudges[track], s.header.Tracks[track].Timescale
	if later < 0 {
		return -media.TicksOf(-later, timescale)
	}
	return media.TicksOf(later, timescale)
}

// noteEnd moves the channel's edge to the end of a rendition's open segment, if that is later.
func (s *Stream) noteEnd(r *rendition) {
	end := r.open.end + s.alignment.nudges[r.Track]
	r.end = end + s.alignment.later
	if r.end > s.o.edge.At {
		s.o.edge = seam.Edge{At: r.end, Date: s.zero.Add(end), Format: s.alignment.format}
	}
}

// segmentInfo returns what the encoder tells an origin of a rendition's next segment, which starts then on the stream's clock.
func (s *Stream) segmentInfo(r *rendition, at time.Duration) string {
	m := seam.SegmentInfo{Format: s.alignment.format, First: r.unmarked, Continues: r.unmarked && s.alignment.continues, At: at + s.alignment.later, Clock: s.clock.date(at)}
	m.Dependent = r.Refreshes
	r.unmarked = false
	return m.String()
}
