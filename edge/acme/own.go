package acme

import (
	"encoding/hex"
	"net/netip"
	"slices"
	"strings"
)

// addressProfile is the only profile in which Let's Encrypt certifies IP addresses.
const addressProfile = "shortlived"

// SetOwn has a certificate kept for the name or IP address at which viewers reach only this edge; "": for none. The edge
// serves without it, so its lack is no warning.
func (m *Manager) SetOwn(host string) {
	m.mu.Lock()
	changes := m.own != host
	if changes {
		m.own = host
		m.listNames()
	}
	m.mu.Unlock()
	if changes {
		m.publish()
	}
}

// ownCertificate returns the edge's own host, unless it is also a configured name, and its certificate if it has one.
func (m *Manager) ownCertificate() (string, *certificate) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.own == "" || slices.Contains(m.configured.Names, m.own) {
		return "", nil
	}
	return m.own, m.names[m.own].held
}

// listNames puts in force the configured settings, with the edge's own host as the last name. The caller holds m.mu.
func (m *Manager) listNames() {
	s := m.configured
	if m.own != "" && !slices.Contains(s.Names, m.own) {
		s.Names = append(slices.Clip(s.Names), m.own)
	}
	names := make(map[string]*entry, len(s.Names))
	for _, name := range s.Names {
		names[name] = m.names[name]
		if names[name] == nil {
			names[name] = &entry{}
		}
	}
	m.settings, m.names = &s, names
}

func isAddress(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}

// serverName returns what the CA names in its handshake for TLS-ALPN-01. For an IP address that is its name in reverse DNS
// (RFC 8738 section 6).
func serverName(host string) string {
	a, err := netip.ParseAddr(host)
	if err != nil {
		return host
	}
	labels, zone := strings.Split(host, "."), ".in-addr.arpa"
	if a.Is6() {
		labels, zone = strings.Split(hex.EncodeToString(a.AsSlice()), ""), ".ip6.arpa"
	}
	slices.Reverse(labels)
	return strings.Join(labels, ".") + zone
}
