package tier

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"
	"time"
)

const (
	// TimingKey names the variable of the environment that the runner sets for a test that runs alone.
	TimingKey = "WEIR_TEST_TIMING"
	// FigureAttr is the key of the test attribute that carries a [Figure] as JSON.
	FigureAttr = "figure"
)

// A Figure is a measurement that depends on the machine's speed, and the most that it may be.
type Figure struct {
	Name, Value, Bar string
	Missed           bool
}

// Timed reports whether this test runs alone on the machine, to be measured. It may then watch
// for longer. It must assert the same either way.
func Timed() bool { return os.Getenv(TimingKey) != "" }

// AtMost reports a figure that depends on the machine's speed, such as a real duration or a count
// of stalls. If the figure misses its bar, the tiers run the test again on the idle
// machine, and fail if it misses there too. The test must name [Timing], and name must be the same in
// every run. A bound that holds on any machine is a plain assertion.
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
