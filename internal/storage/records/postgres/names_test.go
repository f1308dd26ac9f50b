package postgres

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestKnownAddressesStandInForDNS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broken := &net.DNSError{Err: "server misbehaving"}
		gone := &net.DNSError{Err: "no such host", IsNotFound: true}
		var log strings.Builder
		book := newAddressBook(nil, slog.New(slog.NewTextHandler(&log, nil)))
		for _, step := range []struct {
			name  string
			delay time.Duration // of DNS, which then responds with found or err
			found string
			err   error
			want  string // "": the lookup fails
			waits time.Duration
			warns bool
		}{
			{name: "a slow start", delay: 3 * time.Second, found: "192.0.2.1", want: "192.0.2.1", waits: 3 * time.Second},
			{name: "a failover", found: "192.0.2.2", want: "192.0.2.2"},
			{name: "a failure", err: broken, want: "192.0.2.2", warns: true},
			{name: "a stall", delay: 10 * time.Second, err: broken, want: "192.0.2.2", waits: lookupWait, warns: true},
			{name: "a stall in one search domain", delay: 10 * time.Second, err: gone, want: "192.0.2.2", waits: lookupWait, warns: true},
			{name: "a slow failover", delay: time.Second, found: "192.0.2.3", want: "192.0.2.2", waits: lookupWait},
			{name: "the connection after it", delay: time.Second, found: "192.0.2.3", want: "192.0.2.3", waits: lookupWait},
			{name: "a removed name", err: gone},
			{name: "a stall after it", delay: 10 * time.Second, err: broken, waits: lookupWait}, // the URL may have other hosts
			{name: "the name's return", found: "192.0.2.4", want: "192.0.2.4"},
		} {
			book.ask = func(ctx context.Context, _ string) ([]string, error) {
				time.Sleep(step.delay)
				return strings.Fields(step.found), errors.Join(step.err, ctx.Err())
			}
			ctx, cancel := context.WithCancel(t.Context())
			began := time.Now()
			got, err := book.lookup(ctx, "db.example")
			cancel()
			if strings.Join(got, " ") != step.want || (err != nil) != (step.want == "") || time.Since(began) != step.waits {
				t.Errorf("%s: got %v, %v after %v, want %q after %v", step.name, got, err, time.Since(began), step.want, step.waits)
			}
			time.Sleep(time.Hour)
			synctest.Wait()
			if strings.Contains(log.String(), "db.example") != step.warns {
				t.Errorf("%s: the log has %q", step.name, &log)
			}
			log.Reset()
		}
	})
}

func TestLateQueriesAreAwaitedOnceAndUndoNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		book := newAddressBook(nil, slog.New(slog.DiscardHandler))
		lookup := func(delay time.Duration, found string) string {
			book.ask = func(context.Context, string) ([]string, error) {
				time.Sleep(delay)
				return []string{found}, nil
			}
			got, err := book.lookup(t.Context(), "db.example")
			must(t, err)
			synctest.Wait()
			return got[0]
		}
		began := time.Now()
		lookup(0, "192.0.2.1")
		lookup(time.Second, "192.0.2.1")
		lookup(time.Second, "192.0.2.1")
		if waited := time.Since(began); waited != lookupWait {
			t.Errorf("two lookups in one stall waited for %v", waited)
		}
		lookup(0, "192.0.2.2")
		time.Sleep(time.Minute)
		if got := lookup(time.Second, "192.0.2.2"); got != "192.0.2.2" {
			t.Errorf("a response from before the failover has brought back %s", got)
		}
		time.Sleep(time.Minute)
	})
}

func TestANodeKeepsItsLeaseWhileDNSStalls(t *testing.T) {
	pg := server(t)
	address, port, err := net.SplitHostPort(pg.Addr)
	must(t, err)
	var stalls atomic.Bool
	var lost atomic.Int32
	ask := func(context.Context, string) ([]string, error) {
		if !stalls.Load() {
			return []string{address}, nil
		}
		lost.Add(1)
		<-t.Context().Done()
		return nil, t.Context().Err()
	}
	url := strings.Replace(pg.URL, pg.Addr, "db.invalid:"+port, 1)
	n := start(t, &Store{opts: Options{URL: url}, hosts: newAddressBook(ask, slog.New(slog.DiscardHandler))})
	writer := n.state.Load().writer

	stalls.Store(true)
	n.pool.Reset() // as when its connections have reached their age
	must(t, n.renew(t.Context()))
	n.set("a", "1")
	if lost.Load() == 0 {
		t.Error("no connection has asked the name server that stalls")
	}
	if n.state.Load().writer != writer {
		t.Error("the database had a fault")
	}
}
