package playout

import (
	"slices"

	"weir/internal/format/audio"
	"weir/internal/format/cmaf"
)

// maxHole is how much earlier than its video a track may end, if another programme is to be joined to it. Encoders end
// their tracks a few frames apart, and silence fills that.
const maxHole millis = 100

// A setup is what decides whether a period of a track can go on from another.
type setup struct {
	Init   string `json:"init,omitempty"`   // the digest of its shared init segment; "": its media times are not moved
	Format string `json:"format,omitempty"` // the digest of [cmaf.Init.Format]
	Gaps   bool   `json:"gaps,omitempty"`   // some of its media are missing
	Short  bool   `json:"short,omitempty"`  // its media end before its air time does
}

// sharedInit returns the init segment of a period as it serves all periods that are encoded alike.
func (p *period) sharedInit(raw []byte) []byte {
	raw = slices.Clone(raw)
	p.times.MoveInit(raw)
	return cmaf.Neutral(raw)
}

// setUp notes the digests and the audio tracks of a period's init segment.
func (p *period) setUp(raw []byte) error {
	if u, err := cmaf.NewUnpacker(raw); err == nil { // there is no silence in other codecs
		p.audio = slices.DeleteFunc(u.Tracks, func(t cmaf.Elementary) bool { return t.Kind != cmaf.Audio })
	}
	shared := p.sharedInit(raw)
	init, err := cmaf.ParseInit(shared)
	if err == nil {
		p.setup = setup{Init: digest(shared), Format: digest(init.Format())}
	}
	return err
}

// silence returns a silent frame for a track that has such a frame; nil: there is none.
func (p *period) silence(track uint32, like []byte) []byte {
	i := slices.IndexFunc(p.audio, func(t cmaf.Elementary) bool { return t.ID == track })
	if i < 0 {
		return nil
	}
	return audio.SilenceLike(&p.audio[i], like)
}

// setups returns those of a track of an aligned programme.
func (p *programme) setups(t *track, every segmentDuration) []setup {
	all := make([]setup, len(t.periods))
	for i, x := range t.periods {
		if p.moves(i) {
			all[i] = x.setup
			all[i].Gaps = x.hasGaps(every)
			all[i].Short = x.starts[len(x.files)] < p.Periods[i] || x.lacks > maxHole
		}
	}
	return all
}

// hasGaps reports whether an aligned period lacks a segment, or ends so early that its last is listed as longer than any is.
func (p *period) hasGaps(every segmentDuration) bool {
	n := len(p.files)
	return slices.Contains(p.files, file{}) || p.starts[n]-p.starts[n-1] > millis(every)+tolerance
}

// hasSetups reports false for an outline from the journal of an earlier release.
func (o *outline) hasSetups() bool {
	return !slices.ContainsFunc(slices.Concat(o.Variants, o.Audio, o.Surround), func(t trackInfo) bool { return len(t.Setups) != len(o.Periods) })
}

// jointsOf returns the setup of each period of a programme in all of the plan's video and audio together, since
// renditions have their discontinuities at the same segments. It is nil for a period that is joined to no other.
func (x *plan) jointsOf(o *outline) []*setup {
	all := make([]*setup, len(o.Periods))
	if !x.Joins {
		return all
	}
	var tracks []*trackInfo
	for _, r := range x.renditions {
		if t := o.infoFor(r); t != nil && r.Kind != kindSubtitles {
			tracks = append(tracks, t)
		}
	}
	for i := range all {
		if o.Variants[0].Setups[i].Init == "" {
			continue
		}
		j := &setup{}
		for _, t := range tracks {
			s := t.Setups[i]
			j.Init, j.Format = digest(j.Init, s.Init), digest(j.Format, s.Format)
			j.Gaps, j.Short = j.Gaps || s.Gaps, j.Short || s.Short
		}
		all[i] = j
	}
	return all
}

// A link says how a period follows another. Each includes what those before it say.
type link uint8

const (
	sameRun     link = iota // viewers notice nothing
	newRun                  // the names of the segments change, and DASH begins a period
	newTimeline             // HLS has a discontinuity
)

// linkTo returns how next follows, if it begins where this period ends.
func (r periodRef) linkTo(next periodRef) link {
	switch a, b := r.joint, next.joint; {
	case a == nil, b == nil, a.Short, a.Format != b.Format:
		return newTimeline
	case a.Init != b.Init, a.Gaps, b.Gaps: // a gap begins a run too, and only the programme tells where
		return newRun
	}
	return sameRun
}

// linkAt returns how a period follows the airing if it begins at t.
func (a *airing) linkAt(t millis, next periodRef) link {
	if a.until() != t {
		return newTimeline
	}
	return a.linkTo(next)
}

// goesOnAs reports whether an airing of another plan can follow this one at segment n without a discontinuity.
func (a *airing) goesOnAs(b *airing, n int64, p segmentDuration) bool {
	if a.joint != nil && b.joint != nil && a.joint.Format == b.joint.Format && a.id(p) == b.id(p) && a.until() == b.until() {
		return true
	}
	return p.from(b.start) == n && a.linkAt(b.start, b.periodRef) != newTimeline
}

// A position is how far the timelines and runs of a plan have got at an airing.
type position struct {
	count int64  // of discontinuities up to it
	began millis // the start of its run
}

// then returns the position of the next airing, which begins at t.
func (p position) then(l link, t millis) position {
	if l == newTimeline {
		p.count++
	}
	if l != sameRun {
		p.began = t
	}
	return p
}

// A sequence is periods of programmes that follow each other. Where its methods count periods, they count on through
// its repetitions.
type sequence struct {
	periods []periodRef
	starts  []millis // of each period, and the end of the last
	counts  []int64  // of discontinuities after the first period, up to each and up to the first of the next round
	runs    []int    // the last period up to each that begins a run; -1: none does
}

// sequenceOf returns the sequence of programmes of the plan.
func (x *plan) sequenceOf(programmes ...*outline) *sequence {
	r := &sequence{starts: []millis{0}, counts: []int64{0}}
	for _, o := range programmes {
		for i, length := range o.Periods {
			r.periods = append(r.periods, periodRef{o, i, x.joints[o][i]})
			r.starts = append(r.starts, r.length()+length)
		}
	}
	run, n := -1, len(r.periods)
	for i, period := range r.periods {
		if r.periods[(i+n-1)%n].linkTo(period) != sameRun {
			run = i
		}
		r.runs = append(r.runs, run)
		r.counts = append(r.counts, position{count: r.counts[i]}.then(period.linkTo(r.periods[(i+1)%n]), 0).count)
	}
	return r
}

func (r *sequence) length() millis { return r.starts[len(r.starts)-1] }

// find returns the period that is on at t.
func (r *sequence) find(t millis) int64 {
	i, _ := slices.BinarySearch(r.starts, t%r.length()+1)
	return int64(t/r.length())*int64(len(r.periods)) + int64(i-1)
}

// split returns the round of a period, and its index in that.
func (r *sequence) split(period int64) (round int64, i int) {
	n := int64(len(r.periods))
	return period / n, int(period % n)
}

// start returns when a period begins.
func (r *sequence) start(period int64) millis {
	round, i := r.split(period)
	return millis(round)*r.length() + r.starts[i]
}

// count returns how many discontinuities there are up to a period.
func (r *sequence) count(period int64) int64 {
	round, i := r.split(period)
	return round*r.counts[len(r.periods)] + r.counts[i]
}

// run returns the last period up to one that begins a run; less than 0: none does.
func (r *sequence) run(period int64) int64 {
	round, i := r.split(period)
	if r.runs[i] < 0 {
		round, i = round-1, len(r.periods)-1
	}
	if r.runs[i] < 0 {
		return -1
	}
	return round*int64(len(r.periods)) + int64(r.runs[i])
}

// airing returns what is on at t, if the sequence is entered with one of its periods at start, behind another airing.
// That is nil at the epoch.
func (r *sequence) airing(before *airing, entry int, start, t millis) airing {
	zero := start - r.starts[entry] // when the sequence would have begun
	period := r.find(t - zero)
	_, i := r.split(period)
	a := airing{periodRef: r.periods[i], start: zero + r.start(period), end: zero + r.start(period+1), inLoop: i}
	if before != nil {
		a.position = before.then(before.linkAt(start, r.periods[entry]), start)
	}
	a.named = a.start
	a.count += r.count(period) - r.counts[entry]
	if run := r.run(period); run > int64(entry) {
		a.began = zero + r.start(run)
	}
	return a
}
