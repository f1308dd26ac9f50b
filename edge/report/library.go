package report

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"weir/edge/history"
	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
)

// A library makes a report's list of titles.
type library struct {
	*draft
	sums   history.Tally     // by the name of their row
	labels map[string]string // of the series
	listed []string          // in order
	count  int
}

// rowOf returns the row in which a title counts, or "" if the list leaves it out.
func (l *library) rowOf(name string) string {
	isVideo := strings.HasPrefix(name, "/vod/")
	switch l.kind {
	case "channels":
		if strings.HasPrefix(name, "/") || name == history.Other {
			return ""
		}
	case "videos":
		if !isVideo {
			return ""
		}
	case "series":
		e := l.titles.Find(dirOf(name))
		if e == nil || l.titles.SeriesOf(e) == nil {
			return ""
		}
		name = seriesPrefix + l.titles.SeriesOf(e).Slug
		l.labels[name] = e.Series
	}
	return name
}

// choose implements [history.Query.Choose].
func (l *library) choose(watched history.Tally) history.Tally {
	l.sums, l.labels = history.Tally{}, map[string]string{}
	for name, t := range watched {
		if row := l.rowOf(name); row != "" {
			l.sums.Title(row).Figures.Add(&t.Figures)
		}
	}
	order := -1
	if l.order == "least" {
		order = 1
		l.addUnwatched()
	}
	l.listed = slices.SortedFunc(maps.Keys(l.sums), func(a, b string) int {
		return cmp.Or(order*cmp.Compare(l.sums[a].Figures[history.Watched], l.sums[b].Figures[history.Watched]), strings.Compare(a, b))
	})
	l.count, l.listed = len(l.listed), l.listed[:min(len(l.listed), l.limit)]
	rows, chosen := history.Tally{}, history.Tally{}
	for _, row := range l.listed {
		rows[row] = l.sums[row]
	}
	for name := range watched {
		if sum := rows[l.rowOf(name)]; sum != nil {
			chosen[name] = sum
		}
	}
	return chosen
}

// addUnwatched adds the titles that apps list and nobody has watched.
func (l *library) addUnwatched() {
	names := l.asked
	if titles := cmp.Or(l.titles, &lineup.Lineup{}); names == nil {
		for _, e := range slices.Concat(titles.Channels, titles.Videos) {
			names = append(names, nameOf(e))
		}
	}
	for _, name := range names {
		if row := l.rowOf(name); row != "" {
			l.sums.Title(row)
		}
	}
}

func (l *library) rows(p prices) []api.ReportTitle {
	out := make([]api.ReportTitle, len(l.listed))
	for i, name := range l.listed {
		t := l.sums[name]
		out[i] = api.ReportTitle{Name: name, Title: cmp.Or(l.labels[name], l.labelOf(name)), ReportFigures: figuresOf(&t.Row, l.zone)}
		if t.Figures[history.CDNBytes] > 0 {
			out[i].Cost = p.costOf(t).Total
		}
	}
	return out
}
