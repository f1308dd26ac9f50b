package lines

import (
	"fmt"
	"testing"

	"github.com/prometheus/procfs"
)

// Beyond these shares a viewer's figures describe the machine, and not the line.
const (
	mostLoad = 0.85 // of the processors' time
	mostLate = 0.02 // of the link's packets
)

// processorTimes are the seconds of all processors since the machine started.
type processorTimes struct{ busy, idle float64 }

func readProcessorTimes(t testing.TB) processorTimes {
	proc, err := procfs.NewDefaultFS()
	must(t, err)
	stat, err := proc.Stat()
	must(t, err)
	c := stat.CPUTotal
	return processorTimes{c.User + c.Nice + c.System + c.IRQ + c.SoftIRQ + c.Steal, c.Idle + c.Iowait}
}

// A strain is how busy the machine was while a viewer watched.
type strain struct{ load, late float64 }

func strainSince(t testing.TB, before processorTimes, l *line) strain {
	now := readProcessorTimes(t)
	busy := now.busy - before.busy
	return strain{load: busy / (busy + now.idle - before.idle), late: l.lateShare()}
}

func (s strain) tooBusy() bool { return s.load > mostLoad || s.late > mostLate }

func (s strain) String() string {
	if s.tooBusy() {
		return fmt.Sprintf("TOO BUSY: %.0f %%, and %.0f %% of packets late", 100*s.load, 100*s.late)
	}
	return fmt.Sprintf("%.0f %%", 100*s.load)
}
