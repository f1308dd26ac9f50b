package census

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"weir/edge/audience"
	"weir/internal/protocol/api"
)

// cdnRows remembers the rows of CDNs in each page, since an edge with CDNs reads their month every few seconds.
type cdnRows struct {
	mu     sync.Mutex
	byPage map[*page][]row // guarded by mu
}

// CDNDays returns the totals of the CDNs in the same days as [Census.Days], and why some may be missing.
func (c *Census) CDNDays(from, to string) (days []api.CDNDay, warnings []string, err error) {
	from, to, err = period(from, to)
	if err != nil {
		return nil, nil, err
	}
	totals := map[[2]string]row{}
	for p, rows := range c.cdns.read(c.book.all()) {
		for _, r := range rows {
			if key := [2]string{p.Day, r.Channel}; p.Day >= from && p.Day <= to {
				sum := totals[key]
				sum.add(r)
				totals[key] = sum
			}
		}
	}
	days = []api.CDNDay{}
	for key, r := range totals {
		days = append(days, api.CDNDay{Day: key[0], CDN: audience.CDNOf(key[1]), Peak: r.Peak, Hours: float64(r.Watched) / 3.6e6, Bytes: r.Bytes})
	}
	slices.SortFunc(days, func(a, b api.CDNDay) int { return cmp.Or(cmp.Compare(a.Day, b.Day), cmp.Compare(a.CDN, b.CDN)) })
	return days, c.store.warnings(), nil
}

// read returns the rows of some pages, and forgets those of all others. The result does not change.
func (c *cdnRows) read(pages []*page) map[*page][]row {
	c.mu.Lock()
	defer c.mu.Unlock()
	next := make(map[*page][]row, len(pages))
	for _, p := range pages {
		rows, known := c.byPage[p]
		if !known {
			rows = cdnRowsOf(p)
		}
		next[p] = rows
	}
	c.byPage = next
	return next
}

func cdnRowsOf(p *page) (rows []row) {
	content, err := parseContent(p.data)
	if err != nil { // the book has only pages that were read or written before
		return nil
	}
	for _, r := range content.Rows {
		if audience.CDNOf(r.Channel) != "" {
			rows = append(rows, r)
		}
	}
	return rows
}

// CDNViewers returns how many viewers of all edges each CDN has now.
func (c *Census) CDNViewers(ctx context.Context) (map[string]int, error) {
	r, err := c.survey.query(ctx, &c.o)
	if err != nil {
		return nil, err
	}
	viewers := map[string]int{}
	for i := range r.channels {
		if name := audience.CDNOf(r.channels[i].Name); name != "" {
			viewers[name] = r.channels[i].Viewers
		}
	}
	return viewers, nil
}
