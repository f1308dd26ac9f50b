package input

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"weir/internal/base/redact"
)

// A provider's password is in no log, status or error, whatever form its URLs have.
func TestOnlyWhatIsHarmlessOfAnInputIsShown(t *testing.T) {
	for _, form := range []string{
		"http://h/ann/%s/1.ts", "http://h/playlist/ann/%s/m3u_plus", "https://h/%s/index.m3u8", "http://h/live/%s/index.m3u8", "http://h/hls/%s.m3u8",
		"rtsp://h/%s/stream1", "rtmp://h/live/%s", "rtmp://h/%s/news", "args: -i http://h/ann/%s/1.flv",
	} {
		for _, secret := range []string{"tulips", "4711"} {
			in, err := Parse(fmt.Sprintf(form, secret))
			if err != nil {
				t.Fatal(err)
			}
			echo := in.Explain(errors.New("404 No account " + secret)).Error()
			if shown := fmt.Sprint(in.String(), in.Mask(in.source), echo); strings.Contains(shown, secret) || !strings.Contains(in.String(), "://h/") {
				t.Errorf("%s is shown as %s", in.Text, shown)
			}
			if !slices.Contains(in.Unshown(), secret) || echo != "404 No account ***" {
				t.Errorf("%s: %q are hidden, and an error is %q", in.Text, in.Unshown(), echo)
			}
		}
	}
	for _, text := range []string{"http://h:0/ann/tulips/1.ts", "http:///ann/tulips/1.ts", "http://h/ann/tulips/1.ts|verify_tls=perhaps",
		"http://h/1.ts|Referer=http://site/ann/tulips/", "http://h/1.ts|Referer=http%3A%2F%2Fsite%2Fann%2Ftulips", "http://h/1.ts?tulips=1"} {
		in, err := Parse(text)
		if shown := fmt.Sprint(in.String(), in.Mask(in.source), err); strings.Contains(shown, "tulips") {
			t.Errorf("%s is shown as %s", text, shown)
		}
	}
}

// A URL without its scheme is read as a file's name, and an option may have any text.
func TestNoPasswordIsShownOfAFileOrAnOption(t *testing.T) {
	dir := t.TempDir()
	f := func(text, want string) {
		t.Helper()
		in := parsed(t, text)
		if got := in.String(); got != want {
			t.Errorf("%s is shown as %s, want %s", text, got, want)
		}
		echo := redact.Secrets(in.Unshown()).Text(strings.Join(in.source, " "))
		if shown := fmt.Sprint(in.Mask(in.source), in.ShownFileName(), echo); strings.Contains(shown, "tulips") {
			t.Errorf("%s: FFmpeg is shown with %s", text, shown)
		}
	}
	f("tv.example/get.php?username=ann&password=tulips", "tv.example/***")
	f("tv.example:8080/ann/tulips/1.ts", "***")
	f("ann.lee:tulips@tv.example", "***")
	f("//tv/ann/tulips/1.ts", "tv/***")
	f("loop:"+dir+"/tv.example/ann/tulips/1.ts", "loop:"+dir+"/tv.example/***")
	f(dir+"/missing.mp4", dir+"/missing.mp4")
	if err := os.WriteFile(dir+"/Q&A.mp4", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	f(dir+"/Q&A.mp4", dir+"/Q&A.mp4")

	f("http://h/1.ts|Referer=portal.example/ann/tulips/", "http://h/1.ts|Referer=***")
	f("https://h/1.ts|User-Agent=App/1 token=tulips&verify_tls=true", "https://h/1.ts|User-Agent=***&verify_tls=true")
	f("http://h/1.ts|Referer=http://site/?a&tulips=1", "http://h/1.ts|Referer=http://site/?***&***")
	f("args: -re -referer /ann/tulips/ -user_agent -tulips -i http://h/1.ts", "args: -re -referer *** -user_agent *** -i http://h/1.ts")
	f("args: -f mpegts -i tv.example/ann/tulips/1.ts", "args: -f mpegts -i tv.example/***")
	f("args: -f lavfi -i movie=/ann/tulips/1.ts", "args: -f lavfi -i ***")
	f("args: -f decklink -format_code Hi50 -i 'DeckLink SDI'", "args: -f decklink -format_code Hi50 -i DeckLink SDI")
	if _, err := Parse("http:/h/ann/tulips/1.ts"); err == nil || strings.Contains(err.Error(), "tulips") {
		t.Errorf("a URL that lacks a slash: %v", err)
	}
}
