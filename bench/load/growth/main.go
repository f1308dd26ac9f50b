// Command growth measures how weir's cost grows: the same work for ten and a hundred times as many
// channels, viewers, hours, keys.
//
// It runs real binaries on this machine, on loopback, and ends what it started. Where several are
// given they take turns at each size, so that what else the machine does hits all alike.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// A table is one kind of work at several sizes.
type table struct {
	name    string
	title   string
	sizes   []int
	measure func(ctx context.Context, weir string, size int) ([]figure, error)
}

// tables returns all there are, in the order in which they are made.
func tables() []table {
	return []table{
		{"channels", "Channels of three renditions with `store.dir`, a segment every 2 s", []int{10, 100, 1000}, channels},
		{"viewers", "Viewers with a token each, who ask an edge in turn", []int{1000, 10_000, 100_000}, viewers},
		{"dvr", "Hours of DVR in segments of 2 s, which viewers watch from the start", []int{1, 10, 78}, dvr},
		{"publishers", "Lines in `ingest.keys_file`", []int{10, 1000, 12_000}, publishers},
		{"revocations", "Revocations that an edge alone keeps in `tokens.revoked_file`", []int{1000, 10_000, 90_000}, revocations},
		{"copies", "Channels with `ladder: copy` in low latency, each 720p at 2 Mbit/s by UDP", []int{5, 50}, copies},
		{"ladders", "Channels with `ladder: 720p` of the same source", []int{1}, ladders},
		{"tree", "Edges of one cluster, each with two viewers of one channel", []int{64}, tree},
		{"cluster", "Edges that start together", []int{40, 200}, cluster},
		{"arrivals", "Players with a token each, who arrive at one edge within 10 s and watch for 30 s more", []int{10_000}, arrivals},
		{"mediamtx", besideTitle(), []int{20}, besideMediaMTX},
		{"features", "CPU time of each feature, by channels, with as many videos and ten times the subscribers", []int{2000, 20_000}, featuresOn(1)},
		{"pair", "The same on both origins of a pair together", []int{2000, 20_000}, featuresOn(2)},
		{"fleet", "The same on three origins of a fleet together, without their database", []int{2000, 20_000}, featuresOn(3)},
	}
}

// A figure is one value that was measured.
type figure struct {
	what  string
	value float64
	unit  string
}

func (f figure) String() string {
	digits := 0
	switch {
	case f.value < 1:
		digits = 2
	case f.value < 20:
		digits = 1
	}
	return strconv.FormatFloat(f.value, 'f', digits, 64) + " " + f.unit
}

// A program is a binary to measure, and what the tables call it.
type program struct{ name, file string }

func main() {
	var binaries, names, sizes, out string
	flag.StringVar(&binaries, "weir", "bin/weir", "the binary to measure; more, as NAME=FILE, by commas")
	flag.StringVar(&names, "tables", "channels,viewers,dvr,publishers,revocations,copies,ladders,mediamtx,features,pair,fleet", "which tables to make")
	flag.StringVar(&sizes, "sizes", "", "other sizes than the usual ones, by commas")
	flag.StringVar(&out, "out", "", "a directory for growth.md; without it the tables are printed")
	flag.Parse()
	text, err := run(context.Background(), binaries, names, sizes)
	if err == nil && out != "" {
		err = os.WriteFile(filepath.Join(out, "growth.md"), []byte("# What it costs when there is more of it\n\n"+text), 0o644)
	} else {
		fmt.Print(text)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "growth:", err)
		os.Exit(1)
	}
}

// run makes the tables asked for. What was measured before an error is returned with it.
func run(ctx context.Context, binaries, names, sizes string) (string, error) {
	var all []program
	for one := range strings.SplitSeq(binaries, ",") {
		name, file, ok := strings.Cut(one, "=")
		if !ok {
			name, file = "", one
		}
		file, err := filepath.Abs(file)
		if err != nil {
			return "", err
		}
		all = append(all, program{name, file})
	}
	var own []int
	for one := range strings.SplitSeq(sizes, ",") {
		if one == "" {
			continue
		}
		n, err := strconv.Atoi(one)
		if err != nil || n < 1 {
			return "", fmt.Errorf("-sizes: %q is no number above 0", one)
		}
		own = append(own, n)
	}
	known := tables()
	var out strings.Builder
	for name := range strings.SplitSeq(names, ",") {
		i := slices.IndexFunc(known, func(t table) bool { return t.name == name })
		if i < 0 {
			return "", fmt.Errorf("-tables: there is no table %q", name)
		}
		t := known[i]
		if len(own) > 0 {
			t.sizes = own
		}
		text, err := t.make(ctx, all)
		out.WriteString(text)
		if err != nil {
			return out.String(), fmt.Errorf("table %s: %w", name, err)
		}
	}
	return out.String(), nil
}

// make measures each program at each size, and returns the table.
func (t table) make(ctx context.Context, all []program) (string, error) {
	type cell struct {
		what, program string
		size          int
	}
	cells := map[cell]figure{}
	var rows []string
	var failed error
	for _, size := range t.sizes {
		for _, p := range all {
			fmt.Fprintf(os.Stderr, "%s: %d %s\n", t.name, size, p.name)
			figures, err := t.measure(ctx, p.file, size)
			if err != nil {
				failed = errors.Join(failed, fmt.Errorf("%d, %s: %w", size, p.file, err))
			}
			for _, f := range figures {
				cells[cell{f.what, p.name, size}] = f
				if !slices.Contains(rows, f.what) {
					rows = append(rows, f.what)
				}
			}
		}
	}
	var b strings.Builder
	fmt.Fprintf(&b, "## %s\n\n| |", t.title)
	for _, size := range t.sizes {
		fmt.Fprintf(&b, " %d |", size)
	}
	b.WriteString("\n|---|" + strings.Repeat("--:|", len(t.sizes)) + "\n")
	for _, what := range rows {
		for _, p := range all {
			b.WriteString("| " + strings.TrimSuffix(what+", "+p.name, ", ") + " |")
			for _, size := range t.sizes {
				if f, ok := cells[cell{what, p.name, size}]; ok {
					b.WriteString(" " + f.String() + " |")
				} else {
					b.WriteString(" - |")
				}
			}
			b.WriteString("\n")
		}
	}
	b.WriteString("\n")
	return b.String(), failed
}
