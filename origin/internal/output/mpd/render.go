package mpd

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/internal/protocol/utc"
	"weir/internal/transport/web"
)

const (
	// delaySegments is how many segments players stay behind the live edge: three as in HLS, and one for which an MPD
	// may lie in caches.
	delaySegments = 4
	// minLead is from how far on the dates of a channel count as off the clock.
	minLead = 2 * time.Second

	clockScheme = "urn:mpeg:dash:utc:http-iso:2014"
)

// render returns the text of the MPD.
func (d *document) render() []byte {
	if d.name == Simple {
		return d.renderSimple()
	}
	if d.fitsDVB() {
		if text, lists := d.renderPeriods(true); !lists && len(text) <= dvbBytes {
			return text
		}
	}
	text, _ := d.renderPeriods(false)
	return text
}

// renderPeriods returns an MPD with all periods, and whether it has a SegmentList.
func (d *document) renderPeriods(dvb bool) (text []byte, lists bool) {
	lead := d.tracks[0]
	body, zero, end := &writer{depth: 1, dvb: dvb}, millis(d.periods[0].Date), time.Duration(0)
	if lead.Live != nil {
		zero = time.Unix(0, 0)
	}
	dated := lead.Live != nil || !lead.Span.Start.IsZero() && lead.Span.Open() // else it is finished, and has no holes
	for _, p := range d.periods {
		start := end
		if dated {
			start = millis(p.Date).Sub(zero)
		}
		end = start + p.duration()
		d.writePeriod(body, p, start, dated)
	}
	profiles := liveProfile
	if body.lists {
		profiles = mainProfile
	} else if dvb {
		profiles += "," + dvbProfiles
	}
	w := newWriter(profiles)
	if body.protected {
		w.attr("xmlns:cenc", "urn:mpeg:cenc:2013").attr("xmlns:mspr", "urn:microsoft:playready").attr("xmlns:dashif", "https://dashif.org/CPS")
	}
	usual := lead.usual()
	w.duration("minBufferTime", usual)
	if d.ended {
		// It counts from time 0. If it counted from the first period, Shaka could not start a channel that has ended.
		w.attr("type", "static").duration("mediaPresentationDuration", end)
	} else {
		updates, delay := usual, max(delaySegments*usual, 2*lead.Target)
		if d.partTarget() > 0 {
			updates, delay = lowUpdates, delay+usual // Shaka counts back from the guessed end of the open segment
		}
		w.attr("type", "dynamic").duration("minimumUpdatePeriod", updates).duration("suggestedPresentationDelay", delay)
	}
	if dated {
		w.date("availabilityStartTime", zero).date("publishTime", d.published())
	}
	if !d.ended && lead.Live != nil {
		w.duration("timeShiftBufferDepth", lead.depth()+lead.slack()+d.outage)
	}
	if !d.ended && dvb {
		w.duration("maxSegmentDuration", d.longest())
	}
	w.children()
	d.writeService(w)
	w.b = append(w.b, body.b...)
	if !d.ended {
		w.descriptor("UTCTiming", clockScheme, utc.URL(d.lead()))
	}
	w.close("MPD")
	return w.b, body.lists
}

// depth returns the duration of a live track's full window. DVB forbids timeShiftBufferDepth to change as the window fills.
func (t *track) depth() time.Duration { return max(t.Live.Depth, (delaySegments+2)*t.Target) }

// slack returns what is added to the depth for the time that a slow source has lost. Shaka keeps the clock with which it
// started, and would take even the newest segment for expired. It counts in whole depths, so that it rarely changes.
func (t *track) slack() time.Duration { return t.Live.Lost.Round(t.depth()) }

// coverOutage notes for how long no media have arrived, in whole depths, and returns when that changes; zero: never.
// The time-shift buffer has to reach back to the newest segment. If it does not, dash.js sets its clock back to that
// segment for good, and takes all later ones for unavailable. Rounding leaves players half a depth to load the MPD.
func (d *document) coverOutage(now time.Time) (until time.Time) {
	if d.ended || d.tracks[0].Live == nil || d.name == Simple { // those have no depth, or no timeline
		return time.Time{}
	}
	depth := d.tracks[0].depth()
	r := d.periods[len(d.periods)-1].lists[0]
	arrived := r.segments[len(r.segments)-1].End().Add(-r.datesLead())
	d.outage = max(0, now.Sub(arrived)).Round(depth)
	return arrived.Add(d.outage + depth/2)
}

// usual returns the median duration of the newest segments, in whole seconds.
func (t *track) usual() time.Duration {
	var all []time.Duration
	for _, s := range t.segments[max(0, len(t.segments)-9):] {
		if !s.Gap {
			all = append(all, s.Duration)
		}
	}
	slices.Sort(all)
	if len(all) == 0 {
		return t.Target
	}
	return max(time.Second, all[len(all)/2].Round(time.Second))
}

// lead returns by how much the newest segment's place in the MPD is ahead of the clock at which it arrived. Players take
// the live edge from their clock, so the time source is ahead by as much: an encoder's clock drifts, and its dates may be wrong.
func (d *document) lead() time.Duration {
	p := d.periods[len(d.periods)-1]
	r := p.lists[0]
	last := &r.segments[len(r.segments)-1]
	drift := media.DurationOf(last.Start, last.Timescale) - r.offset - last.Date.Sub(p.Date) // of the media times from the dates
	switch lead := r.datesLead() + d.channelLead + drift; {
	case d.partTarget() > 0:
		return lead.Truncate(lowLead)
	case lead.Abs() >= minLead:
		return lead.Truncate(time.Second)
	}
	return 0
}

// readLead notes by how much the dates of a start-over's channel are ahead of the clock. It has the same live edge.
func (d *document) readLead(ctx context.Context) error {
	if d.ended || d.tracks[0].Live != nil {
		return nil
	}
	l, _, err := d.sel.Whole.List(ctx, d.tracks[0].Track, media.Query{})
	if status := web.StatusOf(err); status == http.StatusNotFound || status == http.StatusGone { // the channel no longer has the track
		return nil
	} else if err == nil && l.Live != nil {
		d.channelLead = l.Live.Lead
	}
	return err
}

// datesLead returns by how much the dates of a live track are ahead of the clock.
func (t *track) datesLead() time.Duration {
	if t.Live == nil {
		return 0
	}
	return t.Live.Lead
}

// published returns the publishTime: the mean of the tracks' ends, which grows with each of them and is the same on every
// origin. Dates that are ahead of the clock will be set back, so they count only as far as minLead.
func (d *document) published() time.Time {
	var ends []time.Time
	for _, t := range d.tracks {
		end := t.end().Add(-max(0, t.datesLead()-minLead))
		if t.Ended || t.open {
			end = end.Add(overlap)
		}
		if t.kind != cmaf.Text {
			ends = append(ends, end)
		}
	}
	last := slices.MaxFunc(ends, time.Time.Compare)
	var behind time.Duration
	for _, end := range ends {
		behind += min(last.Sub(end), lagging*d.tracks[0].Target)
	}
	return last.Add(-behind / time.Duration(len(ends)))
}

func (d *document) writePeriod(w *writer, p *period, start time.Duration, dated bool) {
	w.open("Period").attr("id", strconv.FormatInt(millis(p.Date).UnixMilli(), 10)).duration("start", start)
	// The last of dated periods ends with the MPD. If all had a duration, dash.js would take their sum for the MPD's, and
	// never reach the end.
	if last := p == d.periods[len(d.periods)-1]; !last && (d.ended || !p.end.IsZero()) || d.ended && !dated {
		w.duration("duration", p.duration())
	}
	w.children()
	d.writeEvents(w, p)
	d.writeSets(w, p)
	d.writeThumbnails(w)
	w.close("Period")
}
