package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

// viewers is how many connections every case of the table tls has.
const viewers = 64

// A secureCell is one case that is measured over TLS.
type secureCell struct {
	name    string
	path    string
	streams int // requests at once on a connection of HTTP/2; 0: HTTP/1.1
	conns   int
}

func secureCells() []secureCell {
	const small, middle, large = "/2048.m3u8", "/65536.ts", "/524288.ts"
	return []secureCell{
		{"HTTP/2, 1 stream, 2 KiB", small, 1, viewers},
		{"HTTP/2, 1 stream, 64 KiB", middle, 1, viewers},
		{"HTTP/2, 1 stream, 512 KiB", large, 1, viewers},
		{"HTTP/2, 8 streams, 2 KiB", small, 8, viewers},
		{"HTTP/2, 8 streams, 64 KiB", middle, 8, viewers},
		{"HTTP/1.1, 2 KiB", small, 0, viewers},
		{"HTTP/1.1, 512 KiB", large, 0, viewers},
	}
}

// A secureOutcome is all that was measured in one cell, by server.
type secureOutcome struct {
	name  string
	turns [][]turn
}

// tls is the table of cache hits over TLS 1.3 with AES-128-GCM. Varnish speaks no TLS, and Traffic
// Server is left out. Where requests fail it returns the table, which counts them, and an error.
func (o *options) tls(from *origin) (map[string]string, error) {
	cells := slices.DeleteFunc(secureCells(), func(c secureCell) bool { return !o.wants(c.name) })
	if len(cells) == 0 {
		return nil, nil
	}
	servers, stop, err := o.startWarm(from, cells)
	if err != nil {
		return nil, err
	}
	defer stop()
	rounds, each := o.turns(7, time.Second)
	var all []secureOutcome
	for _, c := range cells {
		got, err := o.takeTurns(servers, []secureCell{c}, rounds, each)
		if err != nil {
			return nil, err
		}
		all = append(all, got...)
	}
	head := fmt.Sprintf("Cache hits over TLS 1.3 with AES-128-GCM, %d connections; medians of %d turns of %v.\n\n", viewers, rounds, each)
	return map[string]string{"tls.md": head + secureReport(namesOf(servers), all)}, failures(servers, all)
}

// startWarm starts the servers that speak TLS, and has them cache what the cells request.
func (o *options) startWarm(from *origin, cells []secureCell) (servers []*server, stop func(), err error) {
	var files []string
	for _, c := range cells {
		file, _, _ := strings.Cut(c.path, "?")
		files = append(files, file)
	}
	servers, stop, err = o.start(from, encrypts, files...)
	if err != nil {
		return nil, nil, err
	}
	for _, s := range servers {
		for _, c := range cells {
			if err := s.ready(c.path); err != nil {
				stop()
				return nil, nil, err
			}
		}
	}
	return servers, stop, nil
}

// takeTurns measures each server in each cell once in every round, and then takes the profiles that were asked for.
func (o *options) takeTurns(servers []*server, cells []secureCell, rounds int, each time.Duration) ([]secureOutcome, error) {
	var all []secureOutcome
	for _, c := range cells {
		fmt.Fprintf(os.Stderr, "%s; ", c.name)
		all = append(all, secureOutcome{c.name, make([][]turn, len(servers))})
	}
	for range rounds {
		for i, s := range servers {
			for j, c := range cells {
				t, err := o.h2load(s, c, each)
				if err != nil {
					return nil, err
				}
				all[j].turns[i] = append(all[j].turns[i], t)
				fmt.Fprint(os.Stderr, ".")
			}
		}
	}
	fmt.Fprintln(os.Stderr)
	for _, s := range servers {
		for _, c := range cells {
			if err := o.profile(s, c, each); err != nil {
				return nil, err
			}
		}
	}
	return all, nil
}

func namesOf(servers []*server) (names []string) {
	for _, s := range servers {
		names = append(names, s.name)
	}
	return names
}

// failures returns an error for each server and cell in which requests failed.
func failures(servers []*server, all []secureOutcome) (err error) {
	for _, c := range all {
		for i, s := range servers {
			if n := failedIn(c.turns[i]); n > 0 {
				err = errors.Join(err, fmt.Errorf("%s, %s: %d requests failed\n%s", s.name, c.name, n, tail(s.said.String())))
			}
		}
	}
	return err
}

func failedIn(turns []turn) (n int64) {
	for _, t := range turns {
		n += t.failed
	}
	return n
}

// secureReport is two tables with a row for each cell, of processor time and of the 99th percentile,
// and then one with a row for each cell and server.
func secureReport(names []string, all []secureOutcome) string {
	var b strings.Builder
	b.WriteString("### Server CPU, µs a request\n\n")
	compare(&b, names, all, "%.1f", turn.perRequest)
	b.WriteString("### p99, ms\n\n")
	compare(&b, names, all, "%.2f", func(t turn) float64 { return t.done.P99 })
	b.WriteString("### Each server\n\n")
	b.WriteString("| case | server | CPU µs/request | least to most | requests/s | p50 ms | p99 ms | slowest connection, % of the mean | client busy, % | failed or not 200 |\n")
	b.WriteString("|---|---|--:|--:|--:|--:|--:|--:|--:|--:|\n")
	for _, c := range all {
		for i, name := range names {
			turns := c.turns[i]
			least, most, slowest := turns[0].perRequest(), 0.0, 1.0
			for _, t := range turns {
				least, most, slowest = min(least, t.perRequest()), max(most, t.perRequest()), min(slowest, t.slowest)
			}
			fmt.Fprintf(&b, "| %s | %s | %.1f | %.1f to %.1f | %.0f | %.2f | %.2f | %.0f | %.0f | %d |\n", c.name, name,
				middleOf(turns, turn.perRequest), least, most,
				middleOf(turns, func(t turn) float64 { return float64(t.requests) / t.took.Seconds() }),
				middleOf(turns, func(t turn) float64 { return t.done.P50 }), middleOf(turns, func(t turn) float64 { return t.done.P99 }),
				100*slowest, 100*middleOf(turns, func(t turn) float64 { return t.clientBusy }), failedIn(turns))
		}
	}
	return b.String() + "\n"
}

// compare writes the median of a value, of which less is better, for each cell and server, and for
// each weir how many times its value that of the best peer is. A server whose requests failed has no
// value: failing is cheap.
func compare(b *strings.Builder, names []string, all []secureOutcome, format string, of func(turn) float64) {
	var weirs []int
	columns := slices.Clone(names)
	for i, name := range names {
		if !isPeer(name) && slices.ContainsFunc(names, isPeer) {
			weirs, columns = append(weirs, i), append(columns, "best peer ÷ "+name)
		}
	}
	fmt.Fprintf(b, "| case | %s |\n|---|%s\n", strings.Join(columns, " | "), strings.Repeat("--:|", len(columns)))
	for _, c := range all {
		row, values, best := []string{c.name}, make([]float64, len(names)), -1
		for i, name := range names {
			if failedIn(c.turns[i]) > 0 {
				row = append(row, "failed")
				continue
			}
			values[i] = middleOf(c.turns[i], of)
			row = append(row, fmt.Sprintf(format, values[i]))
			if isPeer(name) && (best < 0 || values[i] < values[best]) {
				best = i
			}
		}
		for _, i := range weirs {
			if values[i] == 0 || best < 0 {
				row = append(row, "-")
			} else {
				row = append(row, fmt.Sprintf("%.2f", ratio(c.turns[best], c.turns[i], of)))
			}
		}
		fmt.Fprintf(b, "| %s |\n", strings.Join(row, " | "))
	}
	b.WriteString("\n")
}

// ratio returns the median over the rounds of a value of the peer divided by that of weir. The turns of a round
// follow each other, so a change in the machine's speed between rounds cancels out.
func ratio(peer, weir []turn, of func(turn) float64) float64 {
	ratios := make([]float64, len(weir))
	for round := range weir {
		ratios[round] = of(peer[round]) / of(weir[round])
	}
	return middleOf(ratios, func(r float64) float64 { return r })
}
