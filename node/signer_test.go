package node

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/token"
)

const shopKey, clubKey = "a-key-of-the-shop", "a-key-of-the-club"

// issuing is an edge that signs tokens for a shop, and believes them.
func issuing(t *testing.T, origin string) *config.Edge {
	t.Helper()
	public, private := tokenKey(t, "k1")
	c := edgeConfig(origin)
	c.Admin.Token = adminToken
	c.Tokens.Keys = []config.TokenKey{public}
	c.Issue.Key = config.IssueKey{ID: "k1", Alg: "ES256", Key: private}
	c.Issue.Issuer = "weir.example"
	c.Issue.Clients = []config.IssueClient{
		{Name: "shop", Secret: shopKey, Paths: []string{"/live/news/", "/vod/für"}, TTL: time.Hour},
		{Name: "club", Secret: clubKey, Paths: []string{"/"}, TTL: time.Minute, Rate: 1},
	}
	return c
}

// signs asks an edge for a token.
func signs(t *testing.T, e *running, key, body string) (token api.Token) {
	t.Helper()
	if code := say(t, "POST", "http://"+e.Addrs().Admin+api.TokensPath, key, body, &token); code != 200 || token.Token == "" || token.ID == "" {
		t.Fatalf("%s: %d %+v", body, code, token)
	}
	return token
}

// lasts reports whether a token that was signed since began is good for ttl. Its expiry is in whole seconds.
func lasts(x api.Token, began time.Time, ttl time.Duration) bool {
	return x.Expires.Sub(began) > ttl-time.Second && time.Until(x.Expires) <= ttl
}

// refuses asks an edge for a token that it must not sign.
func refuses(t *testing.T, e *running, key, body string, status int, reason, words string) {
	t.Helper()
	var x api.Error
	code := say(t, "POST", "http://"+e.Addrs().Admin+api.TokensPath, key, body, &x)
	if code != status || x.Reason != reason || !strings.Contains(x.Text, words) {
		t.Errorf("%s: %d %+v, want %d %s", body, code, x, status, reason)
	}
}

func plays(t *testing.T, e *running, raw, path string, want int) {
	t.Helper()
	if code, text := ask(t, "GET", "http://"+e.Addrs().Viewers+"/t/"+raw+path); code != want {
		t.Errorf("%s: %d %s, want %d", path, code, text, want)
	}
}

// A shop without a service of its own has tokens signed: they open what it asked for, say what
// it said, and none opens more than the operator let it have, however that is written.
func TestSignTokensForClients(t *testing.T) {
	media, _ := webServer(t, "media")
	e, began := startEdge(t, issuing(t, media)), time.Now()
	got := signs(t, e, shopKey, `{"path": ["/live/news/hd/"], "ttl": 60, "subject": "ann", "session": "tv", "ip": ["127.0.0.0/8"], "streams": 2,
		"from": "2023-11-14T22:13:20Z", "until": "2096-10-02T07:06:40Z"}`)
	if !lasts(got, began, time.Minute) {
		t.Errorf("good for %v", time.Until(got.Expires))
	}
	plays(t, e, got.Token, "/live/news/hd/1.ts", 200)
	plays(t, e, got.Token, "/live/news/1.ts", 403)
	_, claims, err := token.Inspect(got.Token)
	said := fmt.Sprint(claims)
	for _, want := range []string{"iss:weir.example", "sub:ann", "sid:tv", "streams:2", "ip:[127.0.0.0/8]", "from:1700000000", "until:4000000000",
		"jti:" + got.ID, fmt.Sprint("exp:", got.Expires.Unix()), "iat:"} {
		if err != nil || !strings.Contains(said, want) {
			t.Errorf("no %s in %s, %v", want, said, err)
		}
	}
	plays(t, e, signs(t, e, shopKey, `{"path": ["/vod/f%C3%BCr/"]}`).Token, "/vod/f%C3%BCr/1.ts", 200)
	if whole := signs(t, e, shopKey, `{"path": ["/live/news"]}`); !lasts(whole, began, time.Hour) || whole.ID == got.ID {
		t.Errorf("%+v", whole)
	}

	for _, path := range []string{"/live/news2/", "/live/new", "/live/", "/", "/live/news/../sport/", "/live/news/%2e%2e/sport/", "/live/news/%2E./sport/",
		"/live/news/..%2fsport/", "/live/news//", "/live//news/", "/live/./news/", "live/news/", "/LIVE/news/", `/live/news/..\\sport/`, "/live/news%", ""} {
		refuses(t, e, shopKey, `{"path": ["/live/news/", "`+path+`"]}`, 403, "beyond_grant", "path")
	}
	refuses(t, e, shopKey, `{"path": ["/live/sport/"]}`, 403, "beyond_grant", "/live/news/, /vod/für")
	refuses(t, e, shopKey, `{"path": ["/live/news/"], "ttl": 3601}`, 403, "beyond_grant", "3600 seconds")
	for _, body := range []string{``, `{}`, `{"path": []}`, `{"path": "/live/news/"}`, `{"path": ["/live/news/"], "sub": "ann"}`, `{"path": ["/live/news/"], "ttl": 0}`,
		`{"path": ["/live/news/"], "ttl": -1}`, `{"path": ["/live/news/"], "ip": ["home"]}`, `{"path": ["/live/news/"], "ip": []}`, `{"path": ["/live/news/"], "streams": 2}`,
		`{"path": ["/live/news/"], "until": "1999-01-01T00:00:00Z", "from": "2000-01-01T00:00:00Z"}`, `{"path": ["/live/news/"], "subject": "` + strings.Repeat("a", 1025) + `"}`} {
		refuses(t, e, shopKey, body, 400, "bad_request", "")
	}
	for _, key := range []string{"", "wrong", adminToken, shopKey + "x", shopKey[1:]} {
		refuses(t, e, key, `{"path": ["/live/news/"]}`, 401, "client_key", "issue.clients_file")
	}
	if n := e.counter(t, "weir_tokens_issued_total", "client", "shop"); n != 3 {
		t.Errorf("%v tokens are counted", n)
	}
	log := e.log.String()
	most := 2 * (1 + int(time.Since(began)/(10*time.Second))) // each client is logged once in ten seconds
	if n := strings.Count(log, "a client was refused a token"); n < 2 || n > most || !strings.Contains(log, "client=shop") || !strings.Contains(log, "reason=client_key") {
		t.Errorf("%d lines tell of two clients who were refused again and again", n)
	}
	if strings.Contains(log, shopKey) || strings.Contains(log, got.Token) {
		t.Error("a secret is in the log")
	}
}

// A client that requests in a loop gets a time to come back, and delays no other client.
func TestTokenClientRateLimit(t *testing.T) {
	e := startEdge(t, issuing(t, "http://"+unusedAddr(t)))
	began := time.Now()
	signs(t, e, clubKey, `{"path": ["/live/"]}`)
	req, err := http.NewRequest("POST", "http://"+e.Addrs().Admin+api.TokensPath, strings.NewReader(`{"path": ["/live/"]}`))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+clubKey)
	var resp *http.Response
	for i := range 100 { // the limiter admits one more request for each second that has passed
		req.Body, _ = req.GetBody()
		if resp, err = http.DefaultClient.Do(req); err != nil {
			t.Fatal(err)
		}
		if resp.StatusCode == 429 {
			break
		}
		resp.Body.Close()
		if passed, took := i+2, time.Since(began); passed > 1+int(took/time.Second) {
			t.Fatalf("%d requests passed in %v at a rate of 1", passed, took)
		}
	}
	text, _ := io.ReadAll(resp.Body)
	resp.Body.Close()
	if resp.StatusCode != 429 || resp.Header.Get("Retry-After") != "1" || !strings.Contains(string(text), `"rate"`) {
		t.Errorf("%d, Retry-After %q: %s", resp.StatusCode, resp.Header.Get("Retry-After"), text)
	}
	signs(t, e, shopKey, `{"path": ["/live/news/"]}`)
}

// An app goes on with a new token for the old one, until somebody takes that back or the
// client may not grant it any more.
func TestTokensAreRefreshed(t *testing.T) {
	media, _ := webServer(t, "media")
	cfg := issuing(t, media)
	src := &rereader{cfg: cfg}
	e := startEdge(t, cfg, func(o *Options[config.Edge]) { o.Reread = src.read })
	refresh := func(raw string) string { return `{"refresh": "` + raw + `"}` }

	began := time.Now()
	first := signs(t, e, shopKey, `{"path": ["/live/news/"], "subject": "ann", "ttl": 600}`)
	second := signs(t, e, shopKey, refresh(first.Token))
	_, claims, _ := token.Inspect(second.Token)
	if second.ID == first.ID || !lasts(second, began, 600*time.Second) || claims["sub"] != "ann" {
		t.Errorf("%+v %v", second, claims)
	}
	plays(t, e, second.Token, "/live/news/1.ts", 200)
	third := signs(t, e, shopKey, refresh(second.Token))
	if _, c, _ := token.Inspect(third.Token); fmt.Sprint(c["weir_root"]) != fmt.Sprint(claims["weir_root"]) || time.Until(third.Expires) > 600*time.Second {
		t.Errorf("of a row of tokens the first counts: %v, then %v", claims, c)
	}
	if long := signs(t, e, shopKey, `{"refresh": "`+first.Token+`", "ttl": 3600}`); !lasts(long, began, time.Hour) {
		t.Errorf("%+v", long)
	}
	plays(t, e, signs(t, e, shopKey, refresh(tokenFor(t, cfg.Issue.Key.Key, "/live/news/"))).Token, "/live/news/1.ts", 200) // from weir token sign

	_, stranger := tokenKey(t, "k1")
	refuses(t, e, shopKey, refresh(tokenFor(t, stranger, "/live/news/")), 403, "token_signature", "refresh")
	refuses(t, e, shopKey, refresh(tokenFor(t, cfg.Issue.Key.Key, "/live/sport/")), 403, "beyond_grant", "/live/sport/")
	refuses(t, e, shopKey, refresh("x"), 403, "token_malformed", "")
	refuses(t, e, shopKey, `{"refresh": "`+first.Token+`", "subject": "bob"}`, 400, "bad_request", "ttl")
	refuses(t, e, shopKey, `{"refresh": "`+first.Token+`", "ttl": 3601}`, 403, "beyond_grant", "3600")
	old, err := token.Sign(cfg.Issue.Key.Key, token.Claims{Expires: time.Now(), Paths: []string{"/live/news/"}})
	if err != nil {
		t.Fatal(err)
	}
	refuses(t, e, shopKey, refresh(old), 403, "token_expired", "")

	if code, _, text := revokeBy(t, e, `{"subject": "ann"}`); code != 200 {
		t.Fatal(text)
	}
	refuses(t, e, shopKey, refresh(first.Token), 403, "token_revoked", "")
	if strings.Contains(e.log.String(), first.Token) {
		t.Error("a token is in the log")
	}
}

// The operator changes who may ask, and then the key, while everybody asks: nobody who may is
// refused, and who may not any more is.
func TestReloadChangesTokenClients(t *testing.T) {
	cfg := issuing(t, "http://"+unusedAddr(t))
	src := &rereader{cfg: cfg}
	e := startEdge(t, cfg, func(o *Options[config.Edge]) { o.Reread = src.read })
	const body = `{"path": ["/live/news/"]}`
	stop, asking := make(chan struct{}), sync.WaitGroup{}
	for range 4 {
		asking.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
					var x map[string]any
					if code := say(t, "POST", "http://"+e.Addrs().Admin+api.TokensPath, shopKey, body, &x); code != 200 {
						t.Errorf("during a reload: %d %v", code, x)
						return
					}
				}
			}
		})
	}
	reload := func(change func(*config.Edge)) {
		t.Helper()
		src.set(change)
		done, err := e.Reload()
		if err != nil || len(done.Restart) > 0 || len(done.Live) == 0 {
			t.Errorf("%+v %v", done, err)
		}
	}
	public, private := tokenKey(t, "k2")
	for range 5 {
		reload(func(c *config.Edge) { c.Issue.Clients = c.Issue.Clients[:1] })
		refuses(t, e, clubKey, body, 401, "client_key", "")
		reload(func(c *config.Edge) {
			c.Tokens.Keys = append(c.Tokens.Keys[:1:1], public)
			c.Issue.Key = config.IssueKey{ID: "k2", Alg: "ES256", Key: private}
		})
		if header, _, err := token.Inspect(signs(t, e, shopKey, body).Token); err != nil || header["kid"] != "k2" {
			t.Errorf("%v %v", header, err)
		}
		reload(func(c *config.Edge) { *c = *cfg })
	}
	close(stop)
	asking.Wait()

	reload(func(c *config.Edge) { c.Issue = config.Issue{} })
	refuses(t, e, shopKey, body, 409, "not_issuing", "issue.key")
	if code, text := ask(t, "GET", "http://"+e.Addrs().Admin+api.KeySetPath); code != 404 || !strings.Contains(text, "not_issuing") {
		t.Errorf("%d %s", code, text)
	}
}

// Another edge follows the key that this one publishes, and serves those who have a token when
// this one is gone.
func TestEdgesUseTheKeySetOfASigningEdge(t *testing.T) {
	media, _ := webServer(t, "media")
	e := startEdge(t, issuing(t, media))
	at := "http://" + e.Addrs().Admin + api.KeySetPath
	resp, err := http.Get(at)
	if err != nil {
		t.Fatal(err)
	}
	text, _ := io.ReadAll(resp.Body)
	resp.Body.Close()
	if resp.StatusCode != 200 || resp.Header.Get("Cache-Control") != "max-age=300" || strings.Contains(string(text), `"d"`) {
		t.Errorf("%d %v %s", resp.StatusCode, resp.Header, text)
	}
	follows := edgeConfig(media)
	follows.Tokens.KeySets = []config.KeySet{{URL: at, Issuer: "weir.example"}}
	other := startEdge(t, follows)
	raw := signs(t, e, shopKey, `{"path": ["/live/news/"]}`).Token
	plays(t, other, raw, "/live/news/1.ts", 200)
	e.stop()
	if err := e.wait(t); err != nil {
		t.Error(err)
	}
	plays(t, other, raw, "/live/news/2.ts", 200)
	plays(t, other, raw, "/live/sport/2.ts", 403)
}
