package crowd

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"time"

	"weir/internal/base/backoff"
)

// StormOptions configures [Storm]. Count is the number of viewers who connect at once, For how long the
// watchers are timed before that.
type StormOptions struct {
	Options
	Watchers int
	Resume   bool // each viewer has a session ticket
}

// A StormReport says what a reconnect storm did to viewers who were connected.
type StormReport struct {
	Viewers  int `json:"viewers"`
	Watchers int `json:"watchers"`
	Servers  int `json:"servers"` // processes
	Clients  int `json:"clients"` // likewise, of the storm

	Before Spread `json:"before"` // the watchers' requests
	During Spread `json:"during"`
	Lost   int64  `json:"watchers_lost"` // to an error

	Failed   int    `json:"handshakes_failed"`
	Resumed  int    `json:"handshakes_resumed"`
	Unserved int    `json:"requests_failed"` // after a handshake
	Served   Spread `json:"served"`          // from the storm's beginning until a viewer had its response
	Why      string `json:"why,omitempty"`   // one of the errors
	Load     Load   `json:"load"`            // of the storm
}

// Good reports whether all were served.
func (r *StormReport) Good() bool { return r.Lost == 0 && r.Failed == 0 && r.Unserved == 0 }

// String returns the report as text.
func (r *StormReport) String() string {
	var t table
	t.row("watchers", "%d over HTTP/2, at %d server processes on one port; %d lost", r.Watchers, r.Servers, r.Lost)
	t.row("before", "%s, of %d requests", r.Before, r.Before.Count)
	t.row("during", "%s, of %d requests", r.During, r.During.Count)
	t.row("storm", "%d viewers at once, from %d client processes; over in %s", r.Viewers, r.Clients, r.Load.Over.Round(10*time.Millisecond))
	t.row("handshakes", "%d full, %d resumed, %d failed", r.Viewers-r.Failed-r.Resumed, r.Resumed, r.Failed)
	t.row("served", "%s from the storm's beginning; %d requests failed", r.Served, r.Unserved)
	t.load(r.Load, r.Viewers, "viewer")
	t.why(r.Why)
	return t.String()
}

const (
	watchEvery    = 100 * time.Millisecond // between the requests of a watcher
	stormPatience = time.Minute            // of all viewers while a storm lasts
)

// Storm measures what viewers who all connect at once do to those who watch, and ends early when ctx is
// done.
func Storm(ctx context.Context, o StormOptions) (*StormReport, error) {
	all := o.Options
	all.Count, all.Protocol = o.Count+o.Watchers, HTTP2
	return measure(ctx, all, busyMemory, func(r *runner) (*StormReport, error) {
		r.resuming = o.Resume
		if err := r.startCached(); err != nil {
			return nil, err
		}
		if err := r.warm(ctx); err != nil {
			return nil, err
		}
		return r.storm(ctx, o)
	})
}

func (r *runner) storm(ctx context.Context, o StormOptions) (*StormReport, error) {
	watchers, err := r.startClients(o.Watchers, true)
	if err != nil {
		return nil, err
	}
	viewers, err := r.startClients(o.Count, true)
	if err != nil {
		return nil, err
	}
	if _, err := r.open(watchers, sayOpen, o.Watchers); err != nil {
		return nil, err
	}
	if o.Resume {
		if _, err := r.open(viewers, sayTickets, o.Count); err != nil {
			return nil, err
		}
	}
	r.Progress(fmt.Sprintf("%d viewers prepare their handshakes", o.Count))
	if _, err := viewers.tell(sayPrepare, nil); err != nil {
		return nil, err
	}
	r.Progress(fmt.Sprintf("%d viewers watch for %s", o.Watchers, o.For))
	before, err := watched(watchers, func() error { backoff.Sleep(ctx, o.For); return nil })
	if err != nil {
		return nil, err
	}
	r.Progress(fmt.Sprintf("%d viewers connect at once", o.Count))
	rep := &StormReport{Viewers: o.Count, Watchers: o.Watchers, Servers: len(r.servers), Clients: len(viewers)}
	var storm result
	during, err := watched(watchers, func() (err error) {
		rep.Load, err = r.load(viewers, func() (err error) { storm, err = viewers.tell(sayStorm, nil); return err })
		return err
	})
	rep.Before, rep.During, rep.Lost = before.Times.spread(), during.Times.spread(), before.Errors+during.Errors
	rep.Failed, rep.Resumed, rep.Unserved = o.Count-storm.Shaken, storm.Resumed, storm.Shaken-storm.Held
	rep.Served, rep.Why = storm.Times.spread(), cmp.Or(before.Error, during.Error, storm.Error)
	return rep, err
}

// watched returns the result of the requests that watchers make while f runs.
func watched(watchers clients, f func() error) (result, error) {
	if _, err := watchers.tell(sayWatch, nil); err != nil {
		return result{}, err
	}
	if err := f(); err != nil {
		return result{}, err
	}
	return watchers.tell(sayStop, nil)
}

// watch makes requests at a steady rate, and times each until its response is in the socket.
func (h *holder) watch(a *activity, v *viewer) error {
	for time.Sleep(rand.N(watchEvery)); v.fd >= 0; {
		v.wait(stormPatience)
		begin := time.Now()
		if err := v.ask(nil); err != nil {
			return err
		}
		a.update(func(all *result) { all.Times.addSteady(v.arrived.Sub(begin), watchEvery) })
		time.Sleep(watchEvery - time.Since(begin))
		if a.signalled() {
			break
		}
	}
	return nil
}

// fetchTicket connects the i-th viewer for one request, whose response follows the session ticket.
func (h *holder) fetchTicket(i int, buf []byte) error {
	h.tickets[i] = tls.NewLRUClientSessionCache(1)
	return cmp.Or(h.join(i, buf), h.viewers[i].Close())
}

// prepare takes all viewers as far as their ClientHello. Real viewers compute theirs side by side; a
// client that did so during the storm would set its pace.
func (h *holder) prepare() {
	a := &activity{signal: make(chan struct{})}
	h.activity = a
	var ready sync.WaitGroup
	for i := range h.Count {
		ready.Add(1)
		prepared := sync.OnceFunc(ready.Done)
		a.viewers.Go(func() {
			defer prepared()
			v, err := h.viewer(i)
			if err == nil {
				err = v.handshake(&gate{&v.socket, func() error {
					prepared()
					<-a.signal
					defer v.wait(stormPatience)
					return h.connect(i)
				}}, HTTP2, h.ticketsOf(i))
			}
			shaken := 0
			if err == nil {
				shaken = 1
				err = v.ask(nil)
			}
			a.update(func(all *result) {
				all.Shaken += shaken
				if v.resumed {
					all.Resumed++
				}
				if err != nil {
					all.fail(err)
					return
				}
				all.Held++
				all.Times.add(time.Since(a.at))
			})
		})
	}
	ready.Wait()
	runtime.GC()
}

// A gate is a socket that is connected by its first write.
type gate struct {
	*socket
	connect func() error // nil once it was called
}

// Write implements [io.Writer].
func (g *gate) Write(p []byte) (int, error) {
	if connect := g.connect; connect != nil {
		g.connect = nil
		if err := connect(); err != nil {
			return 0, err
		}
	}
	return g.socket.Write(p)
}
