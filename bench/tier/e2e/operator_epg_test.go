package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// An operator sees which source of the EPG works and why another does not, and no password. They choose the
// EPG of a channel that has found none.
func TestTheSourcesOfTheEPGInChromium(t *testing.T) {
	story(t, tier.Admin)
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/guide.xml" {
			fmt.Fprint(w, "<html><body>Your account has expired")
			return
		}
		fmt.Fprintf(w, `<tv><programme channel="news" start="%s"><title>Headlines</title></programme></tv>`, time.Now().UTC().Format("20060102150405"))
	}))
	t.Cleanup(provider.Close)
	n := served.Start(t, served.Options{Weir: weirBinary, Config: fmt.Sprintf(`origin: {channels: {news: {title: News 24}, other: {title: Newsroom}},
 catalog: {guide: ["%s/guide.xml", "%[1]s/xmltv.php?password=hunter2"]}}`, provider.URL)})
	p := chromium.Visit(t, n.Admin+"/#/epg")
	p.LogIn(n.Token)
	p.Shows("Headlines", "A source of the EPG needs attention")
	p.Click("Show the sources")
	p.ShowsIn("tr", "/guide.xml", "up to date")
	p.ShowsIn("tr", "/xmltv.php?***", "needs attention")
	p.Shows("this is not XMLTV: it begins with <html>")
	p.Hides("hunter2")
	p.Screenshots("sources")
	p.Accessible()

	p.Click("Without EPG")
	p.ShowsIn("tr", "Newsroom", "fits none")
	p.Hides("News 24")
	p.Click("Choose EPG")
	p.Shows("1 channel found")
	p.Screenshots("choose")
	p.Accessible()
	p.Click("Save")
	p.Shows("No channel lacks an EPG")
}
