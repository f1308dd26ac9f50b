package hlsinput

import (
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/format/mpegts"
)

const separateIndex = `#EXTM3U
#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="a",NAME="English",LANGUAGE="en",URI="en/list"
#EXT-X-STREAM-INF:BANDWIDTH=1,AUDIO="a"
v/list
`

// separate returns an origin with video in /v/list and audio in /en/list, under the same PID.
func separate() *origin {
	return &origin{files: map[string]string{"/index": separateIndex}, lists: map[string]*list{"v": {video: true}, "en": {audio: true}}}
}

// skew returns by how many frames the audio came before or after its video at most, after the first second.
func (s *sink) skew() (most int) {
	video := -1
	for _, u := range s.units[min(len(s.units), 2*frames):] {
		if n, _ := strconv.Atoi(string(u.Data)); u.stream.Coding.IsVideo() {
			video = n
		} else if video >= 0 {
			most = max(most, n-video, video-n)
		}
	}
	return most
}

func TestRenditionsKeepLanguageOrderAndRole(t *testing.T) {
	f := func(renditions, want string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			o, to := separate(), &sink{}
			o.lists["v"].audio = true
			o.files["/index"] = "#EXTM3U\n" + strings.ReplaceAll(renditions, "*", `#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="a",NAME="n",`) +
				"\n#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID=\"other\",NAME=\"n\",URI=\"x/en/list\"\n#EXT-X-STREAM-INF:BANDWIDTH=1,AUDIO=\"a\"\nv/list\n"
			same(t, "end", to.read(t, o.source("/index"), 10*time.Second), nil)
			var got []string
			for _, list := range to.streams {
				for _, s := range list {
					got = append(got, fmt.Sprintf("%d/%s/%s", s.PID, s.Language, s.Role))
				}
			}
			same(t, "streams", strings.Join(got, " "), want)
		})
	}
	f(`*LANGUAGE="en",CHARACTERISTICS="public.easy-to-read,public.accessibility.describes-video",URI="1/en/list"
*LANGUAGE="../x",CHARACTERISTICS="public.accessibility.enhances-speech-intelligibility",URI="2/en/list"
*LANGUAGE="pt-BR",DEFAULT=YES,URI="3/en/list"`, "256// 2/pt-br/ 3/en/description 4//dialogue")
	f("*LANGUAGE=\"de\",URI=\"en/list\"\n*LANGUAGE=\"fr\",DEFAULT=YES", "256// 257/fr/ 3/de/")
	f(`*LANGUAGE="de",URI="missing/list"`, "256// 257//")
}

// Audio and video stay together wherever their timestamps go, whether or not the playlists say so.
func TestAudioIsMergedByTime(t *testing.T) {
	const wrap = 95443 // seconds
	steps := func(offsets ...int) func(int) int {
		return func(second int) int { return second + offsets[min(second/12, len(offsets)-1)] }
	}
	for name, c := range map[string]struct {
		clock        func(second int) int
		length, late time.Duration // of the audio
	}{
		"continuous":                {clock: steps(0)},
		"wrap":                      {clock: steps(wrap - 40)},
		"advertisements":            {clock: steps(5000, 5000, 5000, -36, -48, 5000)},
		"forward":                   {clock: steps(0, 0, 0, 10, 1000)},
		"a little back":             {clock: steps(100, 100, 100, 97)},
		"longer segments":           {clock: steps(5000, 5000, 5000, -36, 5000), length: 6 * time.Second},
		"shorter segments":          {clock: steps(5000, 5000, 5000, -36, 5000), length: time.Second},
		"published later":           {clock: steps(5000, 5000, 5000, -36, 5000), late: 3 * time.Second},
		"published earlier":         {clock: steps(5000, 5000, 5000, -36, 5000), late: -2 * time.Second},
		"joined after a jump":       {clock: steps(5000, 0), late: 3 * time.Second},
		"joined after a small jump": {clock: steps(20, 0), late: 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o, to := separate(), &sink{}
				o.lists["en"].length, o.lists["en"].late = c.length, c.late
				for _, l := range o.lists {
					l.last, l.clock = 84/l.seconds(), func(n int) int { return c.clock(n * l.seconds()) }
				}
				same(t, "end", to.read(t, o.source("/index"), time.Hour), io.EOF)
				same(t, "video", to.spans("video"), "14-84")
				if got := to.spans("en"); got != "13.1-84" && got != "14-84" {
					t.Errorf("audio: %s", got)
				}
				same(t, "skew", to.skew(), 1)
				same(t, "lists of streams", len(to.streams), 1)
			})
		})
	}
}

// The video never waits longer than its buffer lasts, and the audio returns in time with it.
func TestAudioThatFailsDoesNotStopTheVideo(t *testing.T) {
	f := func(prepare func(*origin), want string, warnings int, longest time.Duration) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			o, to := separate(), &sink{}
			o.lists["v"].last, o.lists["en"].last = 60, 60
			prepare(o)
			fault := o.fault
			o.fault = func(r *http.Request) *http.Response {
				if r.URL.Path == "/v/list" {
					time.Sleep(time.Millisecond) // the audio comes first
				}
				if fault == nil {
					return nil
				}
				return fault(r)
			}
			same(t, "end", to.read(t, o.source("/index"), time.Hour), io.EOF)
			same(t, "video", to.spans("video"), "14-120")
			same(t, "audio", to.spans("en"), want)
			same(t, "warnings", len(o.warnings), warnings)
			for _, u := range to.units {
				n, _ := strconv.Atoi(string(u.Data))
				if late := u.at.Sub(o.began) - time.Duration(n+1)*time.Second/frames + 18*time.Second; n > 200 && late.Truncate(time.Second/10) > longest {
					t.Fatalf("frame %d came %v after its segment", n, late)
				}
			}
		})
	}
	f(func(o *origin) {
		o.fault = func(r *http.Request) *http.Response {
			if strings.HasPrefix(r.URL.Path, "/en") && o.passed() > 9*time.Second && o.passed() < 50*time.Second {
				return reply(http.StatusBadGateway, "")
			}
			return nil
		}
	}, "13.1-28 66.9-120", 1, 4*time.Second)
	f(func(o *origin) {
		o.lists["en"].tags = map[int]string{}
		for n := 15; n < 40; n++ {
			o.lists["en"].tags[n] = "#EXT-X-GAP\n"
		}
	}, "13.1-30 80-120", 0, 2*time.Second)
	f(func(o *origin) { o.lists["en"].clock = func(n int) int { return 5000 + 2*n } }, "", 1, 2*time.Second)
}

// packed returns packed audio with n frames of AAC at 48 kHz.
func packed(timestamp uint64, n int) []byte {
	const owner = "com.apple.streaming.transportStreamTimestamp\x00"
	p := binary.BigEndian.AppendUint64([]byte("ID3\x04\x00\x00\x00\x00\x00\x3fPRIV\x00\x00\x00\x35\x00\x00"+owner), timestamp)
	return append(p, strings.Repeat("\xff\xf1\x4c\x80\x01\x3f\xfc..", n)...)
}

func TestPackedAudioHasTheTimeOfItsTag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, to := separate(), &sink{}
		const frame = 1920
		first := func(n int) int { return n * 2 * second / frame }
		o.lists["v"].last, o.lists["en"].last = 15, 15
		o.lists["en"].body = func(n int) []byte {
			p := packed(uint64(7+first(n)*frame), first(n+1)-first(n))
			if n == 12 {
				return p[73:] // without its tag
			}
			return p
		}
		same(t, "end", to.read(t, o.source("/index"), time.Hour), io.EOF)
		next := int64(7 + 610*frame) // a second before the video
		for _, u := range to.units {
			if u.stream.Coding == mpegts.ADTS {
				if u.PTS != next || len(u.Data) != 9 {
					t.Fatalf("%d bytes at %d, want 9 at %d", len(u.Data), u.PTS, next)
				}
				next += frame
			}
		}
		same(t, "end of the audio", next, int64(7+first(15)*frame))
	})
}

// The programme's last audio comes before the advertisement's streams, as it would in one transport stream.
func TestAudioEndsBeforeTheStreamsChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, to := separate(), &sink{}
		for _, l := range o.lists {
			l.last, l.pid = 20, func(n int) int { return 0x100 + n/15 }
			l.clock = func(n int) int { return 2*n + n/15*1000 }
		}
		video := *o.lists["v"]
		o.lists["v"].body = func(n int) []byte { // without its last frames, which the audio outlasts
			p := video.segment(n)
			return p[:len(p)-3*188]
		}
		same(t, "end", to.read(t, o.source("/index"), time.Hour), io.EOF)
		same(t, "audio", to.spans("en"), "13.1-40")
		same(t, "lists of streams", len(to.streams), 2)
		for _, u := range to.units {
			if n, _ := strconv.Atoi(string(u.Data)); u.lists != 1+n/300 {
				t.Fatalf("frame %d of PID %d came after %d lists of streams", n, u.PID, u.lists)
			}
		}
	})
}
