package mpd

import (
	"slices"
	"strconv"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/internal/protocol/utc"
	"weir/origin/internal/output/slot"
)

// The simple MPD is for GStreamer and FFmpeg, which misread a timeline and a period that does not start at 0. It has one
// period for the channel's newest timeline, and slots in place of segments
// (docs/internals/decisions/output-formats.md).

// ffmpegBack is the minBufferTime. FFmpeg starts as many segments behind the clock as that has seconds.
const ffmpegBack = 2 * time.Second

// A grid places the slots in the period.
type grid struct {
	each  time.Duration
	first int64 // the number of the slot with which the period starts
}

// start returns the date of that slot.
func (g *grid) start() time.Time { return time.Unix(0, 0).Add(time.Duration(g.first) * g.each) }

// depth returns the timeShiftBufferDepth of a channel whose media end at a date. It reaches back no further than to the
// availabilityStartTime. FFmpeg subtracts it from the time since then without a sign, and would take every slot for expired.
func (g *grid) depth(edge time.Time, full time.Duration) time.Duration {
	const rounding = time.Second // FFmpeg counts whole seconds
	age := edge.Sub(g.start()) - g.each - rounding
	// With less than two slots FFmpeg would lose its place for good, since it never reloads the MPD.
	return min(full, max(age.Truncate(time.Second), 2*g.each))
}

// renderSimple returns the text of the simple MPD. It names the newest init segment, for viewers who begin now. The
// others keep theirs, and need the period to keep its id: a timeline brings new parameter sets in its key frames.
func (d *document) renderSimple() []byte {
	p := *d.periods[len(d.periods)-1]
	p.lists = slices.DeleteFunc(slices.Clone(p.lists), func(r *representation) bool { return r.kind == cmaf.Text })
	lead := p.lists[0]

	// The period starts with the first slot after media time 0, since FFmpeg miscounts by the presentationTimeOffset. It
	// is at least half a second after, so that it stays the same slot when the delay of the video changes.
	var zero time.Time
	for _, r := range p.lists {
		zero = later(zero, p.Date.Add(time.Second/2-r.offset))
	}
	g := &grid{each: lead.Target, first: max(0, zero.UnixNano()/int64(lead.Target)) + 1}
	for i, r := range p.lists {
		x := *r
		x.grid, x.offset = g, r.offset+g.start().Sub(p.Date)
		p.lists[i] = &x
	}

	w := newWriter(liveProfile)
	w.attr("type", "dynamic").duration("minBufferTime", ffmpegBack).duration("suggestedPresentationDelay", (delaySegments-1)*g.each)
	if d.ended {
		w.duration("mediaPresentationDuration", max(0, d.edge.Sub(g.start())))
	} else {
		w.duration("minimumUpdatePeriod", g.each)
	}
	// A slot is whole with the segment that reaches its end. FFmpeg reads no time source, so the lead is here.
	w.date("availabilityStartTime", g.start().Add(g.each-d.lead())).date("publishTime", d.published())
	w.duration("timeShiftBufferDepth", g.depth(d.edge, lead.depth())).children()
	w.open("Period").attr("id", strconv.FormatUint(lead.segments[0].Timeline, 10)).duration("start", 0).children()
	d.writeSets(w, &p)
	w.close("Period")
	w.descriptor("UTCTiming", clockScheme, utc.URL(0))
	w.close("MPD")
	return w.b
}

// writeSlots writes a template without a timeline.
func writeSlots(w *writer, r *representation) {
	last := &r.segments[len(r.segments)-1]
	w.open("SegmentTemplate").number("timescale", int64(last.Timescale)).number("duration", media.TicksOf(r.grid.each, last.Timescale))
	w.number("presentationTimeOffset", media.TicksOf(r.offset, last.Timescale)).attr("initialization", literal(r.url(last.Init.Name)))
	w.attr("media", literal(r.url(""))+"/"+slot.Template(last.Timeline, r.grid.each)).number("startNumber", r.grid.first).end()
}
