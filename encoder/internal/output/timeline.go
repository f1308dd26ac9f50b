package output

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"weir/encoder/internal/fragment"
	"weir/internal/backoff"
	"weir/internal/cmaf"
	"weir/internal/media"
	"weir/internal/seam"
	"weir/internal/web"
)

// maxLead is how far ahead of the clock a channel's dates may get so that its timeline goes on. Each change of input that
// repeats media adds to that lead, and each hole takes from it. An origin believes no date that is 5 s ahead.
const maxLead = 4 * time.Second

// A place is where a stream lies on the channel's timeline.
type place struct {
	format    string        // as [seam.Format] returns it
	taken     bool          // its first chunk has decided the rest
	continues bool          // it needs no discontinuity
	later     time.Duration // how far the channel's media times are ahead of the stream's
	after     time.Duration // where the channel's media ended before it
	begun     []bool        // by track: it has had a chunk
}

// askForEdge learns from an origin where an earlier encoder has left the channel, unless a stream has begun by then.
func (o *Output) askForEdge(ctx context.Context, t *target) {
	for try := 0; o.lacksEdge(); try++ {
		edge, err := t.edge(ctx)
		if err == nil {
			o.mu.Lock()
			defer o.mu.Unlock()
			if !o.placed && edge.At > o.edge.At {
				o.edge = edge
			}
			return
		}
		// An origin that refuses this will refuse the uploads too, and those are reported.
		if !isTemporary(err) || !backoff.Sleep(ctx, backoff.Doubled(try, 100*time.Millisecond, 2*time.Second)) {
			return
		}
	}
}

func (o *Output) lacksEdge() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return !o.placed
}

// edge requests the channel's edge. An origin that has none, or is of an earlier release, responds with 404.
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

// takePlace puts a stream that begins with a chunk behind the channel's edge, as far as its date is behind that of the edge.
// The channel's first stream keeps its own times.
func (s *Stream) takePlace(first *fragment.Chunk) {
	edge, date, p := s.o.edge, s.zero.Add(first.Start), &s.place
	p.taken, s.o.placed = true, true
	if edge.Date.IsZero() {
		return
	}
	p.after = edge.At
	takes, at := edge.Takes(p.format, date), edge.At+min(edge.Hole(date), seam.MaxHole)
	p.later = (at - first.Start).Round(time.Millisecond) // subtitles have no finer times
	if end, ok := s.abuts(); ok && takes && date.Sub(edge.Date) < end-edge.At+frame {
		p.later = end - first.Start
	}
	zero := edge.Date.Add(p.later - edge.At)
	if p.continues = takes && zero.Sub(s.zero) < maxLead; p.continues {
		s.zero = zero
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

// admits reports whether a chunk is published, and may change it.
func (s *Stream) admits(c *fragment.Chunk) bool {
	if !s.place.taken {
		s.takePlace(c)
	}
	p, track := &s.place, &s.header.Tracks[c.Track]
	switch {
	case p.begun[c.Track] || p.after == 0:
	case track.Kind == cmaf.Audio && c.Track != s.leader && !s.trim(c):
		return false
	case track.Kind == cmaf.Video && p.continues: // players that keep their first init segment need the new parameter sets
		var x cmaf.Retimer
		if _, err := x.Read(track.Init, c.Bytes); err == nil {
			c.Bytes = x.WithParameterSets(slices.Clone(c.Bytes))
		}
	}
	p.begun[c.Track] = true
	return true
}

// trim removes the frames of audio that would overlap the past of their renditions, and reports whether any are left.
// Before a fill it leaves room for about one frame of silence: browsers play all frames whole, whatever their times are.
func (s *Stream) trim(c *fragment.Chunk) bool {
	var end time.Duration
	for _, r := range s.tracks[c.Track] {
		end = max(end, cmp.Or(r.end, s.place.after))
	}
	each := max(1, c.Duration/time.Duration(max(1, c.Samples)))
	if s.place.continues {
		end += each / 2
	}
	over := end - c.Start - s.place.later
	if over <= 0 {
		return true
	}
	scale, frames := s.header.Tracks[c.Track].Timescale, (over+each-1)/each
	_, tail, ticks, err := cmaf.Divide(c.Bytes, uint64(media.TicksOf(frames*each, scale)))
	if err != nil || ticks == 0 || len(tail) == 0 {
		return false
	}
	cut := media.DurationOf(int64(ticks), scale)
	c.Bytes, c.Start, c.Duration, c.Samples = tail, c.Start+cut, c.Duration-cut, c.Samples-int(frames)
	return true
}

// ticks returns how far the channel's media times are ahead of the stream's, in a timescale.
func (p *place) ticks(timescale uint32) int64 {
	if p.later < 0 {
		return -media.TicksOf(-p.later, timescale)
	}
	return media.TicksOf(p.later, timescale)
}

// noteEnd moves the channel's edge to the end of a rendition's open segment, if that is later.
func (s *Stream) noteEnd(r *rendition) {
	if r.end = r.open.end + s.place.later; r.end > s.o.edge.At {
		s.o.edge = seam.Edge{At: r.end, Date: s.zero.Add(r.open.end), Format: s.place.format}
	}
}

// mark returns what an origin is told of a rendition's next segment, which begins then on the stream's clock.
func (s *Stream) mark(r *rendition, at time.Duration) string {
	m := seam.Mark{Format: s.place.format, First: r.unmarked, Continues: r.unmarked && s.place.continues, At: at + s.place.later}
	r.unmarked = false
	return m.String()
}
