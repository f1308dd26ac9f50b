package edge

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/live"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// twoChannels is an origin each of whose lists names the channels news and premium.
func twoChannels(t *testing.T) *fake {
	both, err := json.Marshal(lineup.Piece{Videos: []*lineup.Entry{}, Channels: []*lineup.Entry{
		{Dir: "/live/news/", ID: 1, GuideID: "news"}, {Dir: "/live/premium/", ID: 2, GuideID: "premium"}}})
	if err != nil {
		t.Fatal(err)
	}
	const guide = "<tv>\n" + `<channel id="news"></channel>` + "\n" + `<channel id="premium"></channel>` + "\n</tv>\n"
	return &fake{answer: func(_ context.Context, req *web.Request) (*web.Response, error) {
		text := string(both)
		switch {
		case strings.Contains(req.Path, "absent"):
			return web.Text(404, "the origin has no "+req.Path), nil
		case req.Path == "/guide.xml":
			text = guide
		}
		return web.NewResponse(200, web.String(text), "Weir-Catalog", "1", "ETag", `"1"`, "Cache-Control", "max-age=60"), nil
	}}
}

// The buyer of one channel learns nothing about the others, not even whether a name exists.
func TestATokenListsOnlyItsOwnTitles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, sign := signer(t)
		buyer := "/t/" + sign(time.Hour, "/live/news/")
		everything := "/t/" + sign(time.Hour, "/live/", "/vod/")
		shop := "/t/" + sign(time.Hour, "/catalog.json", "/catalog/", "/guide.xml")
		for _, queryAll := range []bool{false, true} {
			e := awareEdge(t, live.PlaylistsOptions{}, Options{Tokens: src, QueryAll: queryAll}, twoChannels(t))
			want(t, "status of the lineup for all titles", get(t, e, everything+lineup.Path).Status, 200)
			for _, fields := range [][]string{nil, {"Accept-Encoding", "gzip"}, {"If-Match", "*"}} {
				for _, path := range []string{"/catalog.json", "/catalog/index.json", "/catalog/channels/1.json", "/guide.xml"} {
					if g := get(t, e, buyer+path, fields...); !strings.Contains(g.textOf(t), "news") || strings.Contains(g.textOf(t), "premium") || isShared(g) {
						t.Errorf("%s with %q: %d %q", path, fields, g.Status, g.textOf(t))
					}
					if g := get(t, e, shop+path, fields...); !strings.Contains(g.textOf(t), "premium") {
						t.Errorf("%s with %q, for the shop: %d %q", path, fields, g.Status, g.textOf(t))
					}
				}
				absent := get(t, e, buyer+"/catalog/live/absent.json", fields...)
				for _, path := range []string{"/catalog/live/premium.json", "/catalog/epg/premium.json", "/vod/film/poster.jpg", lineup.Path} {
					if g := get(t, e, buyer+path, fields...); g.Status != 404 || g.text != absent.text {
						t.Errorf("%s with %q: %d %q", path, fields, g.Status, g.text)
					}
				}
				want(t, "status of the own EPG", get(t, e, buyer+"/catalog/epg/news.json", fields...).Status, 200)
			}
		}
	})
}
