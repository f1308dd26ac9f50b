package admin

import (
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"

	"weir/internal/protocol/api"
	"weir/origin"
)

// An operator is told of a channel that runs on a backup, or whose next failure viewers would see, and of no other.
func TestBackupsAreJudgedByTheEncodersHealth(t *testing.T) {
	// A push is its name and any of: on (air), first (preferred), peer, stalled, faulty.
	f := func(state origin.State, pushes string, onBackup, lost bool) {
		t.Helper()
		s := origin.StreamInfo{State: state}
		for push := range strings.SplitSeq(pushes, ", ") {
			name, is, _ := strings.Cut(push, " ")
			e := origin.EncoderInfo{Name: name, OnAir: strings.Contains(is, "on"), Preferred: strings.Contains(is, "first"), Remote: strings.Contains(is, "peer"), Health: api.Healthy}
			if strings.Contains(is, "stalled") {
				e.Health = "stalled"
			} else if strings.Contains(is, "faulty") {
				e.Health = "faulty"
			}
			s.Encoders = append(s.Encoders, e)
		}
		if got := channelOf(s).Failover; got.OnBackup != onBackup || got.BackupLost != lost || len(got.Encoders) != len(s.Encoders) {
			t.Errorf("%s: %+v", pushes, got)
		}
	}
	live := origin.StateLive
	f(live, "a on", false, false)
	f(live, "a on first, b", false, false)
	f(live, "a, b on", false, false)
	f(live, "a first, b on", true, false)
	f(live, "a first stalled, b on", true, true)
	f(live, "a on first, b faulty", false, true)
	f(live, "a on, b stalled, c peer", false, false)
	f(live, "a on first, a first peer", false, false)
	f(live, "a on, a peer stalled", false, true)
	f(live, "a on, a peer, b stalled, b peer stalled", false, true)
	f(live, "a first stalled, b stalled", false, false)
	f(origin.StateEnded, "a first stalled, b on", false, false)
	if c := channelOf(origin.StreamInfo{}); c.Failover != nil {
		t.Errorf("a plain channel has %+v", c.Failover)
	}
}

// A script whose variable is empty must not unpin an encoder.
func TestASwitchNamesAnEncoderOrSaysAuto(t *testing.T) {
	o, err := origin.New(origin.Options{})
	if err != nil {
		t.Fatal(err)
	}
	g := &guard{access: func() Access { return Access{Token: testToken} }}
	s := httptest.NewServer(apiHandler(ChannelRoutes(o, noEncoder{}), g, slog.New(slog.DiscardHandler)))
	defer s.Close()
	f := func(body, reason string) {
		t.Helper()
		var e api.Error
		if code := request(t, "POST", s.URL+api.ChannelsPath+"/news/switch", testToken, body, &e); e.Reason != reason {
			t.Errorf("%s: %d %+v", body, code, e)
		}
	}
	for _, body := range []string{``, `{}`, `{"encoder": ""}`, `{"auto": false}`, `{"encoder": "b", "auto": true}`, `{"to": "b"}`, `{"encoder": 2}`} {
		f(body, "bad_request")
	}
	f(`{"encoder": "b"}`, "no_such_channel")
	f(`{"auto": true}`, "no_such_channel")
}
