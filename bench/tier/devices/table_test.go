package devices

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// A device is a row of the table.
type device struct {
	name   string
	start  func(*room) player
	file   string // the one of a title that weir hands out for it
	scheme string // by which its titles are encrypted
	plain  bool   // it is also given index.m3u8, and has to survive a reconnect there
}

// The files of a title. The M3U list names the first, and a link has the others.
const (
	forApps = "ts.m3u8"
	hls     = "index.m3u8"
	dash    = "index.mpd"
)

// simple is the MPD for players that fail on the other. It lies beside that.
const simple = "simple.mpd"

var table = []device{
	{name: "VLC", start: newVLC, file: forApps, scheme: "aes-128", plain: true},
	{name: "mpv", start: newMPV, file: forApps, scheme: "aes-128", plain: true},
	{name: "FFmpeg", start: newFFmpeg, file: forApps, scheme: "aes-128", plain: true},
	{name: "GStreamer playbin", start: newPlaybin("playbin"), file: forApps, scheme: "aes-128"},
	{name: "GStreamer playbin3", start: newPlaybin("playbin3"), file: forApps, scheme: "aes-128"},
	{name: "Kodi", start: newKodi, file: forApps, scheme: "aes-128", plain: true},
	{name: "Kodi with inputstream.adaptive", start: newAdaptiveKodi, file: forApps, scheme: "aes-128", plain: true},
	{name: "video.js", start: newPage("videojs"), file: hls, scheme: "aes-128"},
	{name: "hls.js", start: newPage("hlsjs"), file: hls, scheme: "aes-128"},
	{name: "Shaka", start: newPage("shaka"), file: dash, scheme: "cbcs"},
	{name: "dash.js", start: newPage("dashjs"), file: dash, scheme: "cenc"},
}

// apps are the devices that most subscribers have.
var apps = slices.DeleteFunc(slices.Clone(table), func(d device) bool { return !slices.Contains([]string{"VLC", "mpv", "Kodi"}, d.name) })

// onPlainHLS returns the devices that are also given index.m3u8, with that file.
func onPlainHLS() (all []device) {
	for _, d := range table {
		if d.plain {
			d.file = hls
			all = append(all, d)
		}
	}
	return all
}

// An operator who follows the manual's table gives each device what this tier has played.
func TestTheManualHasThisTable(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/formats.md")
	must(t, err)
	_, text, _ := strings.Cut(string(page), "|---|")
	text, _, _ = strings.Cut(text, "\n\n")
	got := strings.Split(text, "\n")[1:]
	var want []string
	for _, d := range table {
		plain := "not tested"
		if d.plain || d.file == hls {
			plain = "yes"
		}
		want = append(want, fmt.Sprintf("| %s | `%s` | yes | yes | yes | yes | `%s` | %s |", d.name, d.file, d.scheme, plain))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the first table of docs/reference/formats.md needs these rows:\n%s", strings.Join(want, "\n"))
	}
}
