// Package report tells operators who has watched in a period, how well it went, and what it has cost.
//
// It promises that each figure comes with the number that it rests on, that what is not known is null and never 0, and
// that a report says why it may be incomplete.
package report

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"time"

	"weir/edge/history"
	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
)

// Options configures a [Reporter]. Only Read is required.
type Options struct {
	Read     func(context.Context, history.Query) (*history.Result, error)
	Warnings func() []string // why the history may be incomplete
	Zone     func() string   // of the service

	// With an error, these two may return what was known before.
	Lineup     func(context.Context) (*lineup.Lineup, error)
	Programmes func(ctx context.Context, channel string) ([]lineup.Programme, error)

	Problems func(ctx context.Context, from, to time.Time) ([]api.ReportProblem, error)
	// Prices returns what a gigabyte costs at each CDN that has a price.
	Prices func() (currency string, perGB map[string]float64)

	Generated bool // the history is made up
}

// atOnce is how many reports are made at a time, so that viewers keep the processors and the disk.
const atOnce = 2

// A Reporter makes reports.
type Reporter struct {
	o     Options
	turns chan struct{}
}

// New returns a Reporter.
func New(o Options) *Reporter { return &Reporter{o, make(chan struct{}, atOnce)} }

// Report returns the one that the parameters of getReport ask for.
func (r *Reporter) Report(ctx context.Context, parameters url.Values) (*api.Report, error) {
	q, err := r.parse(parameters)
	if err != nil {
		return nil, err
	}
	d := &draft{Options: &r.o, request: q, out: &api.Report{Zone: q.zone.String(), Generated: r.o.Generated}}
	d.findTitles(ctx)
	if err := d.findPeriod(ctx); err != nil {
		return nil, err
	}
	if err := d.findSubject(); err != nil {
		return nil, err
	}
	select {
	case r.turns <- struct{}{}:
		defer func() { <-r.turns }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if err := d.addFigures(ctx); err != nil {
		return nil, err
	}
	if err := d.addEarlier(ctx); err != nil {
		return nil, err
	}
	d.addProblems(ctx)
	return d.out, nil
}

// A draft is a report in the making.
type draft struct {
	*Options
	*request
	out *api.Report

	titles *lineup.Lineup // nil: they are not known
	asked  []string       // as [history.Query.Titles]
}

func (d *draft) note(format string, args ...any) {
	d.out.Notes = append(d.out.Notes, fmt.Sprintf(format, args...))
}

func (d *draft) warn(format string, args ...any) {
	d.out.Warnings = append(d.out.Warnings, fmt.Sprintf(format, args...))
}

// lineupPatience is how long a report waits for an origin.
const lineupPatience = 3 * time.Second

func (d *draft) findTitles(ctx context.Context) {
	if d.Lineup == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lineupPatience)
	defer cancel()
	var err error
	d.titles, err = d.Lineup(ctx)
	switch {
	case err != nil && d.titles != nil:
		d.warn("No origin has confirmed the titles and the times of events, so they may be outdated: %v.", err)
	case err != nil:
		d.warn("The titles go by their names, and those that nobody has watched are missing: %v.", err)
	}
}

// stepOf returns that of the curve of a period, which has at most about a thousand points.
func stepOf(length time.Duration) history.Level {
	switch {
	case length <= 12*time.Hour:
		return history.Minute
	case length <= 40*day:
		return history.Hour
	}
	return history.Day
}

func (d *draft) query(from, to time.Time) history.Query {
	return history.Query{From: from, To: to, Titles: d.asked, Step: stepOf(d.to.Sub(d.from))}
}

func (d *draft) addFigures(ctx context.Context) error {
	q, list := d.query(d.from, d.to), &library{draft: d}
	q.Choose = list.choose
	r, err := d.Read(ctx, q)
	if err == nil && mayRoundToNothing(q, r) {
		d.setPeriod(d.from.Truncate(time.Hour), d.to.Add(time.Hour-1).Truncate(time.Hour))
		q.From, q.To = d.from, d.to
		if r, err = d.Read(ctx, q); err == nil {
			r.Rounded = true
		}
	}
	if err != nil {
		return fmt.Errorf("read the history of viewers: %w", err)
	}
	out, prices := d.out, d.prices()
	out.From, out.To, out.Step = d.from, d.to, api.Seconds(q.Step.Length())
	out.Total, out.Curve = figuresOf(&r.Row, d.zone), curveOf(r.Curve)
	out.Breakdowns, out.Cost = d.breakdowns(&r.Title), prices.costOf(&r.Title)
	out.Titles, out.TitleCount = list.rows(prices), list.count
	d.addNotes(r)
	return nil
}

// mayRoundToNothing reports whether a period is shorter than the hours that are kept of it, and so may seem to have no viewers.
func mayRoundToNothing(q history.Query, r *history.Result) bool {
	return r.Rounded && q.To.Sub(q.From) < time.Hour
}

// lateBy is how long a minute takes to reach the history.
const lateBy = 90 * time.Second

func (d *draft) addNotes(r *history.Result) {
	switch {
	case r.Since.IsZero():
		d.note("The history is still empty. It begins with the first viewer.")
	case d.from.Before(r.Since):
		d.note("The history begins on %s.", r.Since.In(d.zone).Format("2006-01-02 at 15:04"))
	}
	if d.titles != nil && len(d.asked) == 1 && r.Figures == (history.Figures{}) && d.titles.Find(dirOf(d.asked[0])) == nil {
		d.note("Nobody has watched %.100q in that time, and the catalogue lists no title of that name.", d.title)
	}
	switch {
	case d.from.After(time.Now()):
		d.note("That period has not begun yet.")
	case time.Since(d.to) < lateBy:
		d.note("The last minute is not counted yet.")
	}
	if r.Rounded {
		d.note("The minutes of that time are no longer kept, so the period is rounded to whole hours, or to days in UTC.")
	}
	if r.Undated {
		d.note("Some of these days have only their totals in UTC: the peak, the hours and the bytes. The other figures leave them out.")
	}
	if r.Missing > 0 {
		d.note("%d files of the history could not be read, so the figures are too low. If that is still so in a minute, a later release has written them: upgrade the edges.", r.Missing)
	}
	if d.Warnings != nil {
		d.out.Warnings = append(d.out.Warnings, d.Warnings()...)
	}
}

func (d *draft) addEarlier(ctx context.Context) error {
	from, to, ok := d.earlier()
	if !ok || d.from.After(time.Now()) { // it would seem that all viewers had left
		return nil
	}
	if past := time.Since(d.from).Truncate(time.Minute); past > 0 && time.Until(d.to) > time.Minute { // half a day is compared with half a day
		to = from.Add(past)
	}
	q := d.query(from, to)
	q.OnlyWhole = true
	r, err := d.Read(ctx, q)
	if err != nil {
		return fmt.Errorf("read the history of viewers: %w", err)
	}
	if r.Since.IsZero() || from.Before(r.Since) || mayRoundToNothing(q, r) { // it would seem that nobody had watched
		return nil
	}
	d.out.Earlier = &api.ReportEarlier{From: from, To: to, Total: figuresOf(&r.Row, d.zone), Curve: curveOf(r.Curve)}
	if r.Rounded {
		d.note("The earlier period is rounded to whole hours, or to days in UTC.")
	}
	if r.Undated || r.Missing > 0 {
		d.note("Some figures of the earlier period are incomplete. Its own report says why.")
	}
	return nil
}

func (d *draft) addProblems(ctx context.Context) {
	d.out.Problems = []api.ReportProblem{}
	if d.Problems == nil {
		return
	}
	all, err := d.Problems(ctx, d.from, d.to)
	if err != nil {
		d.warn("The problems of that time are not marked: %v.", err)
	}
	for _, p := range all {
		if d.concerns(p) {
			p.From, p.To = p.From.In(d.zone), p.To.In(d.zone)
			d.out.Problems = append(d.out.Problems, p)
		}
	}
}

// concerns reports whether a problem may have touched the report's viewers. That of another title has not.
func (d *draft) concerns(p api.ReportProblem) bool {
	switch p.Kind {
	case api.OfChannel:
		return d.title == "" || d.title == p.Subject
	case api.OfVideo:
		return d.title == "" || slices.Contains(d.asked, "/vod/"+p.Subject)
	}
	return true
}
