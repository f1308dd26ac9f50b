package eventloop

import "testing"

// A loop that runs out of work once between two ticks serves promptly, however busy it is otherwise.
func TestALoopIsBehindUntilItRunsOutOfWork(t *testing.T) {
	l := &loop{dead: true} // it has no poller to wake
	f := func(waiting int, want bool) {
		t.Helper()
		l.tick.Store(false)
		l.posts = make([]post, waiting)
		l.sleeps()
		behind := l.wakeForTick()
		if behind != want {
			t.Errorf("with %d posts waiting, behind is %v", waiting, behind)
		}
	}
	f(0, false)
	f(1, true)
	f(1, true)
	f(0, false)
}
