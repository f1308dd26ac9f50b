package encoder

import (
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// machines returns the hosts of a fleet, whose database takes some milliseconds for each step.
func machines(n int) (all []*hosts) {
	var mu sync.Mutex
	stored := map[int]Claim{}
	for i := range n {
		all = append(all, &hosts{claims: func(_ string, own Claim) []Claim {
			mu.Lock()
			stored[i] = own
			mu.Unlock()
			time.Sleep(5 * time.Millisecond)
			mu.Lock()
			defer mu.Unlock()
			others := maps.Clone(stored)
			delete(others, i)
			return slices.Collect(maps.Values(others))
		}})
	}
	return all
}

// claimOne returns a lease on an account of two connections; nil: it is refused.
func claimOne(h *hosts, p priority) *lease {
	l := &lease{hosts: h, connection: new(int), channel: &channel{}, priority: p, released: make(chan struct{})}
	if !h.acquire(l, allowance{host: "iptv.example", source: "partner", limit: 2}) {
		return nil
	}
	return l
}

func stateOf(l *lease) string {
	if l == nil {
		return "refused"
	}
	l.hosts.mu.Lock()
	defer l.hosts.mu.Unlock()
	switch {
	case l.revoked:
		return "revoked"
	case l.isGranted():
		return "granted"
	}
	return "waits"
}

// Viewers open channels of one account on several machines, and the provider never sees more connections than it allows.
func TestMachinesKeepTheLimitOfAnAccountTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := machines(3)
		f := func(what string, l *lease, want string) {
			t.Helper()
			time.Sleep(time.Second)
			if got := stateOf(l); got != want {
				t.Errorf("%s: %s, want %s", what, got, want)
			}
		}
		watched, left := claimOne(m[0], needed), claimOne(m[1], lingering)
		f("the first", watched, "granted")
		f("the second", left, "granted")
		next := claimOne(m[2], needed)
		f("the channel without viewers", left, "revoked")
		f("the next channel, while that closes", next, "waits")
		left.release()
		f("the next channel then", next, "granted")
		third := claimOne(m[1], needed)
		f("a third viewer, on a machine that knew of no other", third, "revoked")
		third.release()
		f("a third viewer", claimOne(m[0], needed), "refused")
		f("the first viewer", watched, "granted")
		watched.release()
		next.release()
		time.Sleep(time.Minute)

		all, granted := []*lease{claimOne(m[0], needed), claimOne(m[1], needed), claimOne(m[2], needed)}, 0
		time.Sleep(time.Second)
		for _, l := range all {
			if stateOf(l) == "granted" {
				granted++
			}
			l.release()
		}
		if granted > 2 {
			t.Errorf("%d connections that were requested at once", granted)
		}
		for _, h := range m {
			h.negotiations.Wait()
		}
	})
}

// Two accounts at one host have a connection each, and one account has one under all its host names.
func TestConnectionsAreCountedByAccount(t *testing.T) {
	h := &hosts{}
	f := func(host, source string, want bool) {
		t.Helper()
		l := &lease{hosts: h, connection: new(int), channel: &channel{}, priority: needed}
		if got := h.acquire(l, allowance{host: host, source: source, limit: 1}); got != want {
			t.Errorf("%s at %s: %t", source, host, got)
		}
	}
	f("a.example", "first", true)
	f("a.example", "first", false)
	f("b.example", "first", false)
	f("a.example", "second", true)
}
