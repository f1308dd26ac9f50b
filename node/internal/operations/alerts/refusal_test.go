package alerts

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/node/config"
)

func TestAServicesReasonAndPauseAreRead(t *testing.T) {
	const target = "https://ann:password@chat.example/bot12:very-secret/sendMessage?chat_id=-4711"
	f := func(status int, retryAfter, body, want string, pause time.Duration) {
		t.Helper()
		header := http.Header{"Retry-After": {retryAfter}, "Date": {"Mon, 01 Jan 2001 12:00:00 GMT"}}
		err := errorOf(&http.Response{StatusCode: status, Header: header, Body: io.NopCloser(strings.NewReader(body))})
		if text := explain(t.Context(), err, target).Error(); !strings.HasSuffix(text, want) || pauseAfter(err) != pause {
			t.Errorf("%q, with a pause of %v", text, pauseAfter(err))
		}
	}
	f(400, "", `{"ok":false,"error_code":400,"description":"Bad Request: chat not found"}`, ": chat not found", 0)
	f(400, "", `{"description":"upgraded","parameters":{"migrate_to_chat_id":-1001234567890}}`, "chat_id=-1001234567890", 0)
	f(429, "", `{"description":"retry after 35","parameters":{"retry_after":35}}`, "retry after 35", 35*time.Second)
	f(429, "1", `{"message":"You are being rate limited.","retry_after":64.5,"global":false}`, "rate limited.", 64500*time.Millisecond)
	f(404, "", `{"message":"Unknown Webhook","code":10015}`, "404 Not Found: Unknown Webhook", 0)
	f(410, "", "channel_is_archived\n", "410 Gone: channel_is_archived", 0)
	f(403, "", `{"code":40301,"http":403,"error":"forbidden"}`, "403 Forbidden: forbidden", 0)
	f(401, "", `{"error":{"code":"InvalidToken","message":"the signature has expired"}}`, "401 Unauthorized: the signature has expired", 0)
	f(429, "40", "", "429 Too Many Requests", 40*time.Second)
	f(429, "", `{"retry_after":1e30,"error":{}}`, "429 Too Many Requests", time.Hour)
	f(503, "Mon, 01 Jan 2001 12:05:00 GMT", "<html>Sorry", "503 Service Unavailable", 5*time.Minute)
	f(401, "", "no 12:very-secret,\nBasic YW5uOnBhc3N3b3Jk", "no 12:***, Basic ***", 0)
	f(404, "", strings.Repeat(" ", maxRefusal-8)+"very-secret", "check the URL and its format", 0)
}

// A service that is asked again too soon may ban the sender.
func TestNeitherNewsNorHeartbeatsCutAPauseShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var messages, beats int
		busy := pauseError{errors.New("busy"), 10 * time.Minute}
		a := New(Options{Log: slog.New(slog.DiscardHandler)})
		a.o.deliver = func(context.Context, config.AlertTarget, *message) error { messages++; return busy }
		a.o.request = func(context.Context, string) error { beats++; return busy }
		a.follow(config.Alerts{To: []string{hook}})
		a.heartbeat.url = hook
		for range 15 {
			var running sync.WaitGroup
			a.enqueue(a.outboxes[0], &message{})
			a.flush(t.Context(), &running)
			running.Wait()
			if !time.Now().Before(a.heartbeat.next) {
				a.beatOnce(t.Context(), hook)
			}
			time.Sleep(time.Minute)
		}
		if messages != 2 || beats != 2 {
			t.Errorf("%d messages and %d heartbeats in 15 minutes", messages, beats)
		}
	})
}
