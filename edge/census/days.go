package census

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"weir/edge/audience"
	"weir/internal/protocol/api"
)

// maxResponseRows keeps a response about days below 16 MiB, with names of usual length.
const maxResponseRows = 64_000

// Days returns the totals of a channel from one day to another; "": of all channels. Without to it ends today, and
// without from it has 31 days.
func (c *Census) Days(ctx context.Context, channel, from, to string) (api.ViewerDays, error) {
	out := api.ViewerDays{Days: []api.ViewerDay{}, Warnings: c.store.warnings()}
	from, to, err := period(from, to)
	if err != nil {
		return out, err
	}
	totals := make(map[[2]string]row)
	for _, p := range c.book.all() {
		if p.Day < from || p.Day > to {
			continue
		}
		content, err := parseContent(p.data)
		if err = cmp.Or(ctx.Err(), err); err != nil {
			return out, fmt.Errorf("read the totals of %s: %w", p.Day, err)
		}
		for _, r := range content.Rows {
			if key := [2]string{p.Day, r.Channel}; (channel == "" || r.Channel == channel) && audience.CDNOf(r.Channel) == "" {
				sum := totals[key]
				sum.add(r)
				totals[key] = sum
			}
		}
		if len(totals) > maxResponseRows {
			return out, api.Errorf(http.StatusBadRequest, "too_many", "from %s to %s are more than %d rows: request fewer days, or one channel", from, to, maxResponseRows)
		}
	}
	for key, r := range totals {
		out.Days = append(out.Days, api.ViewerDay{Day: key[0], Channel: key[1], Peak: r.Peak, PeakAt: r.PeakAt, Hours: float64(r.Watched) / 3.6e6, Bytes: r.Bytes})
	}
	slices.SortFunc(out.Days, func(a, b api.ViewerDay) int {
		return cmp.Or(cmp.Compare(a.Day, b.Day), cmp.Compare(a.Channel, b.Channel))
	})
	return out, nil
}

// Hours returns for how many hours each channel was watched in the last days, of which today is one.
func (c *Census) Hours(days int) (map[string]float64, error) {
	from, hours := dayOf(time.Now().AddDate(0, 0, 1-days)), map[string]float64{}
	for _, p := range c.book.all() {
		if p.Day < from {
			continue
		}
		content, err := parseContent(p.data)
		if err != nil {
			return nil, fmt.Errorf("read the totals of %s: %w", p.Day, err)
		}
		for _, r := range content.Rows {
			if audience.CDNOf(r.Channel) == "" {
				hours[r.Channel] += float64(r.Watched) / 3.6e6
			}
		}
	}
	return hours, nil
}

// period checks the first and the last day, and fills in those that are empty.
func period(from, to string) (first, last string, err error) {
	to = cmp.Or(to, dayOf(time.Now()))
	end, _ := time.Parse(time.DateOnly, to) // checked below
	from = cmp.Or(from, dayOf(end.AddDate(0, 0, -30)))
	switch {
	case !isDay(to):
		err = api.BadRequest("to: %.40q is not a day, as in 2026-12-31", to)
	case !isDay(from):
		err = api.BadRequest("from: %.40q is not a day, as in 2026-12-01", from)
	case from > to:
		err = api.BadRequest("from: %s is after %s", from, to)
	}
	return from, to, err
}
