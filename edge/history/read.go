package history

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"time"

	"weir/internal/base/localtime"
)

// A Query asks for a time, which is rounded down to minutes.
type Query struct {
	From, To time.Time
	// Titles are those whose viewers count. Without any, all do. With several, the peak is that of the most watched.
	Titles []string
	// Step is that of the curve: [Minute], [Hour] or [Day]. Days are those of From's time zone.
	Step Level
	// OnlyWhole leaves out the parts and the single titles.
	OnlyWhole bool
	// Choose gets the figures of each title. It returns those whose distinct viewers and CDNs are wanted too, each with the
	// sum that they are added to. It may be nil.
	Choose func(watched Tally) Tally `json:"-"`
}

// A Result is the sum of the pages of a time.
type Result struct {
	Title // of all that were asked for
	Curve []Point

	Rounded bool      // the minutes at an end of the time are no longer kept, so whole hours or days count there
	Undated bool      // some days count by their [Totals], which have no viewers, no parts and no times
	Since   time.Time // when the history of such times begins: short ones lack the [Totals]. Zero: it is empty
	Missing int       // pages that could not be read
}

// A Point is a step of the curve in which something was counted. It may be longer where the smaller pages are gone.
type Point struct {
	Start  time.Time
	Length time.Duration
	Figures
}

// sampleOfRows returns how many marks each part and each title of a result has. There are hundreds of them in each page, so
// their standard error rises from 1.6 % for two months to 4.4 % for a year.
func (q *Query) sampleOfRows() int {
	switch length := q.To.Sub(q.From); {
	case q.OnlyWhole:
		return 0
	case length > 186*day:
		return maxSample / 32
	case length > 62*day:
		return maxSample / 16
	}
	return maxSample / 4
}

// Read returns the sum of a time. Its error is one of the disk; pages that are damaged or of a later release are only counted.
func (s *Shelf) Read(ctx context.Context, q Query) (*Result, error) {
	from, to := q.From.Truncate(time.Minute).Unix(), q.To.Truncate(time.Minute).Unix()
	r := &reader{shelf: s, query: q, asked: map[string]bool{}, points: map[int64]*Point{}, unread: map[Ref]bool{}}
	r.titles = Tally{}
	for _, name := range q.Titles {
		r.asked[name] = true
	}
	s.mu.Lock()
	fewest := s.index.planOf(from, to, Day)
	if since, ok := s.index.since(to - from); ok {
		r.Since = time.Unix(since, 0)
	}
	var minutes plan
	if q.Step == Minute {
		minutes = s.index.planOf(from, to, Minute)
	}
	s.mu.Unlock()
	if err := cmp.Or(r.each(ctx, fewest, r.addTotals), r.each(ctx, minutes, r.addPoint)); err != nil {
		return nil, err
	}
	if err := r.countTitles(ctx, fewest); err != nil {
		return nil, err
	}
	for _, start := range slices.Sorted(maps.Keys(r.points)) {
		r.Curve = append(r.Curve, *r.points[start])
	}
	r.Rounded, r.Missing = fewest.rounded, len(r.unread)
	return &r.Result, nil
}

// A reader makes a Result.
type reader struct {
	Result
	shelf  *Shelf
	query  Query
	asked  map[string]bool
	titles Tally
	points map[int64]*Point // by their start
	unread map[Ref]bool
}

// each passes the entries of all pages of a plan to visit.
func (r *reader) each(ctx context.Context, p plan, visit func(source, Ref, *entry) error) error {
	for _, page := range p.slots {
		err := r.shelf.open(page, func(form source, opened slot) error {
			return form.each(func(e *entry) error { return visit(form, opened.Ref, e) })
		})
		if errors.Is(err, errForm) || errors.Is(err, errLater) || errors.Is(err, fs.ErrNotExist) {
			r.unread[page.Ref], err = true, nil
		}
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

// isSummed reports whether an entry is a part of the result's whole.
func (r *reader) isSummed(e *entry) bool {
	return r.asked[string(e.name)] || len(r.asked) == 0 && string(e.name) == AllTitles
}

func (r *reader) addTotals(form source, page Ref, e *entry) error {
	isListed := !r.query.OnlyWhole && (r.asked[string(e.name)] || len(r.asked) == 0 && string(e.name) != AllTitles)
	if !isListed && !r.isSummed(e) {
		return nil
	}
	f, err := e.figures()
	if err != nil {
		return err
	}
	if isListed {
		title := r.titles[string(e.name)] // which makes no string
		if title == nil {
			title = r.titles.Title(string(e.name))
		}
		title.Figures.Add(&f)
	}
	if !r.isSummed(e) {
		return nil
	}
	r.Figures.Add(&f)
	r.Undated = r.Undated || page.Level == Totals
	clear(r.hours)
	err = form.addDetails(&r.Title, e, reading{sample: maxSample, sampleOfParts: r.query.sampleOfRows(), hours: true})
	switch {
	case r.query.Step == Minute:
	case page.Level == Day:
		for hour, f := range r.hours {
			r.addToCurve(period{Hour, page.Start + int64(hour)*3600}, f)
		}
	default:
		r.addToCurve(page.period(), &f)
	}
	return err
}

func (r *reader) addPoint(_ source, page Ref, e *entry) error {
	if !r.isSummed(e) {
		return nil
	}
	f, err := e.figures()
	r.addToCurve(page.period(), &f)
	return err
}

// addToCurve adds figures to the step in which the middle of their time lies.
func (r *reader) addToCurve(p period, f *Figures) {
	zone := r.query.From.Location()
	step := p.within(r.query.Step)
	start, length := time.Unix(step.start, 0).In(zone), max(r.query.Step.Length(), p.level.Length())
	if r.query.Step == Day {
		year, month, date := time.Unix((p.start+p.end())/2, 0).In(zone).Date()
		shown := time.Date(year, month, date, 0, 0, 0, 0, time.UTC)
		start, _ = localtime.In(shown, zone) // summer time may skip midnight
		end, _ := localtime.In(shown.Add(day), zone)
		length = end.Sub(start)
	} else if p.level == Totals {
		return
	}
	if r.points[start.Unix()] == nil {
		r.points[start.Unix()] = &Point{Start: start, Length: length}
	}
	r.points[start.Unix()].Add(f)
}

// countTitles reads the distinct viewers and the CDNs of the chosen titles.
func (r *reader) countTitles(ctx context.Context, p plan) error {
	if r.query.Choose == nil {
		return nil
	}
	counted := r.query.Choose(r.titles)
	if len(counted) == 0 {
		return nil
	}
	return r.each(ctx, p, func(form source, _ Ref, e *entry) error {
		if title := counted[string(e.name)]; title != nil {
			return form.addDetails(title, e, reading{sample: r.query.sampleOfRows(), sampleOfParts: leastSample, onlyCDNs: true})
		}
		return nil
	})
}
