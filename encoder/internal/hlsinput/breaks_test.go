package hlsinput

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/playlist"
)

// Breaks records each cue with its second. A message is shown by *.
func (s *sink) Breaks(pts int64, cues []playlist.Cue) {
	for _, c := range cues {
		kind := map[playlist.CueKind]string{playlist.CueOut: "out", playlist.CueIn: "in", playlist.CueOther: "signal"}[c.Kind]
		text := fmt.Sprint(float64(pts)/second-c.Late.Seconds(), kind)
		if c.Splice != "" {
			text += "*"
		}
		if c.Duration > 0 {
			text += fmt.Sprintf("(%v)", c.Duration)
		}
		s.breaks = append(s.breaks, text)
	}
}

// However a packager marks a break, it starts once, at its time, and ends. The source is joined at segment 7, which is
// second 14, and segment 16 cannot be read.
func TestThePlaylistsMarksBecomeBreaks(t *testing.T) {
	type tags = map[int]string
	f := func(name, want, warning string, marks tags) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o, to := muxed(), &sink{}
				for n := range marks {
					marks[n] = "#EXT-X-" + strings.ReplaceAll(marks[n], "|", "\r\n#EXT-X-") + "\r\n"
				}
				o.lists["v"].tags = marks
				o.fault = func(r *http.Request) *http.Response {
					if r.URL.Path == "/v/16" {
						return reply(http.StatusNotFound, "")
					}
					return nil
				}
				same(t, "end", to.read(t, o.source("/v/list"), 30*time.Second), nil)
				same(t, "breaks", strings.Join(to.breaks, " "), want)
				same(t, "video", strings.HasPrefix(to.spans("video"), "14-32 34-"), true)
				same(t, "warned", strings.Contains(fmt.Sprint(o.warnings), warning), true)
			})
		})
	}
	f("tags", "20out(4s) 24in", "", tags{10: "CUE-OUT:4, SpliceType=X", 11: "CUE-OUT-CONT:2/4", 12: "CUE-IN"})
	f("longer than planned", "20out(2s) 28in", "", tags{10: "CUE-OUT:2", 11: "CUE-OUT-CONT", 12: "CUE-OUT-CONT", 13: "CUE-OUT-CONT"})
	f("no end", "20out(3s) 23in", "", tags{10: "CUE-OUT:3"})
	f("other tags after the end", "20out 24in", "", tags{10: "CUE-OUT", 11: "CUE-OUT-CONT", 12: "ASSET:CAID=1"})
	f("back to back", "20out 22in 22out 26in", "", tags{10: "CUE-OUT", 11: "CUE-IN|CUE-OUT", 13: "CUE-IN"})
	f("a tag after the end", "20out 24in", "", tags{10: "CUE-OUT", 12: "CUE-IN", 13: "CUE-OUT-CONT:6/30"})
	f("only ends", "20in", "", tags{10: "CUE-IN", 12: "CUE-IN"})
	f("joined within", "8in 10out(30s) 18in", "", tags{3: "CUE-OUT", 4: "CUE-IN", 5: "CUE-OUT:30", 9: "CUE-IN"})
	f("the start has left the playlist", "1out(30s) 16in", "", tags{7: "CUE-OUT-CONT:13/30"})
	f("the end is at a lost segment", "28out 32in", "", tags{14: "CUE-OUT", 16: "CUE-IN"})

	const date = "PROGRAM-DATE-TIME:2026-01-01T00:00:18.020Z|"
	from := func(second int) string {
		return fmt.Sprintf(`DATERANGE:ID="%d",START-DATE="2026-01-01T00:00:%[1]dZ",`, second)
	}
	out := from(20) + "PLANNED-DURATION=6,SCTE35-OUT=0xFC01"
	f("a date range", "20out*(6s) 24in*", "", tags{9: date + out, 12: from(20) + "DURATION=4,SCTE35-IN=0xFC02"})
	f("two date ranges", "20out*(6s) 22.98in*", "", tags{9: date + out, 12: from(23) + "SCTE35-IN=0xFC02"})
	f("both forms", "20out*(6s) 24in*", "", tags{9: date + out, 10: "CUE-OUT:6", 12: "CUE-IN|" + from(20) + "DURATION=4,SCTE35-IN=0xFC02"})
	f("only the tag has the duration", "20out*(4s) 24in", "", tags{9: date + from(20) + "SCTE35-OUT=0xFC01", 10: "CUE-OUT:4"})
	f("another weir", "20out(4s) 24in 26signal*", "", tags{9: date + from(20) + `CLASS="weir.ad-break",DURATION=4|` + from(26) + "SCTE35-CMD=0xFC03"})
	f("a malformed date", "", "no valid EXT-X-PROGRAM-DATE-TIME", tags{9: "PROGRAM-DATE-TIME:today|" + out})
	f("an interstitial", "", "interstitials", tags{9: date + from(20) + `CLASS="com.apple.hls.interstitial",X-ASSET-URI="http://a/b"`})
}
