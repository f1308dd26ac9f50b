package playout_test

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/internal/media"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/origin/internal/output/twins/twinstest"
	"weir/origin/playout"
)

// addMarked records a watermarked channel.
func (s *station) addMarked(name string) {
	put := func(file string, body []byte) {
		_, err := s.origin.Ingest().Serve(s.Context(), &web.Request{Method: http.MethodPut, Path: "/ingest/news/hi/" + file, Body: bytes.NewReader(body)})
		s.must(err)
	}
	src, err := bench.NewSource("hi")
	s.must(err)
	video, start := twinstest.New(s.T, src.Init(), src.MP4(0, 1), bench.Unit), time.Now()
	put("init.mp4", video.Init)
	list := "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-MAP:URI=\"init.mp4\"\n"
	for i := range 10 {
		var segment []byte
		for k := range 5 {
			segment = append(segment, video.Chunk(5*i+k, uint8(i))...)
		}
		s.elapse(2 * time.Second)
		put(fmt.Sprintf("s%d.m4s", i), segment)
		list += fmt.Sprintf("#EXTINF:2,\ns%d.m4s\n", i)
		put("index.m3u8", []byte(list))
	}
	if marked := s.origin.MarkedChannels(); !slices.Equal(marked, []string{"news"}) {
		s.Errorf("the marked channels are %q", marked)
	}
	_, err = s.origin.MakeAsset(s.Context(), origin.AssetRequest{Asset: name, Channel: "news", Start: start, End: start.Add(12 * time.Second)})
	s.must(err)
}

// A schedule has both variants of a marked recording, also where it has to request them from the other origin.
func TestAScheduleAirsBothVariants(t *testing.T) {
	underClock(t, func(s *station) {
		s.addMarked("match")
		s.air(map[string]string{"tv": "match"})
		s.elapse(10 * time.Second)
		list := s.follow("/live/tv/index.m3u8")[0]
		if resp, _ := s.request(http.MethodGet, list); resp.Get(watermark.ListingField) == "" {
			t.Errorf("%s does not say that it is marked", list)
		}
		segment := s.follow(list)[2]
		variants := func() [3]string {
			first, a := s.request(http.MethodGet, segment)
			second, b := s.request(http.MethodGet, watermark.SecondPath(segment))
			pattern := first.Get(watermark.Field)
			if pattern == "" || second.Get(watermark.Field) != pattern || a == b || len(a) != len(b) || strings.Contains(a+b, "twin") {
				t.Errorf("%s has the patterns %q and %q, and %d and %d bytes", segment, pattern, second.Get(watermark.Field), len(a), len(b))
			}
			return [3]string{pattern, a, b}
		}
		want := variants()

		films := s.films.Viewers(s.origin.Viewers())
		other, err := playout.New(playout.Options{Source: lacking{films, films.(media.Finder)}, Find: s.find})
		s.must(err)
		go func() { _ = other.Run(s.Context()) }()
		s.playout, s.viewers = other, other.Viewers(films)
		s.air(map[string]string{"tv": "match"})
		if variants() != want {
			t.Error("the variants differ where they are requested")
		}
	})
}
