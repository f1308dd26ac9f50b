// Package acme gets certificates from a certificate authority (CA) by ACME (RFC 8555), renews them, and shares
// them among the edges of a cluster. Each name has a certificate of its own. Lasting edges keep those of the other
// edges' own hosts as spares, for the next machine at such a host.
//
// It promises that only configured names and the edge's own host are ordered, that edges which can reach each other
// place one order for a name, that each of them responds to the CA's challenge from memory, that private keys travel
// sealed with the cluster's secret, and that nothing the CA does or fails to do takes a certificate out of service.
//
// The next attempt after an order has failed:
//
//   - if the CA is unreachable: after 2 s, doubling up to 10 minutes.
//   - if the CA refuses, often because of DNS or a firewall: after 2, 8 and 32 minutes, then hourly, on one
//     port at a time.
//   - if the CA may have issued a certificate that did not arrive: after 2 minutes, 30 minutes, 4 hours,
//     then daily.
//   - if the CA's rate limit is reached: after an hour, even after a reload.
package acme

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/cluster"
	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/base/problem"
)

const (
	longestSleep = time.Minute     // timers pause while a machine is suspended, and certificates do not
	startingFor  = 5 * time.Second // the longest that a new edge is not ready because it queries the others
)

// Settings are what a reload can change. CA must be given.
type Settings struct {
	Names []string       // in lower case
	CA    string         // the URL of its directory
	Roots *x509.CertPool // signers of the CA's own HTTPS certificate; nil: the system's
	Email string

	BindingID, BindingKey string // external account binding (RFC 8555 section 7.3.4); "": none

	// The addresses of the listeners that answer HTTP-01 and TLS-ALPN-01; "": that challenge is not used.
	HTTP, TLS string

	Secrets []string // of the cluster: the first seals requests, all open them
}

// Options configures a Manager. Settings and Use must be given.
type Options struct {
	Settings
	Dir string // where certificates and the account are kept; "": in memory only

	// Use gets all certificates, in the order of the names, whenever they have changed. New does not call it.
	Use func([]tls.Certificate)

	Edge  string                // this node's name
	Peers func() []cluster.Peer // the other edges that are alive; while it is nil or there are no Secrets, the node is alone

	Lasting func() bool // reports whether the edge keeps spares; nil: it does not

	Log        *slog.Logger          // nil: discard
	Registerer prometheus.Registerer // nil: no metrics
}

// A Manager keeps a valid certificate for each name.
type Manager struct {
	o       Options
	store   store
	metrics *metrics
	faults  faultlog.Log
	wake    chan struct{} // holds that Run has something new to look at
	using   sync.Mutex    // keeps calls of Options.Use in order

	// Of Run alone.
	authority *authority // nil: none was needed yet
	doubt     doubt
	deposits  deposits
	preferTLS bool // TLS-ALPN-01 worked last

	mu            sync.Mutex // guards what follows
	settings      *Settings  // never changed, only replaced
	configured    Settings   // those without own
	own           string     // see SetOwn
	names         map[string]*entry
	spares        map[string]*certificate // by host
	unsavedSpares map[string]bool         // the hosts whose file has to be written or deleted
	challenges    map[challengeKey]*challenge
	account       *account // for the next order; nil: none yet
	accountSaved  bool
	diskProblem   error
	startedBy     time.Time // until then the edge may still get its first certificates from the others; zero before Run
	stopped       bool
}

// An entry is the state of one name.
type entry struct {
	held     *certificate // nil: none
	saved    bool         // held is on disk
	renewAt  time.Time
	adviseAt time.Time // when to query the CA about the time for renewal

	claimed bool   // this edge orders, or is about to
	problem string // why the last order failed, here or on another edge
	failureState
}

// New loads the certificates that are on disk. It does not contact the CA.
func New(o Options) (*Manager, error) {
	if o.CA == "" || o.Use == nil {
		return nil, errors.New("acme: Options.CA and Use must be given")
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	m := &Manager{o: o, store: store{o.Dir}, wake: make(chan struct{}, 1), challenges: map[challengeKey]*challenge{},
		spares: map[string]*certificate{}, unsavedSpares: map[string]bool{}}
	m.configure(o.Settings)
	m.loadSpares()
	for _, name := range o.Names {
		m.load(name)
	}
	// With a certificate the node can serve, however its disk fails. Without one, each start would place an order.
	if err := m.store.probe(); err != nil && len(m.Certificates()) == 0 {
		return nil, fmt.Errorf("tls.acme.dir: %w (name a directory that the user of this process can write to)", err)
	}
	var err error
	if m.account, err = m.store.account(); err != nil {
		o.Log.Error("the ACME account in tls.acme.dir cannot be read: another one is used", "error", err)
	}
	m.accountSaved = true
	m.metrics = newMetrics(o.Registerer, m.count, m.countSpares)
	return m, nil
}

// Configure puts other settings in force. An operator reloads after fixing the cause of failed orders, so it also
// ends their backoff, except that for the CA's rate limit.
func (m *Manager) Configure(s Settings) {
	m.configure(s)
	m.publish()
}

func (m *Manager) configure(s Settings) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.configured = s
	m.listNames()
	for _, e := range m.names {
		e.adviseAt = time.Time{}
		if e.limitedBy != s.CA || time.Now().After(e.retryAt) {
			e.failureState = failureState{}
		}
	}
}

// Run orders and renews certificates until ctx is done.
func (m *Manager) Run(ctx context.Context) error {
	m.mu.Lock()
	m.startedBy = time.Now().Add(startingFor)
	m.mu.Unlock()
	defer func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.stopped = true
	}()
	for ctx.Err() == nil {
		sleep := time.NewTimer(m.round(ctx))
		select {
		case <-sleep.C:
		case <-m.wake:
		case <-ctx.Done():
		}
		sleep.Stop()
	}
	m.save()
	return nil
}

// round does what is due, and returns how long to sleep.
func (m *Manager) round(ctx context.Context) time.Duration {
	for _, name := range m.due() {
		if m.load(name) { // a name that a reload brought back, or the work of another process with this directory
			m.publish()
		}
	}
	began, sleep := time.Now(), longestSleep
	if due := m.due(); len(due) > 0 {
		sleep = min(sleep, m.obtain(ctx, due))
	} else {
		m.doubt = doubt{}
	}
	m.save()
	m.deposit(ctx)
	m.fetchAdvice(ctx)
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, e := range m.names {
		for _, at := range []time.Time{e.renewAt, e.adviseAt} {
			if at.After(began) {
				sleep = min(sleep, time.Until(at))
			}
		}
	}
	return sleep
}

// due returns the names that need a new certificate.
func (m *Manager) due() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(m.settings.Names), func(name string) bool { return !m.names[name].due(m.settings.CA) })
}

func (e *entry) due(ca string) bool {
	return e.held == nil || e.held.CA != ca || !time.Now().Before(e.renewAt)
}

// inCluster reports whether the node shares certificates with other edges under these settings.
func (m *Manager) inCluster(s *Settings) bool { return m.o.Peers != nil && len(s.Secrets) > 0 }

// current returns the settings in force.
func (m *Manager) current() *Settings {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.settings
}

// with calls f under the lock, unless name is not configured.
func (m *Manager) with(name string, f func(*entry)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if e := m.names[name]; e != nil {
		f(e)
	}
}

// adopt holds c for name if it is better than what is held, and reports whether it is. The caller publishes.
func (m *Manager) adopt(name string, c *certificate, saved bool) (adopted bool) {
	m.with(name, func(e *entry) {
		adopted = c.betterThan(e.held, m.settings.CA)
		if adopted {
			*e = entry{held: c, saved: saved, renewAt: c.renewAt(nil), claimed: e.claimed}
		}
	})
	return adopted
}

// publish hands the certificates to the listeners, and has Run look at them.
func (m *Manager) publish() {
	m.using.Lock()
	defer m.using.Unlock()
	m.o.Use(m.Certificates())
	loop.Wake(m.wake)
}

// Certificates returns those that the node has, in the order of the names.
func (m *Manager) Certificates() (all []tls.Certificate) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, name := range m.settings.Names {
		if c := m.names[name].held; c != nil {
			all = append(all, c.pair)
		}
	}
	return all
}

// load adopts the certificate that is on disk for name, or a newer spare, and reports whether it did.
func (m *Manager) load(name string) bool {
	c, err := m.store.certificate(name)
	if err != nil {
		m.faults.Of("load", name).Error(m.o.Log, "a certificate in tls.acme.dir cannot be read: a new one takes its place", "certificate", name, "error", err)
	}
	adopted := c != nil && m.adopt(name, c, true)
	m.mu.Lock()
	spare := m.spare(name)
	m.mu.Unlock()
	return spare.reusable(m.current()) && m.adopt(name, spare, false) || adopted
}

// save writes what is not on disk yet. After a failure the next round tries again.
func (m *Manager) save() {
	m.mu.Lock()
	unsaved := map[string]*certificate{}
	for name, e := range m.names {
		if e.held != nil && !e.saved {
			unsaved[name] = e.held
		}
	}
	a, accountSaved := m.account, m.accountSaved
	m.mu.Unlock()
	problem := m.saveSpares()
	for name, c := range unsaved {
		if err := m.store.putCertificate(name, c); err != nil {
			problem = err
			continue
		}
		m.with(name, func(e *entry) { e.saved = e.saved || e.held == c })
	}
	if !accountSaved {
		err := m.store.putAccount(a)
		accountSaved, problem = err == nil, errors.Join(problem, err)
	}
	if problem != nil {
		m.faults.Any("save").Error(m.o.Log, "tls.acme.dir cannot be written to: a restart would lose the newest certificates", "error", problem)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.accountSaved, m.diskProblem = accountSaved && m.account == a, problem
}

// Starting reports whether the edge lacks a certificate that the others may be about to give it. That lasts a few
// seconds at most: an edge that stayed unready would get no challenge through its load balancer.
func (m *Manager) Starting() bool {
	missing := m.count(missing)
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.inCluster(m.settings) && missing > 0 && (m.startedBy.IsZero() || time.Now().Before(m.startedBy))
}

// started notes that the other edges have no more to give. It reports whether a load balancer has had some time to
// see that the edge is ready.
func (m *Manager) started() bool {
	missing := m.count(missing)
	m.mu.Lock()
	defer m.mu.Unlock()
	if now := time.Now(); now.Before(m.startedBy) {
		m.startedBy = now
	}
	return missing == 0 || time.Since(m.startedBy) >= settleFor
}

// Warnings says which names lack a certificate or cannot renew it, and why, and whether the CA's limit is near.
func (m *Manager) Warnings() problem.List {
	all := m.limitWarnings()
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, name := range m.configured.Names {
		switch e := m.names[name]; {
		case e.held == nil && e.problem == "":
			all = append(all, problem.Newf(problem.CertificateMissing, name, "tls.acme: %s has no certificate yet: it is being ordered", name))
		case e.held == nil:
			all = append(all, problem.Newf(problem.CertificateMissing, name, "tls.acme: %s has no certificate yet: %s", name, e.problem))
		case e.problem != "" && e.due(m.settings.CA):
			all = append(all, problem.Newf(problem.CertificateNotRenewed, name,
				"tls.acme: the certificate of %s, valid until %s, is not renewed yet: %s", name, e.held.pair.Leaf.NotAfter.UTC().Format(time.RFC3339), e.problem))
		}
	}
	if m.diskProblem != nil {
		all = append(all, problem.Newf(problem.CertificatesUnsaved, "", "tls.acme.dir cannot be written to: %v", m.diskProblem))
	}
	return all
}

// Lacking reports whether a configured name has no certificate, or an expired one.
func (m *Manager) Lacking() bool { return m.count(missing) > 0 }

// count returns how many configured names are in a state.
func (m *Manager) count(s state) (n int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, name := range m.configured.Names {
		e, is := m.names[name], valid
		if e.held == nil || e.held.expired() {
			is = missing
		} else if e.due(m.settings.CA) {
			is = renewing
		}
		if is == s {
			n++
		}
	}
	return n
}
