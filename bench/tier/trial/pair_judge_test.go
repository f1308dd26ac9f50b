package trial

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/bench"
	"weir/playlist"
)

// A rule is what a pair of origins promises.
type rule string

const (
	oneContentPerURL    rule = "no URL has two contents"
	oneContentPerNumber rule = "no sequence number has two contents, except in a split"
	timeGoesOn          rule = "timestamps never go back without a discontinuity"
	oneDiscontinuity    rule = "each change of encoder or muxer has one discontinuity, and nothing else has"
	noRepeat            rule = "no more than a segment is shown twice"
	noShortEnd          rule = "a backup replaces the short last segment of a stopped encoder"
	rulebook            rule = "playlists keep the rules of HLS"
	neverLess           rule = "a ready origin never has less than the other has shown"
	answers             rule = "the edge and a ready origin deliver playlists, and what they list"
	noStall             rule = "no player stalls for longer than a target duration"
	plays               rule = "no player fails"
	runs                rule = "no process ends by itself"
	recovers            rule = "the site recovers"
	sameAtTheEnd        rule = "both origins have the same playlists at the end"
)

const (
	// peerWait is for how long an origin waits for its peer before it shows a change.
	peerWait = 50 * time.Millisecond
	// slowPeer is by how much a peer may lag that has let this time pass.
	slowPeer = time.Second
	// pageLooksEvery is by how much the page may notice a frame late. It matters where hls.js holds one for exactly a
	// segment, as it can after parts with both audio and video (docs/internals/performance/discontinuities.md).
	pageLooksEvery = 100 * time.Millisecond
)

// judge adds to the findings what the record shows, and returns a line of figures for each judge.
func (r *record) judge() (figures []string) {
	split := r.judgeNumbers()
	return append([]string{r.judgePlaylists(), r.judgeLag(), r.judgeMedia(split)}, r.judgeScreens()...)
}

func (r *record) readers() []reader {
	return slices.SortedFunc(maps.Keys(r.readings), func(a, b reader) int { return cmp.Compare(a.String(), b.String()) })
}

// versions returns the readings that brought a reader something new.
func (r *record) versions(of reader) []reading {
	good := slices.DeleteFunc(slices.Clone(r.readings[of]), func(x reading) bool { return x.err != nil })
	return slices.CompactFunc(good, func(a, b reading) bool { return a.media == b.media })
}

// A segmentKey is a sequence number of a rendition, live or in the DVR.
type segmentKey struct {
	rendition string
	number    uint64
}

var (
	dvrTime      = regexp.MustCompile(`/@[^/]*`)
	numberInName = regexp.MustCompile(`-(\d+)\.\w+$`)
)

func (r reader) at(number uint64) segmentKey {
	return segmentKey{dvrTime.ReplaceAllString(r.path, ""), number}
}

// An entry is a segment of a playlist, whole or open.
type entry struct {
	*playlist.Segment
	number, timeline uint64
	seen             time.Time
}

func entries(x reading) (all []entry) {
	timeline := x.media.DiscontinuitySequence
	add := func(s *playlist.Segment) {
		if s.Discontinuity {
			timeline++
		}
		all = append(all, entry{s, x.media.MediaSequence + uint64(len(all)), timeline, x.to})
	}
	for i := range x.media.Segments {
		add(&x.media.Segments[i])
	}
	if x.media.Partial != nil {
		add(x.media.Partial)
	}
	return all
}

var numberOfMedia = regexp.MustCompile(`-(\d+)\.`)

// originsNumber returns the number that an entry has at its origin. An edge that has changed origins in a
// split may list it under a higher one from then on; the rulebook holds it to those.
func (r *record) originsNumber(of reader, e entry) uint64 {
	name := e.URI
	if name == "" && len(e.Parts) > 0 {
		name = e.Parts[0].URI
	}
	m := numberOfMedia.FindStringSubmatch(path.Base(name))
	if m == nil || of.node != edgeName || !slices.ContainsFunc(r.splits, func(p period) bool { return p.from.Before(e.seen) }) {
		return e.number
	}
	n, _ := strconv.ParseUint(m[1], 10, 64) // they are digits
	return min(n, e.number)
}

// judgeNumbers holds all nodes to one meaning of each sequence number and of each of its parts. It
// returns the numbers of splits: those that were first listed, or still open, in one.
func (r *record) judgeNumbers() (split map[segmentKey]bool) {
	type slot struct {
		segmentKey
		of string // the segment, its timeline or one of its parts
	}
	type meaning struct {
		node string
		seen time.Time
	}
	slots := map[slot]map[string]meaning{}
	means := func(s slot, what string, m meaning) {
		if slots[s] == nil {
			slots[s] = map[string]meaning{}
		}
		if was, ok := slots[s][what]; !ok || m.seen.Before(was.seen) {
			slots[s][what] = m
		}
	}
	for _, of := range r.readers() {
		for _, x := range r.versions(of) {
			for _, e := range entries(x) {
				m := meaning{of.node, e.seen}
				e.number = r.originsNumber(of, e)
				if n := numberInName.FindStringSubmatch(e.URI); n != nil && dvrTime.MatchString(of.path) && n[1] != strconv.FormatUint(e.number, 10) {
					break // a playlist of the past counts on through the hole that a split has left in it
				}
				if e.URI != "" {
					means(slot{of.at(e.number), "segment"}, fmt.Sprint(path.Base(e.URI), " of ", e.Duration), m)
				}
				if of.node != edgeName { // an edge that has changed origins in a split counts discontinuities itself
					means(slot{of.at(e.number), "timeline"}, fmt.Sprint("timeline ", e.timeline), m)
				}
				for i, p := range e.Parts {
					means(slot{of.at(e.number), fmt.Sprint("part ", i)}, fmt.Sprint(path.Base(p.URI), " of ", p.Duration), m)
				}
			}
		}
	}
	split = map[segmentKey]bool{}
	first := func(meanings map[string]meaning) time.Time {
		return slices.MinFunc(slices.Collect(maps.Values(meanings)), func(a, b meaning) int { return a.seen.Compare(b.seen) }).seen
	}
	for s, meanings := range slots {
		split[s.segmentKey] = split[s.segmentKey] || r.inSplit(first(meanings))
	}
	for s, meanings := range slots {
		if len(meanings) == 1 || split[s.segmentKey] {
			continue
		}
		var all []string
		for what, m := range meanings {
			all = append(all, fmt.Sprintf("at %s %s had %s", r.clock(m.seen), m.node, what))
		}
		slices.Sort(all)
		r.findAt(first(meanings), oneContentPerNumber, "%s, number %d: %s", s.rendition, s.number, strings.Join(all, "; "))
	}
	return split
}

var (
	otherThanHinted = regexp.MustCompile(`^LL-07: part \d+ of segment \d+ is (\S+), and (\S+) was hinted at`)
	olderReport     = regexp.MustCompile(`^LL-27: (\S+) went back from (\d+)\.\S+ to (\d+)\.`)
	partNumber      = regexp.MustCompile(`\d+\.p\d+\.\w+$`)
)

// expected reports whether a finding of the rulebook is one of three cases that HLS allows, and the
// reader's playlists go on as that case demands. They begin with the one that has the finding.
// A split is no such case: hls.js ends when a number that it knows gets another meaning.
func expected(broken string, playlists []reading) bool {
	if m := otherThanHinted.FindStringSubmatch(broken); m != nil {
		came, hinted := m[1], m[2]
		var parts []string
		for _, x := range playlists {
			for _, e := range entries(x) {
				for _, p := range e.Parts {
					parts = append(parts, p.URI)
				}
			}
		}
		// "A server MAY choose not to publish previously-hinted resources if the planned segmentation
		// changes" (HLSbis 6.2.6), and a new leader uses no name that the former one may have used.
		name := partNumber.ReplaceAllString(came, "")
		if name != partNumber.ReplaceAllString(hinted, "") {
			return !slices.Contains(parts, hinted)
		}
		// An origin cannot know that a segment will be longer than those before. The hinted part then
		// begins the next segment, unless that has another leader.
		number, _ := strconv.Atoi(numberOfMedia.FindStringSubmatch(came)[1]) // an edge may list it under another one
		next := fmt.Sprintf("%s%d.p", name, number+1)
		first := slices.IndexFunc(parts, func(uri string) bool { return strings.HasPrefix(uri, next) })
		return strings.HasPrefix(hinted, next+"0.") && (first < 0 || parts[first] == hinted)
	}
	// A report says where another rendition was when the origin rendered this playlist, which each
	// origin does at its own time. It may be as old as the playlist, so it has caught up two segments later.
	if m := olderReport.FindStringSubmatch(broken); m != nil {
		was, _ := strconv.ParseInt(m[2], 10, 64)
		is, _ := strconv.ParseInt(m[3], 10, 64)
		later := slices.IndexFunc(playlists, func(x reading) bool { return x.media.Next() >= playlists[0].media.Next()+2 })
		if later >= 0 {
			for _, report := range playlists[later].media.Reports {
				if report.URI == m[1] && int64(report.LastMSN) < was {
					return false
				}
			}
		}
		return was-is <= 1
	}
	return false
}

func (r *record) judgePlaylists() string {
	read, let := 0, 0
	for _, of := range r.readers() {
		rules := bench.Rulebook{Remember: 1 << 40}
		versions := r.versions(of)
		for i, x := range versions {
			read++
			for _, broken := range rules.Check(x.media) {
				if expected(broken, versions[i:]) {
					let++
					r.timeline = append(r.timeline, finding{x.to, "", fmt.Sprintf("    %v: %s", of, broken)})
					continue
				}
				r.findAt(x.to, rulebook, "%v: %s", of, broken)
			}
		}
		for _, x := range r.readings[of] {
			if x.err != nil && x.ready && !r.down(of.node, period{x.from.Add(-target / 4), x.to}) {
				r.findAt(x.to, answers, "%v, asked at %s: %v", of, r.clock(x.from), x.err)
			}
		}
	}
	for _, m := range r.misses {
		if !r.down(m.node, m.period) {
			r.findAt(m.to, answers, "%s%s, asked at %s: %v", m.node, m.path, r.clock(m.from), m.err)
		}
	}
	return fmt.Sprintf("%d versions of playlists and %d files; %d hints or reports changed as expected", read, len(r.files), let)
}

// judgeLag compares each answer of a ready origin with what the other had shown before the request.
func (r *record) judgeLag() string {
	compared, within := 0, 0
	for _, of := range r.readers() {
		peer := map[string]string{"origin1": "origin2", "origin2": "origin1"}[of.node]
		var shown []reading
		for _, other := range r.readers() {
			if other.node == peer && other.path == of.path {
				shown = append(shown, r.versions(other)...)
			}
		}
		for _, x := range r.readings[of] {
			if x.err != nil || !x.ready || len(shown) == 0 || r.inSplit(x.from) || r.inSplit(x.to) {
				continue
			}
			compared++
			i := slices.IndexFunc(shown, func(y reading) bool {
				return cmp.Or(cmp.Compare(y.media.Next(), x.media.Next()), cmp.Compare(open(y.media), open(x.media))) > 0
			})
			if i < 0 || shown[i].to.After(x.from) {
				continue
			}
			more, allowed := shown[i], peerWait
			if slices.ContainsFunc(r.expiries, period{more.from.Add(-target / 4), more.to}.meets) {
				allowed = slowPeer
			}
			if lag := x.from.Sub(more.to); lag > allowed+paused(r.pauses, period{more.from, x.to}) {
				r.findAt(x.from, neverLess, "%v ends at %d.%d, %v after %s has shown %d.%d", of, x.media.Next(), open(x.media),
					lag.Round(time.Millisecond), peer, more.media.Next(), open(more.media))
			} else {
				within++
			}
		}
	}
	return fmt.Sprintf("%d answers of origins were compared with the other's; %d had less, for as long as the wait for the peer allows", compared, within)
}

// tape returns the whole segments that a player would have played who read as a reader did.
func (r *record) tape(of reader) (tape []entry) {
	next := uint64(0)
	for _, x := range r.versions(of) {
		for _, e := range entries(x) {
			if e.number >= next && e.URI != "" {
				next = e.number + 1
				if !e.Gap && e.Map != nil {
					tape = append(tape, e)
				}
			}
		}
	}
	return tape
}

// judgeMedia looks into the segments that each reader was given, one after the other.
func (r *record) judgeMedia(split map[segmentKey]bool) string {
	reels := map[string]*reel{}
	for _, of := range r.readers() {
		for _, e := range r.tape(of) {
			if p := beside(of.path, e.URI); reels[p] == nil {
				reels[p] = r.unwind(of, e)
			}
		}
	}
	maps.DeleteFunc(reels, func(_ string, x *reel) bool { return x == nil })
	var sorted []*reel // so that the size of frames changes seldom
	for _, p := range slices.Sorted(maps.Keys(reels)) {
		sorted = append(sorted, reels[p])
	}
	if err := develop(sorted); err != nil {
		r.find(plays, "%v", err)
	}
	var changes int
	var twice, never time.Duration
	for _, of := range r.readers() {
		tape := slices.DeleteFunc(r.tape(of), func(e entry) bool { return reels[beside(of.path, e.URI)] == nil })
		n := 0
		for i := 1; i < len(tape); i++ {
			a, b := tape[i-1], tape[i]
			before, now := reels[beside(of.path, a.URI)], reels[beside(of.path, b.URI)]
			step := r.judgeJoin(of, a, b, before, now, split[of.at(r.originsNumber(of, a))] || split[of.at(r.originsNumber(of, b))])
			if of.node == edgeName {
				twice, never = max(twice, -step), max(never, step)
				n += int(b.timeline - a.timeline)
			}
		}
		changes = max(changes, n)
	}
	return fmt.Sprintf("at the edge up to %d discontinuities a rendition; at one, up to %v were shown twice and %v never", changes, twice, never)
}

// unwind reads a segment, and compares it with its parts. It returns nil if it was not delivered.
func (r *record) unwind(of reader, e entry) *reel {
	init, segment := r.files[beside(of.path, e.Map.URI)].body, r.files[beside(of.path, e.URI)].body
	if init == nil || segment == nil {
		return nil
	}
	for _, p := range e.Parts {
		if part := r.files[beside(of.path, p.URI)].body; !bytes.Contains(segment, part) {
			r.findAt(e.seen, oneContentPerNumber, "%v: %s lacks the bytes of its part %s", of, e.URI, p.URI)
		}
	}
	x, err := unwind(init, segment)
	if err != nil {
		r.findAt(e.seen, plays, "%v: %s: %v", of, e.URI, err)
	}
	return x
}

// judgeJoin looks at where segment b follows a, and returns how much of the camera's time is left
// out there; less than none is shown twice.
func (r *record) judgeJoin(of reader, a, b entry, before, now *reel, split bool) (step time.Duration) {
	where := fmt.Sprintf("%v, from %s to %s", of, a.URI, b.URI)
	for id, track := range now.tracks {
		if was, ok := before.tracks[id]; ok && a.timeline == b.timeline && track.from < was.to-frame/2 {
			r.findAt(b.seen, timeGoesOn, "%s: track %d goes back from %v to %v", where, id, was.to, track.from)
		}
	}
	if now.keyless && a.timeline != b.timeline {
		r.findAt(b.seen, plays, "%s: there is no key frame behind the discontinuity", where)
	}
	if len(before.pictures) == 0 || len(now.pictures) == 0 {
		return 0
	}
	last, first := before.pictures[len(before.pictures)-1], now.pictures[0]
	if end := now.pictures[len(now.pictures)-1]; end.encoder() != first.encoder() {
		r.findAt(b.seen, oneDiscontinuity, "%v: %s begins with %v and ends with %v", of, b.URI, first, end)
	}
	step = first.taken() - last.taken() - frame
	// When a split heals, both origins begin a new timeline, whichever encoder is on air. And values in a series
	// continue from segment to segment unless a discontinuity is signalled (HLSbis 3), so another muxer needs one.
	changed, marks := last.encoder() != first.encoder(), int64(b.timeline-a.timeline)
	if changed && marks < 1 || !split && (marks > 1 || !changed && marks != 0 && !before.countsAnew(now, step)) {
		r.findAt(b.seen, oneDiscontinuity, "%s: %d discontinuities between %v (fragment %d) and %v (fragment %d)", where, marks, last, before.chunks[1], first, now.chunks[0])
	}
	// Parts are published before weir can know that they are the last. A backup may be out of reach with its origin.
	around := period{b.seen.Add(-3 * target), b.seen}
	backed := !split && !r.down("origin1", around) && !r.down("origin2", around)
	if lasts := time.Duration(before.frames) * frame; changed && backed && lasts < target && of.node == edgeName && len(a.Parts) == 0 {
		r.findAt(b.seen, noShortEnd, "%s: the first lasts %v", where, lasts)
	}
	if -step > target {
		r.findAt(b.seen, noRepeat, "%s: %v follows %v", where, first, last)
	}
	return step
}

// judgeScreens looks at what each player has shown. A pause of the machine also holds up encoders
// and origins, and a player feels it when its buffer has run out.
func (r *record) judgeScreens() (figures []string) {
	for _, name := range slices.Sorted(maps.Keys(r.screens)) {
		seen := r.screens[name]
		var longest time.Duration
		var newest picture
		for i, s := range seen {
			until, next := r.over, s.picture
			if i+1 < len(seen) {
				until, next = seen[i+1].at, seen[i+1].picture
			}
			stood := until.Sub(s.at)
			around := period{s.at.Add(-target), until}
			busy := paused(r.pauses, around)
			if !strings.HasPrefix(name, "ffmpeg") {
				busy = max(busy, paused(r.pagePauses, around), pageLooksEvery)
			}
			stall := stood - frame - busy // each frame is due for its duration
			r.longestStall = max(r.longestStall, stall)
			if stall > target {
				r.findAt(s.at, noStall, "%s showed %v for %v, and then %v; the machine paused for %v", name, s.picture, stood.Round(time.Millisecond), next, busy.Round(time.Millisecond))
			} else if stood > target/2 {
				r.timeline = append(r.timeline, finding{s.at, "", fmt.Sprintf("    %s showed %v for %v, and then %v", name, s.picture, stood.Round(time.Millisecond), next)})
			}
			if newest.taken()-s.picture.taken() > target {
				r.findAt(s.at, noRepeat, "%s showed %v after %v", name, s.picture, newest)
				newest = 0
			}
			longest, newest = max(longest, stood), max(newest, s.picture)
		}
		figures = append(figures, fmt.Sprintf("%s: %d pictures, the longest for %v, the last %v behind the camera", name, len(seen),
			longest.Round(10*time.Millisecond), (r.over.Sub(r.began)-newest.taken()).Round(100*time.Millisecond)))
	}
	return figures
}
