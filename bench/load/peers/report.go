package main

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// report is a table for each cell.
func report(servers []*server, all []outcome) string {
	var b strings.Builder
	for _, c := range all {
		fmt.Fprintf(&b, "### %s\n\n| server | requests/s | GB/s | server CPU µs/request | s/GB | least CPU = 1 | p50 ms | p99 ms | MiB |\n|---|---|---|---|---|---|---|---|---|\n", c.cell.name)
		least := math.Inf(1)
		for i := range servers {
			m := median(c.runs[i])
			least = min(least, m.perRequest())
		}
		for i, s := range servers {
			m := median(c.runs[i])
			fmt.Fprintf(&b, "| %s | %.0f | %.2f | %.1f | %.3f | %.2f | %.2f | %.2f | %d |\n", s.name, float64(m.Requests)/m.Seconds,
				float64(m.Bytes)/m.Seconds/1e9, m.perRequest(), m.cpu.Seconds()*1e9/float64(max(m.Bytes, 1)), m.perRequest()/least, m.Done.P50, m.Done.P99, m.memory>>20)
		}
		busy := 0.0
		for i := range servers {
			for _, r := range c.runs[i] {
				busy = max(busy, r.ClientCPU/r.Seconds)
			}
		}
		fmt.Fprintf(&b, "\nThe client was busy %.0f %% of the time at most.\n\n", 100*busy)
	}
	return b.String()
}

// middleOf returns the median of a value of all runs.
func middleOf[R any](runs []R, of func(R) float64) float64 {
	var all []float64
	for _, r := range runs {
		all = append(all, of(r))
	}
	slices.Sort(all)
	return all[len(all)/2]
}

var colours = []string{"#1f77b4", "#2ca02c", "#ff7f0e", "#d62728", "#9467bd", "#8c564b"}

// plot draws what a request costs each server, as a multiple of what it costs the first.
func plot(servers []*server, all []outcome) string {
	const left, bar, gap, unit = 300, 14, 18, 110
	var b strings.Builder
	y := 40
	for _, c := range all {
		fmt.Fprintf(&b, `<text x="%d" y="%d" text-anchor="end">%s</text>`+"\n", left-10, y+bar*len(servers)/2+4, c.cell.name)
		first := median(c.runs[0])
		for i := range servers {
			m := median(c.runs[i])
			times := m.perRequest() / first.perRequest()
			fmt.Fprintf(&b, `<rect x="%d" y="%d" width="%.0f" height="%d" fill="%s"/><text x="%.0f" y="%d">%.1f</text>`+"\n",
				left, y, min(times, 6)*unit, bar-2, colours[i%len(colours)], left+min(times, 6)*unit+5, y+bar-4, times)
			y += bar
		}
		y += gap
	}
	for i, s := range servers {
		fmt.Fprintf(&b, `<rect x="%d" y="12" width="12" height="12" fill="%s"/><text x="%d" y="22">%s</text>`+"\n", left+130*i, colours[i%len(colours)], left+130*i+16, s.name)
	}
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" font-family="sans-serif" font-size="12">`+"\n"+
		`<rect width="100%%" height="100%%" fill="white"/>`+"\n%s</svg>\n", left+7*unit, y, b.String())
}
