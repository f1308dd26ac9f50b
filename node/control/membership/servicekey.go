package membership

import (
	"crypto/ed25519"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"os"
	"slices"
	"strings"

	"weir/internal/protocol/api"
	"weir/internal/transport/tunnel"
	"weir/node/control/secrets"
)

// A machine trusts one key of its service, and names that when it connects. Origins keep the keys that were replaced, only
// to show them to a machine that was off meanwhile, and to tell it the one in use.

// Held returns the secrets that an origin has as a member, and that its config may not name.
func (ro *Rotation) Held() (all []secrets.Held) {
	s := ro.store.state.Load()
	if s == nil || s.ServiceKey == nil {
		return nil
	}
	all = []secrets.Held{{Kind: api.SecretService, Text: hex.EncodeToString(s.ServiceKey)}}
	file := keyPath(ro.dir, peerKeyFile) // an origin that is in no pair gives it to the next
	text, _ := os.ReadFile(file)         // an invitation and a reload report one that cannot be read
	if words := strings.Fields(string(text)); len(words) == 1 {
		all = append(all, secrets.Held{Kind: api.SecretPair, Text: words[0], File: file, Key: "peer.key_file"})
	}
	return all
}

// followServiceKey has an origin show the key that has replaced its own. The caller holds ro.store.changing.
func (ro *Rotation) followServiceKey() error {
	own := ro.store.state.Load().ServiceKey
	if ro.ledger == nil || own == nil {
		return nil
	}
	next, err := hex.DecodeString(ro.ledger.InUse(api.SecretService, hex.EncodeToString(own)))
	switch {
	case err != nil || len(next) != ed25519.SeedSize:
		return errors.New("the ledger has no key in its place")
	case slices.Equal(next, own):
		return nil
	}
	return ro.store.change(func(s *state) {
		s.FormerKeys = append(slices.Clip(s.FormerKeys), own)
		s.ServiceKey = next
		s.trust(s.ServiceKey.Fingerprint())
	})
}

// trust has the machine accept only origins that show the key with a fingerprint.
func (s *state) trust(service string) {
	if service != s.Service {
		s.FormerServices = append(slices.Clip(s.FormerServices), s.Service)
		s.Service = service
	}
}

// isOf reports whether the machine's service has or had the key with a fingerprint.
func (s *state) isOf(service string) bool {
	return service == s.Service || slices.Contains(s.FormerServices, service)
}

// firstKey returns the key with which the service was founded.
func (s *state) firstKey() tunnel.Key {
	if len(s.FormerKeys) > 0 {
		return s.FormerKeys[0]
	}
	return s.ServiceKey
}

// successorOf returns the fingerprint of the key in use, if that has replaced the one that a machine trusts; else "".
func (s *state) successorOf(trusted string) string {
	if slices.ContainsFunc(s.FormerKeys, func(k tunnel.Key) bool { return k.Fingerprint() == trusted }) {
		return s.Service
	}
	return ""
}

// serviceConfig returns a config that shows the key which a machine names. One that names none has never learned a new one.
func (s *state) serviceConfig() (*tls.Config, error) {
	byName := map[string]*tls.Certificate{}
	var config *tls.Config
	for _, k := range append(slices.Clip(s.FormerKeys), s.ServiceKey) {
		own, err := k.Config()
		if err != nil {
			return nil, err
		}
		byName[k.Fingerprint()] = &own.Certificates[0]
		if config == nil {
			config = own
		}
	}
	// crypto/tls asks only for a name, and shows the config's own certificate for nil.
	config.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) { return byName[hello.ServerName], nil }
	return config, nil
}
