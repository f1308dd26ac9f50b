package pair

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/origin/internal/channel/live"
	"weir/origin/internal/storage/dvr"
	"weir/playlist"
)

// A Greeting opens a session, in which a leader sends the updates of one channel.
type Greeting struct {
	Depose   bool     `json:"depose,omitempty"`  // the arbiter has decided that the other origin stops leading
	Took     bool     `json:"took,omitempty"`    // as in [Standing]
	Removed  bool     `json:"removed,omitempty"` // the operator has removed the channel
	Foreign  bool     `json:"foreign,omitempty"` // what the follower has under the channel's name is from another installation
	Settings Settings `json:"settings"`

	// The follower adds what it has last heard of the channel, as in [News].
	Leader Standing      `json:"-"`
	Skew   time.Duration `json:"-"`
}

// Settings are the config keys of a channel on which both origins should agree, with their values.
type Settings map[string]string

// Differences says for operators where the peer's differ; "": nowhere.
func (own Settings) Differences(peer Settings) string {
	var list []string
	for _, key := range slices.Sorted(maps.Keys(own)) {
		if theirs, ok := peer[key]; ok && theirs != own[key] {
			list = append(list, fmt.Sprintf("%s is %s here and %s there", key, own[key], theirs))
		}
	}
	return strings.Join(list, ", ")
}

// A Holding is what a follower has of a channel when a session opens.
type Holding struct {
	Session    string                      `json:"session"`
	Settings   Settings                    `json:"settings"`
	Depth      time.Duration               `json:"depth"` // how far into the past it keeps segments
	Batch      int64                       `json:"batch"` // bytes of media that it takes in one update
	Renditions map[string]RenditionHolding `json:"renditions,omitempty"`

	// As in [recording.ChannelState].
	Target       int       `json:"target,omitempty"`
	TargetChosen time.Time `json:"target_chosen,omitzero"`

	// After a split:
	Watched bool                 `json:"watched,omitempty"` // viewers have seen what it published alone
	Idle    time.Duration        `json:"idle,omitempty"`    // since its last media
	Pace    Pace                 `json:"pace,omitzero"`     // zero: it cannot use a [Bridge]
	Ranges  []playlist.DateRange `json:"ranges,omitempty"`  // that its operator added
}

// A RenditionHolding is what a follower has of a rendition.
type RenditionHolding struct {
	Next     uint64    `json:"next"`           // the number behind its last segment; 0: it has none
	Open     bool      `json:"open,omitempty"` // it has parts of that one
	Timeline uint64    `json:"timeline"`
	Ends     time.Time `json:"ends"`
	Segments []Held    `json:"segments"`          // those in memory, from Settled on
	Before   []Held    `json:"before,omitempty"`  // a few before those, from its disk
	Settled  uint64    `json:"settled,omitempty"` // as in [Log]
}

// maxBefore bounds [RenditionHolding.Before]. It covers the case that the leader's window is longer than the follower's.
const maxBefore = 8

// Holding describes the segments of a follower.
func (l Log) Holding() RenditionHolding {
	h := RenditionHolding{Settled: l.Settled}
	for _, s := range l.Memory {
		if s.Number >= l.Settled {
			h.Segments = append(h.Segments, HeldOf(s))
		}
	}
	for back := uint64(maxBefore); back > 0 && len(h.Segments) > 0; back-- {
		if s, ok := l.held(h.Segments[0].Number - back); ok {
			h.Before = append(h.Before, s)
		}
	}
	return h
}

// Behind returns the first number that the follower has not used.
func (h *RenditionHolding) Behind() uint64 {
	if h.Open {
		return h.Next + 1
	}
	return h.Next
}

// Held is a segment that a follower has.
type Held struct {
	Number   uint64        `json:"n"`
	Epoch    string        `json:"e"`
	Timeline uint64        `json:"t"`
	Start    time.Duration `json:"s"`
	Date     int64         `json:"d"`           // Unix time in ms
	Size     int64         `json:"b"`           // 0: it is a gap
	Whole    bool          `json:"w,omitempty"` // it has no parts
	Head     uint32        `json:"h,omitempty"` // checksum of its first bytes, unless it is from the index
}

// HeldOf describes a segment.
func HeldOf(s *live.Segment) Held {
	h := Held{Number: s.Number, Epoch: s.Epoch, Timeline: s.Timeline, Start: s.Start, Date: s.Date.UnixMilli(), Whole: len(s.Parts) == 0}
	if s.Upload != nil {
		h.Size, h.Head = s.Upload.Buffer.Size(), s.Upload.HeadSum()
	}
	return h
}

// sameMedia reports whether two segments have the same size, timeline and date, whatever their names.
func (h Held) sameMedia(other Held) bool {
	apart := time.Duration(h.Date-other.Date) * time.Millisecond
	return h.Size > 0 && h.Size == other.Size && h.Timeline == other.Timeline && apart.Abs() < sameDate
}

// A Log is all segments that an origin has of a rendition: the leader, unless a method says otherwise.
type Log struct {
	Live   *live.Version   // the newest
	Memory []*live.Segment // by number; unlike Live.Log it lacks those whose media were released since
	Index  *dvr.Index      // those before
	Last   time.Time       // when media came last
	// Settled is the number below which the two origins keep different segments, since a split.
	Settled uint64
}

// differs reports whether the leader has another segment under the follower's number, or none yet.
func (l Log) differs(h Held) bool {
	if s := l.inMemory(h.Number); s != nil {
		return s.Epoch != h.Epoch || (s.Upload == nil) != (h.Size == 0)
	}
	if s, ok := l.Index.Find(h.Number); ok { // a gap there may be the fault of the leader's disk
		return s.Epoch != h.Epoch || !s.Gap && h.Size == 0
	}
	return len(l.Memory) == 0 && h.Number >= l.Live.Next || len(l.Memory) > 0 && h.Number >= l.Memory[0].Number
}

// held describes the segment of that number, from memory or from the index.
func (l Log) held(number uint64) (h Held, ok bool) {
	if s := l.inMemory(number); s != nil {
		return HeldOf(s), true
	}
	s, ok := l.Index.Find(number)
	return Held{Number: s.Number, Epoch: s.Epoch, Timeline: s.Timeline, Date: s.Date.UnixMilli(), Size: s.Body.Size}, ok
}

// partedLongAgo reports whether the leader's segment of that number may follow other media on the follower's disk, with
// no discontinuity between them.
func (l Log) partedLongAgo(h *RenditionHolding, number uint64) bool {
	if len(h.Segments) == 0 || !l.differs(h.Segments[0]) || l.Settled+h.Settled > 0 && number >= l.Settled { // a join has marked the seam
		return false
	}
	all := slices.Concat(h.Before, h.Segments)
	i := slices.IndexFunc(all, func(s Held) bool { return s.Number == number })
	if i <= 0 || all[i-1].Number != number-1 {
		return true
	}
	if before, ok := l.held(number - 1); ok && before.Epoch == all[i-1].Epoch {
		return false
	}
	ours, ok := l.held(number)
	return !ok || ours.Timeline == all[i-1].Timeline && !ours.sameMedia(all[i])
}

// keptOverlap is the overlap of dates that a recording keeps. It is far below [MaxOverlap], because the media overlap
// by more: a failover in the split has repeated some.
const keptOverlap = MaxOverlap / 4

// overlapsFrom returns the first of the follower's own segments that end well after the leader's segment of that number
// begins, or else that number. Both origins may have recorded a split, under other dates for the same numbers.
func (l Log) overlapsFrom(h *RenditionHolding, number uint64) uint64 {
	ours, ok := l.held(l.firstMedia(number))
	if !ok || len(h.Segments) == 0 || !l.differs(h.Segments[0]) {
		return number
	}
	all := slices.Concat(h.Before, h.Segments)
	for i := slices.IndexFunc(all, func(s Held) bool { return s.Number == number }); i > 0; i-- {
		theirs, overlap := all[i-1], time.Duration(all[i].Date-ours.Date)*time.Millisecond
		before, _ := l.held(theirs.Number)
		if overlap < keptOverlap || before.Epoch == theirs.Epoch || theirs.Number != number-1 || theirs.Number < max(l.Settled, h.Settled) {
			break
		}
		number--
	}
	return number
}

// belowTimeline reports whether the leader's segment of that number has a lower discontinuity number than timeline. The
// leader has then taken over before it had counted up to the winner of a split.
func (l Log) belowTimeline(number, timeline uint64) bool {
	s := l.inMemory(number)
	if open := l.Live.Open; open != nil && open.Number == number {
		s = open
	}
	return s != nil && s.Timeline < timeline
}

// maxReplaced is how many of a follower's segments may give way to the leader's gaps.
const maxReplaced = 3

// lacks reports whether the leader has gone past a number without media for it.
func (l Log) lacks(number uint64) bool {
	if s := l.inMemory(number); s != nil {
		return s.Upload == nil
	}
	s, ok := l.Index.Find(number)
	return number < l.Live.Next && (!ok || s.Gap)
}

// skipped returns how many of the follower's segments with media the leader lacks. It skips their numbers if it
// starts alone, and the follower is then the only one that has them.
func (l Log) skipped(h *RenditionHolding) (n int) {
	for _, s := range h.Segments {
		if s.Size > 0 && l.lacks(s.Number) {
			n++
		}
	}
	return n
}

// firstMedia returns the number of the first segment with media at or above a number.
func (l Log) firstMedia(number uint64) uint64 {
	for s, ok := l.Index.From(number); ok; s, ok = l.Index.From(s.Number + 1) {
		if !s.Gap {
			return s.Number
		}
	}
	for _, s := range l.Memory[l.position(number):] {
		if s.Upload != nil {
			return s.Number
		}
	}
	return number
}

// diverges returns the first number at which the follower differs from the leader; ok is false if it only lags.
func (l Log) diverges(h *RenditionHolding) (number uint64, ok bool) {
	spared, above := l.skipped(h) > maxReplaced, l.belowTimeline(h.Behind()-1, h.Timeline)
	if w := l.Live.Window; above && len(w) > 0 && l.cannotFollow(h) {
		return l.partedAt(h, min(w[0].Number, l.Settled), spared), true
	}
	for i, s := range h.Segments {
		differs := l.differs(s) || above && l.belowTimeline(s.Number, s.Timeline)
		if s.Number < l.Settled || !differs || spared && l.lacks(s.Number) {
			continue
		}
		// The whole window is replaced if nothing shows where they parted, or if the follower lacks its beginning.
		if w := l.Live.Window; len(w) > 0 && (i == 0 || w[0].Number < h.Segments[0].Number) {
			return min(s.Number, max(w[0].Number, l.Settled, h.Settled)), true
		}
		return s.Number, true
	}
	if len(h.Segments) == 0 && h.Next > l.Live.Next+inFlight && len(l.Live.Window) > 0 {
		return l.Live.Window[0].Number, true
	}
	return 0, false
}

// partedAt returns where the follower's differing segments just before that number begin. With spared, it stops at media
// that the leader lacks.
func (l Log) partedAt(h *RenditionHolding, number uint64, spared bool) uint64 {
	for _, s := range slices.Backward(slices.Concat(h.Before, h.Segments)) {
		if s.Number == number-1 && l.differs(s) && !(spared && l.lacks(s.Number)) {
			number--
		}
	}
	return number
}

// cannotFollow reports whether the follower keeps segments of a split that the leader's next one cannot follow, because
// its discontinuity number is no higher.
func (l Log) cannotFollow(h *RenditionHolding) bool {
	for _, s := range slices.Backward(h.Segments) {
		if s.Number < l.Settled {
			return l.differs(s) && l.belowTimeline(s.Number+1, s.Timeline+1)
		}
	}
	return false
}

// lacksParts returns the first of the follower's segments whose parts the leader may still list and the follower
// lacks, as after a restart: the disk does not keep them. One that has a higher discontinuity number than the leader's
// stays without them, since it would take the leader's number too.
func (l Log) lacksParts(h *RenditionHolding) (number uint64, ok bool) {
	listed := l.Live.Edge.Add(-live.PartsKept * l.Live.TargetDuration())
	for _, theirs := range h.Segments {
		s := l.inMemory(theirs.Number)
		if theirs.Whole && s != nil && len(s.Parts) > 0 && s.Date.Add(s.Duration).After(listed) && !l.differs(theirs) && s.Timeline >= theirs.Timeline {
			return s.Number, true
		}
	}
	return 0, false
}

// sameDate is by how much two dates may differ and players still take them for one: less than a frame.
const sameDate = 15 * time.Millisecond

// continues reports whether the follower's segments, though named otherwise, have the same media under the same
// numbers and dates: one encoder pushed to both origins during a split. If each put it on air by itself, the dates
// can differ.
func (l Log) continues(h *RenditionHolding) bool {
	for i := len(h.Segments) - 1; i >= max(0, len(h.Segments)-1-inFlight); i-- {
		theirs := h.Segments[i]
		if s := l.inMemory(theirs.Number); s != nil {
			ours := HeldOf(s)
			return theirs.sameMedia(ours) && theirs.Head == ours.Head && s.Start == theirs.Start && s.Timeline == h.Timeline // else it has changed encoders since
		}
	}
	return false
}

// partsAtOpen reports whether the follower's open segment is the first that the leader does not have alike: one of
// the two begins a timeline there.
func (l Log) partsAtOpen(h *RenditionHolding) bool {
	n, ours := len(h.Segments), l.inMemory(h.Next)
	if v := l.Live; v.Open != nil && v.Open.Number == h.Next {
		ours = v.Open
	}
	return h.Open && (n > 0 && h.Segments[n-1].Timeline != h.Timeline || ours != nil && ours.Timeline != h.Timeline)
}

// since returns the number of the first segment that was published within depth of the newest.
func (l Log) since(depth time.Duration) uint64 {
	from, _ := l.Index.First()
	last, ok := l.Index.Last()
	if !ok {
		return 0
	}
	newest, _ := l.Index.Find(last)
	if n := len(l.Memory); n > 0 {
		newest.Published = l.Memory[n-1].Listed
	}
	begins := newest.Published.Add(-depth)
	for to := last + 1; from < to; {
		mid := from + (to-from)/2
		if s, _ := l.Index.From(mid); s.Published.Before(begins) {
			from = s.Number + 1
		} else {
			to = mid
		}
	}
	return from
}
