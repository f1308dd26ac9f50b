package input

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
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
