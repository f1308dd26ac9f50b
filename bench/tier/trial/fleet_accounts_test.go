package trial

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"weir/internal/protocol/api"
)

// An account has one connection, and its two channels are on different origins. A viewer changes between them, and a second
// viewer is refused.
func TestAFleetKeepsTheLimitOfAnAccount(t *testing.T) {
	story(t)
	f := newFleet(t)
	var open atomic.Int32
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/list.m3u" {
			fmt.Fprintf(w, "#EXTM3U\n#EXTINF:-1,One\nhttp://%s/one\n#EXTINF:-1,Two\nhttp://%[1]s/two\n", r.Host)
			return
		}
		n := open.Add(1)
		defer open.Add(-1)
		if n > 1 {
			t.Errorf("the account has %d connections", n)
		}
		req, _ := http.NewRequestWithContext(r.Context(), http.MethodGet, f.source, nil)
		if resp, err := http.DefaultClient.Do(req); err == nil {
			defer resp.Body.Close()
			_, _ = io.Copy(w, resp.Body)
		}
	}))
	t.Cleanup(func() { provider.CloseClientConnections(); provider.Close() })
	f.startOrigins(2, "")
	at := f.origins[0]
	if _, err := at.api.Import(t.Context(), api.ImportRequest{Source: "partner", URL: provider.URL + "/list.m3u", Connections: new(1)}); err != nil {
		t.Fatal(err)
	}
	if at.placement("one", anywhere).Origin == at.placement("two", anywhere).Origin {
		t.Fatal("both channels are on one origin")
	}
	tune := func(channel string, want int) (body io.Closer) {
		t.Helper()
		at.until(fmt.Sprint(channel, " responds with ", want), func() bool {
			resp, err := http.Get(f.edge.view + "/live/" + channel + "/index.ts")
			if err != nil {
				t.Fatal(err)
			}
			body = resp.Body
			if resp.StatusCode != want {
				_ = body.Close()
			}
			return resp.StatusCode == want
		})
		return body
	}
	_ = tune("one", http.StatusOK).Close()
	defer tune("two", http.StatusOK).Close()
	_ = tune("one", http.StatusServiceUnavailable).Close()
}
