package input

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The settings of a channel must not reveal a stream key or password.
func TestStreamKeysAndPasswordsAreHidden(t *testing.T) {
	f := func(args, want string) {
		t.Helper()
		if got := strings.Join(new(Input).hideSecrets(strings.Fields(args)), " "); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
	f("rtmp://h/live/4f1c2b9a8e7d", "rtmp://h/live/***")
	f("rtmp://h/live/news2", "rtmp://h/live/news2")
	f("-rtmp_playpath abc -rtmp_conn S:abc -srtp_in_params abc", "-rtmp_playpath *** -rtmp_conn *** -srtp_in_params ***")
	f("rtmp://h/live?rtmp_playpath=abc", "rtmp://h/live?rtmp_playpath=***")
	f("rtsp://john.doe:ab/cd@cam/ch0", "rtsp://john.doe:***@cam/ch0")
	f("http://[::1]:80/@news", "http://[::1]:80/@news")
}

// A key in a path is hidden with every protocol. It is also among the secrets that are masked in FFmpeg's log, where
// the URLs of segments repeat it.
func TestKeysInPathsAreHidden(t *testing.T) {
	f := func(before, key, after string) {
		t.Helper()
		in, err := Parse(before + key + after)
		if err != nil {
			t.Fatal(err)
		}
		if got := in.Editable(); got != before+hidden+after || !slices.Contains(in.Secrets(), key) {
			t.Errorf("%s is shown as %s, with the secrets %q", in.Text, got, in.Secrets())
		}
	}
	f("http://edge:8090/t/", "eyJhbGciOiJIUzI1NiJ9.eyJleHAiOjE3OTk5OTk5OTl9.c2ln-bmF0_dXJl", "/live/news/index.m3u8")
	f("rtsps://nvr:7441/", "kQzTrwmbnXplsdfa", "?enableSrtp")
	f("rtsp://nvr/", "x7Kp2mQ9", "")
	f("https://h/hls/", "4f1c2b9a8e7d", ".m3u8")
	f("https://h/", "123e4567-e89b-12d3-a456-426614174000", "/index.m3u8")
	f("https://h/", "x7k2-9fq1-m3zz-8a4b", "/index.m3u8")
	f("https://h/", "c2VjcmV0KEYc2VjcmV0cw==", "/index.m3u8")
	f("https://h/", "exp=1799999999~hmac=9a8e7d4f1c2b", "/index.m3u8")
	f("http://h/live/anna/", "geheim", "/123.ts")
	f("http://h:8080/movie/anna/", "ge;heim", "/123.mkv?a=1")
	f("http://h:8080/anna/", "geheim", "/123")
	f("http://h:8080/anna/", "geheim", "/123.ts")
	f("rtmp://h/live/", "geheimer", "")
	f("rtmp://h/live/", "s3cret-of.anna", "")
	f("rtmp://h/", "x7Kp2mQ9", "/news")
}

// A provider may call its token anything, or take it in the user's place.
func TestSecretsAreHiddenUnderAnyName(t *testing.T) {
	for _, form := range []string{
		"http://h/a.m3u8?st=%s&channel=1", "http://h/a.m3u8?e=1&t=%s", "http://h/a.m3u8?%s", "http://h/a.m3u8?mode=%s", "http://h/a.ts;sid=%s",
		"http://h/a.m3u8#k=%s", "rtsp://h/s?pw=%s", "rtsp://h/channel=1&p=%s", "rtmp://h/live/news?x=%s", "rtmp://h/live?x=%s",
		"srt://h:9000?mode=caller&latency=200&x=%s", "http://%s@h/a.ts", "http://%s:@h/a.ts", "rtsp://%s@h/s",
		"http://h/a.ts|Referer=http://site/?u=%s", "args: -i http://h/a.ts?u=%s", "args: -audible_key %s -i a",
	} {
		for _, secret := range []string{"sesame", "4711", "q9Zx7LmN3pRt5Vw8"} {
			in, err := Parse(fmt.Sprintf(form, secret))
			if got := in.Editable(); err != nil || got != fmt.Sprintf(form, hidden) || !slices.Contains(in.Secrets(), secret) {
				t.Errorf("%s is shown as %s, with the secrets %q: %v", in.Text, got, in.Secrets(), err)
			}
		}
	}
	if got := hide("http://q9Zx7LmN3pRt5Vw8:x@h/a?q9Zx7LmN3pRt5Vw8=1"); got != "http://***:***@h/a?***" {
		t.Error(got)
	}
}

// An operator who edits an input sees its path.
func TestOrdinaryPathsAreShown(t *testing.T) {
	for _, text := range []string{
		"http://h/live/news/index.m3u8",
		"http://h/live/news/720p/index.m3u8",
		"http://h/live/news/1.m3u8",
		"http://h/live/news/@20261125T201500Z/index.m3u8",
		"http://h/live/evening-news-international/news_720p_h264_2500k.m3u8",
		"http://h/vod/mp4:BigBuckBunny_115k.mp4/playlist.m3u8",
		"http://h/my%20film%202026%20part%202.mp4",
		"http://cam/Streaming/Channels/101",
		"rtsp://cam/Streaming/Channels/101",
		"rtsp://cam/h264Preview_01_main",
		"rtsp://cam/axis-media/media.amp",
		"rtsp://cam/cam/realmonitor?channel=1&subtype=0",
		"rtsp://cam/live/ch0/1",
		"rtmp://h/broadcasts/news",
		"udp://10.0.0.1@232.1.1.1:5000?program=101&interface=eth1",
	} {
		if got := hide(text); got != text {
			t.Errorf("%s is shown as %s", text, got)
		}
	}
}

// An error about the subtitles of an HLS input quotes their path, without the rest of the URL.
func TestMaskHidesKeysInErrors(t *testing.T) {
	in, err := Parse("http://edge/t/x7Kp2mQ9.c2ln-bmF0_dXJl/live/news/index.m3u8")
	if err != nil {
		t.Fatal(err)
	}
	if got := in.hideSecrets([]string{"subtitles /t/x7Kp2mQ9.c2ln-bmF0_dXJl/live/news/de.m3u8: EOF"})[0]; got != "subtitles /t/***/live/news/de.m3u8: EOF" {
		t.Error(got)
	}
}

// Whether a word counts as a key depends on this number.
func TestAWordChangesBetweenItsSyllables(t *testing.T) {
	syllable := regexp.MustCompile(`[A-Z]?[a-z]+|[A-Z]+|[0-9]+`)
	words := []string{"a", "Z", "0"}
	for i := 0; len(words[i]) < 6; i++ { // all orders of the classes
		words = append(words, words[i]+"z", words[i]+"A", words[i]+"9")
	}
	for _, word := range words {
		if got, want := changesIn(word), len(syllable.FindAllString(word, -1))-1; got != want {
			t.Errorf("%s changes %d times, want %d", word, got, want)
		}
	}
}

// An import parses each of thousands of inputs several times, and opens none. Their secrets stay known when weir gives
// FFmpeg another source.
func TestSecretsAreFoundOnlyWhenTheyAreNeeded(t *testing.T) {
	const text = "srt://h:9000?passphrase=red%20tulips%21"
	in, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	in.source = []string{"-i", "pipe:0"}
	if got := in.Secrets(); !slices.Contains(got, "red tulips!") {
		t.Errorf("the secrets are %q", got)
	}
	parses := testing.AllocsPerRun(200, func() { in, err = Parse("https://iptv.example/live/user/Secret123/1.m3u8") })
	hides := testing.AllocsPerRun(200, func() { _, _ = in.Secrets(), in.String() })
	if err != nil || parses >= hides {
		t.Errorf("parsing allocates %v times, and hiding the secrets %v times: %v", parses, hides, err)
	}
}
