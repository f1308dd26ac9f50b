package edge

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/live"
	"weir/internal/protocol/progressive"
	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/web"
)

// At a full edge a viewer can still log in and find the match, but gets no EPG and no images.
func TestEPGsAndImagesAreRefusedBeforeViewersAndListsAreNot(t *testing.T) {
	r := newRegister(t)
	link := r.put(subscriber.Subscriber{Name: "ann"})[0]
	origin := &fake{answer: func(context.Context, *web.Request) (*web.Response, error) {
		const text = `{"channels": [{"dir": "/live/news/", "id": 1}], "videos": []}`
		return web.NewResponse(200, web.String(text), "Weir-Catalog", "1", "Cache-Control", "max-age=10"), nil
	}}
	var g gauge
	e := awareEdge(t, live.PlaylistsOptions{}, Options{Subscribers: r.Copy, Usage: g.usage,
		Xtream: func() *time.Location { return time.UTC }}, origin)
	const login = ".php?username=ann&password=pw"
	g.set(e, 85)
	for _, path := range []string{"/xmltv" + login, "/player_api" + login + "&action=get_short_epg", link + "/guide.xml", link + "/vod/a/poster.jpg"} {
		resp := get(t, e, path)
		want(t, path, resp.Status == 503 && resp.Get("Retry-After") != "", true)
	}
	want(t, "refusals", counted(e, "weir_edge_refused_total", "overload_extras"), 4)
	g.set(e, 100)
	for _, path := range []string{"/player_api" + login, "/player_api" + login + "&action=get_live_streams", "/get" + login,
		link + "/playlist.m3u", link + viewerapi.Root + "channels"} {
		want(t, path, get(t, e, path).Status, 200)
	}
}

func TestOnlyLiveMediaMayExceedTheSpareBandwidth(t *testing.T) {
	text := strings.Repeat("x", 500_000)
	origin := &fake{answer: func(_ context.Context, req *web.Request) (*web.Response, error) {
		for offer, first := range map[string]string{progressive.FileOffer: progressive.Whole, progressive.StreamOffer: "weir-0-0.ts"} {
			if dir, ok := strings.CutSuffix(req.Path, offer); ok {
				list := `[{"path":"` + dir + first + `","end":1,"bitrate":80000}]`
				return web.NewResponse(200, web.String(list), "Content-Type", progressive.OfferType), nil
			}
		}
		return web.NewResponse(200, web.String(text), "Weir-Catalog", "1", "Cache-Control", "max-age=600",
			progressive.NextField, progressive.ChunkName(1, 1), progressive.KeyField, "0"), nil
	}}
	synctest.Test(t, func(t *testing.T) {
		var g gauge
		e := newEdge(t, Options{Usage: g.usage}, origin)
		g.flood(e, 50)
		for _, path := range []string{"/guide.xml", "/catalog.json", "/vod/a/poster.jpg", "/vod/a/video.mp4", "/vod/b/index.ts",
			"/live/a/index.ts", "/live/a/hd/1.m4s"} {
			began := time.Now()
			want(t, path+": bytes", len(get(t, e, path).text), len(text))
			want(t, path+": slowed", time.Since(began) > 5*time.Second, !strings.HasPrefix(path, "/live/"))
		}
		want(t, "slowed videos", counted(e, "weir_edge_slowed_total", "read_ahead"), 2)
	})
}
