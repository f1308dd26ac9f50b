package adapter

import (
	"testing"
	"time"

	"weir/internal/transport/web"
)

// A pause has an end also on an idle node, and the next response of the connection does not inherit it.
func TestAPauseIsBounded(t *testing.T) {
	p := Patience{Stall: 15 * time.Second}
	f := func(resp *web.Response, want time.Duration) {
		t.Helper()
		p.Begin(8<<10, resp)
		var waited time.Duration
		for ; waited < time.Hour && !p.Exhausted(0); waited += time.Second {
			p.Waited(time.Second)
		}
		if waited != want {
			t.Errorf("cut after %v, want %v", waited, want)
		}
	}
	f(&web.Response{MayPause: func() bool { return true }}, p.Stall+MaxPause)
	f(&web.Response{}, p.Stall)
}
