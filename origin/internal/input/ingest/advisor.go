package ingest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/advice"
	"weir/origin/internal/input/pushed"
)

// An Advisor tells the operator what is wrong with an encoder's push.
type Advisor struct {
	c             *Channel
	pub           *packager.Publication
	firstFile     time.Time        // when the first file of a channel that has published nothing was complete; zero: none is
	FailedToStart bool             // it has logged that the channel publishes nothing
	Warnings      []advice.Warning // about the encoder's settings
	examinedAt    time.Time
}

// Review logs why the channel publishes nothing, or what its encoder had better do otherwise.
func (a *Advisor) Review(now time.Time) {
	if !a.c.seq.stopped {
		a.logStartupProblem(now)
		a.examine(now)
	}
}

const (
	ExamineEvery     = 5 * time.Second
	examinedSegments = 20          // newest segments of each rendition that are checked
	minBehind        = time.Minute // by which dates must be behind the clock to be reported
)

// examine updates the channel's encoder warnings and logs those that are new or no longer apply.
func (a *Advisor) examine(now time.Time) {
	if a.pub.Rule().Target == 0 || now.Sub(a.examinedAt) < ExamineEvery {
		return
	}
	first := a.examinedAt.IsZero()
	a.examinedAt = now
	var all []advice.Rendition
	for _, r := range a.c.seq.all() {
		if !r.Status().Gone && len(r.Status().Window) > 0 {
			all = append(all, r.facts(now))
		}
	}
	found := advice.Check(all, a.pub.Rule().Target)
	if first { // the first segment of the audio may still be on its way
		found = slices.DeleteFunc(found, func(w advice.Warning) bool { return w.Code == advice.NoAudio })
	}
	same := func(w advice.Warning) func(advice.Warning) bool {
		return func(x advice.Warning) bool { return x.Code == w.Code && x.Rendition == w.Rendition }
	}
	for _, w := range found {
		if !slices.ContainsFunc(a.Warnings, same(w)) {
			a.pub.Log.Warn("encoder: "+w.Text, "rendition", w.Rendition, "reason", w.Code)
		}
	}
	for _, w := range a.Warnings {
		if !slices.ContainsFunc(found, same(w)) {
			a.pub.Log.Info("encoder: a warning no longer applies", "rendition", w.Rendition, "reason", w.Code)
		}
	}
	a.Warnings = found
	a.pub.Env.Metrics.Warnings.WithLabelValues(a.pub.Name).Set(float64(len(found)))
}

// facts returns what [advice.Check] needs to check the encoder's settings.
func (r *Input) facts(now time.Time) advice.Rendition {
	is := r.Status()
	p := advice.Rendition{
		Name: r.Name, Managed: r.Managed, TS: is.Format == pushed.TS, Packed: is.Format.IsPackedAudio(), AAC: is.Format == pushed.AAC, Tracks: is.Tracks, FrameRate: is.Rate,
		UntimedCaptions: r.untimed, HasKey: is.LastTags.Encrypted(), PartTarget: r.Rule().Part, LongParts: r.longParts,
	}
	if r.Ahead(now) {
		p.Ahead = is.Date.Sub(now)
	}
	if late := is.Last.Sub(is.Date); late > minBehind {
		p.Behind = late
	}
	window := is.Window
	for _, seg := range window[max(0, len(window)-examinedSegments):] {
		u := seg.Upload
		if u == nil {
			continue
		}
		if seg.Init != nil {
			p.TrackDelay = seg.Init.Upload.TrackDelay
		}
		s := advice.Segment{Timeline: seg.Timeline, Date: seg.Date, Slew: seg.Slew, Declared: seg.Duration, Independent: u.Independent, OpenGOP: u.OpenGOP,
			Known: u.Timed && (u.Format == pushed.TS || u.Format == pushed.FMP4)}
		if u.Timed && u.End > u.Start {
			s.Measured = u.End - u.Start
		}
		p.Segments = append(p.Segments, s)
	}
	return p
}

// All uploads of an encoder may succeed and still make no stream: FFmpeg sees no error, and viewers
// get 404. So the origin logs once what is missing.

// endlessUploadAfter is how long the first upload of a channel may take before it cannot be a
// segment any more, whose playlist follows: the longest lasts [sequence.MaxTarget] seconds.
const endlessUploadAfter = 90 * time.Second

// restartClock gives the encoder its time to start anew, after a delay that was not its fault.
func (a *Advisor) restartClock() { a.firstFile = time.Time{} }

// logStartupProblem logs once why a channel publishes nothing.
func (a *Advisor) logStartupProblem(now time.Time) {
	if !a.pub.Status().First.IsZero() || a.FailedToStart || a.c.State() != StateLive || a.pub.View.Withdrawn() {
		return
	}
	if a.firstFile.IsZero() {
		if len(a.pub.Store.ByPath)+a.c.texts.Len() > 0 {
			a.firstFile = now
		} else if now.Sub(a.pub.Status().Since) >= endlessUploadAfter && a.pub.Store.Uploading > 0 {
			a.FailedToStart = true
			a.pub.Log.Warn("channel does not start: the first upload does not end", "age", now.Sub(a.pub.Status().Since).Round(time.Second), "came", "a part of "+slices.Min(slices.Collect(maps.Keys(a.pub.Store.UploadingByPath))),
				"do", "push segments (FFmpeg: -f hls), with a key frame where each is to end (-g, -hls_time)")
		}
		return
	}
	wait := advice.ExplainAfter
	if r := a.pub.Rule(); r.Target > 0 {
		wait = max(wait, 2*time.Duration(r.Target)*time.Second+r.Hold)
	}
	if now.Sub(a.firstFile) < wait {
		return
	}
	a.FailedToStart = true
	a.pub.Env.Metrics.PublishedAt(a.pub.Name, a.pub.Status().Since) // so that the alert on stalled channels sees it
	missing, do := a.startupProblem()
	a.pub.Log.Warn("channel does not start: nothing that its encoder pushed can be published", "age", now.Sub(a.firstFile).Round(time.Second),
		"came", a.pushedFiles(), "missing", missing, "do", do)
}

// startupProblem returns what a channel needs before it can publish, and what to do about it.
func (a *Advisor) startupProblem() (missing, do string) {
	listed, init := "", ""
	for _, r := range a.c.seq.all() {
		listed = cmp.Or(r.Reorder.LastListed(), listed)
		if path := a.c.missingInits.Needs(r.Path); path != "" && a.pub.Store.Complete(path) == nil {
			init = path
		}
	}
	switch {
	case len(a.pub.Renditions()) == 0 && len(a.c.streams.manifests)+len(a.c.streams.byKey) > 0:
		return "the init segment, or media that the MPD names", "push both to the paths that the MPD names, the init segment first"
	case len(a.pub.Renditions()) == 0 && a.c.Expected != nil:
		return "the playlist " + a.c.Expected.Paths[0] + ", which the multivariant playlist names", "push the playlist of each rendition too"
	case len(a.pub.Renditions()) == 0:
		return "a playlist that lists the media", "push the playlist to the same channel, under a name that ends in .m3u8"
	case len(a.c.oversized) > 0 && init == "":
		return "the segments that the playlist lists: they were refused as too large", "raise what the responses to the encoder name (ingest.max_upload, max_upload of its publisher, memory of the channel), or cut shorter segments"
	case len(a.pub.Store.ByPath) == 0:
		return "the segments that the playlist lists, as " + listed, "push them to the same channel (FFmpeg: the URL in -hls_segment_filename)"
	case init != "":
		return "the init segment " + init, "start the encoder again: it sends it once, when it begins"
	}
	return "the segments that the playlist lists, as " + listed, "push segments where the playlist says they are (FFmpeg: -hls_segment_filename beside the playlist, or -hls_base_url with the folder)"
}

// pushedFiles names some of the files that were pushed.
func (a *Advisor) pushedFiles() string {
	names := slices.Concat(a.c.texts.Paths(), slices.Sorted(maps.Keys(a.pub.Store.ByPath)))
	if n := len(names); n > 3 {
		return fmt.Sprintf("%s, %s ... %s (%d files)", names[0], names[1], names[n-1], n)
	}
	return strings.Join(names, ", ")
}
