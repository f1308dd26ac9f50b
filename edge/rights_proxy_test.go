package edge

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/subscriber"
	"weir/internal/transport/limit"
	"weir/internal/transport/web"
	"weir/token"
)

const (
	germanNews   = "/live/news/hd/1.m4s"
	proxyWarning = "clients.trusted_proxies"
)

// Both proxies are in Germany, and the edge trusts one.
func TestAProxyLendsNoCountry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const trusted = "10.0.0.1"
		r := newRegister(t)
		r.batches <- (&subscriber.Change{Op: subscriber.Commit, Cursor: "0"}).Append(
			(&subscriber.Change{Op: subscriber.SetPackage, Package: subscriber.Package{Name: "german", All: true, Countries: []string{"DE"}}}).Append(nil))
		<-r.applied
		link := r.put(subscriber.Subscriber{Name: "ann", Packages: []string{"german"}})[0]
		key, _ := token.ParseKey("k1", token.HS256, []byte("raw:0123456789abcdef0123456789abcdef"))
		verifier, err := token.New(token.Options{Keys: []token.Key{key}, Country: atlas{}.Lookup})
		if err != nil {
			t.Fatal(err)
		}
		raw, _ := token.Sign(key, token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/"}, Countries: []string{"DE"}})
		src, _ := signer(t)
		src.Store(verifier)
		clients := limit.New(limit.Rules{Proxies: []netip.Prefix{netip.MustParsePrefix(trusted + "/32")}})
		public := following(t, Options{Countries: atlas{}, Clients: clients}, newLicensor())
		closed := following(t, Options{Countries: atlas{}, Clients: clients, Subscribers: r.Copy, Tokens: src}, newLicensor())
		f := func(status int, from string, fields ...string) {
			t.Helper()
			for path, e := range map[string]*Edge{germanNews: public, link + "/live/sport/hd/1.m4s": closed, "/t/" + raw + "/live/sport/hd/1.m4s": closed} {
				req := comingFrom(from, path, fields...)
				req.HTTP10 = len(fields) == 0 && status == 403 // as nginx with only proxy_pass
				if g := ask(t, e, req); g.Status != status || status == 403 && !strings.Contains(g.text, proxyWarning) {
					t.Errorf("%.20s from %s with %q: %d %s", path, from, fields, g.Status, g.text)
				}
			}
		}
		f(403, inDE)
		f(403, inDE, "X-Forwarded-For", inFR)
		f(403, inDE, "X-Forwarded-For", inDE)
		f(403, inFR, "X-Forwarded-For", inDE)
		f(403, inDE, "Forwarded", "for="+inFR)
		f(403, trusted, "X-Forwarded-Proto", "https")
		f(403, trusted, "X-Forwarded-For", inFR+", "+inDE)
		f(200, trusted, "X-Forwarded-For", inDE)
		f(200, inDE)
		if got := listedFor(t, public, comingFrom(inDE, "/playlist.m3u", "Via", "1.1 proxy")); got != "sport promo" {
			t.Errorf("the list has %q", got)
		}
	})
}

func TestOnlyARealProxyRaisesAWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		forwarded := func(path string, i int) *web.Request {
			return comingFrom(inDE, path, "X-Forwarded-For", fmt.Sprint("198.51.100.", i))
		}
		r := newRegister(t)
		links := r.put(subscriber.Subscriber{Name: "ann"}, subscriber.Subscriber{Name: "bob"}, subscriber.Subscriber{Name: "cat"})
		e := following(t, Options{Countries: atlas{}, Subscribers: r.Copy}, newLicensor())
		const free = "/live/local/hd/1.m4s"
		for i := range 20 {
			ask(t, e, forwarded(germanNews, i))
		}
		ask(t, e, forwarded(free, 0))
		wantWarning(t, e, proxyWarning, false) // strangers at an idle edge

		for i := range 60 { // a stranger, and one customer in an office, beside a viewer at their address
			if got := verdictOn(t, e, comingFrom(inDE, links[0]+germanNews)); got != "private" {
				t.Fatalf("their neighbour gets %s", got)
			}
			ask(t, e, forwarded(free, i))
			ask(t, e, forwarded(links[1]+germanNews, i))
			time.Sleep(5 * time.Second)
			wantWarning(t, e, proxyWarning, false)
		}
		time.Sleep(10 * time.Second) // nobody else arrives
		wantWarning(t, e, proxyWarning, true)
		ask(t, e, comingFrom(inDE, links[0]+germanNews))
		wantWarning(t, e, proxyWarning, false)

		for i, link := range links { // their lists lack the title, so they never request it
			ask(t, e, forwarded(link+"/playlist.m3u", i))
		}
		wantWarning(t, e, proxyWarning, true)
		time.Sleep(11 * time.Minute)
		wantWarning(t, e, proxyWarning, false)
	})
}
