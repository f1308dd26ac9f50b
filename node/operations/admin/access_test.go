package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
	"weir/node/internal/control/logouts"
)

var reader = Token{Name: "bob", Secret: "reader-token-0123456789", ReadOnly: true}

// listener returns a server with o, and with what a test has left out of it.
func listener(o Options) *Server {
	reg := prometheus.NewRegistry()
	o.Metrics, o.Registerer = reg, reg
	if o.Status == nil {
		o.Status = func() Status { return Status{State: "ready"} }
	}
	return New(o)
}

func partOf(name string) Part {
	return Part{Name: name, Node: name + "1", Changes: NewChanges(nil, nil), Describe: func(*api.Node, string) {}}
}

var (
	ann      = Token{Name: "ann", Secret: "ann-token-0123456789", MayInvite: true}
	asAnn    = bearer(ann.Secret)
	asReader = bearer(reader.Secret)
)

func bearer(secret string) string { return "Authorization: Bearer " + secret }

// post is send with a body of JSON.
func post(h http.Handler, target, body string, fields ...string) *httptest.ResponseRecorder {
	return send(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Body, r.ContentLength = httptest.NewRequest("POST", "/", strings.NewReader(body)).Body, int64(len(body))
		h.ServeHTTP(w, r)
	}), "POST", target, append([]string{"Content-Type: application/json"}, fields...)...)
}

func decoded[T any](t *testing.T, w *httptest.ResponseRecorder) (v T) {
	t.Helper()
	if err := json.Unmarshal(w.Body.Bytes(), &v); err != nil || w.Code/100 != 2 {
		t.Fatalf("%d %s: %v", w.Code, w.Body, err)
	}
	return v
}

// changesOf returns the changes that h lists, each as a line.
func changesOf(t *testing.T, h http.Handler, query string) (lines []string) {
	t.Helper()
	for _, c := range decoded[api.Changes](t, send(h, "GET", api.ChangesPath+query, asReader)).Changes {
		lines = append(lines, strings.Join(strings.Fields(fmt.Sprint(c.By, " ", c.Via, " ", c.Address, " ", c.Action, ": ", c.Object, " ", c.Status, " ", c.Reason)), " "))
	}
	return lines
}

const stopNews = api.ChannelsPath + "/news/stop"

// anOrigin returns the options of a node that stops the channel news, and has all tokens of these tests.
func anOrigin(access *Access) Options {
	*access = Access{Token: originToken, Named: []Token{ann, reader}}
	stop := func(r *http.Request) (int, any, error) {
		if _, err := api.ReadText(r); err != nil || r.PathValue("channel") != "news" {
			return 0, nil, api.About("channel", api.Errorf(404, "no_such_channel", "no channel at rtmp://a:password@b"))
		}
		return 200, struct{}{}, nil
	}
	return Options{Access: func() Access { return *access }, Part: partOf(api.PartOrigin), Reload: func() (any, error) { return 1, nil },
		API: []Route{{"stopChannel", stop}}}
}

// A colleague with a read-only token sees all and changes nothing. The log and the list say who changed what.
func TestNamedTokens(t *testing.T) {
	var log bytes.Buffer
	o := anOrigin(new(Access))
	o.Log, o.Credential = slog.New(slog.NewTextHandler(&log, nil)), testCredential
	h := listener(o).http.Handler
	answers(t, send(h, "POST", stopNews, asReader), 403, "read_only")
	answers(t, send(h, "POST", "/-/reload", asReader), 403, "read-only")
	answers(t, send(h, "POST", stopNews), 401, "admin_token")
	answers(t, send(h, "GET", api.ChangesPath, fromAfar), 401, "admin_token")
	answers(t, send(h, "GET", api.ChangesPath, fromAfar, asReader), 200, `"total": 0`)
	answers(t, send(h, "GET", api.NodePath, bearer("wrong")), 401, "admin_token")
	for field, want := range map[string]api.Caller{asCommand: {ReadOnly: true}, asReader: {Name: "bob", ReadOnly: true}, asAnn: {Name: "ann"}, bearer(originToken): {Name: "admin"}} {
		if got := decoded[api.Node](t, send(h, "GET", api.NodePath, field)).Caller; got != want {
			t.Errorf("%s is %+v, want %+v", field, got, want)
		}
		if got := send(h, "GET", "/debug/pprof/cmdline", field).Body.String(); (got == os.Args[0]) != want.ReadOnly {
			t.Errorf("%s gets the command line %q", field, got)
		}
	}
	answers(t, send(h, "POST", stopNews, asAnn), 200, "")
	answers(t, send(h, "POST", api.ChannelsPath+"/nwes/stop", bearer(originToken)), 404, "")
	answers(t, send(h, "POST", "/-/reload", asAnn), 200, "")
	stop := api.Lookup("stopChannel").Summary
	want := []string{"ann 127.0.0.1 Reload the config file: 200", "admin 127.0.0.1 " + stop + ": nwes 404 no_such_channel", "ann 127.0.0.1 " + stop + ": news 200"}
	for query, want := range map[string][]string{"": want, "?offset=1&limit=1": want[1:2], "?q=ANN+news": want[2:], "?offset=9": nil} {
		if got := changesOf(t, h, query); !slices.Equal(got, want) {
			t.Errorf("%q lists %q, want %q", query, got, want)
		}
	}
	answers(t, send(h, "GET", api.ChangesPath+"?limit=-1", asAnn), 400, `"field": "limit"`)
	if !strings.Contains(log.String(), "path="+stopNews+" remote=127.0.0.1:5 status=200 operator=ann") || strings.Contains(log.String(), "0123456789") {
		t.Errorf("the log is\n%s", &log)
	}
	for _, line := range []string{`changes_total{result="done"} 2`, `changes_total{result="failed"} 1`, `refusals_total{reason="read_only"} 1`, `refusals_total{reason="admin_token"} 3`} {
		answers(t, send(h, "GET", "/metrics"), 200, "weir_admin_"+line)
	}
}

func codeFor(t *testing.T, h http.Handler, field string) string {
	t.Helper()
	return `{"code": "` + decoded[api.LoginCode](t, send(h, "POST", api.LoginCodesPath, field)).Code + `"}`
}

// A login link that was printed into a journal is worthless once used, or a quarter of an hour later. The browser stays
// logged in for a week, over restarts, and no longer than the token that it came from.
func TestLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var access Access
		o := anOrigin(&access)
		h := listener(o).http.Handler
		answers(t, send(h, "POST", api.LoginCodesPath), 401, "admin_token")
		code, late, withdrawn := codeFor(t, h, asAnn), codeFor(t, h, asAnn), codeFor(t, h, bearer(originToken))
		access.Token = "another-token-0123456789"
		time.Sleep(codeLife - time.Second)
		answers(t, post(h, api.LoginPath, code, "Content-Type: text/plain"), 400, "application/json")
		login := decoded[api.Login](t, post(h, api.LoginPath, code, fromAfar))
		answers(t, post(h, api.LoginPath, code), 401, "login_code")
		answers(t, post(h, api.LoginPath, withdrawn), 401, "login_code")
		looks := bearer(decoded[api.Login](t, post(h, api.LoginPath, codeFor(t, h, asReader))).Token)
		pasted := bearer(decoded[api.Login](t, post(h, api.LoginPath, "{}", asAnn)).Token)
		time.Sleep(time.Second)
		answers(t, post(h, api.LoginPath, late), 401, "login_code")
		answers(t, post(h, api.LoginPath, "{}"), 401, "admin_token")

		h, loggedIn := listener(o).http.Handler, bearer(login.Token) // a restart
		if got := decoded[api.Node](t, send(h, "GET", api.NodePath, loggedIn, fromAfar)).Caller; got != login.Caller || got.Name != "ann" || strings.Contains(login.Token, ann.Secret) {
			t.Errorf("%+v is %+v", login, got)
		}
		answers(t, send(h, "POST", stopNews, pasted), 200, "")
		answers(t, send(h, "POST", stopNews, looks), 403, "read_only")
		answers(t, send(h, "POST", api.LoginCodesPath, loggedIn), 403, "cannot make another")
		answers(t, post(h, api.LoginPath, "{}", loggedIn), 403, "cannot make another")
		answers(t, send(h, "POST", stopNews, strings.Replace(loggedIn, loginPrefix, loginPrefix+"1", 1)), 401, "")
		access.Named = []Token{ann}
		answers(t, send(h, "GET", api.ChangesPath, looks), 401, "log in again")
		time.Sleep(loginLife - 2*time.Second)
		answers(t, send(h, "POST", stopNews, loggedIn), 200, "")
		time.Sleep(time.Second)
		answers(t, send(h, "POST", stopNews, loggedIn), 401, "log in again")
	})
}

// An address that tries codes is stopped, and keeps no other from logging in. Codes that are never used do not pile up.
func TestLoginsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := listener(anOrigin(new(Access)))
		h := s.http.Handler
		guesser := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { r.RemoteAddr = "192.0.2.7:1"; h.ServeHTTP(w, r) })
		first, second := codeFor(t, h, asAnn), codeFor(t, h, asAnn)
		for range 3 * maxCodes {
			codeFor(t, h, asReader)
		}
		if len(s.logins.codes) != maxCodes+2 {
			t.Errorf("%d codes are kept", len(s.logins.codes))
		}
		for range maxGuesses {
			answers(t, post(guesser, api.LoginPath, `{"code": "X"}`), 401, "login_code")
		}
		answers(t, post(guesser, api.LoginPath, first), 429, "wait a minute")
		answers(t, post(h, api.LoginPath, second), 200, "ann")
		time.Sleep(guessWindow)
		answers(t, post(guesser, api.LoginPath, first), 200, "ann")
		answers(t, send(h, "GET", "/metrics"), 200, fmt.Sprint(`weir_admin_refusals_total{reason="login_code"} `, maxGuesses+1))
	})
}

// No field makes a caller more than their token is.
func FuzzCaller(f *testing.F) {
	f.Add("Bearer "+reader.Secret, "name=admin&read_only=false")
	f.Add("Bearer "+loginToken(reader, time.Unix(1<<33, 0)), "name=%zz")
	f.Add("bearer weir-login.99999999999999999999.x", "")
	g := &guard{access: func() Access { return Access{Token: "a secret that the fuzzer cannot guess", Named: []Token{reader}} }}
	g.logouts = logouts.Open(logouts.Options{})
	f.Fuzz(func(t *testing.T, authorization, operator string) {
		r := httptest.NewRequest("POST", "/", nil)
		r.Header = http.Header{"Authorization": {authorization}, operatorField: {operator}}
		if c := g.caller(r); g.mayChange(r) == nil || !c.ReadOnly || len(c.Name) > 64 || c.token == nil && c.Name != "" {
			t.Errorf("%+v", c)
		}
	})
}

func TestWithoutPaths(t *testing.T) {
	f := func(key, value, want string) {
		t.Helper()
		d, err := jsonOf(map[string]string{key: value, "z": "next"})
		var got map[string]string
		if err == nil {
			err = json.Unmarshal(withoutPaths(withoutPaths(d.text)), &got) // an edge does it again
		}
		if err != nil || got[key] != want || got["z"] != "next" {
			t.Errorf("%s %q: %q (%v), want %q", key, value, got[key], err, want)
		}
	}
	for _, url := range []string{"http://h/lemon.png", "HTTPS://h?lemon=1&b=2", "http://ann:lemon@h/a", `http://h/a logo (1), "new".png?t=lemon.`, "http://h#lemon"} {
		f("logo", url, lineup.ImagePath(url))
		f("other", url, url[:strings.Index(url, ":")]+"://h/***")
	}
	f("other", "http://ann:lemon@h", "http://h")
	f("logo", "/catalog/images/1", "/catalog/images/1")
	f("error", "http://h/lemon: answered 404", "http://h/***: answered 404")
	f("error", `get "http://h?lemon": refused by http://h:80, twice`, `get "http://h/***": refused by http://h:80, twice`)
	f("input", "udp://10.0.0.1@239.1.1.1:5000?program=3", "udp://10.0.0.1@239.1.1.1:5000?program=3")
}

// No rule recognises all secrets in URLs, so a reader sees only an input's host.
func TestReadersSeeNoPathOfAnInput(t *testing.T) {
	inputs := []string{"rtmp://tv.example.com/live/lemon", `http://lemon:***@[::1]:80/a\lemon.ts?a=***&lemon=1`, "udp://239.1.1.1:5000?program=3"}
	channel := api.Channel{Encoder: &api.Encoder{Command: inputs, Error: `cannot open "` + inputs[0] + `": refused, as is ` + inputs[0] + ": too"}}
	for _, closed := range []bool{false, true} {
		var access Access
		o := anOrigin(&access)
		o.Closed, o.Config = closed, func() []byte { return []byte("input: [" + inputs[0] + ", test]\n") }
		o.API = []Route{{"getChannel", func(*http.Request) (int, any, error) { return 200, channel, nil }}}
		origin := listener(o).http.Handler
		edge, news := edgeOf(serveHTTP(t, origin).URL), api.ChannelsPath+"/news"
		for _, h := range []http.Handler{origin, edge} {
			e := decoded[api.Channel](t, send(h, "GET", news, asReader)).Encoder
			if !slices.Equal(e.Command, []string{"rtmp://tv.example.com/***", "http://[::1]:80/***", inputs[2]}) ||
				e.Error != `cannot open "rtmp://tv.example.com/***": refused, as is rtmp://tv.example.com/***: too` {
				t.Errorf("a reader sees %q and %s", e.Command, e.Error)
			}
		}
		answers(t, send(origin, "GET", "/debug/config", asReader), 200, "[rtmp://tv.example.com/***, test]")
		answers(t, send(edge, "GET", news, asAdmin), 200, inputs[0])
		for _, path := range []string{news, "/debug/config"} {
			answers(t, send(origin, "GET", path, asAnn), 200, inputs[0])
			for _, access.TrustLocal = range []bool{false, true} {
				shown := !closed && access.TrustLocal
				if w := send(origin, "GET", path); strings.Contains(w.Body.String(), "lemon") != shown {
					t.Errorf("closed %v, trust_local %v: this machine reads %s", closed, access.TrustLocal, w.Body)
				}
			}
		}
	}
}

// The page previews an import before it makes it. The list of changes has the import once.
func TestDryRunsAreNotListedAmongTheChanges(t *testing.T) {
	o := anOrigin(new(Access))
	o.API = []Route{ImportRoute(func(_ context.Context, list *api.ImportRequest) (api.Import, error) {
		if list.URL == "" {
			return api.Import{}, api.BadRequest("no list")
		}
		return api.Import{Refusal: "the result"}, nil
	})}
	h := listener(o).http.Handler
	answers(t, post(h, api.ImportPath, `{"dry_run": true}`, asAnn), 400, "no list")
	answers(t, post(h, api.ImportPath, `{"url": "a", "dry_run": true}`, asAnn), 200, `"refusal": "the result"`)
	answers(t, post(h, api.ImportPath, `{"url": "a"}`, asAnn), 200, `"refusal": "the result"`)
	if got, want := changesOf(t, h, ""), []string{"ann 127.0.0.1 Import a list of channels: 200"}; !slices.Equal(got, want) {
		t.Errorf("the changes are %q, want %q", got, want)
	}
}
