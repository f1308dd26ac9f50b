package origin

import (
	"path"
	"slices"
	"time"

	"weir/internal/cmaf"
	"weir/origin/internal/live"
	"weir/origin/internal/preamble"
	"weir/origin/internal/recording"
)

// A pubDisk is what a publication knows of its log on disk. It does no I/O: it collects changes for the recorder, and
// receives what that has written and deleted.
type pubDisk struct {
	pub       *publication
	recorded  bool // false: memory only
	changes   changes
	preambles preamble.Channel

	restored        bool              // the publication comes from the disk
	logIncomplete   bool              // and part of its log is missing
	firstUnused     map[string]uint64 // first unused number of each rendition of which all else is lost, by name
	lastDeletedFile uint64            // number of the newest log file whose segments were deleted
}

// changes are what has happened to a publication under one hold of the channel's lock.
type changes struct {
	channel    bool              // [publication.snapshot] has changed
	ranges     bool              // its date ranges have
	renditions []renditionChange // in order; none unless it is recorded
}

// A renditionChange has the arguments of [recording.Recorder.Put].
type renditionChange struct {
	segments []recording.Segment
	state    recording.RenditionState
	urgent   bool
}

// takeChanges returns the changes since the last call. They are valid until the next change.
func (pub *publication) takeChanges() changes {
	all := pub.disk.changes
	pub.disk.changes = changes{renditions: all.renditions[:0]}
	return all
}

// touch notes that the state of the channel has changed, for the recorder and the other origin.
func (pub *publication) touch() {
	pub.mirror.revision++
	pub.disk.changes.channel = true
}

// record collects for the recorder the segments published in this change, and the rendition's state with a reservation of
// its next media sequence numbers. need: how many of these are needed at once.
func (r writer) record(need int, now time.Time) {
	if r.revision++; !r.pub.disk.recorded {
		r.unrecorded = nil
		return
	}
	list := make([]recording.Segment, 0, len(r.unrecorded))
	for _, seg := range r.unrecorded {
		x := r.recordedSegment(seg)
		if x.State.Lag = r.pub.env.clock.Lag(seg.Listed); r.pub.mirror.gate != nil {
			x.State.Skips = r.firstSkipped(seg.Number)
		}
		list = append(list, x)
	}
	r.unrecorded = nil
	// The next process has to know each rendition by its first reservation, and whether it has ended.
	urgent := need > 0 || r.numbers.Durable.Wait == 0 || r.ended || r.gone
	need = max(0, need-int(r.skippedNumbers)) // which it includes
	r.pub.disk.put(list, r.snapshot(recording.Reserve(r.next+r.skippedNumbers, need, r.averageDuration(), now)), urgent)
}

func (d *pubDisk) put(segments []recording.Segment, s recording.RenditionState, urgent bool) {
	d.changes.renditions = append(d.changes.renditions, renditionChange{segments, s, urgent})
}

// keepPreamble has what an encoder pushes only once recorded, and shared with the other origin.
func (d *pubDisk) keepPreamble(encoder string, p preamble.Preamble) {
	d.preambles = d.pub.env.preambles.Put(d.pub.name, encoder, p)
	d.pub.touch()
}

// beginWrite notes the reservations that the recorder starts to write.
func (d *pubDisk) beginWrite(reserved []recording.Reserved) {
	for _, x := range reserved {
		d.pub.renditions.named(x.Rendition).numbers.BeginWrite(x.Reservation)
	}
}

// endWrite notes where segments are on disk, and which reservations are.
func (d *pubDisk) endWrite(segments []recording.Written, reserved []recording.Reserved) {
	for _, x := range segments {
		r := d.pub.renditions.named(x.Rendition)
		onDisk := !x.Media.IsZero() && x.Media.File > d.lastDeletedFile // its file may have been removed already, to make room
		if seg := r.segmentInMemory(x.Number); seg != nil && seg.Epoch == x.Epoch {
			if seg.Recorded = true; onDisk {
				seg.Disk.Store(&x.Media)
			}
		} else if onDisk {
			r.index.SetBody(x.Number, x.Epoch, x.Media)
		}
	}
	for _, x := range reserved {
		d.pub.renditions.named(x.Rendition).numbers.EndWrite(x.Reservation)
	}
}

// expire is [recording.Publisher.Expire].
func (d *pubDisk) expire(now time.Time) (needed, available uint64) {
	lower := func(least *uint64, file uint64) {
		if file != 0 && (*least == 0 || file < *least) {
			*least = file
		}
	}
	for _, r := range d.pub.renditions {
		if d.pub.State() == StateRemoved {
			r.index.Unhold()
		}
		r.index.Expire(now, d.depth(), d.lastDeletedFile)
		lower(&needed, r.index.OldestFile())
		lower(&available, r.index.OldestAvailable(now, r.rule.retention, r.longest))
		for _, s := range r.log { // all of them: segments written again after a failure are in files out of order
			if ref := s.Disk.Load(); ref != nil {
				lower(&needed, ref.File)
			}
		}
	}
	return needed, available
}

// forget is [recording.Publisher.Forget].
func (d *pubDisk) forget(file uint64) {
	d.lastDeletedFile = max(d.lastDeletedFile, file)
	for _, r := range d.pub.renditions {
		for _, s := range r.log {
			if ref := s.Disk.Load(); ref != nil && ref.File <= file {
				s.Disk.Store(nil)
			}
		}
		r.index.Expire(time.Now(), d.depth(), d.lastDeletedFile)
	}
}

// depth is how far back the channel's DVR goes. A removed channel has none.
func (d *pubDisk) depth() time.Duration {
	if d.pub.State() == StateRemoved {
		return 0
	}
	return d.pub.config.DVR
}

// durable reports whether the recorder is done with all segments that begin before end: they are on disk, or
// never will be.
func (d *pubDisk) durable(end time.Time) bool {
	for _, r := range d.pub.renditions {
		for _, s := range r.log {
			if s.Date.Before(end) && !s.Recorded {
				return false
			}
		}
	}
	return true
}

// seal completes the open segments, ends publishing, and records that no higher media sequence numbers were
// used: the next process continues right behind them.
func (d *pubDisk) seal(now time.Time) {
	pub := d.pub
	for _, r := range pub.renditions {
		if pub.mirror.gate != nil && r.open != nil {
			r.skippedNumbers++ // the other origin completes it
			continue
		}
		pub.writer(r).close(now)
	}
	pub.sealed = true
	for _, r := range pub.renditions {
		x := r.snapshot(recording.LastReservation(r.next+r.skippedNumbers, r.averageDuration(), now))
		x.Clean = true
		d.put(nil, x, false)
	}
}

// snapshot returns what all renditions have in common, as it is recorded and sent to the other origin.
func (pub *publication) snapshot() recording.ChannelState {
	s := recording.ChannelState{
		Epoch: pub.epoch, First: secondsSince2025(pub.since), Since: pub.since, Opened: pub.lines.Opened,
		CueDelay: pub.cues.Delay, CueKnown: pub.cues.Known,
		Timeline: pub.lines.Latest.Number, At: pub.lines.Latest.At, Timed: pub.lines.Latest.Timed, Date: pub.lines.Latest.Date,
	}
	if pub.rule != nil {
		s.Target, s.TargetChosen, s.TargetConfigured, s.Part = pub.rule.target, pub.rule.chosen, pub.rule.configured, pub.rule.part
	}
	if s.StateAt, s.Withdrawn = pub.stateAt, pub.view.Withdrawn(); pub.State() != StateLive {
		s.State = pub.State().String()
	}
	if x := pub.expected; x != nil {
		s.Expected = &recording.Expected{Paths: x.Paths, Media: x.Renditions, Captions: x.Captions, Variants: x.Variants}
	}
	if at := pub.mirror.holeAt.Load(); at != nil {
		s.HoleAt = *at
	}
	s.Preambles = pub.disk.preambles
	return s
}

// snapshot returns the rendition's state as it is recorded, with a reservation.
func (r *rendition) snapshot(numbers recording.Reservation) recording.RenditionState {
	s := recording.RenditionState{
		Order: r.order, Path: r.path, Name: r.name, From: r.listedFrom(), Reservation: numbers,
		Tracks: recordedTracks(r.tracks), Sets: r.parameterSets, Map: r.mapPath, Init: r.initName(), Rate: r.rate, Solo: r.independent,
		Gaps: r.gapCount, Longest: r.longest, Gone: r.gone, Ended: r.ended, Stem: r.stem,
	}
	if next := r.behindLast(); next < r.voidUntil {
		s.Void = max(1, next)
	}
	if r.rule.archived {
		s.Archived = min(r.index.Held(), r.next)
	}
	s.Peak, s.Average = r.bw.Stated()
	s.FramePeak, s.FrameAverage = r.iframeBandwidth.Stated()
	return s
}

// maxRecordedConfig is the size of the largest decoder configuration that is recorded. A larger one is not
// compared after a restart.
const maxRecordedConfig = 4 << 10

// recordedTracks returns tracks as they are recorded.
func recordedTracks(tracks []cmaf.Track) []cmaf.Track {
	out := slices.Clone(tracks)
	for i := range out {
		if len(out[i].Config) > maxRecordedConfig {
			out[i].Config = nil
		}
	}
	return out
}

// recordedSegment returns a segment as it is recorded, with a reference on its media.
func (r *rendition) recordedSegment(seg *live.Segment) recording.Segment {
	x := recording.Segment{Rendition: r.name, Number: seg.Number, Date: seg.Date, Duration: seg.Duration, Published: seg.Listed, State: recording.SegmentState{
		Timeline: seg.Timeline, Epoch: seg.Epoch, Ext: path.Ext(seg.Name), Start: seg.Start, Timed: seg.Timed, Format: uint8(r.format), Listed: seg.Listed.UnixMilli(), Tags: seg.Tags,
	}}
	if seg.Init != nil && len(seg.Init.Raw) > 0 {
		x.InitName, x.Init = seg.Init.Name, seg.Init.Raw
	}
	if seg.Upload != nil && seg.Upload.Buffer.TryRef() {
		x.Media = seg.Upload.Buffer
	}
	return x
}
