package admin

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/protocol/api"
)

func serveHTTP(t *testing.T, h http.Handler) *httptest.Server {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s
}

// An operator runs the origin from an edge's page, under their own name.
func TestAnEdgePassesTheOriginsAPIOn(t *testing.T) {
	var access Access
	o := anOrigin(&access)
	o.Part.Describe = func(n *api.Node, host string) {
		n.URLs = api.PublicURLs{Viewers: "http://origin1", RTMP: "rtmp://" + host + ":1935", SRT: "srt://origin1:9710"}
	}
	origin := listener(o).http.Handler
	url := serveHTTP(t, origin).URL
	part, origins := partOf(api.PartEdge), Origins{URLs: []string{url}, Token: originToken}
	part.Describe = func(n *api.Node, _ string) { n.URLs.Viewers = "https://tv.example.com" }
	edge := listener(Options{Access: func() Access { return Access{Named: []Token{{Name: "eve", Secret: edgeToken}, reader}} },
		Origins: func() Origins { return origins }, Part: part}).http.Handler

	n := decoded[api.Node](t, send(edge, "GET", api.NodePath, asAdmin))
	if want := (api.PublicURLs{Viewers: "https://tv.example.com", RTMP: "rtmp://tv.example.com:1935", SRT: "srt://origin1:9710"}); n.URLs != want ||
		!slices.Equal(n.Parts, []string{"origin", "edge"}) || n.Origin != url || n.OriginError != "" {
		t.Errorf("%+v", n)
	}
	answers(t, send(edge, "POST", stopNews), 401, "admin_token")
	answers(t, send(edge, "POST", stopNews, asReader), 403, "read_only")
	answers(t, send(edge, "POST", "/api/v1/%2e%2e/%2e%2e/-/reload", asAdmin), 404, "no_such_path")
	answers(t, send(edge, "POST", stopNews, asAdmin, operatorField+": name=x&read_only=false"), 404, "no_such_path") // edges form no loop
	answers(t, post(edge, stopNews, "{}", asAdmin), 200, "")
	answers(t, send(edge, "POST", api.ChannelsPath+"/nwes/stop", asAdmin), 404, `"field": "channel"`)

	// Only a lasting token vouches for a name, and only with its own rights.
	claim := operatorField + ": name=mallory&address=192.0.2.1&read_only=false"
	answers(t, send(origin, "POST", stopNews, claim), 401, "")
	answers(t, send(origin, "POST", stopNews, claim, asReader), 403, "")
	answers(t, send(origin, "POST", stopNews, operatorField+": name=bob&read_only=true", asAnn), 403, "")
	answers(t, send(origin, "POST", stopNews, claim, bearer(decoded[api.Login](t, post(origin, api.LoginPath, "{}", asAnn)).Token)), 200, "")

	// That the origin refuses the edge does not log the operator out.
	for _, origins.Token = range []string{"wrong-token-0123456789", reader.Secret} {
		answers(t, send(edge, "POST", stopNews, asAdmin), 502, "admin.origin_token_file")
	}
	stop, lost := api.Lookup("stopChannel").Summary, "eve 127.0.0.1 Pass a change on to an origin: POST "+stopNews+" 502 origins"
	want := []string{lost, lost, "ann 127.0.0.1 " + stop + ": news 200", "eve admin 127.0.0.1 " + stop + ": nwes 404 no_such_channel", "eve admin 127.0.0.1 " + stop + ": news 200"}
	for query, want := range map[string][]string{"": want, "?offset=1&limit=3": want[1:4]} {
		if got := changesOf(t, edge, query); !slices.Equal(got, want) {
			t.Errorf("%q lists %q, want %q", query, got, want)
		}
	}
	origins.Token = "wrong-token-0123456789"
	answers(t, send(edge, "GET", api.NodePath, asAdmin), 200, "refuses this edge")
}

// An edge that trusts its machine does not lend the origin's to whoever reaches it through a plain proxy.
func TestAnOriginGuardsPersonalDataBehindAnOpenEdge(t *testing.T) {
	var access Access
	o := anOrigin(&access)
	o.API = append(o.API, Route{"listSubscribers", func(*http.Request) (int, any, error) { return 200, "carol", nil }})
	origin := listener(o).http.Handler
	origins := Origins{URLs: []string{serveHTTP(t, origin).URL}, Token: originToken}
	edge := listener(Options{Access: func() Access { return Access{TrustLocal: true} }, Origins: func() Origins { return origins }}).http.Handler
	answers(t, send(origin, "POST", stopNews, asAnn), 200, "")

	answers(t, send(edge, "GET", api.SubscribersPath), 403, "no_operator")
	answers(t, send(edge, "GET", api.ChangesPath), 200, "admin.trust_local on the origin")
	answers(t, send(edge, "GET", api.ChangesPath), 200, `"total": 0`)
	access.TrustLocal = true
	answers(t, send(edge, "GET", api.SubscribersPath), 200, "carol")
	answers(t, send(edge, "GET", api.ChangesPath), 200, `"by": "ann"`)
}

// The edge's own user reads the origin's subscribers through it. A local credential changes nothing, and counts only on the machine.
func TestACredentialOnlyReadsOnItsMachine(t *testing.T) {
	var access Access
	o := anOrigin(&access)
	o.API = append(o.API, Route{"listSubscribers", func(*http.Request) (int, any, error) { return 200, "carol", nil }})
	origins := Origins{URLs: []string{serveHTTP(t, listener(o).http.Handler).URL}, Token: originToken}
	edge := listener(Options{Credential: "PASS", Access: func() Access { return Access{Token: "token-of-the-edge"} }, Origins: func() Origins { return origins }}).http.Handler

	const credential = api.CredentialField + ": PASS"
	answers(t, send(edge, "GET", api.SubscribersPath, credential), 200, "carol")
	answers(t, send(edge, "GET", api.SubscribersPath, api.CredentialField+": OTHER"), 401, "admin.trust_local")
	answers(t, send(edge, "GET", api.SubscribersPath, credential, "Via: 1.1 proxy"), 401, "admin_token")
	answers(t, send(edge, "POST", stopNews, credential), 401, "admin_token")
}

// What the table lacks does not exist, whatever an origin would respond to it.
func TestAnEdgePassesOnOnlyWhatTheTableHas(t *testing.T) {
	origin := serveHTTP(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, 200, Status{State: "ready"}) }))
	edge := edgeOf(origin.URL)
	answers(t, send(edge, "GET", api.JobsPath, asAdmin), 200, "ready")
	answers(t, send(edge, "GET", "/api/v1/customers", asAdmin), 404, "no_such_path")
	answers(t, send(edge, "PATCH", api.JobsPath, asAdmin), 405, "GET, POST")
}

// The edge uses an origin that is ready, and stays with it. A change whose response is lost goes to no other origin.
func TestAChangeIsSentToOneOriginOnce(t *testing.T) {
	var changes [2]atomic.Int32
	var starting, dies atomic.Bool
	var servers []*httptest.Server
	for i := range changes {
		servers = append(servers, serveHTTP(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == "/-/ready" && i == 0 && starting.Load():
				writeJSON(w, 503, Status{State: "starting", Reasons: []string{"catching up"}})
			case r.URL.Path == "/-/ready":
				writeJSON(w, 200, Status{State: "ready"})
			default:
				changes[i].Add(1)
				if dies.Load() {
					panic(http.ErrAbortHandler)
				}
				w.WriteHeader(http.StatusNoContent)
			}
		})))
	}
	edge := edgeOf(servers[0].URL, servers[1].URL+"/")
	f := func(status int, text string, first, second int32) {
		t.Helper()
		answers(t, send(edge, "DELETE", api.AssetsPath+"/sintel", asAdmin), status, text)
		if a, b := changes[0].Load(), changes[1].Load(); a != first || b != second {
			t.Errorf("the origins have received %d and %d changes, want %d and %d", a, b, first, second)
		}
	}
	f(204, "", 1, 0)
	starting.Store(true)
	f(204, "", 1, 1)
	starting.Store(false)
	f(204, "", 1, 2)
	dies.Store(true)
	f(502, "check whether the change was made", 1, 3)
	dies.Store(false)
	servers[1].Close()
	f(204, "", 2, 3)
	servers[0].Close()
	f(502, "no origin of admin.origins responds", 2, 3)
	answers(t, send(edge, "GET", api.ChangesPath, asAdmin), 200, `"the origin: no origin`)
}

// An upload of any size reaches the origin while the browser still sends it.
func TestAnUploadIsStreamedThroughAnEdge(t *testing.T) {
	const piece = 1 << 20
	began, o := make(chan struct{}), anOrigin(new(Access))
	o.API = []Route{{"uploadSource", func(r *http.Request) (int, any, error) {
		first, _ := io.CopyN(io.Discard, uploadOf(r), piece/2)
		close(began)
		rest, err := io.Copy(io.Discard, uploadOf(r))
		return 200, []any{first + rest, r.ContentLength, r.URL.RawQuery}, err
	}}}
	h := edgeOf(serveHTTP(t, listener(o).http.Handler).URL)
	body, sender := io.Pipe()
	go func() {
		_, _ = sender.Write(make([]byte, piece)) // the request shows an error
		select {
		case <-began:
			_, _ = sender.Write(make([]byte, piece))
		case <-t.Context().Done():
		}
		sender.Close()
	}()
	req, _ := http.NewRequest("PUT", serveHTTP(t, h).URL+api.JobsPath+"/sintel/source?offset=0", body)
	req.ContentLength, req.Header["Authorization"] = 2*piece, []string{"Bearer " + edgeToken}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if text, _ := io.ReadAll(resp.Body); strings.Join(strings.Fields(string(text)), "") != `[2097152,2097152,"offset=0"]` {
		t.Errorf("%d %s", resp.StatusCode, text)
	}
	if got := changesOf(t, h, ""); got != nil {
		t.Errorf("each piece of an upload is a change: %q", got)
	}
}

// A script behind an edge learns when to try again, as it does from the origin.
func TestAnOriginsRetryAfterIsPassedOn(t *testing.T) {
	o := anOrigin(new(Access))
	o.API = []Route{{"startJob", func(*http.Request) (int, any, error) {
		e := api.Errorf(http.StatusServiceUnavailable, "storage", "not yet")
		e.RetryAfter = 7 * time.Second
		return 0, nil, e
	}}}
	w := send(edgeOf(serveHTTP(t, listener(o).http.Handler).URL), "POST", api.JobsPath, asAdmin)
	answers(t, w, 503, "not yet")
	if w.Header().Get("Retry-After") != "7" {
		t.Errorf("the response has %v", w.Header())
	}
}

// An origin that tells strangers only whether it is ready tells its edges why not.
func TestAnEdgeReadsTheStatusOfAClosedOrigin(t *testing.T) {
	o := anOrigin(new(Access))
	o.Closed, o.Status = true, func() Status { return Status{State: "starting", Reasons: []string{"news is catching up"}} }
	o.API = []Route{{"listChannels", func(*http.Request) (int, any, error) { return 200, api.Channels{}, nil }}}
	origin := listener(o).http.Handler
	if w := send(origin, "GET", "/-/ready", fromAfar); w.Code != 503 || strings.Contains(w.Body.String(), "news") {
		t.Errorf("a stranger reads %d %s", w.Code, w.Body)
	}
	far := serveHTTP(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.RemoteAddr = "192.0.2.7:1"
		origin.ServeHTTP(w, r)
	}))
	answers(t, send(edgeOf(far.URL), "GET", OriginsPath, asAdmin), 200, "news is catching up")
}
