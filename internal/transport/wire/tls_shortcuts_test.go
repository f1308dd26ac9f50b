package wire

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"weir/internal/transport/web"
)

// An operator whose weir was built with another release of Go learns why it takes more processor time, once.
func TestShortcutsThatDoNotFitAreLogged(t *testing.T) {
	f := func(name string, o TLSOptions, warnings int) {
		t.Helper()
		log := new(logBook)
		o.Log = slog.New(slog.NewTextHandler(log, nil))
		o.Handler = web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return web.Text(200, "ok"), nil })
		_, addr := startTLS(t, o)
		for range 2 {
			c, err := tls.Dial("tcp", addr, insecure("http/1.1"))
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			say(t, c, "GET / HTTP/1.1\nHost: weir\n\n")
			if resp, err := http.ReadResponse(bufio.NewReader(c), nil); err != nil || resp.StatusCode != 200 {
				t.Errorf("%s: %v, %v", name, resp, err)
			}
		}
		if got := strings.Count(log.String(), `level=WARN msg="tls.shortcuts`); got != warnings {
			t.Errorf("%s: %d warnings, want %d: %s", name, got, warnings, log)
		}
	}
	otherRelease := func(*tls.Conn) error { return errors.New("another release") }
	checks := 0
	otherCipher := func(*tls.Conn) error {
		checks++
		if checks == 1 { // of the zero Conn
			return nil
		}
		return errors.New("another cipher")
	}
	f("this release", TLSOptions{}, 0)
	f("another release", TLSOptions{checkShortcuts: otherRelease}, 1)
	f("another cipher", TLSOptions{checkShortcuts: otherCipher}, 1)
	f("turned off", TLSOptions{checkShortcuts: otherRelease, NoShortcuts: true}, 0)
}
