package report

import (
	"cmp"
	"maps"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/base/localtime"
	"weir/internal/protocol/api"
)

const (
	day        = 24 * time.Hour
	usualLimit = 50
	lastYear   = 2200 // keeps the length of a period within a [time.Duration]
)

// A request has the parameters of a report.
type request struct {
	title     string // as the census names it, or /series/NAME; "": all
	zone      *time.Location
	from, to  time.Time // zero until the period of an event or a programme is found
	event     bool
	programme time.Time // zero: none

	compare, kind, order, by string
	limit                    int
}

// Tables returns those that a report has as CSV.
func Tables() []string {
	return append([]string{"curve", "total", "titles", "starts", "cost", "problems"}, splitNames()...)
}

func (r *Reporter) parse(v url.Values) (*request, error) {
	choices := map[string][]string{"compare": {"previous", "day", "week", "none"}, "kind": {"channels", "videos", "series"},
		"order": {"most", "least"}, "by": splitNames(), "format": {"json", "csv"}, "table": Tables(), "event": {"true", "false"},
		"channel": nil, "from": nil, "to": nil, "zone": nil, "programme": nil, "limit": nil}
	for _, name := range slices.Sorted(maps.Keys(v)) {
		allowed, isKnown := choices[name]
		if !isKnown {
			return nil, api.BadRequest("%.40q: unknown parameter; there are %s", name, strings.Join(slices.Sorted(maps.Keys(choices)), ", "))
		}
		if value := v.Get(name); allowed != nil && value != "" && !slices.Contains(allowed, value) {
			return nil, api.BadRequest("%s: %.40q is none of %s", name, value, strings.Join(allowed, ", "))
		}
	}
	q := &request{title: titleOf(v.Get("channel")), event: v.Get("event") == "true", compare: v.Get("compare"), kind: v.Get("kind"),
		order: v.Get("order"), by: v.Get("by")}
	if table := v.Get("table"); slices.Contains(splitNames(), table) {
		q.by = table
	}
	zone := v.Get("zone")
	if zone == "" && r.o.Zone != nil {
		zone = r.o.Zone()
	}
	var err error
	if q.zone, err = time.LoadLocation(zone); err != nil || zone == "Local" {
		return nil, api.BadRequest("zone: %.40q is not a time zone, such as UTC or Europe/Berlin", zone)
	}
	return q, cmp.Or(q.parseLimit(v), q.parsePeriod(v))
}

// titleOf returns the name of a title as people write it.
func titleOf(text string) string {
	text = strings.Trim(strings.TrimSpace(text), "/")
	if name, isChannel := strings.CutPrefix(text, "live/"); isChannel || !strings.Contains(text, "/") {
		return name
	}
	return "/" + text
}

func (q *request) parseLimit(v url.Values) (err error) {
	isCSV := v.Get("format") == "csv"
	switch text := v.Get("limit"); {
	case text != "":
		if q.limit, err = strconv.Atoi(text); err != nil || q.limit < 0 {
			return api.BadRequest("limit: %.40q is not a number of titles", text)
		}
	case isCSV && v.Get("table") == "titles":
		q.limit = math.MaxInt
	case !isCSV:
		q.limit = usualLimit
	}
	return nil
}

func (q *request) parsePeriod(v url.Values) error {
	from, fromIsDay, errFrom := q.parseTime("from", v.Get("from"))
	to, toIsDay, errTo := q.parseTime("to", v.Get("to"))
	programme, _, errProgramme := q.parseTime("programme", v.Get("programme"))
	if err := cmp.Or(errFrom, errTo, errProgramme); err != nil {
		return err
	}
	q.programme = programme
	if q.event || !programme.IsZero() {
		if !from.IsZero() || !to.IsZero() || q.event && !programme.IsZero() {
			return api.BadRequest("the period is that of an event, that of a programme, or from and to: give only one of those")
		}
		return nil
	}
	switch {
	case toIsDay:
		to = addDays(to, 1)
	case to.IsZero() && fromIsDay:
		to = addDays(from, 1)
	case to.IsZero():
		to = time.Now().Add(time.Minute - 1).Truncate(time.Minute).In(q.zone)
	}
	if from.IsZero() {
		from = addDays(to, -1)
	}
	switch {
	case from.Before(to):
	case v.Get("to") == "":
		return api.BadRequest("from: %s is not before now: give the end too", from.Format(time.RFC3339))
	case toIsDay:
		return api.BadRequest("from: %s is not before the end of %s", from.Format(time.RFC3339), addDays(to, -1).Format(time.DateOnly))
	default:
		return api.BadRequest("from: %s is not before %s", from.Format(time.RFC3339), to.Format(time.RFC3339))
	}
	q.setPeriod(from, to)
	return nil
}

// setPeriod widens one to whole minutes.
func (q *request) setPeriod(from, to time.Time) {
	q.from, q.to = from.Truncate(time.Minute).In(q.zone), to.Add(time.Minute-1).Truncate(time.Minute).In(q.zone)
}

// parseTime returns zero for "".
func (q *request) parseTime(name, text string) (t time.Time, isDay bool, _ error) {
	text = strings.Replace(strings.TrimSpace(text), " ", "T", 1)
	switch today := dayOf(time.Now().In(q.zone)); strings.ToLower(text) {
	case "":
		return t, false, nil
	case "today":
		return today, true, nil
	case "yesterday":
		return addDays(today, -1), true, nil
	}
	for _, layout := range []string{time.DateOnly, "2006-01-02T15:04", "2006-01-02T15:04:05", "2006-01-02T15:04Z07:00", time.RFC3339} {
		if t, err := localtime.Parse(layout, text, q.zone); err == nil && t.Year() >= 1970 && t.Year() <= lastYear {
			return t.In(q.zone), layout == time.DateOnly, nil
		}
	}
	return t, false, api.BadRequest("%s: %.40q is not a day or a time of the years 1970 to %d, such as yesterday, 2026-12-31 or 2026-12-31T20:45",
		name, text, lastYear)
}

// dayOf returns the start of a time's day.
func dayOf(t time.Time) time.Time {
	start, _ := localtime.In(time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, time.UTC), t.Location())
	return start
}

// addDays returns the same time of day on another day. The start of a day stays one where summer time skips midnight.
func addDays(t time.Time, n int) time.Time {
	shown := time.Date(t.Year(), t.Month(), t.Day()+n, t.Hour(), t.Minute(), t.Second(), t.Nanosecond(), time.UTC)
	if t.Equal(dayOf(t)) {
		shown = shown.Truncate(day)
	}
	moved, _ := localtime.In(shown, t.Location())
	return moved
}

// earlier returns the period that the report is compared with, if any.
func (q *request) earlier() (from, to time.Time, ok bool) {
	days := map[string]int{"day": 1, "week": 7}[q.compare]
	if days == 0 && q.from.Format(time.TimeOnly) == q.to.Format(time.TimeOnly) { // whole days, of which one may have 23 hours
		days = int(q.to.Sub(q.from).Round(day) / day)
	}
	if days > 0 {
		return addDays(q.from, -days), addDays(q.to, -days), q.compare != "none"
	}
	return q.from.Add(-q.to.Sub(q.from)), q.from, q.compare != "none"
}
