package tier

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"
	"time"
)

const (
	// TimingKey names the variable of the environment that make timing sets.
	TimingKey = "WEIR_TEST_TIMING"
	// FigureAttr is the key of the test attribute that carries a [Figure] as JSON.
	FigureAttr = "figure"
)

// A Figure is a measurement that depends on the machine's speed, and the most that it may be.
type Figure struct {
	Name, Value, Bar string
	Missed           bool
}

// Timed reports whether make timing runs this test, alone on the machine. A test may then watch
// for longer. It must assert the same either way.
func Timed() bool { return os.Getenv(TimingKey) != "" }

// AtMost reports a figure that depends on the machine's speed, such as a real duration or a count
// of stalls. It never fails the test: make timing compares the figure with its bar and with the
// last release. The test must name [Timing], and name must be the same in every run.
func AtMost[N ~int | ~int64 | ~float64](t testing.TB, name string, got, bar N) {
	t.Helper()
	text, err := json.Marshal(Figure{Name: name, Value: format(got), Bar: format(bar), Missed: !(got <= bar)}) // NaN misses
	if err != nil {
		t.Fatal(err)
	}
	t.Attr(FigureAttr, string(text))
}

// format rounds to three or four digits.
func format(v any) string {
	switch v := v.(type) {
	case time.Duration:
		unit := time.Nanosecond
		for v.Abs() >= 10_000*unit {
			unit *= 10
		}
		return v.Round(unit).String()
	case float64:
		return fmt.Sprintf("%.4g", v)
	}
	return fmt.Sprint(v)
}
