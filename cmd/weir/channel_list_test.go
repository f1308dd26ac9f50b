package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/api"
)

// Of fifty channels an operator sees at a glance which are off air and why, and which are on their slates.
func TestTheListTellsWhatIsWrong(t *testing.T) {
	now := time.Now()
	live := func(name, input, state string, age time.Duration) api.Channel {
		c := api.Channel{Name: name, State: api.Live, LastPush: now.Add(-age), TargetDuration: api.Seconds(2 * time.Second)}
		if state != "" {
			c.Encoder = &api.Encoder{State: state, Input: input}
		}
		return c
	}
	failed := live("c", "", "failing", time.Hour)
	failed.Encoder.Error = "FFmpeg: no route to host"
	all := api.Channels{Channels: []api.Channel{
		live("a", "srt://camera:9000", "on_air", 0), live("b", "slate", "on_air", 0), failed,
		{Name: "d", State: api.Waiting, Encoder: &api.Encoder{State: "failing", Error: "FFmpeg: refused"}}, live("e", "", "", 0), live("f", "", "", time.Minute)}}
	all.Channels[5].Status = api.Failing
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(all)
	}))
	defer s.Close()
	code, out, errs := weir(t, "", "channel", "list", "--admin", s.URL)
	if code != 0 {
		t.Fatal(code, errs)
	}
	lines := strings.Split(out, "\n")[1:]
	for i, want := range []struct{ state, onAir string }{
		{"live", "srt://camera:9000"}, {"live", "slate"}, {"stalled, encoder failing", "nothing: FFmpeg: no route to host"}, {"waiting, encoder failing", "nothing: FFmpeg: refused"},
		{"live", "what is pushed"}, {"stalled", "nothing: no encoder pushes it, and weir reads no input for it"},
	} {
		if !strings.Contains(lines[i], "  "+want.state+"  ") || !strings.HasSuffix(lines[i], "  "+want.onAir) {
			t.Errorf("%q, want %v", lines[i], want)
		}
	}
}
