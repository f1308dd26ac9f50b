package placement

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"weir/edge/internal/access"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/token"
)

// MayStepDown reports whether a subscriber is refused a rendition of a live channel in HLS with MPEG-TS, because of their
// limit of quality.
func (q *Decision) MayStepDown(refusal error) bool {
	return q.Grant.Account != nil && errors.Is(refusal, token.ErrRendition) && isInLiveRendition(q.Path) &&
		(progressive.IsPlaylist(q.Path) || progressive.IsSegment(q.Path))
}

// isInLiveRendition reports whether a path is /live/{channel}/{rendition}/{file}.
func isInLiveRendition(path string) bool {
	return strings.HasPrefix(path, "/live/") && strings.Count(path, "/") == 4
}

// splitRendition returns the three parts of such a path. The first two end with a slash.
func splitRendition(path string) (channel, rendition, file string) {
	parts := strings.SplitAfter(path, "/")
	return "/live/" + parts[2], parts[3], parts[4]
}

// StepDown redirects such a request to the best rendition that the subscriber may have, if they are watching the channel.
// It returns nil if the refusal stands. Players that are built on FFmpeg never change their rendition, and quit at a 403.
// They can follow, since each segment has its own parameter sets, and the same name in all renditions.
func (p *Placer) StepDown(ctx context.Context, req *web.Request, q *Decision, refusal error) *web.Response {
	if !q.MayStepDown(refusal) {
		return nil
	}
	if _, playing := p.counter.Session(req, &q.Request); !playing {
		return nil
	}
	channel, rendition, file := splitRendition(q.Path)
	list := variantsOf(ctx, p.objects, channel)
	best := access.BestWithin(list, q.MaxQuality)
	if best < 0 || list[best].Dir() == channel+rendition {
		return nil
	}
	return redirectToRendition(p.reply, req, q, list[best].Dir()+file)
}

// variantsOf returns the variants in the directory of a channel; none if they are not known now.
func variantsOf(ctx context.Context, objects Objects, channel string) []progressive.Variant {
	list, refusal, _ := progressive.Offer(ctx, objects.Fetch, channel+progressive.Stream) // an error leaves no list
	if refusal != nil {
		refusal.Close()
	}
	return list
}

// redirectToRendition redirects to a path in another rendition. The URL is relative, so it keeps a token or a link.
func redirectToRendition(reply Responder, req *web.Request, q *Decision, path string) *web.Response {
	channel, _, _ := splitRendition(q.Path)
	location := "../" + web.EscapePath(strings.TrimPrefix(path, channel))
	if req.Query != "" {
		location += "?" + req.Query
	}
	resp := web.NewResponse(http.StatusFound, nil, "Location", location, "Cache-Control", "private, no-store")
	return reply.Substitute(req, q.Class, resp)
}
