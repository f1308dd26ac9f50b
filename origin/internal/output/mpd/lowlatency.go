package mpd

import (
	"slices"
	"strconv"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/internal/protocol/seam"
)

// A channel of low latency also lists its open segment, which players receive while it grows.

const (
	// lowUpdates is how often players request the MPD, which alone tells them that a segment has opened.
	lowUpdates = 500 * time.Millisecond
	// lowAge is how old their MPD can be, with the second for which an edge keeps it.
	lowAge = time.Second + lowUpdates
	// lowLead is the step in which the players' clock follows the dates. It has to be less than their buffer.
	lowLead = 500 * time.Millisecond
	// guessFrom is how many segments before the open one tell how long it will be.
	guessFrom = 8
	// maxLatency is well above the latency of a viewer who has waited through the longest hole that is filled. Beyond
	// it, or 12 s beyond the target if the MPD states none, dash.js seeks to the live edge by way of the end of its
	// buffer. While it appends a fill, that seek can stay there forever (docs/internals/decisions/output-formats.md).
	maxLatency = 2 * seam.MaxHole
)

// openOf returns the open segment of a listing, if it has media. Its place is that of its first part, which can be read.
func openOf(l *media.Listing) (s media.Segment, ok bool) {
	if l.Live == nil || l.Live.Open == nil || l.Live.Open.Timescale == 0 || len(l.Live.OpenParts) == 0 || l.Ended {
		return s, false
	}
	s = *l.Live.Open
	s.Location, s.Duration = &media.Location{Name: l.Live.OpenParts[0].Name}, l.Target
	return s, true
}

// guess makes the open segment of a measured track as long as the longest before it. The next MPD corrects that. A guess
// that is too long does no harm, but Shaka takes a segment that ends later than it was listed for a further one.
func (t *track) guess() {
	if !t.open {
		return
	}
	n := len(t.segments) - 1
	var longest time.Duration
	for _, s := range t.segments[max(0, n-guessFrom):n] {
		if s.Timescale > 0 {
			longest = max(longest, media.DurationOf(s.Ticks, s.Timescale))
		}
	}
	open := &t.segments[n]
	if longest > 0 {
		open.Duration = longest
	}
	open.Ticks = media.TicksOf(open.Duration, open.Timescale)
}

// timeline returns the segments with the times at which they are listed. At low latency, a run that begins just before its
// period, as audio does, is listed from the period's start. Shaka starts a young channel at the earliest time that is
// listed, and would hang there, since it finds no segment for a time before the period. Without low latency it searches
// with a tolerance.
func (d *document) timeline(r *representation) []media.Segment {
	first := &r.segments[0]
	early := media.TicksOf(r.offset, first.Timescale) - first.Start
	if d.partTarget() == 0 || !r.starter || early <= 0 || early >= first.Ticks {
		return r.segments
	}
	list := slices.Clone(r.segments)
	list[0].Start += early
	list[0].Ticks -= early
	return list
}

// partTarget returns how long parts are at most; 0: the MPD has no low latency.
func (d *document) partTarget() time.Duration {
	if l := d.tracks[0].Live; l != nil && !d.ended {
		return l.PartTarget
	}
	return 0
}

// latency returns how far behind the encoder players can stay: a segment is listed with its first part, and two more
// parts are their buffer.
func (d *document) latency() time.Duration { return lowAge + 3*d.partTarget() }

// writeService states the latency for players that know low latency. The others take suggestedPresentationDelay, which
// is several segments. Players may not slow down to reach the latency, because Shaka adds it to the delay.
func (d *document) writeService(w *writer) {
	if d.partTarget() == 0 {
		return
	}
	w.open("ServiceDescription").number("id", 0).children()
	w.open("Latency").number("target", d.latency().Milliseconds()).number("max", maxLatency.Milliseconds()).end()
	w.open("PlaybackRate").attr("min", "1").attr("max", "1.1").end()
	w.close("ServiceDescription")
}

// writeAvailability adds to a template that its segments can be requested from their first part on. Subtitles do not grow,
// but Shaka uses low latency only if all templates have an offset.
func (d *document) writeAvailability(w *writer, r *representation) {
	part := d.partTarget()
	if part == 0 {
		return
	}
	w.attr("availabilityTimeOffset", strconv.FormatFloat(max(part, d.tracks[0].Target-part).Seconds(), 'f', 3, 64))
	if r.kind != cmaf.Text {
		w.attr("availabilityTimeComplete", "false")
	}
}
