// Package dns looks up host names so that a lost query does not hold up the lookups after it.
//
// A [net.Resolver] lets each lookup of a name join the one under way. A node that retries all the time so waits for one
// lost query through all timeouts of resolv.conf, which took 35 to 55 s under Docker Compose.
package dns

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"

	"weir/internal/transport/outside"
)

// shareFor is how long lookups share a resolver. A surge of connections still makes only one query.
const shareFor = time.Second

var system resolvers

// Lookup returns the addresses of host.
func Lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	return system.get().LookupNetIP(ctx, "ip", host)
}

// Dial returns a function that connects within timeout, the lookup included.
func Dial(timeout time.Duration) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if err := outside.CheckAddress(address); err != nil { // without a lookup
			return nil, err
		}
		return Dialer(timeout).DialContext(ctx, network, address)
	}
}

// Dialer returns the dialer for one such connection.
func Dialer(timeout time.Duration) *net.Dialer {
	return &net.Dialer{Timeout: timeout, Resolver: system.get(), Control: outside.Control}
}

// resolvers hands out a resolver, and replaces it after [shareFor].
type resolvers struct {
	dial func(ctx context.Context, network, address string) (net.Conn, error) // to a name server; nil: by the system

	mu      sync.Mutex // guards what follows
	current *net.Resolver
	since   time.Time
}

func (r *resolvers) get() *net.Resolver {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.since) >= shareFor {
		r.current, r.since = &net.Resolver{Dial: r.dial, PreferGo: r.dial != nil}, time.Now()
	}
	return r.current
}
