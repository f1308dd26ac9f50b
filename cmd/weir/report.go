package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"math"
	"net/url"
	"strconv"
	"strings"
	"time"

	"weir/edge/report"
	"weir/internal/format/units"
	"weir/internal/protocol/api"
)

type reportCmd struct {
	Channel   string `arg:"" optional:"" channel:"" help:"Only this title, as in news, /vod/film or /series/tears-of-steel."`
	From      string `placeholder:"TIME" help:"When the period begins, as in yesterday, 2026-12-31 or 2026-12-31T20:45 (default: a day before its end)."`
	To        string `placeholder:"TIME" help:"When it ends; a day counts whole (default: now, or the end of the day that --from names)."`
	Event     bool   `help:"The period is that of the channel's event."`
	Programme string `placeholder:"TIME" help:"The period is that of the channel's programme which was on then."`
	Zone      string `placeholder:"ZONE" help:"The time zone, as in Europe/Berlin (default: xtream.time_zone)."`
	Compare   string `placeholder:"PERIOD" help:"Compare with the previous period, the day or the week before, or none (default: previous)."`
	By        string `placeholder:"SPLIT" help:"Show all rows of one breakdown: country, network, device, form, edge, cdn or reason."`
	Titles    string `placeholder:"KIND" help:"List only channels, videos or series."`
	Least     bool   `help:"List the least watched titles first, with those that nobody has watched."`
	Limit     *int   `placeholder:"N" help:"How many titles to list (default: 10, and with --csv titles all)."`
	CSV       string `placeholder:"TABLE" help:"Print a table as CSV: total, curve, titles, starts, cost, problems, or a breakdown."`

	edgeFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (reportCmd) Help() string {
	return `Queries a running edge. ~ marks an estimate. Stalls rest on the REPORTING viewers, whose players send CMCD, and start times on
the TIMED starts. IPTV apps report neither.

Examples:
  weir report --from yesterday
  weir report final --event --by country
  weir report --from 2026-12-01 --to 2026-12-31 --titles videos --least
  weir report --from 2026-12-01 --to 2026-12-31 --csv titles > december.csv`
}

// shownRows is how many titles, and rows of each breakdown, are printed unless more are requested.
const shownRows = 10

func (c *reportCmd) parameters() url.Values {
	limit := shownRows
	if c.CSV == "titles" {
		limit = math.MaxInt32
	}
	all := url.Values{"channel": {c.Channel}, "from": {c.From}, "to": {c.To}, "programme": {c.Programme}, "zone": {c.Zone}, "compare": {c.Compare},
		"by": {c.By}, "kind": {c.Titles}, "table": {c.CSV}, "event": {strconv.FormatBool(c.Event)}, "limit": {strconv.Itoa(*cmp.Or(c.Limit, &limit))}}
	if c.Least {
		all.Set("order", "least")
	}
	maps.DeleteFunc(all, func(_ string, values []string) bool { return values[0] == "" })
	return all
}

// Run implements the command.
func (c *reportCmd) Run(ctx context.Context, e env) error {
	return callAPI(&c.edgeFlags, e, func(client *api.Client) (api.Report, error) {
		return client.Report(ctx, c.parameters())
	}, func(r api.Report) error {
		if r.Generated {
			r.Notes = append(r.Notes, "This history is generated.")
		}
		for _, note := range append(r.Notes, r.Warnings...) {
			fmt.Fprintln(e.err, "note:", printable(note))
		}
		if c.CSV != "" {
			return report.WriteCSV(exact(e.out), &r, c.CSV)
		}
		return c.print(e.out, &r)
	})
}

const reportTime = "2006-01-02 15:04"

func (c *reportCmd) print(w io.Writer, r *api.Report) error {
	fmt.Fprintf(w, "%s, %s to %s (%s)\n", printable(r.Subject), r.From.Format(reportTime), r.To.Format(reportTime), r.Zone)
	tables := []*table{totalsTable(r)}
	for _, b := range r.Breakdowns {
		if c.By == "" {
			b.Rows = b.Rows[:min(len(b.Rows), shownRows/2)]
		}
		if len(b.Rows) > 0 {
			tables = append(tables, breakdownTable(b))
		}
	}
	if len(r.Titles) > 0 && c.By == "" && (r.Title == "" || r.TitleCount > 1) {
		tables = append(tables, titlesTable(r))
	}
	if len(r.Problems) > 0 {
		t := newTable("FROM", "FOR", "PROBLEM")
		for _, p := range r.Problems {
			t.line(p.From.Format(reportTime), span(p.To.Sub(p.From)), printable(p.Text))
		}
		tables = append(tables, t)
	}
	for _, t := range tables {
		fmt.Fprintln(w)
		if err := t.print(w); err != nil {
			return err
		}
	}
	return nil
}

func totalsTable(r *api.Report) *table {
	t := newTable()
	if e := r.Earlier; e != nil {
		t.line("", "THIS PERIOD", "FROM "+e.From.Format(reportTime))
	}
	line := func(name string, cell func(*api.ReportFigures) string) {
		cells := []any{name, cell(&r.Total)}
		if r.Earlier != nil {
			cells = append(cells, cell(&r.Earlier.Total))
		}
		t.line(cells...)
	}
	line("viewers", viewersCell)
	line("peak", func(f *api.ReportFigures) string {
		return fmt.Sprint(f.Peak, known(f.PeakAt, "", func(at time.Time) string { return " at " + at.Format(reportTime) }))
	})
	line("hours", hoursCell)
	line("starts", func(f *api.ReportFigures) string { return fmt.Sprintf("%d, and %d refused", f.Starts, f.Refusals) })
	line("first frame", func(f *api.ReportFigures) string {
		return known(f.StartTimes, "not reported", func(s api.StartTimes) string {
			return fmt.Sprintf("%.1fs, %s over 2s, of %d starts", s.Mean, percentOf(s.Slow), s.Starts)
		})
	})
	line("stalled", func(f *api.ReportFigures) string {
		return known(f.StalledShare, "not reported", func(share float64) string {
			return fmt.Sprintf("%.2f%% of the time of %s viewers", 100*share, reportingCell(f))
		})
	})
	line("bit rate", func(f *api.ReportFigures) string { return known(f.Bitrate, "-", units.BitRate) })
	line("from edges", func(f *api.ReportFigures) string { return units.BilledSize(f.EdgeBytes) })
	line("from CDNs", func(f *api.ReportFigures) string { return units.BilledSize(f.CDNBytes) })
	if r.Total.Finished != nil {
		line("videos finished", func(f *api.ReportFigures) string {
			var playbacks int64
			for _, n := range f.Reached {
				playbacks += n
			}
			return known(f.Finished, "-", func(share float64) string { return fmt.Sprintf("%s of %d playbacks", percentOf(share), playbacks) })
		})
	}
	money := moneyIn(r.Cost.Currency)
	for _, cdn := range r.Cost.CDNs {
		t.line("cost of "+printable(cdn.CDN), known(cdn.Cost, "no price", money)+" for "+units.BilledSize(cdn.Bytes))
	}
	if r.Cost.Saved != nil {
		t.line("saved by edges", money(*r.Cost.Saved))
	}
	return t
}

func breakdownTable(b api.ReportBreakdown) *table {
	if b.By == "reason" {
		t := newTable("REFUSED FOR", "TIMES", "MEANING")
		for _, row := range b.Rows {
			t.line(printable(row.Value), row.Refusals, printable(row.Text))
		}
		return t
	}
	t := newTable(strings.ToUpper(b.By), "VIEWERS", "PEAK", "HOURS", "REFUSED", "STALLED", "REPORTING", "FIRST FRAME", "TIMED", "TROUBLE")
	for _, row := range b.Rows {
		f := &row.ReportFigures
		stalled := known(f.StalledShare, "-", func(share float64) string { return fmt.Sprintf("%.2f%%", 100*share) })
		first := known(f.StartTimes, "-", func(s api.StartTimes) string { return fmt.Sprintf("%.1fs", s.Mean) })
		peak := strconv.FormatInt(f.Peak, 10)
		if f.Peak == 0 && f.Hours > 0 { // as for the viewers who are in no row
			peak = "-"
		}
		t.line(printable(row.Value), viewersCell(f), peak, hoursCell(f), f.Refusals, stalled, reportingCell(f), first,
			cmp.Or(f.StartTimes, &api.StartTimes{}).Starts, strings.ReplaceAll(row.Trouble, "_", " "))
	}
	return t
}

func titlesTable(r *api.Report) *table {
	t := newTable("NAME", "TITLE", "VIEWERS", "PEAK", "HOURS", "STARTS", "FINISHED", "SENT", "COST")
	for _, x := range r.Titles {
		f := &x.ReportFigures
		t.line(printable(x.Name), printable(x.Title), viewersCell(f), f.Peak, hoursCell(f), f.Starts, finishedCell(f),
			units.BilledSize(f.EdgeBytes+f.CDNBytes), known(x.Cost, "-", moneyIn(r.Cost.Currency)))
	}
	if more := r.TitleCount - len(r.Titles); more > 0 {
		t.line(fmt.Sprintf("and %d more", more))
	}
	return t
}

// known returns the text of a figure, or another if there is none.
func known[T any](figure *T, otherwise string, text func(T) string) string {
	if figure == nil {
		return otherwise
	}
	return text(*figure)
}

func viewersCell(f *api.ReportFigures) string {
	return known(f.Viewers, "-", func(n int64) string { return estimate(int(n), f.Margin == 0) })
}

func reportingCell(f *api.ReportFigures) string {
	return known(f.Reporting, "-", func(n int64) string { return estimate(int(n), f.Margin == 0) })
}

func hoursCell(f *api.ReportFigures) string { return fmt.Sprintf("%.2f", f.Hours) }

func finishedCell(f *api.ReportFigures) string { return known(f.Finished, "-", percentOf) }

func moneyIn(currency string) func(float64) string {
	return func(amount float64) string {
		return strings.TrimSpace(fmt.Sprintf("%.2f %s", amount, printable(currency)))
	}
}
