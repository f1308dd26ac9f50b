package node

import (
	"crypto/tls"
	"log/slog"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/acme"
	"weir/edge/cluster"
	"weir/internal/base/redact"
	"weir/internal/transport/wire"
	"weir/node/config"
	"weir/node/operations/admin"
	"weir/node/system/listen"
)

// serverLimits are what a reload can change of a listener, by replacing its server.
type serverLimits struct {
	config.Limits
	requests  bool        // log.requests
	harmless  string      // log.harmless_paths, one a line, since limits are compared
	streams   int         // tls.streams
	shortcuts bool        // tls.shortcuts
	http2     bool        // tls.http2
	body      config.Size // of a request; 0: the default of wire
}

func (l serverLimits) harmlessPaths() redact.Prefixes {
	return strings.FieldsFunc(l.harmless, func(r rune) bool { return r == '\n' })
}

// apply returns o with the limits. A header may be as much larger as o says.
func (l serverLimits) apply(o wire.FastOptions) wire.FastOptions {
	o.MaxHeader += int(l.Header)
	o.HeaderTimeout = l.HeaderTimeout
	o.IdleTimeout = l.IdleTimeout
	o.MinSendRate = int64(l.MinSendRate)
	o.WriteStall = l.WriteStall
	o.Concurrency = l.Connections
	o.AccessLog = l.requests
	o.Harmless = l.harmlessPaths()
	o.MaxBody = int64(l.body)
	return o
}

// A limitedListener serves HTTP under limits that a reload can change.
type limitedListener struct {
	*listen.Listener
	newServer func(serverLimits) (listen.Server, error)
}

// listenPlain serves ln over plain HTTP from the node's start on.
func listenPlain(life *lifecycle, ln *listen.Listener, o wire.FastOptions, limits serverLimits) (*limitedListener, error) {
	return listenWith(life, ln, o.Name, limits, func(limits serverLimits) (listen.Server, error) { return wire.NewFast(limits.apply(o)) })
}

// listenTLS serves ln over TLS from the node's start on.
func listenTLS(life *lifecycle, ln *listen.Listener, o wire.FastOptions, limits serverLimits, certs *listen.Certificates, altSvc string) (*limitedListener, error) {
	return listenWith(life, ln, o.Name, limits, func(limits serverLimits) (listen.Server, error) {
		return wire.NewTLS(wire.TLSOptions{FastOptions: limits.apply(o), Config: certs.Config, HandshakeTimeout: limits.HeaderTimeout,
			Streams: limits.streams, NoHTTP2: !limits.http2, NoShortcuts: !limits.shortcuts, AltSvc: altSvc})
	})
}

func listenWith(life *lifecycle, ln *listen.Listener, name string, limits serverLimits, newServer func(serverLimits) (listen.Server, error)) (*limitedListener, error) {
	l := &limitedListener{ln, newServer}
	first, err := newServer(limits)
	if err != nil {
		return nil, err
	}
	if err := ln.Replace(first); err != nil {
		return nil, err
	}
	life.serve(name+" listener", ln)
	return l, nil
}

// prepare makes a server with other limits.
func (l *limitedListener) prepare(limits serverLimits) (*listen.Replacement, error) {
	s, err := l.newServer(limits)
	if err != nil {
		return nil, err
	}
	return l.Prepare(s)
}

// A limitedPort serves other nodes under limits that a reload can change.
type limitedPort struct {
	*listen.Port
	options func(plain bool) wire.FastOptions
}

// servePort serves p from the node's start on.
func servePort(life *lifecycle, p *listen.Port, limits serverLimits, options func(plain bool) wire.FastOptions) (*limitedPort, error) {
	l := &limitedPort{p, options}
	if err := p.Replace(l.servers(limits)); err != nil {
		return nil, err
	}
	life.serve(options(true).Name+" listener", p)
	return l, nil
}

func (l *limitedPort) servers(limits serverLimits) listen.NewServer {
	return func(plain bool) (listen.Server, error) { return wire.NewFast(limits.apply(l.options(plain))) }
}

// prepare gets servers with other limits ready. l may be nil.
func (l *limitedPort) prepare(c *changes, old, new serverLimits) error {
	if l == nil || old == new {
		return nil
	}
	commit, discard, err := l.Port.Prepare(l.servers(new))
	if err == nil {
		c.add(commit, discard)
	}
	return err
}

// viewerListeners are where viewers reach a node: over plain HTTP, over TLS, or both.
type viewerListeners struct {
	name                   string               // in metrics and the log
	sockets                *listen.Sockets      // of the node; may be nil
	plainSocket, tlsSocket *listen.Listener     // nil: not configured
	plain, tls             *limitedListener     // likewise
	certificates           *listen.Certificates // of tls
	http3                  *http3Listener       // nil: not configured
	acme                   *acme.Manager        // nil: not configured
}

// openViewers opens the sockets. Connections wait until serve is called and the node starts.
func openViewers(life *lifecycle, o listen.Options, address string, t *config.TLS) (v *viewerListeners, err error) {
	v = &viewerListeners{name: "viewers", sockets: o.Sockets}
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
func openSocket(life *lifecycle, o listen.Options) (*listen.Listener, error) {
	ln, err := listen.Open(o)
	if err == nil {
		life.onStop(o.Key+" socket", ln.Shutdown)
	}
	return ln, err
}

// addrs returns where viewers reach the node; "": not there.
func (v *viewerListeners) addrs() (plain, tls string) {
	if v.plainSocket != nil {
		plain = v.plainSocket.Addr()
	}
	if v.tlsSocket != nil {
		tls = v.tlsSocket.Addr()
	}
	return plain, tls
}

// serve has o.Handler answer viewers from the node's start on.
func (v *viewerListeners) serve(life *lifecycle, o wire.FastOptions, limits serverLimits, id identity) (err error) {
	log := o.Log
	if v.tlsSocket != nil {
		if err := v.openCertificates(id, log, o.Registerer); err != nil {
			return err
		}
	}
	if v.http3 != nil {
		life.onStop("viewers-h3 listener", v.http3.awaitDrain)
	}
	if v.plainSocket != nil {
		o.Name, o.Log = v.name, log.With("listener", v.name)
		plain := o
		if v.acme != nil {
			plain.Handler = v.acme.Before(o.Handler)
		}
		if v.plain, err = listenPlain(life, v.plainSocket, plain, limits); err != nil {
			return err
		}
	}
	o.Streams = nil // the state of TLS cannot pass to another process
	if v.tlsSocket != nil {
		life.background("certificates", v.certificates.Run)
		o.Name, o.Log = v.name+"-tls", log.With("listener", v.name+"-tls")
		if v.tls, err = listenTLS(life, v.tlsSocket, o, limits, v.certificates, v.http3.altSvc()); err != nil {
			return err
		}
	}
	if v.acme != nil {
		life.background("ACME", v.acme.Run) // it stops before the listeners that answer its challenges
	}
	if v.http3 != nil {
		o.Name, o.Log = v.name+"-h3", log.With("listener", v.name+"-h3")
		return v.http3.serve(life, o, limits, v.certificates)
	}
	return nil
}

// An identity is where the certificates of a node come from.
type identity struct {
	tls     *config.TLS
	cluster *config.Cluster       // nil: the node is an origin
	name    string                // of the node
	peers   func() []cluster.Peer // likewise; called only while cluster has a secret
	lasting func() bool           // likewise; whether the edge is not autoscaled
}

// openCertificates loads the certificates of files, and those that a CA has issued before.
func (v *viewerListeners) openCertificates(id identity, log *slog.Logger, reg prometheus.Registerer) (err error) {
	var challenges *listen.ACME
	if id.tls.ACME.On() {
		v.acme, err = acme.New(acme.Options{Settings: v.acmeSettings(id), Dir: id.tls.ACME.Directory(id.cluster), Edge: id.name, Peers: id.peers, Lasting: id.lasting,
			Use: func(all []tls.Certificate) { v.certificates.UseIssued(all) }, Log: log, Registerer: reg})
		if err != nil {
			return err
		}
		challenges = &listen.ACME{Protocol: acme.Protocol, Prove: v.acme.Prove, Orders: v.acme.Orders}
	}
	v.certificates, err = listen.NewCertificates(listen.CertificateOptions{Files: certificateFilesOf(id.tls, id.cluster), ACME: challenges, Log: log, Registerer: reg,
		Load: loadCertificate, Sockets: v.sockets, Name: v.name})
	if err == nil && v.acme != nil {
		v.certificates.UseIssued(v.acme.Certificates())
	}
	return err
}

func loadCertificate(p listen.KeyPair) (tls.Certificate, error) {
	c, err := config.LoadCertificate(config.KeyPair{CertFile: p.CertFile, KeyFile: p.KeyFile})
	if err != nil {
		return tls.Certificate{}, err
	}
	return c.TLS(), nil
}

func (v *viewerListeners) acmeSettings(id identity) acme.Settings {
	a := &id.tls.ACME
	s := acme.Settings{Names: a.Names, CA: a.CA, Roots: a.Roots.Pool(), Email: a.Email, BindingID: a.EABKeyID, BindingKey: a.EABKey}
	s.HTTP, s.TLS = v.addrs()
	if id.tls.ClientCAFile != "" {
		s.TLS = "" // the CA has no client certificate
	}
	if id.cluster != nil && id.cluster.Secret != "" {
		s.Secrets = append([]string{id.cluster.Secret}, id.cluster.Accept...)
	}
	return s
}

// status adds to s which certificates the node lacks, and which end soon.
func (v *viewerListeners) status(s admin.Status) admin.Status {
	s.Problems = append(s.Problems, v.certificates.Warnings()...)
	if v.acme == nil {
		return s
	}
	if v.acme.Starting() {
		s.Reasons = append(s.Reasons, "starting: requesting certificates from the other edges")
	}
	s.Problems = append(s.Problems, v.acme.Warnings()...)
	return s
}

// certificateFilesOf returns what a TLS listener is made of. The secrets of the node's cluster seal
// session tickets unless t has its own; cluster is nil for an origin.
func certificateFilesOf(t *config.TLS, cluster *config.Cluster) listen.Files {
	f := listen.Files{ClientCAs: t.ClientCA.Pool(), TicketSecrets: t.TicketSecrets}
	if len(f.TicketSecrets) == 0 && cluster != nil && cluster.Secret != "" {
		f.TicketSecrets = append([]string{cluster.Secret}, cluster.Accept...)
	}
	if t.MinVersion == "1.3" {
		f.MinVersion = tls.VersionTLS13
	}
	for _, p := range t.Pairs() {
		pair := listen.KeyPair{CertFile: p.CertFile, KeyFile: p.KeyFile}
		if p.CertFile != t.CertFile {
			pair.ConfigKey = "tls.certificates"
		}
		f.Pairs = append(f.Pairs, pair)
	}
	return f
}

// prepare gets ready what a reload changes of these listeners.
func (v *viewerListeners) prepare(c *changes, old, new serverLimits, id identity) error {
	if v.certificates != nil {
		commit, err := v.certificates.Prepare(certificateFilesOf(id.tls, id.cluster))
		if err != nil {
			return err
		}
		c.add(commit, nil)
	}
	if v.acme != nil {
		c.add(func() { v.acme.Configure(v.acmeSettings(id)) }, nil)
	}
	if old == new {
		return nil
	}
	if v.http3 != nil {
		commit, err := v.http3.server.Prepare(new.http3())
		if err != nil {
			return err
		}
		c.add(commit, nil)
	}
	return v.prepareServers(c, new)
}

// prepareServers gets new servers ready for the listeners on TCP.
func (v *viewerListeners) prepareServers(c *changes, limits serverLimits) error {
	for _, l := range []*limitedListener{v.plain, v.tls} {
		if l == nil {
			continue
		}
		r, err := l.prepare(limits)
		if err != nil {
			return err
		}
		c.add(r.Commit, r.Discard)
	}
	return nil
}
