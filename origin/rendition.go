package origin

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"reflect"
	"slices"
	"time"

	"weir/internal/cmaf"
	"weir/internal/seglog"
	"weir/internal/spool"
	"weir/internal/web"
	"weir/origin/internal/daterange"
	"weir/origin/internal/dvr"
	"weir/origin/internal/live"
	"weir/origin/internal/metrics"
	"weir/origin/internal/multivariant"
	"weir/origin/internal/pair"
	"weir/origin/internal/playback"
	"weir/origin/internal/pushed"
	"weir/origin/internal/recording"
	"weir/origin/internal/response"
	"weir/origin/internal/sequence"
	"weir/origin/internal/uploads"
	"weir/playlist"
)

const (
	minWindow  = 6    // segments: HLS authoring 8.11
	maxWindow  = 2048 // segments listed, however short they are
	maxGaps    = 64   // gaps that stand in for one loss; a longer loss is a discontinuity
	maxSkipped = 512  // numbers that gaps take because the previous process may have used them; beyond, a new window begins
)

// A rendition is one append-only log of segments. The window that the playlist lists, and the
// segments that left it and can still be fetched, are ranges of that log. The channel's lock guards
// all fields but the names and what viewers read.
type rendition struct {
	view       *playback.Rendition // what viewers' requests read
	live       *live.Playlist      // likewise
	name, path string              // as viewers see it, and where its playlist is pushed
	mapPath    string              // of the init segment listed last
	in         *sequence.Intake
	rule       *rule
	metrics    *metrics.Set
	gate       *pair.Gate    // between its versions and viewers; nil: the origin is alone
	newest     *live.Version // which viewers may not see yet
	revision   uint64        // counts the changes of its recorded state
	settled    uint64        // below this number it keeps other segments than the other origin, since a split
	voidUntil  uint64        // below this number the disk may have segments that were taken back
	writer     *spool.Writer // of the open segment, while that comes from the other origin
	hadSound   bool          // it has had an audio track, if it is a source's
	language   string        // that its encoder's MPD gives, if it is spliced

	order          int                   // position among the channel's renditions
	log            []*live.Segment       // in memory, by number
	index          *dvr.Index            // of the segments that only the disk has
	fresh          []*live.Segment       // appended, and not yet handed to the recorder
	numbers        recording.Numbers     // reservation of media sequence numbers, where there is a recorder
	open           *live.Segment         // follows the log while it is published by parts; nil: none is
	parts          []live.Part           // of open, only ever appended to
	feed           *feed                 // publishes uploads chunk by chunk; nil: only whole segments are published
	managed        bool                  // weir's own encoder pushes it, so the operator has no FFmpeg options to set
	incremental    incrementalSource     // the newest listed upload that came chunk by chunk
	lastTags       *playlist.SegmentTags // of the newest segment
	chunk          time.Duration         // the longest chunk so far; 0: none came
	stream         *stream               // that it publishes, pushed without playlists; nil: pushed playlists list its segments
	longParts      int                   // parts longer than PART-TARGET
	batches        int                   // calls of mute without their unmute: the last unmute publishes a version
	pending        bool                  // there is something for that version
	skippedNumbers uint64                // numbers that the previous process may have used: gaps will take them
	datesAhead     time.Duration         // by how much such gaps moved dates ahead
	held           []sequence.Step       // wait for a reservation of numbers, or for short segments to be joined with
	joinBy         time.Time             // when the first of them is published even if nothing joins it; zero: it waits for numbers
	requestedUntil uint64                // end of the reservation requested last, and when that was
	requestedAt    time.Time
	restored       bool // from disk, and no media were published since
	outrun         bool // restored, and the previous process may have published more than the disk has
	from           int  // index in log of the first segment listed
	delisted       []delisted
	inits          []*live.Init
	next           uint64        // number of the next segment
	longest        time.Duration // of the playlist, so far
	independent    bool          // a decoder can start with every segment so far
	gone           bool          // its encoder stopped, or the channel is withdrawn: the playlist is 410
	newWindow      bool          // the next segment begins a new window, without those before it
	ended          bool
	final          bool // the playlist pushed last ends the stream for viewers, whatever the channel's rule
	ending         bool // the operator ended it; what waits for numbers is published first
	lastPush       time.Time
	last           time.Time // when a segment with media was published last
	gapCount       uint64

	// Where the timeline stands.
	timeline        uint64        // discontinuity sequence number of the next segment
	placed          bool          // on a timeline
	unproven        bool          // the next segment follows a discontinuity unless it proves to continue
	untimed         bool          // its captions do not say when they are to be shown
	unlistedLoss    time.Duration // estimate of how long the lost segments lasted that no playlist listed
	date            time.Time     // of the next segment
	datedAt         time.Time     // when its dates were last taken from a clock
	expectedStart   time.Duration // media time of the next segment, if nothing is lost
	timed           bool          // expect is known
	format          pushed.Format
	tracks          []cmaf.Track
	parameterSets   []byte                     // the newest parameter sets of a transport stream, with start codes
	rate            float64                    // FRAME-RATE, as it is stated
	candidate       multivariant.RateCandidate // another frame rate that the newest segments have
	bw              multivariant.Bandwidth
	iframeBandwidth multivariant.Bandwidth // of the I-frame playlist

	ranges []daterange.Range  // of the channel
	marks  []daterange.Marked // of ad breaks, before the segments published in this change
	skew   time.Duration      // our dates minus the encoder's
	skewed bool               // skew is known
}

// delisted is a segment that left the playlist and can still be fetched.
type delisted struct {
	seg            *live.Segment
	until          time.Time // end of the retention
	availableUntil time.Time // end of its Availability Duration: memory keeps it that long even when short
	partsUntil     time.Time // until when its parts can be fetched, which are in memory only
}

// rule is how a channel publishes, once its target duration is known. The channel's lock guards it.
// Viewers read what never changes from [playback.Rendition], and the rest from versions of the playlist.
type rule struct {
	epoch     string // begins the names of new segments
	window    time.Duration
	retention time.Duration
	dvr       time.Duration // how long the playlist of an open span grows
	archived  bool          // the disk keeps segments until the bucket has them
	end       bool          // EXT-X-ENDLIST of the encoder ends the rendition
	first     uint64        // media sequence number of the first segment
	versions  uint64        // of all renditions so far

	chosen     time.Time // when the target duration was learned or configured; since then it has only risen
	configured int       // the target duration in the config at that time; 0: none

	target int           // seconds
	hold   time.Duration // how long a listed segment may be missing before it becomes a gap
	block  time.Duration // how long a request may wait for what is not published yet
	part   time.Duration // PART-TARGET; 0: nothing is published by parts, or it is not known yet
}

func newRendition(name, path string, r *rule, g *live.Group, m *metrics.Set) *rendition {
	x := &rendition{name: name, path: path, in: sequence.New(r.hold, 0), rule: r, metrics: m, next: r.first, independent: true, index: dvr.NewIndex()}
	if r.archived {
		x.index.Hold(0)
	}
	x.bw.Target = r.targetDuration()
	x.iframeBandwidth.Target = x.bw.Target
	x.live = live.NewPlaylist(name, g, m.Live, &live.Version{Epoch: r.epoch, Target: r.target, Block: r.block, Next: x.next})
	x.newest = x.live.Latest()
	x.view = &playback.Rendition{Name: name, Window: r.window, Retention: r.retention, DVR: r.dvr, Live: x.live, Index: x.index}
	return x
}

// appendSegment appends a segment to the log. It sets the number, name, timeline and date, and
// takes over the caller's reference on the upload.
func (r *rendition) appendSegment(seg *live.Segment, now time.Time) {
	seg.Number, seg.Timeline, seg.Date, seg.Listed = r.next, r.timeline, r.date, now
	ext := ".gap"
	if n := len(r.log); n > 0 {
		ext = extOf(r.log[n-1].Name)
	}
	if seg.Upload != nil {
		ext = seg.Upload.Format.Extension(seg.Upload.Path)
		r.last = now
	}
	if seg.Epoch == "" {
		seg.Epoch = r.rule.epoch
	}
	seg.Name = dvr.SegmentName(seg.Epoch, seg.Number, ext)
	if seg.Upload != nil {
		seg.Header = response.MediaHeader(response.ContentType(ext, r.hasPictures()), seg.Name)
	}
	if seg.Upload != nil {
		r.restored, r.gone = false, false
	}
	r.outrun = false
	r.next++
	r.date = r.date.Add(seg.Duration)
	r.expectedStart += seg.Duration
	r.startWindow(now)
	r.log = append(r.log, seg)
	r.fresh = append(r.fresh, seg)
}

// startWindow empties the window if the next segment is to begin a new one.
func (r *rendition) startWindow(now time.Time) {
	if r.newWindow {
		r.delist(len(r.log), now)
		r.newWindow, r.gone, r.ended = false, false, false
	}
}

// targetDuration needs the channel's lock; viewers' requests use [live.Version.TargetDuration].
func (r *rendition) targetDuration() time.Duration { return r.rule.targetDuration() }

func extOf(name string) string {
	for i := len(name) - 1; i >= 0; i-- {
		if name[i] == '.' {
			return name[i:]
		}
	}
	return ""
}

// pieces returns how many segments a gap of dur needs, and no fewer than least: "the EXTINF duration of each
// Media Segment, when rounded, MUST be less than or equal to the target duration" holds for gaps
// too. 0: more than [maxGaps].
func (r *rendition) pieces(dur time.Duration, least int) int {
	for n := least; n <= max(maxGaps, least); n++ {
		if dur == 0 || n > 0 && sequence.Seconds(dur/time.Duration(n)) <= r.rule.target {
			return n
		}
	}
	return 0
}

// gap appends EXT-X-GAP segments for dur: as many as [rendition.pieces] says, and at least one for
// each number in r.fill. It reports false where that would be too many.
func (r *rendition) gap(dur time.Duration, now time.Time) (n int, ok bool) {
	if n = r.pieces(dur, max(1, int(r.skippedNumbers))); n == 0 {
		return 0, false
	}
	r.skippedNumbers = 0
	var init *live.Init
	if len(r.log) > 0 {
		init = r.log[len(r.log)-1].Init
	}
	for i := range time.Duration(n) {
		from, to := dur*i/time.Duration(n), dur*(i+1)/time.Duration(n)
		// In whole microseconds, as they are rendered.
		r.appendSegment(&live.Segment{Duration: to.Truncate(time.Microsecond) - from.Truncate(time.Microsecond), Init: init}, now)
		r.gapCount++
	}
	r.bw.Cut()
	return n, true
}

// initFor returns the EXT-X-MAP for an uploaded init segment: the one with the same bytes if there is
// one, else a new one, for which keep adds the rendition to the upload's holders.
func (r *rendition) initFor(up *pushed.Upload, keep func(*pushed.Upload)) *live.Init {
	for _, i := range r.inits {
		if i.Upload.Digest == up.Digest {
			return i
		}
	}
	// The name is the same in all renditions and after a restart, so that players need not fetch it again.
	sum := sha256.New()
	pushed.EachView(up.Buffer, func(v []byte) bool { sum.Write(v); return true })
	name := dvr.InitPrefix + hex.EncodeToString(sum.Sum(nil)[:10]) + ".mp4"
	i := live.NewInit(name, up, nil)
	if up.Buffer.Size() <= seglog.MaxBlob {
		i.Raw, _ = web.ReadAll(context.Background(), up.Buffer, seglog.MaxBlob)
	}
	return r.useInit(i, keep)
}

// useInit adds an init segment to those that the rendition's segments use.
func (r *rendition) useInit(i *live.Init, keep func(*pushed.Upload)) *live.Init {
	if !slices.Contains(r.inits, i) {
		keep(i.Upload)
		r.inits = append(r.inits[:len(r.inits):len(r.inits)], i) // published versions share the array
	}
	return i
}

// averageDuration returns the average duration of the newest segments.
func (r *rendition) averageDuration() time.Duration {
	var total time.Duration
	log := r.log[max(0, len(r.log)-8):]
	for _, s := range log {
		total += s.Duration
	}
	if len(log) == 0 || total <= 0 {
		return r.targetDuration()
	}
	return total / time.Duration(len(log))
}

// least is the shortest duration that a playlist may list: "The server MUST NOT remove a Media
// Segment from a Playlist file without an EXT-X-ENDLIST tag if that would produce a Playlist whose
// duration is less than three times the target duration" (HLSbis 6.2.2). An eighth of a target
// duration less than the window is enough, so that all renditions begin with the same segment: audio
// segments end up to a frame off the video's, and hls.js 1.7.4 leaves out parts of audio that begins
// earlier.
func (r *rule) least() time.Duration {
	target := r.targetDuration()
	return max(r.window-target/8, 3*target)
}

// shortestWindow returns the index in the log of the first segment that has to stay listed.
func (r *rendition) shortestWindow() (from int) {
	least, total := r.rule.least(), time.Duration(0)
	for from = len(r.log); from > r.from && (total < least || len(r.log)-from < minWindow) && len(r.log)-from < maxWindow; from-- {
		total += r.log[from-1].Duration
	}
	return from
}

// slide removes as many segments from the front of the window as it may.
func (r *rendition) slide(now time.Time) {
	from := r.shortestWindow()
	// Segments that no version has listed yet stay for one version: more than a window of them is
	// published at once when all have waited for a lost one.
	for from > r.from && r.log[from-1].Number >= r.newest.Next {
		from--
	}
	var total time.Duration
	for _, s := range r.log[r.from:] {
		total += s.Duration
	}
	r.longest = max(r.longest, total)
	r.delist(from, now)
}

// delist removes the segments below an index of the log from the playlist. They stay fetchable for the
// retention, and never less than their Availability Duration: "the duration of the segment plus
// the duration of the longest-duration Playlist" (HLSbis 6.2.2), counted here from when they
// leave, which is later than the text asks.
func (r *rendition) delist(from int, now time.Time) {
	for _, s := range r.log[r.from:from] {
		available := r.longest + s.Duration
		k := delisted{s, now.Add(max(r.rule.retention, available)), s.Listed.Add(available), time.Time{}}
		if len(s.Parts) > 0 {
			// "Partial Segments MUST remain available for at least three target durations after
			// they are removed" (HLSbis 6.2.2), which is before their segment is.
			k.partsUntil = now.Add(4 * r.targetDuration())
			k.until, k.availableUntil = sequence.Later(k.until, k.partsUntil), sequence.Later(k.availableUntil, k.partsUntil)
		}
		if r.ended || r.gone { // the whole playlist is removed: it counts from now
			k.availableUntil = now.Add(available)
		}
		if r.ended {
			k.until, k.availableUntil = k.until.Add(live.EndedLife), k.availableUntil.Add(live.EndedLife)
		}
		r.delisted = append(r.delisted, k)
	}
	r.from = max(r.from, from)
}

// release frees the delisted segments that viewers may no longer request. short: memory is short, so
// segments go at the end of their Availability Duration, even if the retention is longer. recorded:
// the channel has a log on disk, so those on disk leave memory at once and move to the index.
func (r *rendition) release(now time.Time, short, recorded bool, drop func(*pushed.Upload)) {
	n := 0
	for _, k := range r.delisted {
		until := k.until
		if short {
			until = k.availableUntil
		}
		if now.Before(k.partsUntil) || now.Before(until) && !(k.seg.Recorded && (k.seg.Upload == nil || k.seg.Disk.Load() != nil)) {
			break
		}
		if recorded {
			r.moveToIndex(k.seg, k.until)
		}
		if k.seg.Upload != nil {
			drop(k.seg.Upload)
		}
		n++
	}
	if n == 0 {
		return
	}
	r.delisted = r.delisted[n:]
	r.view.Oldest.Store(r.log[n-1].Number + 1)
	r.log = r.log[n:]
	r.from -= n
	used := map[*live.Init]bool{}
	for _, s := range r.log {
		used[s.Init] = true
	}
	inits := r.inits[:0:0]
	for i, s := range r.inits {
		if used[s] || i == len(r.inits)-1 { // the next segment will use the newest
			inits = append(inits, s)
		} else {
			drop(s.Upload)
		}
	}
	r.inits = inits
}

// moveToIndex adds a segment that leaves memory to the index of those that only the disk has.
func (r *rendition) moveToIndex(seg *live.Segment, until time.Time) {
	var body seglog.Ref
	if ref := seg.Disk.Load(); ref != nil {
		body = *ref
	}
	is := seg.Past()
	r.index.Keep(&is, body, seg.Listed, until)
}

// discardHeld drops the segments that wait to be published.
func (r *rendition) discardHeld(store *uploads.Store) {
	for i := range r.held {
		r.held[i].EachUpload(store.Release)
	}
	r.held, r.joinBy = nil, time.Time{}
}

// publish moves the window on and publishes it as one version of the playlist.
func (r *rendition) publish(now time.Time) {
	r.slide(now)
	r.publishVersion()
}

// beginBatch delays new versions of the playlist until unmute publishes one for all changes since: a blocked
// playlist request must not be answered with half of them.
func (r *rendition) beginBatch() { r.batches++ }

func (r *rendition) endBatch() {
	if r.batches--; r.batches == 0 && r.pending {
		r.publishVersion()
	}
}

// publishVersion publishes the present state as a version of the playlist, or leaves that to unmute.
func (r *rendition) publishVersion() {
	if r.pending = r.batches > 0; r.pending {
		return
	}
	s := &live.Version{
		Log: r.log[:len(r.log):len(r.log)], Window: r.log[r.from:len(r.log):len(r.log)],
		Open: r.open, Parts: r.parts[:len(r.parts):len(r.parts)], PartTarget: r.rule.part, Epoch: r.rule.epoch,
		Inits: r.inits, Target: r.listedTarget(), Block: r.rule.block, Next: r.next, Edge: r.date, Independent: r.independent, Ended: r.ended, Gone: r.gone, Over: r.ended || r.gone && r.newWindow, Outrun: r.outrun, Ranges: r.ranges,
	}
	r.newest = s
	r.rule.versions++
	if r.gate == nil {
		r.live.Publish(s)
	} else {
		r.gate.Show(func() { r.live.Publish(s) })
	}
}

// drained reports whether the encoder ended its playlist and all segments it listed are published.
func (r *rendition) drained() bool { return r.in.Drained() && len(r.held) == 0 }

// bytes returns how much memory its media take.
func (r *rendition) bytes() (n int64) {
	for _, s := range r.log {
		if s.Upload != nil {
			n += s.Upload.Cost
		}
	}
	for _, i := range r.inits {
		n += i.Upload.Cost
	}
	return n
}

// sharedTags returns the tags of the previous segment if x equals them, so that memory has them once.
func (r *rendition) sharedTags(x *playlist.SegmentTags) *playlist.SegmentTags {
	if !reflect.DeepEqual(x, r.lastTags) {
		r.lastTags = x
	}
	return r.lastTags
}

// leadingKeyFrame returns the key frame that a segment begins with, for the I-frame playlist: players show it
// while a viewer drags the time bar. Length is 0 where the segment begins with another frame: its
// first key frame does not show what there is at the segment's date.
func leadingKeyFrame(u *pushed.Upload) cmaf.KeyFrame {
	if len(u.KeyFrames) == 0 || !u.Timed {
		return cmaf.KeyFrame{}
	}
	k := u.KeyFrames[0]
	if pushed.TimeDifference(k.At, u.Start, u.Format == pushed.TS).Abs() > pushed.Continuity {
		return cmaf.KeyFrame{}
	}
	return k
}

// measure adds a segment to the measured bit rates, and its key frame to those of the I-frame playlist.
func (r *rendition) measure(size, keyFrame int64, dur time.Duration, now time.Time) {
	r.bw.Add(size, dur, now)
	if keyFrame > 0 {
		r.iframeBandwidth.Add(keyFrame, dur, now)
	} else {
		r.iframeBandwidth.Cut()
	}
}

// updateFrameRate updates FRAME-RATE by that of a segment; 0: it is not known.
func (r *rendition) updateFrameRate(rate float64) { r.rate = r.candidate.Update(r.rate, rate) }

// languageTag returns the language that the encoder's MPD gives; "": none.
func (r *rendition) languageTag() string {
	if r.stream != nil && r.stream.rep != nil {
		return r.stream.rep.Language
	}
	return r.language
}
