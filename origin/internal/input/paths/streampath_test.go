package paths

import "testing"

// Where no playlist names a rendition, its publishing point does.
func TestAStreamIsNamedByItsPath(t *testing.T) {
	f := func(path, name string) {
		t.Helper()
		if got, ok := StreamPlaylist(path); ok != (name != "") {
			t.Errorf("%s: %q, %v", path, got, ok)
		}
		if name != "" && (Rendition(path) != name || !IsStream(path) || !IsMedia(path)) {
			t.Errorf("%s is %s", path, Rendition(path))
		}
	}
	f("Streams(v.cmfv)", "v")
	f("Streams(video-1.2.m4s)", "video-1.2")
	f("Switching(a)/Streams(v.cmfv)", "v")
	f("live/Switching(a)/Streams(sound.cmfa)", "live~sound")
	f("live/Streams(sound.cmfa)", "live~sound")
	f("Streams(index.cmfv)", "main")
	f("Streams(.cmfv)", "")
	f("Streams()", "")
	f("Streams(v.cmfv", "")
	f("Streams(v.cmfv)/1.m4s", "")
	f("xStreams(v.cmfv)", "")
	if IsMedia("Streams(v.exe)") || IsMedia("v.cmfv)") {
		t.Error("what is no media is taken for it")
	}
}
