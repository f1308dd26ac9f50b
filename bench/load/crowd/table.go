package crowd

import (
	"fmt"
	"strings"
	"time"
)

// A Load is the processor time that was used in some time.
type Load struct {
	Over    time.Duration `json:"over_ns"`
	Servers time.Duration `json:"servers_cpu_ns"`
	Clients time.Duration `json:"clients_cpu_ns"`
}

// A table is the text of a report.
type table struct{ strings.Builder }

func (t *table) row(name, format string, args ...any) {
	fmt.Fprintf(t, "%-14s "+format+"\n", append([]any{name}, args...)...)
}

// load adds the processor time of both sides, in all and for each of n units.
func (t *table) load(l Load, n int, unit string) {
	row := func(name string, used time.Duration) {
		t.row(name, "%s, %.0f %% of a core, %.1f µs a %s", used.Round(time.Millisecond), 100*used.Seconds()/l.Over.Seconds(), used.Seconds()*1e6/float64(max(n, 1)), unit)
	}
	row("server CPU", l.Servers)
	row("client CPU", l.Clients)
}

func (t *table) why(text string) {
	if text != "" {
		t.row("an error", "%s", text)
	}
}
