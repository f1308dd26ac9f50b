package history

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// A Level says how long the time of a page is.
type Level string

// The levels. Days are those of UTC.
const (
	Minute Level = "minute"
	Hour   Level = "hour"
	Day    Level = "day"
	// Totals has what is known of a day beside its minutes, and only as a whole: the day totals of earlier releases.
	Totals Level = "totals"
)

const (
	day        = 24 * time.Hour
	hoursInDay = 24
)

// Length returns that of a page's time, or 0 for what is no level.
func (l Level) Length() time.Duration {
	switch l {
	case Minute:
		return time.Minute
	case Hour:
		return time.Hour
	case Day, Totals:
		return day
	}
	return 0
}

// MaxPage is how many bytes the largest page may have.
const MaxPage = 4 << 20

// room returns how many bytes a page may have. With all pages full, a shelf takes about 16 GiB.
func (l Level) room() int {
	switch l {
	case Minute:
		return 160 << 10
	case Hour:
		return 768 << 10
	}
	return MaxPage
}

// A Ref names a version of a page. Of two with one name, the later version is the right one.
//
// A minute is the sum of its pages, and only the process that has chosen a page's ID adds to that. The other levels have
// one page, whose ID is 0. Its version is the sum of those of the pages that it was made of, so any edge may make it.
type Ref struct {
	Level   Level  `json:"level"`
	Start   int64  `json:"start"` // in Unix seconds
	ID      uint64 `json:"id,omitempty,string"`
	Version uint64 `json:"version"`
}

// maxVersion keeps the sums of versions from wrapping around.
const maxVersion = 1 << 48

func (r Ref) isValid() bool {
	const lastStart = 253_402_300_800 // of the year 10000
	length := int64(r.Level.Length() / time.Second)
	return length > 0 && r.Start >= 0 && r.Start < lastStart && r.Start%length == 0 && r.Version > 0 && r.Version < maxVersion &&
		(r.ID == 0 || r.Level == Minute)
}

func (r Ref) period() period { return period{r.Level, r.Start} }

// Name returns the beginning of the path of the page's file in a shelf's directory.
func (r Ref) Name() string {
	return fmt.Sprintf("%s.%s.%x.%d", time.Unix(r.Start, 0).UTC().Format(fileTime), r.Level, r.ID, r.Version)
}

const fileTime = "2006-01-02/1504"

// refOf is the reverse of [Ref.Name].
func refOf(name string) (r Ref, ok bool) {
	parts := strings.Split(name, ".")
	if len(parts) != 4 {
		return r, false
	}
	start, _ := time.Parse(fileTime, parts[0]) // the comparison below finds errors
	r.Start, r.Level = start.Unix(), Level(parts[1])
	r.ID, _ = strconv.ParseUint(parts[2], 16, 64)
	r.Version, _ = strconv.ParseUint(parts[3], 10, 64)
	return r, r.isValid() && r.Name() == name
}

// A Page is the tally of a minute, an hour or a day. It never changes.
type Page struct {
	Ref
	Form []byte
}

// NewPage returns a page with a tally. That of a minute gives each row that lacks a peak
// as many viewers as have watched on average.
func NewPage(r Ref, t Tally) Page {
	if r.Level == Minute {
		for _, title := range t {
			title.notePeaks(r.Start)
		}
	}
	return Page{r, t.Form(r.Level.room())}
}

func (t *Title) notePeaks(start int64) {
	mean := func(f *Figures) int64 {
		minute := time.Minute.Milliseconds()
		return max((f[Watched]+minute/2)/minute, min(f[Watched], 1))
	}
	if t.Figures[Peak] == 0 {
		t.Figures[Peak] = mean(&t.Figures)
	}
	t.Figures[PeakAt] = start / 60
	for _, r := range t.Parts {
		r.Figures[Peak] = min(mean(&r.Figures), t.Figures[Peak])
	}
}

// Check returns an error unless a page from another edge or from a backup is whole.
func (p Page) Check() error {
	if !p.isValid() || len(p.Form) > MaxPage {
		return fmt.Errorf("%.100q is no page of the history", p.Name())
	}
	if _, err := Parse(p.Form); err != nil {
		return fmt.Errorf("the page %s of the history: %w", p.Name(), err)
	}
	return nil
}

// A period is the time of some pages.
type period struct {
	level Level
	start int64
}

func (p period) end() int64 { return p.start + int64(p.level.Length()/time.Second) }

// within returns the period of a level that p begins in.
func (p period) within(l Level) period {
	return period{l, p.start - p.start%int64(l.Length()/time.Second)}
}

// parts returns the hours of a day, or the minutes of an hour.
func (p period) parts() (all []period) {
	part := period{Minute, p.start}
	if p.level == Day {
		part.level = Hour
	}
	for ; part.start < p.end(); part.start = part.end() {
		all = append(all, part)
	}
	return all
}
