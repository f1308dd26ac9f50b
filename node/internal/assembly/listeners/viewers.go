// Package listeners opens and serves the ports of a node as its config says: for viewers over HTTP, TLS and HTTP/3, and
// for other nodes.
//
// It promises that a reload changes their limits and certificates without closing a socket.
package listeners

import (
	"context"

	"weir/edge/acme"
	"weir/internal/transport/wire"
	"weir/node/config"
	"weir/node/internal/assembly/lifecycle"
	"weir/node/internal/assembly/reload"
	"weir/node/operations/admin"
	"weir/node/system/listen"
)

// A limitedListener serves HTTP under limits that a reload can change.
type limitedListener struct {
	*listen.Listener
	newServer func(Limits) (listen.Server, error)
}

// listenPlain serves ln over plain HTTP from the node's start on.
func listenPlain(life *lifecycle.Lifecycle, ln *listen.Listener, o wire.FastOptions, limits Limits) (*limitedListener, error) {
	return listenWith(life, ln, o.Name, limits, func(limits Limits) (listen.Server, error) { return wire.NewFast(limits.apply(o)) })
}

// listenTLS serves ln over TLS from the node's start on.
func listenTLS(life *lifecycle.Lifecycle, ln *listen.Listener, o wire.FastOptions, limits Limits, certs *listen.Certificates, altSvc string) (*limitedListener, error) {
	return listenWith(life, ln, o.Name, limits, func(limits Limits) (listen.Server, error) {
		return wire.NewTLS(wire.TLSOptions{FastOptions: limits.apply(o), Config: certs.Config, HandshakeTimeout: limits.HeaderTimeout,
			Streams: limits.streams, NoHTTP2: !limits.http2, NoShortcuts: !limits.shortcuts, AltSvc: altSvc})
	})
}

func listenWith(life *lifecycle.Lifecycle, ln *listen.Listener, name string, limits Limits, newServer func(Limits) (listen.Server, error)) (*limitedListener, error) {
	l := &limitedListener{ln, newServer}
	first, err := newServer(limits)
	if err != nil {
		return nil, err
	}
	if err := ln.Replace(first); err != nil {
		return nil, err
	}
	life.Serve(name+" listener", ln)
	return l, nil
}

// prepare makes a server with other limits.
func (l *limitedListener) prepare(limits Limits) (*listen.Replacement, error) {
	s, err := l.newServer(limits)
	if err != nil {
		return nil, err
	}
	return l.Prepare(s)
}

// Viewers are where viewers reach a node: over plain HTTP, over TLS, or both.
type Viewers struct {
	Name                   string               // in metrics and the log
	sockets                *listen.Sockets      // of the node; may be nil
	plainSocket, tlsSocket *listen.Listener     // nil: not configured
	plain, tls             *limitedListener     // likewise
	Certificates           *listen.Certificates // of tls
	http3                  *http3Listener       // nil: not configured
	ACME                   *acme.Manager        // nil: not configured
}

// OpenViewers opens the sockets. Connections wait until Serve is called and the node starts.
func OpenViewers(life *lifecycle.Lifecycle, o listen.Options, address string, t *config.TLS) (v *Viewers, err error) {
	v = &Viewers{Name: "viewers", sockets: o.Sockets}
	if address != config.NoListener {
		o.Key, o.Address = "listen", address
		if v.plainSocket, err = openSocket(life, o); err != nil {
			return nil, err
		}
	}
	if t.On() {
		o.Key, o.Address = "tls.listen", t.Listen
		v.tlsSocket, v.http3, err = openTLSSockets(life, o, t)
	}
	return v, err
}

// openSocket opens a listener that is closed at the latest when the node has stopped, also if
// nothing ever serves it.
func openSocket(life *lifecycle.Lifecycle, o listen.Options) (*listen.Listener, error) {
	ln, err := listen.Open(o)
	if err == nil {
		life.OnStop(o.Key+" socket", ln.Shutdown)
	}
	return ln, err
}

// Addrs returns where viewers reach the node; "": not there.
func (v *Viewers) Addrs() (plain, tls string) {
	if v.plainSocket != nil {
		plain = v.plainSocket.Addr()
	}
	if v.tlsSocket != nil {
		tls = v.tlsSocket.Addr()
	}
	return plain, tls
}

// Serve has o.Handler answer viewers from the node's start on.
func (v *Viewers) Serve(life *lifecycle.Lifecycle, o wire.FastOptions, limits Limits, id Identity) (err error) {
	log := o.Log
	if v.tlsSocket != nil {
		if err := v.OpenCertificates(id, log, o.Registerer); err != nil {
			return err
		}
	}
	if v.http3 != nil {
		life.OnStop("viewers-h3 listener", v.http3.awaitDrain)
	}
	if v.plainSocket != nil {
		o.Name, o.Log = v.Name, log.With("listener", v.Name)
		plain := o
		if v.ACME != nil {
			plain.Handler = v.ACME.Before(o.Handler)
		}
		if v.plain, err = listenPlain(life, v.plainSocket, plain, limits); err != nil {
			return err
		}
	}
	o.Streams = nil // the state of TLS cannot pass to another process
	if v.tlsSocket != nil {
		life.Background("certificates", v.Certificates.Run)
		o.Name, o.Log = v.Name+"-tls", log.With("listener", v.Name+"-tls")
		if v.tls, err = listenTLS(life, v.tlsSocket, o, limits, v.Certificates, v.http3.altSvc()); err != nil {
			return err
		}
	}
	if v.ACME != nil {
		life.Background("ACME", v.ACME.Run) // it stops before the listeners that answer its challenges
	}
	if v.http3 != nil {
		o.Name, o.Log = v.Name+"-h3", log.With("listener", v.Name+"-h3")
		return v.http3.serve(life, o, limits, v.Certificates)
	}
	return nil
}

// Status adds to s which certificates the node lacks, and which end soon.
func (v *Viewers) Status(s admin.Status) admin.Status {
	s.Problems = append(s.Problems, v.Certificates.Warnings()...)
	if v.ACME == nil {
		return s
	}
	if v.ACME.Starting() {
		s.Reasons = append(s.Reasons, "starting: requesting certificates from the other edges")
	}
	s.Problems = append(s.Problems, v.ACME.Warnings()...)
	return s
}

// Prepare gets ready what a reload changes of these listeners.
func (v *Viewers) Prepare(c *reload.Changes, old, new Limits, id Identity) error {
	if v.Certificates != nil {
		commit, err := v.Certificates.Prepare(certificateFilesOf(id.TLS, id.Cluster))
		if err != nil {
			return err
		}
		c.Add(commit, nil)
	}
	if v.ACME != nil {
		c.Add(func() { v.ACME.Configure(v.acmeSettings(id)) }, nil)
	}
	if old == new {
		return nil
	}
	if v.http3 != nil {
		commit, err := v.http3.server.Prepare(new.http3())
		if err != nil {
			return err
		}
		c.Add(commit, nil)
	}
	return v.PrepareServers(c, new)
}

// PrepareServers gets new servers ready for the listeners on TCP.
func (v *Viewers) PrepareServers(c *reload.Changes, limits Limits) error {
	for _, l := range []*limitedListener{v.plain, v.tls} {
		if l == nil {
			continue
		}
		r, err := l.prepare(limits)
		if err != nil {
			return err
		}
		c.Add(r.Commit, r.Discard)
	}
	return nil
}

// Shutdowns returns what ends each of the listeners. The node's stop calls each once more.
func (v *Viewers) Shutdowns() (all []func(context.Context) error) {
	for _, l := range []*listen.Listener{v.plainSocket, v.tlsSocket} {
		if l != nil {
			all = append(all, l.Shutdown)
		}
	}
	if v.http3 != nil {
		all = append(all, v.http3.server.Shutdown)
	}
	return all
}
