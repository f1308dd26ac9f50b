package playback

import (
	"context"
	"path"
	"strings"

	"weir/internal/media"
	"weir/internal/media/tap"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/origin/encrypt"
	"weir/origin/internal/output/muxed"
	"weir/origin/internal/response"
)

// RespondFromTap is [Mount.Respond] for the offer or a chunk of a channel's endless MPEG-TS. It returns no response and
// no error for what the tap lacks.
func (m *Mount) RespondFromTap(ctx context.Context, req *web.Request, channel string, t *tap.Tap) (response.Kind, *web.Response, error) {
	title := "/" + Live + "/" + channel
	dir, name := path.Split(strings.TrimPrefix(req.Path, title+"/"))
	sel, err := m.Encrypter.Protect(ctx, media.Selection{Title: title, Track: strings.TrimSuffix(dir, "/")})
	switch {
	case err != nil:
		return orRefusal(response.Other, nil, err)
	case sel.Scheme != media.Clear:
		resp, _, err := encrypt.RefuseOutput(ctx, req, sel, m.Renderings)
		return orRefusal(response.Other, resp, err)
	case name == progressive.StreamOffer:
		resp, err := muxed.ServeTapOffer(t, sel)
		return orRefusal(response.Multivariant, resp, err)
	}
	resp, caching, err := m.chunks.ServeBatch(ctx, req, t, sel.Track, m.Renderings)
	return orRefusal(response.Part, withCaching(resp, caching), err)
}
