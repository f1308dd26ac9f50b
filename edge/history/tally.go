// Package history keeps who has watched what, how well and at which cost, by the minute, the hour and the day.
//
// It promises that it holds no address and no name of a viewer, that their hashes reach the disk only encrypted, that each
// page and the whole have a bounded size, that the totals of all titles are exact however much detail has had to go, and
// that no clock erases anything.
//
// An edge's viewers add to a [Tally]. The keeper of the census makes a [Page] of each minute's, and a [Shelf] joins those
// into hours and days. A report reads the fewest pages that cover its period.
package history

import (
	"cmp"
	"time"
)

// These stand in the place of a title.
const (
	AllTitles = ""
	Other     = "(other)" // the titles, or the values of a split, that are not told apart
)

// A Split is a way to divide the viewers of a title. Pages have its number.
type Split uint8

// The splits.
const (
	Whole   Split = iota // it has one row, without a value
	Country              // an ISO 3166-1 code
	Network              // a prefix
	Device               // a kind
	Form                 // of playback
	Edge
	CDN    // its rows are never left out, since they are billed. Viewers without one are in none
	Reason // of a refusal
	splits
)

// A Measure is one of the [Figures]. Pages have its number.
type Measure uint8

// The measures. Times are in milliseconds.
const (
	Peak      Measure = iota // of concurrent viewers
	PeakAt                   // in minutes of Unix time; only for the whole of a title
	Watched                  // the time of all viewers
	Starts                   // playbacks that began
	Refusals                 // playbacks that were not allowed to
	EdgeBytes                // that the own edges sent
	CDNBytes

	// Only players that report add to these.
	Reported // their part of Watched
	Stalls
	Stalled
	Errors
	StartTime // of all their starts together

	// StartsWithin is the first of one count for each of [StartLimits], and one for the slower starts.
	StartsWithin

	// Reached is the first of [Tenths] counts: the playbacks of a video that ended in each tenth of it.
	Reached = StartsWithin + Measure(len(StartLimits{})) + 1

	measures = Reached + Tenths
)

// Tenths is how many parts of a video are told apart.
const Tenths = 10

// StartLimits are the upper bounds of the classes of start times.
type StartLimits [9]time.Duration

// LimitsOfStarts returns them. Pages rely on them, so they never change.
func LimitsOfStarts() StartLimits {
	const ms = time.Millisecond
	return StartLimits{250 * ms, 500 * ms, 1000 * ms, 1500 * ms, 2000 * ms, 3000 * ms, 5000 * ms, 10_000 * ms, 20_000 * ms}
}

// Figures are what is counted of some viewers in some time. None is negative.
type Figures [measures]int64

// maxFigure is far above all true ones, and keeps sums from wrapping around.
const maxFigure = 1 << 61

// Add adds the figures of other viewers or of another time. Of two peaks it keeps the higher, or else the first.
func (f *Figures) Add(o *Figures) {
	if o[Peak] > f[Peak] || o[Peak] == f[Peak] && o[PeakAt] < f[PeakAt] {
		f[Peak], f[PeakAt] = o[Peak], o[PeakAt]
	}
	for m := Watched; m < measures; m++ {
		f[m] = min(f[m]+max(o[m], 0), maxFigure)
	}
}

// AddStart counts the time to a player's first frame.
func (f *Figures) AddStart(took time.Duration) {
	class := StartsWithin
	for _, limit := range LimitsOfStarts() {
		if took > limit {
			class++
		}
	}
	f[class]++
	f[StartTime] += took.Milliseconds()
}

// A Row is some viewers in some time.
type Row struct {
	Figures
	Viewers Viewers
}

// Add adds other viewers, or another time.
func (r *Row) Add(o *Row) {
	r.Figures.Add(&o.Figures)
	r.Viewers.join(&o.Viewers, maxSample)
}

// A Part names the viewers of a title who have one value of a split.
type Part struct {
	By    Split
	Value string
}

// compareParts puts the CDNs first.
func compareParts(a, b Part) int {
	rank := func(by Split) Split { return (by + splits - CDN) % splits }
	return cmp.Or(cmp.Compare(rank(a.By), rank(b.By)), cmp.Compare(a.Value, b.Value))
}

// A Title has the rows of one title, or of [AllTitles]. The rows of a split may lack some of the whole.
type Title struct {
	Row
	Parts map[Part]*Row

	hours map[int]*Figures // only in a day: the whole in each of its hours
}

// Part returns the row of a part, and adds it if it is new.
func (t *Title) Part(p Part) *Row {
	if t.Parts[p] == nil {
		if t.Parts == nil {
			t.Parts = map[Part]*Row{}
		}
		t.Parts[p] = &Row{}
	}
	return t.Parts[p]
}

func (t *Title) add(o *Title) {
	t.Row.Add(&o.Row)
	for p, r := range o.Parts {
		t.Part(p).Add(r)
	}
	for hour, f := range o.hours {
		t.hour(hour).Add(f)
	}
}

func (t *Title) hour(i int) *Figures {
	if t.hours[i] == nil {
		if t.hours == nil {
			t.hours = map[int]*Figures{}
		}
		t.hours[i] = &Figures{}
	}
	return t.hours[i]
}

// A Tally has the titles that were watched in some time, by the names of the census: news, or /vod/sintel. Whoever adds
// to a title adds the same to [AllTitles].
type Tally map[string]*Title

// Title returns one, and adds it if it is new.
func (t Tally) Title(name string) *Title {
	if t[name] == nil {
		t[name] = &Title{}
	}
	return t[name]
}

// Add adds other viewers, or another time. The two share no memory afterwards.
func (t Tally) Add(o Tally) {
	for name, title := range o {
		t.Title(name).add(title)
	}
}
