package input

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// sent returns an input's URL with the options of its requests.
func sent(in Input) string {
	return strings.Join(strings.Fields(fmt.Sprint(in.URL(), " ", in.settings.userAgent, " ", in.settings.headers)), " ")
}

func TestPointerFilesNameTheServersOfOneStream(t *testing.T) {
	f := func(from, file, want string) {
		t.Helper()
		in := parsed(t, from)
		servers, err := in.Servers([]byte(file), in.Address())
		var got []string
		for _, s := range servers {
			got = append(got, strings.TrimSuffix(sent(s), " []"))
		}
		if err != nil {
			got = append(got, err.Error())
		}
		if text := strings.Join(got, ", "); text != want {
			t.Errorf("%q leads to %s, want %s", file, text, want)
		}
	}
	const from = "http://h/radio/a"
	f(from, "\ufeff[playlist]\r\nNumberOfEntries=2\r\nfile2 = http://b/;\r\nTitle2=B\r\nFile1=http://a:8000/s?x=1\r\n", "http://a:8000/s?x=1, http://b/;")
	f(from, "# comment\nhttp://a/1\n\n../100% é.mp3\n//b/2\nrtsp://c/3", "http://a/1, http://h/100%25%20%C3%A9.mp3, http://b/2, rtsp://c/3")
	f(from, "#EXTM3U\n#EXTINF:-1,(#1 - 5/99) Jazz\nhttp://a/\n#EXTINF:-1,Rock\nhttp://b/\n#EXTINF:-1,Jazz - Backup 2\nhttp://c/", "http://a/, http://c/")
	f(from, "#EXTM3U\n#EXTINF:-1 tvg-id=\"a,\",TV 1\nhttp://a/\n#EXTINF:-1,TV 2\nhttp://b/", ErrChannels.Error())
	f(from, "file:///etc/hosts\nargs: -i x\nudp://@:5000\nsrt://:9000\nrtmp://0.0.0.0/a?listen=1\ntest:64x64", "the server sends a playlist without a URL of a stream (http, rtmp, rtsp)")
	f("http://me:pw@h/a|User-Agent=Box&Cookie=c&Referer=r", "http://h/1\nhttp://other/2",
		"http://me:pw@h/1 Box [{Cookie c} {Referer r}], http://other/2 Box [{Referer r}]")

	in := parsed(t, from).Under(Rules{Fenced: true})
	servers, _ := in.Servers([]byte("https://10.0.0.7/a|verify_tls=false"), in.Address())
	if s := servers[0]; !IsRefusal(s.CheckAddress()) || !s.verifies() {
		t.Errorf("an entry has left its list's rules: %+v", s)
	}
}

func FuzzServers(f *testing.F) {
	f.Add("[playlist]\nFile1=http://a/|Cookie=b")
	f.Add("#EXTM3U\n#EXTINF:-1 a=\"b\",c\n../d%")
	f.Fuzz(func(t *testing.T, file string) {
		in := parsed(t, "http://me:pw@h/a")
		servers, _ := in.Servers([]byte(file), in.Address())
		for _, s := range servers {
			if s.URL() == "" || s.Listens() {
				t.Errorf("%q leads to %+v", file, s)
			}
		}
	})
}

// The targets are those that FFmpeg sends.
func TestURLsAreSentAsPlayersSendThem(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/moved" {
			w.Header().Set("Location", "/5% more?a=b c")
			w.WriteHeader(http.StatusFound)
		}
		fmt.Fprint(w, r.RequestURI)
	}))
	defer server.Close()
	for typed, want := range map[string]string{
		`/a b/é100%/x%2F|{.ts?a=b c&d=é%&e=|{^"[x]%41`: "/a%20b/%C3%A9100%25/x%2F%7C%7B.ts?a=b%20c&d=%C3%A9%25&e=%7C%7B%5E%22[x]%41",
		"/moved": "/5%25%20more?a=b%20c",
	} {
		in := parsed(t, server.URL+typed)
		resp, err := in.Client().Get(in.URL())
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := io.ReadAll(resp.Body); string(got) != want {
			t.Errorf("%s is sent as %s", typed, got)
		}
		resp.Body.Close()
	}
}

func TestAListsOptionsReachItsInputsAndItsSecretsOnlyItsHost(t *testing.T) {
	rules := Rules{Options: "|User-Agent=Box&Cookie=c&Referer=r", Home: "https://h"}
	for text, want := range map[string]string{
		"https://H:8443/a":                  "https://H:8443/a Box [{Cookie c} {Referer r}]",
		"http://h/a":                        "http://h/a Box [{Referer r}]",
		"https://cdn/a":                     "https://cdn/a Box [{Referer r}]",
		"https://h/a|user_agent=A&cookie=d": "https://h/a A [{cookie d} {Referer r}]",
		"rtmp://h/a":                        "rtmp://h/a []",
	} {
		if got, given := sent(parsed(t, text).Under(rules)), sent(*parsed(t, rules.Give(text))); got != want || given != want {
			t.Errorf("%s is opened as %s and %s", text, got, given)
		}
	}
	if camera := parsed(t, "rtsp://h/a").Under(rules); valueOf(camera.source, "-user_agent") != "Box" || camera.URL() != "rtsp://h/a" {
		t.Errorf("%q", camera.source)
	}
}
