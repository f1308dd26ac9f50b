package stitch

import "testing"

// One origin of a split has raised its target duration. Viewers keep that when the edge moves to the other one, since
// Apple's players stop at each change. The rulebook in loads checks it.
func TestTheTargetDurationDoesNotFallWithAnotherOrigin(t *testing.T) {
	for _, low := range []bool{false, true} {
		e, a := newEdge(t), newOrigin("a", low)
		b := a.fork("b")
		a.raised = 1
		e.loads("v", a, Unchanged)
		for range 2 * window {
			e.pass(perSegment, b)
			e.load("v", b, true)
			if m := e.viewers["v"].list; m.TargetDuration != 3 || m.Next() != b.next() {
				t.Fatalf("viewers get\n%s", e.viewers["v"].text)
			}
		}
		b.raised = 1
		e.pass(perSegment, b)
		e.loads("v", b, Unchanged)
	}
}
