package upstream

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	lookupInterval = 5 * time.Second // between two DNS lookups: many connections are made at once, and then none for minutes
	maxStale       = time.Hour       // how long addresses are used while DNS lookups fail
)

// A resolver finds and remembers the addresses of one upstream's host name.
type resolver struct {
	lookup  func(ctx context.Context, host string) ([]netip.Addr, error)
	log     *slog.Logger
	metrics *metrics

	mu       sync.Mutex
	addrs    []netip.Addr // guarded by mu; replaced, never changed
	found    time.Time    // guarded by mu; when addrs were found
	lookedUp time.Time    // guarded by mu; when the last lookup ended
	failing  bool         // guarded by mu; the last lookup failed
	next     int          // guarded by mu; counts connections
}

// resolve returns the addresses of host in the order in which to try them. It makes a DNS lookup for each
// connection, but not twice within lookupInterval. If DNS says that the name does not exist resolve fails; if the
// lookup itself fails the known addresses are used.
func (r *resolver) resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	if a, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{a}, nil
	}
	now := time.Now()
	r.mu.Lock()
	if len(r.addrs) > 0 && now.Sub(r.lookedUp) < lookupInterval {
		defer r.mu.Unlock()
		return r.rotated(), nil
	}
	known := len(r.addrs) > 0
	r.mu.Unlock()
	if known { // a lookup that hangs leaves time to connect to a known address
		if end, ok := ctx.Deadline(); ok {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, end.Sub(now)/2)
			defer cancel()
		}
	}
	found, err := r.lookup(ctx, host)
	if err == nil && len(found) == 0 {
		err = &net.DNSError{Err: "no address", Name: host, IsNotFound: true}
	}
	addrs, failure, err := r.update(found, err, time.Now())
	if failure != nil {
		r.log.Warn("DNS lookup failed, using the addresses known from before", "address", host, "error", failure)
	}
	return addrs, err
}

// update takes in the result of a lookup. Failure is the first one in a row for which the known addresses stand
// in.
func (r *resolver) update(found []netip.Addr, err error, now time.Time) (addrs []netip.Addr, failure, _ error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var dns *net.DNSError
	switch {
	case err == nil:
		r.metrics.lookups.WithLabelValues("ok").Inc()
		r.addrs, r.found, r.lookedUp, r.failing = interleave(found), now, now, false
		return r.rotated(), nil, nil
	case errors.As(err, &dns) && dns.IsNotFound:
		r.addrs = nil
	case len(r.addrs) > 0 && now.Sub(r.found) < maxStale:
		r.metrics.lookups.WithLabelValues("kept").Inc()
		r.lookedUp = now
		if !r.failing {
			r.failing, failure = true, err
		}
		return r.rotated(), failure, nil
	}
	r.metrics.lookups.WithLabelValues("failed").Inc()
	return nil, nil, err
}

// interleave alternates IPv6 and IPv4 addresses, beginning with the family of the first (RFC 8305 section 4).
func interleave(found []netip.Addr) []netip.Addr {
	var same, other []netip.Addr
	for _, a := range found {
		a = a.Unmap()
		switch {
		case slices.Contains(same, a) || slices.Contains(other, a):
		case a.Is4() == found[0].Unmap().Is4():
			same = append(same, a)
		default:
			other = append(other, a)
		}
	}
	out := make([]netip.Addr, 0, len(found))
	for i := range max(len(same), len(other)) {
		if i < len(same) {
			out = append(out, same[i])
		}
		if i < len(other) {
			out = append(out, other[i])
		}
	}
	return out[:min(len(out), maxAddresses)]
}

// rotated returns the known addresses, beginning with another one of the preferred family each time, so that
// connections spread over them. The caller holds mu.
func (r *resolver) rotated() []netip.Addr {
	var firsts []int
	for i, a := range r.addrs {
		if a.Is4() == r.addrs[0].Is4() {
			firsts = append(firsts, i)
		}
	}
	at := firsts[r.next%len(firsts)]
	r.next++
	return slices.Concat(r.addrs[at:], r.addrs[:at])
}
