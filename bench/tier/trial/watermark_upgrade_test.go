package trial

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// A capture from before the upgrade is traced after it, and also after the operator has replaced the key once more.
func TestWhatAnOlderWeirHasMarkedIsTracedByItsFormerKey(t *testing.T) {
	story(t)
	tier.Need(t, "ffmpeg")
	old, _ := released(t)
	m := newMachine(t, filepath.Join(t.TempDir(), "state"))
	m.configure(`origin: {encoder: {hardware: "off", capacity: 1000}, channels: {defaults: {preset: ultrafast, segment_duration: 1s, stall: 10m}}}`)
	m.startAs(old)
	m.ready()
	m.run(old, "channel", "add", "match", "--input=test:320x180@10", "--watermark", "--yes")
	var ann api.Subscriber
	m.must(json.Unmarshal(m.asAdmin().expect("PUT /subscribers/ann", `{}`, `{}`), &ann))
	capture := func(name string) string {
		m.asAdmin().await("GET /channels/match", `{"state": "live", "encoder": {"watermark": "on"}}`)
		url, file := m.view+m.pathOf(ann.Link)+"/live/match/index.m3u8", filepath.Join(m.dir, name)
		m.until("the channel", func() bool { return strings.Contains(m.text(url), "#EXT-X-STREAM-INF") })
		if said, err := exec.Command("ffmpeg", "-v", "error", "-i", url, "-map", "0:v:0", "-c", "copy", "-t", "70", file).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, said)
		}
		return file
	}
	names := func(file string, byFormerKey bool) {
		t.Helper()
		var got api.Trace
		m.must(json.Unmarshal([]byte(m.run(binary, "trace", file, "--json")), &got))
		if len(got.Suspects) != 1 || got.Suspects[0].Name != "ann" || got.Suspects[0].KeyReplaced.IsZero() == byFormerKey {
			t.Errorf("the trace of %s says: %s", filepath.Base(file), got.Text)
		}
	}
	before := capture("before.ts")
	m.end(syscall.SIGTERM)
	m.start()
	m.ready()
	after := capture("after.ts")
	names(before, true)
	names(after, false)
	m.run(binary, "secret", "replace", "watermarks")
	names(before, true)
	names(after, true)
}
