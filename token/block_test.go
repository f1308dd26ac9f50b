package token

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"
)

var blockedAt = time.Date(2026, 11, 25, 20, 0, 0, 0, time.UTC)

// block puts a block in force as an edge does; a life of 0 lifts it.
func block(t testing.TB, r *Revocations, b Block, life time.Duration) {
	t.Helper()
	x := b.Revocation(blockedAt, max(life, time.Second))
	if life == 0 {
		x.Before = time.Time{}
	}
	x, err := r.Next(x, blockedAt)
	if err == nil {
		err = x.Check()
	}
	if err == nil {
		_, err = r.Keep(x, blockedAt)
	}
	if got, _ := x.Block(); err != nil || got != b {
		t.Fatalf("%+v is kept as %+v: %v", b, got, err)
	}
}

func TestABlockHasItsAddressesForItsTime(t *testing.T) {
	var r Revocations
	f := func(address string, after time.Duration, want bool) {
		t.Helper()
		if got := r.BlocksAddress(netip.MustParseAddr(address), blockedAt.Add(after)); got != want {
			t.Errorf("%s after %v: blocked is %t", address, after, got)
		}
	}
	network := Block{Kind: OfAddress, Value: "192.0.2.0/24"}
	block(t, &r, network, time.Hour)
	block(t, &r, Block{Kind: OfAddress, Value: "192.0.2.7/32"}, 2*time.Hour)
	block(t, &r, Block{Kind: OfAddress, Value: "2001:db8:1::/48"}, time.Hour)
	f("192.0.2.200", 0, true)
	f("::ffff:192.0.2.200", 0, true)
	f("192.0.3.1", 0, false)
	f("2001:db8:1:ff::1%eth0", 0, true)
	f("2001:db8:2::1", 0, false)
	f("192.0.2.200", time.Hour, false)
	f("192.0.2.7", time.Hour, true)
	block(t, &r, network, 0)
	f("192.0.2.200", 0, false)
	block(t, &r, network, time.Minute) // the operator was promised this time, and not the former one
	f("192.0.2.200", 0, true)
	f("192.0.2.200", time.Minute, false)

	if r.ForgetBlocks(blockedAt.Add(2*time.Hour)) || r.MayBlock() {
		t.Error("blocks that have ended are erased at once, or still cost requests a look-up")
	}
	if !r.ForgetBlocks(blockedAt.Add(blockKept+time.Second)) || len(r.All(time.Time{})) > 0 {
		t.Error("the addresses are kept for ever")
	}
}

func TestABlockOfADeviceSparesTheOthers(t *testing.T) {
	var r Revocations
	home, away := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("198.51.100.1")
	long := "\xff" + strings.Repeat("é", maxPlayer)
	for _, v := range []Viewer{{Subject: "ann", Client: home, Player: long[1 : maxPlayer-1]}, {Subject: "bob", Session: "tv", Client: home}} {
		block(t, &r, Block{OfDevice, v.Device().String(), v.Subject + ":x"}, time.Hour)
	}
	block(t, &r, Block{Kind: OfAccount, Value: "eve"}, time.Hour)
	f := func(v Viewer, want bool) {
		t.Helper()
		if r.BlocksViewer(&v, blockedAt) != want || r.BlocksViewer(&v, blockedAt.Add(time.Hour)) {
			t.Errorf("%+v: want blocked %t, for an hour", v, want)
		}
	}
	f(Viewer{Subject: "ann", Client: home, Player: long}, true) // a list has only its valid beginning
	f(Viewer{Subject: "ann", Client: home, Player: "VLC"}, false)
	f(Viewer{Subject: "ann", Client: away, Player: long}, false)
	f(Viewer{Subject: "dan", Client: home, Player: long}, false)
	f(Viewer{Subject: "bob", Session: "tv", Client: away, Player: "VLC"}, true)
	f(Viewer{Subject: "bob", Session: "phone", Client: home}, false)
	f(Viewer{Subject: "eve", Client: away}, true)
	f(Viewer{Client: home}, false)
}

func BenchmarkBlocksAddress(b *testing.B) {
	for _, n := range []int{0, 10, MaxBlocks} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			var r Revocations
			for i := range n {
				block(b, &r, Block{Kind: OfAddress, Value: fmt.Sprintf("10.%d.%d.0/%d", i/256, i%256, 24+i%2*8)}, time.Hour)
			}
			client := netip.MustParseAddr("192.0.2.1")
			r.BlocksAddress(client, blockedAt)
			b.ReportAllocs()
			for b.Loop() {
				_ = r.MayBlock() && r.BlocksAddress(client, blockedAt)
			}
		})
	}
}
