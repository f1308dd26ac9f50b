package hlsinput

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/playlist"
)

// presented returns an origin with an MPD at /a.mpd, whose text depends on how many seconds of media exist. The segments
// last 2 s, and are named by their numbers from 0, or by t and their times. At first they have so many seconds.
func presented(age int, mpd func(start string, seconds int) string) *origin {
	o := &origin{lists: map[string]*list{"v": {video: true}, "de": {audio: true}, "en": {audio: true}}}
	o.fault = func(r *http.Request) *http.Response {
		seconds := age + int(o.passed()/time.Second)
		dir, name := path.Split(r.URL.Path)
		if name == "a.mpd" {
			return reply(http.StatusOK, mpd(o.began.Add(-time.Duration(age)*time.Second).UTC().Format(time.RFC3339), seconds))
		}
		digits, isTime := strings.CutPrefix(name, "t")
		n, err := strconv.Atoi(digits)
		if isTime {
			n /= 20
		}
		if err != nil || 2*n+2 > seconds {
			return reply(http.StatusNotFound, "")
		}
		return o.serve(dir + strconv.Itoa(n))
	}
	return o
}

const sets = `<AdaptationSet mimeType="video/mp2t"><Representation id="low" height="90"/><Representation id="v" height="720"/>
<Representation id="av1" height="1080" codecs="av01.0"/></AdaptationSet>
<AdaptationSet contentType="audio" lang="en" codecs="ec-3"><Representation id="dolby"/></AdaptationSet>
<AdaptationSet contentType="audio" lang="en" codecs="mp4a.40.2"><Representation id="thin" bandwidth="1"/><Representation id="en" bandwidth="2"/></AdaptationSet>
<AdaptationSet contentType="audio" lang="de" codecs="mp4a.40.2"><Role value="main"/><Representation id="de"/></AdaptationSet>`

func period(attributes, template, timeline string) string {
	if timeline != "" {
		timeline = "<SegmentTimeline>" + timeline + "</SegmentTimeline>"
	}
	return fmt.Sprintf(`<Period %s><SegmentTemplate timescale="10" %s>%s</SegmentTemplate>%s</Period>`, attributes, template, timeline, sets)
}

func dynamic(start, content string) string {
	return `<?xml version="1.0"?><!-- a-b --><MPD type="dynamic" minimumUpdatePeriod="PT2S" availabilityStartTime="` + start + `">` + content + `</MPD>`
}

const (
	byTime   = `media="$RepresentationID$/t$Time$"`
	byNumber = `media="$RepresentationID$/$Number%03d$"`
)

// window returns a timeline of the last segments.
func window(seconds, segments int) (first int, timeline string) {
	first = max(0, seconds/2-segments)
	return first, fmt.Sprintf(`<S t="%d" d="20" r="%d"/>`, 20*first, seconds/2-first-1)
}

func sliding(segments int) func(string, int) string {
	return func(start string, seconds int) string {
		_, timeline := window(seconds, segments)
		return dynamic(start, period("", byTime, timeline))
	}
}

// Viewers get each second of live DASH once, in both languages, and the source gets no request in vain.
func TestLiveDASHIsFollowed(t *testing.T) {
	f := func(name string, age, from int, mpd func(start string, seconds int) string) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o, to := presented(age, mpd), &sink{}
				same(t, "end", to.read(t, o.source("/a.mpd"), 40*time.Second), nil)
				for _, track := range []string{"video", "de", "en"} {
					var first, last float64
					_, _ = fmt.Sscanf(to.spans(track), "%g-%g", &first, &last)
					if strings.Contains(to.spans(track), " ") || first > float64(from) || first < float64(from-1) || last < float64(age+35) {
						t.Errorf("%s: %s", track, to.spans(track))
					}
				}
				same(t, "first audio", to.streams[0][1].Language, "de")
				same(t, "warnings", fmt.Sprint(o.warnings), "[]")
				if o.count("a.mpd") > 42 || o.count("/v/") > 23 || o.count("") != o.count("a.mpd")+o.count("/v/")+o.count("/de/")+o.count("/en/") {
					t.Errorf("requests: %v", o.requests)
				}
			})
		})
	}
	f("times", 100, 94, sliding(36))
	f("a long window", 400, 394, sliding(150))
	f("a young window", 2, 0, sliding(5))
	f("numbers", 100, 94, func(start string, seconds int) string {
		first, timeline := window(seconds, 5)
		return dynamic(start, period("", fmt.Sprintf(`%s startNumber="%d"`, byNumber, first), timeline))
	})
	f("a wrong start", 100, 94, func(_ string, seconds int) string { return sliding(5)("2030-01-01T00:00:00Z", seconds) })
	f("an open run", 100, 92, func(start string, _ int) string {
		return dynamic(start, period("", byTime, `<S t="0" d="20" r="-1"/><S t="400" d="20" r="-1"/>`))
	})
	f("segments to come", 100, 94, func(start string, seconds int) string { return sliding(30)(start, seconds+20) })
	clocked := period("", byNumber+` duration="20" startNumber="0"`, "")
	f("the clock", 100, 92, func(start string, _ int) string { return dynamic(start, clocked) })
	f("another clock", 100, 92, func(_ string, seconds int) string {
		now := time.Unix(int64(seconds), 0).UTC().Format(time.RFC3339)
		return dynamic("1970-01-01T00:00:00Z", clocked+`<UTCTiming schemeIdUri="urn:mpeg:dash:utc:direct:2014" value="`+now+`"/>`)
	})
	f("periods", 100, 94, func(start string, seconds int) string {
		text := ""
		for at := (seconds - 20) / 10 * 10; at <= seconds; at += 10 {
			timeline := " " // a period is announced before its first segment
			if at+2 <= seconds {
				timeline = fmt.Sprintf(`<S t="%d" d="20" r="%d"/>`, 10*at, min(5, (seconds-at)/2)-1)
			}
			text += period(fmt.Sprintf(`start="PT%dS"`, at), fmt.Sprintf(`%s presentationTimeOffset="%d"`, byTime, 10*at), timeline)
		}
		return dynamic(start, text)
	})
	f("periods that share a segment", 100, 92, func(start string, _ int) string {
		return dynamic(start, period("", byTime, `<S t="0" d="20" r="-1"/>`)+
			period(`start="PT111S"`, byTime+` presentationTimeOffset="1110"`, `<S t="1100" d="20" r="-1"/>`))
	})
	f("a list", 100, 94, func(start string, seconds int) string {
		first, _ := window(seconds, 5)
		list := fmt.Sprintf(`<SegmentList duration="2" startNumber="%d">`, min(first+1, 50)) // FFmpeg's is as wrong
		for n := first; n < seconds/2; n++ {
			list += fmt.Sprintf(`<SegmentURL media="%d"/>`, n)
		}
		set := func(attributes, id string) string {
			return fmt.Sprintf(`<AdaptationSet %s><Representation id="%s"><BaseURL>%[2]s/</BaseURL>%s</SegmentList></Representation></AdaptationSet>`, attributes, id, list)
		}
		return dynamic(start, "<Period>"+set(`contentType="video"`, "v")+set(`contentType="audio" lang="de"`, "de")+set(`contentType="audio" lang="en"`, "en")+"</Period>")
	})
}

// A source whose clock is an hour behind plays, by its time server or else by its Date.
func TestTheSourcesClockSaysWhatIsLive(t *testing.T) {
	for _, timing := range []string{"", `<UTCTiming schemeIdUri="urn:mpeg:dash:utc:http-xsdate:2014" value="/time"/>`} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now().Add(-time.Hour - 100*time.Second).UTC().Format(time.RFC3339)
			o, to := presented(100, func(string, int) string {
				return dynamic(start, period("", byNumber+` duration="20" startNumber="0"`, "")+timing)
			}), &sink{}
			serve := o.fault
			o.fault = func(r *http.Request) *http.Response {
				now, resp := time.Now().Add(-time.Hour).UTC(), serve(r)
				if r.URL.Path == "/time" {
					return reply(http.StatusOK, now.Format(time.RFC3339)+"\n")
				}
				if timing == "" {
					resp.Header.Set("Date", now.Format(http.TimeFormat))
				}
				return resp
			}
			same(t, "end", to.read(t, o.source("/a.mpd"), time.Second), nil)
			same(t, "video", to.spans("video"), "92-97.9")
		})
	}
}

func TestAnMPDSaysWhereItAndItsSegmentsAre(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := presented(100, func(start string, seconds int) string {
			_, timeline := window(seconds, 5)
			return dynamic(start, `<Location>http://b/next/a.mpd?s=1</Location><BaseURL>http://cdn/x/y/</BaseURL>`+
				period("", `media="/z/$RepresentationID$/t$Time$"`, timeline))
		})
		same(t, "end", new(sink).read(t, o.source("/a.mpd"), 10*time.Second), nil)
		same(t, "requests at the input's URL", o.count("http://a/"), 1)
		same(t, "it is reloaded at its location", o.count("http://b/next/a.mpd?s=1") > 3, true)
		same(t, "segments", o.count("http://cdn/z/v/"), 8)
	})
}

// A reading that follows another continues it, and an MPD that has become static is played to its end.
func TestDASHIsContinuedAndEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, to := presented(100, func(start string, seconds int) string {
			if seconds < 120 {
				return sliding(10)(start, seconds)
			}
			return `<MPD mediaPresentationDuration="PT2M">` + period("", byNumber+` duration="20" startNumber="0"`, "") + `</MPD>`
		}), &sink{}
		o.lists["v"].audio = true
		s := o.source("/a.mpd")
		same(t, "the first reading", new(sink).read(t, s, 5*time.Second), nil)
		time.Sleep(4 * time.Second)
		same(t, "end", to.read(t, s, time.Hour), io.EOF)
		same(t, "video", to.spans("video"), "104-120")
		same(t, "while it stays ended", to.read(t, s, time.Hour), ErrEnded)
	})
}

// Each period has timestamps of its own, and viewers get one timeline.
func TestPeriodsAreJoinedByTheirTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, to := fragmented(testdata("ac3.mp4")), &sink{}
		one := `<AdaptationSet contentType="audio"><Representation id="a"><SegmentTemplate initialization="init0" media="$Number$" startNumber="0" duration="9"/></Representation></AdaptationSet></Period>`
		o.files["/a.mpd"] = `<MPD><Period duration="PT0.05S">` + one + `<Period duration="PT9S">` + one + `</MPD>`
		same(t, "end", to.read(t, o.source("/a.mpd"), time.Hour), io.EOF)
		same(t, "segments", o.count("/0"), 2)
		for i := 1; i < len(to.units); i++ {
			if step := (to.units[i].DTS - to.units[i-1].DTS) & clockMask; step == 0 || step > second/20 {
				t.Errorf("unit %d follows after %d ticks", i, step)
			}
		}
	})
}

func TestWhatIsNotFollowedHasItsReason(t *testing.T) {
	f := func(text string, want error) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			o := &origin{files: map[string]string{"/a": text}}
			if err := new(sink).read(t, o.source("/a"), time.Hour); !errors.Is(err, want) || o.count("") != 1 {
				t.Errorf("%s: %v after %v", text, err, o.requests)
			}
		})
	}
	mpd := dynamic("", period("", byTime, `<S d="20"/>`))
	f(strings.Replace(mpd, `<Representation id="low"`, `<ContentProtection/><Representation id="low"`, 1), errDRM)
	f("#EXTM3U\n#EXT-X-KEY:METHOD=SAMPLE-AES,URI=\"skd://k\",KEYFORMAT=\"com.apple.streamingkeydelivery\"\n#EXTINF:2,\n1\n", errDRM)
	f(strings.Replace(mpd, "video/mp2t", "video/webm", 1), ErrUnsupported)
	f("<MPD><Period>"+sets+"</Period></MPD>", ErrUnsupported)
}

// listed returns the listing of an MPD's variant, or with a language that of its audio.
func listed(t *testing.T, mpd, language string, former *listing) *listing {
	t.Helper()
	x, err := indexOfMPD([]byte(mpd), &url.URL{})
	if err != nil {
		t.Fatal(err)
	}
	uri := x.Variants[0].URI
	for _, r := range x.Renditions {
		if r.Language == language {
			uri = r.URI
		}
	}
	l, err := (&follower{locate: func(*index) string { return uri }}).listingOf(x, former)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

func TestAShortMPDMakesNoHugeListing(t *testing.T) {
	one := period(`duration="P1D"`, `media="`+strings.Repeat("a", 4000)+`$Number$"`, `<S d="20" r="19999"/>`)
	size := 0
	for _, g := range listed(t, "<MPD>"+one+one+one+"</MPD>", "", nil).Segments {
		size += len(g.URI)
	}
	if size == 0 || size > 2*maxPlaylist {
		t.Errorf("its URLs have %d bytes", size)
	}
}

func TestSetsWithTheSameIDsStayApart(t *testing.T) {
	set := `<AdaptationSet contentType="audio" lang="%s"><Representation id="1"><SegmentTemplate media="%[1]s$Number$" duration="2"/></Representation></AdaptationSet>`
	mpd := `<MPD><Period duration="PT2S">` + fmt.Sprintf(set, "de") + fmt.Sprintf(set, "en") + "</Period></MPD>"
	same(t, "German", listed(t, mpd, "de", nil).Segments[0].URI, "de1")
	same(t, "English", listed(t, mpd, "en", nil).Segments[0].URI, "en1")
}

func TestAPlaylistMayBecomeAnMPD(t *testing.T) {
	mpd := `<MPD><Period><AdaptationSet contentType="video"><Representation><SegmentList duration="2"><SegmentURL media="a"/></SegmentList></Representation></AdaptationSet></Period></MPD>`
	former := &listing{Media: &playlist.Media{Segments: []playlist.Segment{{URI: "a"}}}}
	same(t, "segments", len(listed(t, mpd, "", former).Segments), 1)
}
