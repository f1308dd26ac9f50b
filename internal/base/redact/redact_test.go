package redact

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

// shows returns a function that checks what a text is shown as. Without a second text, it stays as it is.
func shows(t *testing.T, show func(string) string) func(text string, want ...string) {
	return func(text string, want ...string) {
		t.Helper()
		if got := show(text); got != append(want, text)[0] {
			t.Errorf("%s is shown as %s, want %s", text, got, append(want, text)[0])
		}
	}
}

// An operator sees which title and which file a viewer wanted.
func TestWeirsOwnPathsAreShown(t *testing.T) {
	f := shows(t, Path)
	f("")
	f("/")
	f("/live/evening-news/index.m3u8")
	f("/live/news/720p/n7p3wxjk-179999.p2.m4s")
	f("/live/news/@20261125T201500Z-20261125T211500Z/1280x720/index.m3u8")
	f("/live/news/audio-fr/init-9ef1df0e.mp4")
	f("/live/news/720p/n7p3wxjk1zq-7.ts")
	f("/live/films/720p/8028c5e5a92fd719-7.m4s")
	f("/vod/sintel/video.mp4")
	f("/play/live/news")
	f("/play/files/main.js")
	f("/catalog/vod/sintel.json")
	f("/playlist.m3u")
	f("/player_api.php")
	f("/s/login")
	f("/vod/sintel/e3a9dfbc41/720p/1234.m4s", "/vod/sintel/***/720p/1234.m4s")
	f("/live/news/mobile/index.m3u8", "/live/news/***/index.m3u8")
	f("/t/a.b.c/live/news/index.mpd", "/t/***/live/news/index.mpd")
	f("/s/ntkkhwwwuamuvh", "/s/***")
	f("/ingest/k/tulips/news/hd/seg1234.ts", "/ingest/k/***/news/hd/seg1234.ts")
	f("/live/ann/tulips/1234.ts", "/live/***/1234.ts")
	f("/playlist/ann/tulips/m3u_plus", "/playlist/***")
	f("/images/summer/beach.png", "/***.png")
}

// An operator sees which title a purge of a prefix has removed.
func TestADirectoryIsShownWithItsTitle(t *testing.T) {
	f := shows(t, Directory)
	f("/")
	f("/vod/sintel")
	f("/live/news/720p/")
	f("/live/ann/tulips/", "/live/ann/***/")
	f("/ann/tulips", "/***")
	f("/s/ntkkhwwwuamuvh/vod/sintel", "/s/***/vod/sintel")
}

// secretPaths have %s where some server or app has a password, a key or a token.
var secretPaths = []string{
	"/%s", "/%s/", "/%s.m3u8", "/%s/index.m3u8", "/ann/%s/1.ts", "/ann/%s/1234", "/ann/%s", "/ann/%s.m3u8", "/get/ann/%s.m3u8",
	"/live/%s", "/live/%s.ts", "/live/ann/%s", "/live/ann/%s.ts", "/live/ann/%s/", "/live/ann/%s/1.ts", "/live/ann/%s/index.m3u8",
	"/live/ann/hd/%s-1234.ts", "/live/ann/hd/%s-1-2.m4s",
	"/live/ann/%s/hd/1.m4s", "/vod/ann/%s/1.mp4", "/movie/ann/%s/1.mkv", "/timeshift/ann/%s/60/2026-01-01:20-15/7.ts",
	"/playlist/ann/%s/m3u_plus", "/hls/%s/news/mono.m3u8", "/play/live/ann/%s", "/play/%s/1", "/catalog/%s.json", "//ann//%s//1.ts",
	"/t/%s", "/t//%s/live/news/index.m3u8", "/T/%s/live/news/index.m3u8", "/t/x/../%s/a.ts", "/t/x/t/%s/live", "/s/x/ann/%s/1.ts",
	"/ingest/%s/news/index.m3u8", "/ingest/k//%s/index.m3u8", "/ingest/k/x/../%s/index.m3u8", "/ann%%2F%s%%2F1.ts", `/ann\%s\1.ts`,
	"/ingest/k/%s//news/a.ts", "/ingest/%%6b/%s/../a.ts", "/%%zz/%%74/%s/live",
	"/live/news/index.m3u8;sid=%s", "/live/news/index.m3u8&password=%s", "/live/news/index.%s", "/user=ann&password=%s&channel=1",
}

var passwords = []string{"tulips", "4711", "123", "20261125", "a1b2c3d4", "Ge;heim!", "q9Zx7LmN3pRt5Vw8", "eyJhbGci.eyJleHAi.c2ln", "пароль"}

// No form of URL has to be known for its secret to stay out of the log.
func TestNoSecretIsShownWhereverItStands(t *testing.T) {
	urls := []string{"http://h/live/%s/index.m3u8", "rtmp://h/live/%s", "http://%s@h/", "http://%s:x@h/", "rtsp://admin:%s@h/", "rtsp://admin:%s/x@h/",
		"rtsp://john.doe:%s#x@h/", "rtsp://admin:x@%s/y@h/", "http://h#%s", "http://h/a.ts#%s", "http://h?%s", "http://h/?%s=1", "http://h/?channel=%s",
		"srt://h:1?streamid=#!::u=me,s=%s", "srt://h:1?mode=caller#passphrase=%s", "http://h/?latency=%s", "http://ann:%sx/"}
	for _, form := range secretPaths {
		urls = append(urls, "https://h:8443"+form)
	}
	for _, password := range passwords {
		check := func(text, shown string) {
			t.Helper()
			isID := strings.HasPrefix(shown, "/live/***/") && isNumber(password) // /live/ann/tulips/4711.ts
			if strings.Contains(shown, password) && !isID {
				t.Errorf("%s is shown as %s", text, shown)
			}
		}
		for _, form := range secretPaths {
			path := fmt.Sprintf(form, password)
			check(path, Path(path))
			check(path, Key(path+"\npassword="+password))
			check(path, TextWithPaths("GET "+path+": 403"))
		}
		for _, form := range urls {
			url := fmt.Sprintf(form, password)
			check(url, URL(url))
			for _, line := range []string{"%s: refused", "Opening '%s' for reading", `Get %q: EOF`, "crypto+%s"} {
				check(url, Text(fmt.Sprintf(line, url)))
			}
		}
	}
	if got := Path("http://weir/t/tulips/live"); got != Hidden {
		t.Errorf("what is no path is shown as %s", got)
	}
	if got := Path("/live/ntkkhwwwuamuvh/index.m3u8"); strings.Contains(got, "ntkk") {
		t.Errorf("a link at a wrong place is shown as %s", got)
	}
}

// An operator tells inputs apart by their hosts, and by what cameras and providers all call the same.
func TestHarmlessPartsOfAURLAreShown(t *testing.T) {
	f := shows(t, URL)
	f("http://h")
	f("rtsp://cam/Streaming/Channels/101")
	f("rtsp://cam:554/axis-media/media.amp?videocodec=H264")
	f("rtsp://[fe80::1]/cam/realmonitor?channel=1&subtype=0")
	f("udp://@239.1.1.1:5000")
	f("udp://10.0.0.1@232.1.1.1:5000?program=101&interface=eth1")
	f("rtsp://admin:x@cam/live/ch0", "rtsp://admin:***@cam/live/ch0")
	f("srt://h:9000?mode=caller&passphrase=x&a=1&b=2", "srt://h:9000?mode=caller&passphrase=***&***")
	f("http://h:8080/live/news/@20261125T201500Z/index.m3u8", "http://h:8080/live/***/index.m3u8")
	f("http://h/live/ann/tulips/1234.ts", "http://h/live/***/1234.ts")
	f("http://h/ann/tulips/1.ts", "http://h/***/1.ts")
	f("tulips", "***")
}

// An error keeps its sense, and the paths of local files.
func TestATextKeepsAllButItsSecrets(t *testing.T) {
	f := shows(t, Secrets{"ann", "tulips", "hunter2000", "http", "ab"}.Text)
	f("Cannot open /dev/dri/renderD128: it is about 1/25")
	f("No stream ann/tulips_hd, nor xhunter2000x", "No stream ***/***_hd, nor x***x")
	f("Failed to open 'http://h/my roses/7.ts?st=x'", "Failed to open 'http://h/***/7.ts?***'")
	f("http://h/roses.ts: see (https://h/a?token=x).", "http://h/***.ts: see (https://h/a?token=***).")
}

// An operator who serves a web site beside the streams can have its paths in the log.
func TestPathsThatTheOperatorCallsHarmlessAreShown(t *testing.T) {
	f := shows(t, Prefixes{"/images/"}.Path)
	f("/images/summer/beach.png")
	f("/t/a.b.c/images/beach.png", "/t/***/images/beach.png")
	f("/images/beach.png;URISigningPackage=eyJh.eyJl.c2ln", "/***")
	f("/images/../ann/tulips/1.ts", "/***/1.ts")
	f("/imagesx/beach.png", "/***.png")
}

// Whatever a client sends, a line stays short.
func FuzzWhatIsShownIsBounded(f *testing.F) {
	for _, form := range secretPaths {
		f.Add(fmt.Sprintf(form, strings.Repeat("-/", 1000)))
		f.Add(fmt.Sprintf(form, strings.Repeat("-", 2000)))
	}
	f.Fuzz(func(t *testing.T, path string) {
		if shown := Path(path); len(shown) > (maxNames+1)*(maxName+len("/.clearkey")) {
			t.Errorf("%d bytes", len(shown))
		}
		Secrets{path}.Text(TextWithPaths("'http://" + path))
	})
}

// The tables of the manual are what the log shows.
func TestTheManualsExamplesHold(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/logs.md")
	rows := regexp.MustCompile("(?m)^\\| `(.*/.*)` \\| `(.*)` \\|$").FindAllStringSubmatch(string(page), -1)
	if err != nil || len(rows) == 0 {
		t.Fatalf("%d rows: %v", len(rows), err)
	}
	for _, row := range rows {
		shows(t, TextWithPaths)(row[1], row[2])
	}
}
