package edge

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"weir/cache"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/token"
)

// mayStepDown reports whether a subscriber is refused a rendition of a live channel in HLS with MPEG-TS, because of their
// limit of quality.
func (q *parsedRequest) mayStepDown(refusal error) bool {
	return q.Grant.Account != nil && errors.Is(refusal, token.ErrRendition) &&
		strings.HasPrefix(q.Path, "/live/") && strings.Count(q.Path, "/") == 4 &&
		(progressive.IsPlaylist(q.Path) || progressive.IsSegment(q.Path))
}

// stepDown redirects such a request to the best rendition that the subscriber may have, if they are watching the channel.
// It returns nil if the refusal stands. Players that are built on FFmpeg never change their rendition, and quit at a 403.
// They can follow, since each segment has its own parameter sets, and the same name in all renditions.
func (s *progressiveServer) stepDown(ctx context.Context, req *web.Request, q *parsedRequest, refusal error) *web.Response {
	if !q.mayStepDown(refusal) {
		return nil
	}
	if _, playing := s.watcher.counter.session(req, q); !playing {
		return nil
	}
	parts := strings.SplitAfter(q.Path, "/")
	channel, rendition, file := "/live/"+parts[2], parts[3], parts[4]
	list, resp, _ := progressive.Offer(ctx, s.objects.fetch, channel+progressive.Stream) // an error leaves no list
	if resp != nil {
		resp.Close()
	}
	best := bestWithin(list, q.MaxQuality)
	if best < 0 || list[best].Dir() == channel+rendition {
		return nil
	}
	location := "../" + web.EscapePath(strings.TrimPrefix(list[best].Dir(), channel)+file)
	if req.Query != "" {
		location += "?" + req.Query
	}
	resp = web.NewResponse(http.StatusFound, nil, "Location", location, "Cache-Control", "private, no-store")
	s.reply.cors.add(req, resp)
	s.reply.count(q.Class, outcome(cache.Joined), resp.Status)
	return resp
}
