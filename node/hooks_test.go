package node

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/edge/hooks"
	"weir/node/config"
)

// A shop decides of sessions, and hears of them.
type shop struct {
	mu     sync.Mutex // guards what follows
	asked  []hooks.Event
	heard  []hooks.Event
	status int // of its answers
	deaf   int // so many lists are not taken
	slow   time.Duration
	page   string // what follows the reason
}

func (s *shop) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	text, _ := io.ReadAll(r.Body)
	s.mu.Lock()
	status, slow, page := s.status, s.slow, s.page
	switch {
	case r.Header.Get("Authorization") != "Bearer 0123456789abcdef" || r.Method != "POST":
		status = 500
	case r.URL.Path == "/events" && strings.Count(string(text), `"event"`) > 2: // as a proxy with a small limit
		status = 413
	case r.URL.Path == "/events" && s.deaf > 0:
		s.deaf--
		status = 503
	case r.URL.Path == "/events":
		var list []hooks.Event
		if err := json.Unmarshal(text, &list); err != nil {
			status = 400
		}
		s.heard, status = append(s.heard, list...), 204
	default:
		var e hooks.Event
		_ = json.Unmarshal(text, &e)
		s.asked = append(s.asked, e)
	}
	s.mu.Unlock()
	time.Sleep(slow)
	w.WriteHeader(status)
	fmt.Fprint(w, "your bill\r\nis not paid", page)
}

func (s *shop) set(status int, slow time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status, s.slow = status, slow
}

func (s *shop) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.asked)
}

// The shop is asked once for each session, whoever it refuses is told why, and when it is down
// the config decides.
func TestAuthorizeHookDecidesSessions(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	media, _ := webServer(t, "media")
	s := &shop{status: 200, deaf: 2}
	service := httptest.NewServer(s)
	defer service.Close()
	start := func(failure string) *running {
		t.Helper()
		c := edgeConfig(media)
		c.Hooks = config.Hooks{Authorize: service.URL + "/authorize", Events: service.URL + "/events", Timeout: 10 * time.Second, OnFailure: failure, Secret: "0123456789abcdef"}
		return startEdge(t, c)
	}
	e := start("allow")
	at := "http://" + e.Addrs().Viewers
	var all sync.WaitGroup
	for i := range 50 {
		all.Go(func() {
			if status, text := ask(t, "GET", fmt.Sprintf("%s/live/news/%d.ts", at, i%3), "User-Agent", fmt.Sprint(i)); status != 200 {
				t.Errorf("%d %s", status, text)
			}
		})
	}
	all.Wait()
	if n := s.count(); n != 1 || s.asked[0].Channel != "/live/news" || s.asked[0].Address != "127.0.0.1" || s.asked[0].Event != "authorize" {
		t.Errorf("asked %d times: %+v", n, s.asked)
	}
	s.set(403, 0)
	if status, text := ask(t, "GET", at+"/live/sport/1.ts"); status != 403 || strings.TrimSpace(text) != "session_refused: your bill" {
		t.Errorf("%d %q", status, text)
	}
	if status, _ := ask(t, "GET", at+"/live/news/1.ts"); status != 200 {
		t.Error("who watches is asked about again")
	}
	eventually(t, "the shop hears of it, though it was deaf at first", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return len(s.heard) == 2 && s.heard[0].Event == "start" && s.heard[1].Event == "refused" && s.heard[1].Reason == "your bill" && s.heard[0].Edge == e.Name()
	})

	s.mu.Lock()
	s.page = strings.Repeat("<p>", 100_000)
	s.mu.Unlock()
	if status, text := ask(t, "GET", at+"/live/long/1.ts"); status != 403 || strings.TrimSpace(text) != "session_refused: your bill" {
		t.Errorf("refused with a long page: %d %q", status, text)
	}

	s.set(500, 0)
	if status, text := ask(t, "GET", at+"/live/film/1.ts"); status != 200 {
		t.Errorf("the shop is down, and on_failure allows: %d %s", status, text)
	}
	n := s.count()
	if status, _ := ask(t, "GET", at+"/live/music/1.ts"); status != 200 || s.count() != n {
		t.Errorf("a shop that is down is asked for each: %d", status)
	}
	strict := start(config.HookRefuses)
	if status, text := ask(t, "GET", "http://"+strict.Addrs().Viewers+"/live/film/1.ts"); status != 403 || !strings.HasPrefix(text, "session_refused") {
		t.Errorf("the shop is down, and on_failure refuses: %d %s", status, text)
	}
}

// Lists that are too long for a service are sent in pieces, and an event that it never takes does
// not keep it from the others.
func TestRefusedEventBatchesAreSplit(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := &shop{}
	service := httptest.NewServer(s)
	defer service.Close()
	e := startEdge(t, func() *config.Edge {
		c := edgeConfig("http://" + unusedAddr(t))
		c.Hooks = config.Hooks{Events: service.URL + "/events", Timeout: 10 * time.Second, OnFailure: "allow", Secret: "0123456789abcdef"}
		return c
	}())
	for i := range 9 {
		ask(t, "GET", fmt.Sprintf("http://%s/live/%d%s/1.ts", e.Addrs().Viewers, i, strings.Repeat("x", 1000)))
	}
	eventually(t, "all of them are told", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return len(s.heard) == 9 && len(s.heard[0].Channel) == 200
	})
}
