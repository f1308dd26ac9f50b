package edge

import (
	"context"
	"strconv"
	"testing"

	"weir/edge/internal/live"
	"weir/internal/lineup"
	"weir/internal/synctest"
	"weir/internal/web"
)

// The service's logo shows before a login, and that opens nothing else of a closed edge.
func TestOnlyTheImagesOfWeirsOriginNeedNoToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, _ := signer(t)
		origin, logo := catalogOrigin(""), lineup.ImagePath("logo")
		e := awareEdge(t, live.PlaylistsOptions{}, Options{Tokens: src}, origin)
		status := func(path string) int { return ask(t, e, newRequest("GET", path, "Accept-Encoding", "gzip")).Status }
		want(t, "without a token", status(logo), 200)
		want(t, "with a bad one", status("/t/expired"+logo), 200)
		want(t, "another path", status(lineup.ImageDir+"1.json"), 403)
		want(t, "requests to the origin", origin.count(), 1)

		origin.answer = func(context.Context, *web.Request) (*web.Response, error) {
			return web.NewResponse(200, web.String("private"), "Cache-Control", "max-age=60"), nil
		}
		want(t, "another server's file", status(lineup.ImagePath("other")), 403)
		want(t, "that file from the cache", status(lineup.ImagePath("other")), 403)
		for i := range 5000 {
			status(lineup.ImagePath(strconv.Itoa(i)))
		}
		want(t, "one miss too many", status(lineup.ImagePath("more")), 429)
		want(t, "a hit", status(logo), 200)
	})
}
