package edge

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/directory"
	"weir/internal/transport/hostaddr"
	"weir/internal/transport/web"
	"weir/token"
)

// A browser sends all cookies of a host. The web server behind an open route must not learn the viewer's token or login.
func TestAnOpenRouteGetsNoCookiesOfTheOthers(t *testing.T) {
	private, _, err := token.GenerateKey(token.HS256, "k")
	if err != nil {
		t.Fatal(err)
	}
	key, err := token.ParseKey("k", token.HS256, private)
	if err != nil {
		t.Fatal(err)
	}
	verifier, err := token.New(token.Options{Keys: []token.Key{key}})
	if err != nil {
		t.Fatal(err)
	}
	const cookies = "a=1; weir_token=x.y.z; weir-login=abc;b=2; URISigningPackage=x.y.z"
	source := token.NewSource(nil)
	source.Store(verifier)
	for tokens, left := range map[*token.Source]string{source: "a=1;b=2", nil: cookies} {
		synctest.Test(t, func(t *testing.T) {
			echo := &fake{answer: func(_ context.Context, req *web.Request) (*web.Response, error) {
				return web.NewResponse(200, web.String(req.Header.Get("Cookie")), "Cache-Control", "no-store"), nil
			}}
			e := newEdge(t, Options{Tokens: tokens}, site("weir"))
			setRoutes(t, e, Route{Name: "site", Paths: []string{"/site/"}, Origins: originsOf(echo), QueryAll: true})
			want(t, "a shared request", viaHost(t, e, "tv.example", "/site/a", "Cookie", cookies), left)
			want(t, "one that is passed on", viaHost(t, e, "tv.example", "/site/b", "Cookie", cookies, "If-Match", "*"), left)
		})
	}
}

// An edge with a wrong pull key serves nobody, so its status must not say that all is well.
func TestAnOriginThatRefusesTheEdgeIsAWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: func(_ context.Context, req *web.Request) (*web.Response, error) {
			resp := web.Text(http.StatusForbidden, "no")
			if req.Path == "/closed.ts" {
				resp.Header.Set(directory.NoAccessField, "pull_key")
			}
			return resp, nil
		}}
		e := newEdge(t, Options{}, origin)
		warns := func() string { return fmt.Sprint(strings.Contains(fmt.Sprint(e.Warnings()), "refuses this edge")) }
		viaHost(t, e, "", "/other.ts")
		want(t, "after another 403", warns(), "false")
		viaHost(t, e, "", "/closed.ts")
		want(t, "after the refusal", warns(), "true")
		time.Sleep(2 * time.Minute)
		want(t, "when they have ended", warns(), "false")
	})
}

// "No origin responds" would have the operator look for a fault of an origin that runs.
func TestAnOriginThatNeedsTLSIsAWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: func(_ context.Context, req *web.Request) (*web.Response, error) {
			if req.Path == "/far.ts" {
				return nil, &web.Error{Status: http.StatusBadGateway, Err: hostaddr.ErrExposed}
			}
			return web.Text(http.StatusOK, "yes"), nil
		}}
		e := newEdge(t, Options{}, origin)
		warns := func() string { return fmt.Sprint(strings.Contains(fmt.Sprint(e.Warnings()), "fetch.trust_network")) }
		viaHost(t, e, "", "/far.ts")
		want(t, "after the refusal", warns(), "true")
		time.Sleep(time.Minute)
		viaHost(t, e, "", "/near.ts")
		want(t, "once it responds", warns(), "false")
	})
}
