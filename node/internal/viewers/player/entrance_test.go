package player

import (
	"net/http"
	"testing"
)

// subscribersOnly is an edge that has subscribers and no routes.
type subscribersOnly struct{}

func (subscribersOnly) RouteAt(string, string) (routed, subscribers bool) { return false, true }

// Messengers and newsletters add their own parameters to the link that a subscriber clicks.
func TestALinkWithTrackingParametersOpensThePage(t *testing.T) {
	h := newHandler(t, Options{Routes: subscribersOnly{}})
	f := func(query string, status int, location string) {
		t.Helper()
		resp, _ := send(t, h, "GET tv/s/ntkkhwwwuamuvh?"+query, "Accept", "text/html", "Sec-Fetch-Dest", "document")
		if resp.Status != status || resp.Get("Location") != location {
			t.Errorf("%s: %d %s", query, resp.Status, resp.Get("Location"))
		}
	}
	const page = "/play/#link=ntkkhwwwuamuvh"
	f("", http.StatusFound, page)
	f("fbclid=IwAR0", http.StatusFound, page)
	f("utm_source=mail&utm_medium=email&mc_cid=1", http.StatusFound, page)
	f("output=ts", http.StatusTeapot, "")
	f("utm_source=mail&output=ts", http.StatusTeapot, "")
}

func TestAChildsLinkOpensThePage(t *testing.T) {
	const code = "ntkkhwwwuamuvhntkkhwwwuamuvh"
	h := newHandler(t, Options{Routes: subscribersOnly{}})
	if resp, _ := send(t, h, "GET tv/s/"+code, "Accept", "text/html", "Sec-Fetch-Dest", "document"); resp.Get("Location") != "/play/#link="+code {
		t.Errorf("%d %s", resp.Status, resp.Get("Location"))
	}
}
