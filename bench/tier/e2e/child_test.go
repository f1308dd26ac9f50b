package e2e

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// Neither the parent's link, a second tab nor an operator who turns profiles off lets a child out. The service is below
// a proxy's path.
func TestAChildsDeviceStaysInTheProfile(t *testing.T) {
	story(t, tier.App)
	s := startListed(t, 2, 1)
	set := func(key string, value any) {
		s.must(s.API.ChangeSettings(t.Context(), api.SettingsRequest{Set: map[string]any{key: value}}))
	}
	edge, err := url.Parse(s.Viewers)
	s.must(edge, err)
	proxy := httptest.NewServer(http.StripPrefix("/tv", httputil.NewSingleHostReverseProxy(edge)))
	t.Cleanup(proxy.Close)
	site := proxy.URL + "/tv"
	set("public_url", site)
	parent := site + strings.TrimPrefix(s.link, s.Viewers)

	p := chromium.Visit(t, parent)
	p.Shows("Channel 1")
	p.Go(site + "/play/?view=profiles")
	p.Click("Add profile")
	p.Fill("Name", "Tim")
	p.Click("For a child")
	p.Fill("New PIN", "2468")
	p.Fill("Repeat the new PIN", "2468")
	p.Click("Save")
	p.Click("Tim")
	p.Hides("Who is watching?")
	p.Holds(`JSON.parse(sessionStorage.child = localStorage['weir-account/tv']).household.child`)

	p.Go("about:blank")
	p.Go(parent)
	p.Shows("Tim")
	p.Holds(`JSON.parse(localStorage['weir-account/tv']).household.child`)

	p.Holds(`!void localStorage.clear()`)
	p.Go("about:blank")
	p.Go(parent)
	p.Shows("Who is watching?")
	p.Go(site + "/play/?view=account")
	p.Shows("Log out")
	// A frame shares the storage as another tab does.
	p.Holds(`!void document.head.appendChild(document.createElement('iframe')).contentWindow.localStorage.setItem('weir-account/tv', sessionStorage.child)`)
	p.ShowsIn("h1", "Tim")
	p.Hides("Log out")

	set("profiles.serve", false)
	s.awaitViewed("service", `"profiles":false`)
	p.Go(site + "/play/?view=profiles")
	p.Holds(`performance.getEntriesByType('resource').some((r) => r.name.endsWith('/v1/service'))`)
	p.Fill("PIN", "1111")
	p.Click("Continue")
	p.Holds(`document.querySelector('[role=alert]') && document.activeElement.matches('.pin') && document.activeElement.value === ''`)
	p.Fill("PIN", "2468")
	p.Click("Continue")
	p.Shows("Channel 1")
}
