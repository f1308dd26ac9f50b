package e2e

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"
)

// A gate is one more address of an edge. A test makes it redirect, refuse or die, and reads what it was asked.
type gate struct {
	url    string
	server *httptest.Server

	mu    sync.Mutex // guards the fields below
	rules []gateRule // the last that matches applies
	seen  []gateRequest
}

type gateRule struct {
	path    *regexp.Regexp
	respond http.HandlerFunc // nil: the edge does
}

type gateRequest struct {
	line string // such as "GET /play/?token=x"
	at   time.Time
}

func newGate(t *testing.T, edge string) *gate {
	t.Helper()
	target, err := url.Parse(edge)
	if err != nil {
		t.Fatal(err)
	}
	g, proxy := &gate{}, httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(r *http.Response) error {
		if strings.HasSuffix(r.Request.URL.Path, "/weir-steering.json") { // it would lead around the gate
			r.StatusCode = http.StatusGone
		}
		return nil
	}
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	g.server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		respond := g.note(r)
		if respond == nil {
			if strings.HasPrefix(r.URL.Path, "/play/") {
				r.Header["X-Forwarded-For"] = nil // the proxy then adds none, which would keep the page out of the browser's cache
			}
			proxy.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Access-Control-Allow-Origin", "*")
		w.Header().Set("Cache-Control", "no-store")
		respond(w, r)
	}))
	t.Cleanup(g.server.Close)
	g.url = g.server.URL
	return g
}

func (g *gate) note(r *http.Request) (respond http.HandlerFunc) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.seen = append(g.seen, gateRequest{r.Method + " " + r.RequestURI + r.Referer(), time.Now()})
	for _, rule := range g.rules {
		if rule.path.MatchString(r.URL.Path) {
			respond = rule.respond
		}
	}
	return respond
}

// on says who responds to the paths that match a pattern.
func (g *gate) on(pattern string, respond http.HandlerFunc) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.rules = append(g.rules, gateRule{regexp.MustCompile(pattern), respond})
}

// asked returns the requests whose line matches a pattern.
func (g *gate) asked(pattern string) (requests []gateRequest) {
	wanted := regexp.MustCompile(pattern)
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, r := range g.seen {
		if wanted.MatchString(r.line) {
			requests = append(requests, r)
		}
	}
	return requests
}

// await waits for so many such requests.
func (g *gate) await(t *testing.T, pattern string, n int) []gateRequest {
	t.Helper()
	eventually(t, 30*time.Second, "requests for "+pattern, func() error {
		if len(g.asked(pattern)) < n {
			return errNotYet
		}
		return nil
	})
	return g.asked(pattern)
}

// takeOver redirects to this gate, as an edge does.
func (g *gate) takeOver(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	query.Set("weir_via", "0")
	http.Redirect(w, r, g.url+r.URL.Path+"?"+query.Encode(), http.StatusFound)
}

// staySilent is a machine that has vanished, and dropConnection a process that has.
func staySilent(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body) // only then does the server notice that the client has left
	select {
	case <-r.Context().Done():
	case <-time.After(time.Minute):
	}
	dropConnection(w, r)
}

func dropConnection(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

func sendText(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(text)) }
}
