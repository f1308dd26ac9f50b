package origin

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"weir/internal/cmaf"
	"weir/origin/internal/advice"
	"weir/origin/internal/daterange"
	"weir/origin/internal/dvr"
	"weir/origin/internal/live"
	"weir/origin/internal/multivariant"
	"weir/origin/internal/paths"
	"weir/origin/internal/playback"
	"weir/origin/internal/pushed"
	"weir/origin/internal/sequence"
)

// renditions are those of a channel, in the order in which they were added. The channel's lock guards
// them.
type renditions []*rendition

// named returns the rendition of that name; nil: there is none.
func (all renditions) named(name string) *rendition {
	for _, r := range all {
		if r.name == name {
			return r
		}
	}
	return nil
}

// neededPaths yields the paths of files that a rendition still needs: listed ones that it waits for, and
// its init segment. Some come more than once.
func (all renditions) neededPaths(yield func(path string) bool) {
	for _, r := range all {
		for path := range r.in.Awaited {
			if !yield(path) {
				return
			}
		}
		if !yield(r.mapPath) {
			return
		}
	}
}

// inUse reports whether an upload is the init segment of a running encoder, or a listed segment that
// waits for those before it.
func (all renditions) inUse(u *pushed.Upload) bool {
	for path := range all.neededPaths {
		if path == u.Path {
			return true
		}
	}
	return false
}

// users returns inUse for many uploads: it collects the paths once.
func (all renditions) users() func(*pushed.Upload) bool {
	var paths map[string]bool // nil until the first call
	return func(u *pushed.Upload) bool {
		if paths == nil {
			paths = map[string]bool{}
			for path := range all.neededPaths {
				paths[path] = true
			}
		}
		return paths[u.Path]
	}
}

// needs reports whether a listed segment that is not published yet has the upload as its init segment.
func (all renditions) needs(u *pushed.Upload) bool {
	return slices.ContainsFunc(all, func(r *rendition) bool { return r.in.Needs(u) })
}

// bytes returns how much memory their media take.
func (all renditions) bytes() (n int64) {
	for _, r := range all {
		n += r.bytes()
	}
	return n
}

// latest is when a segment was published last.
func (all renditions) latest() (t time.Time) {
	for _, r := range all {
		t = sequence.Later(t, r.last)
	}
	return t
}

// alive returns how many have segments and are not gone.
func (all renditions) alive() (n int) {
	for _, r := range all {
		if !r.gone && len(r.log) > 0 {
			n++
		}
	}
	return n
}

// until returns when the last of the delisted segments expires; zero: there are none.
func (all renditions) until() (t time.Time) {
	for _, r := range all {
		if n := len(r.delisted); n > 0 && r.delisted[n-1].until.After(t) {
			t = r.delisted[n-1].until
		}
		last, _ := r.index.Last()
		if s, ok := r.index.Find(last); ok {
			t = sequence.Later(t, s.Until)
		}
	}
	return t
}

// stopped reports whether every rendition has ended or is gone.
func (all renditions) stopped() bool {
	return len(all) > 0 && !slices.ContainsFunc(all, func(r *rendition) bool { return !r.ended && !r.gone })
}

// lead returns the rendition that decides where a splice begins: one with pictures, unless they have stalled. See
// [splice.awaitsCompanion] for why.
func (all renditions) lead() (lead *rendition) {
	for _, r := range all {
		delivers := !r.gone && len(r.log) > r.from && all.latest().Sub(r.last) < 2*r.targetDuration()
		if delivers && r.format != pushed.WebVTT && (lead == nil || !lead.hasPictures() && r.hasPictures()) {
			lead = r
		}
	}
	return cmp.Or(lead, all[0])
}

// final reports whether the encoder has declared the end of any rendition final.
func (all renditions) final() bool {
	return slices.ContainsFunc(all, func(r *rendition) bool { return r.final })
}

// listedSince returns the earliest and the latest date at which a playlist begins.
func (all renditions) listedSince() (x daterange.Listed) {
	for _, r := range all {
		if len(r.log) == r.from || r.gone {
			continue
		}
		at := r.log[r.from].Date
		if x.First.IsZero() || at.Before(x.First) {
			x.First = at
		}
		if at.After(x.Latest) {
			x.Latest = at
		}
	}
	return x
}

// timed returns a rendition with media times whose timeline is settled. pending: the origin restarted, and
// others have yet to show whether they continue theirs.
func (all renditions) timed() (lead *rendition, pending bool) {
	for _, x := range all {
		switch {
		case x.gone || x.ended || !x.timed || !x.placed || len(x.log) == 0:
		case x.unproven:
			pending = pending || x.restored
		case lead == nil:
			lead = x
		}
	}
	return lead, pending
}

// indexes returns the indexes of segments that only the disk has.
func (all renditions) indexes() (list []*dvr.Index) {
	for _, r := range all {
		list = append(list, r.index)
	}
	return list
}

// facts describes the renditions that have segments, for the multivariant playlist.
func (all renditions) facts() []multivariant.Rendition {
	list := make([]multivariant.Rendition, 0, len(all))
	for _, r := range all {
		if len(r.log) == 0 {
			continue
		}
		x := multivariant.Rendition{Name: r.name, Path: r.path, Gone: r.gone, Format: r.format, Tracks: r.tracks, FrameRate: r.rate, Independent: r.independent}
		x.Language = r.languageTag()
		x.BitRates.Peak, x.BitRates.Average = r.bw.State()
		if r.newest.Framed() {
			x.IFrames = r.name + "/" + live.IFramesName
			x.IFrameBitRates.Peak, x.IFrameBitRates.Average = r.iframeBandwidth.State()
		}
		list = append(list, x)
	}
	return list
}

// awaitsSplice reports whether the first multivariant playlist of a spliced channel has to wait: for that of the
// source on air, which waits for its renditions, and until viewers can have the playlists that it names.
func (c *channel) awaitsSplice() bool {
	sp := c.switcher.onAir
	return sp != nil && sp.from.in.pub.view.Multivariant() == nil ||
		slices.ContainsFunc(c.pub.renditions, func(r *rendition) bool { return len(r.newest.Window) > 0 && len(r.live.Latest().Window) == 0 })
}

// refreshMulti publishes a new multivariant playlist if its content has changed. The first one waits
// until every expected rendition has media, but no longer than three target durations. Where neither
// the operator nor a pushed multivariant playlist names renditions, it waits up to a second for more.
func (c *channel) refreshMulti(now time.Time) {
	if c.pub.rule == nil || c.pub.renditions.alive() == 0 {
		return
	}
	if c.pub.first.IsZero() {
		c.pub.first = now
	}
	old := c.pub.view.Multivariant()
	if old == nil && c.pub.spliced && c.awaitsSplice() {
		c.multivariantDue = now
		return
	}
	if old == nil && !c.pub.spliced {
		td := time.Duration(c.pub.rule.target) * time.Second
		wait, missing := 3*td, c.missing()
		if len(missing) == 0 {
			wait = 0
			if c.pub.expected == nil && len(c.pub.config.Renditions) == 0 && (len(c.streams.manifests) == 0 || c.pub.listed()) {
				wait = min(td/4, time.Second)
			}
		}
		if c.multivariantDue = c.pub.first.Add(wait); now.Before(c.multivariantDue) {
			return
		}
		if len(missing) > 0 {
			c.log.Warn("multivariant playlist is published without renditions that are expected (channels.*.renditions, or the encoder's own multivariant playlist)",
				"renditions", strings.Join(missing, " "), "took", wait)
		}
	}
	if old != nil && !c.described.outdated(c.pub) {
		return
	}
	all := c.pub.renditions.facts()
	if old != nil && c.described.builtFrom(all, c.pub.expected) {
		return
	}
	c.described.renditions, c.described.announced = all, c.pub.expected
	c.described.times++
	c.pub.renditions.rankUrgency(all)
	m := multivariant.Describe(all, c.pub.expected)
	if old != nil && reflect.DeepEqual(old, m) {
		return
	}
	c.pub.view.Publish(m)
	c.pub.gate.Touch()
}

// described is what the multivariant playlist was built from. refreshMulti compares it when a segment
// has begun or ended, not for each upload, chunk or part, and rebuilds the playlist if it differs.
type described struct {
	renditions []multivariant.Rendition
	announced  *multivariant.Announced
	progress   progress
	times      int // how often the playlist was built
}

// progress changes with each segment that begins or ends, and with each rendition that comes or goes.
type progress struct {
	announced                       *multivariant.Announced
	renditions, alive, filled, open int
	next                            uint64 // sum of the renditions' next numbers
}

// outdated reports whether anything has happened since its last call that may change the multivariant
// playlist.
func (d *described) outdated(pub *publication) bool {
	is := progress{announced: pub.expected, renditions: len(pub.renditions), alive: pub.renditions.alive()}
	for _, r := range pub.renditions {
		is.next += r.next
		if len(r.log) > 0 {
			is.filled++
		}
		if r.open != nil {
			is.open++
		}
	}
	was := d.progress
	d.progress = is
	return is != was
}

// builtFrom reports whether the playlist was built from the same.
func (d *described) builtFrom(all []multivariant.Rendition, announced *multivariant.Announced) bool {
	return d.announced == announced && slices.EqualFunc(d.renditions, all, multivariant.Rendition.Equal)
}

// missing names the expected renditions that have no media: those that the operator configured, or else
// those that the encoder announced, and any whose push has begun.
func (c *channel) missing() (names []string) {
	add := func(name string) {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	// A channel that was withdrawn waits for those of its former renditions that are expected again.
	absent := func(r *rendition) bool { return r == nil || r.gone && r.newWindow }
	for _, r := range c.pub.renditions {
		if len(r.log) == 0 && !absent(r) {
			add(r.name)
		}
	}
	if len(c.pub.config.Renditions) > 0 {
		for _, name := range c.pub.config.Renditions {
			if absent(c.pub.renditions.named(name)) {
				add(name)
			}
		}
		return names
	}
	for _, name := range c.streams.missing() {
		add(name)
	}
	if c.pub.expected != nil {
		for _, p := range c.pub.expected.Paths {
			if absent(c.pub.byPath[p]) {
				add(paths.Rendition(p))
			}
		}
	}
	return names
}

// rankUrgency sets the urgency (RFC 9218) of the renditions' media: video by bit rate, the lowest first.
func (all renditions) rankUrgency(facts []multivariant.Rendition) {
	var video []*multivariant.Rendition
	for i := range facts {
		switch r := &facts[i]; {
		case r.Gone || r.Format == pushed.WebVTT:
		case r.Kind() == cmaf.Audio:
			all.named(r.Name).view.Urgency.Store(playback.UrgentAudio)
		case r.Kind() == cmaf.Video:
			video = append(video, r)
		}
	}
	slices.SortStableFunc(video, func(a, b *multivariant.Rendition) int { return cmp.Compare(b.BitRates.Peak, a.BitRates.Peak) })
	for i := range video {
		all.named(video[len(video)-1-i].Name).view.Urgency.Store(int32(min(playback.UrgentVideo+i, playback.LeastUrgent)))
	}
}

// minDeadAfter is the least that deadAfter returns, however short the segments are: an encoder that
// makes this rendition alone takes as long to restart.
const minDeadAfter = 15 * time.Second

// dropDeadRenditions drops renditions that stopped while others continue. Their playlists become
// 410, on which hls.js and others switch to another rendition at once; with a playlist that no
// longer changes they would wait for ever.
func (pub *publication) dropDeadRenditions(now time.Time) {
	if pub.rule == nil || len(pub.renditions) < 2 {
		return
	}
	if !slices.ContainsFunc(pub.renditions, func(r *rendition) bool { return now.Sub(r.last) <= pub.rule.silence() }) {
		return // all have stopped: their encoder is away, and may come back
	}
	for _, r := range pub.renditions {
		since := sequence.Later(r.last, pub.resumed) // after all were away they come back one by one, and each has the same time for it
		if r.gone && r.newWindow || r.ended || r.last.IsZero() || now.Sub(since) <= r.deadAfter() {
			continue
		}
		// While the others still list segments from before it stopped, a rendition that comes back
		// continues its playlist. Later it begins a new window.
		long := now.Sub(since) > max(r.rule.window, pub.usualWindow)
		if r.gone && !long {
			continue
		}
		if !r.gone {
			pub.log.Warn("rendition is dead: it publishes nothing while others do, and its playlist is 410", "rendition", r.name, "age", now.Sub(r.last))
		}
		r.beginBatch()
		pub.closeFeed(r, now)
		r.gone, r.newWindow = true, long
		r.publishVersion()
		r.endBatch()
		pub.recordRendition(r, 0, now)
	}
}

// deadAfter is how long a rendition may publish nothing, while others do, before it counts as dead.
// If its encoder cuts segments longer than the target duration, it has the time of three of them
// (Patience is two). A lost segment, for which those after it wait, never makes a rendition dead.
func (r *rendition) deadAfter() time.Duration {
	return max(6*r.targetDuration(), 2*r.targetDuration()+r.rule.hold, r.in.Patience*3/2, minDeadAfter)
}

// warnIfSilent logs once that the channel stands still: the encoder cannot report it, and players
// wait.
func (pub *publication) warnIfSilent(now time.Time) {
	if pub.rule == nil || pub.silent || pub.first.IsZero() {
		return
	}
	if slices.ContainsFunc(pub.renditions, func(r *rendition) bool { return r.ended }) {
		return // it has ended
	}
	last := pub.renditions.latest()
	if now.Sub(sequence.Later(last, pub.resumed)) > pub.rule.silence() { // after a restart of the origin the encoder has as long to come back
		if pub.silent = true; pub.hidden {
			return // its health is logged
		}
		pub.log.Warn("channel stands still: its encoder pushes nothing that can be published",
			"age", now.Sub(sequence.Later(last, pub.since)).Round(time.Second), "last_push", now.Sub(pub.lastPush).Round(time.Second))
	}
}

// noteResumed is called when a segment is about to be published. It notes when publishing resumes after
// all renditions were silent.
func (pub *publication) noteResumed(now time.Time) {
	for _, r := range pub.renditions {
		if now.Sub(r.last) <= pub.rule.silence() {
			return
		}
	}
	pub.resumed = now
	if pub.silent {
		pub.silent, pub.ignoredMPDs = false, 0
		if !pub.hidden {
			pub.log.Info("channel publishes again")
		}
	}
}

const (
	examineEvery     = 5 * time.Second
	examinedSegments = 20          // newest segments of each rendition that are checked
	minBehind        = time.Minute // by which dates must be behind the clock to be reported
)

// facts returns what [advice.Check] needs to check the encoder's settings.
func (r *rendition) facts(now time.Time) advice.Rendition {
	p := advice.Rendition{
		Name: r.name, Managed: r.managed, TS: r.format == pushed.TS, Packed: r.format.IsPackedAudio(), AAC: r.format == pushed.AAC, Tracks: r.tracks, FrameRate: r.rate,
		UntimedCaptions: r.untimed, HasKey: r.lastTags.Encrypted(), PartTarget: r.rule.part, LongParts: r.longParts,
	}
	if r.ahead(now) {
		p.Ahead = r.date.Sub(now)
	}
	if late := r.last.Sub(r.date); late > minBehind {
		p.Behind = late
	}
	window := r.log[r.from:]
	for _, seg := range window[max(0, len(window)-examinedSegments):] {
		u := seg.Upload
		if u == nil {
			continue
		}
		if seg.Init != nil {
			p.TrackDelay = seg.Init.Upload.TrackDelay
		}
		s := advice.Segment{Timeline: seg.Timeline, Date: seg.Date, Declared: seg.Duration, Independent: u.Independent, OpenGOP: u.OpenGOP,
			Known: u.Timed && (u.Format == pushed.TS || u.Format == pushed.FMP4)}
		if u.Timed && u.End > u.Start {
			s.Measured = u.End - u.Start
		}
		p.Segments = append(p.Segments, s)
	}
	return p
}

// ladder describes the renditions that publish, so that those of two encoders can be compared.
func (all renditions) ladder() string {
	var list []string
	for _, r := range all {
		if !r.gone && len(r.log) > 0 {
			kind := strings.TrimPrefix(r.format.Extension(""), ".")
			if h := pushed.Height(r.tracks); h > 0 {
				kind = fmt.Sprintf("%dp %s", h, kind)
			}
			list = append(list, r.name+" ("+kind+")")
		}
	}
	slices.Sort(list)
	return strings.Join(list, ", ")
}

// haveSound reports whether any of them has an audio track.
func (all renditions) haveSound() bool {
	return slices.ContainsFunc(all, func(r *rendition) bool { return !r.gone && pushed.HasAudio(r.tracks) })
}

// mostLike returns the rendition that players of r can continue with, and whose pictures are nearest in size; nil:
// there is none.
func (all renditions) mostLike(r *rendition) (best *rendition) {
	distance := func(x *rendition) int {
		d := pushed.Height(x.tracks) - pushed.Height(r.tracks)
		return max(d, -d)
	}
	for _, x := range all {
		if !x.gone && len(x.log) > 0 && x.format == r.format && r.format != pushed.WebVTT && slices.Equal(pushed.BareCodecs(x.tracks), pushed.BareCodecs(r.tracks)) && (best == nil || distance(x) < distance(best)) {
			best = x
		}
	}
	return best
}
