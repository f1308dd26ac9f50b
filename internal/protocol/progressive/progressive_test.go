package progressive

import (
	"context"
	"errors"
	"net/http"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/transport/web"
)

// A held body counts among those that are open, and may break off at its end.
type held struct {
	web.Body
	open   *atomic.Int32
	broken bool
}

func (h held) Close() { h.open.Add(-1) }

func (h held) View(off int64) ([]byte, web.State) {
	p, state := h.Body.View(off)
	if h.broken {
		state = web.Aborted
	}
	return p, state
}

// A script has the responses for chunks 1, 2 and so on. Each request takes the next one, and the last stays. A response is a
// status, or the text of a chunk: its key frame is at "K", "!" breaks it off, and its format follows a space.
type script struct {
	chunks   [][]string
	open     atomic.Int32
	requests atomic.Int32
}

func (s *script) fetch(ctx context.Context, p string) (*web.Response, error) {
	s.requests.Add(1)
	n, _, _ := ParseChunk(path.Base(p))
	if int(n) > len(s.chunks) {
		<-ctx.Done()
		return nil, context.Cause(ctx)
	}
	text := s.chunks[n-1][0]
	if len(s.chunks[n-1]) > 1 {
		s.chunks[n-1] = s.chunks[n-1][1:]
	}
	next := ChunkName(n+1, int64(n+1))
	if text == "lost" {
		return web.NewResponse(http.StatusNotFound, nil, NextField, next), nil
	} else if status := map[string]int{"404": 404, "410": 410, "422": 422, "503": 503}[text]; status > 0 {
		return web.Text(status, text), nil
	}
	s.open.Add(1)
	text, format, _ := strings.Cut(text, " ")
	sent, _, broken := strings.Cut(text, "!")
	resp := web.NewResponse(http.StatusOK, held{web.String(sent), &s.open, broken}, NextField, next, FormatField, format, "ETag", strings.ReplaceAll(text, "!", ""))
	if key := strings.Index(text, "K"); key >= 0 {
		resp.Header.Set(KeyField, string(rune('0'+key)))
	}
	return resp, nil
}

func (s *script) follow(t *testing.T, life context.Context, end int64) *web.Response {
	t.Helper()
	resp, err := Open(t.Context(), life, s.fetch, Variant{Path: "/live/news/hd/" + ChunkName(1, 1), End: end, Live: end == 0})
	if err != nil {
		t.Fatal(err)
	}
	return resp
}

func TestAFollowerJoinsChunks(t *testing.T) {
	for name, c := range map[string]struct {
		chunks  [][]string
		end     int64
		want    string
		aborted bool
		takes   time.Duration
	}{
		"from a key frame on":              {chunks: [][]string{{"ab"}, {"cKd"}, {"eKf"}, {"410"}}, want: "KdeKf"},
		"to the end of a span":             {chunks: [][]string{{"Ka"}, {"b"}, {"c"}}, end: 3, want: "Kab"},
		"past a lost one":                  {chunks: [][]string{{"lost"}, {"Ka"}, {"lost"}, {"c"}, {"410"}}, want: "Kac"},
		"through an outage":                {chunks: [][]string{{"Ka"}, {"503", "404", "b"}, {"410"}}, want: "Kab", takes: 2 * retryEvery},
		"at the byte where one broke off":  {chunks: [][]string{{"aKb!cd", "aKbcd"}, {"e!f", "ef"}, {"410"}}, want: "Kbcdef", takes: 2 * retryEvery},
		"after a filler if it has changed": {chunks: [][]string{{"Ka!b", "Kxy"}, {"c"}, {"410"}}, want: "Ka" + strings.Repeat("\xff", packetSize-2) + "c", takes: retryEvery},
		"unless the codec changes":         {chunks: [][]string{{"Ka"}, {"422"}}, want: "Ka", aborted: true},
		"unless the outage lasts":          {chunks: [][]string{{"Ka"}, {"503"}}, want: "Ka", aborted: true, takes: giveUp + retryEvery},
		"until a track changes":            {chunks: [][]string{{"Ka hevc,aac"}, {"b hevc,aac"}, {"Kc h264,aac"}}, want: "Kab"},
		"or is added":                      {chunks: [][]string{{"Ka h264"}, {"Kb h264,aac"}}, want: "Ka"},
		"or returns in stereo":             {chunks: [][]string{{"Ka aac"}, {"b aac/48000/1"}, {"c aac"}, {"d"}, {"e aac/48000/2"}}, want: "Kabcd"},
		"but not in catch-up":              {chunks: [][]string{{"Ka hevc"}, {"Kb h264"}}, end: 3, want: "KaKb"},
		"or passes the refusal on":         {chunks: [][]string{{"422"}}, want: "422"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, began := &script{chunks: c.chunks}, time.Now()
				resp := s.follow(t, t.Context(), c.end)
				got, err := web.ReadAll(t.Context(), resp.Body, 1000)
				resp.Close()
				if string(got) != c.want || errors.Is(err, web.ErrAborted) != c.aborted || time.Since(began) != c.takes || s.open.Load() != 0 {
					t.Errorf("%q, %v after %v, with %d chunks open", got, err, time.Since(began), s.open.Load())
				}
			})
		})
	}
}

// However far a viewer is behind, they cost one chunk.
func TestASlowViewerHoldsOneChunk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &script{chunks: [][]string{{"Ka"}, {"bc"}, {"de"}, {"fg"}}}
		resp := s.follow(t, t.Context(), 0)
		defer resp.Close()
		if p, _, err := web.Await(t.Context(), resp.Body, 2); string(p) != "bc" || err != nil {
			t.Fatalf("%q, %v", p, err)
		}
		time.Sleep(time.Hour)
		if s.open.Load() != 1 || s.requests.Load() != 2 {
			t.Errorf("%d chunks are held after %d requests", s.open.Load(), s.requests.Load())
		}
	})
}

// A stop ends a stream between two chunks, also while it waits.
func TestAStopEndsStreamsCleanly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Group
		resp := (&script{chunks: [][]string{{"Ka"}, {"b"}}}).follow(t, g.Life(), 0)
		defer resp.Close()
		time.AfterFunc(time.Second, g.End)
		if got, err := web.ReadAll(t.Context(), resp.Body, 100); string(got) != "Kab" || err != nil {
			t.Errorf("%q, %v", got, err)
		}
		if g.Life().Err() == nil {
			t.Error("a stream that starts while the node stops would go on")
		}
	})
}

// An origin cannot lead a viewer to another title than the one that they were admitted to.
func FuzzOffer(f *testing.F) {
	for _, p := range []string{"/vod/sintel/hd/weir-whole.mp4", "/vod/other/hd/weir-whole.mp4", "/vod/sintel/../other/weir-1-1.ts", "/vod/sintel2/weir-1-1.ts"} {
		f.Add([]byte(`[{"path":"` + p + `"}]`))
		f.Add([]byte(`[{"path":"/vod/sintel/hd/weir-1-1.ts","whole":"` + p + `"}]`))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		list, _ := parseOffer(text, "/vod/sintel/hd/")
		for _, v := range list {
			if !strings.HasPrefix(path.Clean(v.Path), "/vod/sintel/") || v.Whole != "" && !strings.HasPrefix(path.Clean(v.Whole), "/vod/sintel/") {
				t.Errorf("it accepts %+v", v)
			}
		}
	})
}
