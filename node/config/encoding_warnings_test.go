package config

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// An operator deletes a key of which weir check says that it does nothing, so that has to be true.
func TestOnlyKeysWithoutEffectAreWarnedOf(t *testing.T) {
	f := func(text string, want ...string) {
		t.Helper()
		_, warnings, err := LoadOrigin(filepath.Join(write(t, "origin.yaml", text), "origin.yaml"))
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, w := range warnings {
			if strings.Contains(w.String(), "does nothing") {
				got = append(got, strings.TrimPrefix(w.Key, "channels."))
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("%s: warnings for %v, want %v", text, got, want)
		}
	}
	const event = "channels: {a: {ladder: 720p, start: 2030-01-01 20:00, end: 2030-01-01 22:00, on_air: false, stall: 5s, standby: false, return_after: 5s}}\n"
	f(event, "a.end", "a.on_air", "a.return_after", "a.stall", "a.standby", "a.start")
	f(event+"ingest: {rtmp: '127.0.0.1:1935'}", "a.return_after", "a.standby")
	f(event+"ingest: {srt: {listen: '127.0.0.1:9000'}}", "a.return_after", "a.standby")

	const encoded = "channels: {a: {input: test, ladder: 720p, "
	f(encoded+"codec: av1, preset: slow, tune: grain}}", "a.preset", "a.tune")
	f(encoded + "codec: av1, preset: veryfast, tune: none}}")
	f(encoded + "codec: av1, tune: zerolatency}}") // it shortens decoding and chunks
	f(encoded+"codec: hevc, preset: slow, tune: film}}", "a.tune")
	f(encoded + "codec: hevc, tune: grain}}")
	f(encoded + "preset: slow, tune: film}}")
	f("channels: {defaults: {ladder: 720p, codec: av1, preset: slow}, a: {input: test}}", "defaults.preset")
	f("channels: {defaults: {ladder: 720p, preset: slow}, a: {input: test, codec: av1}}", "a.preset")
}
