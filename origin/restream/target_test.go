package restream

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestTargetsAreShownWithoutTheirSecrets(t *testing.T) {
	for text, want := range map[string]string{
		"rtmp://live.example/app/s3cret":                                   "rtmp://live.example/app/***",
		" RTMPS://live.example:443/a/b/s3cret?auth=s3cret/x#y|audio=de":    "rtmps://live.example:443/a/b/***|audio=de",
		"rtmp://live.example/s3cret/":                                      "rtmp://live.example/***",
		"srt://[::1]:9000?streamid=#!::r=s3cret,m=publish&latency=200":     "srt://[::1]:9000?streamid=***&latency=200",
		"srt://h.example:9000?Passphrase=s3cret+s3cret%26&mode=caller":     "srt://h.example:9000?passphrase=***&mode=caller",
		"udp://@239.1.1.1:5000?ttl=4&pkt_size=1316|rendition=hd&audio=deu": "udp://@239.1.1.1:5000?ttl=4&pkt_size=1316|rendition=hd&audio=deu",
	} {
		target, err := Parse(text)
		if err != nil || Mask(text) != want {
			t.Fatalf("%s is shown as %s: %v", text, Mask(text), err)
		}
		if said := target.explain(errors.New(target.key + target.app + target.streamID + target.passphrase)); strings.Contains(said, "s3cret") {
			t.Errorf("%s: an error says %s", text, said)
		}
	}
	a, _ := Parse("rtmp://live.example/app/inst/key?a=b")
	b, _ := Parse("srt://h.example:1?streamid=#!::r=a,m=publish&latency=200000")
	if a.address != "live.example:1935" || a.app != "app/inst" || a.key != "key?a=b" || b.streamID != "#!::r=a,m=publish" || b.latency != 200*time.Millisecond {
		t.Errorf("%#v\n%#v", a, b)
	}
}

func TestBadTargetsAreRefusedWithoutTheirText(t *testing.T) {
	for text, want := range map[string]string{
		"s3cret": "write a URL", "http://h.example/s3cret": "write a URL", "rtmp://h.example/%s3cret": "write a URL", "srt://:9000?streamid=s3cret": "write a URL",
		"rtmp://h.example": "stream key", "rtmp://me:s3cret@h.example/a/b": "password", "udp://239.1.1.1": "port", "srt://h.example:70000": "port",
		"srt://h.example:1?passphrase=s3cret": "10 to 79", "srt://h.example:1?s3cret": "takes only streamid", "srt://h.example:1?mode=listener": "only caller",
		"udp://239.1.1.1:1?ttl=0": "ttl", "rtmp://h.example/a/b|s3cret": "takes only rendition",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error()+Mask(text), "s3cret") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestAddressesWorkAsServicesGiveThem(t *testing.T) {
	if _, err := Parse("srt://h.example:6000?mode=caller&transtype=live&streamid=a.stream,mode:publish"); err != nil {
		t.Error(err)
	}
	kick, _ := Parse("rtmps://a" + ivsDomain + "/s3cret")
	if kick.app != "app" || kick.key != "s3cret" || kick.Advice() != "" {
		t.Errorf("%#v", kick)
	}
	other, _ := Parse("rtmps://h.example/s3cret")
	if said := other.explain(errClosed); !strings.Contains(said, "rtmps://HOST/app/KEY") {
		t.Error(said)
	}
}

func FuzzParse(f *testing.F) {
	f.Add("rtmp://h.example/app/key?a=b|rendition=hd")
	f.Add("srt://h.example:1?streamid=#!::r=a&latency=1")
	f.Fuzz(func(t *testing.T, text string) {
		if target, err := Parse(text); err == nil && (target.address == "" || target.String() == "") {
			t.Errorf("%#v", target)
		}
	})
}

// Some servers take the account before the stream key.
func TestTheStatusHasOnlyWhatIsHarmlessOfATarget(t *testing.T) {
	if got := harmless("rtmp://h.example/live/s3cret/key|audio=de"); got != "rtmp://h.example/live/***|audio=de" {
		t.Error(got)
	}
}
