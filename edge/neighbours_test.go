package edge

import (
	"fmt"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

// Customers share their carrier's address with neighbours who mistype passwords, and whose apps repeat former links.
func TestNeighboursMistakesRefuseNoCustomer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegister(t)
		links := r.put(subscriber.Subscriber{Name: "ann"}, subscriber.Subscriber{Name: "bob"})
		e := newEdge(t, Options{Subscribers: r.Copy}, &fake{answer: media})
		request := func(method, target string) *web.Request {
			path, query, _ := strings.Cut(target, "?")
			return &web.Request{Method: method, Host: "tv.example.com", Path: path, Query: query,
				Remote: netip.MustParseAddrPort("192.0.2.1:1"), Header: web.NewHeader("User-Agent", "tv")}
		}
		status := func(method, target string) int { return ask(t, e, request(method, target)).Status }
		const segment = "/live/news/hd/1.m4s"
		for i := range 70 {
			status(http.MethodGet, subscriber.LinkPrefix+subscriber.Code(i%50).Text()+segment)
			if got := status(http.MethodPost, fmt.Sprintf("/s/login?username=fan%d&password=typo", i)); got != http.StatusForbidden {
				t.Fatalf("typo %d gets %d", i, got)
			}
		}
		if got := status(http.MethodGet, links[1]+segment); got != http.StatusOK {
			t.Errorf("a link gets %d", got)
		}

		const login = "/s/login?username=ann&password=pw"
		began := time.Now()
		if got := status(http.MethodPost, login); got != http.StatusOK || time.Since(began) > 0 {
			t.Errorf("a password gets %d after %v", got, time.Since(began))
		}
	})
}
