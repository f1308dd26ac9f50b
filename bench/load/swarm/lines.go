package swarm

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"weir/internal/format/units"
)

// A Line is a speed that a part of the viewers has.
type Line struct {
	Percent float64
	Speed   int64 // bit/s
}

// ParseLines reads a mix such as "30%:4M, 10%:800k", or one speed for all viewers.
func ParseLines(text string) (lines []Line, err error) {
	total := 0.0
	for item := range strings.SplitSeq(text, ",") {
		percent, speed, ok := strings.Cut(strings.ReplaceAll(item, " ", ""), ":")
		if !ok {
			percent, speed = "100%", percent
		}
		bits, noRate := units.ParseBitRate(speed)
		l := Line{Speed: bits}
		l.Percent, err = strconv.ParseFloat(strings.TrimSuffix(percent, "%"), 64)
		if noRate != nil || err != nil || !strings.HasSuffix(percent, "%") || !(l.Percent > 0) || l.Speed < 10_000 {
			return nil, fmt.Errorf("%q is not a line: write 30%%:4M for 30 %% of the viewers at 4 Mbit/s, and 10k at least", strings.TrimSpace(item))
		}
		total += l.Percent
		if total > 100.001 {
			return nil, fmt.Errorf("the shares add up to %g %%, which is more than all viewers", total)
		}
		lines = append(lines, l)
	}
	return lines, nil
}

// speedOf returns the speed of the line of seat n; 0: no limit. Multiples of the golden ratio give each run of seats
// nearly the exact mix.
func speedOf(lines []Line, n int) int64 {
	_, at := math.Modf(float64(n) * math.Phi)
	for _, l := range lines {
		at -= l.Percent / 100
		if at < 0 {
			return l.Speed
		}
	}
	return 0
}
