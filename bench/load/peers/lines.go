package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"
)

// lines is the table of viewers whose lines are slow, over HTTP/2: one segment after the other comes
// on the connection on which they ask for a playlist and for audio.
func (o *options) lines(from *origin) (map[string]string, error) {
	cells := slices.DeleteFunc([]party{
		{"10 viewers in low latency", 10, 1, false},
		{"100 viewers in low latency", 100, 1, false},
		{"100 viewers who fetch 3 segments at once, in low latency", 100, 3, false},
		{"100 steady viewers", 100, 1, true},
	}, func(p party) bool { return !o.wants(p.name) })
	if len(cells) == 0 {
		return nil, nil
	}
	servers, stop, err := o.start(from, encrypts, "/2097152.ts", "/131072.aac")
	if err != nil {
		return nil, err
	}
	defer stop()
	rounds, each := o.turns(3, 3*time.Second)
	var b strings.Builder
	fmt.Fprintf(&b, "Lines of %d Mbit/s each, HTTP/2 over TLS 1.3, segments of 2 MiB, audio of 128 KiB.\n\n", lineRate*8/1_000_000)
	for _, p := range cells {
		fmt.Fprintf(os.Stderr, "%s ", p.name)
		runs := make([][]watched, len(servers))
		for round := range rounds + 1 {
			for i, s := range servers {
				r, err := o.watch(s, p, each)
				if err != nil {
					return nil, err
				}
				if round > 0 { // from then on all are hits
					runs[i] = append(runs[i], r)
				}
				fmt.Fprint(os.Stderr, ".")
			}
		}
		fmt.Fprintln(os.Stderr)
		b.WriteString(watchedBy(p, servers, runs))
	}
	return map[string]string{"lines.md": b.String()}, nil
}

// A party is some viewers, and how many segments each of them fetches at once.
type party struct {
	name            string
	viewers, beside int
	steady          bool // their requests for playlists are no blocking reloads
}

// watched is what came of a party.
type watched struct {
	List, Sound spread // milliseconds, until it was there
	Bytes       int64  // of segments
	Seconds     float64
	ClientCPU   float64 // seconds
	cpu         time.Duration
}

// watch has a party, in a process of its own, ask a server.
func (o *options) watch(s *server, p party, d time.Duration) (w watched, err error) {
	self, err := os.Executable()
	if err != nil {
		return w, err
	}
	before, _ := s.usage()
	cmd := exec.Command("taskset", "-c", o.clientCPUs, self, "watch", "-viewers", strconv.Itoa(p.viewers), "-beside", strconv.Itoa(p.beside),
		"-steady="+strconv.FormatBool(p.steady), "-for", d.String(), "https://"+s.secure+s.prefix)
	cmd.Stderr = os.Stderr
	text, err := cmd.Output()
	after, _ := s.usage()
	if err == nil {
		err = json.Unmarshal(text, &w)
	}
	if err != nil {
		return w, fmt.Errorf("%s, %s: %w\n%s", s.name, p.name, err, tail(s.said.String()))
	}
	w.cpu = after - before
	return w, nil
}

// watchedBy is the table of one cell: the median of each value.
func watchedBy(p party, servers []*server, runs [][]watched) string {
	var b strings.Builder
	fmt.Fprintf(&b, "### %s\n\n| server | playlist p50 ms | p99 ms | audio p50 ms | p99 ms | segments, Mbit/s each | server CPU s/GB |\n|---|---|---|---|---|---|---|\n", p.name)
	busy := 0.0
	for i, s := range servers {
		middle := func(of func(watched) float64) float64 { return middleOf(runs[i], of) }
		for _, r := range runs[i] {
			busy = max(busy, r.ClientCPU/r.Seconds)
		}
		fmt.Fprintf(&b, "| %s | %.0f | %.0f | %.0f | %.0f | %.1f | %.2f |\n", s.name,
			middle(func(r watched) float64 { return r.List.P50 }), middle(func(r watched) float64 { return r.List.P99 }),
			middle(func(r watched) float64 { return r.Sound.P50 }), middle(func(r watched) float64 { return r.Sound.P99 }),
			middle(func(r watched) float64 { return float64(r.Bytes) * 8 / 1e6 / r.Seconds / float64(p.viewers) }),
			middle(func(r watched) float64 { return r.cpu.Seconds() * 1e9 / float64(max(r.Bytes, 1)) }))
	}
	fmt.Fprintf(&b, "\nThe client was busy %.0f %% of the time at most.\n\n", 100*busy)
	return b.String()
}
