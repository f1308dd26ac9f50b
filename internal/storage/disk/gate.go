package disk

import "time"

// A gate lets one call at a time block a thread, in the order of their arrival.
//
// A call that waits for the disk blocks a thread, and with it one of the GOMAXPROCS that run Go
// code, until the runtime takes that back.
type gate chan struct{}

// gateHeld is how long a call may delay others. By then the runtime has taken its processor back,
// and one file on bad sectors must not delay the others.
const gateHeld = 20 * time.Millisecond

func newGate() gate { return make(gate, 1) }

func (g gate) run(f func() error) error {
	g <- struct{}{} // the runtime wakes goroutines that wait for a channel in order
	late := time.AfterFunc(gateHeld, func() { <-g })
	defer func() {
		if late.Stop() {
			<-g
		}
	}()
	return f()
}
