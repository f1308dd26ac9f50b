package membership

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
	"weir/internal/transport/tunnel"
	"weir/node/config"
)

// The files in config.KeysDir that only a service of several machines has.
const (
	clusterKeyFile = "cluster.key"
	peerKeyFile    = "peer.key"
	encoderKeyFile = "encoder.key"
	contentKeyFile = "content.secret"
	databaseFile   = "database.url"
	sharedDir      = "shared"
)

// A state is what a machine stores of its membership. One that is published never changes.
type state struct {
	config.Membership // what the config's loader reads

	Service       string     `json:"service"`               // the fingerprint of ServiceKey
	ServiceKey    tunnel.Key `json:"service_key,omitempty"` // only origins have it
	OwnKey        tunnel.Key `json:"own_key"`
	Self          machine    `json:"self"`                      // without a State while its join is not complete
	Roams         bool       `json:"roams,omitempty"`           // no operator has chosen its address, so that may change
	Interface     string     `json:"interface,omitempty"`       // that has had an origin's address last
	Invitation    string     `json:"invitation,omitempty"`      // the ID of the one that it has taken; "": it is the first machine
	Via           []string   `json:"via,omitempty"`             // the addresses in that invitation
	ByHand        []string   `json:"by_hand,omitempty"`         // how the keys begin that the first machine's file has set up
	Grown         bool       `json:"grown,omitempty"`           // the service has had a second machine
	HasContentKey bool       `json:"has_content_key,omitempty"` // it has received contentKeyFile
	PublicHost    string     `json:"public_host,omitempty"`     // as in JoinOptions
	Zone          string     `json:"zone,omitempty"`            // likewise
	TokenDigest   string     `json:"token_digest,omitempty"`    // of the admin token that this origin has had last
	View          view       `json:"view"`
	Shared        shared     `json:"shared"`

	FormerServices []string     `json:"former_services,omitempty"` // what Service has been
	FormerKeys     []tunnel.Key `json:"former_keys,omitempty"`     // what ServiceKey has been, the oldest first

	Roster    roster           `json:"roster,omitzero"`
	Forgotten bool             `json:"forgotten,omitempty"` // the origins do not list it, as after a restore, so it has no tunnels
	Open      []tunnel.Service `json:"open,omitempty"`      // the plain ports that were needed a moment ago
	Outsiders []outsider       `json:"outsiders,omitempty"`

	Missing map[string]time.Time `json:"missing,omitempty"` // since when an origin misses machines, by their keys

	Succession *succession `json:"succession,omitempty"` // nil: it has not taken over from the first machine
}

// readState returns the state in a directory; nil: there is none.
func readState(dir string) (*state, error) {
	file := disk.StateFile[state]{Name: keyPath(dir, config.MembershipFile)}
	s := new(state)
	found, err := file.Load(s)
	if !found {
		return nil, err
	}
	err = errors.Unwrap(err) // the message below names the file
	serves := s.Role == api.PartOrigin && s.Self.State == api.MachineJoined
	if err == nil && (len(s.OwnKey) != ed25519.SeedSize || serves && len(s.ServiceKey) != ed25519.SeedSize) {
		err = errors.New("a key is missing")
	}
	if err != nil {
		return nil, fmt.Errorf("%s is damaged: restore it from a backup, or move the state directory away and join again: %w", file.Name, err)
	}
	return s, nil
}

func (s *state) write(dir string) error {
	if err := s.writeDatabase(dir); err != nil {
		return err
	}
	file := disk.StateFile[*state]{Name: keyPath(dir, config.MembershipFile), DirMode: 0o700, Indent: true}
	return file.Save(s)
}

func (s *state) writeDatabase(dir string) error {
	if s.View.Database.URL == "" {
		return nil
	}
	return writeFile(keyPath(dir, databaseFile), []byte(s.View.Database.URL+"\n"))
}

func (s *state) isFirst() bool { return s.Invitation == "" }
func (s *state) hasLeft() bool { return s.Self.State == api.MachineLeft }

func (s *state) leave() {
	if !s.hasLeft() {
		s.Self.State, s.Self.Left = api.MachineLeft, timestamp()
	}
}

// otherOrigins returns the origins that the service relies on, without this machine.
func (s *state) otherOrigins() []machine {
	return slices.DeleteFunc(joined(s.View.Origins), func(m machine) bool { return m.Key == s.Self.Key })
}

// contacts returns the addresses at which the machine reaches other origins.
func (s *state) contacts() (all []string) {
	for _, o := range s.otherOrigins() {
		all = append(all, o.at(o.Ports.Join))
	}
	for _, address := range s.Via {
		if !slices.ContainsFunc(s.View.Origins, func(o machine) bool { return o.at(o.Ports.Join) == address }) {
			all = append(all, address)
		}
	}
	return all
}

func keyPath(dir, name string) string { return filepath.Join(dir, config.KeysDir, name) }

// writeFile stores a secret, as a whole or not at all.
func writeFile(name string, content []byte) error {
	file := disk.StateFile[[]byte]{Name: name, DirMode: 0o700}
	return file.Save(content)
}

// writeFiles stores files that an origin has sent, by their paths in a directory.
func writeFiles(dir string, files map[string][]byte) error {
	for name, content := range files {
		if !filepath.IsLocal(name) {
			return fmt.Errorf("the origin has sent the file %.80q, which is outside %s", name, dir)
		}
		if err := writeFile(filepath.Join(dir, name), content); err != nil {
			return err
		}
	}
	return nil
}

// readFiles returns the contents of files by their paths in a directory.
func readFiles(dir string, names map[string]string) (map[string][]byte, error) {
	contents := map[string][]byte{}
	for name := range names {
		content, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		contents[name] = content
	}
	return contents, nil
}
