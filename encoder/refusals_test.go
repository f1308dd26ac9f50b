package encoder

import (
	"context"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"weir/encoder/ffmpeg"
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
		e := &Encoder{channels: map[string]*running{}}
		e.env = &env{tools: &ffmpeg.Tools{}, rules: func(context.Context, string, string) (input.Rules, error) { return rules, nil }}
		for _, name := range []string{"news", "sport"} {
			c := Channel{Name: name, Inputs: []input.Input{{Text: "a"}, in}, Stall: time.Minute}
			e.channels[name] = &running{channel: newChannel(c, e.env, nil, slog.New(slog.DiscardHandler))}
		}
		first, backup := e.channels["news"].sources[0], e.channels["news"].sources[1]
		first.cancel = func() {} // it is being opened
		_ = backup.read(t.Context(), nil)
		backup.end()
		if got := e.RefusedInputs(t.Context()); len(got) != 1 || !strings.Contains(got[0].Err.Error(), want) {
			t.Errorf("%v, want %s", got, want)
		}
		if n := len(e.everRefused()); n != 1 {
			t.Errorf("a status visits %d channels", n)
		}
		rules = input.Rules{Unverified: true}
		if got := e.RefusedInputs(t.Context()); len(got) != 0 {
			t.Errorf("with other rules: %v", got)
		}
	}
}
