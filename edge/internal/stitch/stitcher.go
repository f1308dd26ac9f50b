// Package stitch keeps a live playlist consistent when the origin behind it changes.
//
// Two origins that cannot reach each other both publish, under the same media sequence numbers but with
// other names, and perhaps other media and discontinuity numbers. hls.js stops for good when a number
// that it has seen changes its URL or its discontinuity number. So a [Stitcher] remembers what the edge
// has listed and goes on listing it. The other origin's segments follow, after one discontinuity unless
// the media continue. If their numbers are taken they get higher ones, by an offset.
//
// From then on the edge's discontinuity numbers may differ from the origin's, by a shift that lasts as
// long as the channel has viewers. The renditions of a channel get the same shift, since players match
// them by these numbers. Edges tell each other shift and offset in the name of the publishing.
//
// Only playlists of weir's origin are stitched: their names are unique. The package does no I/O, does
// not read the clock, and bounds its memory.
//
// Viewers do not wait for lower numbers: the edge renumbers from the segment that was being encoded, and
// translates _HLS_msn. An open segment that cannot go on becomes a gap. Dates go back a second at most,
// then 30 ms a segment. A rendition with fewer discontinuities than the others gets more.
package stitch

import (
	"cmp"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/playlist"
)

const (
	// maxBytes bounds the memory for all playlists. Further ones pass as they are.
	maxBytes = 64 << 20
	// A remembered playlist takes about so many bytes, and so many more for each segment.
	playlistCost, segmentCost = 4 << 10, 320
	// maxSegments bounds a playlist that grows by delta updates, each of which copies the list. The origin's
	// text of so many has more than playlist.MaxBytes.
	maxSegments = 8192
	// remembered is how long a playlist is remembered after upstream last had it. Players outlast an
	// outage of a minute (stale-if-error).
	remembered = 2 * time.Minute
	// A rendition counts as watched for so many target durations, or so long, after upstream last had
	// it. That is also how long it stalls for an origin that is behind.
	watchedTargets = 10
	minWatched     = 30 * time.Second
)

// A Stitcher remembers the newest version that an edge has shown of each live playlist. The zero
// Stitcher is ready, and safe for concurrent use.
type Stitcher struct {
	moving sync.Mutex // renditions move one at a time, so that each finds the [resumption] of the first

	mu       sync.Mutex                   // guards the rest
	channels map[string]map[string]*shown // by channel, and by path of the playlist
	bytes    int
	swept    time.Time
}

// shown is a version as viewers got it. It never changes.
type shown struct {
	list       *playlist.Media      // never a delta update
	textBytes  int                  // of the text that list was parsed from
	publishing string               // as the origin names it
	generation uint64               // of the channel in a fleet
	shift      int64                // of its newest discontinuity number against the origin's
	offset     int64                // of its media sequence numbers against the origin's
	added      int64                // the same against upstream's, which may be an edge
	lead       time.Duration        // of its newest date against upstream's
	joined     bool                 // it has entries that upstream lists otherwise
	await      *playlist.Directives // the next version of an origin that has nothing yet to follow, by its own numbers
	resumed    resumption           // where it went on with this publishing
	leads      bool                 // other renditions of the channel catch up with its shift
	seen       time.Time            // when upstream had it last
	grew       time.Time            // when it got its last segment or part
}

// A Version is a media playlist that upstream has sent.
type Version struct {
	Path       string
	Publishing string // the value of Weir-Publishing
	Generation uint64 // of the channel in a fleet; 0: there is none
	Text       []byte
	FromOrigin bool // and not from another edge
	Now        time.Time
}

// An Outcome is what became of a version.
type Outcome uint8

// The outcomes.
const (
	Unchanged Outcome = iota // viewers get it as it is
	Continued                // it contradicts what was shown, and its media continue that
	Broken                   // it contradicts what was shown, and follows after a discontinuity
	Kept                     // entries or discontinuity numbers from before such a change are still in force
	Held                     // it has nothing yet that can follow: viewers get the version before
	NeedWhole                // it is a delta update, and the whole playlist is needed
)

func (o Outcome) String() string {
	return [...]string{"passed", "continued", "discontinuity", "kept", "held", "refetched"}[o]
}

// A Result is what viewers get for a version.
type Result struct {
	Outcome    Outcome
	List       *playlist.Media     // nil if Passed or NeedWhole; it must not be changed
	Publishing string              // the value of Weir-Publishing for List
	Await      playlist.Directives // Held: the version of upstream that can follow
	Soon       time.Duration       // Held: after so long the same version can follow, which beats waiting for another; 0: no
}

// Stitch returns what viewers get for v, and remembers it as shown.
func (s *Stitcher) Stitch(v Version) Result {
	up, ok := parse(v.Text, v.Publishing)
	if len(v.Text) > playlist.MaxBytes || ok && up.Next()-up.MediaSequence > maxSegments {
		s.Forget(v.Path)
		return Result{}
	}
	if !ok {
		return Result{} // what was shown still holds for the next version
	}
	up.fromOrigin, up.generation = v.FromOrigin, v.Generation
	if s.shownOf(v.Path).moves(up) {
		s.moving.Lock()
		defer s.moving.Unlock()
	}
	for {
		was, others := s.recall(v.Path, up, v.Now)
		now, res := next(was, up, others, v.Now)
		if now == was || s.replace(v.Path, was, now, v.Now) {
			return res
		}
	}
}

// siblings is what the other renditions of a channel say about the shift and the seam for one publishing.
type siblings struct {
	any, leading     bool
	shift, leadShift int64 // the highest of all, and of those that lead

	// These are zero unless the rendition moves.
	resumed resumption    // the newest that it may follow
	ahead   time.Duration // for how long they have gone on without it at the former origin
}

// recall returns what was shown of a playlist, or nil, and the shifts of the channel's other renditions.
func (s *Stitcher) recall(path string, up upstream, now time.Time) (was *shown, others siblings) {
	s.mu.Lock()
	defer s.mu.Unlock()
	renditions := s.channels[Channel(path)]
	was = renditions[path]
	moves := was.moves(up)
	for _, r := range renditions {
		if moves && r.publishing != up.publishing {
			others.ahead = max(others.ahead, was.trails(r))
		}
		if r == was || r.publishing != up.publishing || !r.watched(now) || r.list.IFramesOnly {
			continue
		}
		if moves && r.resumed.at.After(others.resumed.at) && was.mayFollow(r.resumed) {
			others.resumed = r.resumed
		}
		if !others.any || r.shift > others.shift {
			others.any, others.shift = true, r.shift
		}
		if r.leads && (!others.leading || r.shift > others.leadShift) {
			others.leading, others.leadShift = true, r.shift
		}
	}
	return was, others
}

// replace puts now in the place of was, either of which may be nil. It reports false if another version
// has taken that place meanwhile.
func (s *Stitcher) replace(path string, was, now *shown, at time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	channel := Channel(path)
	if s.channels[channel][path] != was {
		return false
	}
	s.remove(path)
	s.sweep(at)
	if now == nil || s.bytes+now.cost(path) > maxBytes {
		return true
	}
	if s.channels == nil {
		s.channels = map[string]map[string]*shown{}
	}
	if s.channels[channel] == nil {
		s.channels[strings.Clone(channel)] = map[string]*shown{}
	}
	s.channels[channel][strings.Clone(path)] = now
	s.bytes += now.cost(path)
	return true
}

// sweep forgets, now and then, the playlists that upstream has not sent for long. The caller holds mu.
func (s *Stitcher) sweep(now time.Time) {
	if now.Sub(s.swept) < remembered/4 {
		return
	}
	s.swept = now
	for _, renditions := range s.channels {
		for path, r := range renditions {
			if now.Sub(r.seen) > remembered {
				s.remove(path)
			}
		}
	}
}

// remove forgets a playlist. The caller holds mu.
func (s *Stitcher) remove(path string) {
	channel := Channel(path)
	r := s.channels[channel][path]
	if r == nil {
		return
	}
	s.bytes -= r.cost(path)
	delete(s.channels[channel], path)
	if len(s.channels[channel]) == 0 {
		delete(s.channels, channel)
	}
}

// Forget forgets what was shown of a playlist: its next version is the first.
func (s *Stitcher) Forget(path string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.remove(path)
}

// Renew notes that upstream still has the version that it sent last.
func (s *Stitcher) Renew(path string, now time.Time) {
	if was := s.shownOf(path); was != nil {
		renewed := *was
		renewed.seen = now
		s.replace(path, was, &renewed, now) // if that fails, a newer version has renewed it
	}
}

func (s *Stitcher) shownOf(path string) *shown {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.channels[Channel(path)][path]
}

// A Pace says how a live playlist grows.
type Pace struct {
	Publishing string        // as the origin names it
	Target     time.Duration // of segments
	Part       time.Duration // 0: there are no parts
	ByParts    bool          // its newest segment has parts
	Grew       time.Time     // when it got its last segment or part
	Renumbered bool          // its numbers are not the origin's
}

// Pace returns the pace of the live playlist at path or, for a file without one of its own, of the
// channel's playlist that grew last. It reports false if no such playlist is remembered.
func (s *Stitcher) Pace(path string) (Pace, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	renditions := s.channels[Channel(path)]
	r := renditions[path]
	if r == nil {
		r = grewLast(renditions)
	}
	if r == nil || r.list.EndList {
		return Pace{}, false
	}
	n := len(r.list.Segments)
	byParts := r.list.Partial != nil || n > 0 && len(r.list.Segments[n-1].Parts) > 0
	return Pace{r.publishing, r.target(), r.list.PartTarget, byParts, r.grew, r.offset != 0}, true
}

// Grew returns when any playlist of the channel that path belongs to last grew; zero: none is remembered.
func (s *Stitcher) Grew(path string) (at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := grewLast(s.channels[Channel(path)]); r != nil {
		at = r.grew
	}
	return at
}

func grewLast(renditions map[string]*shown) (last *shown) {
	for _, r := range renditions {
		if last == nil || r.grew.After(last.grew) {
			last = r
		}
	}
	return last
}

// Compare tells how an origin's version of a playlist stands to what was shown, and remembers nothing.
// Agrees says that the edge can change to that origin unnoticed, ahead that the origin has more.
func (s *Stitcher) Compare(v Version) (agrees, ahead bool) {
	was := s.shownOf(v.Path)
	up, ok := parse(v.Text, v.Publishing)
	if was == nil || !ok {
		return false, false
	}
	up = was.align(up)
	ours, last := number(was.list), was.list.Next()-1
	theirs := up.at(last)
	agrees = up.publishing == was.publishing && theirs != nil && identical(ours.at(last), theirs) && !before(up.Media, was.list) &&
		len(up.Segments) >= len(was.list.Segments) // an origin that has just caught up may list too few
	return agrees, before(was.list, up.Media) && was.mayYield(up)
}

// Below reports whether an origin's version ends before the one that was shown begins.
func (s *Stitcher) Below(v Version) bool {
	was := s.shownOf(v.Path)
	up, ok := parse(v.Text, v.Publishing)
	return was != nil && ok && was.align(up).last() < was.list.First()
}

// A Fit says what it costs viewers if the edge changes to the origin of a version.
type Fit uint8

// The fits, the best first.
const (
	Seamless Fit = iota // viewers notice nothing
	Forked              // they may get a discontinuity, in this rendition or in another
	Unfit               // another publishing that has ended, or has nothing newer
)

// Fit tells how another origin's version fits the channel as it was shown, and remembers nothing.
//
// The name of the publishing alone cannot tell. Each rendition takes a new name only with its next version, and the
// loser of a split names the winner's before it has joined.
func (s *Stitcher) Fit(v Version) Fit {
	was := s.shownOf(v.Path)
	up, ok := parse(v.Text, v.Publishing)
	if was == nil || !ok {
		return Seamless
	}
	at := seam{was: was, ours: number(was.list), up: was.align(up)}
	overlaps := at.up.First() <= at.ours.last() && at.ours.First() <= at.up.last()
	switch {
	case !was.mayYield(up):
		return Unfit
	case up.publishing != was.publishing, s.movedOn(v.Path, was), overlaps && at.otherMedia():
		return Forked
	}
	return Seamless
}

// movedOn reports whether another rendition has grown under another publishing after this one last grew.
func (s *Stitcher) movedOn(path string, was *shown) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.channels[Channel(path)] {
		if r.publishing != was.publishing && r.grew.After(was.grew) {
			return true
		}
	}
	return false
}

// mayYield reports whether up is of the same publishing, or of one that goes on and has later media. The
// numbers of two publishings do not tell that, and the dates of the same media differ a little.
func (r *shown) mayYield(up upstream) bool {
	if up.publishing == r.publishing {
		return true
	}
	ours, theirs := number(r.list).end(), up.end()
	return !up.EndList && (ours.IsZero() || theirs.IsZero() || theirs.Sub(ours)+r.lead > cmp.Or(r.list.PartTarget, r.target())/2)
}

// Channel returns the directory of the channel that a rendition's playlist or segment belongs to.
func Channel(path string) string {
	for range 2 {
		path = path[:max(0, strings.LastIndexByte(path, '/'))]
	}
	return path
}

func (r *shown) target() time.Duration { return time.Duration(r.list.TargetDuration) * time.Second }

func (r *shown) watched(now time.Time) bool {
	return now.Sub(r.seen) <= max(watchedTargets*r.target(), minWatched)
}

func (r *shown) cost(path string) int {
	return playlistCost + 2*len(path) + r.textBytes + segmentCost*len(r.list.Segments)
}

// These marks separate the origin's name of a publishing from the offset and the shift that an edge has added.
const offsetMark, shiftMark = ".n", ".s"

// name returns the value of Weir-Publishing. With offset and shift in it, edges that number
// differently do not compare their positions.
func (r *shown) name() string {
	name := r.publishing
	if r.offset != 0 {
		name += offsetMark + strconv.FormatInt(r.offset, 10)
	}
	if r.shift != 0 {
		name += shiftMark + strconv.FormatInt(r.shift, 10)
	}
	return name
}
