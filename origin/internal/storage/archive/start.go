package archive

import (
	"context"
	"time"

	"weir/internal/transport/web"
	"weir/origin/internal/storage/dvr"
)

// startAge is for how long the start of a channel's archive is cached. It only moves on, so an old one hides nothing.
const startAge = time.Hour

// startMargin is by how much a programme may begin before the oldest pack and still count as whole, as one may by a
// target duration before a DVR.
const startMargin = 10 * time.Second

// Start returns a time before which a channel has nothing in the bucket, nor on the disks, where it begins at onDisks.
// That is cached with the rest, since what the disks have now may soon be only in the bucket.
func (a *Archive) Start(ctx context.Context, channel string, onDisks time.Time) (time.Time, error) {
	prefix := packsPrefix(channel)
	start, err := cached(ctx, a, "start of "+prefix, startAge, func(ctx context.Context) (int64, int64, error) {
		start := onDisks.UnixMilli()
		err := a.bucket.each(ctx, prefix, func(key string) (more bool, _ error) {
			oldest, isPack := parseReference(key)
			if isPack {
				start = min(start, oldest.start-startMargin.Milliseconds())
			}
			return !isPack, nil
		})
		return start, 0, err
	})
	return time.UnixMilli(min(start, onDisks.UnixMilli())), err
}

// ServeStarts responds to another origin's request for [DiskPath] itself.
func ServeStarts(own dvr.Starts) (*web.Response, error) { return sendJSON(own) }

// FetchStarts asks another origin of the fleet where the recordings on its disk begin.
func FetchStarts(ctx context.Context, origin web.Handler) (starts dvr.Starts, err error) {
	err = get(ctx, origin, DiskPath, "", decodeInto(&starts))
	return starts, err
}
