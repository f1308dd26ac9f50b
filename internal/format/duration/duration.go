// Package duration reads and writes durations as people do. It adds days of 24 hours to Go's notation.
//
// It promises that [Parse] reads back what [Format] writes, and refuses what does not fit a time.Duration.
package duration

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"

	"github.com/xhit/go-str2duration/v2"
)

// Day is 24 hours, also when the clocks change.
const Day = 24 * time.Hour

const (
	number = `(?:\d+\.?\d*|\.\d+)`
	short  = `ns|us|µs|μs|ms|s|m|h`
)

// form leaves out weeks, and days after other units, which the library would take.
var form = regexp.MustCompile(`^[+-]?(?:0|` + number + `(?:d|` + short + `)(?:` + number + `(?:` + short + `))*)$`)

// Parse reads a duration such as 500ms, 1h30m, 7d, 1d12h or 0.5d.
func Parse(text string) (time.Duration, error) {
	if !form.MatchString(text) {
		return 0, fmt.Errorf("%.40q is not a duration: write a number and its unit (ms, s, m, h or d), as in 30s, 1h30m or 7d", text)
	}
	d, err := str2duration.ParseDuration(text)
	if err != nil {
		return 0, fmt.Errorf("%.40q is too long: a duration has %dd at most", text, math.MaxInt64/Day)
	}
	return d, nil
}

// Format writes a duration for people: in days from 48 hours on, and otherwise as [InHours] does.
func Format(d time.Duration) string {
	switch {
	case d.Abs() < 2*Day:
		return InHours(d)
	case d%Day == 0:
		return fmt.Sprintf("%dd", d/Day)
	}
	return fmt.Sprintf("%dd%s", d/Day, InHours((d % Day).Abs()))
}

// InHours writes a duration in Go's notation, which other programs read too, without an empty tail: 1m rather than 1m0s.
func InHours(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = s[:len(s)-2]
	}
	if strings.HasSuffix(s, "h0m") {
		s = s[:len(s)-2]
	}
	return s
}
