package hlstext

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"weir/internal/encoder/subtitle"
	"weir/internal/synctest"
	"weir/internal/web"
)

// A server has files, and notes which are asked for.
type server struct {
	files map[string]string
	asked []string
}

func (s *server) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	s.asked = append(s.asked, req.Path)
	if text, ok := s.files[req.Path]; ok {
		return web.NewResponse(http.StatusOK, web.String(text)), nil
	}
	return web.NewResponse(http.StatusNotFound, nil), nil
}

func source(s *server) *Source {
	return &Source{Server: s, Address: &url.URL{Scheme: "http", Host: "a", Path: "/live/a.m3u8"}}
}

const media = `#EXT-X-MEDIA:TYPE=SUBTITLES,GROUP-ID="s",NAME="Deutsch",LANGUAGE="de",CHARACTERISTICS="public.accessibility.transcribes-spoken-dialog",URI="%s"` + "\n"

// A playlist cannot make weir send requests to other servers (SSRF).
func TestNoOtherServerIsAsked(t *testing.T) {
	for _, uri := range []string{"http://b/s.m3u8", "//b/s.m3u8", "https://a/s.m3u8", "http://a:81/s.m3u8", "file:///etc/passwd"} {
		s := &server{files: map[string]string{"/live/a.m3u8": "#EXTM3U\n" + fmt.Sprintf(media, uri) + "#EXT-X-STREAM-INF:BANDWIDTH=1,SUBTITLES=\"s\"\nv.m3u8\n"}}
		if list, err := source(s).Renditions(t.Context()); err == nil || len(list) > 0 || len(s.asked) != 1 {
			t.Errorf("%s: %v, %v, asked for %q", uri, list, err, s.asked)
		}
	}
}

// A film's subtitles are read as it is played, a live source's when there are new ones; and a source that fails is
// given up after a while.
func TestSubtitlesAreReadWhenTheyAreDue(t *testing.T) {
	f := func(list string, during time.Duration, segments, playlists int, fails bool) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			s := &server{files: map[string]string{"/live/a.m3u8": "#EXTM3U\n" + fmt.Sprintf(media, "s/a.m3u8") + "#EXT-X-STREAM-INF:BANDWIDTH=1,SUBTITLES=\"s\"\nv.m3u8\n", "/live/s/a.m3u8": list}}
			for i := range 100 {
				s.files[fmt.Sprintf("/live/s/%d.vtt", i)] = fmt.Sprintf("WEBVTT\n\n00:%02d:%02d.000 --> 00:59:00.000\n%d\n", i/10, i%10*6, i)
			}
			x := source(s)
			found, err := x.Renditions(t.Context())
			if err != nil || len(found) != 1 || found[0].Name != "Deutsch" || !found[0].Impaired {
				t.Fatal(found, err)
			}
			ctx, stop := context.WithTimeout(t.Context(), during)
			defer stop()
			s.asked = nil
			cues := 0
			err = x.Read(ctx, &found[0], func(subtitle.Cue) { cues++ })
			lists := strings.Count(strings.Join(s.asked, " "), "a.m3u8")
			if (err != nil) != fails || cues != segments || lists != playlists {
				t.Errorf("%d cues and %d playlists after %v, want %d and %d; %v", cues, lists, during, segments, playlists, err)
			}
		})
	}
	film := "#EXTM3U\n#EXT-X-TARGETDURATION:6\n"
	for i := range 100 {
		film += fmt.Sprintf("#EXTINF:6,\n%d.vtt\n", i)
	}
	f(film+"#EXT-X-ENDLIST\n", 31*time.Second, 9, 1, false) // 20 s ahead
	f("#EXTM3U\n#EXT-X-TARGETDURATION:6\n#EXT-X-MEDIA-SEQUENCE:7\n#EXTINF:6,\n7.vtt\n#EXTINF:6,\n8.vtt\n", 31*time.Second, 2, 11, false)
	f("#EXTM3U\n#EXT-X-TARGETDURATION:6\n#EXTINF:6,\nnone.vtt\n", time.Hour, 0, 5, true)
	f("#EXTM3U\n#EXT-X-TARGETDURATION:6\n#EXTINF:6,\nhttp://b/0.vtt\n", time.Hour, 0, 5, true)
}

// segments returns a media playlist of n segments of 6 s. The server gets each, with its number as its one cue.
func (s *server) segments(first, n int) string {
	list := fmt.Sprintf("#EXTM3U\n#EXT-X-TARGETDURATION:6\n#EXT-X-MEDIA-SEQUENCE:%d\n", first)
	for i := first; i < first+n; i++ {
		list += fmt.Sprintf("#EXTINF:6,\n%d.vtt\n", i)
		s.files[fmt.Sprintf("/live/%d.vtt", i)] = fmt.Sprintf("WEBVTT\n\n00:00.000 --> 00:01.000\n%d\n", i)
	}
	return list
}

// read serves a media playlist, and reads its cues for a while.
func (s *server) read(t *testing.T, list string, during time.Duration, add func(subtitle.Cue)) {
	t.Helper()
	s.files["/live/a.m3u8"] = list
	ctx, stop := context.WithTimeout(t.Context(), during)
	defer stop()
	x := source(s)
	if err := x.Read(ctx, &Rendition{address: x.Address}, add); err != nil {
		t.Error(err)
	}
}

// FFmpeg starts at the live edge. Subtitles from the start of a long window would never catch up with the video.
func TestLiveSubtitlesFollowTheLiveEdge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{files: map[string]string{}}
		var got []string
		s.read(t, s.segments(0, 600), 4*time.Second, func(c subtitle.Cue) {
			if got = append(got, c.Text); c.Text == "599" {
				s.files["/live/a.m3u8"] = s.segments(0, 2) // the packager restarts
			}
		})
		if want := "595 596 597 598 599 0 1"; strings.Join(got, " ") != want {
			t.Errorf("%v, want %s", got, want)
		}
	})
}

// Viewers lose the cues of a missing segment, and no others.
func TestMissingSegmentsAreSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{files: map[string]string{}}
		list := s.segments(0, 100) + "#EXT-X-ENDLIST\n"
		for i := 5; i < 100; i += 10 {
			delete(s.files, fmt.Sprintf("/live/%d.vtt", i))
		}
		cues := 0
		if s.read(t, list, time.Hour, func(subtitle.Cue) { cues++ }); cues != 90 {
			t.Errorf("%d cues, want 90", cues)
		}
	})
}

// Many films have all their subtitles in one segment, with more cues than a track keeps.
func TestCuesOfOneLongSegmentArePaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		text := "WEBVTT\n"
		for i := range 1500 {
			text += fmt.Sprintf("\n%02d:%02d.000 --> %02[1]d:%02[2]d.900\ncue\n", i/60, i%60)
		}
		s := &server{files: map[string]string{"/live/all.vtt": text}}
		began, cues := time.Now(), 0
		s.read(t, "#EXTM3U\n#EXT-X-TARGETDURATION:1500\n#EXTINF:1500,\nall.vtt\n#EXT-X-ENDLIST\n", time.Hour, func(c subtitle.Cue) {
			if ahead := c.Start - time.Since(began); ahead >= 0 && ahead <= readAhead {
				cues++
			}
		})
		if cues != 1500 {
			t.Errorf("%d of 1500 cues arrived when they were due", cues)
		}
	})
}
