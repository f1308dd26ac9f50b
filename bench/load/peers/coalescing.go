package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

// coalescing is the table of who asks for what no cache has yet: all clients at the same moment,
// for one object that its origin is still sending.
func (o *options) coalescing(from *origin) (map[string]string, error) {
	cells := slices.DeleteFunc([]cell{
		{name: "1000 clients", once: true, conns: 1000, reads: true},
		{name: "5000 clients", once: true, conns: 5000, reads: true},
	}, func(c cell) bool { return !o.wants(c.name) })
	if len(cells) == 0 {
		return nil, nil
	}
	servers, stop, err := o.start(from, caches)
	if err != nil {
		return nil, err
	}
	defer stop()
	rounds, _ := o.turns(3, 0)
	var b strings.Builder
	b.WriteString("One object of 2 MiB that no cache has, sent by its origin over 1 s.\n\n")
	for _, c := range cells {
		fmt.Fprintf(os.Stderr, "%s ", c.name)
		runs := make([][]rush, len(servers))
		for round := range rounds {
			for i, s := range servers {
				c.paths = []string{fmt.Sprintf("/paced/%d-%d-%d/2097152.ts", c.conns, round, i)} // nobody has it
				r, err := o.load(s, &c, time.Minute)
				if err != nil {
					return nil, err
				}
				runs[i] = append(runs[i], rush{r, from.fetches(c.paths[0])})
				fmt.Fprint(os.Stderr, ".")
			}
		}
		fmt.Fprintln(os.Stderr)
		b.WriteString(rushes(c.name, servers, runs))
	}
	return map[string]string{"coalescing.md": b.String()}, nil
}

// A rush is what came of one moment in which all asked.
type rush struct {
	run
	fetches int // of the origin
}

// rushes is the table of one cell: the median of each value, and the most fetches.
func rushes(name string, servers []*server, runs [][]rush) string {
	var b strings.Builder
	fmt.Fprintf(&b, "### %s\n\n| server | origin fetches, at most | first byte p50 ms | p99 ms | last byte p50 ms | p99 ms | server CPU ms | MiB |\n|---|---|---|---|---|---|---|---|\n", name)
	busy := 0.0
	for i, s := range servers {
		middle := func(of func(rush) float64) float64 { return middleOf(runs[i], of) }
		most := 0
		for _, r := range runs[i] {
			most, busy = max(most, r.fetches), max(busy, r.ClientCPU/r.Seconds)
		}
		fmt.Fprintf(&b, "| %s | %d | %.0f | %.0f | %.0f | %.0f | %.0f | %.0f |\n", s.name, most,
			middle(func(r rush) float64 { return r.First.P50 }), middle(func(r rush) float64 { return r.First.P99 }),
			middle(func(r rush) float64 { return r.Done.P50 }), middle(func(r rush) float64 { return r.Done.P99 }),
			middle(func(r rush) float64 { return 1000 * r.cpu.Seconds() }), middle(func(r rush) float64 { return float64(r.memory >> 20) }))
	}
	fmt.Fprintf(&b, "\nThe client was busy %.0f %% of the time at most.\n\n", 100*busy)
	return b.String()
}
