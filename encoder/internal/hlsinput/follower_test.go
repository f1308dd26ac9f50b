package hlsinput

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// These tests read the audio of a muxed list: its frames say their length, so none waits for the next segment.

// Viewers get programme, advertisement and programme, each second once, and the source gets no more requests than from a
// player.
func TestALiveSourceIsFollowedThroughAnAdvertisement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, to := muxed(), &sink{}
		l := o.lists["v"]
		l.last, l.tags = 40, map[int]string{15: "#EXT-X-DISCONTINUITY\n", 19: "#EXT-X-DISCONTINUITY\n"}
		l.clock = func(n int) int { return map[bool]int{true: 2 * (n - 15), false: 1000 + 2*n}[n >= 15 && n < 19] }
		l.pid = func(n int) int { return map[bool]int{true: 0x101, false: 0x100}[n >= 15 && n < 19] }
		s := o.source("/v/list")
		same(t, "end", to.read(t, s, time.Hour), io.EOF)
		same(t, "video", to.spans("video"), "14-80")
		same(t, "audio", to.spans(""), "14-80")
		same(t, "lists of streams", len(to.streams), 3)
		same(t, "playlists", o.count("list"), 31)
		same(t, "requests", o.count(""), 31+33)
		same(t, "continuity errors", s.Health.Report().ContinuityErrors, 0)
		same(t, "packets were counted", s.Health.Report().Packets > 0, true)

		same(t, "while it stays ended", to.read(t, s, time.Hour), ErrEnded)
		l.last, to = 0, &sink{}
		time.Sleep(time.Minute)
		same(t, "when it is live again", to.read(t, s, 0), nil)
		same(t, "audio then", to.spans(""), "134-140")
	})
}

// One-time URLs are requested once, and relative URIs count from where the redirect leads.
func TestTheFirstResponseIsUsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, to := muxed(), &sink{}
		o.lists["v"].last = 15
		o.fault = func(r *http.Request) *http.Response {
			if r.URL.Path == "/play.php" {
				return redirect("http://b/v/list?session=1")
			}
			return nil
		}
		s := o.source("/play.php?id=7")
		same(t, "end", s.Read(t.Context(), must(s.Client.Do(must(http.NewRequest(http.MethodGet, s.Address.String(), nil)))), to), nil)
		same(t, "video", to.spans("video"), "14-30")
		same(t, "requests to the first server", o.count("//a/"), 1)
		same(t, "playlists", o.count("//b/v/list?session=1"), 6)
	})
}

// Viewers lose only what the source never delivers, and see nothing twice.
func TestFaultsOfASourceCostNoMoreThanTheirSegments(t *testing.T) {
	type fault func(o *origin, r *http.Request) *http.Response
	segment := func(times int, f fault) fault {
		return func(o *origin, r *http.Request) *http.Response {
			if r.URL.Path == "/v/12" && o.count("/v/12") <= times {
				return f(o, r)
			}
			return nil
		}
	}
	lists := func(from, to time.Duration, f fault) fault {
		return func(o *origin, r *http.Request) *http.Response {
			if r.URL.Path == "/v/list" && o.passed() >= from*time.Second && o.passed() < to*time.Second {
				return f(o, r)
			}
			return nil
		}
	}
	always := func(status int, body string) fault {
		return func(*origin, *http.Request) *http.Response { return reply(status, body) }
	}
	older := func(by time.Duration) fault {
		return func(o *origin, _ *http.Request) *http.Response {
			return reply(http.StatusOK, o.lists["v"].text(o.passed()-by*time.Second))
		}
	}
	unfinished := func(o *origin, _ *http.Request) *http.Response {
		return reply(http.StatusOK, o.lists["v"].text(o.passed())+"#EXTINF:2,\n")
	}
	hang := func(_ *origin, r *http.Request) *http.Response { <-r.Context().Done(); return nil }
	for name, c := range map[string]struct {
		fault
		want     string
		warnings int
	}{
		"late segment":    {segment(2, always(http.StatusNotFound, "")), "14-80", 0},
		"missing segment": {segment(99, always(http.StatusNotFound, "")), "14-24 26-80", 1},
		"error page":      {segment(1, always(http.StatusOK, "<html>busy</html>")), "14-80", 0},
		"a bug panics":    {segment(99, func(*origin, *http.Request) *http.Response { panic("bug") }), "14-24 26-80", 1},
		"segment hangs":   {segment(1, hang), "14-80", 0},
		"cut segment": {segment(2, func(o *origin, _ *http.Request) *http.Response {
			r := o.serve("/v/12")
			r.Body = io.NopCloser(io.LimitReader(r.Body, 20*188))
			return r
		}), "14-80", 0},
		"disguised as an image": {segment(1, func(o *origin, _ *http.Request) *http.Response {
			return reply(http.StatusOK, "GIF89a"+strings.Repeat("G.", 300)+string(o.lists["v"].segment(12))+";")
		}), "14-80", 0},
		"playlist fails":      {lists(10, 15, always(http.StatusBadGateway, "")), "14-80", 0},
		"playlist hangs":      {lists(10, 11, hang), "14-80", 0},
		"playlist is empty":   {lists(10, 13, always(http.StatusOK, "")), "14-80", 0},
		"playlist is cut":     {lists(10, 11, always(http.StatusOK, "#EXTM3U\n#EXT-X-MEDIA-SEQUENCE:99\n#EXTINF:2,\n")), "14-80", 0},
		"unfinished entry":    {lists(0, 50, unfinished), "14-80", 0},
		"stale playlists":     {lists(10, 15, older(8)), "14-80", 0},
		"very stale playlist": {lists(40, 41, older(40)), "14-80", 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o, to := muxed(), &sink{}
				o.lists["v"].last = 40
				o.fault = func(r *http.Request) *http.Response { return c.fault(o, r) }
				s := o.source("/v/list")
				same(t, "end", to.read(t, s, time.Hour), io.EOF)
				same(t, "video", to.spans("video"), c.want)
				same(t, "audio", to.spans(""), c.want)
				same(t, "warnings", len(o.warnings), c.warnings)
				same(t, "losses of sync", s.Health.Report().SyncLosses, 0)
			})
		})
	}
}

func TestGapsAreNotRequested(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, to := muxed(), &sink{}
		o.lists["v"].tags = map[int]string{12: "#EXT-X-GAP\n"}
		same(t, "end", to.read(t, o.source("/v/list"), 10*time.Second), nil)
		same(t, "audio", to.spans(""), "14-24 26-30")
		same(t, "requests", o.count("/v/12"), 0)
	})
}

// A packager that restarts numbers its segments from 0 again.
func TestSequenceNumbersThatRestartAreFollowed(t *testing.T) {
	f := func(after time.Duration, want string) {
		synctest.Test(t, func(t *testing.T) {
			o, to := muxed(), &sink{}
			o.fault = func(*http.Request) *http.Response {
				if o.passed() > after {
					o.lists["v"].late = after + 18*time.Second
				}
				return nil
			}
			same(t, "end", to.read(t, o.source("/v/list"), after+21*time.Second), nil)
			same(t, "audio", to.spans(""), want)
		})
	}
	f(time.Minute, "14-80 0-22")
	f(2*time.Second, "14-22 4-22") // so young that it looks like a stale copy for a while
}

// After a failure viewers miss nothing if the source is back soon. Otherwise the channel does not stay behind.
func TestALaterReadContinues(t *testing.T) {
	f := func(pause time.Duration, want string) {
		synctest.Test(t, func(t *testing.T) {
			o, to := muxed(), &sink{}
			s := o.source("/v/list")
			same(t, "first end", to.read(t, s, 10*time.Second), nil)
			time.Sleep(pause)
			same(t, "second end", to.read(t, s, 0), nil)
			same(t, "audio", to.spans(""), want)
		})
	}
	f(0, "14-30")
	f(12*time.Second, "14-42")
	f(14*time.Second, "14-30 38-44")
	f(time.Minute, "14-30 84-90")
}

// The operator learns why a source fails, and no log has its tokens.
func TestASourceThatStaysBrokenEndsTheRead(t *testing.T) {
	f := func(name string, r func(*origin) *http.Response, want string, within time.Duration) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			o := muxed()
			o.fault = func(req *http.Request) *http.Response {
				if o.passed() > 0 && strings.Contains(req.URL.Path, name) {
					return r(o)
				}
				return nil
			}
			err := (&sink{}).read(t, o.source("/secret/v/list?secret"), within)
			if text := fmt.Sprint(err, o.warnings); !strings.Contains(text, want) || err == nil || strings.Contains(text, "secret") || errors.Is(err, ErrUnsupported) {
				t.Errorf("%s, want %s", text, want)
			}
		})
	}
	text := func(s string) func(*origin) *http.Response {
		return func(*origin) *http.Response {
			return reply(http.StatusOK, "#EXTM3U\n#EXT-X-MEDIA-SEQUENCE:10\n"+s)
		}
	}
	f("list", func(*origin) *http.Response { return reply(http.StatusForbidden, "") }, "the playlist of the variant: a responded with 403 Forbidden", 15*time.Second)
	f("v/1", func(*origin) *http.Response { return reply(http.StatusNotFound, "") }, "of the variant: a responded with 404", 15*time.Second)
	f("list", func(o *origin) *http.Response { return reply(http.StatusOK, o.lists["v"].text(0)) }, "no new segment for 21s", 25*time.Second)
	f("list", func(*origin) *http.Response { return redirect("http://a/secret%zz") }, "Location", 15*time.Second)
	f("list", text("#EXT-X-MAP:URI=secret\n#EXTINF:2,\n1\n"), "playlist line", 15*time.Second)
	f("list", text("#EXTINF:2,\nfile:///secret\n"), "neither http nor https", 15*time.Second)
	f("list", text("#EXT-X-KEY:METHOD=AES-128,URI=\"file:///secret\"\n#EXTINF:2,\n1\n"), "its key: its URI is neither", 15*time.Second)
	f("list", text("#EXT-X-KEY:METHOD=SAMPLE-AES,URI=\"k\"\n#EXTINF:2,\n1\n"), "encrypted by SAMPLE-AES", 15*time.Second)
	f("list", text(strings.Repeat("#", maxPlaylist)), "more than 16777216 bytes", 15*time.Second)
}

// Each request for the multivariant playlist gives a token that lasts for 15 s.
func TestTokensThatExpireAreRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, to := separate(), &sink{}
		o.lists["v"].last, o.lists["en"].last = 40, 40
		o.fault = func(r *http.Request) *http.Response {
			var issued int
			if _, err := fmt.Sscanf(r.URL.Path, "/%d/", &issued); err != nil {
				now := o.passed() / time.Second
				return reply(http.StatusOK, fmt.Sprintf("#EXTM3U\n#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"a\",NAME=\"e\",LANGUAGE=\"en\",URI=\"%d/en/list\"\n"+
					"#EXT-X-STREAM-INF:BANDWIDTH=1,AUDIO=\"a\"\nlow\n#EXT-X-STREAM-INF:BANDWIDTH=%d,AUDIO=\"a\"\n%[1]d/v/list\n", now, 1000+now))
			} else if o.passed() > time.Duration(issued+15)*time.Second {
				return reply(http.StatusForbidden, "")
			}
			return nil
		}
		same(t, "end", to.read(t, o.source("/index"), time.Hour), io.EOF)
		same(t, "video", to.spans("video"), "14-80")
		same(t, "audio", to.spans("en"), "13.1-80")
		same(t, "requests for the index", o.count("index"), 4)
	})
}

func TestTheBestVariantThatPlaysIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, to := muxed(), &sink{}
		o.files["/empty/list"] = "#EXTM3U\n#EXTINF:2,\n1\n#EXTINF:2,\n2\n"
		o.files["/index"] = `#EXTM3U
#EXT-X-STREAM-INF:BANDWIDTH=999,CODECS="mp4a.40.2"
radio/list
#EXT-X-STREAM-INF:BANDWIDTH=1,RESOLUTION=1280x720
low/list
#EXT-X-STREAM-INF:BANDWIDTH=2,RESOLUTION=1280x720
v/list
#EXT-X-STREAM-INF:BANDWIDTH=1,RESOLUTION=1920x1080
empty/list
#EXT-X-STREAM-INF:BANDWIDTH=1,RESOLUTION=3840x2160
missing/list
`
		same(t, "end", to.read(t, o.source("/index"), 5*time.Second), nil)
		same(t, "audio", to.spans(""), "16-24")
		same(t, "requests for better ones", fmt.Sprint(o.count("missing/list"), o.count("empty/1")), "1 3")
		same(t, "requests for worse ones", o.count("low")+o.count("radio"), 0)
	})
}

// FFmpeg and players read these, so operators have such sources.
func TestSloppyPlaylistsPlay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, to := muxed(), &sink{}
		o.files["/index"] = "\ufeff\r\n #EXTM3U x=\"1\"\r\n#EXT-X-STREAM-INF:BANDWIDTH=0\r\nv/list\r\n#EXT-X-STREAM-INF:PROGRAM-ID=1, RESOLUTION=1x1\r\n#comment\r\nv/list\r\n"
		o.files["/v/list"] = "#EXTM3U\n#EXTM3U\n#EXT-X-TARGETDURATION:2.5\n#EXT-X-TARGETDURATION:3\n#EXT-X-PLAYLIST-TYPE:VOD\n#EXT-X-PROGRAM-DATE-TIME:today\n" +
			"#EXTINF:2.0 tvg-id=\"x\",Caf\xe9\t\n0\n#EXT-X-PART:URI=\"p\"\n#EXT-X-DISCONTINUITY\n#EXTINF:-1\n/v/1\n" + strings.Repeat("#EXT-X-GAP\n#EXTINF:2,\n9\n", 30000) + "#EXTINF: 2\n//b/v/2\n#EXT-X-ENDLIST"
		same(t, "detected", Detect([]byte(o.files["/index"])), true)
		same(t, "detected behind comments", Detect([]byte("#EXTM3U\n"+strings.Repeat("# licence\n", 102))), true)
		same(t, "a page is detected", Detect([]byte("<html>#EXTM3U\n#EXT-X-VERSION:3")), false)
		same(t, "a list of channels is detected", Detect([]byte("#EXTM3U\n#EXTINF:-1,One\nhttp://a/1\n")), false)
		same(t, "end", to.read(t, o.source("/index"), time.Hour), io.EOF)
		same(t, "video", to.spans("video"), "0-6")
	})
}

func TestAURIWithAStrayPercentIsLeftToFFmpeg(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := &origin{files: map[string]string{"/list": "#EXTM3U\n#EXTINF:2,\n100%/1\n"}}
		same(t, "unsupported", errors.Is((&sink{}).read(t, o.source("/list"), time.Minute), ErrUnsupported), true)
	})
}

func encrypt(p []byte, key string, iv byte) string {
	padding := aes.BlockSize - len(p)%aes.BlockSize
	p = append(p, bytes.Repeat([]byte{byte(padding)}, padding)...)
	cipher.NewCBCEncrypter(must(aes.NewCipher([]byte(key))), append(make([]byte, 15), iv)).CryptBlocks(p, p)
	return string(p)
}

func TestEncryptedRangesOfOneFileAreRead(t *testing.T) {
	for _, ranges := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			o, to := muxed(), &sink{}
			l, one, two := o.lists["v"], "0123456789abcdef", "fedcba9876543210"
			parts := []string{encrypt(l.segment(0), one, 7), encrypt(l.segment(1), one, 8), encrypt(l.segment(2), two, 0x42), string(l.segment(3))}
			o.files = map[string]string{"/one": one, "/two": two + "\n", "/all": strings.Join(parts, ""), "/list": fmt.Sprintf(`#EXTM3U
#EXT-X-MEDIA-SEQUENCE:7
#EXT-X-KEY:METHOD=SAMPLE-AES,URI="skd://x",KEYFORMAT="other"
#EXT-X-KEY:METHOD=AES-128,URI="one"
#EXTINF:2,
#EXT-X-BYTERANGE:%d@0
all
#EXTINF:2,
#EXT-X-BYTERANGE:%d
all
#EXT-X-KEY:METHOD=AES-128,URI="two",IV=0x42
#EXTINF:2,
#EXT-X-BYTERANGE:%d
all
#EXT-X-KEY:METHOD=NONE
#EXTINF:2,
#EXT-X-BYTERANGE:%d
all
#EXT-X-ENDLIST`, len(parts[0]), len(parts[1]), len(parts[2]), len(parts[3]))}
			o.fault = func(r *http.Request) *http.Response {
				var from, to int
				if _, err := fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-%d", &from, &to); err != nil || !ranges {
					return nil
				}
				return reply(http.StatusPartialContent, o.files["/all"][from:to+1])
			}
			same(t, "end", to.read(t, o.source("/list"), time.Hour), io.EOF)
			same(t, "video", to.spans("video"), "0-8")
			same(t, "requests", fmt.Sprint(o.count("one"), o.count("two"), o.count("all")), "1 1 4")
		})
	}
}

// A movie whose server fails goes on where it was.
func TestVODIsContinued(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, to := separate(), &sink{}
		for _, l := range o.lists {
			l.vod, l.last = true, 100
		}
		s := o.source("/index")
		ctx, stop := context.WithCancel(t.Context())
		o.fault = func(r *http.Request) *http.Response {
			if r.URL.Path == "/v/50" && ctx.Err() == nil {
				time.Sleep(time.Second)
				stop()
			}
			return nil
		}
		same(t, "first end", s.Read(ctx, nil, to), context.Canceled)
		same(t, "second end", to.read(t, s, time.Hour), io.EOF)
		same(t, "video", to.spans("video"), "0-99.9 100-200") // the frame that had not ended is lost
		same(t, "audio", to.spans("en"), "0-200")
	})
}

// No playlist, MPD or segment makes the reader panic, spin or hang.
func FuzzRead(f *testing.F) {
	o := separate()
	f.Add(o.files["/index"], o.lists["v"].text(0), o.lists["v"].segment(1))
	f.Add("#EXTM3U\n#EXT-X-KEY:METHOD=AES-128,URI=\"k\",IV=0x1\n#EXTINF:2,\n#EXT-X-BYTERANGE:32@16\n1\n", "", make([]byte, 64))
	f.Add("#EXTM3U\n#EXTINF:2,\n1\n#EXT-X-ENDLIST", "", packed(0, 5))
	f.Add("#EXTM3U\n#EXT-X-MAP:URI=\"i\"\n#EXTINF:2,\n1\n#EXT-X-ENDLIST", "", testdata("h264-aac.mp4"))
	f.Add("#EXTM3U\n#EXTINF:2,\n1\n#EXT-X-ENDLIST", "", testdata("hevc.mp4"))
	f.Add(dynamic("", period("", byNumber+` duration="20"`, "")+period(`start="PT9S"`, byTime, `<S d="20" r="-1"/>`)), "", packed(0, 5))
	f.Add(`<MPD><Period><AdaptationSet contentType="audio"><Representation><SegmentList duration="2"><SegmentURL mediaRange="0-9"/></SegmentList></Representation></AdaptationSet></Period></MPD>`, "", packed(0, 5))
	f.Fuzz(func(t *testing.T, index, list string, segment []byte) {
		synctest.Test(t, func(t *testing.T) {
			o := &origin{fault: func(r *http.Request) *http.Response {
				switch {
				case r.URL.Path == "/index":
					return reply(http.StatusOK, index)
				case strings.HasSuffix(r.URL.Path, "list"):
					return reply(http.StatusOK, list)
				}
				return reply(http.StatusOK, string(segment))
			}}
			_ = (&sink{}).read(t, o.source("/index"), 30*time.Second)
		})
	})
}
