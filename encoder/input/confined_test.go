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

func TestOnlyAddressesOfTheInternetAreGlobal(t *testing.T) {
	for want, all := range map[bool]string{
		true: "203.0.113.7 2001:db8::1 ::ffff:203.0.113.7 64:ff9b::203.0.113.7",
		false: "127.0.0.2 0.0.0.0 0.1.2.3 10.0.0.1 172.16.0.1 192.168.1.1 169.254.1.1 100.64.0.1 224.0.0.1 255.255.255.255 " +
			":: ::1 fe80::1%eth0 fd00::1 fec0::1 ::10.0.0.1 ::ffff:10.0.0.1 64:ff9b::10.0.0.1 64:ff9b:1::1 2002:a00:1::",
	} {
		for a := range strings.FieldsSeq(all) {
			if isGlobal(netip.MustParseAddr(a)) != want {
				t.Errorf("%s: want %t", a, want)
			}
		}
	}
}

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
