package sources

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"weir/internal/protocol/api"
)

// A partner that admits only its own player gives viewers its channels, its EPG and its logos.
func TestASourcesOptionsHoldForAllItsRequests(t *testing.T) {
	r := newRig(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		fmt.Fprintf(w, "#EXTM3U url-tvg=\"http://127.0.0.1/epg,http://other/epg\"\n%s#EXTINF:-1,B\nplugin://b\n#EXTINF:-1,C\nplugin://c\n",
			m3u(fmt.Sprintf(`A h/a tvg-logo="http://logos/a.png" tvg-id="%s"`, req.UserAgent())))
	}))
	defer server.Close()
	_, err := r.Import(t.Context(), &api.ImportRequest{Source: "partner", URL: server.URL + "|User-Agent=Box&Cookie=hunter2&Referer=r"})
	r.ok(err)
	rules, err := r.store.Rules(t.Context(), "a", "http://h/a")
	r.ok(err)
	r.is([]string{rules.Options, rules.Home}, "[|User-Agent=Box&Cookie=hunter2&Referer=r 127.0.0.1]")

	r.set("partner", api.SourceSettings{Headers: map[string]string{"user-agent": "Next", "Referer": ""}})
	guides, _ := r.store.Guides().After(nil)
	r.is(guides, "[http://127.0.0.1/epg|Cookie=hunter2&User-Agent=Next http://other/epg|User-Agent=Next]")
	r.is(r.store.ImageRules("http://logos/a.png").Home, "127.0.0.1")
	r.is(r.store.ImageRules("http://other/still.png").Options, "|Cookie=hunter2&User-Agent=Next")
	r.is(r.store.ImageRules("http://127.0.0.1/still.png").Home, "")
	r.is(r.store.ImageRules("http://stranger/a.png").Options, "")
	r.refresh()
	r.is(r.listing("a").GuideID, "Next")
	shown, err := r.Get(t.Context(), "partner")
	r.ok(err)
	r.is([]any{shown.Headers, shown.Skipped}, "[map[Cookie:*** User-Agent:Next] [{it needs an add-on of Kodi (plugin://) 2 B}]]")

	for _, bad := range []map[string]string{{"A b": "c"}, {"Range": "1"}, {"verify_tls": "false"}, {"X-A": "a\r\nb"}, {"X-A": strings.Repeat("a", maxHeaders)}} {
		if _, err := r.Change(t.Context(), "partner", api.SourceSettings{Headers: bad}); err == nil {
			t.Errorf("%.20q is taken", bad)
		}
	}
	_, err = r.Import(t.Context(), &api.ImportRequest{Source: "partner", URL: server.URL + "/new|User-Agent=Third"})
	r.ok(err)
	r.is(r.listing("a").GuideID, "Third")
	_, err = r.Remove(t.Context(), "partner")
	r.ok(err)
	rules, err = r.store.Rules(t.Context(), "a", "http://h/a")
	r.ok(err)
	r.is(rules.Options, "|User-Agent=Third")
}

func TestALoginsChannelsTakeChangedOptionsAtOnce(t *testing.T) {
	r := newRig(t)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		fmt.Fprint(w, map[string]string{"": `{"user_info": {"auth": 1}}`, "get_live_categories": "[]",
			"get_live_streams": `[{"name": "A", "stream_id": 1}]`}[req.FormValue("action")])
	}))
	defer server.Close()
	_, err := r.Import(t.Context(), &api.ImportRequest{Source: "partner", URL: server.URL + "|User-Agent=Box", Username: "u", Password: "p"})
	r.ok(err)
	r.set("partner", api.SourceSettings{Headers: map[string]string{"User-Agent": "Next"}})
	r.is(r.inputs("a"), "["+server.URL+"/live/u/p/1.ts|User-Agent=Next]")
	guides, _ := r.store.Guides().After(nil)
	r.is(guides, "["+server.URL+"/xmltv.php?password=p&username=u|User-Agent=Next]")
	r.is(r.refresh(), "unchanged a")
}
