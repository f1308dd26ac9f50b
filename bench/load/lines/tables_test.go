package lines

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"text/tabwriter"
)

// tables returns the results as Markdown that also reads well in a terminal.
func tables(viewings []*viewing, visits []visit) string {
	text := table(viewingRows(viewings, liveViewers, "behind", meanDistance))
	text += table(viewingRows(viewings, videoViewers, "seek", medianSeek))
	text += table(visitRows(visits))
	busy := slices.ContainsFunc(viewings, func(v *viewing) bool { return v.strain.tooBusy() }) ||
		slices.ContainsFunc(visits, func(v visit) bool { return v.strain.tooBusy() })
	if busy {
		text += "The machine was too busy for the marked rows. Stop its other work, or lower AT_ONCE.\n\n"
	}
	return text
}

// viewingRows has a row for each viewing of some viewers, and one for all of each viewer. Live channels and videos
// differ in one column.
func viewingRows(all []*viewing, viewers []string, heading string, column func([]*viewing) string) [][]string {
	rows := [][]string{{"trace", "viewer", "first frame", "stalls", "stalled", "skipped", "kbit/s", heading, "machine"}}
	add := func(name string, group ...*viewing) {
		rows = append(rows, []string{
			name,
			group[0].viewer,
			waited(medianWait(group, func(v *viewing) float64 { return v.First })),
			fmt.Sprint(sum(group, func(v *viewing) float64 { return float64(v.Stalls) })),
			seconds(sum(group, func(v *viewing) float64 { return v.Stalled })),
			seconds(sum(group, func(v *viewing) float64 { return v.Skipped })),
			fmt.Sprintf("%.0f", perSecondPlayed(group, func(v *viewing) float64 { return v.Kbit })),
			column(group),
			worst(group, func(v *viewing) strain { return v.strain }).String(),
		})
	}
	byViewer := map[string][]*viewing{}
	for _, v := range all {
		if slices.Contains(viewers, v.viewer) {
			add(v.trace.name, v)
			byViewer[v.viewer] = append(byViewer[v.viewer], v)
		}
	}
	for _, viewer := range viewers {
		if group := byViewer[viewer]; len(group) > 1 {
			add("all", group...)
		}
	}
	return rows
}

func meanDistance(group []*viewing) string {
	return seconds(perSecondPlayed(group, func(v *viewing) float64 { return v.Behind }))
}

func medianSeek(group []*viewing) string {
	return waited(medianWait(group, func(v *viewing) float64 { return v.Seek }))
}

func visitRows(visits []visit) [][]string {
	rows := [][]string{{"trace", "viewer", "first frame", "change of channel", "scripts loaded", "machine"}}
	add := func(name string, group ...visit) {
		scriptBytes := sum(group, func(v visit) float64 { return float64(v.first.ScriptBytes) })
		rows = append(rows, []string{
			name,
			"returning",
			waited(medianWait(group, func(v visit) float64 { return v.first.First })),
			waited(medianWait(group, func(v visit) float64 { return v.change.First })),
			fmt.Sprintf("%.0f kB", scriptBytes/1000/float64(len(group))),
			worst(group, func(v visit) strain { return v.strain }).String(),
		})
	}
	for _, v := range visits {
		add(v.trace.name, v)
	}
	if len(visits) > 1 {
		add("all", visits...)
	}
	return rows
}

// startTables lists the requests before each viewing's first frame.
func startTables(viewings []*viewing) (text string) {
	for _, v := range viewings {
		rows := [][]string{{"request", "sent", "first byte", "last byte", "bytes"}}
		for _, r := range v.Start {
			rows = append(rows, []string{r.Path, finely(r.Sent), finely(r.First), finely(r.Last), fmt.Sprint(r.Bytes)})
		}
		text += fmt.Sprintf("## %s over %s: first frame %s\n\n%s", v.viewer, v.trace.name, waited(v.First), table(rows))
	}
	return text
}

// table aligns rows below their headings. Without any it returns nothing.
func table(rows [][]string) string {
	if len(rows) == 1 {
		return ""
	}
	rule := slices.Repeat([]string{"--"}, len(rows[0]))
	var text strings.Builder
	w := tabwriter.NewWriter(&text, 0, 0, 1, ' ', 0)
	for _, row := range slices.Insert(rows, 1, rule) {
		fmt.Fprintf(w, "| %s\t|\n", strings.Join(row, "\t| "))
	}
	_ = w.Flush() // a Builder does not fail
	return text.String() + "\n"
}

func sum[T any](group []T, value func(T) float64) (total float64) {
	for _, item := range group {
		total += value(item)
	}
	return total
}

func perSecondPlayed(group []*viewing, value func(*viewing) float64) float64 {
	played := sum(group, func(v *viewing) float64 { return v.Played })
	if played == 0 {
		return 0
	}
	return sum(group, value) / played
}

// medianWait returns the median of waits for a frame. A wait of 0 never ended, and so is the longest.
func medianWait[T any](group []T, wait func(T) float64) float64 {
	var waits []float64
	for _, item := range group {
		if w := wait(item); w > 0 {
			waits = append(waits, w)
		} else {
			waits = append(waits, math.Inf(1))
		}
	}
	return median(waits)
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

func worst[T any](group []T, of func(T) strain) (s strain) {
	for _, item := range group {
		s.load = max(s.load, of(item).load)
		s.late = max(s.late, of(item).late)
	}
	return s
}

func seconds(n float64) string { return fmt.Sprintf("%.1f s", n) }

func finely(seconds float64) string { return fmt.Sprintf("%.2f s", seconds) }

// waited writes a wait for a frame.
func waited(n float64) string {
	if n == 0 || math.IsInf(n, 1) {
		return "never"
	}
	return seconds(n)
}
