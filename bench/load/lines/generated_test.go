package lines

import (
	"math"
	"math/rand/v2"
	"time"
)

// The dip in the trace of that name.
const (
	dipStart  = 25 * time.Second
	dipLength = 6 * time.Second
)

// generatedTraces returns the traces of a run that is given none. They are the same in every run.
func generatedTraces() []*trace {
	return []*trace{
		steadyTrace(),
		wanderingTrace("4g", 20_000, 50*time.Millisecond),
		wanderingTrace("3g", 1200, 100*time.Millisecond),
		dipTrace(),
	}
}

func steadyTrace() *trace {
	t := &trace{name: "steady"}
	t.add(2*time.Minute, 20_000, 20*time.Millisecond)
	return t
}

// dipTrace returns a weak line that once carries far less than the lowest variant needs.
func dipTrace() *trace {
	const roundTrip = 100 * time.Millisecond
	t := &trace{name: "dip"}
	t.add(dipStart, 1200, roundTrip)
	t.add(dipLength, 150, roundTrip)
	t.add(2*time.Minute-t.length(), 1200, roundTrip)
	return t
}

// wanderingTrace returns two minutes in which the rate changes each second, and is drawn back to a median in kbit/s.
func wanderingTrace(name string, median float64, roundTrip time.Duration) *trace {
	const (
		memory = 0.8 // how much of its deviation the next second keeps
		spread = 0.3 // of the logarithm's change in a second
	)
	t := &trace{name: name}
	random := rand.New(rand.NewPCG(1, uint64(median)))
	deviation := 0.0
	for range 120 {
		t.add(time.Second, math.Round(median*math.Exp(deviation)), roundTrip)
		deviation = memory*deviation + spread*random.NormFloat64()
	}
	return t
}
