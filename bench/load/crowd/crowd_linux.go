package crowd

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"net/url"
	"time"

	"weir/internal/base/backoff"
)

// idling is how long connections are idle before memory is measured, so that garbage in the servers does
// not count.
const (
	idling      = 20 * time.Second
	worthIdling = 5000
)

// Run measures what idle connections cost, and ends early when ctx is done.
func Run(ctx context.Context, o Options) (*Report, error) {
	var each int64
	o.Protocol = cmp.Or(o.Protocol, Plain)
	if o.Protocol != Plain {
		each = idleMemory
	}
	return measure(ctx, o, each, func(r *runner) (*Report, error) {
		start := r.startCached
		if r.URL != "" {
			start = r.aim
		}
		if err := start(); err != nil {
			return nil, err
		}
		return r.hold(ctx)
	})
}

// aim parses the URL of a server that is already running.
func (r *runner) aim() error {
	u, err := url.Parse(r.URL)
	if err != nil {
		return err
	}
	r.path, r.servers = u.RequestURI(), r.PIDs
	r.to, err = netip.ParseAddrPort(u.Host)
	if err != nil || u.Scheme != r.Protocol.scheme() || !r.to.Addr().Is4() || !r.to.Addr().IsLoopback() {
		return fmt.Errorf("%s: only servers on this machine can be measured: give a URL as %s://127.0.0.1:8090/path", r.URL, r.Protocol.scheme())
	}
	return nil
}

func (r *runner) hold(ctx context.Context) (*Report, error) {
	if r.OneToken && r.key != nil {
		var err error
		if r.path, err = r.signedPath(); err != nil {
			return nil, err
		}
		r.key = nil
	}
	// What processes of one program share is divided among them: all have to be there before the
	// first is weighed.
	cs, err := r.startClients(r.Count, false)
	if err != nil {
		return nil, err
	}
	if err := r.warm(ctx); err != nil {
		return nil, err
	}
	rep := &Report{Protocol: r.Protocol, Servers: len(r.servers), Clients: len(cs)}
	before, err := weigh(r.servers)
	if err != nil {
		return nil, err
	}
	begin := time.Now()
	if rep.Held, err = r.open(cs, sayOpen, r.Count); err != nil {
		return nil, err
	}
	rep.Opening = time.Since(begin)
	if r.Count >= worthIdling {
		r.Progress(fmt.Sprintf("%d connections are open and idle for %s", rep.Held, idling))
		backoff.Sleep(ctx, idling) // idle servers free memory
	}
	held, err := weigh(r.servers)
	if err != nil {
		return nil, err
	}
	rep.Base, rep.User, rep.Kernel = before.user, held.user-before.user, held.kernel-before.kernel

	r.Progress(fmt.Sprintf("%d connections are open; for %s requests are made on some of them", rep.Held, r.For))
	begin = time.Now()
	asked, err := cs.tell(sayAsk+" "+r.For.String(), nil)
	if err != nil {
		return nil, err
	}
	rep.Asking = time.Since(begin)
	rep.Requests, rep.P50, rep.P99 = asked.Times.count(), asked.Times.at(0.5), asked.Times.at(0.99)

	r.Progress("counting those that are still open")
	left, err := cs.tell(sayCount, nil)
	rep.Alive, rep.Errors, rep.Why = left.Alive, asked.Errors+left.Errors, cmp.Or(asked.Error, left.Error)
	if r.origin != nil {
		rep.Origin = r.origin.asked.Load()
	}
	return rep, err
}
