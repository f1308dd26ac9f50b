package origins

import (
	"context"
	"slices"
	"time"

	"weir/edge/internal/request"
	"weir/internal/base/loop"
)

// identifyWithin is how long [Stage.Identify] waits for the origins.
const identifyWithin = time.Second

// Identify finds out which origins are weir's, as the first viewer would. Only the first call waits for that.
func (o *Stage) Identify(ctx context.Context) {
	d := &o.directories
	wasWanted := d.wanted.Swap(true)
	if wasWanted || d.haveAllAnswered() {
		return
	}
	loop.Wake(d.wake)
	ctx, cancel := context.WithTimeout(ctx, identifyWithin)
	defer cancel()
	for range loop.Every(ctx, 10*time.Millisecond) {
		if d.haveAllAnswered() {
			return
		}
	}
}

func (d *directories) haveAllAnswered() bool {
	all := d.list()
	d.mu.Lock()
	defer d.mu.Unlock()
	return !slices.ContainsFunc(all, func(one request.Origin) bool { return d.reports[one.Name] == nil || !d.reports[one.Name].asked })
}
