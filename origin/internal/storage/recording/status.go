package recording

import (
	"errors"
	"log/slog"
	"syscall"
	"time"
)

// A State is how well the disk does.
type State uint8

// The states of a store, from good to bad. In none of them is the live edge affected.
const (
	StateOff     State = iota // there is none: memory only
	StateOK                   // what is published is durable within moments
	StateSlow                 // it is behind by more than [SlowAfter], beside the time for which channels wait for their turn
	StateFull                 // there is no room: what is published now has no depth
	StateFailing              // it returns errors
	States
)

func (s State) String() string {
	return [States]string{"off", "ok", "slow", "full", "failing"}[s]
}

// Status is how the disk does, over all channels.
type Status struct {
	State  State
	Since  time.Time     // when that began
	Behind time.Duration // how long the oldest segment has waited to be durable
	Queue  int64         // bytes that wait
	Bytes  int64         // on disk
	Assets int64         // of Bytes, those that assets hold
	Free   int64         // bytes the file system has left; -1: unknown
	Err    error         // the last failure, nil where all is well
	Worst  string        // the channel that is worst off
}

// health is what a Recorder knows of its disk.
type health struct {
	state State
	since time.Time
	err   error
}

// note takes in how the last batch ended.
func (h *health) note(err error) {
	state := StateOK
	switch {
	case err == nil:
	case errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT):
		state = StateFull
	default:
		state = StateFailing
	}
	if state != h.state {
		h.since = time.Now()
	}
	h.state, h.err = state, err
}

// tell logs a change of state.
func (h *health) tell(was health, log *slog.Logger) {
	switch {
	case h.state == was.state:
	case h.state == StateOK && was.state > StateOK:
		log.Info("the disk takes what is published again", "took", time.Since(was.since).Round(time.Second))
	case h.state == StateFull:
		log.Error("the disk is full: live goes on, DVR and restarts lose what is published now; free some room, or lower store.max or channels.*.dvr", "error", h.err)
	case h.state == StateFailing:
		log.Error("writing to disk fails, retrying: live goes on, DVR and restarts lose what is published now (store.dir)", "error", h.err)
	}
}
