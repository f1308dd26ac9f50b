package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/node/config"
)

// Partners put their tokens into the URLs of lists, logos and EPGs, and operators paste such URLs too. A read-only token
// gets none of them by any operation.
func TestAReaderSeesNoTokenOfAnyURL(t *testing.T) {
	tier.Long(t)
	now := time.Now().UTC().Truncate(time.Minute)
	partner := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		const xmltv = "20060102150405 -0700"
		switch r.URL.Path {
		case "/kiwi-list/get.m3u":
			fmt.Fprintf(w, "#EXTM3U url-tvg=\"http://%[1]s/epg.xml?kiwi-epg\"\n"+
				"#EXTINF:-1 tvg-id=\"n\" tvg-logo=\"http://%[1]s/my logo.png?token=kiwi-logo\",News\nhttp://%[1]s/kiwi-input/1.ts\n"+
				"#EXTINF:-1 tvg-id=\"s\",Sport\nhttp://%[1]s/2.ts\n", r.Host)
		case "/epg.xml":
			fmt.Fprintf(w, `<tv><channel id="s"><display-name>Sport</display-name><icon src="http://%[1]s/kiwi-station.png"/></channel>`+
				`<programme channel="n" start="%[2]s" stop="%[3]s"><title>Now</title><icon src="http://%[1]s?kiwi-programme"/></programme></tv>`,
				r.Host, now.Format(xmltv), now.Add(time.Hour).Format(xmltv))
		default:
			http.NotFound(w, r)
		}
	}))
	defer partner.Close()
	c := originConfig()
	c.Admin.Tokens, c.Subscribers.Secret = tokensOfCallers(), "a secret of subscribers"
	c.Store.Dir, c.Store.KeepFree = t.TempDir(), 16*config.MiB
	var l listenerUnderTest
	w := walker{t, startOrigin(t, c, func(o *Options[config.Origin]) { o.observe = l.observe }), operatorSecret}
	if _, err := w.node.origin.Components().Videos.Add(t.Context(), "news", fstest.MapFS{
		"index.m3u8": {Data: []byte("#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1000\nvideo.m3u8\n")},
		"video.m3u8": {Data: []byte("#EXTM3U\n#EXT-X-TARGETDURATION:4\n#EXT-X-KEY:METHOD=AES-128,URI=\"https://keys.example/1\"\n#EXTINF:4,\n0.ts\n#EXT-X-ENDLIST\n")},
		"0.ts":       {Data: []byte("sixteen bytes, and sixteen more.")},
	}, nil); err != nil {
		t.Fatal(err)
	}
	w.calls(`POST import {"source": "news", "url": "%[1]s/kiwi-list/get.m3u", "epg": true}
		PATCH catalog/films/news {"series": "News", "season": 1, "episode": 1, "poster": "%[1]s/kiwi-poster", "backdrop": "%[1]s/?kiwi-backdrop"}
		PATCH catalog/series/news {"backdrop": "%[1]s/kiwi-series", "description": "See %[1]s/kiwi-text for more"}
		POST catalog/channels/news/programmes {"programmes": [{"title": "Later", "start": "%[2]s", "end": "%[3]s", "image": "%[1]s/kiwi-added"}]}
		POST snapshots`, partner.URL, now.Add(2*time.Hour).Format(time.RFC3339), now.Add(3*time.Hour).Format(time.RFC3339))
	eventually(t, "the partner's EPG", func() bool {
		return strings.Contains(fmt.Sprint(w.call("GET catalog/channels/news/programmes")), "title:Now")
	})

	seenBy := func(token string) string {
		var all strings.Builder
		for _, op := range api.Operations() {
			if op.Reads() || op.Allow == api.TokenHolders {
				c := kindOfCaller{from: there, fields: []string{"Authorization", "Bearer " + token}}
				fmt.Fprintf(&all, "%s: %s\n", op.ID, strings.Join(strings.Fields(l.send(t, op, c).Body.String()), " "))
			}
		}
		return all.String()
	}
	ofOperator := seenBy(operatorSecret)
	for _, planted := range strings.Fields("logo programme poster backdrop text added") {
		if !strings.Contains(ofOperator, "kiwi-"+planted) {
			t.Errorf("no response has kiwi-%s, so its absence shows nothing", planted)
		}
	}
	for line := range strings.Lines(seenBy(readerSecret)) {
		if at := strings.Index(line, "kiwi"); at >= 0 {
			t.Errorf("%s shows a reader %s", line[:strings.Index(line, ":")], line[max(0, at-80):min(len(line), at+20)])
		}
	}

	// The page shows a reader the logos by what stands in their place.
	logo := walker{t, w.node, readerSecret}.call("GET catalog/channels/news")["logo"]
	_, text := ask(t, "GET", fmt.Sprintf("http://%s/api/v1/images?image=%s", w.node.Addrs().Admin, logo), "Authorization", "Bearer "+readerSecret)
	if !strings.Contains(text, "404") || strings.Contains(text, "kiwi") {
		t.Errorf("for the logo %s, which the partner lacks, a reader gets %s", logo, text)
	}
}
