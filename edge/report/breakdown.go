package report

import (
	"cmp"
	"slices"

	"weir/edge/history"
	"weir/internal/protocol/api"
)

// splitNames returns the names of the splits from [history.Country] on.
func splitNames() []string {
	return []string{"country", "network", "device", "form", "edge", "cdn", "reason"}
}

func (d *draft) breakdowns(t *history.Title) []api.ReportBreakdown {
	out := []api.ReportBreakdown{}
	for i, name := range splitNames() {
		if d.by == "" || d.by == name {
			out = append(out, api.ReportBreakdown{By: name, Rows: d.rowsOf(t, history.Country+history.Split(i))})
		}
	}
	return out
}

// maxRows is how many rows a breakdown has, however many networks a year has seen.
const maxRows = 1000

// rowsOf returns those of a split with the worst first, and then the viewers who are in none of them.
func (d *draft) rowsOf(t *history.Title, by history.Split) []api.ReportRow {
	rows, harm, rest := []api.ReportRow{}, map[string]float64{}, t.Figures
	for p, r := range t.Parts {
		if p.By == by && p.Value != history.Other {
			row := api.ReportRow{Value: p.Value, ReportFigures: figuresOf(r, d.zone)}
			if by == history.Reason {
				row.Text = explain(p.Value)
			} else {
				harm[p.Value], row.Trouble = judge(r, without(t.Figures, &r.Figures))
			}
			rows = append(rows, row)
		}
	}
	slices.SortFunc(rows, func(a, b api.ReportRow) int {
		return cmp.Or(cmp.Compare(harm[b.Value], harm[a.Value]), cmp.Compare(b.Hours, a.Hours), cmp.Compare(b.Refusals, a.Refusals),
			cmp.Compare(a.Value, b.Value))
	})
	rows = rows[:min(len(rows), maxRows)]
	for _, row := range rows {
		rest = without(rest, &t.Parts[history.Part{By: by, Value: row.Value}].Figures)
	}
	const noticeable = 200 // less than one in so many comes from rounding
	if len(rows) > 0 && by != history.CDN && by != history.Reason && rest[history.Watched] > t.Figures[history.Watched]/noticeable {
		rows = append(rows, api.ReportRow{Value: history.Other, ReportFigures: figuresOf(&history.Row{Figures: rest}, d.zone)})
	}
	return rows
}

// without returns the figures of the other viewers. Their peak is not known.
func without(whole history.Figures, part *history.Figures) history.Figures {
	for m := range whole {
		whole[m] = max(whole[m]-part[m], 0)
	}
	whole[history.Peak] = 0
	return whole
}

// A symptom is one way in which viewers can do badly.
type symptom struct {
	name string
	unit float64 // by how much its rate is noticeably worse
	// rate returns how badly some viewers have done, and on how many of them that rests.
	rate func(f *history.Figures, reporting int64) (rate float64, cases int64)
}

func symptoms() []symptom {
	return []symptom{
		{"stalls", 0.005, func(f *history.Figures, reporting int64) (float64, int64) {
			return *cmp.Or(stalledShare(f), new(0.0)), reporting
		}},
		{"slow_starts", 0.5, func(f *history.Figures, _ int64) (float64, int64) {
			times := cmp.Or(startTimesOf(f), &api.StartTimes{})
			return times.Mean, times.Starts
		}},
		{"refusals", 0.1, func(f *history.Figures, _ int64) (float64, int64) {
			attempts := f[history.Starts] + f[history.Refusals]
			return float64(f[history.Refusals]) / float64(max(attempts, 1)), attempts
		}},
	}
}

const (
	// A rate that rests on so many viewers counts half, so that one bad line does not stand before a bad network.
	halfTrust = 20
	// Trouble needs so many viewers, whose rate is so many times that of the others.
	leastCases  = 3
	leastFactor = 1.5
)

// judge returns how much worse some viewers have done than the others, and the name of their trouble if that is clear.
// Those with trouble have the highest harm.
func judge(r *history.Row, others history.Figures) (harm float64, trouble string) {
	_, reporting, _ := r.Viewers.Count()
	for _, s := range symptoms() {
		own, cases := s.rate(&r.Figures, reporting)
		usual, compared := s.rate(&others, min(others[history.Reported], 1))
		if compared == 0 {
			continue
		}
		excess := (own - usual) / s.unit
		weighed := max(excess, 0) * float64(cases) / float64(cases+halfTrust)
		if excess >= 1 && own >= leastFactor*usual && cases >= leastCases {
			if 1+weighed > harm {
				harm, trouble = 1+weighed, s.name
			}
		} else {
			harm = max(harm, weighed/(1+weighed))
		}
	}
	return harm, trouble
}
