package swarm

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/format/units"
)

func ms(d time.Duration) time.Duration { return d.Round(time.Millisecond) }

// rows is text in two columns.
type rows struct{ strings.Builder }

func (b *rows) add(name, format string, args ...any) {
	fmt.Fprintf(b, "%-14s %s\n", name, fmt.Sprintf(format, args...))
}

// String returns the result as people read it.
func (r *Result) String() string {
	var b rows
	b.add("viewers", "%d, of whom %d have played", r.Viewers, r.Started)
	b.add("began after", "p50 %s, p99 %s, the last %s (from the first request to the first segment)", ms(r.Startup[0]), ms(r.Startup[1]), ms(r.Startup[2]))
	b.add("stalls", "%d, the longest %s; the longest wait for anything %s", r.Stalls, ms(r.Stood), ms(r.Waited))
	if r.Silences > 0 {
		b.add("audio stalls", "%d", r.Silences)
	}
	b.add("requests", "%d (%.0f/s), %.0f Mbit/s, %d moves to another edge", r.Requests, float64(r.Requests)/r.Took.Seconds(), float64(r.Bytes)*8/1e6/r.Took.Seconds(), r.Moves)
	b.add("played", "%s on average, %d switches", units.BitRate(r.bitrate()), r.Switches)
	for _, row := range slices.Concat(r.lines(), r.edges(5), r.faults()) {
		b.add(row[0], "%s", row[1])
	}
	for _, w := range r.Warnings {
		b.add("warning", "%s", w)
	}
	if r.IsRehearsal() {
		b.WriteString("\n" + r.stepTable() + "\n")
	}
	for _, row := range r.limitRows() {
		b.add(row[0], "%s", row[1])
	}
	return b.String()
}

func (t Tally) summary() string {
	return fmt.Sprintf("%d played at %s, start-up p99 %s, %d switches, %d stalls, %d failed requests",
		t.Started, units.BitRate(t.bitrate()), ms(t.Startup[1]), t.Switches, t.Stalls, sum(t.Failures))
}

// lines returns a row for each speed of line, if any has a limit.
func (r *Result) lines() (all [][2]string) {
	for _, speed := range slices.Sorted(maps.Keys(r.ByLine)) {
		if speed > 0 {
			all = append(all, [2]string{"line", units.BitRate(float64(speed)) + ": " + r.ByLine[speed].summary()})
		} else if len(r.ByLine) > 1 {
			all = append(all, [2]string{"line", "no limit: " + r.ByLine[speed].summary()})
		}
	}
	return all
}

// edges returns rows for the worst edges, if there are several.
func (r *Result) edges(most int) (all [][2]string) {
	if len(r.ByEdge) < 2 {
		return nil
	}
	rank := func(name string) []int64 {
		t := r.ByEdge[name]
		return []int64{t.Stalls, sum(t.Failures), int64(t.Startup[1])}
	}
	names := slices.Sorted(maps.Keys(r.ByEdge))
	slices.SortStableFunc(names, func(a, b string) int { return slices.Compare(rank(b), rank(a)) })
	for i, name := range names {
		if i == most {
			return append(all, [2]string{"edge", fmt.Sprintf("%d more did no worse", len(names)-i)})
		}
		all = append(all, [2]string{"edge", name + ": " + r.ByEdge[name].summary()})
	}
	return all
}

// faults returns a row for each kind of fault.
func (r *Result) faults() (all [][2]string) {
	for _, kind := range []struct {
		name, format string
		counts       map[string]int64
	}{{"failed", "%d × %s", r.Failures}, {"no connection", "%d × %s", r.Unreachable}, {"against HLS", "%d × %s", r.Broken}, {"gave up", "%d: %s", r.GaveUp}} {
		for _, why := range slices.Sorted(maps.Keys(kind.counts)) {
			all = append(all, [2]string{kind.name, fmt.Sprintf(kind.format, kind.counts[why], why)})
		}
	}
	return all
}

// Status returns a run that is under way in one line.
func (r *Result) Status() string {
	now := r.last()
	text := fmt.Sprintf("%s: %d of %d play, %.0f Mbit/s, %d stalls, %d failed requests",
		r.Took.Round(time.Second), now.Playing, r.Viewers, float64(now.Bytes)*8/1e6, r.Stalls, sum(r.Failures))
	if len(r.Machines[0].warnings()) > 0 {
		text += "; this machine has been the bottleneck"
	}
	return text
}

// Screen returns a run that is under way in a few lines of 80 columns, with a graph of the last seconds in each.
func (r *Result) Screen() string {
	const width = 24
	var b rows
	recent, now, m := r.Timeline[max(0, len(r.Timeline)-width):], r.last(), r.Machines[0]
	row := func(name string, value func(int, Tally) float64, format string, args ...any) {
		top, graph := 0.0, []rune(strings.Repeat(" ", width))
		for i, t := range recent {
			top = max(top, value(i, t))
		}
		for i, t := range recent {
			if v := value(i, t); v > 0 {
				graph[i] = []rune("▁▂▃▄▅▆▇█")[int(7*v/top)]
			}
		}
		b.add(name, "%s %s", string(graph), fmt.Sprintf(format, args...))
	}
	b.add("time", "%s of %s", r.Took.Round(time.Second), r.Setup.Length)
	row("viewers", func(_ int, t Tally) float64 { return float64(t.Playing) }, "%d play, %d gave up", now.Playing, sum(r.GaveUp))
	row("start-up", func(_ int, t Tally) float64 { return float64(t.Startup[1]) }, "p50 %s, p99 %s", ms(r.Startup[0]), ms(r.Startup[1]))
	row("received", func(_ int, t Tally) float64 { return float64(t.Bytes) }, "%s, %d requests/s", units.BitRate(float64(8*now.Bytes)), now.Requests)
	row("played", func(_ int, t Tally) float64 { return t.bitrate() }, "%s, %d switches", units.BitRate(now.bitrate()), r.Switches)
	row("stalls", func(_ int, t Tally) float64 { return float64(t.Stalls) }, "%d", r.Stalls)
	row("failed", func(_ int, t Tally) float64 { return float64(sum(t.Failures)) }, "%d requests", sum(r.Failures))
	cpu := m.CPU[len(m.CPU)-len(recent):]
	row("this machine", func(i int, _ Tally) float64 { return cpu[i] }, "%.0f %% of %d cores, lag %s", 100*cpu[len(cpu)-1], m.Cores, ms(m.Lag[len(m.Lag)-1]))
	if len(m.warnings()) > 0 {
		b.add("warning", "this machine has been the bottleneck")
	}
	return b.String()
}
