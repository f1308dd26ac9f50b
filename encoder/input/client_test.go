package input

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

func serveHTTP(t *testing.T, h http.HandlerFunc) (host string) {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

// fetched returns the body of an input, or why there is none.
func fetched(t *testing.T, text string) string {
	t.Helper()
	in := parsed(t, text)
	client := in.Client()
	defer client.CloseIdleConnections()
	resp, err := client.Get(in.URL())
	if err != nil {
		return in.Explain(err).Error()
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return string(body)
}

// A partner's server gets what the operator set. The CDN to which it redirects gets no secret.
func TestSecretsStayWithTheInputsOwnServer(t *testing.T) {
	echo := func(w http.ResponseWriter, r *http.Request) {
		for _, name := range []string{"User-Agent", "Referer", "Authorization", "X-Key", "Cookie", "Accept-Encoding"} {
			fmt.Fprintf(w, "%s|", r.Header.Get(name))
		}
	}
	other := serveHTTP(t, echo)
	own := serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/away":
			http.Redirect(w, r, "http://"+other, http.StatusFound)
		case "/camera":
			w.Header().Set("WWW-Authenticate", `Digest realm="camera", nonce="1"`)
			w.WriteHeader(http.StatusUnauthorized)
			echo(w, r)
		case "/login":
			if _, _, ok := r.BasicAuth(); !ok {
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			http.SetCookie(w, &http.Cookie{Name: "session", Value: "1"})
			http.Redirect(w, r, "http://"+r.Host+"/echo", http.StatusFound)
		default:
			echo(w, r)
		}
	})
	const options = "|User-Agent=P&Referer=http://r/&X-Key=k&Cookie=a=b"
	for text, want := range map[string]string{
		own + "/echo":                          defaultAgent + "||||||",
		"me:a@" + own + "/camera":              defaultAgent + "||||||",
		own + "/away?token=hunter2":            defaultAgent + "||||||",
		"me:1#a@" + own + "/login" + options:   "P|http://r/|Basic bWU6MSNh|k|session=1; a=b||",
		"me:1#a@" + own + "/away" + options:    "P|http://r/|||||",
		own + "/echo|Authorization=Bearer a+b": defaultAgent + "||Bearer a+b||||",
	} {
		if got := fetched(t, "http://"+text); got != want {
			t.Errorf("%s: the server gets %s, want %s", text, got, want)
		}
	}
}

// weir reads what FFmpeg reads, and says why not without the URL.
func TestUnusualServers(t *testing.T) {
	host := serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
		switch name := r.URL.Path[1:]; name {
		case "shoutcast":
			c, _, _ := http.NewResponseController(w).Hijack()
			fmt.Fprint(c, "ICY 200 OK\r\nicy-name: Radio\r\n\r\nmedia")
			_ = c.Close()
		case "gzip":
			w.Header().Set("Content-Encoding", "gzip")
			z := gzip.NewWriter(w)
			fmt.Fprint(z, "#EXTM3U")
			_ = z.Close()
		default:
			w.Header().Set("Location", map[string]string{"loop": "/loop?t=hunter2", "local": "file:///hunter2", "broken": "http://[hunter2/"}[name])
			w.WriteHeader(http.StatusFound)
		}
	})
	for path, want := range map[string]string{"shoutcast": "media", "gzip": "#EXTM3U", "loop": "redirects more than 8 times", "local": "redirects to file:", "broken": "Location"} {
		if got := fetched(t, "http://me:hunter2@"+host+"/"+path+"?t=hunter2"); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: %s, want %s", path, got, want)
		}
	}
	if err := parsed(t, "http://h/").Explain(&url.Error{Op: "Get", URL: "http://h/", Err: context.Canceled}); !errors.Is(err, context.Canceled) || err.Error() != "context canceled" {
		t.Error(err)
	}
}

func TestTheProxyIsFFmpegs(t *testing.T) {
	t.Setenv("http_proxy", "http://"+serveHTTP(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "proxy") }))
	source := "http://" + serveHTTP(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "source") })
	for except, want := range map[string]string{"": "proxy", "7.0.0.1": "proxy", "a.example, 127.0.0.1": "source", "*": "source"} {
		t.Setenv("no_proxy", except)
		if got := fetched(t, source); got != want {
			t.Errorf("no_proxy=%s: %s answers", except, got)
		}
	}
}

// A source that sets a new cookie with each segment does not fill the memory, and can still renew its session.
func TestCookiesAreBounded(t *testing.T) {
	in := parsed(t, "http://h/a")
	jar, u := in.Client().Jar, in.Address()
	for i := range 2 * maxCookies {
		jar.SetCookies(u, []*http.Cookie{{Name: "session", Value: fmt.Sprint(i)}, {Name: fmt.Sprint("c", i), Value: "1"}})
	}
	if all := jar.Cookies(u); len(all) != maxCookies || all[0].Value != fmt.Sprint(2*maxCookies-1) {
		t.Errorf("%d cookies, the first is %s", len(all), all[0])
	}
}
