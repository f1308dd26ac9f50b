package dash

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

const live = "\ufeff" + `<?xml version="1.0" encoding="ISO-8859-1"?>
<MPD type="dynamic" availabilityStartTime="2026-01-01T00:00:00" publishTime="2026-01-01T01:00:00.5+01:00" minimumUpdatePeriod="P0Y0DT1.5S">
<ProgramInformation/><ServiceDescription><Latency target="3000"/></ServiceDescription>
<Period id="a" start="PT1M"><BaseURL>media/</BaseURL>
 <AdaptationSet mimeType="video/mp4"><ContentProtection cenc:default_KID="k"><dashif:Laurl>weir.clearkey</dashif:Laurl></ContentProtection>
  <SegmentTemplate timescale="10" presentationTimeOffset="100" startNumber="7" initialization='$RepresentationID$/init.mp4' media="$RepresentationID$/$Number%03d$-$Time$.m4s">
   <SegmentTimeline><S t="100" d="10" r="1" /> <S d="20" r="-1"/><S t="160" d="10"/><S d="30" r="1"/></SegmentTimeline></SegmentTemplate>
  <Representation id="hd" bandwidth="900" height="1080"/><Representation id="sd" bandwidth="400" height="480"/></AdaptationSet>
 <AdaptationSet contentType="audio"><Representation id="en" bandwidth="100"><BaseURL>en.mp4</BaseURL></Representation></AdaptationSet>
 <AdaptationSet contentType="image"><Representation id="tiles" bandwidth="9000" height="2000"/></AdaptationSet>
</Period><UTCTiming schemeIdUri="urn:mpeg:dash:utc:http-iso:2014" value="weir-time"/></MPD>`

func TestRepresentationsInheritTemplatesAndListTheirSegments(t *testing.T) {
	m, err := Read([]byte(live))
	if err != nil {
		t.Fatal(err)
	}
	f := func(want string, got ...any) {
		t.Helper()
		if text := strings.TrimSpace(fmt.Sprintln(got...)); text != want {
			t.Errorf("got %s, want %s", text, want)
		}
	}
	f("true 500ms 1.5s 3s weir-time 1m0s", m.Dynamic(), m.Published.Sub(m.Start), m.Update, m.Latency, m.Clock, m.Periods[0].Start)
	all := m.Periods[0].Representations
	f("video 500 480 media/sd/init.mp4 weir.clearkey k", all[1].Kind, all[1].Bitrate, all[1].Height, all[1].InitURL(), all[1].License, all[1].KeyID)
	last, before := all[1].Segments(4)
	f("[{media/sd/010-140.m4s 10 4s 2s } {media/sd/011-160.m4s 11 6s 1s } {media/sd/012-170.m4s 12 7s 3s } {media/sd/013-200.m4s 13 10s 3s }] 3", last, before)
	f("[media/en.mp4] 0 0 0", slices.Collect(all[2].Files), all[2].Bitrate, all[3].Bitrate, all[3].Height)
}

// rewritten returns an MPD with the changes, and with a star in each hole.
func rewritten(t testing.TB, text string, c Changes) (string, error) {
	t.Helper()
	m, err := Read([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	out, holes, err := m.Rewrite(c)
	if out == nil {
		return text, err
	}
	for _, at := range slices.Backward(holes) {
		out = slices.Insert(out, at, '*')
	}
	return string(out), err
}

func TestTheTimeSourceGetsAnAbsoluteTwin(t *testing.T) {
	const source = `<UTCTiming schemeIdUri="s" value="weir-time?lead=2"/>`
	c := Changes{Clock: "https://tv", Site: "https://tv", Path: "/news/index.mpd"}
	got, err := rewritten(t, "<MPD>"+source+"</MPD>", c)
	if want := "<MPD>" + source + strings.Replace(source, "weir", "https://tv/news/weir", 1) + "</MPD>"; got != want || err != nil || !c.Touch([]byte(source)) {
		t.Errorf("got %s, want %s: %v", got, want, err)
	}
}

// A token must reach each file on the MPD's own host, and no other host.
func TestAQueryGoesIntoTheURLsOfTheOwnHost(t *testing.T) {
	f := func(want string) {
		t.Helper()
		want = "<MPD>" + want + "</MPD>"
		text := strings.NewReplacer("?*", "", "&amp;*", "", "https://tv/news/", "").Replace(want)
		if got, err := rewritten(t, text, Changes{Query: true, Site: "https://tv", Path: "/news/index.mpd"}); got != want || err != nil {
			t.Errorf("got %s, want %s: %v", got, want, err)
		}
	}
	f(`<SegmentTemplate id="'>" initialization = 'i.mp4?*' media="$Number$.m4s?a=1&amp;b=2&amp;*" bitstreamSwitching="/b?*"/>`)
	f(`<SegmentList><Initialization sourceURL="i.mp4?*"/><SegmentURL media="1.m4s?*"/><SegmentURL mediaRange="0-1"/></SegmentList>`)
	f(`<BaseURL>a/</BaseURL><Representation><BaseURL>v.mp4?*</BaseURL></Representation><Representation><BaseURL>v/</BaseURL></Representation>`)
	f(`<Location>b.mpd?*</Location><Period xlink:href="p.xml?*"/><Period xlink:href="urn:mpeg:dash:resolve-to-zero:2013"/><Location>http://other/b.mpd</Location>`)
	f(`<dashif:Laurl>https://tv/news/weir.clearkey?*</dashif:Laurl><dashif:Laurl>https://vendor/l</dashif:Laurl>`)
	f(`<UTCTiming schemeIdUri="urn:mpeg:dash:utc:http-iso:2014" value="weir-time?lead=2"/><UTCTiming schemeIdUri="urn:mpeg:dash:utc:http-head:2014" value="t?*"/>`)
	f(`<AdaptationSet bitstreamSwitching="true"><!-- <SegmentURL media="x"/> --></AdaptationSet>`)
	for _, other := range []string{"https://other/", "//other/", " //other/", `/\other/`, "/&#9;/other/"} {
		f(`<SegmentTemplate media="` + other + `1"/>`)
		f(`<Period><SegmentTemplate media="1?*"/></Period><Period><BaseURL>a/</BaseURL><BaseURL>` + other + `</BaseURL><AdaptationSet><SegmentTemplate media="1"/></AdaptationSet></Period>`)
		f(`<SegmentTemplate media="1"/><Representation><BaseURL>` + other + `</BaseURL></Representation>`)
		f(`<SegmentTemplate media="$RepresentationID$/1"/><Representation id="` + other + `"/>`)
	}
}

func TestLimitsLeaveOutVideoButNeverAllOfIt(t *testing.T) {
	const hd = `<Representation id="hd" bandwidth="900" height="1080"/>`
	for _, c := range []Changes{{Height: 480}, {Bitrate: 500}} {
		if got, err := rewritten(t, live, c); got != strings.Replace(live, hd, "", 1) || err != nil {
			t.Errorf("%+v: %s %v", c, got, err)
		}
	}
	if _, err := rewritten(t, live, Changes{Bitrate: 499}); !errors.Is(err, ErrNothingLeft) {
		t.Errorf("only audio is left: %v", err)
	}
	const sd = `<AdaptationSet><Representation height="480"/></AdaptationSet>`
	got, _ := rewritten(t, `<MPD><Period><AdaptationSet><SegmentTemplate media="1"/>`+hd+hd+`</AdaptationSet>`+sd+`</Period></MPD>`, Changes{Height: 720, Query: true})
	if got != "<MPD><Period>"+sd+"</Period></MPD>" {
		t.Errorf("an empty adaptation set stays: %s", got)
	}
}

func TestOnlyAnMPDWithoutLocationsOfItsOwnIsSteered(t *testing.T) {
	c := Changes{Site: "https://tv", Path: "/a&b/index.mpd", Steering: "s.json", Pathway: "p"}
	got, _ := rewritten(t, `<MPD><ProgramInformation/><Period/></MPD>`, c)
	if want := `<MPD><ProgramInformation/><BaseURL serviceLocation="p">https://tv*/a&amp;b/</BaseURL><Period/>` +
		`<ContentSteering defaultServiceLocation="p">https://tv*/a&amp;b/s.json</ContentSteering></MPD>`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for _, own := range []string{"<BaseURL>a/</BaseURL>", "<Location>b.mpd</Location>", "<ContentSteering/>", "<Period><BaseURL>http://other/</BaseURL></Period>"} {
		text := "<MPD>" + own + "<Period/></MPD>"
		if got, _ := rewritten(t, text, c); got != text {
			t.Errorf("steered: %s", got)
		}
	}
}

// Whatever can be read can be rewritten, and then read again.
func FuzzRead(f *testing.F) {
	f.Add([]byte(live))
	f.Add([]byte(`<MPD><Period><AdaptationSet><Representation><SegmentList startNumber="3"><SegmentTimeline><S d="1" r="-1"/></SegmentTimeline><SegmentURL mediaRange="0-9"/></SegmentList></Representation></AdaptationSet></Period></MPD>`))
	f.Add([]byte(`<MPD><Period><AdaptationSet><Representation><SegmentList><SegmentURL media='"'/></SegmentList><Laurl><![CDATA[a]]><b/></Laurl></Representation></AdaptationSet></Period></MPD>`))
	f.Fuzz(func(t *testing.T, text []byte) {
		m, err := Read(text)
		if err != nil {
			return
		}
		for _, p := range m.Periods {
			for _, r := range p.Representations {
				if last, _ := r.Segments(3); len(last) > 3 {
					t.Errorf("%d segments", len(last))
				}
				if last := r.Complete(m.End(0), time.Hour, 3); len(last) > 3 {
					t.Errorf("%d complete segments", len(last))
				}
				_, _, _ = r.InitSegment(), r.Offset(), r.HasSegments()
				_, _ = r.InitURL(), slices.Collect(r.Files)
			}
		}
		got, err := rewritten(t, string(text), Changes{Height: 720, Query: true, Site: "http://tv", Path: "/a.mpd", Steering: "s", Pathway: "p"})
		if err != nil {
			return
		}
		if m, err = Read([]byte(got)); err != nil {
			t.Fatalf("%v: %s", err, got)
		}
		for _, p := range m.Periods {
			if slices.ContainsFunc(p.Representations, func(r Representation) bool { return r.Height > 720 }) {
				t.Errorf("beyond the limit: %s", got)
			}
		}
	})
}

// BenchmarkReadADay reads the MPD of a day, whose audio needs two S elements for each 8 s.
func BenchmarkReadADay(b *testing.B) {
	timeline := bytes.Repeat([]byte("<S d=\"96256\" r=\"2\"/>\n<S d=\"95232\"/>\n"), int(24*time.Hour/(8*time.Second)))
	text := bytes.Replace([]byte(live), []byte(`<S d="20"`), append(timeline, `<S d="20"`...), 1)
	b.SetBytes(int64(len(text)))
	for b.Loop() {
		if _, err := Read(text); err != nil {
			b.Fatal(err)
		}
	}
}
