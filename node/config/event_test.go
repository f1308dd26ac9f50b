package config

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// With the defaults of weir serve a match can be replayed the next day. What the operator says of its dvr holds.
func TestAnEventIsKeptForItsReplay(t *testing.T) {
	f := func(defaults, keys string, want time.Duration) {
		t.Helper()
		file := filepath.Join(t.TempDir(), "weir.yaml")
		text := "origin: {channels: {defaults: {" + defaults + "}, final: {input: publish, " + keys + "}}}"
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		c, _, err := CheckServe(file)
		if err != nil {
			t.Fatal(err)
		}
		byAPI, _, err := ReadChannel([]byte("{input: publish, "+keys+"}"), c.Origin.Channels.Defaults, nil)
		if inFile := c.Origin.Channels.Named["final"].DVR; err != nil || inFile != want || byAPI.DVR != want {
			t.Errorf("%s: dvr %v in the file and %v by the API, want %v: %v", text, inFile, byAPI.DVR, want, err)
		}
	}
	const start = "start: 2030-01-01 20:00"
	f("", start, replayFor)
	f("", "title: News", 2*time.Hour)
	f("", start+", dvr: 2h", 2*time.Hour)
	f("dvr: 30d", start, 30*24*time.Hour)
	f("dvr: 0s", start, 0)
}
