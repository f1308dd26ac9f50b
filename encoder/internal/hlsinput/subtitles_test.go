package hlsinput

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/encoder/internal/subtitle"
)

// subtitled returns an origin with subtitles at a URI. Each segment of /s/list has its number as its one cue.
func subtitled(uri string) *origin {
	o := muxed()
	o.files["/index"] = `#EXTM3U
#EXT-X-MEDIA:TYPE=SUBTITLES,GROUP-ID="s",NAME="Deutsch",LANGUAGE="de",CHARACTERISTICS="public.accessibility.transcribes-spoken-dialog",URI="` + uri + `"
#EXT-X-MEDIA:TYPE=SUBTITLES,GROUP-ID="s",NAME="Signs",FORCED=YES,URI="forced/list"
#EXT-X-STREAM-INF:BANDWIDTH=1,SUBTITLES="s"
v/list
`
	o.lists["s"] = &list{length: 6 * time.Second, body: func(n int) []byte {
		return fmt.Appendf(nil, "WEBVTT\n\n00:%02d:%02d.000 --> 00:59:00.000\n%d\n", n/10, n%10*6, n)
	}}
	return o
}

// readSubtitles reads only those of an origin for a while.
func (s *sink) readSubtitles(t *testing.T, o *origin, during time.Duration) {
	ctx, stop := context.WithTimeout(t.Context(), during)
	defer stop()
	same(t, "end", o.source("/index").ReadSubtitles(ctx, s), nil)
}

// The last cues are not lost at the end of a source, though they are published later than the video.
func TestSubtitlesAreReadBesideTheVideo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, to := subtitled("s/list"), &sink{}
		o.lists["v"].last, o.lists["s"].last = 24, 8
		same(t, "end", to.read(t, o.source("/index"), time.Hour), io.EOF)
		same(t, "subtitles", fmt.Sprint(to.texts), "[{Deutsch de true}]")
		same(t, "cues", strings.Join(to.cues, " "), "1 2 3 4 5 6 7")
		same(t, "playlists", o.count("s/list"), 6)
	})
}

// A playlist cannot make weir publish the text of another server, and subtitles that fail do not end the video.
func TestSubtitlesComeOnlyFromTheServerOfThePlaylist(t *testing.T) {
	for _, uri := range []string{"http://b/s/list", "//b/s/list", "https://a/s/list", "http://a:81/s/list", "file:///s/list", "elsewhere", "moved", "missing"} {
		synctest.Test(t, func(t *testing.T) {
			o, to := subtitled(uri), &sink{}
			o.files["/elsewhere"] = "#EXTM3U\n#EXTINF:6,\nhttp://b/s/1\n"
			o.fault = func(r *http.Request) *http.Response {
				if r.URL.Path == "/moved" {
					return redirect("http://c/s/list")
				}
				return nil
			}
			same(t, uri, to.read(t, o.source("/index"), 30*time.Second), nil)
			same(t, uri+": audio", to.spans(""), "14-50")
			same(t, uri+": cues", len(to.cues), 0)
			same(t, uri+": requests to other servers", o.count("")-o.count("http://a/")-o.count("http://c/s/list"), 0)
			same(t, uri+": warnings", len(o.warnings), 1)
		})
	}
}

// FFmpeg starts at the live edge. Subtitles from the start of a long window would never catch up with the video.
func TestLiveSubtitlesFollowTheLiveEdge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := subtitled("s/list")
		o.lists["s"].late = -3580 * time.Second
		to := &sink{onCue: func(c subtitle.Cue) {
			if c.Text == "599" {
				o.lists["s"].late = 15 * time.Second // the packager restarts
			}
		}}
		to.readSubtitles(t, o, 10*time.Second)
		same(t, "cues", strings.Join(to.cues, " "), "595 596 597 598 599 0 1")
	})
}

// A movie's subtitles are read as it is played. Viewers lose the cues of a missing segment, and no others.
func TestSubtitlesOfVODAreReadWhenTheyAreDue(t *testing.T) {
	f := func(during time.Duration, cues int) {
		synctest.Test(t, func(t *testing.T) {
			o, to := subtitled("s/list"), &sink{}
			o.lists["s"].vod, o.lists["s"].last = true, 100
			o.fault = func(r *http.Request) *http.Response {
				if strings.HasSuffix(r.URL.Path, "5") {
					return reply(http.StatusNotFound, "")
				}
				return nil
			}
			to.readSubtitles(t, o, during)
			same(t, "cues", len(to.cues), cues)
			same(t, "playlists", o.count("s/list"), 1)
		})
	}
	f(31*time.Second, 19)
	f(time.Hour, 90)
}

// Many movies have all their subtitles in one segment, with more cues than a track keeps.
func TestCuesOfOneLongSegmentArePaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, text := subtitled("all"), "WEBVTT\n"
		for i := range 1500 {
			text += fmt.Sprintf("\n%02d:%02d.000 --> %02[1]d:%02[2]d.900\ncue\n", i/60, i%60)
		}
		o.files["/all"], o.files["/all.vtt"] = "#EXTM3U\n#EXT-X-TARGETDURATION:1500\n#EXTINF:1500,\nall.vtt\n#EXT-X-ENDLIST\n", text
		due := 0
		(&sink{onCue: func(c subtitle.Cue) {
			if ahead := c.Start - o.passed(); ahead >= 0 && ahead <= readAhead {
				due++
			}
		}}).readSubtitles(t, o, time.Hour)
		same(t, "cues that arrived when they were due", due, 1500)
	})
}
