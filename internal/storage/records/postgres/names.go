package postgres

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"weir/internal/base/faultlog"
)

// lookupWait is how long connections wait for DNS if it has been asked for the host before. pgx looks up all hosts of
// a URL in turn before it connects, and a node has half of fleet.lease to renew its lease.
const lookupWait = 200 * time.Millisecond

// An addressBook remembers the addresses of the database's hosts. A pool opens connections at any time, so without it
// a name server that stalls would cost the node its lease, and with that its channels.
type addressBook struct {
	ask    pgconn.LookupFunc // asks DNS, within the timeouts of resolv.conf
	log    *slog.Logger
	faults faultlog.Log

	mu    sync.Mutex
	hosts map[string]hostEntry // guarded by mu
}

// A hostEntry is what is known of a host name.
type hostEntry struct {
	addresses []string
	err       error // why there are none

	asked       int       // counts the queries
	noted       int       // the latest query that has ended; 0: none
	silentSince time.Time // when the first query after its end was sent; zero: none was
}

func newAddressBook(ask pgconn.LookupFunc, log *slog.Logger) *addressBook {
	return &addressBook{ask: ask, log: log, hosts: map[string]hostEntry{}}
}

// lookup returns the addresses of host. It always asks DNS, since a failover may change them. If DNS fails or is late,
// it returns what it knew before, and a late response counts for the next connection.
func (b *addressBook) lookup(ctx context.Context, host string) ([]string, error) {
	query, late := b.begin(host)
	done := make(chan struct{})
	go func() {
		defer close(done)
		began := time.Now()
		found, err := b.ask(context.WithoutCancel(ctx), host)
		if kept := b.note(host, query, found, err, time.Since(began)); kept {
			b.faults.Of("lookup", host).Warn(b.log, "DNS lookup failed, using the addresses known from before", "address", host, "error", err)
		}
	}()
	select {
	case <-done:
	case <-late:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.hosts[host].addresses, b.hosts[host].err
}

// begin numbers a query. It is late when DNS has been silent for lookupWait, unless nothing is known of the host.
func (b *addressBook) begin(host string) (query int, late <-chan time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.hosts[host]
	e.asked++
	if e.silentSince.IsZero() {
		e.silentSince = time.Now()
	}
	b.hosts[host] = e
	if e.noted > 0 {
		late = time.After(lookupWait - time.Since(e.silentSince))
	}
	return e.asked, late
}

// note stores the result of a query, unless a later one has ended first. It reports whether it kept the addresses
// despite a failure. It drops those of a name that is gone, since they may now be another server's.
func (b *addressBook) note(host string, query int, found []string, err error, took time.Duration) (kept bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	e := b.hosts[host]
	if query < e.noted {
		return false
	}
	e.noted, e.silentSince = query, time.Time{}
	kept = err != nil && !isGone(err, took) && len(e.addresses) > 0
	if !kept {
		e.addresses, e.err = found, err
	}
	b.hosts[host] = e
	return kept
}

// isGone reports whether DNS has said that a name does not exist. A slow response proves nothing: after a timeout,
// which takes a second or more, the resolver tries the next search domain and may report only that result.
func isGone(err error, took time.Duration) bool {
	failure, isDNS := errors.AsType[*net.DNSError](err)
	return isDNS && failure.IsNotFound && took < time.Second
}
