package input

import (
	"slices"
	"strings"
	"testing"
)

func parsed(t *testing.T, text string) *Input {
	t.Helper()
	in, err := Parse(text)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return &in
}

// A line of an IPTV list works as an input, and a URL with a | of its own keeps it.
func TestOptionsFollowTheURL(t *testing.T) {
	f := func(text, url string, options ...string) {
		t.Helper()
		in := parsed(t, text)
		if in.URL() != url {
			t.Errorf("%s has the URL %s", text, in.URL())
		}
		got := in.settings.args(url[:strings.Index(url, ":")])
		if !strings.Contains(strings.Join(in.source, " "), strings.Join(got, " ")) {
			t.Errorf("%s: FFmpeg gets %q, want %q", text, in.source, got)
		}
		if in.Address() != nil && in.settings.userAgent != "" {
			got = append(got, "User-Agent: "+in.settings.userAgent)
		}
		for _, h := range in.settings.headers {
			got = append(got, h.Name+": "+h.Value)
		}
		if !in.verifies() {
			got = append(got, "unverified")
		}
		if !slices.Equal(got, options) {
			t.Errorf("%s has %q, want %q", text, got, options)
		}
	}
	f("http://h/a.ts|User-Agent=Player/1 (X11; a&b)", "http://h/a.ts", "User-Agent: Player/1 (X11; a&b)")
	f(`http://h/a.ts?x=1|user-agent="My+Player%2F1"|referrer=http://r/?a%3D1%26b`, "http://h/a.ts?x=1", "User-Agent: My Player/1", "Referer: http://r/?a=1&b")
	f("http://h/a?ids=1|2|X-Key=a+b=&!apikey=100%&x-key=c+d&", "http://h/a?ids=1|2", "apikey: 100%", "x-key: c+d")
	f("http://h/a|Host=v.example&User-Agent=P", "http://h/a", "User-Agent: P", "Host: v.example")
	f("http://h/a?t=exp=1|hmac=2&b=3", "http://h/a?t=exp=1|hmac=2&b=3")
	f("rtmp://h/live/a|b=c", "rtmp://h/live/a|b=c")
	f("http://h/a|verify_tls=false", "http://h/a", "unverified")
	f("https://h/a", "https://h/a")
	f("https://h/a|verifypeer=FALSE", "https://h/a", "unverified")
	f("rtmps://h/live/a|verify_tls=yes", "rtmps://h/live/a")
	f("rtsp://h/1|User-Agent=P", "rtsp://h/1", "-rtsp_flags", "prefer_tcp", "-user_agent", "P")
	f("rtsp://h/1|rtsp_transport=UDP", "rtsp://h/1", "-rtsp_transport", "udp")
	f("rtsp://h/1|rtsp_transport=multicast", "rtsp://h/1", "-rtsp_transport", "udp_multicast")
	f("rtsps://h/1", "rtsps://h/1", "-rtsp_transport", "tcp")
	if in := parsed(t, "http://h/a.m3u8|User-Agent=P"); in.Kind != HLS {
		t.Errorf("a playlist with options is %s", in.Kind)
	}
}

func TestTheQueryOfAnHTTPSourceIsTheServers(t *testing.T) {
	if parsed(t, "http://h/radio?listen=128").Listens() {
		t.Error("weir waits for the source to connect")
	}
}

func TestOptionsThatAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"http://h/a|X-Key=hunter2%0D%0AHost: x":   "line break",
		"http://h/a|User-Agent=a%0Ab":             "line break",
		"http://h/a|!a%0D%0Ab=hunter2":            "name of a header",
		"http://h/a|Cookie=hunter2&Range=bytes=1": "sets the header Range itself",
		"http://h/a|rtsp_transport=udp":           "for rtsp inputs",
		"https://h/a|verify_tls=maybe":            "true or false",
		"rtsp://h/1|Cookie=hunter2":               "rtsp cannot send Cookie",
		"rtsp://h/1|verify_tls=true":              "rtsp has no certificates",
		"rtsp://h/1|rtsp_transport=sctp":          "tcp, udp, multicast or http",
		"rtsps://h/1|rtsp_transport=udp":          "only be tcp",
		"udp://@239.1.1.1:5000|User-Agent=P":      "udp has no user agent",
		"rtmp://me:1234#hunter2@h/live/a":         "choose another one",
	} {
		if _, err := Parse(text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
}

func TestHeadersThatMayBeSecretsAreHidden(t *testing.T) {
	in := parsed(t, "http://h/a?token=abcdef|User-Agent=P&Authorization=Bearer%20hunter2&Referer=http://r/?key=hunter3&!id=hunter4")
	if got, want := in.Editable(), "http://h/a?token=***|User-Agent=P&Authorization=***&Referer=http://r/?key=***&!id=***"; got != want {
		t.Errorf("shown as %s", got)
	}
	if got := parsed(t, Join("http://h/a", Option{"Referer", "http://r/?id=1&token=hunter3"})).String(); got != "http://h/a|Referer=***" {
		t.Errorf("shown as %s", got)
	}
	if got := strings.Join(in.Mask(in.source), " "); strings.Contains(got, "hunter") || !slices.Contains(in.Secrets(), "Bearer hunter2") {
		t.Errorf("FFmpeg is shown with %s, and the secrets are %q", got, in.Secrets())
	}
}

// Any value comes back from the text form as it was, and is either refused or on one line.
func FuzzOptions(f *testing.F) {
	f.Add("Referer", "http://r/?a=1&b=%20|Origin=x")
	f.Add("user_agent", `"a+b"`)
	f.Add("apikey", "a\r\nHost: x")
	f.Fuzz(func(t *testing.T, name, value string) {
		text := Join("http://h/a?x=1|2", Option{"X-First", "1"}, Option{name, value})
		in, err := Parse(text)
		if err != nil {
			return
		}
		if address, got := Cut(in.Text); address != "http://h/a?x=1|2" || len(got) != 2 || got[1] != (Option{canonical(name), strings.TrimSpace(value)}) {
			t.Errorf("%q is read as %q %q", text, address, got)
		}
		if slices.ContainsFunc(in.settings.headers, func(h Option) bool { return strings.ContainsAny(h.Name+h.Value, "\r\n") }) {
			t.Errorf("%q gives %q", text, in.settings.headers)
		}
	})
}

// Operators paste a camera's password as it is.
func TestPasswordsNeedNoEncoding(t *testing.T) {
	for _, password := range []string{"1234#abcd", "1234/abcd", "1234?abcd", "#1", "pass#word", "Admin@123#", "a/b?c#d", "100%", "a b^c[d]|e", "pä:ss"} {
		in := parsed(t, "rtsp://admin:"+password+"@10.0.0.7:554/ch0?user=a@b")
		user, rest, _ := strings.Cut(strings.TrimPrefix(in.URL(), "rtsp://"), "@")
		if unescape(user) != "admin:"+password || strings.ContainsAny(user, "/?# ") || rest != "10.0.0.7:554/ch0?user=a@b" {
			t.Errorf("%s: FFmpeg gets %s", password, in.URL())
		}
		if got := in.String(); got != "rtsp://admin:***@10.0.0.7:554/ch0?user=***" {
			t.Errorf("%s is shown as %s", password, got)
		}
	}
	if in := parsed(t, "http://admin:1234#abcd@cam/video"); in.Host() != "cam" {
		t.Errorf("the host is %s", in.Host())
	}
	for _, text := range []string{"http://origin1:8080/live/news/@1700000000/index.m3u8", "http://udpxy:4022/udp/@239.1.1.1:1234", "http://tv:81/a?user=me@mail.example", "rtsp://proxy:554/rtsp://a:b@10.0.0.7/1"} {
		if in := parsed(t, text); in.URL() != text {
			t.Errorf("%s is read as %s", text, in.URL())
		}
	}
}

func TestAdvice(t *testing.T) {
	for text, want := range map[string]string{
		"https://h/a|verify_tls=false":          "",
		"http://h/a":                            "",
		"http://h/a?user_agent=P":               "goes to the server",
		"http://admin:1234/abcd@10.0.0.7/video": "write / as %2F",
		"http://udpxy:4022/udp/@239.1.1.1:1234": "",
	} {
		if got := strings.Join(parsed(t, text).Advice(), "; "); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %q, want %q", text, got, want)
		}
	}
}
