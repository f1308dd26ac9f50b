package input

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
)

// A partner's list cannot have weir request anything from the operator's network. All connections go to the test's server.
func TestAConfinedClientReachesOnlyItsSourcesPrivateHost(t *testing.T) {
	var requests atomic.Int32
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if to := r.FormValue("to"); to != "" {
			http.Redirect(w, r, to, http.StatusFound)
		}
	}))
	defer s.Close()
	byName := strings.Replace(s.URL, "127.0.0.1", "localhost", 1)
	records := map[string]string{"near.example": "127.0.0.1", "far.example": "203.0.113.7", "inner.example": "10.0.0.1"}
	lookup := func(_ context.Context, host string) ([]netip.Addr, error) {
		a, err := netip.ParseAddr(records[host])
		return []netip.Addr{a}, err
	}
	asProxy := func(r *http.Request) (*url.URL, error) {
		if records[r.URL.Host] == "" {
			return nil, nil
		}
		return url.Parse(s.URL)
	}
	for _, c := range []struct {
		own, url string
		requests int32
		want     error
	}{
		{"127.0.0.1", s.URL, 1, nil},
		{"near.example", s.URL, 1, nil},
		{"", s.URL, 0, ErrPrivate},
		{"far.example", byName, 0, ErrPrivate},
		{"", "http://far.example/", 1, nil},
		{"", "http://inner.example/", 0, ErrPrivate},
		{"inner.example", "http://inner.example/", 1, nil},
		{"far.example", "http://far.example/?to=" + s.URL, 1, ErrPrivate},
	} {
		requests.Store(0)
		in, err := Parse(c.url)
		if err != nil {
			t.Fatal(err)
		}
		client := in.clientWithin(fence{c.own, lookup, asProxy})
		resp, err := client.Get(c.url)
		if err == nil {
			resp.Body.Close()
		}
		client.CloseIdleConnections()
		if !errors.Is(in.Explain(err), c.want) || requests.Load() != c.requests {
			t.Errorf("%+v: %v after %d requests", c, err, requests.Load())
		}
	}
}
