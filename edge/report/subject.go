package report

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
)

const seriesPrefix = "/series/"

// dirOf returns the directory in the lineup of a title as the census names it.
func dirOf(name string) string {
	if strings.HasPrefix(name, "/") {
		return name + "/"
	}
	return "/live/" + name + "/"
}

// nameOf is the reverse of dirOf.
func nameOf(e *lineup.Entry) string {
	return strings.TrimSuffix(strings.TrimPrefix(e.Dir, "/live/"), "/")
}

// labelOf returns what viewers know a title as. One that is hidden or gone goes by its name.
func (d *draft) labelOf(name string) string {
	switch e := d.titles.Find(dirOf(name)); {
	case e == nil || e.Title == "":
		return name
	case e.Series != "":
		return e.Series + ": " + e.Title
	default:
		return e.Title
	}
}

// findSubject finds the titles that the report is about, and its words for them.
func (d *draft) findSubject() error {
	d.out.Title = d.title
	slug, isSeries := strings.CutPrefix(d.title, seriesPrefix)
	switch {
	case d.title == "":
		d.out.Subject = "All titles"
		return nil
	case !isSeries:
		d.out.Subject, d.asked = cmp.Or(d.out.Subject, d.labelOf(d.title)), []string{d.title}
		return nil
	}
	for _, e := range cmp.Or(d.titles, &lineup.Lineup{}).Videos {
		if s := d.titles.SeriesOf(e); s != nil && (s.Slug == slug || strings.EqualFold(s.Name, slug)) {
			d.out.Subject, d.asked = s.Name, append(d.asked, nameOf(e))
		}
	}
	if d.asked == nil {
		return api.Errorf(http.StatusNotFound, "no_such_series", "channel: the catalogue lists no series %.100q", slug)
	}
	d.note("The peak of a series is that of its most watched episode.")
	return nil
}

// findPeriod finds that of an event or a programme.
func (d *draft) findPeriod(ctx context.Context) error {
	switch {
	case !d.from.IsZero():
		return nil
	case d.title == "" || strings.HasPrefix(d.title, "/"):
		return api.BadRequest("an event or a programme needs its channel")
	case d.event:
		return d.findEvent()
	}
	return d.findProgramme(ctx)
}

func (d *draft) findEvent() error {
	e := d.titles.Find(dirOf(d.title))
	if e == nil || e.Event == nil {
		return api.BadRequest("event: the catalogue has no times for %.100q: give the period by from and to", d.title)
	}
	start, end := time.Unix(e.Event.Start, 0), time.Unix(e.Event.End, 0)
	if e.Event.End == 0 { // it runs, or will
		end = start.Add(max(time.Since(start), time.Minute))
	}
	d.setPeriod(start, end)
	return nil
}

func (d *draft) findProgramme(ctx context.Context) error {
	var all []lineup.Programme
	if d.Programmes != nil && d.titles.Find(dirOf(d.title)) != nil {
		var err error
		all, err = d.Programmes(ctx, d.title)
		switch {
		case err != nil && all != nil:
			d.warn("No origin has confirmed the times of the programme, so they may be outdated: %v.", err)
		case err != nil:
			return fmt.Errorf("find the programme: %w", err)
		}
	}
	for _, p := range all {
		if !d.programme.Before(p.Start) && d.programme.Before(p.End) {
			d.out.Subject = p.Title + " on " + d.labelOf(d.title)
			d.setPeriod(p.Start, p.End)
			return nil
		}
	}
	return api.BadRequest("programme: the EPG of %.100q has none at %s, and reaches back only a day or as far as its catch-up: give the period by from and to",
		d.title, d.programme.Format(time.RFC3339))
}
