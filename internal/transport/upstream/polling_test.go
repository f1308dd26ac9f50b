package upstream

import (
	"bytes"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"

	"weir/internal/transport/web"
)

// An edge that starts before its origins stays quiet until a viewer needs one.
func TestAnAbsentUpstreamIsNotLoggedForAPoll(t *testing.T) {
	gone := httptest.NewServer(nil)
	gone.Close()
	var log bytes.Buffer
	c := newClient(t, gone.URL, Options{Name: "o1", Log: slog.New(slog.NewTextHandler(&log, nil))})
	if _, err := c.Serve(Polling(t.Context()), get("/")); web.ReasonOf(err) != "upstream_unreachable" || log.Len() > 0 {
		t.Errorf("a poll: %v, and the log has %q", err, &log)
	}
	if _, err := c.Serve(t.Context(), get("/")); err == nil || !strings.Contains(log.String(), "upstream_unreachable") {
		t.Errorf("another request: %v, and the log has %q", err, &log)
	}
}
