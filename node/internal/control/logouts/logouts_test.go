package logouts

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
)

func aLogin(holder string) Login {
	return Login{Holder: holder, Secret: "the admin token", Expires: time.Now().Add(time.Hour)}
}

// A node is a running Keeper with links to others.
type node struct {
	*Keeper
	links map[string]Link
	hangs atomic.Bool
	asked atomic.Int32
}

func newNode() *node {
	n := &node{links: map[string]Link{}}
	n.Keeper = Open(Options{Links: func(bool) map[string]Link { return n.links }})
	return n
}

func (n *node) linkTo(name string, to *node, oneWay bool) {
	n.links[name] = Link{OneWay: oneWay, Send: func(ctx context.Context, own api.Logouts) (api.Logouts, error) {
		to.asked.Add(1)
		if to.hangs.Load() {
			<-ctx.Done()
			return api.Logouts{}, ctx.Err()
		}
		return to.Exchange(own)
	}}
}

// aService returns a pair of origins with one edge each.
func aService(t *testing.T) (o1, o2, e1, e2 *node) {
	o1, o2, e1, e2 = newNode(), newNode(), newNode(), newNode()
	o1.linkTo("o2", o2, false)
	o2.linkTo("o1", o1, false)
	e1.linkTo("o1", o1, true)
	e2.linkTo("o2", o2, true)
	for _, n := range []*node{o1, o2, e1, e2} {
		go func() { _ = n.Run(t.Context()) }()
	}
	time.Sleep(time.Minute)
	return o1, o2, e1, e2
}

// A thief of a login tries it at every node, just before and just after its holder logs out at any of them.
func TestALogoutHoldsEverywhereOnceItIsConfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o1, o2, e1, e2 := aService(t)
		all := []*node{o1, o2, e1, e2}
		for i, at := range all {
			l := aLogin(strconv.Itoa(i))
			for j, n := range all {
				if n.HasEnded(t.Context(), l) {
					t.Errorf("login %d has ended at node %d before its logout", i, j)
				}
			}
			if out := at.End(t.Context(), l); len(out.Unconfirmed) > 0 || out.Forgettable {
				t.Errorf("at node %d: %+v", i, out)
			}
			for j, n := range all {
				if !n.HasEnded(t.Context(), l) {
					t.Errorf("the logout at node %d does not hold at node %d", i, j)
				}
			}
		}
	})
}

func TestALoneOriginConfirmsALogoutOnceItsEdgesWouldAskAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin, edge, l := newNode(), newNode(), aLogin("ann")
		edge.linkTo("origin", origin, true)
		before := edge.HasEnded(t.Context(), l)
		origin.End(t.Context(), l)
		if before || !edge.HasEnded(t.Context(), l) {
			t.Errorf("the edge takes the login for ended before the logout (%v), or not after it", before)
		}
	})
}

// Logins of the same second are equal, also at different nodes.
func TestANewLoginHasNotEndedAtAnotherNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o1, _, e1, _ := aService(t)
		l := aLogin("ann")
		o1.End(t.Context(), l)
		l.Expires = e1.Unused(l)
		if e1.HasEnded(t.Context(), l) {
			t.Error("the edge makes a login that it then refuses")
		}
	})
}

func TestANodeThatHangsIsNamedAndCatchesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o1, o2, _, e2 := aService(t)
		o2.hangs.Store(true)
		l := aLogin("ann")
		if out := o1.End(t.Context(), l); len(out.Unconfirmed) != 1 || out.Unconfirmed["o2"] == nil || !out.Forgettable {
			t.Errorf("%+v", out)
		}
		e2.HasEnded(t.Context(), l)
		time.Sleep(timeout)
		began := time.Now()
		e2.HasEnded(t.Context(), l)
		if time.Since(began) > 0 {
			t.Errorf("each request of the page waits %v for an origin that hangs", time.Since(began))
		}
		o2.hangs.Store(false)
		time.Sleep(2 * compareEvery)
		if e2.set.size() != 1 {
			t.Error("an edge that nobody uses has not heard of the logout, and would accept the login while its origin is away")
		}

		o1.asked.Store(0)
		time.Sleep(10 * time.Minute)
		if n := o1.asked.Load(); n > 40 {
			t.Errorf("two nodes that agree with it have asked an origin %d times in ten minutes", n)
		}
		time.Sleep(time.Hour)
		if n := len(o1.set.list().Logouts); n > 0 {
			t.Errorf("%d logouts outlast their logins", n)
		}
	})
}

func TestOnlyAHolderOfTheSecretEndsALogin(t *testing.T) {
	k, l := Open(Options{}), aLogin("ann")
	other := l
	other.Secret = "an edge's own token"
	forged := k.logout(other)
	forged.Key = k.key(l)
	if _, err := k.Exchange(api.Logouts{Logouts: []api.Logout{k.logout(other), forged}}); !errors.Is(err, errForged) {
		t.Errorf("a forged logout: %v", err)
	}
	if k.HasEnded(t.Context(), l) || !k.HasEnded(t.Context(), other) {
		t.Error("the logout holds for the wrong secret")
	}
}

// The value comes from another implementation of PBKDF2 and Ed25519. A stored logout has to keep its key.
func TestTheKeyOfALogoutIsSlowToGuessFrom(t *testing.T) {
	if got := Open(Options{}).key(aLogin("ann")); got != "3arcdDefoUc/q+i0znTuAyaXUeNqmGAtUZqsT/cBafU=" {
		t.Errorf("the key is %s", got)
	}
}

func TestManyLogoutsBringNoLoginBack(t *testing.T) {
	k, l := Open(Options{}), aLogin("bob")
	first, ann := l, l
	ann.Holder = "ann"
	for range maxOfHolder + 2 {
		l.Expires = k.Unused(l)
		k.End(t.Context(), l)
	}
	if !k.HasEnded(t.Context(), first) || k.HasEnded(t.Context(), ann) || k.set.size() != maxOfHolder {
		t.Errorf("%d logouts are kept, and the first one counts: %v", k.set.size(), k.HasEnded(t.Context(), first))
	}
}

func TestALogoutOfAnotherNodeIsStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file, l := filepath.Join(t.TempDir(), "logouts.json"), aLogin("ann")
		k := Open(Options{File: file})
		go func() { _ = k.Run(t.Context()) }()
		if err := os.MkdirAll(file+".new/obstacle", 0o700); err != nil {
			t.Fatal(err)
		}
		if _, err := k.Exchange(api.Logouts{Logouts: []api.Logout{k.logout(l)}}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if len(k.Warnings()) != 1 {
			t.Errorf("while it cannot be stored: %v", k.Warnings())
		}
		if err := os.RemoveAll(file + ".new"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if len(k.Warnings()) > 0 || !Open(Options{File: file}).HasEnded(t.Context(), l) {
			t.Errorf("it is not stored: %v", k.Warnings())
		}
	})
}

// BenchmarkCatchUp has a new node take a week's logouts.
func BenchmarkCatchUp(b *testing.B) {
	for _, n := range []int{1000, 10_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			origin := newNode()
			for i := range n {
				origin.set.add(origin.logout(aLogin(strconv.Itoa(i))))
			}
			for b.Loop() {
				edge := newNode()
				edge.linkTo("origin", origin, true)
				if _, err := edge.reconcile(b.Context(), edge.links["origin"]); err != nil || edge.set.size() != n {
					b.Fatal(edge.set.size(), err)
				}
			}
		})
	}
}
