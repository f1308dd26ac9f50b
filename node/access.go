package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/base/loop"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/config"
	"weir/node/internal/control/operators"
	"weir/node/internal/operations/journal"
	"weir/node/operations/admin"
	"weir/node/system/listen"
	"weir/node/system/machine"
	"weir/token"
)

// An exposure is the keys that say how operators and the public reach a node.
type exposure struct {
	admin     *config.Admin
	tls       *config.TLS
	publicURL string
}

func originExposure(c *config.Origin) exposure { return exposure{&c.Admin, &c.TLS, c.PublicURL} }
func edgeExposure(c *config.Edge) exposure     { return exposure{&c.Admin.Admin, &c.TLS, c.PublicURL} }

// access returns who may use the admin listener. It answers to the names of the certificates that it shows.
func (d exposure) access() admin.Access {
	a := admin.Access{Token: d.admin.Token, TrustLocal: d.admin.TrustLocal, Hosts: slices.Concat(d.admin.Hosts, d.adminNames())}
	for _, t := range d.admin.Tokens {
		a.Named = append(a.Named, admin.Token(t))
	}
	return a
}

func (d exposure) adminNames() []string {
	if d.admin.TLS.AsViewers {
		return d.viewerNames()
	}
	return d.admin.TLS.Certificate.Hosts()
}

// viewerNames returns the names that the certificates for viewers are for.
func (d exposure) viewerNames() []string {
	names := slices.Concat(d.tls.ACME.Names, d.tls.Certificate.Hosts())
	if public, err := url.Parse(d.publicURL); err == nil && d.tls.Certificate.IsFor(public.Hostname()) { // perhaps by a wildcard
		names = slices.Insert(names, 0, public.Hostname())
	}
	for _, p := range d.tls.Certificates {
		names = append(names, p.Certificate.Hosts()...)
	}
	return names
}

// listenerURL returns the URL at which the public reaches a listener; "": addr is none. host is the name to use if the
// config has none, and the listener is not bound to one address.
func (d exposure) listenerURL(scheme, addr, host string) string {
	bound, err := netip.ParseAddrPort(addr)
	if err != nil {
		return ""
	}
	switch ip := bound.Addr(); {
	case !ip.IsUnspecified() && !ip.IsLoopback():
		host = ip.String()
	case ip.IsUnspecified() && config.Loopback(net.JoinHostPort(host, "0")) && config.Loopback(d.admin.Listen):
		// The operator may have come through a tunnel. In a container, whose address is of no use, admin.listen is open.
		all, _ := net.InterfaceAddrs() // without them, host is the best that is known
		host = cmp.Or(outerAddress(all), host)
	}
	if public, err := url.Parse(d.publicURL); err == nil && public.Host != "" {
		host = public.Hostname()
	} else {
		host = cmp.Or(cmp.Or(d.viewerNames()...), host)
	}
	_, port, _ := net.SplitHostPort(addr)
	return strings.TrimSuffix(scheme+"://"+net.JoinHostPort(host, port), map[string]string{"http": ":80", "https": ":443"}[scheme])
}

// outerAddress returns a machine's first public IPv4 address, or else its first private one; "": it has neither.
func outerAddress(all []net.Addr) (private string) {
	for _, a := range all {
		if n, ok := a.(*net.IPNet); ok && n.IP.To4() != nil && n.IP.IsGlobalUnicast() {
			if !n.IP.IsPrivate() {
				return n.IP.String()
			}
			private = cmp.Or(private, n.IP.String())
		}
	}
	return private
}

// viewersURL returns where viewers reach a node, by HTTPS if they can.
func (d exposure) viewersURL(v *viewerListeners, host string) string {
	plain, secure := v.addrs()
	return cmp.Or(d.publicURL, d.listenerURL("https", secure, host), d.listenerURL("http", plain, host))
}

// describePublishers adds where publishers reach a node.
func (n *coreNode) describePublishers(d exposure, u *api.PublicURLs, host string) {
	a := &n.addrs
	u.RTMP, u.RTMPS = d.listenerURL("rtmp", a.RTMP, host), d.listenerURL("rtmps", a.RTMPS, host)
	u.SRT, u.HTTP = d.listenerURL("srt", a.SRT, host), d.listenerURL("http", a.Ingest, host)
}

// An observer is [admin.Options.Observe].
type observer = func(routes []string, h http.Handler) http.Handler

// adminPart is what a node has for its admin listener.
type adminPart struct {
	listener     *listen.Listener
	server       *admin.Server
	exposure     func() exposure                     // in force
	viewers      *viewerListeners                    // whose certificates admin.tls.as_viewers takes
	certificates atomic.Pointer[listen.Certificates] // of admin.tls.cert_file; nil: there were never any
	observe      observer
	credential   string              // as in admin.Options
	accounts     *operators.Accounts // nil: the node has no records of the service
}

// serveAdmin makes the services that every node has, and has the admin listener serve them beside the role's.
func (n *coreNode) serveAdmin(r role, control controls) error {
	o, d, a := r.admin, r.exposure, &n.admin
	a.exposure, a.viewers, n.control = d, r.viewers, control
	o.Reload = func() (any, error) { return control.reload() }
	var c changes
	if err := n.prepareAdmin(&c, d().admin); err != nil {
		return err
	}
	c.commit()
	n.life.background("admin certificate", func(ctx context.Context) error {
		for range loop.Every(ctx, listen.CertificateInterval) {
			if own := a.certificates.Load(); own != nil && d().admin.TLS.CertFile != "" {
				own.Refresh()
			}
		}
		return nil
	})
	o.Access, o.TLS, o.Site = func() admin.Access { return d().access() }, a.tlsConfig, a.site
	o.Metrics, o.Registerer, o.Log, o.Observe = n.registry, n.registry, n.log, a.observe
	n.keepSecrets(&o)
	n.followSettings()
	if err := n.openMember(&o, r.drain); err != nil {
		return err
	}
	o.Credential = a.credential
	if a.accounts != nil {
		o.Accounts = a.accounts
	}
	o.Address, o.OpenFiles = a.address, machine.OpenFiles()
	o.LogoutsFile = besideSettings(n.settings.File(), "logouts.json")
	n.watchTokens(&o)
	n.reportHealth(&o)
	n.exchangeReports(&o)
	a.server = admin.New(o)
	return a.listener.Replace(a.server)
}

// prepareAdmin gets the admin listener's own certificate ready.
func (n *coreNode) prepareAdmin(c *changes, cfg *config.Admin) error {
	if cfg.TLS.CertFile == "" {
		return nil
	}
	files := listen.Files{Pairs: []listen.KeyPair{{CertFile: cfg.TLS.CertFile, KeyFile: cfg.TLS.KeyFile, ConfigKey: "admin.tls.cert_file"}}}
	if own := n.admin.certificates.Load(); own != nil {
		commit, err := own.Prepare(files)
		if err == nil {
			c.add(commit, nil)
		}
		return err
	}
	own, err := listen.NewCertificates(listen.CertificateOptions{Files: files, Load: loadCertificate, Log: n.log.With("listener", "admin"), Registerer: n.registry})
	n.admin.certificates.Store(own) // before the config that turns TLS on is in force
	return err
}

// tlsConfig returns the certificates for the next connection; nil: it is plain.
func (a *adminPart) tlsConfig() *tls.Config {
	switch t := &a.exposure().admin.TLS; {
	case t.AsViewers && a.viewers.certificates != nil:
		return a.viewers.certificates.Config()
	case t.AsViewers: // a reload has added tls.listen too, which needs a restart
		return &tls.Config{}
	case t.CertFile != "":
		return a.certificates.Load().Config()
	}
	return nil
}

// LoginLink returns a URL that opens the operator's page logged in, once, and when it expires.
func (n *Node) LoginLink() (link string, expires time.Time, err error) {
	code, err := n.LoginCode()
	return code.URL, code.Expires, err
}

// LoginCode returns a new code, always with a URL.
func (n *Node) LoginCode() (api.LoginCode, error) { return n.core.loginCode() }

// loginCode returns a new code, always with a URL.
func (n *coreNode) loginCode() (api.LoginCode, error) {
	code, err := n.admin.server.LoginCode()
	if err == nil {
		code.URL = cmp.Or(code.URL, config.LocalURL(n.addrs.Admin)+api.LoginFragment+code.Code)
	}
	return code, err
}

// address returns a URL by which other machines reach a listener that is on all addresses; "": it is on only one.
func (a *adminPart) address() string {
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
func (a *adminPart) site() string {
	d, addr := a.exposure(), a.listener.Addr()
	host, port, _ := net.SplitHostPort(addr)
	name := cmp.Or(d.adminNames()...)
	if !d.admin.TLS.On() || config.Loopback(addr) || name == "" && net.ParseIP(host).IsUnspecified() {
		return ""
	}
	return "https://" + net.JoinHostPort(cmp.Or(name, host), port)
}

// openChanges returns the part of an origin or an encoder, with the list of the changes that operators make there.
func (n *coreNode) openChanges(name string, store journal.Store, describe func(*api.Node, string)) admin.Part {
	p := admin.Part{Name: name, Node: name, Changes: admin.NewChanges(store, n.log), Describe: describe}
	if host, err := os.Hostname(); err == nil {
		p.Node += " on " + host
	}
	n.life.background("changes of the "+name, p.Changes.Run)
	return p
}

// part returns what the encoder is to its admin listener. It is called once.
func (b *encodeNode) part() admin.Part {
	var store journal.Store
	if b.database != nil {
		store = journal.InRecords(b.database, records.ChangeKind)
	} else if file := b.first.ChannelsFile(true); file != "" {
		store = journal.InFile(file + ".changes.jsonl")
	}
	return b.openChanges(api.PartEncoder, store, func(n *api.Node, host string) { b.describePublishers(originExposure(b.live.get()), &n.URLs, host) })
}

// openHistory opens the lists of the edge's links and changes.
func (e *edgeNode) openHistory(cfg *config.Edge) error {
	e.changes = admin.NewChanges(journal.InFile(cfg.StateFile("changes.jsonl")), e.log)
	links := journal.InFile(cfg.StateFile("links.jsonl"))
	if links != nil && e.o.records != nil {
		links = journal.Copied(links, journal.InRecords(e.o.records, records.LinkKind), e.log)
	}
	e.links = admin.NewLinks(links, e.log)
	e.life.background("changes of the edge", e.changes.Run)
	e.life.background("links", e.links.Run)
	e.life.background("links of removed titles", func(ctx context.Context) error {
		return e.linking().FollowRemovals(ctx, e.edge.AnnouncedRemovals, e.log)
	})
	return nil
}

// describe adds what the edge offers to viewers.
func (e *edgeNode) describe(n *api.Node, host string) {
	cfg := e.live.get()
	n.URLs.Viewers = edgeExposure(cfg).viewersURL(e.viewers, host)
	n.Tokens, n.Player, n.LinksError = cfg.Closed(), cfg.Player.Serve, cfg.WhyNoLinks()
	n.Xtream = cfg.Xtream.Serve
	n.Links = n.LinksError == ""
}

func (e *edgeNode) linking() *admin.Linking {
	return &admin.Linking{Links: e.links, Replaced: e.secrets.ledger, Revocations: e.revoker, Revoked: &e.revocations.Set, NeedsToken: e.needsTokens, Sessions: e.sessions,
		Blocking:  e.blocking(),
		Issuers:   func() []string { return e.live.get().Issuers(e.fetchedKeys()) },
		Key:       func() (token.Key, string) { return e.signer.Key(), e.live.get().Tokens.Audience },
		OnlyLinks: func() bool { return e.signer.Key().CanSign() && len(e.live.get().Issue.Clients) == 0 }}
}
