package dash

import (
	"fmt"
	"testing"
)

func TestAFilesNameTellsItsPlaceInAVideo(t *testing.T) {
	period := func(start, inside string) string {
		return `<Period start="` + start + `"><AdaptationSet contentType="video"><Representation id="hd">` + inside + `</Representation></AdaptationSet></Period>`
	}
	f := func(periods string, places map[string]string) {
		t.Helper()
		m, err := Read([]byte(`<MPD type="static" mediaPresentationDuration="PT40S">` + periods + `</MPD>`))
		if err != nil {
			t.Fatal(err)
		}
		for file, want := range places {
			got := ""
			for _, c := range m.Courses(10, func(url string) string { return "/" + url }) {
				if from, to, ok := c.Place("/" + file); ok {
					got = fmt.Sprintf("%.2f-%.2f", from, to)
				}
			}
			if got != want {
				t.Errorf("%s is at %q, want %q, in %s", file, got, want, periods)
			}
		}
	}
	const line = `<SegmentTimeline><S t="100" d="4" r="9"/></SegmentTimeline></SegmentTemplate>`
	f(period("PT0S", `<SegmentTemplate media="$Number$.m4s" startNumber="5">`+line),
		map[string]string{"5.m4s": "0.00-0.10", "14.m4s": "0.90-1.00", "4.m4s": "", "15.m4s": "", "init.mp4": ""})
	f(period("PT0S", `<SegmentTemplate media="$Time$.m4s">`+line), map[string]string{"100.m4s": "0.00-0.10", "120.m4s": "0.50-0.60", "140.m4s": ""})
	f(period("PT0S", `<SegmentTemplate media="a$Number$.m4s" duration="5"/>`)+period("PT10S", `<SegmentTemplate media="b$Number$.m4s" duration="10"/>`),
		map[string]string{"a2.m4s": "0.12-0.25", "a3.m4s": "", "b1.m4s": "0.25-0.50", "b3.m4s": "0.75-1.00"})
	f(period("PT0S", `<BaseURL>all.mp4</BaseURL><SegmentBase indexRange="0-9"/>`), map[string]string{"all.mp4": "0.00-1.00"})
	f(period("PT0S", `<SegmentList><SegmentURL media="a.mp4"/><SegmentURL media="b.mp4"/></SegmentList>`), map[string]string{"a.mp4": ""})
}
