package main

import (
	"fmt"
	"os"
	"slices"
	"time"
)

// A cell is one case that is measured.
type cell struct {
	name  string
	paths []string
	conns int
	reads bool // the client reads what it gets, as players do
	once  bool // each connection asks once, all at the same moment
}

func many(n int, size string) (paths []string) {
	for i := range n {
		paths = append(paths, fmt.Sprintf("/w%d/%s", i, size))
	}
	return paths
}

// hits is the table of plain HTTP/1.1: every answer is in the cache.
func (o *options) hits(from *origin) (map[string]string, error) {
	servers, all, err := o.measure(from, []cell{
		{name: "2 KiB, 64 connections", paths: []string{"/2048.m3u8"}, conns: 64},
		{name: "2 KiB, 256 connections", paths: []string{"/2048.m3u8"}, conns: 256},
		{name: "2 KiB, 256 connections, client reads", paths: []string{"/2048.m3u8"}, conns: 256, reads: true},
		{name: "64 KiB, 64 connections", paths: []string{"/65536.ts"}, conns: 64},
		{name: "512 KiB, 256 connections", paths: []string{"/524288.ts"}, conns: 256},
		{name: "512 KiB, 256 connections, client reads", paths: []string{"/524288.ts"}, conns: 256, reads: true},
		{name: "512 KiB, 1000 connections, client reads", paths: []string{"/524288.ts"}, conns: 1000, reads: true},
		{name: "2 MiB, 64 connections", paths: []string{"/2097152.ts"}, conns: 64},
		{name: "256 objects of 1 MiB, 64 connections", paths: many(256, "1048576.ts"), conns: 64},
	})
	if err != nil || len(all) == 0 {
		return nil, err
	}
	return map[string]string{"hits.md": report(servers, all), "hits.svg": plot(servers, all)}, nil
}

// measure has the servers answer each cell in turns, from their caches.
func (o *options) measure(from *origin, cells []cell) ([]*server, []outcome, error) {
	cells = slices.DeleteFunc(cells, func(c cell) bool { return !o.wants(c.name) })
	if len(cells) == 0 {
		return nil, nil, nil
	}
	var paths []string
	for _, c := range cells {
		paths = append(paths, c.paths...)
	}
	servers, stop, err := o.start(from, func(string) bool { return true }, paths...)
	if err != nil {
		return nil, nil, err
	}
	defer stop()
	rounds, each := o.turns(3, 3*time.Second)
	var all []outcome
	for _, c := range cells {
		fmt.Fprintf(os.Stderr, "%s ", c.name)
		got := outcome{cell: c, runs: make([][]run, len(servers))}
		for _, s := range servers { // from here on all are hits
			if _, err := o.load(s, &c, time.Second); err != nil {
				return nil, nil, err
			}
		}
		for range rounds {
			for i, s := range servers {
				r, err := o.load(s, &c, each)
				if err != nil {
					return nil, nil, err
				}
				got.runs[i] = append(got.runs[i], r)
				fmt.Fprint(os.Stderr, ".")
			}
		}
		fmt.Fprintln(os.Stderr)
		all = append(all, got)
	}
	return servers, all, nil
}

// A run is what was measured of one server at one time.
type run struct {
	tally
	cpu    time.Duration
	memory int64
}

func (r run) perRequest() float64 { return r.cpu.Seconds() * 1e6 / float64(max(r.Requests, 1)) }

// An outcome is all that was measured in one cell, by server.
type outcome struct {
	cell cell
	runs [][]run
}

// median returns the run with the median of what a request costs.
func median(runs []run) run {
	sorted := slices.Clone(runs)
	slices.SortFunc(sorted, func(a, b run) int { return int(1000 * (a.perRequest() - b.perRequest())) })
	return sorted[len(sorted)/2]
}
