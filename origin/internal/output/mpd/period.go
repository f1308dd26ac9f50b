package mpd

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sort"
	"sync"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/origin/internal/response"
)

const (
	// together is how far apart runs of different tracks may begin and still begin one period.
	together = time.Second
	// overlap is by how much a segment has to reach into a period to be listed in it. Audio is cut a frame or two away
	// from its video.
	overlap = 100 * time.Millisecond
	// oneClock is by how much the media times of two tracks may differ at one date, if they are from one clock.
	oneClock = 10 * time.Second
	// A track whose end is more than lagging target durations behind that of another has stalled.
	lagging = 3
)

// A document is an MPD before it is written.
type document struct {
	*input
	tracks     []*track // the first is not text
	periods    []*period
	ended      bool      // no track will have more
	edge       time.Time // the end of the video or audio that reaches farthest
	thumbnails *thumbnails

	channelLead time.Duration // [media.Live.Lead] of the channel, if this is its start-over
	outage      time.Duration // what an outage adds to timeShiftBufferDepth
}

// A period has one run of each track that has media in it.
type period struct {
	media.Run           // that begins it
	end       time.Time // where the next begins; zero: none does
	starters  []*track  // whose runs begin it; nil stands for a former track
	lists     []*representation
}

// A representation is the segments of a track in a period, with their presentation times.
type representation struct {
	*track
	format   *format
	segments []media.Segment
	offset   time.Duration // the media time at the start of the period
	starter  bool          // its run begins with the period
	grid     *grid         // nil: it lists its segments, and not slots
}

// document reads what the listings do not tell, and arranges the segments in periods.
func (in *input) document(ctx context.Context, all *inits) (*document, error) {
	d, lines := &document{input: in, ended: true}, map[uint64]time.Time{}
	failures := make([]error, len(in.listings))
	var reading sync.WaitGroup
	for i, l := range in.listings {
		t := in.newTrack(l, lines)
		d.tracks = append(d.tracks, t)
		reading.Go(func() { failures[i] = t.measure(ctx, in.sel, all) })
	}
	reading.Wait()
	if err := cmp.Or(failures...); err != nil {
		return nil, err
	}
	if err := d.choose(); err != nil {
		return nil, err
	}
	d.arrange()
	if len(d.periods) == 0 {
		return nil, response.Absent("not_yet", "there is no time for which both the video and the audio are published", response.Soon)
	}
	return d, cmp.Or(d.readLead(ctx), d.readThumbnails(ctx))
}

// choose keeps the tracks that DASH can carry, and refuses a title that would lack its video or its audio.
func (d *document) choose() error {
	var refused [2]error // by isVideo
	var carried [2]bool
	muxed := false
	d.tracks = slices.DeleteFunc(d.tracks, func(t *track) bool {
		if t.kind == cmaf.Text {
			return false
		}
		kind, err := isVideo(t.kind == cmaf.Video), t.unfit()
		if err != nil {
			refused[kind] = refuse(d.sel.Title, err.Error())
			return true
		}
		carried[kind], muxed = true, muxed || t.isMuxed()
		return false
	})
	if muxed { // players of DASH cannot replace the audio that lies within the video
		d.tracks = slices.DeleteFunc(d.tracks, func(t *track) bool { return t.kind != cmaf.Text && !t.isMuxed() })
		carried[0] = true
	}
	for kind := range refused {
		if refused[kind] != nil && !carried[kind] {
			return refused[kind]
		}
	}
	rank := func(t *track) int { return slices.Index([]string{cmaf.Video, cmaf.Audio, cmaf.Text}, t.kind) }
	slices.SortStableFunc(d.tracks, func(a, b *track) int { return rank(a) - rank(b) })
	for _, t := range d.tracks {
		if t.kind != cmaf.Text {
			d.ended, d.edge = d.ended && t.Ended, later(d.edge, t.end())
		}
	}
	return nil
}

func isVideo(video bool) int {
	if video {
		return 1
	}
	return 0
}

// unfit returns why DASH cannot carry a track. In a live window the newest media decide.
func (t *track) unfit() (why error) {
	for _, r := range slices.Backward(t.runs) {
		switch first := &r.segments[0]; {
		case r.format != nil:
			return nil
		case r.Gap:
			continue
		case first.Tags != nil && first.Tags.Key != nil:
			why = errors.New("its rendition " + t.Track + " arrived encrypted for HLS")
		default:
			why = errors.New("its rendition " + t.Track + " is MPEG-TS or packed audio, and DASH needs fragmented MP4 (FFmpeg: -hls_segment_type fmp4)")
		}
		if t.Live != nil {
			break
		}
	}
	return why
}

// isMuxed reports whether the newest segments have both video and audio.
func (t *track) isMuxed() bool {
	for _, r := range slices.Backward(t.runs) {
		if r.format != nil {
			return t.kind == cmaf.Video && slices.ContainsFunc(r.format.tracks, func(x cmaf.Track) bool { return x.Kind == cmaf.Audio })
		}
	}
	return false
}

// end returns where the finished segments end.
func (t *track) end() time.Time {
	last := &t.segments[len(t.segments)-1]
	if t.open {
		return last.Date
	}
	return last.End()
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// starts returns the periods that the runs of video and audio begin, without their contents.
func (d *document) starts() (all []*period) {
	type start struct {
		media.Run
		track *track
	}
	var list []start
	for _, t := range d.tracks {
		for _, r := range t.runs {
			r.Video = t.kind == cmaf.Video
			if t.kind != cmaf.Text {
				list = append(list, start{r.Run, t})
			}
		}
	}
	if lead := d.tracks[0]; lead.Runs != nil {
		for _, runs := range lead.Runs.Former() {
			former := new(track)
			for _, r := range runs {
				if r.Timeline >= lead.segments[0].Timeline { // else its date may be of a clock that was set back since
					r.Timed = false // its delay is not known
					r.Date = r.Date.Add(-r.Slew)
					list = append(list, start{r, former})
				}
			}
		}
	}
	slices.SortStableFunc(list, func(a, b start) int { return a.Date.Compare(b.Date) })
next:
	for _, s := range list {
		for _, p := range slices.Backward(all) {
			if s.Date.Sub(p.Date) >= together {
				break
			}
			// The video decides: a player drops its key frame if that lies before the period.
			if p.Gap == s.Gap && !slices.Contains(p.starters, s.track) && (p.Timeline == s.Timeline || s.Date.Sub(p.Date) < overlap) {
				p.starters = append(p.starters, s.track)
				if s.Video && !p.Video {
					p.Run = s.Run
				}
				continue next
			}
		}
		all = append(all, &period{Run: s.Run, starters: []*track{s.track}})
	}
	slices.SortStableFunc(all, func(a, b *period) int { return a.Date.Compare(b.Date) })
	return all
}

// arrange makes the periods. One that lacks all video or all audio is left out, and players skip the hole.
func (d *document) arrange() {
	all := d.starts()
	for i, p := range all {
		if i+1 < len(all) {
			p.end = all[i+1].Date
		}
		d.fill(p)
		if d.isComplete(p) {
			d.periods = append(d.periods, p)
		}
	}
}

// isComplete reports whether players can play a period. The newest one waits for the tracks that are about to reach it,
// since players do not expect a period to get more of them.
func (d *document) isComplete(p *period) bool {
	for _, t := range d.tracks {
		if t.kind != cmaf.Text && !slices.ContainsFunc(p.lists, func(r *representation) bool { return r.kind == t.kind }) {
			return false
		}
		due := !d.ended && p.end.IsZero() && len(d.periods) > 0 && t.end().Before(p.Date.Add(together)) && d.edge.Sub(p.Date) < lagging*t.Target
		if due && !slices.ContainsFunc(p.lists, func(r *representation) bool { return r.track == t }) {
			return false
		}
	}
	return true
}

// fill lists the segments of each track in a period.
func (d *document) fill(p *period) {
	var clocks []*run
	for _, t := range d.tracks {
		if r, segments := p.runOf(t); len(segments) > 0 && (r.format != nil || t.kind == cmaf.Text && segments[0].Init == nil) {
			p.lists = append(p.lists, &representation{track: t, format: r.format, segments: segments, starter: slices.Contains(p.starters, t)})
			clocks = append(clocks, r)
		}
	}
	if len(clocks) == 0 || clocks[0].format == nil {
		return
	}
	// The run that began last has the media time nearest to the start, as dates may drift from media times.
	newest := clocks[0]
	for i, r := range clocks {
		if p.lists[i].kind != cmaf.Text && (r.Date.Sub(p.Date).Abs() < newest.Date.Sub(p.Date).Abs()) {
			newest = r
		}
	}
	offset := newest.At + p.Date.Sub(newest.Date)
	for i, r := range clocks {
		switch x := p.lists[i]; {
		case r.format == nil:
			x.segments = slices.Clone(x.segments)
			for j, s := range x.segments {
				x.segments[j] = d.text.Of(s, p.Date.Add(-offset))
			}
			x.offset, x.format = offset, &format{tracks: x.segments[0].Init.Tracks, lead: &x.segments[0].Init.Tracks[0]}
		case (r.lead() - newest.lead()).Abs() < oneClock: // one offset keeps the tracks in step
			x.offset = offset
		default:
			x.offset = r.At + p.Date.Sub(r.Date)
		}
	}
}

// lead returns by how much the media times of a measured run are ahead of its dates.
func (r *run) lead() time.Duration {
	s := &r.segments[0]
	return media.DurationOf(s.Start, s.Timescale) - time.Duration(s.Date.UnixNano())
}

// runOf returns the run of a track that plays in the period, and its segments that do.
func (p *period) runOf(t *track) (r *run, segments []media.Segment) {
	by := p.Date.Add(together)
	if !p.end.IsZero() {
		by = p.Date.Add(min(together, p.end.Sub(p.Date)/2))
	}
	i := sort.Search(len(t.runs), func(i int) bool { return !t.runs[i].Date.Before(by) }) - 1
	if i >= 0 {
		r, segments = t.runs[i], p.within(t.runs[i].segments)
	}
	if len(segments) == 0 && t.kind == cmaf.Text && i+1 < len(t.runs) { // subtitles begin no period
		r, segments = t.runs[i+1], p.within(t.runs[i+1].segments)
	}
	return r, segments
}

// within returns those of consecutive segments that reach into the period.
func (p *period) within(list []media.Segment) []media.Segment {
	from := sort.Search(len(list), func(i int) bool { return list[i].End().Sub(p.Date) > overlap })
	list = list[from:]
	if !p.end.IsZero() {
		list = list[:sort.Search(len(list), func(i int) bool { return p.end.Sub(list[i].Date) <= overlap })]
	}
	return list
}

// duration returns for how long the period has video or audio, but no longer than until the next begins.
func (p *period) duration() (d time.Duration) {
	for _, r := range p.lists {
		if last := &r.segments[len(r.segments)-1]; r.kind != cmaf.Text {
			d = max(d, media.DurationOf(last.Start+last.Ticks, last.Timescale)-r.offset)
		}
	}
	if whole := millis(p.end).Sub(millis(p.Date)); !p.end.IsZero() && d > whole-overlap {
		return whole
	}
	return max(d.Round(time.Millisecond), time.Millisecond)
}

func millis(t time.Time) time.Time { return t.Round(time.Millisecond).UTC() }
