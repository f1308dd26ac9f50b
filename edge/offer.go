package edge

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"weir/edge/internal/access"
	"weir/internal/protocol/presence"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/token"
)

// offerFor is [progressive.Offer]. It waits for the measured bit rates if the viewer cannot start on their estimates.
func (s *progressiveServer) offerFor(
	ctx context.Context, req *web.Request, q *parsedRequest,
) ([]progressive.Variant, *web.Response, error) {
	if strings.HasPrefix(q.Path, "/live/") { // only a channel has to open
		admitted, stop := s.watcher.whileAdmitted(ctx, q)
		defer stop()
		ctx = admitted
	}
	var wait presence.Wait
	for {
		list, refusal, err := progressive.Offer(ctx, s.objects.Fetch, q.Path)
		if !needsMeasuredRate(list, q.MaxQuality, req.Method) || !wait.Again(ctx) {
			return list, refusal, err
		}
	}
}

// needsMeasuredRate reports whether only an estimate keeps a variant from the viewer. HEAD also needs it if an estimate
// admits them, since the edge cannot take that response back.
func needsMeasuredRate(list []progressive.Variant, most token.Quality, method string) bool {
	if most.Bitrate == 0 {
		return false
	}
	for _, v := range list {
		if access.WithinLimit(list, v, most) {
			return v.Estimated && method == http.MethodHead
		}
		v.Bitrate = v.AtLeast
		if v.Estimated && access.WithinLimit(list, v, most) {
			return true
		}
	}
	return false
}

// confirmEstimate ends a stream that has started on an estimate, unless the origin measures a bit rate within the limit.
func (s *progressiveServer) confirmEstimate(w *watch, stream string, chosen progressive.Variant, most token.Quality) {
	rendition := chosen.Dir()
	isMeasured := func(v progressive.Variant) bool { return !v.Estimated && strings.HasPrefix(v.Path, rendition) }
	var wait presence.Wait
	for wait.Again(w.Context()) {
		// After an error, the edge asks again.
		list, refusal, _ := progressive.Offer(w.Context(), s.objects.Fetch, stream)
		if refusal != nil {
			refusal.Close()
		}
		if slices.ContainsFunc(list, func(v progressive.Variant) bool { return isMeasured(v) && access.WithinLimit(list, v, most) }) {
			return
		}
		if slices.ContainsFunc(list, isMeasured) {
			break
		}
	}
	if w.Context().Err() == nil {
		s.watcher.revoke(w, access.Forbidden(token.ErrRendition))
	}
}
