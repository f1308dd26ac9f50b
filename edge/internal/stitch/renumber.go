package stitch

import (
	"time"

	"weir/playlist"
)

// An origin that changes its encoder cuts a segment short and repeats some media, so in a split its numbers
// and dates get ahead of the other's. An edge that loses it does not wait until the other has caught up. It
// lists the other's segments under higher numbers, and asks for versions by the origin's.
//
// Each rendition has its own offset: players must not match renditions by these numbers (HLSbis 6.3.2).
// Rendition reports keep the origin's numbers, since the edge may not know the other renditions' offsets, and
// a report that is too low is answered at once.

// renumbered returns up with by added to its media sequence numbers.
func (up upstream) renumbered(by int64) upstream {
	if by == 0 || int64(up.MediaSequence)+by < 0 {
		return up
	}
	m := *up.Media
	m.MediaSequence += uint64(by)
	up.Media, up.offset, up.added = &m, up.offset+by, up.added+by
	return up
}

// align returns up with the numbers under which its segments are shown. If upstream is an edge whose offset has
// changed, either it has changed origins, or it is another edge than before: the names tell which.
func (r *shown) align(up upstream) upstream {
	same, other := up.renumbered(r.offset-up.offset), up.renumbered(r.added)
	if same.offset != other.offset && r.lastInCommon(other) > r.lastInCommon(same) {
		return other
	}
	return same
}

// lastInCommon returns the highest number that has the same name in both; 0 if there is none.
func (r *shown) lastInCommon(up upstream) uint64 {
	ours := number(r.list)
	for n := min(ours.last(), up.last()); n > 0 && ours.at(n) != nil && up.at(n) != nil; n-- {
		if nameOf(ours.at(n)) == nameOf(up.at(n)) {
			return n
		}
	}
	return 0
}

// nameOf returns the URI of a segment, or the one that an open segment would get from the origin of its first part.
func nameOf(s *playlist.Segment) string {
	if s.URI == "" {
		return segmentOf(s.Parts[0].URI)
	}
	return s.URI
}

// otherMedia reports whether upstream ends with media that neither lag behind those shown nor continue them.
func (s *seam) otherMedia() bool {
	n := min(s.ours.last(), s.up.last())
	return !sameStart(s.ours.at(n), s.up.at(n)) && !s.twins(n)
}

// resume chooses the segment of upstream's other media that follows what was shown, and renumbers upstream if
// that number is taken. It reports false if there is none yet.
//
// It prefers a segment that needs neither another number nor another date. Viewers do not wait for that one,
// though: they get the segment that was being encoded when their last media came, as after a change of encoder.
// With parts it skips one that was complete by then, and the [resumption] of another rendition overrules all this.
func (s *seam) resume(now time.Time) (from uint64, ok bool) {
	unlisted, next := s.firstUnlisted(), s.ours.last()+1
	from = s.firstUnseen(max(unlisted, next+uint64(s.up.offset)), next+uint64(s.up.offset))
	current, due := s.whereChannelStood(now, unlisted)
	switch {
	case !s.others.resumed.at.IsZero():
		from = s.nearest(s.others.resumed.date, unlisted)
	case s.isStale():
		from = current
	case due && from >= s.up.Next():
		from = min(from, current)
	case s.up.PartTarget > 0 && current > from && s.up.at(current) != nil:
		// Viewers have seen all of it: a failover in the split has put upstream's dates ahead, by less than a segment.
		for from++; s.up.at(from).Gap; {
			from++
		}
	}
	if s.up.at(from) == nil {
		return 0, false
	}
	by := max(int64(next)-int64(from), -s.up.offset)
	s.up = s.up.renumbered(by)
	return from + uint64(by), true
}

// firstUnlisted returns upstream's number after the last segment that was shown under any number, and after
// its first one.
func (s *seam) firstUnlisted() uint64 {
	names := map[string]bool{}
	for n := s.ours.First(); s.ours.at(n) != nil; n++ {
		names[nameOf(s.ours.at(n))] = true
	}
	n := s.up.last()
	for n > s.up.First() && !names[nameOf(s.up.at(n))] {
		n--
	}
	return n + 1
}

// whereChannelStood is [seam.current] for the time when the channel's last media came. It returns no gap, and no
// number below least.
func (s *seam) whereChannelStood(now time.Time, least uint64) (n uint64, known bool) {
	n, known = s.current(now.Sub(s.was.grew) - s.others.ahead)
	for n = max(n, least); s.up.at(n) != nil && s.up.at(n).Gap; {
		n++
	}
	return n, known
}

// current returns upstream's segment that was being encoded so long ago. Without parts that is the
// newest one, once upstream has been seen to complete it or the next segment is due.
func (s *seam) current(ago time.Duration) (n uint64, known bool) {
	n = s.up.last()
	if s.up.PartTarget == 0 {
		return n, s.was.await != nil && int64(n)-s.up.added >= s.was.await.MSN || ago >= s.was.target()
	}
	// Upstream has up to a part more than it lists, and viewers see less than a segment twice.
	ago -= s.up.PartTarget
	if ago <= 0 {
		return s.up.Next(), true
	}
	for ; n > s.up.First(); n-- {
		ago -= length(s.up.at(n))
		if ago <= 0 {
			break
		}
	}
	return n, true
}

const (
	// maxDrift is by how much a date may be earlier than the end of the segment before, without a
	// discontinuity: less than a frame.
	maxDrift = 30 * time.Millisecond
	// maxLead bounds by how much dates are raised. A greater difference is one of clocks, and would take
	// hours to give back.
	maxLead = time.Minute
)

// redate raises the dates of the segments from index i on, where they would go back too far. Each gives back
// as much as it may, so that the edge returns to the origin's dates, on which all renditions agree.
func redate(all []playlist.Segment, i int) {
	for ; i < len(all); i++ {
		prev, s := &all[i-1], &all[i]
		back := min(maxDrift, prev.Duration/50)
		if s.Discontinuity {
			back = maxRepeat - filler
		}
		least := prev.ProgramDateTime.Add(prev.Duration - back).Round(time.Millisecond)
		if by := least.Sub(s.ProgramDateTime); by > 0 && by <= maxLead {
			s.ProgramDateTime = least
		}
	}
}

// An UpstreamRequest is sent upstream in place of a blocking request.
type UpstreamRequest struct {
	playlist.Directives
	Early      bool // it is for an earlier version
	Renumbered bool // upstream's numbers may be others, so that its response may be an earlier version
}

// Translate returns what upstream is asked for the version of a playlist that d blocks for.
func (s *Stitcher) Translate(path string, d playlist.Directives) UpstreamRequest {
	r := s.shownOf(path)
	if r == nil {
		return UpstreamRequest{Directives: d}
	}
	if r.await != nil && !Answers(r.list, d) {
		return UpstreamRequest{Directives: *r.await, Early: true}
	}
	d.MSN = max(0, d.MSN-r.added)
	if r.joined {
		d.Skip = "" // a delta update would be of no use
	}
	return UpstreamRequest{Directives: d, Renumbered: r.offset != 0 || r.added != 0}
}

// Excess returns by how much the numbers of another edge, which names its publishing so, are higher than
// those that are shown of a playlist here.
func (s *Stitcher) Excess(path, publishing string) int64 {
	name, _, _ := cutNumber(publishing, shiftMark)
	_, theirs, ok := cutNumber(name, offsetMark)
	if !ok || theirs <= 0 {
		return 0
	}
	if r := s.shownOf(path); r != nil {
		theirs -= r.offset
	}
	return max(0, theirs)
}

// Answers reports whether m has the segment or part that d asks for (HLSbis 6.2.5.2).
func Answers(m *playlist.Media, d playlist.Directives) bool {
	msn, part, _ := m.Last()
	if d.Part < 0 {
		return m.EndList || uint64(d.MSN) < m.Next()
	}
	return m.EndList || uint64(d.MSN) < msn || uint64(d.MSN) == msn && (part < 0 || d.Part <= part)
}
