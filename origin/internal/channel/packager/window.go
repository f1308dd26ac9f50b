package packager

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"reflect"
	"slices"
	"time"

	"weir/internal/media"
	"weir/internal/storage/seglog"
	"weir/internal/transport/web"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/storage/dvr"
	"weir/origin/internal/storage/recording"
	"weir/playlist"
)

const (
	MinWindow  = 6    // segments: HLS authoring 8.11
	MaxWindow  = 2048 // segments listed, however short they are
	maxGaps    = 64   // gaps that stand in for one loss; a longer loss is a discontinuity
	maxSkipped = 512  // numbers that gaps take because the previous process may have used them; beyond, a new window begins
)

// A window holds the segments of a rendition. Those that the playlist lists, and those that left it and can still be
// fetched, are ranges of its log.
type window struct {
	rule       *Rule
	View       *live.Rendition // what viewers' requests read
	log        []*live.Segment // in memory, by number
	from       int             // index in log of the first segment listed
	began      media.Began     // of that segment
	delisted   []delisted
	index      *dvr.Index // of the segments that only the disk has
	inits      []*live.Init
	open       *live.Segment         // follows the log while it is published by parts; nil: none is
	parts      []live.Part           // of open, only ever appended to
	justOpened bool                  // open has had no call of AppendParts yet
	lastTags   *playlist.SegmentTags // of the newest segment
	longest    time.Duration         // of the playlist, so far
	heldUntil  time.Time             // no segment leaves the playlist before
	settled    uint64                // below this number it keeps other segments than the other origin, since a split
	voidUntil  uint64                // below this number the disk may have segments that were taken back
	gone       bool                  // its encoder stopped, or the channel is withdrawn: the playlist is 410
	newWindow  bool                  // the next segment begins a new window, without those before it
	ended      bool
}

// delisted is a segment that left the playlist and can still be fetched.
type delisted struct {
	seg            *live.Segment
	until          time.Time // end of the retention
	availableUntil time.Time // end of its Availability Duration: memory keeps it that long even when short
	partsUntil     time.Time // until when its parts can be fetched, which the index does not know
}

// startWindow empties the window if the next segment is to begin a new one.
func (w *window) startWindow(now time.Time) {
	if w.newWindow {
		w.delist(len(w.log), now)
		w.newWindow, w.gone, w.ended = false, false, false
	}
}

// TargetDuration needs the channel's lock; viewers' requests use [live.Version.TargetDuration].
func (w *window) TargetDuration() time.Duration { return w.rule.targetDuration() }

// pieces returns how many segments a gap of dur needs, and no fewer than least: "the EXTINF duration of each
// Media Segment, when rounded, MUST be less than or equal to the target duration" holds for gaps
// too. 0: more than [maxGaps].
func (w *window) pieces(dur time.Duration, least int) int {
	for n := least; n <= max(maxGaps, least); n++ {
		if dur == 0 || n > 0 && sequence.Seconds(dur/time.Duration(n)) <= w.rule.Target {
			return n
		}
	}
	return 0
}

// initFor returns the EXT-X-MAP for an uploaded init segment: the one with the same bytes if there is
// one, else a new one, for which keep adds the rendition to the upload's holders.
func (w *window) initFor(up *pushed.Upload, keep func(*pushed.Upload)) *live.Init {
	for _, i := range w.inits {
		if i.Upload.Digest == up.Digest {
			return i
		}
	}
	// The name is the same in all renditions and after a restart, so that players need not fetch it again.
	sum := sha256.New()
	pushed.EachView(up.Buffer, func(v []byte) bool { sum.Write(v); return true })
	name := media.InitPrefix + hex.EncodeToString(sum.Sum(nil)[:10]) + ".mp4"
	i := live.NewInit(name, up, nil)
	if up.Buffer.Size() <= seglog.MaxBlob {
		i.Raw, _ = web.ReadAll(context.Background(), up.Buffer, seglog.MaxBlob)
	}
	return w.useInit(i, keep)
}

// useInit adds an init segment to those that the rendition's segments use.
func (w *window) useInit(i *live.Init, keep func(*pushed.Upload)) *live.Init {
	if !slices.Contains(w.inits, i) {
		keep(i.Upload)
		w.inits = append(w.inits[:len(w.inits):len(w.inits)], i) // published versions share the array
	}
	return i
}

// AverageDuration returns the average duration of the newest segments.
func (w *window) AverageDuration() time.Duration {
	var total time.Duration
	log := w.log[max(0, len(w.log)-8):]
	for _, s := range log {
		total += s.Duration
	}
	if len(log) == 0 || total <= 0 {
		return w.TargetDuration()
	}
	return total / time.Duration(len(log))
}

// shortestWindow returns the index in the log of the first segment that has to stay listed.
func (w *window) shortestWindow() (from int) {
	least, total := w.rule.least(), time.Duration(0)
	for from = len(w.log); from > w.from && (total < least || len(w.log)-from < MinWindow) && len(w.log)-from < MaxWindow; from-- {
		total += w.log[from-1].Duration
	}
	return from
}

// delist removes the segments below an index of the log from the playlist. They stay fetchable for the
// retention, and never less than their Availability Duration: "the duration of the segment plus
// the duration of the longest-duration Playlist" (HLSbis 6.2.2), counted here from when they
// leave, which is later than the text requires.
func (w *window) delist(from int, now time.Time) {
	for _, s := range w.log[w.from:from] {
		available := w.longest + s.Duration
		k := delisted{s, now.Add(max(w.rule.retention, available)), s.Listed.Add(available), time.Time{}}
		if len(s.Parts) > 0 {
			// "Partial Segments MUST remain available for at least three target durations after
			// they are removed" (HLSbis 6.2.2), which is before their segment is.
			k.partsUntil = now.Add(4 * w.TargetDuration())
			k.until, k.availableUntil = sequence.Later(k.until, k.partsUntil), sequence.Later(k.availableUntil, k.partsUntil)
		}
		if w.ended || w.gone { // the whole playlist is removed: it counts from now
			k.availableUntil = now.Add(available)
		}
		if w.ended {
			k.until, k.availableUntil = k.until.Add(live.EndedLife), k.availableUntil.Add(live.EndedLife)
		}
		w.delisted = append(w.delisted, k)
	}
	w.from = max(w.from, from)
	w.followRun()
}

// Expire frees the delisted segments that viewers may no longer request, and passes their uploads to drop.
// short: memory is short, so segments go at the end of their Availability Duration, even if the retention is longer.
// Those on disk leave memory at once and move to the index. Listed ones on disk give up only their bytes.
func (r Writer) Expire(now time.Time, short bool, drop func(*pushed.Upload)) {
	r.unload(now, short)
	n := 0
	for _, k := range r.delisted {
		until := k.until
		if short {
			until = k.availableUntil
		}
		if now.Before(k.partsUntil) || now.Before(until) && !(k.seg.Recorded && (k.seg.Upload == nil || k.seg.Disk.Load() != nil)) {
			break
		}
		if r.pub.Recorded {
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
	r.View.Oldest.Store(r.log[n-1].Number + 1)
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
func (w *window) moveToIndex(seg *live.Segment, until time.Time) {
	var body seglog.Ref
	if ref := seg.Disk.Load(); ref != nil {
		body = *ref
	}
	is := seg.Past()
	w.index.Keep(&is, body, seg.Listed, until)
}

// bytes returns how much memory its media take.
func (w *window) bytes() (n int64) {
	for _, s := range w.log {
		if s.Upload.InMemory() {
			n += s.Upload.Cost
		}
	}
	for _, i := range w.inits {
		n += i.Upload.Cost
	}
	return n
}

// sharedTags returns the tags of the previous segment if x equals them, so that memory has them once.
func (w *window) sharedTags(x *playlist.SegmentTags) *playlist.SegmentTags {
	if !reflect.DeepEqual(x, w.lastTags) {
		w.lastTags = x
	}
	return w.lastTags
}

// initName is the name of the newest init segment that a segment uses; "": none does.
func (w *window) initName() string {
	for i := len(w.log) - 1; i >= 0; i-- {
		if w.log[i].Init != nil {
			return w.log[i].Init.Name
		}
	}
	return ""
}

// firstSkipped returns the first of the numbers that were left out before a segment in memory; 0: none were.
func (w *window) firstSkipped(number uint64) (first uint64) {
	if i := w.position(number); i > 0 {
		first = w.log[i-1].Number + 1
	} else if last, ok := w.index.Last(); ok {
		first = last + 1
	} else if w.voidUntil > 0 { // all that it had were taken back
		first = 1
	}
	if first >= number {
		return 0
	}
	return first
}

// BehindLast returns the number behind the last complete segment, in memory or on disk; 0: there is none.
func (w *window) BehindLast() uint64 {
	if n := len(w.log); n > 0 {
		return w.log[n-1].Number + 1
	}
	if last, ok := w.index.Last(); ok {
		return last + 1
	}
	return 0
}

// position returns the index in the log of the first segment at or above a number.
func (w *window) position(number uint64) int {
	i, _ := slices.BinarySearchFunc(w.log, number, func(s *live.Segment, n uint64) int { return cmp.Compare(s.Number, n) })
	return i
}

// windowStart returns the index of the first segment that the playlist lists: none before first, the
// number that it began with before the restart.
func (w *window) windowStart(list []recording.RestoredSegment, first uint64) int {
	least := w.rule.least()
	from := len(list)
	var total time.Duration
	for from > 0 && (total < least || len(list)-from < MinWindow) && len(list)-from < MaxWindow {
		if from < len(list) && list[from-1].Number+1 != list[from].Number {
			break // a new window began there
		}
		if list[from-1].Number < first {
			break
		}
		from--
		total += list[from].Duration
	}
	// Segments that the last version was the first to list stay for one version, as in slide: the process
	// may have been killed before any player loaded it.
	if from == len(list) {
		return from
	}
	last := list[len(list)-1].Listed
	for from > 0 && list[from-1].Number+1 == list[from].Number && list[from-1].Number >= first && list[from-1].Listed == last {
		from--
	}
	return from
}

// listedTarget returns the target duration of r's playlist. It exceeds the channel's only while a window from before
// [targets.reset] is still listed.
func (w *window) listedTarget() int {
	var longest time.Duration
	for _, s := range w.log[w.from:] {
		longest = max(longest, s.Duration)
	}
	return max(w.rule.Target, sequence.Seconds(longest))
}

// UsualDuration returns the second longest of the last four segments' durations. A single long one is an outage of the
// encoder, and says nothing about when its next segment is due.
func (w *window) UsualDuration() time.Duration {
	log := w.log[max(w.from, len(w.log)-4):]
	var longest, second time.Duration
	for _, s := range log {
		longest, second = max(longest, s.Duration), max(second, min(longest, s.Duration))
	}
	if len(log) == 1 {
		second = longest
	}
	return second
}
