package iptv

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"weir/internal/protocol/api"
	"weir/node/config"
)

func described(t *testing.T, list string) string {
	t.Helper()
	all, _, err := Parse([]byte(list), "")
	if err != nil {
		return err.Error()
	}
	var lines []string
	for _, e := range all {
		lines = append(lines, strings.Join(strings.Fields(fmt.Sprint(e.Title, " ", e.Tags, " ", e.Number, " ", e.GuideID, " ", e.Logo, " ", e.Input, " ", e.Skip)), " "))
	}
	return strings.Join(lines, "\n")
}

func TestListsAsProvidersWriteThem(t *testing.T) {
	f := func(list, want string) {
		t.Helper()
		if got := described(t, list); got != want {
			t.Errorf("%s\nis read as\n%s, want\n%s", list, got, want)
		}
	}
	f(`#EXTINF:-1 tvg-id="a.de" TVG-CHNO=7 tvg-logo='http://l/a,b.png' group-title="News, World;HD",One, Two`+"\n\nhttp://h/1", "One, Two [News, World HD] 7 a.de http://l/a,b.png http://h/1")
	f(`#EXTINF:0,tvg-name="The "Best" TV"tvg-id="b" stray group-title="",`+"\nhttp://h/1", `The "Best" TV [] 0 b http://h/1`)
	f("#EXTGRP:Kids\n#EXTINF:-1,A\n#EXTGRP:News\nhttp://h/1\n#EXTINF:-1,B\x1b[2J\nudp://@239.1.1.1:5000", "A [News] 0 http://h/1\nB [2J [Kids] 0 udp://@239.1.1.1:5000")
	f("#EXTINF:-1 group-title=A,One\nhttp://h/1\n#EXTINF:-1 group-title=B,One\nhttp://h/1", "One [A B] 0 http://h/1")
	f("http://me:hunter2@h/live/me/hunter2/7.ts?a=b/c\nrtsp://me:hunter2@cam", "7.ts [] 0 http://me:hunter2@h/live/me/hunter2/7.ts?a=b/c\ncam [] 0 rtsp://me:hunter2@cam")

	f("#EXTINF:-1 http-referrer=\"http://r/?a&b=1\",A\n#EXTVLCOPT:http-user-agent=Old\n#EXTVLCOPT:network-caching=9\nhttp://h/1|User-Agent=New&Connection=close\n#EXTINF:-1,B\nhttp://h/2",
		"A [] 0 http://h/1|Referer=http://r/?a%26b=1&User-Agent=New\nB [] 0 http://h/2")
	f("#KODIPROP:inputstream.adaptive.stream_headers=apikey=a%20b&Origin=o\n#EXTINF:-1,A\n"+`#EXTHTTP:{"cookie":"a=b","X-Bad":"a\r\nb"}`+"\nhttp://h/1", "A [] 0 http://h/1|!apikey=a b&Origin=o&cookie=a=b")
	f("#EXTINF:-1,A\n#EXTVLCOPT:http-user-agent=P\nrtmp://h/live/a", "A [] 0 rtmp://h/live/a")

	for _, local := range []string{"/etc/hosts", "file:///etc/hosts", "args: -i http://h/1", "loop:a.ts", "v4l2:/dev/video0", "test", "publish", "srt://:9000", "other://x/?key=hunter2"} {
		f("#EXTINF:-1,A\n"+local, "A [] 0 "+notAStream)
	}
	f("#EXTINF:-1,A\n#EXTINF:-1,B\nhttp://me:hunter2@h:0/1", "A [] 0 it has no URL\nB [] 0 its URL: a port is a number from 1 to 65535")
	f("#EXTINF:-1,A\nhttp://h/series/u/p/1\n#EXTINF:-1,B\nhttp://h/b.MKV?a", "A [] 0 it is a movie or an episode\nB [] 0 it is a movie or an episode")
	f("#EXTINF:-1,A\n#KODIPROP:inputstream.adaptive.license_key=a:b\nhttp://h/1.mpd", "A [] 0 it needs DRM")
	f("#EXTINF:-1,A\nhttps://www.youtube.com/@a/live", "A [] 0 its URL is that of a web page")
	f("#EXTINF:-1,A\nplugin://x/?key=hunter2\n#EXTINF:-1,B\nacestream://1", "A [] 0 it needs an add-on of Kodi (plugin://)\nB [] 0 it needs Ace Stream (acestream://)")
	f("#EXTINF:-1,A\n#KODIPROP:inputstream.adaptive.license_type=com.widevine.alpha\nhttp://h/1\n#EXTINF:-1,B\nhttp://h/2|drmScheme=clearkey", "A [] 0 it needs DRM\nB [] 0 it needs DRM")
	f("#EXTINF:-1,A\nhttp://h/a.isml/Manifest\n#EXTINF:-1,B\nhttps://www.dailymotion.com/cdn/a.m3u8", "A [] 0 weir does not read Smooth Streaming or HDS\nB [] 0 https://www.dailymotion.com/cdn/a.m3u8")
	f("#EXTINF:-1,A\nhttp://h/api/stream.mp4?src=a\n#EXTINF:-1 tvg-id=b.de,B\nhttp://h/b.mp4", "A [] 0 http://h/api/stream.mp4?src=a\nB [] 0 b.de http://h/b.mp4")
	f("#EXTINF:5400,A\nhttp://h/stream.mp4\n#EXTINF:-1 tvg-id=tt1,B\nhttp://h/b.mp4", "A [] 0 it is a movie or an episode\nB [] 0 tt1 it is a movie or an episode")
	for list, want := range map[string]string{"": "no M3U list", "<html>\nWrong password": "no M3U list", "#EXTM3U\n#EXT-X-TARGETDURATION:2": "weir channel add"} {
		if got := described(t, list); !strings.Contains(got, want) {
			t.Errorf("%q: %s", list, got)
		}
	}
}

func TestListsAsEditorsSaveThem(t *testing.T) {
	for _, c := range [][3]string{{"\xd0\xee\xf1\xf1\xe8\xff 1", "", "Россия 1"}, {"E\xf0itim", "windows-1254", "Eğitim"}} {
		if all, _, err := Parse([]byte("#EXTINF:-1,"+c[0]+"\nhttp://h/1\n"), c[1]); err != nil || all[0].Title != c[2] {
			t.Errorf("%s is read as %v, %v", c[2], all, err)
		}
	}
	const list = "#EXTINF:-1,Télé\nhttp://h/1\n"
	wide := "\xff\xfe"
	for _, u := range utf16.Encode([]rune(list)) {
		wide += string([]byte{byte(u), byte(u >> 8)})
	}
	if got := described(t, wide[2:]); !strings.Contains(got, "give it the encoding utf-16le") {
		t.Error("without a byte order mark:", got)
	}
	for _, saved := range []string{"\ufeff" + list, wide, strings.ReplaceAll(list, "é", "\xe9"), strings.ReplaceAll(list, "\n", " \r\n"), strings.ReplaceAll(list, "\n", "\r")} {
		if got := described(t, saved); got != "Télé [] 0 http://h/1" {
			t.Errorf("%q is read as %s", saved, got)
		}
	}
}

// Whatever a provider sends, an entry is a stream from the network, and its name is one for a channel.
func FuzzParse(f *testing.F) {
	f.Add("#EXTINF:-1 tvg-id=\"a\" b='c' d=e,Ä\n#EXTHTTP:{\"a\":\"b\"}\n#KODIPROP:a_headers=b=c\nhttp://a:b@h/1|User-Agent=P\nargs: -i x")
	f.Fuzz(func(t *testing.T, list string) {
		all, _, _ := Parse([]byte(list), "")
		for _, e := range all {
			if err := config.CheckChannelName(Stem("", e.Title) + "_100000"); err != nil {
				t.Error(err)
			}
			if in, _ := Check(e.Input); (e.Skip == "") != (in.URL() != "") || !in.Remote() {
				t.Errorf("%+v", e)
			}
		}
	})
}

// imports is an origin's channels, by name.
type imports map[string]imported

type imported struct {
	api.Entry
	isSlot bool
}

// of imports entries that are written as "TITLE URL" or "TITLE URL GROUP", and demands their names. A title that starts
// with - is omitted.
func (known imports) of(t *testing.T, prefix, want string, lines ...string) {
	t.Helper()
	var entries []api.Entry
	for _, line := range lines {
		f := strings.Fields(line)
		entries = append(entries, api.Entry{Title: strings.TrimPrefix(f[0], "-"), Input: "http://" + f[1], Tags: f[2:], Omit: line[0] == '-'})
	}
	k := Known{Own: map[string]api.Entry{}, Loose: map[string]api.Entry{}, Slots: map[string]bool{}, Taken: func(name string) bool { return name == "pushed" }}
	for name, e := range known {
		if e.Title == "" || strings.HasPrefix(name, "b-") != (prefix == "b-") {
			k.Loose[name] = e.Entry
		} else {
			k.Own[name], k.Slots[name] = e.Entry, e.isSlot
		}
	}
	found := Match(entries, prefix, k)
	names := found.Names
	if len(found.Doubts) > 0 {
		t.Errorf("%q leave the doubts %v", lines, found.Doubts)
	}
	if got := strings.Join(names, " "); got != want {
		t.Errorf("%q are %q, want %q", lines, got, want)
	}
	for i, e := range entries {
		if !e.Omit {
			known[names[i]] = imported{e, known[names[i]].isSlot || found.Retitled[names[i]]}
		}
	}
}

// Viewers' favourites keep showing the same programme, whatever the provider does to the list.
func TestChannelsKeepTheirNames(t *testing.T) {
	known := imports{}
	known.of(t, "", "sport sport_2 sport_3 sport-plus", "Sport h/play?id=1&t=a1", "Sport h/play?id=2&t=b2", "SPORT h/play?id=3&t=c3", "Sport+ h/4")
	known.of(t, "", "sport-plus sport_3 sport_2 sport", "Sport+ h/4", "SPORT h/play?id=3&t=d4", "Sport h/play?id=2&t=e5", "Sport h/play?id=1&t=f6")
	known.of(t, "", "sport_4 sport_2 sport sport_3", "Sport new/play?id=9", "Sport new/play?id=2", "Sport new/play?id=1", "SPORT new/play?id=3")

	known = imports{}
	known.of(t, "", "arena ", "Arena h/a UK", "-Arena h/b DE")
	known.of(t, "", "arena_2 arena", "Arena h/c DE", "-Arena h/d UK")
	known.of(t, "", "arena arena_2", "Arena h/e UK", "Arena h/f DE")

	known = imports{}
	known.of(t, "", "final", "Final h/1?t=a")
	known.of(t, "", "final", "Replay h/1?t=a")
	known.of(t, "", "final", "Replay h/1?t=b")
	known.of(t, "b-", "b-news", "News b/1")
	known.of(t, "", "news", "News h/2")

	known = imports{} // event channels trade their titles, also while their login or token changes
	known.of(t, "", "cup idle", "Cup h/u/p/501", "Idle h/u/p/502")
	known.of(t, "", "cup idle", "Idle h/u/p/501", "Derby h/u/p/502")
	known.of(t, "", "cup idle", "Derby h/u/q/501", "Idle h/u/q/502")
	known.of(t, "", "cup idle", "Derby new/play?stream=1&t=a", "Idle new/play?stream=2&t=a")
	known.of(t, "", "cup idle", "Idle new/play?stream=1&t=b", "Race new/play?stream=2&t=b")

	known = imports{"news": {Entry: api.Entry{Input: "http://own/1"}}, "kids": {Entry: api.Entry{Input: "http://h/2?t=a"}}}
	known.of(t, "", "news_2 kids pushed_2", "News h/1", "Kids h/2?t=b", "Pushed h/3")
}

func TestNamesOfAnyScriptStayApart(t *testing.T) {
	long := strings.Repeat("long ", 12)
	stems := map[string]bool{}
	titles := []string{"Первый канал", "Россия", "الجزيرة", "中央 HD", "東京 HD", long + "one", long + "two"}
	for _, title := range titles {
		stems[Stem("", title)] = true
	}
	if len(stems) != len(titles) || Stem("", "РОССИЯ") != Stem("", "Россия") || Stem("", "Télé_5+") != "tele-5-plus" {
		t.Error(slices.Collect(maps.Keys(stems)))
	}
}

// A list with twice the entries takes twice the work, also if they all have one title.
func TestTheWorkGrowsWithTheList(t *testing.T) {
	work := func(n int) float64 {
		entries, known := make([]api.Entry, n), map[string]api.Entry{}
		for i := range entries {
			entries[i] = api.Entry{Title: "TV", Input: fmt.Sprintf("http://h/%d.ts?t=new", n-i)}
			known[fmt.Sprint("tv_", i+1)] = api.Entry{Title: "TV", Input: fmt.Sprintf("http://g/%d.ts?t=old", i+1)}
		}
		candidates := len((&family{entries: []int{0}, channels: slices.Collect(maps.Keys(known))}).byTraits(entries, known))
		return testing.AllocsPerRun(1, func() {
			if names := Match(entries, "", Known{Own: known}).Names; names[0] != fmt.Sprint("tv_", n) || candidates != 1 {
				t.Errorf("the first is %s, and has %d candidates", names[0], candidates)
			}
		})
	}
	if small, large := work(200), work(400); large > 2.2*small {
		t.Errorf("%.0f allocations, and %.0f for twice the list", small, large)
	}
}

// Channels that come from an Xtream Codes server keep their IDs, and a number in another server's URL is none.
func TestAnXtreamURLHasTheChannelsID(t *testing.T) {
	for url, want := range map[string]int{"http://x.example/live/u/p/17.ts": 17, "http://x.example/live/u/p%2Fq/18.m3u8?a=b": 18, "http://x.example:8080/u/p/19": 19,
		"http://x.example/hls/news/720.m3u8": 0, "http://x.example/live/u/p/12345678901.ts": 0, "http://x.example/17.ts": 0} {
		if all, _, err := Parse([]byte(url), ""); err != nil || all[0].StreamID != want {
			t.Errorf("%s: %+v, %v, want the ID %d", url, all, err, want)
		}
	}
}

// Many providers give each stream a new URL at each refresh. A title that only one channel has needs no comparing of traits.
func TestNewURLsAreMatchedWithFewAllocations(t *testing.T) {
	const n = 500
	var entries []api.Entry
	known := Known{Own: map[string]api.Entry{}}
	for i := range n {
		title := fmt.Sprint("c", i)
		entries = append(entries, api.Entry{Title: title, Input: "http://h/new/hls/of/channel/" + title + ".m3u8"})
		known.Own[title] = api.Entry{Title: title, Input: "http://h/old/hls/of/channel/" + title + ".m3u8"}
	}
	var names []string
	if each := testing.AllocsPerRun(1, func() { names = Match(entries, "", known).Names }) / n; each > 45 || names[7] != "c7" {
		t.Errorf("%.0f allocations for each entry, of which one gets %s", each, names[7])
	}
}
