package playout

import (
	"context"
	"iter"
)

// initName names the init segment of an airing that is joined to no other, by its first segment.
func initName(id string, first int64) string { return initPrefix + segmentName(id, first, ".mp4") }

// sharedInitName names an init segment by the digest of its bytes. No airing that viewers can reach begins with segment 0.
func sharedInitName(digest string) string { return initName(digest, 0) }

// sharedInit returns the init segment of a rendition that has a digest, from any programme that has it; nil: none has.
func (c *channel) sharedInit(ctx context.Context, h *history, r rendition, id string) (_ []byte, gone error) {
	for period := range h.periods(c.last()-c.window, c.last()) {
		if t := period.of.infoFor(r); t == nil || period.index >= len(t.Setups) || t.Setups[period.index].Init != id {
			continue
		}
		data, err := c.readInit(ctx, period, r)
		switch {
		case isGone(err):
			gone = err
		case err != nil:
			return nil, err
		case digest(data) == id:
			return data, nil
		}
	}
	return nil, gone
}

// readInit returns the shared init segment of a period in a rendition; nil: it has none.
func (c *channel) readInit(ctx context.Context, of periodRef, r rendition) ([]byte, error) {
	p, err := c.cache.get(ctx, of.of)
	if err != nil {
		return nil, err
	}
	t, _ := p.trackFor(r)
	if t == nil || !t.periods[of.index].init.exists() {
		return nil, nil
	}
	x := t.periods[of.index]
	raw, err := c.reader.get(ctx, x.init, maxInit)
	return x.sharedInit(raw), err
}

// periods yields those of all programmes, and first those from one segment to another, which have been read.
func (h *history) periods(first, last int64) iter.Seq[periodRef] {
	return func(yield func(periodRef) bool) {
		for s := range h.stretches(first, last) {
			if !yield(s.periodRef) {
				return
			}
		}
		for _, o := range h.outlines() {
			for i := range o.Periods {
				if !yield(periodRef{of: o, index: i}) {
					return
				}
			}
		}
	}
}
