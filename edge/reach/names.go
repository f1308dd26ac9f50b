package reach

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	maxNames      = 256 // viewers choose them
	nameLasts     = time.Minute
	lookupTimeout = time.Second
)

// Names remembers where the host names lead by which viewers come.
type Names struct {
	lookup func(ctx context.Context, host string) ([]netip.Addr, error)

	mu    sync.Mutex // guards known, and what it points to
	known map[string]*name
}

type name struct {
	addresses []netip.Addr // of the last lookup that has succeeded
	until     time.Time
	ready     chan struct{} // closed after the first lookup
	opens     sync.Once     // closes it
}

// NewNames returns Names that asks lookup about each name once a minute at most.
func NewNames(lookup func(ctx context.Context, host string) ([]netip.Addr, error)) *Names {
	return &Names{lookup: lookup, known: map[string]*name{}}
}

// Lookup returns the addresses of a host that the operator has named, and none if DNS does not tell.
func (n *Names) Lookup(ctx context.Context, host string) []netip.Addr {
	all, _ := n.resolve(ctx, host, func(netip.Addr) bool { return true }) // an operator names too few to fill the table
	return all
}

// resolve returns the addresses of a host, and none if DNS does not tell. It does not ask while it has too many other
// names. Those that lead to this machine keep their place. It does not wait for DNS once ctx is done.
func (n *Names) resolve(ctx context.Context, host string, isOwn func(netip.Addr) bool) (_ []netip.Addr, asked bool) {
	if a, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{a.Unmap()}, true
	}
	entry, due := n.claim(strings.ToLower(host), isOwn)
	if entry == nil {
		return nil, false
	}
	if due && ctx.Err() != nil {
		go n.renew(ctx, strings.Clone(host), entry)
	} else if due {
		n.renew(ctx, host, entry)
	}
	if ctx.Err() == nil {
		<-entry.ready // within lookupTimeout
	}
	select {
	case <-entry.ready:
	default:
		return nil, false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return entry.addresses, true
}

// claim returns the entry of a host, and whether the caller has to renew it; nil: there is no room.
func (n *Names) claim(host string, isOwn func(netip.Addr) bool) (entry *name, due bool) {
	now := time.Now()
	n.mu.Lock()
	defer n.mu.Unlock()
	entry = n.known[host]
	if entry == nil {
		maps.DeleteFunc(n.known, func(_ string, old *name) bool {
			return now.Sub(old.until) > time.Hour || now.After(old.until) && !slices.ContainsFunc(old.addresses, isOwn)
		})
		if len(n.known) >= maxNames {
			return nil, false
		}
		entry = &name{ready: make(chan struct{})}
		n.known[strings.Clone(host)] = entry
	}
	due = now.After(entry.until)
	if due {
		entry.until = now.Add(nameLasts)
	}
	return entry, due
}

func (n *Names) renew(ctx context.Context, host string, entry *name) {
	defer entry.opens.Do(func() { close(entry.ready) })
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lookupTimeout) // other viewers wait for it too
	defer cancel()
	found, err := n.lookup(ctx, host)
	if err != nil {
		return // the former addresses stay
	}
	all := make([]netip.Addr, len(found))
	for i, a := range found {
		all[i] = a.Unmap()
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	entry.addresses = all
}
