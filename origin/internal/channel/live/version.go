package live

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"weir/internal/media"
	"weir/origin/internal/channel/daterange"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
)

// PartsKept is for how many target durations from the end parts are listed. They can be fetched for as long again
// (HLSbis 6.2.2).
const PartsKept = 3

// Bounds of a channel's PART-TARGET. Shorter parts cost more in requests than they win, longer
// ones win nothing over segments.
const (
	MinPartTarget = 100 * time.Millisecond
	MaxPartTarget = 5 * time.Second
)

// maxAhead is how many segments past the last a request may wait for (HLSbis 6.2.5.2).
const maxAhead = 2

// A Version is what a rendition's playlist lists at one time, and which segments can be requested. It
// never changes; the next one takes its place.
type Version struct {
	Log    []*Segment // that are in memory, by number
	Window []*Segment // the end of Log, which is listed
	// Open is the segment after the last, with the number Next, of which only these Parts are
	// published yet. Its upload still grows, behind the last part. nil: there is none, and the
	// next part, if any, will be the first of segment Next.
	Open  *Segment
	Parts []Part
	// PartTarget is PART-TARGET, and above 0 once the channel is published by parts, in all
	// its renditions; then it never changes.
	PartTarget  time.Duration
	Epoch       string // of the names of segments that have not begun; responses name it as the publishing
	Inits       []*Init
	Target      int           // seconds
	Block       time.Duration // how long a request may wait for what comes
	Depth       time.Duration // of a full window
	BitRate     int64         // the peak that is stated; 0: none is yet
	Next        uint64
	Independent bool      // every segment so far can be decoded without those before it
	Edge        time.Time // where the last segment ends
	Ended       bool
	Gone        bool        // its encoder is: the playlist is 410
	Over        bool        // what is published next, if anything, is another stream
	Outrun      bool        // the process before this one may have published more
	ShownAt     time.Time   // when viewers get it although it is Outrun; zero: never
	Began       media.Began // of the first segment listed
	Before      *Before     // nil: MPDs list nothing of a former origin
	made        time.Time
	slip        slip
	revision    uint64              // see Revision
	Ranges      []daterange.Range   // that are listed; to Publish: all of the channel
	removed     []daterange.Removed // that were listed until lately
	lives       lives
	listings    media.Memo
}

// Find returns the segment of that name.
func (s *Version) Find(number uint64, name string) *Segment {
	if i, ok := s.search(number); ok && s.Log[i].Name == name {
		return s.Log[i]
	}
	return nil
}

// search returns where a number is in Log, or would be.
func (s *Version) search(number uint64) (int, bool) {
	return slices.BinarySearchFunc(s.Log, number, func(seg *Segment, n uint64) int { return cmp.Compare(seg.Number, n) })
}

// Revision counts the versions up to this one that replaced segments of the version before, or took them back.
func (s *Version) Revision() uint64 { return s.revision }

// continues reports whether s has the segments that was has, but for the oldest.
func (s *Version) continues(was *Version) bool {
	first := s.Next
	if len(s.Log) > 0 {
		first = s.Log[0].Number
	}
	i, _ := was.search(first)
	kept := was.Log[i:]
	return len(kept) <= len(s.Log) && slices.Equal(kept, s.Log[:len(kept)])
}

// Len returns how many segments are in memory; it is for [dvr.Media].
func (s *Version) Len() int { return len(s.Log) }

// At returns a segment as playlists over the past list it; it is for [dvr.Media].
func (s *Version) At(i int) media.Segment { return s.Log[i].Past() }

// Framed reports whether a segment is listed that begins with a key frame.
func (s *Version) Framed() bool {
	for _, seg := range s.Window {
		if seg.Framed() {
			return true
		}
	}
	return false
}

// TargetDuration returns EXT-X-TARGETDURATION.
func (s *Version) TargetDuration() time.Duration { return time.Duration(s.Target) * time.Second }

// lastListed is the last segment listed; nil: none is.
func (s *Version) lastListed() *Segment {
	if len(s.Window) == 0 {
		return nil
	}
	return s.Window[len(s.Window)-1]
}

// end is the number behind the last segment listed. Next is more where the window is about to begin
// anew, at a number that no process before this one can have used.
func (s *Version) end() uint64 {
	if last := s.lastListed(); last != nil {
		return last.Number + 1
	}
	return s.Next
}

// LastInit is the init segment of the last segment listed; nil: it has none.
func (s *Version) LastInit() *Init {
	if last := s.lastListed(); last != nil {
		return last.Init
	}
	return nil
}

// parted is the index in the window of the first segment whose parts are listed: "A server
// [...] SHOULD remove [...] Partial Segments that are greater than three target durations from
// the end of the playlist" (HLSbis 6.2.2). So they go in order, those of a segment at once, when
// its first one is as far as that.
func (s *Version) parted() int {
	behind, i := Total(s.Parts), len(s.Window)
	for i > 0 && behind+s.Window[i-1].Duration <= PartsKept*s.TargetDuration() {
		i--
		behind += s.Window[i].Duration
	}
	return i
}

// Hint returns which part comes next; ok: parts are listed and go on, as far as is known. "A
// Media Playlist containing an EXT-X-PART tag and no EXT-X-ENDLIST tag MUST contain an
// EXT-X-PRELOAD-HINT tag with TYPE=PART": appendix B.1.
//
// The last part of a segment is published a moment before its encoder says that it was the
// last. A segment that is as long as those before it, in as many parts, is taken for whole: else all
// requests that wait for that part would be followed by others for one that never comes. One that went
// on after it was taken for whole is not again.
func (s *Version) Hint() (msn uint64, i int, ok bool) {
	switch {
	case s.PartTarget <= 0 || s.Ended || s.Gone || len(s.Window) == 0:
		return 0, 0, false
	case s.Open == nil:
		return s.Next, 0, s.listsParts()
	}
	lasts, usual := Total(s.Parts), s.usual()
	if n := len(s.Parts); n > 0 && lasts >= usual && lasts-s.Parts[n-1].Duration < usual && n >= s.usualParts() {
		return s.Next + 1, 0, true
	}
	return s.Next, len(s.Parts), true
}

// listsParts reports whether parts of whole segments are listed.
func (s *Version) listsParts() bool {
	for i := s.parted(); i < len(s.Window); i++ {
		if len(s.Window[i].Parts) > 0 {
			return true
		}
	}
	return false
}

// frameOff is how much segments of one encoder differ that are all cut at the same time: by a
// frame, which is 43 ms for audio of 24 kHz.
const frameOff = 50 * time.Millisecond

// usualOf is how many segments tell how much they differ.
const usualOf = 12

// usual is how long the open segment is going to be, as far as can be told: as long as the
// longest of the newest, or less by what a few more differ: audio of 48 kHz has segments
// of 94, 94, 94 and 93 frames. One that was cut short, before a discontinuity, a gap or a fill, tells nothing.
// Less is not let pass: the last part of a segment may be a frame of 40 ms.
func (s *Version) usual() time.Duration {
	most := time.Duration(0)
	for i := s.parted(); i < len(s.Window); i++ {
		next := s.Open
		if i+1 < len(s.Window) {
			next = s.Window[i+1]
		}
		if seg := s.Window[i]; len(seg.Parts) > 0 && (next == nil || next.Timeline == seg.Timeline && (next == s.Open || len(next.Parts) > 0)) {
			most = max(most, seg.Duration)
		}
	}
	if most == 0 {
		return s.TargetDuration()
	}
	least := most
	for _, seg := range s.Window[max(0, len(s.Window)-usualOf):] {
		if len(seg.Parts) > 0 && most-seg.Duration < frameOff {
			least = min(least, seg.Duration)
		}
	}
	return least - time.Millisecond
}

// usualParts is the most parts that one of the newest segments has. Where they end with a part of a
// frame or two, a segment may be as long as the shortest of them and still go on.
func (s *Version) usualParts() (most int) {
	for _, seg := range s.Window[s.parted():] {
		most = max(most, len(seg.Parts))
	}
	return most
}

// NameOf is the name of a segment that is published by parts and not whole yet.
func (s *Version) NameOf(msn uint64) string {
	if s.Open != nil && msn == s.Next {
		return s.Open.Name
	}
	return dvr.SegmentName(s.Epoch, msn, pushed.FMP4.Extension(""))
}

// at is where the rendition ends: the last segment, or the one that the last part is of, and
// that part, -1 where it has none.
func (s *Version) at() (msn uint64, part int64) {
	if len(s.Parts) > 0 {
		return s.Next, int64(len(s.Parts)) - 1
	}
	if last := s.lastListed(); last != nil && s.PartTarget > 0 {
		return s.end() - 1, int64(len(last.Parts)) - 1
	}
	return s.end() - 1, -1
}

// lives are the lifetimes of responses with a live playlist (HLSbis appendix B.1).
type lives struct {
	plain   media.Lifetime // of the newest
	steady  media.Lifetime // of the newest without its parts: half a target duration
	version media.Lifetime // of the one that _HLS_msn names: it is never replaced by an older one
}

// blocksForSegments reports whether a request for the next segment can be held until it is there. Segments of
// nine seconds and more come later than players wait, and each request would end with an error.
func (s *Version) blocksForSegments() bool {
	return s.Block >= s.TargetDuration()*5/4
}

func (s *Version) livesOf() lives {
	lifetime := func(d time.Duration) media.Lifetime {
		return response.CacheFor(d, response.WhileRevalidating, response.WhileAway)
	}
	half := lifetime(s.TargetDuration() / 2)
	l := lives{plain: half, steady: half, version: lifetime(6 * s.TargetDuration())}
	if s.PartTarget > 0 {
		// By then there is another part. Players of low latency have no buffer for a stale version.
		l.plain = response.CacheFor(response.Soon, "", response.WhileAway)
	}
	return l
}

// partAsked is the part that d requests; -1: none, or there are none in this channel. Where a
// rendition has none, or none any more, the segment that comes may have.
func (s *Version) partAsked(d media.Position) int {
	if s.PartTarget <= 0 || d.Part < 0 {
		return -1
	}
	// Any two parts together last for 85 % of PART-TARGET, or they were one. So this is beyond the last
	// of any segment, and what requests for more wait for: there are few goals.
	return int(min(d.Part, int64(3*(s.TargetDuration()+time.Second)/s.PartTarget)))
}

// within returns an error (400) where d requests too much: "if _HLS_msn is
// greater than the Media Sequence Number of the last Media Segment [...] plus two, or if
// _HLS_part exceeds the last Partial Segment in the current Playlist by the Advance Part Limit"
// (HLSbis 6.2.5.2). Players do not try again after that; so what could be within is.
func (s *Version) within(d media.Position) error {
	msn := d.Number
	if msn >= s.Next+maxAhead {
		return response.Errorf(http.StatusBadRequest, "too_far_ahead", "_HLS_msn=%d: the last segment is %d", d.Number, s.Next-1)
	}
	if _, _, ok := s.Hint(); !ok || d.Part < 0 || msn+1 < s.Next {
		return nil
	}
	lastMSN, lastPart := s.at()
	ahead := d.Part + 1 // behind a segment of which nobody knows how many parts it will have
	switch {
	case msn < lastMSN:
		return nil // the following part is there
	case msn == lastMSN:
		ahead = d.Part - lastPart
	}
	if limit := s.advanceParts(); ahead > limit {
		return response.Errorf(http.StatusBadRequest, "too_far_ahead", "_HLS_msn=%d&_HLS_part=%d: the last part is %d of segment %d, and at most %d behind it can be waited for",
			d.Number, d.Part, lastPart, lastMSN, limit)
	}
	return nil
}

// advanceParts is the Advance Part Limit in whole parts: "three divided by the Part Target
// Duration if the Part Target Duration is less than one second, or three otherwise".
func (s *Version) advanceParts() int64 {
	if s.PartTarget >= time.Second {
		return 3
	}
	return int64((3*time.Second + s.PartTarget - 1) / s.PartTarget)
}

// partAt returns the part at p and its segment; nil: it is not there.
func (s *Version) partAt(number uint64, p PartID) (*Segment, *Part) {
	seg, parts := s.Open, s.Parts
	if seg == nil || seg.Number != number {
		i, ok := s.search(number)
		if !ok {
			return nil, nil
		}
		seg, parts = s.Log[i], s.Log[i].Parts
	}
	if p.Index >= len(parts) || parts[p.Index].listedUnder(seg.Name) != p.Segment {
		return nil, nil
	}
	return seg, &parts[p.Index]
}

// meets reports whether s ends the wait for g.
func (s *Version) meets(g Goal) bool {
	end := s.end()
	switch {
	case s.isWithheld():
		return false
	case s.Ended || s.Gone, g.orWhole && end > g.MSN:
		return true
	case g.hinted:
		msn, i, ok := s.Hint()
		return !ok || msn != g.MSN || i != g.Part
	case end != g.MSN+1 || g.Part < 0 || len(s.Window) == 0:
		return end > g.MSN || end == g.MSN && g.Part >= 0 && g.Part < len(s.Parts)
	}
	// "If the client requests a Part Index greater than that of the final Partial Segment of
	// the Parent Segment, the Server MUST treat the request as one for Part Index 0 of the
	// following Parent Segment" (HLSbis 6.2.5.2). One that came whole has no final part.
	parts := len(s.Window[len(s.Window)-1].Parts)
	return g.Part < parts || parts == 0 || len(s.Parts) > 0
}
