package config

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Inputs have passwords in them, and any user of the machine may read /debug/config.
func TestTheEffectiveConfigHidesSecretsOfInputs(t *testing.T) {
	plain := "args: -f decklink -i 'DeckLink SDI'"
	dir := write(t, "origin.yaml", `
channels:
  a: {input: ["srt://h.example:9000?passphrase=hunter2hunter2", "rtsp://u:hunter2@h.example/1", "rtmp://h.example/live/hunter2hunter2hunter2", slate]}
  b: {input: "args: -headers 'Authorization: Bearer hunter2' -i http://h.example/x"}
  c: {input: "`+plain+`"}
`)
	c, _, err := LoadOrigin(filepath.Join(dir, "origin.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	text := string(c.Effective())
	if strings.Contains(text, "hunter2") || !strings.Contains(text, "rtsp://u:***@h.example/1") {
		t.Errorf("shows a password, or not the rest:\n%s", text)
	}
	if !strings.Contains(text, strings.ReplaceAll(plain, "'", "''")) {
		t.Errorf("an input without secrets is changed:\n%s", text)
	}
}

// A reload begins a channel as the file says, and ends one that is no longer there: neither needs a restart. What a
// running channel has does.
func TestAReloadAppliesAllKeysOfChannelsThatComeAndGo(t *testing.T) {
	f := func(before, after string, restart ...string) {
		t.Helper()
		load := func(text string) *Origin {
			c, _, err := LoadOrigin(filepath.Join(write(t, "origin.yaml", "channels:\n  defaults: {window: 30s}\n"+text), "origin.yaml"))
			if err != nil {
				t.Fatal(err)
			}
			return c
		}
		if _, got := Split(Diff(load(before), load(after), "live")); !slices.Equal(got, restart) {
			t.Errorf("%s to %s: needs a restart for %v", before, after, got)
		}
	}
	f("", "  a: {input: test, window: 40s}")
	f("  a: {input: test, window: 40s}", "")
	f("  a: {input: test, window: 40s}", "  b: {input: test, window: 40s}")
	f("  a: {input: test}", "  a: {input: test, window: 40s}", "channels.a.window")
	f("", "  a: {window: 40s}")
	f("", "  live: {window: 40s}", "channels.live.window")
	f("", "  live: {input: test, window: 40s}", "channels.live.window")
	f("  live: {input: test, window: 40s}", "")
}

// /debug/config shows what a running channel has, not what waits for a restart.
func TestTheConfigInForceKeepsWhatRunningChannelsHave(t *testing.T) {
	load := func(text string) *Origin {
		c, _, err := LoadOrigin(filepath.Join(write(t, "origin.yaml", "channels: {defaults: {input: slate}, "+text+"}"), "origin.yaml"))
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	inForce := load("")
	f := func(text, want string, restart ...string) {
		t.Helper()
		next := load(text)
		_, got := Split(Diff(inForce, next, "a"))
		inForce = Live(inForce, next, "a")
		if applied, pending := Split(Diff(inForce, next, "a")); !slices.Equal(got, restart) || !slices.Equal(pending, restart) || len(applied) > 0 {
			t.Errorf("%s: a restart for %v; the next reload applies %v, and needs one for %v", text, got, applied, pending)
		}
		if got := inForce.Effective(); string(got) != string(load(want).Effective()) {
			t.Errorf("%s: in force are %+v, want %s", text, inForce.Channels.Named, want)
		}
	}
	f("a: {input: test, window: 40s}, b: {window: 40s}", "a: {input: test}, b: {window: 40s}", "channels.a.window")
	f("a: {input: [], window: 40s}", "a: {input: []}", "channels.a.window")
	f("", "")

	inForce = load("a: {input: [], window: 40s, ladder: 720p}")
	f("", "a: {input: [], window: 40s}", "channels.a.window")

	inForce = load("a: {input: test, window: 40s}")
	f("", "")
	f("", "")
	f("a: {input: test, window: 40s}", "a: {input: test, window: 40s}")
	f("", "")
	f("a: {input: test}", "a: {input: test, window: 40s}", "channels.a.window")
}
