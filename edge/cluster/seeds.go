package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"sync"
	"time"
)

const (
	lookupTime = 2 * time.Second // for all names of one round together
	maxRecords = 64              // of one SRV name, or addresses of one name; DNS returns them in any order
)

// A Resolver resolves names, as *net.Resolver does.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
	LookupSRV(ctx context.Context, service, proto, name string) (cname string, records []*net.SRV, err error)
}

var srvName = regexp.MustCompile(`^_[A-Za-z0-9-]{1,62}\._(tcp|udp)\.[A-Za-z0-9_.-]{1,180}$`)

// isSRV reports whether a seed is the name of SRV records (RFC 2782), which have hosts and ports.
func isSRV(seed string) bool { return srvName.MatchString(seed) }

// SetSeeds replaces [Options.Join] from the next attempt on.
func (c *Cluster) SetSeeds(join []string) { c.join.Store(new(slices.Clone(join))) }

// seeds resolves all of Join concurrently, and returns the addresses found within lookupTime. The
// error is one of those that occurred, for the log: a name may resolve in the next round.
func (c *Cluster) seeds(ctx context.Context) (found []netip.AddrPort, failed error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	_, port, _ := splitHost(c.opts.Bind, -1)
	var wg sync.WaitGroup
	var mu sync.Mutex // guards found and failed
	for _, seed := range *c.join.Load() {
		wg.Go(func() {
			at, err := c.opts.lookUp(ctx, seed, port)
			mu.Lock()
			defer mu.Unlock()
			found = append(found, at...)
			if err != nil {
				failed = fmt.Errorf("look up seed %s: %w", seed, err)
				c.metrics.notJoined.Inc()
			}
		})
	}
	wg.Wait()
	return found, failed
}

// lookUp returns the addresses of a seed. It may return some, and an error for others.
func (o *Options) lookUp(ctx context.Context, seed string, defaultPort int) ([]netip.AddrPort, error) {
	if !isSRV(seed) {
		return o.resolve(ctx, seed, defaultPort)
	}
	_, records, err := o.Resolver.LookupSRV(ctx, "", "", seed)
	if err != nil {
		return nil, err
	}
	var found []netip.AddrPort
	var errs []error
	for _, r := range records[:min(len(records), maxRecords)] {
		if r.Target == "." || r.Port == 0 {
			continue // "the service is decidedly not available at this domain" (RFC 2782)
		}
		at, err := o.addresses(ctx, r.Target, r.Port)
		found, errs = append(found, at...), append(errs, err)
	}
	return found, errors.Join(errs...)
}

// resolve returns the addresses of "host:port", at least one.
func (o *Options) resolve(ctx context.Context, hostport string, defaultPort int) ([]netip.AddrPort, error) {
	host, port, err := splitHost(hostport, max(defaultPort, 0))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	return o.addresses(ctx, host, uint16(port))
}

func (o *Options) addresses(ctx context.Context, host string, port uint16) ([]netip.AddrPort, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.AddrPort{netip.AddrPortFrom(ip, port)}, nil
	}
	ips, err := o.Resolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	at := make([]netip.AddrPort, min(len(ips), maxRecords))
	for i := range at {
		at[i] = netip.AddrPortFrom(ips[i].Unmap(), port)
	}
	return at, nil
}
