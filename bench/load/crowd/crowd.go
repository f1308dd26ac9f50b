// Package crowd measures servers under many viewers on this machine: the memory that idle connections
// take ([Run]), how soon parts reach all players of a low-latency channel ([Players]), and what a
// reconnect storm does to viewers who watch ([Storm]).
//
// It promises that nothing is estimated: each connection makes requests, memory and processor time are
// what the kernel reports, and each viewer that fails is counted. It refuses what does not fit into
// memory, and all processes that it starts end with it, however it ends.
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

// A Protocol is what viewers speak.
type Protocol string

// The protocols. Over TLS viewers send a browser's header fields, and weir's own edges demand a token.
const (
	Plain Protocol = "http"  // HTTP/1.1
	TLS   Protocol = "https" // HTTP/1.1 over TLS
	HTTP2 Protocol = "h2"    // HTTP/2 over TLS
)

func (p Protocol) scheme() string {
	if p == Plain {
		return "http"
	}
	return "https"
}

// Options configures a measurement.
type Options struct {
	Count int           // connections
	For   time.Duration // how long requests are made on some of them, once all are open
	Edges int           // that share the port; 0: as many as it takes

	Protocol Protocol // of [Run]; "": Plain
	OneToken bool     // in [Run] all viewers have the same token, not one each

	Weir string   // the program that the servers run; "": this one
	Set  []string // KEY=VALUE, for the config of the edges

	// URL is asked, as http://127.0.0.1:8090/live/news/index.m3u8, and PIDs are the processes
	// behind it. Without it weir's own edges are started, and end with Run.
	URL  string
	PIDs []int

	Progress func(string) // receives what is being done, twice a second; may be nil
}

// A Report says what idle connections cost.
type Report struct {
	Protocol Protocol `json:"protocol"`

	Held    int           `json:"held"`
	Alive   int           `json:"alive"` // of them, at the end
	Opening time.Duration `json:"opening_ns"`
	Servers int           `json:"servers"` // processes
	Clients int           `json:"clients"` // likewise

	User   int64 `json:"user_bytes"`      // more memory of the servers (PSS) than before the first connection
	Base   int64 `json:"user_base_bytes"` // what they had then
	Kernel int64 `json:"kernel_bytes"`    // more kernel memory (slab), for both ends of all connections

	Requests int64         `json:"requests"`      // answered while all were held
	Errors   int64         `json:"errors"`        // not answered, or with anything but 200
	Why      string        `json:"why,omitempty"` // one of the errors
	Asking   time.Duration `json:"asking_ns"`
	P50      time.Duration `json:"p50_ns"`
	P99      time.Duration `json:"p99_ns"`

	Origin int64 `json:"origin_requests"` // that reached the origin in all; of weir's own edges
}

// Good reports whether no connection was lost and no request failed.
func (r *Report) Good() bool { return r.Alive == r.Held && r.Errors == 0 && r.Requests > 0 }

// String returns the report as text.
func (r *Report) String() string {
	var t table
	held := int64(max(r.Held, 1))
	t.row("held", "%d connections, by %d server processes on one port, from %d client processes; opened in %s",
		r.Held, r.Servers, r.Clients, r.Opening.Round(100*time.Millisecond))
	if r.Protocol == Plain {
		t.row("alive", "%d at the end", r.Alive)
	} else {
		t.row("alive", "%d at the end: each answered another request (%s)", r.Alive, r.Protocol)
	}
	t.row("user space", "%d bytes a connection (%.1f MiB in all, beside %.1f MiB before the first)", r.User/held, mebibytes(r.User), mebibytes(r.Base))
	t.row("kernel", "%d bytes a connection, both ends (%.1f MiB in all)", r.Kernel/held, mebibytes(r.Kernel))
	t.row("served", "%d requests meanwhile, on connections picked at random: %.0f/s, p50 %s, p99 %s, %d errors",
		r.Requests, float64(r.Requests)/max(r.Asking.Seconds(), 1e-3), round(r.P50), round(r.P99), r.Errors)
	t.why(r.Why)
	if r.Origin > 0 {
		t.row("origin", "asked %d times in all: everything else was a hit", r.Origin)
	}
	return t.String()
}

func mebibytes(n int64) float64 { return float64(n) / (1 << 20) }

func round(d time.Duration) time.Duration { return d.Round(10 * time.Microsecond) }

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
