package packager

import (
	"path"
	"slices"
	"time"

	"weir/internal/cmaf"
	"weir/origin/internal/live"
	"weir/origin/internal/preamble"
	"weir/origin/internal/recording"
)

// A Disk is what a publication knows of its log on disk. It does no I/O: it collects changes for the recorder, and
// receives what that has written and deleted.
type Disk struct {
	pub       *Publication
	Recorded  bool // false: memory only
	changes   Changes
	preambles preamble.Channel

	restored        bool              // the publication comes from the disk
	logIncomplete   bool              // and part of its log is missing
	firstUnused     map[string]uint64 // first unused number of each rendition of which all else is lost, by name
	lastDeletedFile uint64            // number of the newest log file whose segments were deleted
}

// Changes are what has happened to a publication under one hold of the channel's lock.
type Changes struct {
	Channel    bool              // [Publication.Snapshot] has changed
	Ranges     bool              // its date ranges have
	Renditions []RenditionChange // in order; none unless it is recorded
}

// A RenditionChange has the arguments of [recording.Recorder.Put].
type RenditionChange struct {
	Segments []recording.Segment
	State    recording.RenditionState
	Urgent   bool
}

// TakeChanges returns the changes since the last call. They are valid until the next change.
func (pub *Publication) TakeChanges() Changes {
	all := pub.Disk.changes
	pub.Disk.changes = Changes{Renditions: all.Renditions[:0]}
	return all
}

// Touch notes that the state of the channel has changed, for the recorder and the other origin.
func (pub *Publication) Touch() {
	pub.Mirror.Revision++
	pub.Disk.changes.Channel = true
}

// record collects for the recorder the segments published in this change, and the rendition's state with a reservation of
// its next media sequence numbers. need: how many of these are needed at once.
func (r Writer) record(need int, now time.Time) {
	if r.Revision++; !r.Pub.Disk.Recorded {
		r.Unrecorded = nil
		return
	}
	list := make([]recording.Segment, 0, len(r.Unrecorded))
	for _, seg := range r.Unrecorded {
		x := r.recordedSegment(seg)
		if x.State.Lag = r.Pub.Env.Clock.Lag(seg.Listed); r.Pub.Mirror.Gate != nil {
			x.State.Skips = r.firstSkipped(seg.Number)
		}
		list = append(list, x)
	}
	r.Unrecorded = nil
	// The next process has to know each rendition by its first reservation, and whether it has ended.
	urgent := need > 0 || r.Numbers.Durable.Wait == 0 || r.Ended || r.Gone
	need = max(0, need-int(r.SkippedNumbers)) // which it includes
	r.Pub.Disk.put(list, r.Snapshot(recording.Reserve(r.Next+r.SkippedNumbers, need, r.AverageDuration(), now)), urgent)
}

func (d *Disk) put(segments []recording.Segment, s recording.RenditionState, urgent bool) {
	d.changes.Renditions = append(d.changes.Renditions, RenditionChange{segments, s, urgent})
}

// KeepPreamble has what an encoder pushes only once recorded, and shared with the other origin.
func (d *Disk) KeepPreamble(encoder string, p preamble.Preamble) {
	d.preambles = d.pub.Env.Preambles.Put(d.pub.Name, encoder, p)
	d.pub.Touch()
}

// BeginWrite notes the reservations that the recorder starts to write.
func (d *Disk) BeginWrite(reserved []recording.Reserved) {
	for _, x := range reserved {
		d.pub.Renditions.Named(x.Rendition).Numbers.BeginWrite(x.Reservation)
	}
}

// EndWrite notes where segments are on disk, and which reservations are.
func (d *Disk) EndWrite(segments []recording.Written, reserved []recording.Reserved) {
	for _, x := range segments {
		r := d.pub.Renditions.Named(x.Rendition)
		onDisk := !x.Media.IsZero() && x.Media.File > d.lastDeletedFile // its file may have been removed already, to make room
		if seg := r.segmentInMemory(x.Number); seg != nil && seg.Epoch == x.Epoch {
			if seg.Recorded = true; onDisk {
				seg.Disk.Store(&x.Media)
			}
		} else if onDisk {
			r.Index.SetBody(x.Number, x.Epoch, x.Media)
		}
	}
	for _, x := range reserved {
		d.pub.Renditions.Named(x.Rendition).Numbers.EndWrite(x.Reservation)
	}
}

// Expire is [recording.Publisher.Expire].
func (d *Disk) Expire(now time.Time) (needed, available uint64) {
	lower := func(least *uint64, file uint64) {
		if file != 0 && (*least == 0 || file < *least) {
			*least = file
		}
	}
	for _, r := range d.pub.Renditions {
		if d.pub.State() == StateRemoved {
			r.Index.Unhold()
		}
		r.Index.Expire(now, d.depth(), d.lastDeletedFile)
		lower(&needed, r.Index.OldestFile())
		lower(&available, r.Index.OldestAvailable(now, r.Rule.retention, r.longest))
		for _, s := range r.Log { // all of them: segments written again after a failure are in files out of order
			if ref := s.Disk.Load(); ref != nil {
				lower(&needed, ref.File)
			}
		}
	}
	return needed, available
}

// Forget is [recording.Publisher.Forget].
func (d *Disk) Forget(file uint64) {
	d.lastDeletedFile = max(d.lastDeletedFile, file)
	for _, r := range d.pub.Renditions {
		for _, s := range r.Log {
			if ref := s.Disk.Load(); ref != nil && ref.File <= file {
				s.Disk.Store(nil)
			}
		}
		r.Index.Expire(time.Now(), d.depth(), d.lastDeletedFile)
	}
}

// depth is how far back the channel's DVR goes. A removed channel has none.
func (d *Disk) depth() time.Duration {
	if d.pub.State() == StateRemoved {
		return 0
	}
	return d.pub.Config.DVR
}

// Seal completes the open segments, ends publishing, and records that no higher media sequence numbers were
// used: the next process continues right behind them.
func (d *Disk) Seal(now time.Time) {
	pub := d.pub
	for _, r := range pub.Renditions {
		if pub.Mirror.Gate != nil && r.Open != nil {
			r.SkippedNumbers++ // the other origin completes it
			continue
		}
		pub.Writer(r).Close(now)
	}
	pub.Sealed = true
	for _, r := range pub.Renditions {
		x := r.Snapshot(recording.LastReservation(r.Next+r.SkippedNumbers, r.AverageDuration(), now))
		x.Clean = true
		d.put(nil, x, false)
	}
}

// Snapshot returns what all renditions have in common, as it is recorded and sent to the other origin.
func (pub *Publication) Snapshot() recording.ChannelState {
	s := recording.ChannelState{
		Epoch: pub.Epoch, First: secondsSince2025(pub.Since), Since: pub.Since, Opened: pub.Lines.Opened,
		CueDelay: pub.cues.Delay, CueKnown: pub.cues.Known,
		Timeline: pub.Lines.Latest.Number, At: pub.Lines.Latest.At, Timed: pub.Lines.Latest.Timed, Date: pub.Lines.Latest.Date,
	}
	if pub.Rule != nil {
		s.Target, s.TargetChosen, s.TargetConfigured, s.Part = pub.Rule.Target, pub.Rule.Chosen, pub.Rule.configured, pub.Rule.Part
	}
	if s.StateAt, s.Withdrawn = pub.StateAt, pub.View.Withdrawn(); pub.State() != StateLive {
		s.State = pub.State().String()
	}
	if x := pub.Expected; x != nil {
		s.Expected = &recording.Expected{Paths: x.Paths, Media: x.Renditions, Captions: x.Captions, Variants: x.Variants}
	}
	if at := pub.Mirror.HoleAt.Load(); at != nil {
		s.HoleAt = *at
	}
	if s.Tenure = pub.Tenure(); s.Tenure != nil && pub.Rule != nil {
		s.First = pub.Rule.first
	}
	s.Preambles = pub.Disk.preambles
	return s
}

// Snapshot returns the rendition's state as it is recorded, with a reservation.
func (r *Rendition) Snapshot(numbers recording.Reservation) recording.RenditionState {
	s := recording.RenditionState{
		Order: r.Order, Path: r.Path, Name: r.Name, From: r.ListedFrom(), Reservation: numbers,
		Tracks: recordedTracks(r.Tracks), Sets: r.parameterSets, Map: r.MapPath, Init: r.initName(), Rate: r.Rate, Solo: r.independent,
		Gaps: r.GapCount, Longest: r.longest, Gone: r.Gone, Ended: r.Ended, Stem: r.stem,
	}
	if next := r.BehindLast(); next < r.voidUntil {
		s.Void = max(1, next)
	}
	if r.Rule.archived {
		s.Archived = min(r.Index.Held(), r.Next)
	}
	s.Peak, s.Average = r.Bw.Stated()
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
func (r *Rendition) recordedSegment(seg *live.Segment) recording.Segment {
	x := recording.Segment{Rendition: r.Name, Number: seg.Number, Date: seg.Date, Duration: seg.Duration, Published: seg.Listed, State: recording.SegmentState{
		Timeline: seg.Timeline, Epoch: seg.Epoch, Ext: path.Ext(seg.Name), Start: seg.Start, Timed: seg.Timed, Format: uint8(r.Format), Listed: seg.Listed.UnixMilli(), Tags: seg.Tags,
	}}
	if seg.Init != nil && len(seg.Init.Raw) > 0 {
		x.InitName, x.Init = seg.Init.Name, seg.Init.Raw
	}
	if seg.Upload != nil && seg.Upload.Buffer.TryRef() {
		x.Media = seg.Upload.Buffer
	}
	return x
}
