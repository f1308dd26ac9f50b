package iptv

import (
	"fmt"
	"testing"
)

func TestDetailsAreKeptOrReported(t *testing.T) {
	f := func(header, attributes, rest, want string) {
		t.Helper()
		all, _, err := Parse([]byte("#EXTM3U "+header+"\n#EXTINF:-1 "+attributes+",A\n"+rest), "")
		if err != nil {
			t.Fatal(err)
		}
		e := all[0]
		if got := fmt.Sprintf("%d.%d %v %q %s %v", e.Number, e.SubNumber, e.GuideShift.Duration(), e.GuideName, e.Input, e.Dropped); got != want {
			t.Errorf("%s:\n got %s\nwant %s", attributes, got, want)
		}
	}
	f("", `tvg-chno="7.1" tvg-shift="+1" tvg-name="A_One"`, "http://h/1", `7.1 1h0m0s "A_One" http://h/1 []`)
	f("tvg-shift=-3.5", `tvg-chno="12.0" tvg-name="A"`, "http://h/1", `12.0 -3h30m0s "" http://h/1 []`)
	f("tvg-shift=2", `tvg-chno="007-2" tvg-shift="0"`, "http://h/1", `7.2 0s "" http://h/1 []`)
	f("", `tvg-shift="-05:30" tvg-rec="0" tvg-country=""`, "http://h/1", `0.0 -5h30m0s "" http://h/1 []`)
	f("", `tvg-chno="A1" tvg-shift="120"`, "http://h/1", `0.0 0s "" http://h/1 [a channel number that is not like 7 or 7.1 a tvg-shift that is not from -24 to 24 hours]`)
	f(`catchup="shift"`, `tvg-country="DE"`, "http://h/1", `0.0 0s "" http://h/1 [the provider's catch-up the attribute tvg-country]`)
	f("", "", "#EXTVLCOPT:program=2\nudp://@239.1.1.1:5000", `0.0 0s "" udp://@239.1.1.1:5000?program=2 []`)
	f("", "", "#EXTVLCOPT:program=2\nhttp://h/1", `0.0 0s "" http://h/1 [the option program, which needs a number and a UDP, RTP or SRT input]`)
	f("", "", "#EXTVLCOPT:network-caching=9\n#KODIPROP:http://h/hunter2\nrtmp://h/a/b|User-Agent=P",
		`0.0 0s "" rtmp://h/a/b [the option network-caching an unreadable option the option user_agent]`)
}
