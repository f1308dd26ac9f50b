package listen

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/transport/wire"
)

// CertificateInterval is how often certificate files are checked for changes: what renews them does
// not signal the node.
const CertificateInterval = 30 * time.Second

// A KeyPair names the files of a certificate chain and of its key.
type KeyPair struct {
	CertFile, KeyFile string
	ConfigKey         string // that names CertFile; "": tls.cert_file
}

func (p KeyPair) configKey() string { return cmp.Or(p.ConfigKey, "tls.cert_file") }

// Files say what a TLS listener shows to clients, and what it requires of them.
type Files struct {
	Pairs      []KeyPair      // in order of preference, but ECDSA goes first; the first one's name is the default
	ClientCAs  *x509.CertPool // signers of client certificates; nil: clients need none
	MinVersion uint16         // 0: TLS 1.2

	// TicketSecrets make session tickets that every node with one of them opens. The first seals
	// new tickets. None: only this node opens its tickets.
	TicketSecrets []string
}

// ACME is what a listener needs for certificates that a CA issues while it runs: see [Certificates.UseIssued].
type ACME struct {
	Protocol string                                               // by which the CA requests the response to a challenge (ALPN)
	Prove    func(*tls.ClientHelloInfo) (*tls.Certificate, error) // answers it
	Orders   func(name string) bool                               // a certificate for name is on its way, if there is none
}

// CertificateOptions configures certificates. Files must be given.
type CertificateOptions struct {
	Files      Files
	Sockets    *Sockets                               // passes the keys of session tickets to the next process; may be nil
	Name       string                                 // of the listener, among those of Sockets
	ACME       *ACME                                  // nil: all certificates are files
	Load       func(KeyPair) (tls.Certificate, error) // with the Leaf; nil: as tls.LoadX509KeyPair
	Log        *slog.Logger                           // nil: discard
	Registerer prometheus.Registerer                  // nil: no metrics
}

// Certificates are those of a TLS listener, loaded again when their files change.
type Certificates struct {
	o       CertificateOptions
	metrics *certificateMetrics
	current atomic.Pointer[tls.Config]
	tickets tickets
	faults  faultlog.Log

	mu     sync.Mutex
	loaded loadedCertificates // guarded by mu; in force, but for its stamp where loading failed since
	issued []tls.Certificate  // guarded by mu
	all    []tls.Certificate  // guarded by mu; issued and loaded ones, as they were put in force
	expiry *time.Timer        // guarded by mu; chooses anew when the next of all expires; nil: none will
}

// NewCertificates loads the files.
func NewCertificates(o CertificateOptions) (*Certificates, error) {
	if o.Load == nil {
		o.Load = func(p KeyPair) (tls.Certificate, error) { return tls.LoadX509KeyPair(p.CertFile, p.KeyFile) }
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	c := &Certificates{o: o, metrics: newCertificateMetrics(o.Registerer)}
	commit, err := c.Prepare(o.Files)
	if err != nil {
		return nil, err
	}
	c.tickets.restore(o.Sockets.Carry("tickets of "+o.Name, c.tickets.save))
	commit()
	return c, nil
}

// Config returns the TLS config for the next handshake.
func (c *Certificates) Config() *tls.Config { return c.current.Load() }

// Prepare loads other files. What it returns puts them in force from the next handshake on. All that
// can fail fails here.
func (c *Certificates) Prepare(files Files) (commit func(), err error) {
	next, err := c.load(files)
	if err != nil {
		return nil, err
	}
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.use(next)
	}, nil
}

// loadedCertificates are ready to be put in force.
type loadedCertificates struct {
	files  Files
	stamp  string // of the files, from before they were read
	all    []tls.Certificate
	config *tls.Config // without the choice among certificates
}

func (c *Certificates) load(files Files) (l loadedCertificates, err error) {
	l.files, l.stamp = files, files.stamp()
	for _, p := range files.Pairs {
		one, err := c.o.Load(p)
		if err != nil {
			return l, fmt.Errorf("tls.cert_file and tls.key_file: %w", err)
		}
		l.all = append(l.all, one)
	}
	identity := wire.Identity{Certificates: l.all, ClientCAs: files.ClientCAs, MinVersion: files.MinVersion}
	if len(l.all) == 0 && c.o.ACME != nil {
		identity.Certificates = []tls.Certificate{{}} // use puts the issued ones in its place
	}
	if l.config, err = wire.ServerConfig(identity); err != nil {
		return l, err
	}
	if c.o.ACME != nil {
		l.config.NextProtos = append(l.config.NextProtos, c.o.ACME.Protocol)
	}
	l.config.WrapSession, l.config.UnwrapSession = c.tickets.seal, c.tickets.open // not called where clients need certificates
	return l, nil
}

// use puts l in force. The caller holds c.mu.
func (c *Certificates) use(l loadedCertificates) {
	former := c.all
	c.loaded, c.all = l, slices.Concat(c.issued, l.all) // an issued one takes over from a file for the same name
	c.tickets.use(l.files.TicketSecrets)
	choice := newChoice(c.all, slices.Concat(l.all, c.issued))
	config := l.config.Clone()
	// A client that connects to an IP address names no host (RFC 6066 section 3).
	forAddress := slices.DeleteFunc(slices.Clone(c.issued), func(one tls.Certificate) bool {
		return !isForAddress(one) || !time.Now().Before(one.Leaf.NotAfter)
	})
	config.Certificates = append(forAddress, choice.defaults...)
	config.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) { return c.pick(choice, hello) }
	c.current.Store(config)
	// One that is issued for an address lasts under a week, so alerts would always find it about to expire.
	c.metrics.show(append(slices.DeleteFunc(slices.Clone(c.issued), isForAddress), l.all...))
	c.awaitExpiry(choice.until)
	for _, one := range c.all {
		if !slices.ContainsFunc(former, func(f tls.Certificate) bool { return slices.EqualFunc(f.Certificate, one.Certificate, bytes.Equal) }) {
			c.o.Log.Info("certificate in force", "certificate", nameOfCertificate(one.Leaf), "until", one.Leaf.NotAfter.UTC().Format(time.RFC3339))
		}
	}
}

func isForAddress(c tls.Certificate) bool {
	return len(c.Leaf.DNSNames) == 0 && len(c.Leaf.IPAddresses) > 0
}

// awaitExpiry has the choice made anew at a time; zero: never. The caller holds c.mu.
func (c *Certificates) awaitExpiry(at time.Time) {
	if c.expiry != nil {
		c.expiry.Stop()
	}
	c.expiry = nil
	if !at.IsZero() {
		c.expiry = time.AfterFunc(time.Until(at), func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.use(c.loaded)
		})
	}
}

// UseIssued puts the certificates that a CA has issued in force, beside those of the files. While there is none of
// either kind, handshakes fail.
func (c *Certificates) UseIssued(all []tls.Certificate) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.issued = all
	c.use(c.loaded)
}

// Covers reports whether a certificate in force is for a host.
func (c *Certificates) Covers(host string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return choice{all: c.all}.covers(host)
}

// FileCovers reports whether a certificate of the files is for a host.
func (c *Certificates) FileCovers(host string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return choice{all: c.loaded.all}.covers(host)
}

// AddTo adds the last certificate of each chain to a pool.
func (c *Certificates) AddTo(pool *x509.CertPool) {
	c.mu.Lock()
	all := c.all
	c.mu.Unlock()
	for _, one := range all {
		if last, err := x509.ParseCertificate(one.Certificate[len(one.Certificate)-1]); err == nil {
			pool.AddCert(last)
		}
	}
}

// pick implements [tls.Config.GetCertificate].
func (c *Certificates) pick(from choice, hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if a := c.o.ACME; a != nil && len(hello.SupportedProtos) == 1 && hello.SupportedProtos[0] == a.Protocol { // RFC 8737 section 3
		return a.Prove(hello)
	}
	one := firstSupported(hello, from.all)
	if one != nil {
		return one, nil
	}
	if hello.ServerName != "" && !from.covers(hello.ServerName) && (c.o.ACME == nil || !c.o.ACME.Orders(hello.ServerName)) {
		name := fmt.Sprintf("%.100s", hello.ServerName)
		c.metrics.uncovered.Inc()
		c.faults.Any("name").Among(name).Warn(c.o.Log,
			"clients request a name that no certificate is for: if it is yours, it needs a certificate from tls.acme.names or tls.certificates", "value", name)
	}
	return from.fallback(hello), nil
}

// Run loads certificates that change on disk until ctx is done.
func (c *Certificates) Run(ctx context.Context) error {
	for range loop.Every(ctx, CertificateInterval) {
		c.Refresh()
		c.tickets.rotate() // also a listener without handshakes forgets its old keys
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.awaitExpiry(time.Time{})
	return nil
}

// Refresh loads the files if they changed since they were last loaded. One of a pair may not be
// written yet: an error is logged, and they are loaded again when they change again.
func (c *Certificates) Refresh() {
	c.mu.Lock()
	former := c.loaded
	c.mu.Unlock()
	if former.files.stamp() == former.stamp {
		return
	}
	next, err := c.load(former.files)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.loaded.config != former.config: // a reload of the config was faster
	case err != nil:
		c.loaded.stamp = next.stamp
		c.metrics.refused.Inc()
		c.o.Log.Error("certificate files changed and cannot be loaded: the previous certificates stay in force", "error", err)
	default:
		c.metrics.applied.Inc()
		c.use(next)
	}
}

// stamp changes when one of the files does.
func (f *Files) stamp() (s string) {
	for _, p := range f.Pairs {
		s += stampOfFile(p.CertFile) + "\n" + stampOfFile(p.KeyFile) + "\n"
	}
	return s
}

// stampOfFile returns what changes when a file does; "": there is none.
func stampOfFile(file string) string {
	info, err := os.Stat(file)
	if err != nil {
		return ""
	}
	return info.ModTime().Format(time.RFC3339Nano) + " " + strconv.FormatInt(info.Size(), 10)
}

// nameOfCertificate returns the first name or address that a certificate is for.
func nameOfCertificate(leaf *x509.Certificate) string {
	switch {
	case len(leaf.DNSNames) > 0:
		return leaf.DNSNames[0]
	case len(leaf.IPAddresses) > 0:
		return leaf.IPAddresses[0].String()
	}
	return leaf.Subject.CommonName
}
