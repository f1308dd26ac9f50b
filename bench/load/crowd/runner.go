package crowd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// A runner is one measurement.
type runner struct {
	Options
	*plan
	processes processes
	started   int   // clients
	servers   []int // their processes
	to        netip.AddrPort
	path      string
	key       []byte   // signs tokens; nil: there are none
	resuming  bool     // viewers come back with tickets, which all edges have to open
	origin    *origin  // nil: no playlist of ours is cached
	cleanups  []func() // run when the processes have ended
}

// measure plans for o.Count connections that take so many bytes of user space each, calls f, and ends
// all that was started.
func measure[R any](ctx context.Context, o Options, each int64, f func(*runner) (*R, error)) (*R, error) {
	here, err := ofThisMachine()
	if err != nil {
		return nil, err
	}
	here.each = each
	plan, err := here.plan(o.Count, o.Edges)
	if err != nil {
		return nil, err
	}
	if err := here.fit(plan, o.Count, o.Edges); err != nil {
		return nil, err
	}
	if o.URL != "" {
		plan.edges = 0
	}
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	runtime.LockOSThread() // the processes end with the thread that started them
	defer runtime.UnlockOSThread()
	r := &runner{Options: o, plan: plan}
	defer r.close()
	defer context.AfterFunc(ctx, r.processes.end)()
	rep, err := f(r)
	if ctx.Err() != nil {
		return nil, errors.New("interrupted: all that was started has ended")
	}
	if err != nil {
		return nil, r.processes.explain(err)
	}
	return rep, nil
}

func (r *runner) close() {
	r.processes.end()
	for _, f := range slices.Backward(r.cleanups) {
		f()
	}
}

// clients are processes that do the same.
type clients []*process

// startClients starts as many processes as count connections take.
func (r *runner) startClients(count int, polled bool) (cs clients, err error) {
	n := (count + r.perClient - 1) / r.perClient
	for i := range n {
		description, err := json.Marshal(client{To: r.to.String(), Protocol: r.Protocol, Path: r.path, Key: r.key,
			From: after(first, r.started*r.addresses).String(), Froms: r.addresses,
			Count: (count + i) / n, Askers: max(2, 32/n), Polled: polled})
		if err != nil {
			return nil, err
		}
		r.started++
		p, err := r.processes.start(fmt.Sprintf("client %d", r.started), "", "", "bench", "client")
		if err != nil {
			return nil, err
		}
		if _, err := p.tell(string(description)+"\n"+sayCount, func(result) {}); err != nil { // it runs
			return nil, err
		}
		cs = append(cs, p)
	}
	return cs, nil
}

// tell has all clients do something at once, and returns the sum of their results.
func (cs clients) tell(word string, progress func(i int, a result)) (result, error) {
	results, failed := make([]result, len(cs)), make([]error, len(cs))
	var done sync.WaitGroup
	for i, p := range cs {
		done.Go(func() {
			results[i], failed[i] = p.tell(word, func(a result) {
				if progress != nil {
					progress(i, a)
				}
			})
		})
	}
	done.Wait()
	return sum(results), errors.Join(failed...)
}

// open has clients open their count connections by the command word, and returns how many there are.
func (r *runner) open(cs clients, word string, count int) (held int, err error) {
	each := make([]atomic.Int64, len(cs))
	all, err := cs.tell(word, func(i int, a result) {
		each[i].Store(int64(a.Held))
		sum := int64(0)
		for i := range each {
			sum += each[i].Load()
		}
		r.Progress(fmt.Sprintf("%d of %d connections are open", sum, count))
	})
	if err == nil && all.Error != "" {
		err = fmt.Errorf("%d of %d connections could be opened: %s", all.Held, count, all.Error)
	}
	return all.Held, err
}

// load returns the processor time that the servers and some clients use while f runs.
func (r *runner) load(cs clients, f func() error) (Load, error) {
	var pids []int
	for _, p := range cs {
		pids = append(pids, p.cmd.Process.Pid)
	}
	var failed error
	used := func(pids []int) (d time.Duration) {
		for _, pid := range pids {
			var t unix.Timespec
			if err := unix.ClockGettime(int32(^pid<<3|2), &t); err != nil { // the clock that clock_getcpuclockid(3) names
				failed = fmt.Errorf("read the processor time of process %d: %w", pid, err)
			}
			d += time.Duration(t.Nano())
		}
		return d
	}
	begin, servers, clients := time.Now(), used(r.servers), used(pids)
	err := f()
	l := Load{time.Since(begin), used(r.servers) - servers, used(pids) - clients}
	return l, errors.Join(err, failed)
}
