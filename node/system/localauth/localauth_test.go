package localauth

import (
	"context"
	"net"
	"net/netip"
	"os"
	"testing"
)

// freePort returns a port that is this test's until it ends.
func freePort(t *testing.T) string {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	_, port, _ := net.SplitHostPort(ln.Addr().String())
	return port
}

// issue runs an issuer for a node of that user, until stop is called or the test ends.
func issue(t *testing.T, address string, user int) (credential string, stop func()) {
	t.Helper()
	i, err := Listen(address)
	if err != nil {
		t.Fatal(err)
	}
	i.user = user
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = i.Run(ctx)
	}()
	stop = func() {
		cancel()
		<-ended
	}
	t.Cleanup(stop)
	return i.Credential(), stop
}

func TestEachListenerHasACredentialOfItsOwnWhileItsNodeRuns(t *testing.T) {
	f := func(address, want string) {
		t.Helper()
		if got := Fetch(netip.MustParseAddrPort(address)); got != want {
			t.Errorf("%s has the credential %q, want %q", address, got, want)
		}
	}
	one, two := freePort(t), freePort(t)
	first, stop := issue(t, "127.0.0.1:"+one, os.Geteuid())
	second, _ := issue(t, "0.0.0.0:"+two, os.Geteuid())
	f("127.0.0.1:"+one, first)
	f("[::1]:"+one, "")
	f("127.0.0.1:"+two, second)
	f("[::1]:"+two, second)
	f("192.0.2.1:"+two, "") // Fetch connects only to Unix sockets
	stop()
	f("127.0.0.1:"+one, "")
	if first == second {
		t.Error("two nodes have one credential")
	}
}

func TestOnlyRootAndTheNodesUserReceiveTheCredential(t *testing.T) {
	i := Issuer{user: 999}
	if !serves(0, i.user) || !serves(999, i.user) || serves(1000, i.user) {
		t.Errorf("root: %v, its user: %v, another: %v", serves(0, i.user), serves(999, i.user), serves(1000, i.user))
	}
	address := "127.0.0.1:" + freePort(t)
	issue(t, address, os.Geteuid()+1)
	if got := Fetch(netip.MustParseAddrPort(address)); (got != "") != (os.Geteuid() == 0) {
		t.Errorf("user %d receives %q from another user's node", os.Geteuid(), got)
	}
}
