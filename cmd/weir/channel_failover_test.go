package main

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/api"
)

// answering starts an admin listener that answers every request with v, and returns its URL and the last request.
func answering(t *testing.T, v any) (url string, asked *string) {
	asked = new(string)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		*asked = r.Method + " " + r.URL.Path + " " + string(body)
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(v)
	}))
	t.Cleanup(s.Close)
	return s.URL, asked
}

// Woken at night, an operator reads in the first lines who is on air and why, and below them what is wrong where.
func TestShowTellsWhoIsOnAirAndWhy(t *testing.T) {
	then := time.Now().Add(-50 * time.Hour)
	url, _ := answering(t, api.Channel{Name: "news", State: api.Live, LastPush: time.Now().Add(time.Hour), Role: api.Follower, Encoder: &api.Encoder{State: "on_air"}, Failover: &api.Failover{
		Why: "a stalled", Since: then, Pinned: "a", OnBackup: true, BackupLost: true, Encoders: []api.Push{
			{Name: "a", Preferred: true, Health: "stalled", Fault: "no media", Since: then},
			{Name: "b", Remote: true, OnAir: true, Health: api.Healthy, Since: then},
			{Health: "faulty", Fault: "silent"},
		}}})
	want := `channel       news
state         live
on air        encoder b (backup, no backup left)
on air since  ` + then.UTC().Format("2006-01-02 15:04:05Z") + ` (2d 2h ago)
because       a stalled
pinned        encoder a, until weir channel switch news --auto
leader        the other origin

ENCODER    PUSHES TO         ROLE                HEALTH   SINCE      FAULT
a          this origin       standby, preferred  stalled  2d 2h ago  no media
b          the other origin  on air              healthy  2d 2h ago  -
(no name)  this origin       standby             faulty   -          silent

own encoder  pushes
restarts     0, input changed 0 times

INPUT  STATE  RATE  RESTARTS  LAST ERROR
`
	if code, out, errs := weir(t, "", "channel", "show", "news", "--admin", url); code != 0 || out != want {
		t.Errorf("exit code %d:\n%s%s\nwant\n%s", code, out, errs, want)
	}
}

// The list marks the channels whose encoders need an operator, and no others.
func TestTheListMarksBackups(t *testing.T) {
	f := func(c api.Channel, want string) {
		t.Helper()
		url, _ := answering(t, api.Channels{Channels: []api.Channel{c}})
		if code, out, errs := weir(t, "", "channel", "list", "--admin", url); code != 0 || !strings.HasSuffix(out, "  "+want+"\n") {
			t.Errorf("exit code %d, want %q at the end of\n%s%s", code, want, out, errs)
		}
	}
	on := func(name, health string) []api.Push { return []api.Push{{Name: name, OnAir: true, Health: health}} }
	f(api.Channel{Failover: &api.Failover{Encoders: on("a", api.Healthy)}}, "encoder a")
	f(api.Channel{Failover: &api.Failover{Encoders: on("b", api.Healthy), Pinned: "b"}}, "encoder b (pinned)")
	f(api.Channel{Failover: &api.Failover{Encoders: on("b", api.Healthy), OnBackup: true}}, "encoder b (backup)")
	f(api.Channel{Failover: &api.Failover{Encoders: on("a", "faulty"), BackupLost: true}}, "encoder a (faulty, no backup left)")
	f(api.Channel{Failover: &api.Failover{Encoders: on("", api.Healthy)}}, "what is pushed")
	f(api.Channel{Failover: &api.Failover{Encoders: []api.Push{{Name: "a", Health: "stalled"}}}}, "nothing")
	f(api.Channel{Failover: &api.Failover{Encoders: on("", api.Healthy), BackupLost: true}, Encoder: &api.Encoder{Input: "slate"}}, "slate (no backup left)")
}

// An encoder is named as a word of its own or as in its URL; what is ambiguous reaches no origin.
func TestSwitchTakesAnEncoderAsPeopleTypeIt(t *testing.T) {
	url, asked := answering(t, api.Channel{Name: "news", Failover: &api.Failover{Encoders: []api.Push{{Name: "a", OnAir: true}, {Name: "b"}}}})
	f := func(args, body, want string) {
		t.Helper()
		*asked = ""
		code, out, errs := weir(t, "", append(strings.Fields("channel switch "+args), "--admin", url)...)
		wantCode, request := 2, ""
		if body != "" {
			wantCode, request = 0, "POST /api/v1/channels/news/switch "+body
		}
		if code != wantCode || *asked != request || !strings.Contains(out+errs, want) {
			t.Errorf("%s: exit code %d, request %q, want %q in\n%s%s", args, code, *asked, want, out, errs)
		}
	}
	for _, args := range []string{"news b", "news@b", "news @b", "news news@b", "news@b b"} {
		f(args, `{"encoder":"b"}`, "Encoder b of news goes on air at the next segment boundary.\nIt is the preferred one until weir channel switch news --auto.\n")
	}
	f("news a", `{"encoder":"a"}`, "Encoder a of news is on air.")
	f("news --auto", `{"auto":true}`, "news has no pinned encoder")
	f("news@", "", "name the encoder")
	f("@b", "", "name the channel")
	f("news@a b", "", "a and b are two encoders: name only the one to put on air, as in weir channel switch news b")
	f("news@b --auto", "", "type weir channel switch news --auto, or weir channel switch news b")
}

// An operator who means one encoder must not end or remove the whole channel.
func TestOtherCommandsRefuseAnEncoderForAChannel(t *testing.T) {
	url, asked := answering(t, struct{}{})
	for _, args := range []string{"channel show news@b", "channel add news@b --input test", "channel start news@b", "channel stop news@b", "channel end news@b",
		"channel resume news@b", "channel remove news@b --yes", "channel daterange news@b --id x", "vod cut news@b show", "purge channel news@b", "viewers news@b"} {
		command, _, _ := strings.Cut(args, " news@b")
		code, _, errs := weir(t, "", append(strings.Fields(args), "--admin", url)...)
		if code != 2 || *asked != "" || !regexp.MustCompile(`encoder b of channel news, and weir `+command+` .*: type news in its place`).MatchString(errs) {
			t.Errorf("%s: exit code %d, request %q: %s", args, code, *asked, errs)
		}
	}
	weir(t, "", "viewers", "/vod/film@home", "--admin", url)
	if *asked == "" {
		t.Error("a path with an @ is refused")
	}
}
