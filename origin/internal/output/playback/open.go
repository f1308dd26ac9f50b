package playback

import (
	"context"
	"strings"

	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/internal/output/growing"
	"weir/origin/internal/output/slot"
	"weir/origin/internal/output/wvtt"
	"weir/origin/internal/response"
)

// open returns a file of the source, or one that is made of its files for DASH, with the kind that it turns out to be.
func open(ctx context.Context, sel media.Selection, track, name string, kind response.Kind) (media.File, response.Kind, error) {
	if wvtt.Is(name) {
		f, err := wvtt.Open(ctx, sel, track, name)
		return f, kind, err
	}
	if slot.Is(name) && sel.Scheme == media.Clear && strings.HasPrefix(sel.Title, "/"+Live+"/") {
		f, err := slot.Open(ctx, sel, track, name)
		return f, kind, err
	}
	f, err := sel.Open(ctx, track, name)
	if kind == response.Segment && web.ReasonOf(err) == "not_yet" && sel.Scheme != media.AES128 { // whose parts do not add up
		if f, ok := growing.Open(ctx, sel, track, name); ok {
			return f, response.Growing, nil
		}
	}
	return f, kind, err
}
