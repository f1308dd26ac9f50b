package node

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"weir/internal/protocol/api"
	"weir/node/config"
)

// visit returns the status, the Location and the body of a response, without following a redirect.
func visit(t *testing.T, method, url, body string, header ...string) string {
	t.Helper()
	req, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	req.Host = req.Header.Get("Host")
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.Status[:4] + resp.Header.Get("Location") + string(text)
}

func TestASubscriberGetsInWithWhatThePageHandsOut(t *testing.T) {
	t.Parallel()
	var token string
	n := startServe(t, func(c *config.Serve) { token = c.Edge.Admin.Token })
	made := visit(t, "PUT", "http://"+n.Addrs().Admin+"/api/v1/subscribers/eve", `{"password": "tulips"}`,
		"Authorization", "Bearer "+token)
	var eve api.Subscriber
	if err := json.Unmarshal([]byte(made[4:]), &eve); err != nil || eve.Link == "" {
		t.Fatal(made, err)
	}
	server := "http://" + n.Addrs().Viewers
	eventually(t, "an app logs in", func() bool {
		return strings.Contains(visit(t, "GET", server+"/player_api.php?username=eve&password=tulips", ""), `"auth":1`)
	})
	eventually(t, "the link has a list", func() bool {
		return strings.HasPrefix(visit(t, "GET", server+eve.Link, ""), "200 #EXTM3U")
	})
	f := func(path, want string, header ...string) {
		t.Helper()
		if got := visit(t, "GET", server+path, "", header...); !strings.HasPrefix(got, want) {
			t.Errorf("%s with %q: %.100s, want %s", path, header, got, want)
		}
	}
	browser := []string{"Accept", "text/html,*/*;q=0.8", "Upgrade-Insecure-Requests", "1"}
	page := "302 /play/#link=" + strings.TrimPrefix(eve.Link, "/s/")
	f("/", "302 /play/", browser...)
	f("/", "403 ")
	f(eve.Link, page, browser...)
	f(eve.Link+"/", page, "Accept", "text/html", "Sec-Fetch-Dest", "document")
	f(eve.Link, "200 #EXTM3U", "Accept", "text/html, image/gif, image/jpeg, */*; q=.2")
	f(eve.Link+"/guide.xml", "200 <?xml", browser...)
	f("/s/login", `200 {"subscribers"`, browser...)
}

// Neither the viewers' page nor the apps' API takes a path from a web site that the same edge serves.
func TestAWebSiteKeepsItsURLs(t *testing.T) {
	t.Parallel()
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, "site "+r.URL.Path)
	}))
	defer site.Close()
	n := startServe(t, func(c *config.Serve) {
		c.Edge.Tokens.Keys = nil
		c.Edge.Routes = []config.Route{{Name: "site", Hosts: []string{"www.example"}, Origins: []string{site.URL}}}
	})
	f := func(n *running, host, path, want string) {
		t.Helper()
		if got := visit(t, "GET", "http://"+n.Addrs().Viewers+path, "", "Host", host, "Accept", "text/html"); got != want {
			t.Errorf("%s%s: %.100s, want %s", host, path, got, want)
		}
	}
	for _, path := range []string{"/", "/get.php", "/series/dragons", "/images/2026/1.jpg"} {
		f(n, "www.example", path, "200 site "+path)
	}
	f(n, "tv.example", "/", "302 /play/")

	c := edgeConfig(site.URL)
	c.Player.Serve = true
	f(startEdge(t, c), "www.example", "/", "200 site /")
}
