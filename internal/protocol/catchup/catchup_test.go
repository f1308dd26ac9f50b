package catchup

import (
	"strings"
	"testing"
	"time"
)

var now = time.Unix(1_800_000_000, 0)

var translations = map[string]string{
	"/live/news/archive-1799990000-600.m3u8":                    "/live/news/@1799990000-1799990600/index.m3u8",
	"/news/archive-1799990000-600.m3u8?token=a.b.c":             "/live/news/@1799990000-1799990600/index.m3u8?token=a.b.c",
	"/t/a.b-_.c/live/news/index-1799990000-now.m3u8":            "/t/a.b-_.c/live/news/@1799990000/index.m3u8",
	"/s/abcd/news/video-1799990000-60.ts":                       "/s/abcd/live/news/@1799990000-1799990060/index.ts",
	"/news/archive-1799990000-600.mpd":                          "/live/news/@1799990000-1799990600/index.mpd",
	"/live/news/hd/archive-1799990000-60.m3u8":                  "/live/news/@1799990000-1799990060/hd/index.m3u8",
	"/live/news/timeshift_abs-1799990000.ts":                    "/live/news/@1799990000-1800033200/index.ts",
	"/live/news/mono-timeshift_rel-100.m3u8":                    "/live/news/@1799999900-1800043100/index.m3u8",
	"/live/news/index.m3u8?utc=1799990000&lutc=1800000000":      "/live/news/@1799990000-1800033200/index.m3u8",
	"/live/news/index.ts?token=x&utc=1799990000&lutc=1":         "/live/news/@1799990000-1800033200/index.ts?token=x",
	"/live/news/index.m3u8?utc=1799990000&utcend=1799990010":    "/live/news/@1799990000-1799990010/index.m3u8",
	"/live/news/steady.m3u8?utc=1799990000&utcend=1799990010":   "/live/news/@1799990000-1799990010/index.m3u8",
	"/live/news/steady-timeshift_rel-100.m3u8":                  "/live/news/@1799999900-1800043100/index.m3u8",
	"/live/news/steady-1799990000-600.m3u8":                     "/live/news/@1799990000-1799990600/index.m3u8",
	"/live/news/ts.m3u8?utc=1799990000&utcend=1799990010":       "/live/news/@1799990000-1799990010/ts.m3u8",
	"/live/news/ts-timeshift_rel-100.m3u8":                      "/live/news/@1799999900-1800043100/ts.m3u8",
	"/live/news/ts-1799990000-600.m3u8":                         "/live/news/@1799990000-1799990600/ts.m3u8",
	"/live/news/ts.m3u8":                                        "",
	"/live/news/steady.m3u8":                                    "",
	"/live/news/index.m3u8":                                     "",
	"/live/news/index.m3u8?utc={utc}":                           "",
	"/live/news/index.m3u8?lutc=1800000000":                     "",
	"/live/news/@1799990000/index.m3u8?utc=1799990000":          "",
	"/vod/sintel/index.m3u8?utc=1799990000":                     "",
	"/live/news/archive-1799990000-0.m3u8":                      "",
	"/live/news/archive-1799990000-99999999999999999999.m3u8":   "",
	"//example.com/live/news/archive-1799990000-600.m3u8":       "",
	"/t/a/../../example.com/live/news/index-1799990000-60.m3u8": "",
}

// A viewer whose app was set up for Flussonic, or for Kodi's "shift", gets the programme that they chose.
func TestOtherServersURLsLeadToSpans(t *testing.T) {
	for from, want := range translations {
		path, query, _ := strings.Cut(from, "?")
		if got := Location(path, query, now); got != want {
			t.Errorf("%s leads to %q, want %q", from, got, want)
		}
	}
}

func FuzzLocation(f *testing.F) {
	for from := range translations {
		f.Add(from)
	}
	f.Fuzz(func(t *testing.T, from string) {
		path, query, _ := strings.Cut(from, "?")
		to, query, _ := strings.Cut(Location(path, query, now), "?")
		if to != "" && (to[0] != '/' || strings.Contains(to, "//") || strings.Contains(to, `\`) || Location(to, query, now) != "") {
			t.Errorf("%q leads to %q, which is on another host or is translated again", from, to)
		}
	})
}
