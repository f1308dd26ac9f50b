package packager

import (
	"time"

	"weir/internal/web"
	"weir/origin/internal/daterange"
	"weir/origin/internal/sequence"
	"weir/playlist"
)

// DateRanges are the date ranges and ad breaks of a publication.
type DateRanges struct {
	pub      *Publication
	Set      *daterange.Set
	breaks   *daterange.Breaks
	Revision uint64 // counts the changes of set
}

// Add adds an operator's date range, as [daterange.Set.Add] does.
func (d *DateRanges) Add(x playlist.DateRange) (all playlist.DateRange, created bool, err error) {
	d.expire()
	all, created, changed, err := d.Set.Add(x, d.pub.Renditions.listedSince(), time.Now())
	if changed {
		d.publish()
	}
	return all, created, err
}

// Push adds an encoder's date ranges, whose dates are off from the channel's by shift.
func (d *DateRanges) Push(list []playlist.DateRange, shift time.Duration, now time.Time) {
	d.expire()
	changed, ignored := d.Set.Push(list, shift, 2*time.Duration(d.pub.Rule.Target)*time.Second, d.pub.Renditions.listedSince(), now)
	d.logIgnored(ignored)
	if changed {
		d.publish()
	} else {
		d.distribute()
	}
}

// Mark updates the channel's ad breaks from the markers before the newest segments of r.
func (d *DateRanges) Mark(r *Rendition, marks []daterange.Marked, now time.Time) {
	if len(marks) == 0 {
		return
	}
	by := d.breaks.By()
	changed, ignored := d.breaks.Mark(daterange.Marking{
		Rendition: r.Name, Speaks: by == "" || by == r.Name || d.pub.Renditions.Named(by).Gone, Target: r.TargetDuration(), Listed: d.pub.Renditions.listedSince(), Now: now,
	}, marks)
	d.logIgnored(ignored)
	if changed {
		d.publish()
	}
}

// logIgnored counts and logs date ranges of an encoder that are not listed.
func (d *DateRanges) logIgnored(list []error) {
	for _, err := range list {
		reason := web.ReasonOf(err)
		d.pub.Env.Metrics.RangesIgnored.WithLabelValues(d.pub.Name, reason).Inc()
		d.pub.Env.Faults.Of("date range "+reason, d.pub.Name).Warn(d.pub.Log, "date range from the encoder is ignored", "reason", reason, "error", err)
	}
}

// publish publishes the date ranges at once, in a new version of each playlist.
func (d *DateRanges) publish() {
	d.distribute()
	d.pub.Disk.changes.Ranges = true
	for _, r := range d.pub.Renditions {
		if len(r.Log) > r.From && !r.Gone {
			r.publishVersion()
		}
	}
}

// distribute gives the date ranges to the renditions, which list them with the next change of
// their playlists.
func (d *DateRanges) distribute() {
	list := d.Set.List()
	d.Revision++
	d.pub.Env.Metrics.Ranges.WithLabelValues(d.pub.Name).Set(float64(len(list)))
	for _, r := range d.pub.Renditions {
		r.ranges = list
	}
}

// expire removes the date ranges that no rendition lists any more. Their IDs cannot be used
// again.
func (d *DateRanges) expire() {
	if d.Set.Expire(d.pub.Renditions.listedSince()) {
		d.distribute() // each playlist has left them out since its window moved on
		d.pub.Disk.changes.Ranges = true
	}
}

// viewerTags returns the tags of a segment that viewers receive unchanged, with its ad markers where
// the channel is configured so.
func (pub *Publication) viewerTags(s *sequence.Step) *playlist.SegmentTags {
	if pub.Config.AdMarkers == AdDateRanges || len(s.Marks) == 0 {
		return s.Tags
	}
	var x playlist.SegmentTags
	if s.Tags != nil {
		x = *s.Tags
	}
	x.Marks = s.Marks
	return &x
}
