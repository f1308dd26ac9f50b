package origin

import (
	"time"

	"weir/internal/web"
	"weir/origin/internal/daterange"
	"weir/origin/internal/sequence"
	"weir/playlist"
)

// dateRanges are the date ranges and ad breaks of a publication.
type dateRanges struct {
	pub      *publication
	set      *daterange.Set
	breaks   *daterange.Breaks
	revision uint64 // counts the changes of set
}

// add adds an operator's date range, as [daterange.Set.Add] does.
func (d *dateRanges) add(x playlist.DateRange) (all playlist.DateRange, created bool, err error) {
	d.expire()
	all, created, changed, err := d.set.Add(x, d.pub.renditions.listedSince(), time.Now())
	if changed {
		d.publish()
	}
	return all, created, err
}

// push adds an encoder's date ranges, whose dates are off from the channel's by shift.
func (d *dateRanges) push(list []playlist.DateRange, shift time.Duration, now time.Time) {
	d.expire()
	changed, ignored := d.set.Push(list, shift, 2*time.Duration(d.pub.rule.target)*time.Second, d.pub.renditions.listedSince(), now)
	d.logIgnored(ignored)
	if changed {
		d.publish()
	} else {
		d.distribute()
	}
}

// mark updates the channel's ad breaks from the markers before the newest segments of r.
func (d *dateRanges) mark(r *rendition, marks []daterange.Marked, now time.Time) {
	if len(marks) == 0 {
		return
	}
	by := d.breaks.By()
	changed, ignored := d.breaks.Mark(daterange.Marking{
		Rendition: r.name, Speaks: by == "" || by == r.name || d.pub.renditions.named(by).gone, Target: r.targetDuration(), Listed: d.pub.renditions.listedSince(), Now: now,
	}, marks)
	d.logIgnored(ignored)
	if changed {
		d.publish()
	}
}

// replace takes the date ranges of the leader of a pair.
func (d *dateRanges) replace(s daterange.State) {
	d.set.Restore(s)
	d.distribute()
	d.pub.disk.changes.ranges = true
}

// logIgnored counts and logs date ranges of an encoder that are not listed.
func (d *dateRanges) logIgnored(list []error) {
	for _, err := range list {
		reason := web.ReasonOf(err)
		d.pub.env.metrics.RangesIgnored.WithLabelValues(d.pub.name, reason).Inc()
		d.pub.env.faults.Of("date range "+reason, d.pub.name).Warn(d.pub.log, "date range from the encoder is ignored", "reason", reason, "error", err)
	}
}

// publish publishes the date ranges at once, in a new version of each playlist.
func (d *dateRanges) publish() {
	d.distribute()
	d.pub.disk.changes.ranges = true
	for _, r := range d.pub.renditions {
		if len(r.log) > r.from && !r.gone {
			r.publishVersion()
		}
	}
}

// distribute gives the date ranges to the renditions, which list them with the next change of
// their playlists.
func (d *dateRanges) distribute() {
	list := d.set.List()
	d.revision++
	d.pub.env.metrics.Ranges.WithLabelValues(d.pub.name).Set(float64(len(list)))
	for _, r := range d.pub.renditions {
		r.ranges = list
	}
}

// expire removes the date ranges that no rendition lists any more. Their IDs cannot be used
// again.
func (d *dateRanges) expire() {
	if d.set.Expire(d.pub.renditions.listedSince()) {
		d.distribute() // each playlist has left them out since its window moved on
		d.pub.disk.changes.ranges = true
	}
}

// viewerTags returns the tags of a segment that viewers receive unchanged, with its ad markers where
// the channel is configured so.
func (pub *publication) viewerTags(s *sequence.Step) *playlist.SegmentTags {
	if pub.config.AdMarkers == AdDateRanges || len(s.Marks) == 0 {
		return s.Tags
	}
	var x playlist.SegmentTags
	if s.Tags != nil {
		x = *s.Tags
	}
	x.Marks = s.Marks
	return &x
}
