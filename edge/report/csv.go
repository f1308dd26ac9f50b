package report

import (
	"cmp"
	"encoding/csv"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/format/spreadsheet"
	"weir/internal/protocol/api"
)

// WriteCSV writes one of a report's [Tables]; "": the curve. What is not known is an empty cell.
func WriteCSV(w io.Writer, r *api.Report, table string) error {
	return csv.NewWriter(w).WriteAll(linesOf(r, table))
}

func linesOf(r *api.Report, table string) (lines [][]string) {
	zone, err := time.LoadLocation(r.Zone) // times that have come as JSON have only their offsets
	if err != nil {
		zone = time.UTC // this machine does not know when its clocks go back
	}
	head := func(first ...string) {
		lines = append(lines, append(first, strings.Fields(`viewers viewers_margin peak peak_at hours starts refusals edge_bytes cdn_bytes bitrate
			reporting_viewers reported_hours stalls stalled_seconds stalled_share errors timed_starts mean_start_seconds slow_start_share
			finished_share mean_progress`)...))
	}
	line := func(f *api.ReportFigures, first ...string) { lines = append(lines, append(first, cellsOf(f, zone)...)) }
	switch table {
	case "", "curve":
		return curveLines(r.Curve, zone)
	case "total":
		head("subject", "from", "to", "zone", "cost", "saved", "currency")
		subject := spreadsheet.Text(r.Subject)
		line(&r.Total, subject, timeCell(&r.From, zone), timeCell(&r.To, zone), r.Zone, cell(r.Cost.Total), cell(r.Cost.Saved), spreadsheet.Text(r.Cost.Currency))
		if e := r.Earlier; e != nil {
			line(&e.Total, subject, timeCell(&e.From, zone), timeCell(&e.To, zone), r.Zone, "", "", "")
		}
	case "titles":
		head("name", "title", "cost")
		for _, t := range r.Titles {
			line(&t.ReportFigures, spreadsheet.Text(t.Name), spreadsheet.Text(t.Title), cell(t.Cost))
		}
	case "starts":
		lines = [][]string{{"up_to_seconds", "starts"}}
		for _, c := range cmp.Or(r.Total.StartTimes, &api.StartTimes{}).Classes {
			lines = append(lines, []string{cell(c.UpTo), cell(&c.Starts)})
		}
	case "cost":
		lines = [][]string{{"cdn", "bytes", "cost", "currency"}}
		for _, c := range r.Cost.CDNs {
			lines = append(lines, []string{spreadsheet.Text(c.CDN), cell(&c.Bytes), cell(c.Cost), spreadsheet.Text(r.Cost.Currency)})
		}
	case "problems":
		lines = [][]string{{"from", "to", "code", "subject", "text"}}
		for _, p := range r.Problems {
			lines = append(lines, []string{timeCell(&p.From, zone), timeCell(&p.To, zone), p.Code, spreadsheet.Text(p.Subject), spreadsheet.Text(p.Text)})
		}
	default:
		head(table, "trouble")
		if i := slices.IndexFunc(r.Breakdowns, func(b api.ReportBreakdown) bool { return b.By == table }); i >= 0 {
			for _, row := range r.Breakdowns[i].Rows {
				line(&row.ReportFigures, spreadsheet.Text(row.Value), row.Trouble)
			}
		}
	}
	return lines
}

func curveLines(curve []api.ReportPoint, zone *time.Location) [][]string {
	lines := [][]string{strings.Fields("start minutes peak hours starts refusals reported_hours stalled_share edge_bytes cdn_bytes")}
	for _, p := range curve {
		lines = append(lines, []string{timeCell(&p.Start, zone), cell(new(time.Duration(p.Length).Minutes())), cell(&p.Peak), cell(&p.Hours), cell(&p.Starts),
			cell(&p.Refusals), cell(&p.ReportedHours), cell(p.StalledShare), cell(&p.EdgeBytes), cell(&p.CDNBytes)})
	}
	return lines
}

func cellsOf(f *api.ReportFigures, zone *time.Location) []string {
	starts := []string{"0", "", ""}
	if s := f.StartTimes; s != nil {
		starts = []string{cell(&s.Starts), cell(&s.Mean), cell(&s.Slow)}
	}
	peak, stalls, stalled, failures := cell(&f.Peak), cell(&f.Stalls), cell(&f.Stalled), cell(&f.Errors)
	if f.Peak == 0 && f.Hours > 0 { // as for the viewers who are in no row
		peak = ""
	}
	if f.StalledShare == nil && f.Stalls == 0 && f.Errors == 0 { // no player has reported
		stalls, stalled, failures = "", "", ""
	}
	return slices.Concat([]string{cell(f.Viewers), cell(&f.Margin), peak, timeCell(f.PeakAt, zone), cell(&f.Hours), cell(&f.Starts), cell(&f.Refusals),
		cell(&f.EdgeBytes), cell(&f.CDNBytes), cell(f.Bitrate), cell(f.Reporting), cell(&f.ReportedHours), stalls, stalled,
		cell(f.StalledShare), failures}, starts, []string{cell(f.Finished), cell(f.Progress)})
}

// cell returns a number with at most six decimals.
func cell[N int64 | float64](n *N) string {
	if n == nil {
		return ""
	}
	return strings.TrimSuffix(strings.TrimRight(strconv.FormatFloat(float64(*n), 'f', 6, 64), "0"), ".")
}

// timeCell returns a time in its zone, as spreadsheets read it. One that comes twice, since clocks go back, has its offset too.
func timeCell(t *time.Time, zone *time.Location) string {
	if t == nil {
		return ""
	}
	const layout = "2006-01-02 15:04"
	clock := func(shift time.Duration) string { return t.Add(shift).In(zone).Format(layout) }
	for _, shift := range []time.Duration{30 * time.Minute, time.Hour, 2 * time.Hour} {
		if clock(shift) == clock(0) || clock(-shift) == clock(0) {
			return t.Format(layout + " -07:00")
		}
	}
	return t.Format(layout)
}
