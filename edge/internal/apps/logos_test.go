package apps

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// A countedBody counts how often it is read from its start.
type countedBody struct {
	web.Body
	reads *int
}

func (b countedBody) View(off int64) ([]byte, web.State) {
	if off == 0 {
		*b.reads++
	}
	return b.Body.View(off)
}

// A viewer who varies the Host field neither keeps the edge busy nor takes the logos from other viewers.
func TestTheEPGNamesLogosForOnlyAFewHosts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const theirs = "http://partner.example/a.png"
		const epg = `<channel id="a"><display-name>A</display-name><icon src="` + theirs + `"/></channel>`
		logo := lineup.ImagePath("logo")
		l := &lineup.Lineup{Channels: []*lineup.Entry{{Dir: "/live/a/", ID: 1, GuideID: "a", Image: logo}}}
		reads := 0
		r := &rig{T: t, origin: web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
			return web.NewResponse(http.StatusOK, countedBody{web.String(epg), &reads}, "Weir-Catalog", "1", "ETag", `"1"`), nil
		})}
		r.start("")
		guideAt := func(site string) string {
			v := r.viewer("all")
			v.Site = site
			v.PublicSite = site == "https://public.example"
			return r.text(r.guide(t.Context(), &web.Request{Method: "GET"}, v, l, time.UTC))
		}
		guideAt(site)
		for port := range 100 {
			guideAt(fmt.Sprint(site, ":", port))
		}
		time.Sleep(logoSiteIdle)
		r.has(guideAt(site), site+logo)
		r.has(guideAt("http://new.example"), theirs)
		if copies := r.utc.latest.replaced.Usage().Values; reads != 1 || copies != maxLogoSites {
			t.Errorf("the EPG was read %d times and its channels copied %d times, want 1 and %d", reads, copies, maxLogoSites)
		}
		r.has(guideAt("https://public.example"), "https://public.example"+logo)
		time.Sleep(time.Second)
		r.has(guideAt("http://new.example"), "http://new.example"+logo)
	})
}
