package membership

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/hostaddr"
	"weir/node/config"
)

// A machine is a member of the service, or was one.
type machine struct {
	Key   string `json:"key"` // the fingerprint of the key with which it connects
	Name  string `json:"name"`
	Role  string `json:"role"`
	State string `json:"state"` // such as api.MachineJoined
	location
	Invitation string    `json:"invitation,omitempty"` // the ID of the one that it has taken
	InvitedBy  string    `json:"invited_by,omitempty"` // who has made that
	Joined     time.Time `json:"joined,omitzero"`
	Left       time.Time `json:"left,omitzero"`
	// Removed is when it has left with secrets that have to be replaced; zero: it has not.
	Removed time.Time `json:"removed,omitzero"`
	// Seen is about when a machine that came by a reusable invitation has last called; zero: it came otherwise.
	Seen time.Time `json:"seen,omitzero"`
	// Autoscaled stands for Seen in a roster, which must not change with each call.
	Autoscaled bool `json:"autoscaled,omitempty"`
	// Drain is its drain.delay, for which it keeps its access when it is removed.
	Drain time.Duration `json:"drain,omitempty"`
	// Channels is how many channels only this encoder has, outside a fleet.
	Channels int `json:"channels,omitempty"`

	version int64 // of its record
}

// A location is where the others reach a machine.
type location struct {
	Address string `json:"address"`
	Ports   ports  `json:"ports"`
	Node    string `json:"node,omitempty"` // its name in a fleet that was set up by hand
	Edge    string `json:"edge,omitempty"` // the name of its edge, unless that is the machine's
	// Tunnel is true, but for a record that awaits [informer.migrateRecord].
	Tunnel bool `json:"tunnel,omitempty"`
	// Clients says who else fetches from an origin, such as [clientsShareKey]; "": only joined machines do.
	Clients string `json:"clients,omitempty"`
	// OwnCluster says that an origin's file has set its cluster up, so that its plain port for peers stays open.
	OwnCluster bool `json:"own_cluster,omitempty"`
}

// at returns the address of one of its ports.
func (p location) at(port int) string { return net.JoinHostPort(p.Address, strconv.Itoa(port)) }

func (p location) isLoopback() bool { return config.Loopback(p.at(0)) }

// bind returns the address on which the machine listens on a port. Its own may be that of a router.
func (p location) bind(port int) string {
	if p.Address == "localhost" { // so that a socket stays when the name takes the place of the address
		p.Address = "127.0.0.1"
	}
	if p.isLoopback() {
		return p.at(port)
	}
	return ":" + strconv.Itoa(port)
}

func (m machine) node() string { return cmp.Or(m.Node, m.Name) }
func (m machine) edge() string { return cmp.Or(m.Edge, m.Name) }

// publisher returns the name of the key with which an encoder pushes.
func (m machine) publisher() string { return m.Name + "-" + m.Key[:6] }

func (m machine) shown() api.JoinedMachine {
	return api.JoinedMachine{Name: m.Name, Role: m.Role, Address: m.Address, State: m.State, Joined: m.Joined, InvitedBy: m.InvitedBy, Edge: m.Edge}
}

func byName(a, b machine) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Key, b.Key)) }

// joined returns the machines that the service relies on.
func joined(all []machine) []machine {
	return slices.DeleteFunc(slices.Clone(all), func(m machine) bool { return m.State != api.MachineJoined })
}

// A view is what machines make their layers of. It does not grow with the number of edges.
type view struct {
	Version  int64     `json:"version"`            // the highest of its records, so that a stale origin changes nothing
	Grown    bool      `json:"grown"`              // a second machine has joined
	Origins  []machine `json:"origins"`            // with those that have left, the oldest first
	Encoders []string  `json:"encoders,omitempty"` // the names of their publishers
	Database database  `json:"database,omitzero"`
}

// with returns the view that also has a machine.
func (v view) with(m machine) view {
	if m.State == api.MachineJoining {
		return v
	}
	if m.Role != api.PartEdge {
		v.Version = max(v.Version, m.version)
	}
	m.version = 0
	if m.Role == api.PartOrigin {
		v.Origins = append(slices.Clip(v.Origins), m)
	}
	if m.Role == api.PartEncoder && m.State == api.MachineJoined {
		v.Encoders = append(slices.Clip(v.Encoders), m.publisher())
	}
	v.Grown = v.Grown || m.Role != api.PartOrigin || len(v.Origins) > 1
	return v
}

// seenBy returns what a machine of a role may know of the view.
func (v view) seenBy(role string) view {
	if role == api.PartEdge {
		v.Database, v.Encoders = database{}, nil
	}
	return v
}

// maxName leaves room for what is appended to a name.
const maxName = 48

// maxEdgeName is the limit of edge.name.
const maxEdgeName = 64

var (
	validName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)
	notOfName = regexp.MustCompile(`[^a-z0-9]+`)
)

func checkName(name string) error {
	if !validName.MatchString(name) || len(name) > maxName || name == pairName {
		return fmt.Errorf("%.80q cannot be the name of a machine (--name): allowed are up to %d letters, digits, dots, _ and -, but not %q", name, maxName, pairName)
	}
	return nil
}

// ownName returns the default name of this machine.
func ownName(role string) string {
	host, _ := os.Hostname() // without one, the role will do
	host, _, _ = strings.Cut(strings.ToLower(host), ".")
	host = strings.Trim(notOfName.ReplaceAllString(host, "-"), "-")
	host = host[:min(len(host), maxName)]
	if checkName(host) != nil {
		return role
	}
	return host
}

func ownAddress() string { return hostaddr.Guess().String() }

// cleanAddress returns the address of a machine as configs spell it.
func cleanAddress(text string) (string, error) {
	text = strings.ToLower(strings.Trim(strings.TrimSpace(text), "[]"))
	a, err := netip.ParseAddr(text)
	if err == nil && (a.IsUnspecified() || a.IsMulticast() || a.IsLinkLocalUnicast()) {
		return "", fmt.Errorf("--address: %s names no machine that others can reach", text)
	}
	if len(text) > 253 {
		return "", errors.New("--address: it is longer than a DNS name can be")
	}
	if err := config.CheckHost(text); err != nil {
		return "", fmt.Errorf("--address: %v", err)
	}
	return text, nil
}

// isOwnAddress reports whether an interface of this machine has an address, or may have it.
func isOwnAddress(address string) bool {
	all, err := net.InterfaceAddrs()
	return err != nil || slices.ContainsFunc(all, func(a net.Addr) bool { return strings.HasPrefix(a.String(), address+"/") })
}

// hasMoved reports whether this machine has one IP address in place of another, as after a restore on a new machine.
func hasMoved(from, to string) bool {
	return net.ParseIP(from) != nil && !isOwnAddress(from) && isOwnAddress(to)
}

// timestamp returns the time as records have it.
func timestamp() time.Time { return time.Now().UTC().Truncate(time.Millisecond) }
