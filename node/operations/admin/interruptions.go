package admin

import (
	"cmp"
	"fmt"
	"net/http"
	"runtime/debug"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// Interruptions are what keeps a node from finishing a request. Either may be nil.
type Interruptions struct {
	// DiskHangs returns an error that names a disk which the node needs and which hangs, or nil. It does not wait.
	DiskHangs func() error
	// Ending reports whether the node is closing its parts, and whether another node follows.
	Ending func() (ends, restarts bool)
}

const (
	// diskGrace is how long a request may take although a disk hangs. A block gives up on its file by itself, and succeeds.
	diskGrace = 5 * time.Second
	// endGrace is how long a request may take once the listener shuts down, which then cuts it off without a word.
	endGrace = 500 * time.Millisecond
)

// An outcomeOfCall is what a [Call] has returned, or its panic.
type outcomeOfCall struct {
	status   int
	answer   any
	err      error
	panicked any
}

// interruptible returns routes that respond in time, and say why, if a disk hangs or the node ends.
func (a *Server) interruptible(routes []Route) []Route {
	if a.o.DiskHangs == nil && a.o.Ending == nil {
		return routes
	}
	return wrapped(routes, func(op *api.Operation, call Call) Call {
		return func(r *http.Request) (int, any, error) {
			done := make(chan outcomeOfCall, 1)
			go func() { done <- outcomeOf(call, r) }()
			return a.await(op, done)
		}
	})
}

func outcomeOf(call Call, r *http.Request) (o outcomeOfCall) {
	defer func() {
		o.panicked = recover()
		if o.panicked != nil && o.panicked != any(http.ErrAbortHandler) {
			o.panicked = fmt.Sprintf("%v\n%s", o.panicked, debug.Stack())
		}
	}()
	o.status, o.answer, o.err = call(r)
	return o
}

// await waits for a call. One that waits for a disk cannot be cancelled, and is left behind.
func (a *Server) await(op *api.Operation, done <-chan outcomeOfCall) (int, any, error) {
	look := time.NewTimer(diskGrace)
	defer look.Stop()
	for {
		select {
		case o := <-done:
			if o.panicked != nil {
				panic(o.panicked) // for net/http, which ends only this request
			}
			if o.err != nil && web.StatusOf(o.err) >= http.StatusInternalServerError { // it may have met a store that is closed
				return o.status, o.answer, cmp.Or(a.errEnding(), o.err)
			}
			return o.status, o.answer, o.err
		case <-a.cutOff:
			return 0, nil, cmp.Or(a.errEnding(), error(errStopped))
		case <-look.C:
			if err := a.errHanging(op); err != nil {
				return 0, nil, err
			}
			look.Reset(time.Second / 2)
		}
	}
}

var errStopped = api.Errorf(http.StatusServiceUnavailable, "interrupted", "the node has stopped in the middle of this request: repeat it when the node runs again")

func (a *Server) errEnding() error {
	if a.o.Ending == nil {
		return nil
	}
	switch ends, restarts := a.o.Ending(); {
	case !ends:
		return nil
	case restarts:
		return api.Errorf(http.StatusServiceUnavailable, "interrupted", "the node has restarted in the middle of this request, which can be repeated now")
	}
	return errStopped
}

func (a *Server) errHanging(op *api.Operation) error {
	if a.o.DiskHangs == nil {
		return nil
	}
	switch err := a.o.DiskHangs(); {
	case err == nil:
		return nil
	case op.Reads():
		return api.Errorf(http.StatusServiceUnavailable, "disk", "%w", err)
	default:
		return api.Errorf(http.StatusServiceUnavailable, "disk", "%w: the change is not confirmed, and may still take effect when the disk responds", err)
	}
}
