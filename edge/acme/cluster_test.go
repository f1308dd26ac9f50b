package acme

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/cluster"
	"weir/internal/transport/web"
)

// A neighbour is another edge, which has no tls.acme while it has no Manager.
type neighbour struct{ atomic.Pointer[Manager] }

func (*neighbour) Name() string { return "neighbour" }

func (n *neighbour) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if m := n.Load(); m != nil {
		return m.Serve(ctx, req)
	}
	return web.ErrorResponse(ErrOff), nil
}

func askFor(ctx context.Context, m *Manager, host, token string) (*web.Response, error) {
	others := web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return web.Text(418, ""), nil })
	return m.Before(others).Serve(ctx, &web.Request{Method: http.MethodGet, Host: host, Path: challengePath + token})
}

// A rollout changes the CA and adds a name. The new edge serves the old certificate, does not wait for the old
// edge's order, and has its challenges answered there.
func TestEdgesThatDifferHelpEachOther(t *testing.T) {
	const radio = "radio.example.com"
	old := edge("old", someCA, "secret")
	old.adopt(tv, issued(someCA, time.Now()), true)
	old.with(tv, func(e *entry) { e.claimed, e.retryAt, e.Failures = true, time.Now().Add(time.Hour), 3 })
	old.keepAccount(&account{CA: someCA, Email: "ops@example.com"})
	m := edge("new", "https://next.example/dir", "secret", &link{to: old})
	s := m.current()
	v := m.survey(t.Context(), s, tv)
	if st := m.standing(v, s, tv); len(m.Certificates()) != 1 || st != (standing{first: true}) || v.responses["old"].Account != nil {
		t.Errorf("%d certificates, %+v, account %v", len(m.Certificates()), st, v.responses["old"].Account)
	}
	if m.survey(t.Context(), s, tv).responses["old"].Reports[tv].Certificate != nil {
		t.Error("the certificate is sent again")
	}
	for _, name := range []string{tv, radio} {
		for _, kind := range []string{byHTTP, byTLS} {
			m.broadcast(t.Context(), &request{CA: s.CA, Challenge: &challenge{Name: name, Type: kind, Token: "t", Answer: "t.a"}})
		}
		_, err := old.Prove(&tls.ClientHelloInfo{ServerName: name})
		if status := must(askFor(t.Context(), old, name, "t")).Status; status != 200 || err != nil {
			t.Errorf("%s: HTTP-01 %d, TLS-ALPN-01 %v", name, status, err)
		}
	}
}

func TestChallengesAreBoundedAndEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := edge("a", someCA, "secret")
		for i := range maxChallenges + 1 {
			time.Sleep(time.Millisecond)
			if err := m.learn(challenge{Name: "radio.example.com", Type: byHTTP, Token: fmt.Sprint(i)}, true); err != nil {
				t.Fatal(err)
			}
		}
		status := func(token string) int { return must(askFor(t.Context(), m, "radio.example.com", token)).Status }
		if status("0") != 418 || status("1") != 200 {
			t.Error("the oldest challenge alone must make room")
		}
		time.Sleep(orderTimeout)
		if status(fmt.Sprint(maxChallenges)) != 418 {
			t.Error("a challenge outlives its order")
		}
	})
}

// Edges get tls.acme one by one. The first one's order fails at the other, and is repeated as soon as that can answer.
func TestAnOrderIsRepeatedWhenAllEdgesCanAnswer(t *testing.T) {
	n := &neighbour{}
	m := edge("first", someCA, "secret", n)
	s := m.current()
	fail := func() {
		m.failed(s, tv, &refusal{err: ErrOff, challenge: true}, m.survey(t.Context(), s, tv), tally{})
	}
	waits := func() bool { return m.standing(m.survey(t.Context(), s, tv), s, tv).backoff > 0 }
	fail()
	if !waits() {
		t.Error("no backoff while an edge has no tls.acme")
	}
	n.Store(edge("neighbour", someCA, "secret"))
	if waits() {
		t.Error("the backoff outlasts its cause")
	}
	fail()
	if !waits() {
		t.Error("no backoff after a failure that has another cause")
	}
}

// A new edge is not ready while the others may have a certificate for it, and is ready before it orders.
func TestStartingEnds(t *testing.T) {
	f := func(other func() *Manager, ready, orders time.Duration) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			n := &neighbour{}
			n.Store(other())
			m := edge("new", someCA, "secret", n) // without a listener its orders fail before they reach a CA
			time.Sleep(time.Minute)               // a large cache is read
			go m.Run(t.Context())
			began := time.Now()
			await := func(what string, want time.Duration, done func() bool) {
				for synctest.Wait(); !done() && time.Since(began) < time.Minute; {
					time.Sleep(10 * time.Millisecond)
				}
				if got := time.Since(began); got < want || got > want+1500*time.Millisecond {
					t.Errorf("%s after %v, want %v", what, got, want)
				}
			}
			await("ready", ready, func() bool { return !m.Starting() })
			await("order", orders, func() (failed bool) {
				m.with(tv, func(e *entry) { failed = e.Failures > 0 })
				return failed
			})
		})
	}
	with := func(age time.Duration) func() *Manager {
		return func() *Manager {
			m := edge("neighbour", someCA, "secret")
			m.stopped = true
			if age > 0 {
				m.adopt(tv, issued(someCA, time.Now().Add(-age)), true)
			}
			return m
		}
	}
	f(with(70*day), 0, settleFor)
	f(with(0), settleFor, 2*settleFor)
	f(func() *Manager { return nil }, startingFor, patience)
}

// The halves of a split cluster have each ordered. At the next renewal the edges return to one certificate.
func TestASplitHeals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var peers []cluster.Peer
		a, b := edge("a", someCA, "secret"), edge("b", someCA, "secret")
		a.o.Peers = func() []cluster.Peer { return peers }
		a.adopt(tv, issued(someCA, time.Now()), true)
		time.Sleep(day)
		b.adopt(tv, issued(someCA, time.Now()), true)
		time.Sleep(59 * day)
		a.obtain(t.Context(), a.due())
		peers = []cluster.Peer{&link{to: b}}
		a.obtain(t.Context(), a.due())
		if !a.Certificates()[0].Leaf.Equal(b.Certificates()[0].Leaf) || len(a.due()) > 0 || a.names[tv].Failures > 0 {
			t.Error("the edge does not take the other half's newer certificate in place of an order")
		}
	})
}
