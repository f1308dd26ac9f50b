package edge

import (
	"context"
	"strings"
	"testing"

	"weir/edge/internal/live"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

// Whatever the request's conditions are, a title outside the packages looks like one that does not exist.
func TestTheCatalogueShowsASubscriberNoOtherTitle(t *testing.T) {
	r := newRegister(t)
	ann := r.put(subscriber.Subscriber{Name: "ann"})[0]
	catalogue := catalogOrigin("")
	origin := &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if strings.Contains(req.Path, "absent") {
			return web.Text(404, "the origin has no "+req.Path), nil
		}
		return catalogue.answer(ctx, req)
	}}
	e := awareEdge(t, live.PlaylistsOptions{}, Options{Subscribers: r.Copy, QueryAll: true, HonourRequests: true}, origin)
	for _, fields := range [][]string{nil, {"If-Match", "*"}, {"Cache-Control", "no-store, no-cache"}} {
		get := func(name string) got {
			return ask(t, e, newRequest("GET", ann+"/catalog/live/"+name+".json", fields...))
		}
		if own, other, absent := get("news"), get("premium"), get("absent"); own.Status != 200 || other.Status != 404 || other.text != absent.text {
			t.Errorf("with %q: %d, %d %q, %d %q", fields, own.Status, other.Status, other.text, absent.Status, absent.text)
		}
	}
}
