package core

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"weir/internal/base/loop"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/internal/assembly/lifecycle"
	"weir/node/internal/assembly/listeners"
	"weir/node/internal/assembly/reload"
	"weir/node/internal/control/operators"
	"weir/node/internal/operations/journal"
	"weir/node/operations/admin"
	"weir/node/system/listen"
	"weir/node/system/localauth"
	"weir/node/system/machine"
)

// An Observer is [admin.Options.Observe].
type Observer = func(routes []string, h http.Handler) http.Handler

// Admin is what a node has for its admin listener.
type Admin struct {
	listener     *listen.Listener
	server       *admin.Server
	exposure     func() Exposure                     // in force
	viewers      *listeners.Viewers                  // whose certificates admin.tls.as_viewers takes
	certificates atomic.Pointer[listen.Certificates] // of admin.tls.cert_file; nil: there were never any
	observe      Observer
	Credential   string              // as in admin.Options
	Accounts     *operators.Accounts // nil: the node has no records of the service
}

// ServeAdmin makes the services that every node has, and has the admin listener serve them beside the role's.
func (n *Node) ServeAdmin(r Role, control Controls) error {
	o, d, a := r.Admin, r.Exposure, &n.Admin
	a.exposure, a.viewers, n.control = d, r.Viewers, control
	o.Reload = func() (any, error) { return control.Reload() }
	var c reload.Changes
	if err := n.PrepareAdmin(&c, d().admin); err != nil {
		return err
	}
	c.Commit()
	n.Life.Background("admin certificate", func(ctx context.Context) error {
		for range loop.Every(ctx, listen.CertificateInterval) {
			if own := a.certificates.Load(); own != nil && d().admin.TLS.CertFile != "" {
				own.Refresh()
			}
		}
		return nil
	})
	o.Access, o.TLS, o.Site = func() admin.Access { return d().access() }, a.tlsConfig, a.site
	o.Metrics, o.Registerer, o.Log, o.Observe = n.Registry, n.Registry, n.Log, a.observe
	n.keepSecrets(&o)
	n.followSettings()
	if err := n.openMember(&o, r.Drain); err != nil {
		return err
	}
	o.Credential = a.Credential
	if a.Accounts != nil {
		o.Accounts = a.Accounts
	}
	o.Address, o.OpenFiles = a.address, machine.OpenFiles()
	o.LogoutsFile = besideSettings(n.Settings.File(), "logouts.json")
	n.watchTokens(&o)
	n.reportHealth(&o)
	n.exchangeReports(&o)
	a.server = admin.New(o)
	return a.listener.Replace(a.server)
}

// PrepareAdmin gets the admin listener's own certificate ready.
func (n *Node) PrepareAdmin(c *reload.Changes, cfg *config.Admin) error {
	if cfg.TLS.CertFile == "" {
		return nil
	}
	files := listen.Files{Pairs: []listen.KeyPair{{CertFile: cfg.TLS.CertFile, KeyFile: cfg.TLS.KeyFile, ConfigKey: "admin.tls.cert_file"}}}
	if own := n.Admin.certificates.Load(); own != nil {
		commit, err := own.Prepare(files)
		if err == nil {
			c.Add(commit, nil)
		}
		return err
	}
	own, err := listen.NewCertificates(listen.CertificateOptions{Files: files, Load: listeners.LoadCertificate, Log: n.Log.With("listener", "admin"), Registerer: n.Registry})
	n.Admin.certificates.Store(own) // before the config that turns TLS on is in force
	return err
}

// tlsConfig returns the certificates for the next connection; nil: it is plain.
func (a *Admin) tlsConfig() *tls.Config {
	switch t := &a.exposure().admin.TLS; {
	case t.AsViewers && a.viewers.Certificates != nil:
		return a.viewers.Certificates.Config()
	case t.AsViewers: // a reload has added tls.listen too, which needs a restart
		return &tls.Config{}
	case t.CertFile != "":
		return a.certificates.Load().Config()
	}
	return nil
}

// LoginCode returns a new code, always with a URL.
func (n *Node) LoginCode() (api.LoginCode, error) {
	code, err := n.Admin.server.LoginCode()
	if err == nil {
		code.URL = cmp.Or(code.URL, config.LocalURL(n.Addrs.Admin)+api.LoginFragment+code.Code)
	}
	return code, err
}

// address returns a URL by which other machines reach a listener that is on all addresses; "": it is on only one.
func (a *Admin) address() string {
	host, port, _ := net.SplitHostPort(a.listener.Addr())
	all, _ := net.InterfaceAddrs() // without them, there is the link for this machine
	outer := outerAddress(all)
	switch {
	case outer == "" || !net.ParseIP(host).IsUnspecified():
		return ""
	case a.exposure().admin.TLS.On():
		return "https://" + net.JoinHostPort(outer, port)
	}
	return "http://" + net.JoinHostPort(outer, port)
}

// site returns the URL by which other machines reach the listener with TLS; "": they do not, or by no known name.
func (a *Admin) site() string {
	d, addr := a.exposure(), a.listener.Addr()
	host, port, _ := net.SplitHostPort(addr)
	name := cmp.Or(d.adminNames()...)
	if !d.admin.TLS.On() || config.Loopback(addr) || name == "" && net.ParseIP(host).IsUnspecified() {
		return ""
	}
	return "https://" + net.JoinHostPort(cmp.Or(name, host), port)
}

// OpenChanges returns the part of an origin or an encoder, with the list of the changes that operators make there.
func (n *Node) OpenChanges(name string, store journal.Store, describe func(*api.Node, string)) admin.Part {
	p := admin.Part{Name: name, Node: name, Changes: admin.NewChanges(store, n.Log), Describe: describe}
	if host, err := os.Hostname(); err == nil {
		p.Node += " on " + host
	}
	n.Life.Background("changes of the "+name, p.Changes.Run)
	return p
}

// OpenAdmin opens the admin listener. It comes before all other parts, and so is the first to be served and the last
// to close: a start or a stop that hangs can be observed.
func (n *Node) OpenAdmin(address string) (err error) {
	if n.Admin.listener, err = listen.Open(listen.Options{Key: "admin.listen", Address: address, Sockets: n.Sockets, Log: n.Log}); err != nil {
		return err
	}
	var ln lifecycle.Listener = n.Admin.listener
	if n.Sockets.Inherited() {
		ln = afterStart{n.Admin.listener, n.State.Up(), make(chan struct{})}
	}
	n.Life.Serve("admin listener", ln)
	n.Addrs.Admin = n.Admin.listener.Addr()
	n.issueCredential()
	return nil
}

// issueCredential lets the commands of root and of the node's user read without a token. Its socket closes before the admin
// listener does, so that the next node on that address finds the name free.
func (n *Node) issueCredential() {
	issuer, err := localauth.Listen(n.Addrs.Admin)
	if err != nil {
		n.Log.Warn("commands need --admin-token for this node, even on its machine", "error", err)
		return
	}
	n.Admin.Credential = issuer.Credential()
	n.Life.OnStop("socket for commands", func(context.Context) error { return issuer.Close() }) // also of a node that never ran
	n.Life.Background("local credential for commands", issuer.Run)
}

// afterStart is a listener that accepts no connection before a restarted node is up. Its health checks would get 503.
type afterStart struct {
	*listen.Listener
	up      <-chan struct{}
	stopped chan struct{}
}

func (l afterStart) Serve() error {
	select {
	case <-l.up:
	case <-l.stopped:
	case <-time.After(lifecycle.ServableWithin): // a start that hangs can be observed
	}
	return l.Listener.Serve()
}

func (l afterStart) Shutdown(ctx context.Context) error {
	close(l.stopped)
	return l.Listener.Shutdown(ctx)
}
