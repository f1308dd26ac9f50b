package trial

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// alertNotes describe an origin's alerts.json, which has one open problem and the message about it.
type alertNotes struct {
	Target  string          // the URL that has not taken the message
	Message json.RawMessage // as it was sent
}

// writeAlerts has an origin announce a missing EPG file to a webhook that is down.
func writeAlerts(t *testing.T, weir, dir string) any {
	sent := make(chan json.RawMessage, 1)
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var message json.RawMessage
		if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
			return // the origin has stopped
		}
		select {
		case sent <- message:
		default:
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer hook.Close()
	n := newOperable(t, "catalog: {guide: missing.xml}\nalerts: {to: [\""+hook.URL+"\"]}\n")
	n.startAs(weir)
	n.ready()
	n.until("the alert", func() bool { return len(sent) > 0 })
	n.end(syscall.SIGTERM)
	stored, err := os.ReadFile(filepath.Join(n.data(), "alerts.json"))
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "alerts.json"), stored, 0o600))
	return alertNotes{Target: hook.URL, Message: <-sent}
}
