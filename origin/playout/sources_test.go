package playout_test

import (
	"context"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/internal/media"
	"weir/internal/media/mediatest"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
	"weir/origin/playout"
)

func (s *station) source(path string) media.Source {
	s.Helper()
	handler := s.viewers
	if strings.HasPrefix(path, "/vod/") {
		handler = s.films.Viewers(nil)
	}
	src, file, err := handler.(media.Finder).Source(s.Context(), path)
	if src == nil || file != "" || err != nil {
		s.Fatalf("%s: %v, %q, %v", path, src, file, err)
	}
	return src
}

// conforms holds a source to the suite, and checks how many tracks and segments it has.
func (s *station) conforms(src, whole media.Source, tracks, segments int) {
	s.Helper()
	all := mediatest.Source(s.T, src, whole)
	for _, list := range all {
		segments -= len(list)
	}
	if len(all) != tracks || segments != 0 {
		s.Errorf("%d tracks, want %d; %d segments are missing", len(all), tracks, segments)
	}
}

// Every output can read a film, in its own directory and in that of its version.
func TestFilmsAreSources(t *testing.T) {
	underClock(t, func(s *station) {
		f := func(name, version string, tracks, segments int) {
			for _, dir := range []string{"/vod/" + name + "/", version} {
				s.conforms(s.source(dir), s.source(dir), tracks, segments)
			}
		}
		f("ladder", s.addLadder("ladder", 3), 3, 7)
		f("ranges", s.addRanges("ranges"), 1, 6)
		f("ts", s.addTS("ts"), 3, 6)

		first, _, _ := s.source("/vod/ladder/").Describe(s.Context())
		if again, _, _ := s.source("/vod/ladder/").Describe(s.Context()); again != first {
			t.Error("the playlist was parsed twice")
		}
	})
}

// Every output can read a scheduled channel, live and over a span.
func TestSchedulesAreSources(t *testing.T) {
	underClock(t, func(s *station) {
		s.addLadder("ladder", 4)
		s.addRanges("ranges")
		s.addTS("ts")
		s.addAsset("match")
		s.air(map[string]string{"tv": "ladder,ranges,match", "ts": "ts"})
		s.elapse(time.Minute)
		for channel, inSpan := range map[string]int{"tv": 15, "ts": 16} {
			whole := s.source("/live/" + channel + "/")
			s.conforms(whole, whole, 3, 3*14)
			past, err := whole.(media.Recorded).Past(strings.Trim(strings.TrimPrefix(span(channel, -50, -20), "/live/"+channel), "/@"))
			s.must(err)
			s.conforms(past, whole, 3, 3*inSpan)
		}
	})
}

// lacking is an origin whose sources have no media, and whose handler has them, as if from the other origin of a pair.
type lacking struct {
	web.Handler
	media.Finder
}

type withoutMedia struct{ media.Source }

func (l lacking) Source(ctx context.Context, path string) (media.Source, string, error) {
	src, file, err := l.Finder.Source(ctx, path)
	return withoutMedia{src}, file, err
}

func (withoutMedia) Open(_ context.Context, _, name string) (media.File, error) {
	return media.File{}, response.NoFile(name, response.Soon)
}

// A channel sends no request for what the origin has. It requests what that lacks.
func TestAScheduleRequestsOnlyWhatItsSourcesLack(t *testing.T) {
	underClock(t, func(s *station) {
		counted := func() string {
			s.out.Reset()
			s.counters(regexp.MustCompile("weir_films_responses|weir_origin_answers"))
			return s.out.String()
		}
		s.addLadder("ladder", 4)
		s.addAsset("match")
		s.air(map[string]string{"tv": "ladder,match"})
		s.play("/live/tv/index.m3u8", 1)
		segment := s.follow("/live/tv/160x90/index.m3u8")[1]
		_, want := s.request(http.MethodGet, segment)
		if got := counted(); got != "" {
			t.Errorf("programmes were requested: %s", got)
		}

		films := s.films.Viewers(s.origin.Viewers())
		other, err := playout.New(playout.Options{Source: lacking{films, films.(media.Finder)}, Find: s.find})
		s.must(err)
		go func() { _ = other.Run(s.Context()) }()
		s.playout, s.viewers = other, other.Viewers(films)
		s.air(map[string]string{"tv": "ladder,match"})
		if _, got := s.request(http.MethodGet, segment); got != want || counted() == "" {
			t.Errorf("%.80q, want %.80q; counted: %q", got, want, counted())
		}
	})
}
