package adapter

import (
	"context"
	"errors"

	"weir/internal/transport/web"
)

// BodyFailed notes that the response's body has broken off while the client was still reading. length is its
// Content-Length, or -1. A client that has left or has lost the right to the response does not count.
func (r *Record) BodyFailed(length int64, err error) {
	if errors.Is(err, ErrClientGone) || errors.Is(err, context.Canceled) || web.StatusOf(err)/100 == 4 {
		return
	}
	if length < 0 { // it was still being made, so its encoder may just have stopped
		r.Acc.cutUnknown.Inc()
		return
	}
	r.Acc.cutKnown.Inc()
	if line := r.Acc.Faults.Any("cut"); line != nil {
		path := r.Acc.Harmless.Path(r.Path)
		line.Among(path).Warn(r.Acc.Log, "response was cut short", "path", path, "error", err)
	}
}
