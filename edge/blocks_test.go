package edge

import (
	"context"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/subscribers"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/limit"
	"weir/internal/transport/web"
	"weir/token"
)

// A blockedEdge is a public edge with the subscribers ann and bob, behind a proxy.
type blockedEdge struct {
	*testing.T
	edge     *Edge
	revoked  token.Revocations
	ann, bob string
}

const proxyAddress = "10.0.0.1"

func newBlockedEdge(t *testing.T) *blockedEdge {
	b, r := &blockedEdge{T: t}, newRegister(t)
	links := r.put(subscriber.Subscriber{Name: "ann"}, subscriber.Subscriber{Name: "bob"})
	b.ann, b.bob = links[0], links[1]
	clients := limit.New(limit.Rules{Proxies: []netip.Prefix{netip.MustParsePrefix(proxyAddress + "/32")}})
	b.edge = newEdge(t, Options{Subscribers: r.Copy, Public: true, Clients: clients, Revoked: &b.revoked}, &fake{answer: media})
	return b
}

func (b *blockedEdge) block(kind token.BlockKind, value string) {
	if _, err := b.revoked.Add(token.Block{Kind: kind, Value: value}.Revocation(time.Now(), time.Minute), time.Now()); err != nil {
		b.Fatal(err)
	}
}

func viaProxy(path, client, player string) *web.Request {
	req := newRequest("GET", path, "X-Forwarded-For", client, "User-Agent", player)
	req.Remote = netip.MustParseAddrPort(proxyAddress + ":1234")
	return req
}

// gets checks the reason for which a request is refused; "": it is served.
func (b *blockedEdge) gets(req *web.Request, reason string) {
	b.Helper()
	if g := ask(b.T, b.edge, req); (g.Status == 200) != (reason == "") || !strings.HasPrefix(g.text, reason) {
		b.Errorf("%s: %d %.80s, want %q", req.Path, g.Status, g.text, reason)
	}
}

// running starts a response that lasts, and returns what tells why it has ended by the next check.
func (b *blockedEdge) running(req *web.Request) func() string {
	var q parsedRequest
	route := b.edge.router.defaultRoute
	if err := admit(b.Context(), route.access, req, &q); err != nil {
		b.Fatal(err)
	}
	w := route.viewers.progressive.watcher.watch(b.Context(), req, &q)
	b.Cleanup(w.Close)
	return func() string {
		time.Sleep(watchEvery)
		synctest.Wait()
		return web.ReasonOf(context.Cause(w.Context()))
	}
}

func TestABlockedAddressGetsNothingUntilTheBlockEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBlockedEdge(t)
		const segment, stream = "/live/news/hd/1.m4s", "/live/news/index.ts"
		subscribed, anonymous := b.running(viaProxy(b.ann+stream, "192.0.2.7", "VLC")), b.running(viaProxy(stream, "192.0.2.8", "VLC"))
		elsewhere := b.running(viaProxy(b.ann+stream, "198.51.100.7", "VLC"))
		b.block(token.OfAddress, "192.0.2.0/24")
		b.block(token.OfAddress, "10.0.0.0/16")
		if got := subscribed() + " " + anonymous() + " " + elsewhere(); got != "address_blocked address_blocked " {
			t.Errorf("the running responses have ended by %q", got)
		}
		for _, path := range []string{segment, b.ann + segment, b.ann + "/playlist.m3u", b.ann + "/live/news/index.mpd"} {
			b.gets(viaProxy(path, "192.0.2.7", "VLC"), "address_blocked")
		}
		if _, err := b.edge.router.defaultRoute.access.Login(viaProxy("/", "192.0.2.7", "VLC"), "ann", "pw"); web.ReasonOf(err) != "address_blocked" {
			t.Errorf("the login: %v", err)
		}
		b.gets(viaProxy(b.ann+segment, "198.51.100.7", "VLC"), "")
		b.gets(viaProxy(b.ann+segment, "", "the proxy's health check"), "")
		want(t, "refusals", counted(b.edge, "weir_edge_refused_total", "address_blocked"), 6)
		time.Sleep(time.Minute)
		b.gets(viaProxy(b.ann+segment, "192.0.2.7", "VLC"), "")
	})
}

// The player asks again at once with the same link, while the household goes on watching.
func TestAnEndedDeviceStaysOutAndTheOthersPlayOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBlockedEdge(t)
		const segment, stream, home = "/live/news/hd/1.m4s", "/live/news/index.ts", "2001:db8::7"
		pirate, television := b.running(viaProxy(b.ann+stream, home, "Lavf")), b.running(viaProxy(b.ann+stream, home, "VLC"))
		device := token.Viewer{Issuer: subscribers.Issuer, Subject: "ann", Client: netip.MustParseAddr("2001:db8::"), Player: "Lavf"}
		b.block(token.OfDevice, device.Device().String())
		if got := pirate() + " " + television(); got != "session_ended " {
			t.Errorf("the running responses have ended by %q", got)
		}
		for _, path := range []string{segment, stream, "/live/sport/index.m3u8", "/live/news/index.mpd", "/live/news/@1700000000-1700000060/video.mp4"} {
			b.gets(viaProxy(b.ann+path, "2001:db8::8", "Lavf"), "session_ended")
		}
		b.gets(viaProxy(b.ann+segment, home, "VLC"), "")
		b.gets(viaProxy(b.bob+segment, home, "Lavf"), "")

		b.block(token.OfAccount, "ann")
		if got := television(); got != "session_ended" {
			t.Errorf("the account's other response has ended by %q", got)
		}
		b.gets(viaProxy(b.ann+segment, "192.0.2.7", "Kodi"), "session_ended")
		b.gets(viaProxy(b.bob+segment, home, "VLC"), "")
		time.Sleep(time.Minute)
		b.gets(viaProxy(b.ann+segment, home, "Lavf"), "")
	})
}
