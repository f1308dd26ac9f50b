package originnode

import (
	"errors"
	"testing"
	"testing/fstest"

	"weir/internal/storage/blob"
	"weir/origin/film"
)

// The operator can remove a film that is in the store and not in this origin's list.
func TestAVideoIsRemovedThoughNotListed(t *testing.T) {
	store := blob.NewMemory()
	own, err1 := film.New(film.Options{Store: store})
	other, err2 := film.New(film.Options{Store: store})
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	if err := own.Refresh(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := other.Add(t.Context(), "film", fstest.MapFS{
		"index.m3u8": {Data: []byte("#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1000\nvideo.m3u8\n")},
		"video.m3u8": {Data: []byte("#EXTM3U\n#EXT-X-TARGETDURATION:4\n#EXT-X-KEY:METHOD=AES-128,URI=\"https://keys.example/1\"\n#EXTINF:4,\n0.ts\n#EXT-X-ENDLIST\n")},
		"0.ts":       {Data: []byte("sixteen bytes, and sixteen more.")},
	}, nil); err != nil {
		t.Fatal(err)
	}
	f := func(name string, isRecording, want bool) {
		t.Helper()
		if removed, err := removeVideo(t.Context(), own, name, "", isRecording); err != nil || removed != want {
			t.Errorf("%s: removed %v, %v; want %v", name, removed, err, want)
		}
	}
	f("film", true, false)
	f("film", false, true)
	f("film", false, false)
}
