package node

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/node/config"
)

// This list repeats the table of operations on purpose. An operation that it does not name must need a token, so
// opening one takes two edits.
var forAnyone = strings.Fields(`getOpenAPI logIn getHealthy getReady getMetrics getKeySet page page/file`)

// What the tests put into a node, and then look for in its responses.
var (
	personalData = []string{"carol-customer", "pays-in-cash", "dave-viewer", "erin-revoked", "frank-operator"}
	inputSecrets = []string{"lemon", "melon"}
)

// A rank is what a caller may see and do. Each has the rights of those before it.
type rank int

const (
	stranger     rank = iota
	localClient       // as a proxy on the node's machine makes anybody
	trustedLocal      // by admin.trust_local
	readOnlyToken
	operatorToken
)

const here, there = "127.0.0.1:5", "192.0.2.7:5"

// A kindOfCaller is one way to reach an admin listener.
type kindOfCaller struct {
	name   string
	rank   rank
	from   string
	fields []string // names and values
}

// A listenerUnderTest is the handler of an admin listener, which lets a test choose the address of a request.
type listenerUnderTest struct {
	http.Handler
	routes []string

	closed     bool // it is that of weir serve
	trustLocal bool
	restricted bool // its viewers need a permission
}

const operatorSecret = "frank-token-0123456789"

func tokensOfCallers() []config.AdminToken {
	return append(namedTokens(), config.AdminToken{Name: "frank-operator", Secret: operatorSecret, MayInvite: true})
}

// startListener starts a node, and fills in l.
func startListener[C config.Origin | config.Edge | config.Serve](t *testing.T, l *listenerUnderTest, cfg *C, kind func(Options[C]) (*Node, error)) *running {
	t.Helper()
	log, reg := &record{}, prometheus.NewRegistry()
	n, err := kind(Options[C]{Config: cfg, Log: log.logger(), Registry: reg, observe: l.observe})
	if err != nil {
		t.Fatal(err)
	}
	return start(t, n, log, reg)
}

func (l *listenerUnderTest) observe(routes []string, h http.Handler) http.Handler {
	l.Handler, l.routes = h, routes
	return h
}

func (l *listenerUnderTest) kindsOfCaller(t *testing.T, n *running) []kindOfCaller {
	bearer := func(secret string) []string { return []string{"Authorization", "Bearer " + secret} }
	login := func(secret string) []string {
		return bearer(fmt.Sprint(walker{t, n, secret}.call("POST login {}")["token"]))
	}
	local := localClient
	if l.trustLocal {
		local = trustedLocal
	}
	return []kindOfCaller{
		{"another machine", stranger, there, nil},
		{"another machine with a wrong token", stranger, there, bearer("wrong-token-0123456789")},
		{"another machine that claims to be an edge", stranger, there, []string{"Weir-Operator", "name=ann&read_only=false"}},
		{"a shop", stranger, there, bearer(shopKey)},
		{"a proxy that says so", stranger, here, []string{"X-Forwarded-For", "192.0.2.7"}},
		{"an expired login", stranger, here, bearer("weir-login.1.x")},
		{"this machine, or a plain proxy", local, here, nil},
		{"this machine by IPv6", local, "[::1]:5", nil},
		{"this machine with a wrong token", local, here, bearer("wrong-token-0123456789")},
		{"this machine with a wrong local credential", local, here, []string{api.CredentialField, "WRONG"}},
		{"another machine with the local credential", stranger, there, []string{api.CredentialField, n.core.Admin.Credential}},
		{"a read-only token", readOnlyToken, there, bearer(readerSecret)},
		{"a read-only token on this machine", readOnlyToken, here, bearer(readerSecret)},
		{"its login", readOnlyToken, there, login(readerSecret)},
		{"an operator", operatorToken, there, bearer(annSecret)},
		{"an operator's login", operatorToken, there, login(annSecret)},
	}
}

// admits reports whether a caller should get past the guard of an operation.
func (l *listenerUnderTest) admits(op *api.Operation, c kindOfCaller) bool {
	token := strings.Join(c.fields, " ")
	lasting := c.rank >= readOnlyToken && !strings.Contains(token, "weir-login.")
	switch {
	case op.ID == "signToken":
		return strings.Contains(token, shopKey)
	case op.ID == "makeLoginCode", op.ID == "logIn": // the test sends no code
		return lasting
	case op.ID == "getNode" && strings.Contains(token, "wrong"): // it says whose token that is
		return false
	case op.ID == "getMetrics" && l.closed:
		return c.from == here && !strings.Contains(token, "X-Forwarded-For") || c.rank >= localClient
	case slices.Contains(forAnyone, op.ID):
		return true
	case op.ID == "page/live", op.ID == "page/vod":
		return c.rank >= readOnlyToken || c.rank >= trustedLocal && !l.restricted
	case op.ID == "listSecrets", op.ID == "previewInput", op.ID == "logOut", op.ID == "listLogouts", op.ID == "passLogouts":
		return c.rank >= readOnlyToken
	case op.Reads() && op.ID != "getReplacements" && op.ID != "exportSettings": // those have the secrets themselves
		return c.rank >= trustedLocal
	}
	return c.rank == operatorToken
}

// send requests an operation. It reads what the test has put into the node, and changes what does not exist.
func (l *listenerUnderTest) send(t *testing.T, op *api.Operation, c kindOfCaller) *httptest.ResponseRecorder {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if op.ID == "pprof/profile" || op.ID == "pprof/trace" {
		cancel() // else they take their time
	}
	name, body := "news", ""
	if strings.Contains(op.Route, api.SubscribersPath) {
		name = personalData[0]
	}
	if !op.Reads() {
		name, body = "NO*SUCH*NAME", "{}"
	}
	path := regexp.MustCompile(`\{\w+\}`).ReplaceAllString(strings.TrimSuffix(op.Path(), "{$}"), name)
	r := httptest.NewRequestWithContext(ctx, op.Method(), "http://localhost"+path, strings.NewReader(body))
	r.RemoteAddr = c.from
	for field := range slices.Chunk(c.fields, 2) {
		r.Header.Set(field[0], field[1])
	}
	w := httptest.NewRecorder()
	l.ServeHTTP(w, r)
	return w
}

// walk requests each of the listener's operations as each kind of caller. Each of planted must be in a response to an
// operator, and link only there.
func (l *listenerUnderTest) walk(t *testing.T, n *running, link string, planted ...string) {
	t.Helper()
	callers := l.kindsOfCaller(t, n)
	var seenByOperators strings.Builder
	for _, op := range api.Operations() {
		if !slices.Contains(l.routes, op.Route) {
			continue
		}
		for _, c := range callers {
			w := l.send(t, op, c)
			text := w.Body.String()
			refused := w.Code == http.StatusUnauthorized || w.Code == http.StatusForbidden
			if strings.Contains(text, `"reason": "no_such_path"`) { // an edge passes nothing on for another edge
				refused = true
				text = "" // it quotes the request
			}
			if want := l.admits(op, c); refused == want {
				t.Errorf("%s (%s) by %s: %d %.200s; want admitted: %v", op.ID, op.Route, c.name, w.Code, text, want)
			}
			for _, hidden := range l.hiddenFrom(c, link) {
				if strings.Contains(text, hidden) {
					t.Errorf("%s (%s) shows %q to %s", op.ID, op.Route, hidden, c.name)
				}
			}
			if c.rank == operatorToken {
				seenByOperators.WriteString(text)
			}
		}
		if op.ID == "logOut" {
			callers = l.kindsOfCaller(t, n)
		}
	}
	for _, text := range append(planted, link) {
		if !strings.Contains(seenByOperators.String(), text) {
			t.Errorf("no response has %q, so its absence from others shows nothing", text)
		}
	}
}

func (l *listenerUnderTest) hiddenFrom(c kindOfCaller, link string) []string {
	hidden := []string{annSecret, readerSecret, operatorSecret, shopKey}
	if c.rank < operatorToken && link != "" {
		hidden = append(hidden, link)
	}
	if c.rank < operatorToken && (c.rank != trustedLocal || l.closed) {
		hidden = append(hidden, inputSecrets...)
	}
	if c.rank < trustedLocal {
		hidden = append(hidden, personalData...)
		hidden = append(hidden, `"streams": 1`, `"up": 1`) // of /-/ready
	}
	return hidden
}

// plantChannel adds a channel whose URL has a password that no rule recognises.
func (w walker) plantChannel() {
	w.call(`PUT channels/news/encoder {"input": "http://%s/lemon/index.m3u8"}`, unusedAddr(w))
}

// plantSubscriber returns the link of a new subscriber.
func (w walker) plantSubscriber() string {
	return fmt.Sprint(w.call(`PUT subscribers/carol-customer {"note": "pays-in-cash"}`)["link"])
}

// plantPurges purges the URLs of a subscriber who has reported a fault. Those of their app have a name and a password.
func (w walker) plantPurges(link string) {
	code := link[strings.LastIndexByte(link, '/')+1:]
	w.call(`POST purge {"url": "https://tv.example.com/tv/s/%s/live/news/purged.m3u8"}`, code)
	w.call(`POST purge {"prefix": "/s/%s/vod/sintel"}`, code)
	client, err := api.New(api.Options{URL: "http://" + w.node.Addrs().Admin, Token: w.token})
	if err != nil {
		w.Fatal(err)
	}
	if _, err := client.Purge(w.Context(), api.PurgeRequest{URL: "/live/carol-customer/lemon/12.m3u8"}); err == nil || !strings.Contains(err.Error(), "Xtream") {
		w.Errorf("the purge of a URL with a password: %v", err)
	}
}

func (w walker) plantViewers() {
	w.call(`POST links {"channel": "news", "subject": "dave-viewer"}`)
	w.call(`POST revocations {"subject": "erin-revoked"}`)
}

// A stranger behind a plain proxy gets only the login page, health and metrics, a colleague with a read-only
// token changes nothing and learns no password, and admin.trust_local opens what it says and no more.
func TestEveryOperationWithEveryKindOfCaller(t *testing.T) {
	tier.LongIfRaced(t)
	walked := map[string]bool{}
	for _, trust := range []bool{false, true} {
		f := func(name string, test func(t *testing.T, l *listenerUnderTest)) {
			t.Run(fmt.Sprint(name, ", trust_local ", trust), func(t *testing.T) {
				l := &listenerUnderTest{trustLocal: trust}
				test(t, l)
				for _, route := range l.routes {
					walked[route] = true
				}
			})
		}
		origin := func(t *testing.T) *config.Origin {
			c := originConfig()
			c.Admin.Tokens, c.Admin.TrustLocal = tokensOfCallers(), trust
			c.Subscribers.Secret = "a secret of subscribers"
			c.Store.Dir, c.Store.KeepFree = t.TempDir(), 16*config.MiB
			c.Catalog.Guide = []string{"http://" + unusedAddr(t) + "/melon/guide.xml"}
			return c
		}
		f("origin", func(t *testing.T, l *listenerUnderTest) {
			w := walker{t, startListener(t, l, origin(t), NewOrigin), operatorSecret}
			w.plantChannel()
			l.walk(t, w.node, w.plantSubscriber(), "carol-customer", "pays-in-cash", "frank-operator", "lemon")
		})
		f("encoder", func(t *testing.T, l *listenerUnderTest) {
			c := origin(t)
			c.Encoder.Origins = []string{"http://" + unusedAddr(t)}
			w := walker{t, startListener(t, l, c, NewEncoder), operatorSecret}
			w.plantChannel()
			l.walk(t, w.node, "", "frank-operator", "lemon")
		})
		f("edge that passes requests on", func(t *testing.T, l *listenerUnderTest) {
			var behind listenerUnderTest
			o := startListener(t, &behind, origin(t), NewOrigin)
			c := issuing(t, "http://"+o.Addrs().Viewers)
			c.Admin.Tokens, c.Admin.TrustLocal = tokensOfCallers(), trust
			c.Admin.Origins, c.Admin.OriginToken = []string{"http://" + o.Addrs().Admin}, annSecret
			w := walker{t, startListener(t, l, c, NewEdge), operatorSecret}
			l.restricted = true
			l.routes = append(l.routes, slices.DeleteFunc(behind.routes, func(route string) bool { return !strings.Contains(route, " /api/") })...)
			w.plantChannel()
			w.plantViewers()
			l.walk(t, w.node, w.plantSubscriber(), append(personalData, "lemon")...)
		})
		f("serve", func(t *testing.T, l *listenerUnderTest) {
			w := walker{t, startListener(t, l, serveForCallers(t, trust), NewServe), operatorSecret}
			l.closed, l.restricted = true, true
			w.plantChannel()
			w.plantViewers()
			link := w.plantSubscriber()
			w.plantPurges(link)
			l.walk(t, w.node, link, append(personalData, "lemon", `"/live/news/purged.m3u8"`, "prefix /vod/sintel")...)
		})
	}
	for _, op := range api.Operations() {
		if !walked[op.Route] && !strings.HasPrefix(op.Path(), api.FleetPath) { // the next test walks those
			t.Errorf("no node has served %s", op.ID)
		}
	}
}

// The same holds where another node of a fleet has the channel, and for the operations about the fleet.
func TestEveryOperationOfAFleetWithEveryKindOfCaller(t *testing.T) {
	tier.Long(t)
	pg := pgserver.Start(t)
	listeners := make([]listenerUnderTest, 2)
	var nodes []walker
	for i := range listeners {
		c := originConfig()
		c.Database, c.Fleet.Name, c.Fleet.Listen = pg.URL, fmt.Sprint("origin", i), "127.0.0.1:0"
		c.Store.Dir, c.Store.KeepFree = t.TempDir(), 16*config.MiB
		c.Admin.Tokens, c.Subscribers.Secret = tokensOfCallers(), "a secret of subscribers"
		nodes = append(nodes, walker{t, startListener(t, &listeners[i], c, NewOrigin), operatorSecret})
	}
	w := nodes[0]
	eventually(t, "both nodes are alive", func() bool { return strings.Count(fmt.Sprint(w.call("GET fleet")), "state:alive") == 2 })
	link := w.plantSubscriber()
	for i, w := range nodes {
		w.plantChannel() // each time: a walk fills the first page of the changes
		eventually(t, "the node lists the channel", func() bool { return strings.Contains(fmt.Sprint(w.call("GET channels")), "channel:news") })
		eventually(t, "the node lists the change", func() bool { return strings.Contains(fmt.Sprint(w.call("GET changes")), "by:frank-operator") })
		listeners[i].walk(t, w.node, link, "carol-customer", "frank-operator", "lemon")
	}
}

func serveForCallers(t *testing.T, trustLocal bool) *config.Serve {
	file := filepath.Join(t.TempDir(), "weir.yaml")
	text := fmt.Sprintf(`
state: .
ports: {http: '127.0.0.1:0', rtmp: none, srt: none, ingest: '127.0.0.1:0', admin: '127.0.0.1:0'}
origin: {store: {keep_free: 16MiB}, catalog: {guide: ['http://%s/melon/guide.xml']}, encoder: {hardware: 'off'}}
edge: {public_url: 'https://tv.example.com/tv', drain: {delay: 0s}, admin: {trust_local: %v}}
`, unusedAddr(t), trustLocal)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, _, err := config.CheckServe(file)
	if err != nil {
		t.Fatal(err)
	}
	c.Edge.Admin.Tokens = tokensOfCallers()
	c.Edge.Issue.Clients = []config.IssueClient{{Name: "shop", Secret: shopKey, Paths: []string{"/"}}}
	return c
}
