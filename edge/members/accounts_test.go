package members

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"testing"

	"weir/edge/cluster"
	"weir/edge/internal/visits"
	"weir/internal/transport/web"
	"weir/token"
)

// A listedBook has exactly these sessions.
type listedBook []visits.Visit

func (b listedBook) List(match func(*visits.Visit) bool, most int) (some []visits.Over, all int) {
	for _, v := range b {
		if match(&v) {
			some = append(some, visits.Over{Visit: v})
		}
	}
	return some[:min(len(some), most)], len(some)
}

// bookOf reads sessions such as "shop/1001@192.0.2.7". That of a viewer without an account is "player/@192.0.2.7".
func bookOf(sessions string) (b listedBook) {
	for s := range strings.FieldsSeq(sessions) {
		who, address, _ := strings.Cut(s, "@")
		v := visits.Visit{Client: netip.MustParseAddr(address)}
		v.Issuer, v.Subject, _ = strings.Cut(who, "/")
		if v.Subject == "" {
			v.Issuer, v.Player = "", v.Issuer
		}
		b = append(b, v)
	}
	return b
}

// An otherEdge is a peer that is silent, or of release 1.2, if its name says so.
type otherEdge struct{ *SessionList }

func (e otherEdge) Name() string { return e.Edge }

func (e otherEdge) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	switch e.Edge {
	case "silent":
		return nil, errors.New("timeout")
	case "1.2":
		req.Query = strings.Replace(req.Query, kindParameter+"=", "unknown=", 1)
	}
	return e.SessionList.Serve(ctx, req)
}

// An operator hears how many customers a block would hit, wherever they play.
func TestABlockCountsTheAccountsOfAllEdges(t *testing.T) {
	f := func(value, own, edge, theirs, want string) {
		t.Helper()
		b := token.Block{Kind: token.OfAccount, Value: value}
		if strings.Contains(value, "/") {
			b.Kind = token.OfAddress
		}
		peers := []cluster.Peer{otherEdge{&SessionList{Edge: edge, Own: bookOf(theirs)}}}
		l := &SessionList{Own: bookOf(own), Peers: func() []cluster.Peer { return peers }, Log: slog.New(slog.DiscardHandler)}
		hit := l.Blocked(t.Context(), b)
		if got := strings.TrimPrefix(string(hit.Lockout()), "this shuts out "); got != want {
			t.Errorf("%s beside the edge %s: %q, want %q", value, edge, got, want)
		}
	}
	for _, edge := range []string{"e2", "1.2"} {
		f("192.0.2.7/32", "a/ann@192.0.2.7 a/ann@192.0.2.7", edge, "a/ann@192.0.2.7 a/bob@192.0.2.8", "")
		f("192.0.2.0/24", "a/ann@192.0.2.7", edge, "a/ann@192.0.2.7 a/bob@192.0.2.8 a/eve@192.0.3.1", "2 accounts")
		f("2001:db8::/48", "a/ann@2001:db8::", edge, "a/bob@2001:db8:0:1:: a/eve@2001:db8:1::", "2 accounts")
		f("2001:db8::7/128", "a/ann@2001:db8::", edge, "a/bob@2001:db8:: a/eve@2001:db8:0:1::", "2 accounts")
		f("1001", "shop/1001@192.0.2.7 shop/1002@192.0.2.7", edge, "shop/1001@192.0.2.8", "")
		f("1001", "shop/1001@192.0.2.7", edge, "reseller/1001@192.0.2.8", "2 accounts")
		f("192.0.2.7/32", "vlc/@192.0.2.7", edge, "vlc/@192.0.2.7", "")
		f("192.0.2.7/32", "vlc/@192.0.2.7 a/ann@192.0.2.7", edge, "mpv/@192.0.2.7", "1 account and 2 viewers without an account")
	}
	f("192.0.2.7/32", "a/ann@192.0.2.7", "silent", "", "1 account, and perhaps more at the edges that do not respond (silent)")

	restreamer := strings.Repeat("a/eve@192.0.2.7 ", 1500)
	f("192.0.2.7/32", "", "e2", restreamer+"a/ann@192.0.2.7", "2 accounts")
	f("192.0.2.7/32", "", "1.2", restreamer+"a/ann@192.0.2.7", "1 account, and perhaps more that could not be counted")
}

// BenchmarkBlocked counts the customers behind one proxy.
func BenchmarkBlocked(b *testing.B) {
	for _, n := range []int{20_000, 200_000} {
		book := make(listedBook, n)
		for i := range book {
			book[i] = visits.Visit{Subject: fmt.Sprint("customer", i), Client: netip.MustParseAddr("192.0.2.7")}
		}
		peers := []cluster.Peer{otherEdge{&SessionList{Own: book}}}
		l := &SessionList{Own: book, Peers: func() []cluster.Peer { return peers }, Log: slog.New(slog.DiscardHandler)}
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			for b.Loop() {
				if hit := l.Blocked(b.Context(), token.Block{Kind: token.OfAddress, Value: "192.0.2.7/32"}); hit.All != 2*n {
					b.Fatal(hit.All, hit.Silent)
				}
			}
		})
	}
}
