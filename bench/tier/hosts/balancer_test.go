package hosts

import (
	"context"
	"io"
	"net"
	"slices"
	"sync"
	"testing"
)

// A balancer passes each TCP connection on to the next of its servers that accepts it. It repeats no request.
type balancer struct {
	addr string
	ctx  context.Context

	mu      sync.Mutex // guards servers
	servers []balanced // the next one is first
}

type balanced struct {
	addr   string
	ctx    context.Context // ends the server's connections
	cancel func()
}

func newBalancer(t testing.TB) *balancer {
	t.Helper()
	ln, err := net.Listen("tcp", here()+":0")
	must(t, err)
	b := &balancer{addr: ln.Addr().String(), ctx: t.Context()}
	var all sync.WaitGroup
	all.Go(func() {
		for client, err := ln.Accept(); err == nil; client, err = ln.Accept() {
			all.Go(func() { b.forward(client) })
		}
	})
	t.Cleanup(func() {
		_ = ln.Close()
		all.Wait()
	})
	return b
}

func (b *balancer) add(addr string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	ctx, cancel := context.WithCancel(b.ctx)
	b.servers = append(b.servers, balanced{addr, ctx, cancel})
}

// remove does what a failed health check does.
func (b *balancer) remove(addr string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.IndexFunc(b.servers, func(s balanced) bool { return s.addr == addr })
	b.servers[i].cancel()
	b.servers = slices.Concat(b.servers[:i], b.servers[i+1:])
}

func (b *balancer) rotate() []balanced {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.servers = slices.Concat(b.servers[1:], b.servers[:1])
	return b.servers
}

func (b *balancer) forward(client net.Conn) {
	defer client.Close()
	for _, s := range b.rotate() {
		server, err := new(net.Dialer).DialContext(s.ctx, "tcp", s.addr)
		if err != nil {
			continue
		}
		ctx, cancel := context.WithCancel(s.ctx)
		pipe := func(to, from net.Conn) {
			_, _ = io.Copy(to, from)
			cancel()
		}
		go pipe(server, client)
		go pipe(client, server)
		<-ctx.Done()
		_ = server.Close()
		return
	}
}
