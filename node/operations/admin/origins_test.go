package admin

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

const originToken = "origin-token-0123456789"

// A fakeOrigin is an admin listener with the channel news.
type fakeOrigin struct {
	url string

	mu    sync.Mutex
	asked []string // method and URL, but for /-/ready
}

func newFakeOrigin(t *testing.T, token string) *fakeOrigin {
	o := &fakeOrigin{}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/-/ready" {
			writeJSON(w, 200, Status{State: "ready", Warnings: []string{"the disk is full"},
				Problems: problem.List{problem.New(problem.DiskFailing, "", "the disk is full")}})
			return
		}
		o.mu.Lock()
		o.asked = append(o.asked, r.Method+" "+r.URL.String())
		o.mu.Unlock()
		switch {
		case r.Header.Get("Authorization") != "Bearer "+token:
			writeError(w, api.Errorf(401, "admin_token", "not the token"))
		case r.Method == "GET":
			writeJSON(w, 200, api.Channels{Channels: []api.Channel{{Name: "news", State: api.Live}}})
		default:
			writeJSON(w, 200, api.Channel{Name: "news", State: api.Ended})
		}
	}))
	t.Cleanup(s.Close)
	o.url = s.URL
	return o
}

func (o *fakeOrigin) wasAsked(t *testing.T, want ...string) {
	t.Helper()
	o.mu.Lock()
	defer o.mu.Unlock()
	if !slices.Equal(o.asked, want) {
		t.Errorf("the origin was asked %q, want %q", o.asked, want)
	}
	o.asked = nil
}

func edgeOf(urls ...string) http.Handler {
	return listener(Options{Access: func() Access { return Access{Token: edgeToken, Named: []Token{reader}} },
		Origins: func() Origins { return Origins{URLs: urls, Token: originToken} }, Part: partOf(api.PartEdge)}).http.Handler
}

// An operator ends a channel on both origins from one edge, with the edge's token.
func TestAnEdgeEndsAChannelOnAllOrigins(t *testing.T) {
	a, b := newFakeOrigin(t, originToken), newFakeOrigin(t, originToken)
	h, end := edgeOf(a.url, b.url+"/"), OriginsPath+"/channels/news/end"
	answers(t, send(h, "GET", OriginsPath, fromAfar), 401, "admin_token")
	answers(t, send(h, "GET", OriginsPath, "Host: other.example"), 421, "")
	answers(t, send(h, "POST", end), 401, "admin_token")
	answers(t, send(h, "POST", end, "Authorization: Bearer "+originToken), 401, "admin_token")
	answers(t, send(h, "GET", end, asAdmin), 405, "")
	answers(t, send(h, "PUT", OriginsPath+"/channels/news/encoder", asAdmin), 404, "no_such_path")
	answers(t, send(h, "POST", OriginsPath+"/channels/%2e%2e/end", asAdmin), 400, "not the name")
	answers(t, send(h, "POST", OriginsPath+"/channels/a%2Fstop%3F/end", asAdmin), 400, "not the name")
	a.wasAsked(t)

	answers(t, send(h, "GET", OriginsPath+"?x=1", asAdmin), 200, "the disk is full")
	answers(t, send(h, "POST", end+"?x=1", asAdmin), 200, `"state": "ended"`)
	answers(t, send(h, "GET", OriginsPath, asAdmin), 200, `"channel": "news"`) // anew, although the last list is fresh
	answers(t, send(h, "POST", OriginsPath+"/channels/news/resume", asAdmin), 200, "")
	for _, o := range []*fakeOrigin{a, b} {
		o.wasAsked(t, "GET /api/v1/channels", "POST /api/v1/channels/news/end", "GET /api/v1/channels", "POST /api/v1/channels/news/resume")
	}
}

// An origin that fails is named, hides no other, and cannot show the origins' token to a browser.
func TestOriginsThatFailAreNamed(t *testing.T) {
	good, other := newFakeOrigin(t, originToken), newFakeOrigin(t, "another")
	echo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", good.url+r.URL.Path)
		http.Error(w, r.Header.Get("Authorization"), http.StatusTemporaryRedirect)
	}))
	defer echo.Close()
	h, end := edgeOf(good.url, other.url, echo.URL), OriginsPath+"/channels/news/end"
	for status, w := range map[int]*httptest.ResponseRecorder{200: send(h, "GET", OriginsPath, asAdmin), 207: send(h, "POST", end, asAdmin)} {
		for _, want := range []string{`"channel": "news"`, other.url + " refuses this edge", "Bearer ***"} {
			answers(t, w, status, want)
		}
		if strings.Contains(w.Body.String(), originToken) {
			t.Errorf("the token is in %s", w.Body)
		}
	}
	good.wasAsked(t, "GET /api/v1/channels", "POST /api/v1/channels/news/end")
	answers(t, send(edgeOf(other.url), "POST", end, asAdmin), 502, "admin.origin_token_file")
	answers(t, send(edgeOf(), "POST", end, asAdmin), 409, "admin.origins")
	answers(t, send(edgeOf(), "GET", OriginsPath, asAdmin), 200, `"origins": []`)
}

// Many open pages cost an origin one request a second.
func TestPagesShareTheListOfChannels(t *testing.T) {
	o := newFakeOrigin(t, originToken)
	h, began := edgeOf(o.url), time.Now()
	var pages sync.WaitGroup
	for range 50 {
		pages.Go(func() { answers(t, send(h, "GET", OriginsPath, asAdmin), 200, "news") })
	}
	pages.Wait()
	o.mu.Lock()
	defer o.mu.Unlock()
	if most := 1 + int(time.Since(began)/originsFresh); len(o.asked) > most {
		t.Errorf("%d requests, want %d at most", len(o.asked), most)
	}
}

// An operator drains any edge from any other. An edge that refuses is named.
func TestAnEdgeDrainsOtherMembers(t *testing.T) {
	orders := map[string]api.DrainOrder{}
	edge := func(name string) func(api.DrainOrder) (api.Drained, error) {
		return func(order api.DrainOrder) (api.Drained, error) {
			orders[name] = order
			return api.Drained{Node: name, Draining: order != api.Undrain}, nil
		}
	}
	peers := map[string]web.Handler{"e2": PeerDrain(edge("e2")),
		"old": web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return web.Text(405, "no"), nil })}
	h := listenerWith(Page{}, MemberRoutes(Members{Change: edge("e1"), Self: "e1", Peer: func(name string) web.Handler { return peers[name] }})...)
	f := func(path, field string, status int, text string, e1, e2 api.DrainOrder) {
		t.Helper()
		answers(t, send(h, "POST", api.ClusterPath+"/members/"+path, field), status, text)
		if orders["e1"] != e1 || orders["e2"] != e2 {
			t.Errorf("after %s: %v", path, orders)
		}
	}
	f("e2/drain", "Accept: */*", 401, "admin_token", api.Undrain, api.Undrain)
	f("e2/drain?until_stop=true", asAdmin, 200, `"node": "e2"`, api.Undrain, api.DrainUntilStop)
	f("e2/drain", asAdmin, 200, `"node": "e2"`, api.Undrain, api.Drain)
	f("e1/drain", asAdmin, 200, `"node": "e1"`, api.Drain, api.Drain)
	f("e2/undrain", asAdmin, 200, `"draining": false`, api.Drain, api.Undrain)
	f("e3/drain", asAdmin, 404, "no_such_member", api.Drain, api.Undrain)
	f("old/drain", asAdmin, 502, "drain edge old", api.Drain, api.Undrain)
}
