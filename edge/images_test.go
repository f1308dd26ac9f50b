package edge

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/live"
	"weir/internal/protocol/lineup"
	"weir/internal/protocol/lineup/lineuptest"
	"weir/internal/transport/web"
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

// Plex takes its logos from the EPG, and by default the origin does not know under which host viewers reach it.
func TestTheEPGNamesLogosAtTheEdgesHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const line = `<channel id="a&amp;e"><display-name>A</display-name><icon src="%s"/><url>http://a/</url></channel>`
		src, sign := signer(t)
		logo := lineup.ImagePath("logo")
		piece, _ := json.Marshal(lineup.Piece{Videos: []*lineup.Entry{}, Channels: []*lineup.Entry{{Dir: "/live/a/", ID: 1, GuideID: "a&e", Image: logo}}})
		documents := lineuptest.Documents(string(piece))
		origin := &fake{answer: func(_ context.Context, req *web.Request) (*web.Response, error) {
			text := fmt.Appendf(nil, line, "http://partner.example/a.png")
			if document, ok := documents[req.Path]; ok {
				text = []byte(document)
			}
			return web.NewResponse(200, web.Bytes(text), "Weir-Catalog", "1", "Weir-Logos", "1", "Cache-Control", "max-age=10"), nil
		}}
		e := awareEdge(t, live.PlaylistsOptions{}, Options{Tokens: src}, origin)
		for _, host := range []string{"one.example", "two.example"} {
			req := newRequest("GET", "/t/"+sign(time.Hour, "/live/a/")+"/guide.xml")
			req.Host = host
			want(t, "the EPG", ask(t, e, req).textOf(t), fmt.Sprintf(line, "http://"+host+logo))
		}
	})
}
