package edge

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/transport/web"
)

// An origin that fails every other request is logged at once, and then once a minute.
func TestFlappingOriginDoesNotFloodTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		n := 0
		origin := &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			n++
			if n%2 == 0 {
				return web.Text(502, "down"), nil
			}
			return web.Text(200, "up"), nil
		}}
		e := newEdge(t, Options{Log: slog.New(slog.NewTextHandler(&log, nil))}, origin)
		for i := range 500 {
			ask(t, e, newRequest("GET", fmt.Sprintf("/%d.ts", i)))
			time.Sleep(10 * time.Millisecond)
		}
		if failed, well := strings.Count(log.String(), "origin failed"), strings.Count(log.String(), "origin answers again"); failed != 1 || well != 1 {
			t.Errorf("%d and %d lines for %d requests", failed, well, n)
		}
	})
}
