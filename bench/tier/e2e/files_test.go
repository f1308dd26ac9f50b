package e2e

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
)

// With as many viewers as there are files for, a node still asks its origin, takes in what encoders
// push, and tells its operator. Each viewer beyond that is told 503.
func TestLastOpenFilesAreNotForViewers(t *testing.T) {
	story(t, tier.Wire)
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Cache-Control", "max-age=60")
		fmt.Fprint(w, "a segment")
	}))
	t.Cleanup(origin.Close)
	f := func(node string, then func(t *testing.T, viewer func() int), flags ...string) {
		t.Run(node, func(t *testing.T) {
			port := testport.Loopback(t, 2)
			viewers, admin := port(), port()
			p := start(t, node, "/bin/sh", append([]string{"-c", `ulimit -n 128; exec "$0" "$@"`, weirBinary, node, "--listen", viewers, "--admin", admin}, flags...)...)
			eventually(t, 10*time.Second, "it is up", func() error { _, err := get(t.Context(), "http://"+admin+"/-/healthy"); return err })
			n := 0
			ask := func(c net.Conn) int {
				t.Helper()
				n++
				_ = c.SetDeadline(time.Now().Add(patience(5 * time.Second)))
				_, _ = fmt.Fprintf(c, "GET /live/%d.ts HTTP/1.1\r\nHost: weir\r\n\r\n", n)
				resp, err := http.ReadResponse(bufio.NewReader(c), nil)
				if err == nil {
					_, err = io.Copy(io.Discard, resp.Body) // or the next answer would begin with it
				}
				if err != nil {
					t.Fatalf("viewer %d: %v", n, err)
				}
				return resp.StatusCode
			}
			var in []net.Conn
			refused := 0
			for range 150 {
				c, err := net.Dial("tcp", viewers)
				if err != nil {
					t.Fatal(err)
				}
				defer c.Close()
				if ask(c) == http.StatusServiceUnavailable {
					refused++
					_ = c.Close()
					continue
				}
				in = append(in, c)
			}
			if len(in) < 50 || refused < 50 {
				t.Errorf("%d viewers are in, %d were refused", len(in), refused)
			}
			then(t, func() int { return ask(in[0]) })
			page, err := get(t.Context(), "http://"+admin+"/metrics")
			if want := fmt.Sprintf(`weir_http_connections_refused_total{listener="viewers",reason="files"} %d`, refused); !strings.Contains(page, want) {
				t.Errorf("the operator asks and gets no %s: %v", want, err)
			}
			bookmark{p, 0}.says(t, "connections cannot be accepted")
		})
	}
	f("edge", func(t *testing.T, viewer func() int) {
		if status := viewer(); status != 200 {
			t.Errorf("a viewer who is in asks for a segment that the origin has: %d", status)
		}
	}, "--origin", origin.URL)
	ingest := testport.Loopback(t, 1)()
	f("origin", func(t *testing.T, _ func() int) {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPut, "http://"+ingest+"/ingest/news/x0.ts", strings.NewReader("a segment"))
		if err != nil {
			t.Fatal(err)
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		if resp.StatusCode/100 != 2 {
			t.Errorf("an encoder pushes: %s", resp.Status)
		}
	}, "--ingest", ingest)
}
