package report

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/history"
)

// readHours reads a history that has a viewer in each whole hour, and minutes only from the year 2000 on.
func readHours(_ context.Context, q history.Query) (*history.Result, error) {
	r := &history.Result{Since: time.Unix(1, 0), Rounded: q.From.Year() < 2000 && q.From.Minute()+q.To.Minute() > 0}
	r.Figures[history.Peak] = int64(q.To.Sub(q.From) / time.Hour)
	return r, nil
}

func TestOddPeriodsDoNotSeemToHaveLostTheirViewers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(12 * time.Hour)
		for query, want := range map[string]string{
			"from=2000-01-02": "00:00 00:00 24 false [That period has not begun yet.]",
			"from=1999-07-01T10:05&to=1999-07-01T10:20":             "10:00 11:00 1 true [The minutes of that time are no longer kept",
			"from=2000-01-01T10:05&to=2000-01-01T10:20&compare=day": "10:05 10:20 0 false []",
			"from=2000-01-02T10:00":                                 "is not before now",
			"from=1999-07-05&to=1999-07-04":                         "is not before the end of 1999-07-04",
			"from=2000-01-01T10:00:10&to=2000-01-01T10:00:05":       "is not before 2000-01-01T10:00:05Z",
		} {
			parameters, _ := url.ParseQuery(query)
			r, err := New(Options{Read: readHours}).Report(t.Context(), parameters)
			got := fmt.Sprint(err)
			if err == nil {
				got = fmt.Sprintln(r.From.Format("15:04"), r.To.Format("15:04"), r.Total.Peak, r.Earlier != nil, r.Notes)
			}
			if !strings.Contains(got, want) {
				t.Errorf("%s: %s, want %s", query, got, want)
			}
		}
	})
}
