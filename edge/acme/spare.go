package acme

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"

	"weir/edge/cluster"
	"weir/internal/base/loop"
	"weir/internal/base/problem"
)

// A spare is the copy that a lasting edge keeps of the certificate of another edge's own host. The lasting edge neither
// serves nor renews it. It reports it to the next machine at that host, which then needs no order.

const (
	maxSpares    = 1024
	depositEvery = time.Hour // an edge may have lost its disk, or have been upgraded

	// Let's Encrypt issues 50 certificates a week for new names under one domain. Renewals do not count.
	weeklyLimit = 50
	week        = 7 * 24 * time.Hour
)

// hostForm matches names and IP addresses, and nothing that leads out of a directory.
var hostForm = regexp.MustCompile(`^[\w:][\w.:-]{0,249}$`)

// deposits is which edges have the certificate of this edge's own host, or do not want it.
type deposits struct {
	of    *certificate
	since time.Time
	done  map[string]bool
}

// deposit sends the certificate of the edge's own host to the edges that want it as a spare, and to no others.
func (m *Manager) deposit(ctx context.Context) {
	s := m.current()
	host, c := m.ownCertificate()
	if c == nil || !m.inCluster(s) {
		return
	}
	if m.deposits.of != c || time.Since(m.deposits.since) >= depositEvery {
		m.deposits = deposits{of: c, since: time.Now(), done: map[string]bool{}}
	}
	done := m.deposits.done
	peers := slices.DeleteFunc(slices.Clone(m.o.Peers()), func(p cluster.Peer) bool { return done[p.Name()] })
	v := m.sendAll(ctx, s, peers, &request{CA: s.CA, Ask: map[string]version{host: c.version(s.CA)}})
	for edge, a := range v.responses {
		done[edge] = !a.Reports[host].Wanted
	}
	peers = slices.DeleteFunc(peers, func(p cluster.Peer) bool { return done[p.Name()] || v.responses[p.Name()] == nil })
	v = m.sendAll(ctx, s, peers, &request{CA: s.CA, Certificates: map[string][]byte{host: c.text}})
	for edge := range v.responses {
		done[edge] = true
	}
}

// keepsSpares reports whether the edge takes spares. The caller does not hold m.mu.
func (m *Manager) keepsSpares() bool { return m.o.Lasting != nil && m.o.Lasting() }

// keepSpare keeps c unless there is a newer spare for host. Its sender orders from ca.
func (m *Manager) keepSpare(host string, c *certificate, ca string) error {
	if !hostForm.MatchString(host) {
		return fmt.Errorf("certificate for %.100q: that is no host", host)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if c.expired() || !c.betterThan(m.spare(host), ca) {
		return nil
	}
	m.spares[host], m.unsavedSpares[host] = c, true
	if len(m.spares) > maxSpares {
		m.dropSpare(slices.MinFunc(slices.Collect(maps.Keys(m.spares)), func(a, b string) int {
			return m.spares[a].Obtained.Compare(m.spares[b].Obtained)
		}))
	}
	loop.Wake(m.wake)
	return nil
}

// spare returns nil if host has none that is valid. The caller holds m.mu.
func (m *Manager) spare(host string) *certificate {
	if c := m.spares[host]; c != nil && !c.expired() {
		return c
	}
	return nil
}

// dropSpare forgets a spare, and has its file deleted. The caller holds m.mu.
func (m *Manager) dropSpare(host string) {
	delete(m.spares, host)
	m.unsavedSpares[host] = true
}

// reportSpare is reportTo for a host that this edge does not serve. The caller holds m.mu.
func (m *Manager) reportSpare(ca, host string, theirs version, keeps bool) report {
	c := m.spare(host)
	if c.version(ca).after(theirs) {
		return report{Certificate: c.text, Spare: true}
	}
	return report{Wanted: keeps && theirs.after(c.version(ca))}
}

// reusable reports whether an edge may serve the spare c, which may be nil. After a theft the operator changes the
// account, and no new machine must then get a key that the thief may have.
func (c *certificate) reusable(s *Settings) bool { return c != nil && c.Account.fits(s) }

// loadSpares reads those on disk. It runs before the Manager is shared.
func (m *Manager) loadSpares() {
	hosts, err := m.store.spares().names()
	for _, host := range hosts {
		c, unreadable := m.store.spares().certificate(host)
		if c == nil {
			err = errors.Join(err, unreadable)
			m.dropSpare(host)
			continue
		}
		m.spares[host] = c
	}
	if err != nil {
		m.o.Log.Error("certificates of other edges in tls.acme.dir cannot be read: new machines at their hosts order new ones", "error", err)
	}
}

// saveSpares drops those that have expired, and makes the disk agree. After a failure the next round tries again.
func (m *Manager) saveSpares() (failure error) {
	m.mu.Lock()
	for host, c := range m.spares {
		if c.expired() {
			m.dropSpare(host)
		}
	}
	unsaved := map[string]*certificate{} // nil: it was dropped
	for host := range m.unsavedSpares {
		unsaved[host] = m.spares[host]
	}
	clear(m.unsavedSpares)
	m.mu.Unlock()
	for host, c := range unsaved {
		var err error
		if c == nil {
			err = m.store.spares().removeCertificate(host)
		} else {
			err = m.store.spares().putCertificate(host, c)
		}
		if err != nil {
			failure = err
			m.mu.Lock()
			m.unsavedSpares[host] = true
			m.mu.Unlock()
		}
	}
	return failure
}

// countSpares returns how many there are, and how many of them count against the CA's weekly limit for a domain.
func (m *Manager) countSpares() (all, newNames int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for host, c := range m.spares {
		if !isAddress(host) && !c.Renewal && time.Since(c.Obtained) < week {
			newNames++
		}
	}
	return len(m.spares), newNames
}

// limitWarnings warns when the edges' names have used half of the weekly limit.
func (m *Manager) limitWarnings() problem.List {
	_, n := m.countSpares()
	if n < weeklyLimit/2 {
		return nil
	}
	return problem.List{problem.Newf(problem.CertificateLimitNear, "",
		"edges have ordered certificates for %d new names in seven days, and Let's Encrypt allows %d for a domain: "+
			"give new machines the hosts of former ones, by {address} in steering.host_pattern, or unset it so that they use their addresses", n, weeklyLimit)}
}
