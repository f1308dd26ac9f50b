package encoder

import (
	"context"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"weir/encoder/input"
)

// The status names a backup that weir refuses, until the operator changes its list's rules.
func TestARefusedInputIsNamed(t *testing.T) {
	server := httptest.NewUnstartedServer(nil)
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.StartTLS()
	defer server.Close()
	in, err := input.Parse(server.URL + "/a.ts")
	if err != nil {
		t.Fatal(err)
	}
	for want, rules := range map[string]input.Rules{"verify_tls=false": {}, "--allow-private": {Fenced: true}} {
		first := &source{feed: newFeed(feedOptions{}), cancel: func() {}} // it is being opened
		backup := &source{feed: newFeed(feedOptions{in: in, stall: time.Minute, log: slog.New(slog.DiscardHandler),
			rules: func(context.Context) (input.Rules, error) { return rules, nil }})}
		e := &Encoder{channels: map[string]*running{"news": {channel: &channel{sources: []*source{first, backup}}}}}
		_ = backup.read(t.Context(), nil)
		backup.end()
		if got := e.RefusedInputs(t.Context()); len(got) != 1 || !strings.Contains(got[0].Err.Error(), want) {
			t.Errorf("%v, want %s", got, want)
		}
		rules = input.Rules{Unverified: true}
		if got := e.RefusedInputs(t.Context()); len(got) != 0 {
			t.Errorf("with other rules: %v", got)
		}
	}
}
