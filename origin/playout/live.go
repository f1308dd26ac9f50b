package playout

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"weir/internal/media"
	"weir/origin/internal/response"
)

const (
	// blockFor is the longest that a request waits for a segment: players give up after 10 s.
	blockFor = 9 * time.Second
	slew     = 5 * time.Millisecond // by which a timer may be early, while the clock is being corrected
)

var (
	errOffAir      = response.Absent("not_yet", "the channel has no programme that it can air", response.Soon)
	errNothing     = errors.New("there are no segments")
	errOtherFormat = errors.New("the programmes have no such rendition")
)

func cacheFor(d time.Duration, meanwhile string) media.Caching {
	return media.Caching{Life: response.CacheFor(d, meanwhile, response.WhileAway)}
}

// Describe implements [media.Source]. Like List, Open and Past, it needs a channel that has a history.
func (c *channel) Describe(context.Context) (*media.Presentation, media.Caching, error) {
	h := c.history.Load()
	x := h.editions[h.editionAt(c.last())].plan
	if x == nil {
		return nil, media.Caching{}, errOffAir
	}
	return x.presentation, cacheFor(2*time.Second, ", stale-while-revalidate=5"), nil
}

// List implements [media.Source].
func (c *channel) List(ctx context.Context, track string, q media.Query) (_ *media.Listing, none media.Caching, _ error) {
	r, ok := c.toList().renditions[track]
	if !ok {
		return nil, none, response.NoRendition(track, response.Soon)
	}
	if q.Invalid != nil {
		return nil, none, response.Errorf(http.StatusBadRequest, "directive", "%s: %w", track, q.Invalid)
	}
	awaited := int64(-1)
	if q.Wait {
		awaited = int64(q.Number)
	}
	if err := c.await(ctx, awaited); err != nil {
		return nil, none, err
	}
	last := c.last() // before the history, which is replaced before its changes are due
	h := c.history.Load()
	listed := last
	if e := h.editions[h.editionAt(last)]; e.plan == nil { // the listing stalls while its media can be fetched
		listed = e.From - 1
		if listed-c.window < last-c.depth {
			return nil, none, errOffAir
		}
	}
	l, err := c.versions.get(c.versions.live, len(h.renditions)+1, track, version{h, 0, listed, func() (*media.Listing, error) { return c.listLive(h, r, listed) }})
	l = c.versions.orShown(track, l)
	switch {
	case errors.Is(err, errOtherFormat):
		return nil, none, response.Gone("rendition_gone", err.Error(), response.Soon)
	case awaited > listed, l == nil, err != nil && q.Wait:
		return nil, none, stalled(c.name, err)
	case err != nil: // players wait while a playlist stalls, and many end at an error
		return l, cacheFor(response.Soon, ""), nil
	case awaited > listed-c.window: // the URL names the version
		return l, cacheFor(6*c.segmentDuration.at(1).duration(), ""), nil
	}
	return l, cacheFor(min(time.Until(c.segmentDuration.at(last+2).time()), c.segmentDuration.at(1).duration()), response.WhileRevalidating), nil
}

func stalled(channel string, why error) error {
	if why == nil {
		why = errors.New("the segment is not published yet")
	}
	e := response.Errorf(http.StatusServiceUnavailable, "no_new_segment", "channel %s: %v", channel, why)
	e.RetryAfter = time.Second
	return e
}

// await returns when segment n is listed, or has been waited for long enough.
func (c *channel) await(ctx context.Context, n int64) error {
	switch last := c.last(); {
	case n <= last:
		return nil
	case n > last+2: // "the server SHOULD immediately return Bad Request": HLSbis 6.2.5.2
		return response.Errorf(http.StatusBadRequest, "directive", "channel %s: _HLS_msn=%d is more than two segments ahead of %d", c.name, n, last)
	}
	timer := time.NewTimer(min(blockFor, time.Until(c.segmentDuration.at(n+1).time())+slew))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-c.dismissed:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return nil
}

// listLive lists the window that ends with segment last. It reads nothing, so that no request waits for storage.
func (c *channel) listLive(h *history, r rendition, last int64) (*media.Listing, error) {
	first := last - c.window + 1
	if floor := c.floor.Load(); floor <= last { // else the clock was set back
		first = max(first, floor)
	}
	list := slices.Collect(h.stretches(first, last))
	if len(list) == 0 || list[len(list)-1].next != last+1 {
		return nil, errNothing
	}
	programmes := make([]*programme, len(list))
	for i := len(list) - 1; i >= 0; i-- {
		p, err := c.cache.peek(list[i].of)
		if i+1 < len(list) && (isGone(err) || !canFollow(&list[i], &list[i+1])) {
			list, programmes = list[i+1:], programmes[i+1:]
			break
		}
		programmes[i] = p
		if err != nil {
			return nil, err
		}
	}
	segments, err := c.segments(h, r, list, programmes)
	if err != nil {
		return nil, err
	}
	return &media.Listing{Track: r.name(), Segments: segments, Target: c.segmentDuration.target(), Publishing: "schedule" + strconv.Itoa(c.segmentDuration.seconds()),
		Runs: runs{c, h, r, list, programmes}, Live: &media.Live{Depth: c.segmentDuration.at(c.window).duration(), Waits: c.segmentDuration.at(1).duration() < blockFor}}, nil
}
