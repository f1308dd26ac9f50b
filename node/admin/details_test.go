package admin

import (
	"bytes"
	"errors"
	"image"
	"image/png"
	"testing"
	"testing/fstest"

	"weir/internal/protocol/api"
	"weir/internal/storage/blob"
	"weir/origin/film"
)

func TestTheFirstAndTheLastEpisodeKeepTheSeriesPoster(t *testing.T) {
	var poster bytes.Buffer
	library, err := film.New(film.Options{Store: blob.NewMemory(), Exclusive: true})
	if err = errors.Join(err, png.Encode(&poster, image.NewGray(image.Rect(0, 0, 8, 8)))); err != nil {
		t.Fatal(err)
	}
	folder := fstest.MapFS{
		"master.m3u8": {Data: []byte("#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1000\nv.m3u8\n")},
		"v.m3u8":      {Data: []byte("#EXTM3U\n#EXT-X-TARGETDURATION:6\n#EXT-X-KEY:METHOD=AES-128,URI=\"https://keys.example/1\"\n#EXTINF:6,\n0.ts\n#EXT-X-ENDLIST\n")},
		"0.ts":        {Data: bytes.Repeat([]byte("encrypted bytes!"), 10)},
	}
	series := api.Series{Episodes: []api.Episode{{Film: "a"}, {Film: "b"}, {Film: "c"}, {Film: "d"}}}
	for _, e := range series.Episodes {
		if _, err := library.Add(t.Context(), e.Film, folder, nil); err != nil {
			t.Fatal(err)
		}
	}
	set := func(image []byte, want string) {
		t.Helper()
		err, got := detailsAPI{library: library}.setSeriesPoster(t.Context(), series, image), ""
		for _, i := range library.List() {
			if i.SeriesPoster {
				got += i.Name
			}
		}
		if err != nil || got != want {
			t.Errorf("the episodes %q have the poster, want %q: %v", got, want, err)
		}
	}
	set(poster.Bytes(), "ad")
	series.Episodes[0].Hidden = true
	set(poster.Bytes(), "bd")
	set(nil, "")
}
