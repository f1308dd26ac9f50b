package edge

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"weir/edge/internal/peers"
	"weir/edge/internal/request"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

// Locate returns what requests really use: the same owner for all tokens, and for all directives of a
// playlist.
func TestLocateMatchesRequests(t *testing.T) {
	tokens, sign := signer(t)
	origin := &fake{answer: media}
	var asked string
	owner := func(self, key string) string { asked = key; return self }
	edges, _ := cluster(t, 1, owner, Options{Tokens: tokens}, origin)
	e := edges[0]
	raw := sign(time.Hour, "/live/")
	f := func(target string, want Location) {
		t.Helper()
		got, err := e.Locate(target)
		if err != nil || got != want {
			t.Errorf("%s: %+v, %v; want %+v", target, got, err, want)
		}
		path, query, _ := strings.Cut(strings.TrimPrefix(target, "https://tv.example"), "?")
		if !strings.HasPrefix(path, "/t/") {
			path = "/t/" + raw + path
		}
		asked = ""
		resp, err := e.Serve(t.Context(), &web.Request{Method: "GET", Path: path, Query: query})
		if err != nil {
			t.Fatal(err)
		}
		resp.Close()
		if asked != want.Owner {
			t.Errorf("%s: the owner of %q was asked for, want %q", target, asked, want.Owner)
		}
	}
	f("/live/a/main/seg_1.m4s", Location{DefaultRoute, "/live/a/main/seg_1.m4s", "", "segment", "/live/a/main/seg_1.m4s", "/live/a/main/seg_1.m4s"})
	f("https://tv.example/t/"+raw+"/live/b/init.mp4?x=1", Location{DefaultRoute, "/live/b/init.mp4", "", "init", "/live/b/init.mp4", "/live/b/init.mp4"})
	list := "/live/a/main/index.m3u8"
	f(list, Location{DefaultRoute, list, "", "playlist", list, list})
	f(list+"?_HLS_part=3&_HLS_msn=7", Location{DefaultRoute, list, "_HLS_msn=7&_HLS_part=3", "playlist", list + request.KeySeparator + "_HLS_msn=7&_HLS_part=3", list})

	refuse := func(target, reason string) {
		t.Helper()
		if p, err := e.Locate(target); err == nil || web.StatusOf(err) != 400 || web.ReasonOf(err) != reason {
			t.Errorf("%s: %+v %v", target, p, err)
		}
	}
	refuse("", "bad_path")
	refuse("live/a", "bad_path")
	refuse("/live/../a", "bad_path")
	refuse("https://tv.example", "bad_path")
	refuse("mailto:a@b", "bad_path")
	refuse(list+"?_HLS_msn=x", "bad_directive")
	if _, err := e.Locate("https://tv.example//t/" + raw + "/x"); err == nil || strings.Contains(err.Error(), raw) {
		t.Errorf("a token is told on: %v", err)
	}
	if p, err := e.Locate(" /live/c.ts#t=10 "); err != nil || p.Path != "/live/c.ts" {
		t.Errorf("%+v %v", p, err)
	}
}

// An operator purges a URL as a viewer has reported it. That must reach the object, and leave no credential in the purge.
func TestPlaceOfAViewersURL(t *testing.T) {
	r := newRegister(t)
	link := r.put(subscriber.Subscriber{Name: "ann"})[0]
	tokens, sign := signer(t)
	e := newEdge(t, Options{Tokens: tokens, Subscribers: r.Copy, PublicURL: atPublicSite, Xtream: func() *time.Location { return time.UTC }}, &fake{answer: media})
	f := func(target, want string) {
		t.Helper()
		if p, err := e.Locate(target); p.Path != want || (err == nil) != (want != "") || err != nil && strings.Contains(err.Error(), "tulips") {
			t.Errorf("%s is at %q, want %q: %v", target, p.Path, want, err)
		}
	}
	const list = "/live/news/index.m3u8"
	for _, credential := range []string{"/t/" + sign(time.Hour, "/live/"), link} {
		for _, site := range []string{publicSite, "/tv", "https://second.example/tv", "http://192.168.1.5:8090", ""} {
			f(site+credential+list, list)
		}
	}
	f(publicSite+list, list)
	f(publicSite+"/", "/")
	f(publicSite+"/tv/a.ts", "/tv/a.ts")
	f(publicSite+"2/a.ts", "/tv2/a.ts")
	f("/tv/a.ts", "/tv/a.ts")
	f("http://www.example.com:8090/tv/a.ts", "/tv/a.ts")
	for _, xtream := range []string{"/live/ann/tulips/12.m3u8", "/ann/tulips/12", "/movie/ann/tulips/", "/get.php?username=ann&password=tulips"} {
		f(xtream, "")
		f(publicSite+xtream, "")
	}
}

// A peer gets the vitals only if it asks for them. A health check has one field less, and others get
// nothing.
func TestVitalsAreSentToPeersOnly(t *testing.T) {
	told := 0
	o := Options{Vitals: func() string { told++; return `{"load":0.5}` }}
	_, rings := cluster(t, 2, owned("e1"), o, &fake{answer: media})
	peer := rings[0].peers["e2"]
	said, err := peers.AskVitals(t.Context(), peer)
	if err != nil || said != `{"load":0.5}` || told != 1 {
		t.Errorf("%q %v", said, err)
	}
	if resp, err := peer.Serve(t.Context(), &web.Request{Method: "OPTIONS", Path: "/"}); err != nil || resp.Status != 204 || told != 1 {
		t.Error(resp, err, told)
	}
	rings[1].sour = true
	if said, err := peers.AskVitals(t.Context(), peer); err == nil || said != "" || told != 1 {
		t.Errorf("%q %v", said, err)
	}
	f := func(answer func(context.Context, *web.Request) (*web.Response, error), want string, ok bool) {
		t.Helper()
		said, err := peers.AskVitals(t.Context(), &ringPeer{"x", web.HandlerFunc(answer)})
		if said != want || (err == nil) != ok {
			t.Errorf("%q %v, want %q", said, err, want)
		}
	}
	f(answering(200, "no edge"), "", false)
	f(answering(204, "", request.NodeField, "old"), "", true)
	f(answering(204, "", request.NodeField, "x", peers.VitalsField, strings.Repeat("v", maxVitals+1)), "", false)
	f(func(context.Context, *web.Request) (*web.Response, error) { return nil, errors.New("refused") }, "", false)
}
