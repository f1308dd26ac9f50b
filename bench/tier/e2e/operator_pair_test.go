package e2e

import (
	"bytes"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/internal/api"
)

// lookAtAPair sees a channel on its backup encoder from an origin that catches up, and from an edge.
func lookAtAPair(h *house, p operatorPage) {
	type object = map[string]any
	peer := object{"state": "catching_up", "since": time.Now(), "behind": []string{"sport", "film", "assets"}}
	p.visit(editAnswers(p.t, h.admin["origin"], func(path string, answer object) {
		switch path {
		case "/page/node":
			answer["status"] = object{"state": "ready", "peer": peer, "warnings": []string{"the peer says " + pageMarkup}}
		case api.ChannelsPath:
			answer["channels"] = channelOnBackup(api.Follower)
		}
	})+"/#channel=news", 1440, 900)
	p.shows("#figures", "1 failing", "Peer", "catching up", "behind with sport, film and 1 more")
	p.shows("#warnings", "the peer says "+pageMarkup)
	p.shows("#channels", "b on air", "backup encoder b is on air (+2)")
	p.shows("#details", "no backup is left", "encoder a is stalled", "Encoder b has been on air for 5 min (a stalled).", "Encoder a is pinned.",
		"The leader is the other origin.", "standby, preferred", "this origin", pageMarkup)
	p.holds(`!document.querySelector('img')`)
	p.screenshot("desktop")
	p.do(chromedp.EmulateViewport(390, 844, chromedp.EmulateScale(2), chromedp.EmulateMobile))
	p.holds(`document.documentElement.scrollWidth <= 390`)
	p.wholeScreenshot("phone")
	p.stayedWithin()

	// What both origins report is one warning.
	p.visit(editAnswers(p.t, h.admin["e1"], func(path string, answer object) {
		if path == "/api/v1/origins" {
			answer["origins"] = []object{
				{"origin": "http://origin1:9180", "channels": channelOnBackup(api.Follower), "status": object{"state": "ready", "peer": peer}},
				{"origin": "http://origin2:9180", "channels": channelOnBackup(api.Leader), "status": object{"state": "ready", "peer": object{"state": "in_sync"}}},
			}
		}
	})+"/#channel=news", 1440, 900)
	p.shows("#origins", "peer catching up", "peer in sync")
	p.shows("#channels", "backup encoder b is on air (+2)")
	p.shows("#details", "The leader is the peer of origin1:9180.")
	p.stayedWithin()
}

// channelOnBackup lists news as the origin with that role does. Encoder b pushes to the leader.
func channelOnBackup(role string) []api.Channel {
	then := time.Now().Add(-5 * time.Minute)
	return []api.Channel{{Name: "news", State: api.Live, LastPush: time.Now(), Role: role, Failover: &api.Failover{
		Why: "a stalled", Since: then, Pinned: "a", OnBackup: true, BackupLost: true, Encoders: []api.Push{
			{Name: "a", Remote: role == api.Leader, Preferred: true, Health: "stalled", Fault: pageMarkup, Since: then},
			{Name: "b", Remote: role == api.Follower, OnAir: true, Health: api.Healthy, Since: then},
		}}}}
}

// editAnswers returns the URL of a proxy before an admin listener, which lets edit change each JSON answer.
func editAnswers(t *testing.T, admin string, edit func(path string, answer map[string]any)) string {
	to, err := url.Parse(admin)
	if err != nil {
		t.Fatal(err)
	}
	s := httptest.NewServer(&httputil.ReverseProxy{
		ErrorLog: log.New(io.Discard, "", 0), // the page cancels requests
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(to)
			r.Out.Header.Del("Accept-Encoding")
		},
		ModifyResponse: func(r *http.Response) error {
			if r.Header.Get("Content-Type") != "application/json" {
				return nil
			}
			defer r.Body.Close()
			var answer map[string]any
			if err := json.NewDecoder(r.Body).Decode(&answer); err != nil {
				return err
			}
			edit(r.Request.URL.Path, answer)
			text, err := json.Marshal(answer)
			r.Body = io.NopCloser(bytes.NewReader(text))
			r.Header.Del("Content-Length")
			return err
		},
	})
	t.Cleanup(func() { s.CloseClientConnections(); s.Close() })
	return s.URL
}
