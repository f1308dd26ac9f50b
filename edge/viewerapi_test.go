package edge

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"weir/edge/internal/access"
	"weir/edge/internal/live"
	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/web"
)

// The check that admits a viewer to media decides what their app lists, and no shared cache may keep that.
func TestTheViewersAPIListsWhatALinkOrATokenOpens(t *testing.T) {
	r := newRegister(t)
	links := r.put(subscriber.Subscriber{Name: "ann"}, subscriber.Subscriber{Name: "bob", Suspended: true})
	tokens, sign := signer(t)
	origin := &fake{answer: func(context.Context, *web.Request) (*web.Response, error) {
		const text = `{"channels": [{"dir": "/live/news/", "id": 1}, {"dir": "/live/premium/", "id": 2}], "videos": []}`
		return web.NewResponse(200, web.String(text), "Weir-Catalog", "1", "Cache-Control", "max-age=10"), nil
	}}
	e := awareEdge(t, live.PlaylistsOptions{}, Options{Subscribers: r.Copy, Tokens: tokens}, origin)
	f := func(prefix string, status int, want string) {
		t.Helper()
		form := newRequest("POST", prefix+viewerapi.Root+"titles", "Origin", "https://app.example")
		form.Body = strings.NewReader("ids=live%2Fnews,live/premium")
		for keeping, req := range map[string]*web.Request{"private": newRequest("GET", prefix+viewerapi.Root+"channels"), "private, no-store": form} {
			resp := ask(t, e, req)
			var page viewerapi.Titles
			_ = json.Unmarshal([]byte(resp.text), &page) // a refusal has no titles
			var names []string
			for _, title := range page.Titles {
				names = append(names, title.Name)
			}
			isKeptRight := strings.Contains(resp.Get("Cache-Control"), keeping) && resp.Get(web.AllowOrigin) != ""
			if resp.Status != status || strings.Join(names, " ") != want || status == 200 && !isKeptRight {
				t.Errorf("%s: %d %v %s, want %d %s", req.Method, resp.Status, resp.Header, resp.text, status, want)
			}
		}
	}
	f("/t/"+sign(time.Hour, "/live/"), 200, "news premium")
	f("/t/"+sign(time.Hour, "/live/premium/"), 200, "premium")
	f("/t/"+access.CORSMark+sign(time.Hour, "/live/premium/"), 200, "premium")
	f(links[0], 200, "news")
	f(links[1], 403, "")
	f("", 403, "")
	if resp := ask(t, e, newRequest("GET", viewerapi.Root+"service")); !strings.Contains(resp.text, `"login":true`) {
		t.Errorf("before a login, the service is %d %s", resp.Status, resp.text)
	}
	document := ask(t, e, newRequest("GET", viewerapi.Root+"openapi.json"))
	again := ask(t, e, newRequest("GET", viewerapi.Root+"openapi.json", "If-None-Match", document.Get("ETag")))
	if document.text != viewerapi.OpenAPI || again.Status != 304 {
		t.Errorf("the OpenAPI document has the status %d, and then %d", document.Status, again.Status)
	}
}
