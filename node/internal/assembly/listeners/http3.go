package listeners

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strings"
	"sync"

	"weir/internal/transport/wire"
	"weir/internal/transport/wire/h3"
	"weir/node/config"
	"weir/node/internal/assembly/lifecycle"
	"weir/node/system/listen"
)

// An http3Listener serves viewers on the UDP port of tls.listen.
type http3Listener struct {
	socket net.PacketConn
	port   int        // that is announced to viewers
	server *h3.Server // nil: not served yet

	running sync.WaitGroup // Serve and Shutdown
	drained error          // of Shutdown; read after running
}

// openTLSSockets opens tls.listen, and its UDP port if t enables HTTP/3.
func openTLSSockets(life *lifecycle.Lifecycle, o listen.Options, t *config.TLS) (*listen.Listener, *http3Listener, error) {
	for attempt := 1; ; attempt++ {
		tcp, err := openSocket(life, o)
		if err != nil || !t.HTTP3 {
			return tcp, nil, err
		}
		udp, release, err := o.Sockets.ListenUDP("tls.http3", tcp.Addr())
		if err == nil {
			life.OnStop("tls.http3 socket", func(context.Context) error { release(); return udp.Close() })
			return tcp, &http3Listener{socket: udp, port: cmp.Or(t.HTTP3Port, udp.LocalAddr().(*net.UDPAddr).Port)}, nil
		}
		// With port 0 the kernel chose a port that is free for TCP only: try another.
		if !strings.HasSuffix(o.Address, ":0") || attempt == 5 {
			return nil, nil, fmt.Errorf("tls.http3: %w (set tls.listen to a port that is free for UDP too)", err)
		}
		_ = tcp.Shutdown(context.Background())
	}
}

// altSvc returns the Alt-Svc value that advertises l for a day (RFC 7838 section 3), or "" if l is nil.
func (l *http3Listener) altSvc() string {
	if l == nil {
		return ""
	}
	return fmt.Sprintf(`h3=":%d"; ma=86400`, l.port)
}

// serve has o.Handler answer from the node's start on. Its stop only starts the drain, and awaitDrain
// ends it: the listeners on TCP drain meanwhile, so that neither uses up the other's drain.timeout.
func (l *http3Listener) serve(life *lifecycle.Lifecycle, o wire.FastOptions, limits Limits, certs *listen.Certificates) (err error) {
	l.server, err = h3.New(h3.Options{Handler: o.Handler, Config: certs.Config, Log: o.Log, Registerer: o.Registerer, Name: o.Name,
		Limits: limits.http3(), AnyPath: o.AnyPath, AltSvc: l.altSvc(), Gate: o.Gate, Meter: o.Meter})
	if err != nil {
		return err
	}
	life.OnStart(func() {
		l.running.Go(func() {
			if err := l.server.Serve(l.socket); err != nil {
				life.Fail(fmt.Errorf("tls.http3: %w", err))
			}
		})
	})
	life.OnStop("viewers-h3 requests", func(ctx context.Context) error {
		l.running.Go(func() { l.drained = l.server.Shutdown(ctx) })
		return nil
	})
	return nil
}

// awaitDrain returns when the last connection is closed.
func (l *http3Listener) awaitDrain(context.Context) error {
	l.running.Wait()
	return l.drained
}
