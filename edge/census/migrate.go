package census

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"weir/edge/audience"
	"weir/edge/history"
)

// migrate gives the history what only the day totals have, which is what releases before it have counted. The page of such
// a day has the remainder. Its version is the sum of those of all that it was made of, so it is made again when a late
// minute or a page of totals arrives, and never else.
func (s *store) migrate(ctx context.Context) error {
	if s.dir == "" {
		return nil
	}
	days := make(map[string][]*page)
	for _, p := range s.book.all() {
		days[p.Day] = append(days[p.Day], p)
	}
	for _, day := range slices.Backward(slices.Sorted(maps.Keys(days))) {
		if !slices.ContainsFunc(days[day], func(p *page) bool { return !p.tallied }) {
			continue
		}
		start, _ := time.Parse(time.DateOnly, day) // the book has checked it
		r := history.Ref{Level: history.Totals, Start: start.Unix(), Version: s.shelf.VersionOf(start.Unix())}
		for _, p := range days[day] {
			r.Version += p.Version
		}
		if !s.shelf.Lacks(r) {
			continue
		}
		if ctx.Err() != nil || s.shelf.Status().Waiting > maxWaiting {
			break
		}
		rest, err := s.remainder(context.WithoutCancel(ctx), start, days[day])
		if errors.Is(err, errDropped) {
			continue
		}
		if err != nil {
			return fmt.Errorf("add the totals of %s to the history: %w", day, err)
		}
		s.shelf.Put(history.NewPage(r, rest))
	}
	return nil
}

// errDropped says that the remainder would have the figures of a page that may come back. The shelf has dropped that page,
// so the next try has another version.
var errDropped = errors.New("a page of that day is damaged or gone")

// remainder returns what the totals of a day have beyond its minutes.
func (s *store) remainder(ctx context.Context, start time.Time, pages []*page) (history.Tally, error) {
	rest, err := tallyOf(pages)
	if err != nil {
		return nil, err
	}
	const half = 12 * time.Hour // which is too short for the former remainder to count
	for _, from := range []time.Time{start, start.Add(half)} {
		var known history.Tally
		all, err := s.shelf.Read(ctx, history.Query{From: from, To: from.Add(half), Step: history.Hour, Choose: func(watched history.Tally) history.Tally {
			known = watched
			return nil
		}})
		if err != nil {
			return nil, err
		}
		if all.Missing > 0 {
			return nil, errDropped
		}
		known[history.AllTitles] = &all.Title
		for name, title := range rest {
			other := known.Title(name)
			subtract(&title.Figures, &other.Figures)
			for p, row := range title.Parts {
				subtract(&row.Figures, &other.Part(p).Figures)
			}
		}
	}
	for name, title := range rest {
		maps.DeleteFunc(title.Parts, func(_ history.Part, r *history.Row) bool { return r.Figures == history.Figures{} })
		if title.Figures == (history.Figures{}) && len(title.Parts) == 0 {
			delete(rest, name)
		}
	}
	return rest, nil
}

func subtract(f, known *history.Figures) {
	if f[history.Peak] <= known[history.Peak] {
		f[history.Peak], f[history.PeakAt] = 0, 0
	}
	for _, m := range []history.Measure{history.Watched, history.EdgeBytes, history.CDNBytes} {
		f[m] = max(f[m]-known[m], 0)
	}
}

// tallyOf returns the totals of a day. They do not say how many watched all titles at once, so that is the highest peak of one.
func tallyOf(pages []*page) (history.Tally, error) {
	t := history.Tally{}
	all := t.Title(history.AllTitles)
	for _, p := range pages {
		content, err := parseContent(p.data)
		if err != nil {
			return nil, err
		}
		for _, r := range content.Rows {
			f := history.Figures{history.Peak: int64(r.Peak), history.Watched: r.Watched}
			if cdn := audience.CDNOf(r.Channel); cdn != "" { // its viewers and their time are in their titles too
				f[history.CDNBytes] = r.Bytes
				all.Part(history.Part{By: history.CDN, Value: cdn}).Figures.Add(&f)
				all.Figures.Add(&history.Figures{history.CDNBytes: r.Bytes})
				continue
			}
			f[history.EdgeBytes] = r.Bytes
			if r.Peak > 0 {
				f[history.PeakAt] = max(r.PeakAt.Unix()/minute, 0)
			}
			all.Figures.Add(&f)
			if r.Channel != history.AllTitles {
				t.Title(r.Channel).Figures.Add(&f)
			}
		}
	}
	return t, nil
}
