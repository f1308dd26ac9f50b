package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Keys of vod that cannot work together are refused at the start, not when the first film comes.
func TestVODKeysAreChecked(t *testing.T) {
	f := func(load func(string, ...Flag) (*Origin, Problems, error), text, wantError, wantWarning string) {
		t.Helper()
		file := filepath.Join(t.TempDir(), "origin.yaml")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, warnings, err := load(file)
		if (err == nil) != (wantError == "") || err != nil && !strings.Contains(err.Error(), wantError) ||
			(len(warnings) == 0) != (wantWarning == "") || !strings.Contains(warnings.Error(), wantWarning) {
			t.Errorf("%s\nerror: %v\nwarnings: %v", text, err, warnings)
		}
	}
	f(LoadOrigin, "vod: {ladder: 720p, segment: 6s, workers: 2}", "", "")
	f(LoadOrigin, "vod: {ladder: [720p, 720p]}", "vod.ladder: 720p is there twice", "")
	f(LoadOrigin, "vod: {segment: 2500ms}", "whole seconds", "")
	f(LoadOrigin, "vod: {on_origin: false}", "no machine could encode videos", "")
	f(LoadOrigin, "vod: {encoders: farm}", "", "farm does nothing")
	f(LoadOrigin, "vod: {settle: 1m}", "", "vod.settle: does nothing")
	f(LoadOrigin, "vod: {watch: films}", "store.dir", "")
	f(LoadOrigin, "{vod: {watch: .}, store: {dir: data}}", "must not lie within each other", "")
	f(LoadOrigin, "{vod: {watch: in/films}, store: {dir: data}, ingest: {watch: {dir: in}}}", "ingest.watch.dir", "")
	f(LoadOrigin, "{vod: {watch: data-films}, store: {dir: data}}", "", "there is no directory")
	f(LoadEncoder, "vod: {watch: films, encoders: farm}", "", "")
}
