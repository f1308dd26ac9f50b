package config

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"

	"go.yaml.in/yaml/v3"

	"weir/internal/protocol/api"
)

// MembershipFile is in KeysDir on a machine that has invited another, or has joined. Package membership writes it.
const MembershipFile = "membership.json"

// InState begins a path in that file that is below the state directory, which a restore may move.
const InState = "$WEIR_STATE/"

// Membership is what MembershipFile says of a machine's config.
type Membership struct {
	Role  string `json:"role"` // such as [api.PartEdge]; "": the machine is alone
	Layer Layer  `json:"layer"`
	// ReceivedToken changes whenever another origin has sent a new AdminTokenFile.
	ReceivedToken int64 `json:"received_token,omitempty"`
}

// ReadMembership returns that of a state directory, with absolute paths.
func ReadMembership(state string) (Membership, error) {
	read, err := readMembershipText(state, &membershipText{})
	return read.Membership, err
}

// A membershipText is what a load has made of MembershipFile. It never changes once it has its layers.
type membershipText struct {
	Membership
	state  string
	text   []byte        // nil: there is no file
	layers *memberLayers // nil: they are not made yet
}

// memberLayers are the layers that follow from the service's machines.
type memberLayers struct {
	membership, inherited *yaml.Node // either may be nil
	channels              Layer      // the keys of membership below origin.channels
}

// hasChannelsOf reports whether two say the same of channels, settings aside. Either may be nil.
func (l *memberLayers) hasChannelsOf(other *memberLayers) bool {
	return l == other || l != nil && other != nil && reflect.DeepEqual(l.channels, other.channels)
}

// readMembershipText returns last unless the file has changed. The result is never nil.
func readMembershipText(state string, last *membershipText) (*membershipText, error) {
	state, err := filepath.Abs(state)
	read := &membershipText{state: state}
	if err != nil {
		return read, err
	}
	file := filepath.Join(state, KeysDir, MembershipFile)
	read.text, err = os.ReadFile(file)
	switch {
	case errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR):
		return read, nil
	case err != nil:
		return read, err
	case state == last.state && last.text != nil && bytes.Equal(read.text, last.text):
		return last, nil
	}
	quoted, _ := json.Marshal(state + "/") // a string cannot fail
	text := bytes.ReplaceAll(read.text, []byte(`"`+InState), quoted[:len(quoted)-1])
	if err := json.Unmarshal(text, &read.Membership); err != nil {
		return read, fmt.Errorf("%s is damaged: restore it from a backup, or move the state directory away and join again: %w", file, err)
	}
	return read, nil
}

// readMembership sets the layers that follow from the service's machines, and returns the role of this one.
func (in *inputs) readMembership() (role string, _ error) {
	in.member = nil
	c := Serve{State: DefaultState()}
	own, err := in.loadWithoutEntries(&c)
	if err != nil || c.State == "" {
		return api.PartOrigin, err
	}
	last := cmp.Or(in.lastMembership.Load(), &membershipText{})
	m, err := readMembershipText(c.State, last)
	if errors.Is(err, fs.ErrPermission) && in.keys != nil { // any user may check a file
		err = nil
	}
	if err == nil && m != last {
		err = m.makeLayers(own, &c, last)
	}
	if err != nil {
		return api.PartOrigin, err
	}
	if m.ReceivedToken != in.receivedToken {
		in.receivedToken = m.ReceivedToken
		in.read.forget(filepath.Join(c.State, KeysDir, AdminTokenFile))
	}
	in.lastMembership.Store(m)
	in.member = m.layers
	return cmp.Or(m.Role, api.PartOrigin), nil
}

// makeLayers leaves out what the machine's own file decides. It takes over the layers of last if they are the same.
func (m *membershipText) makeLayers(own *source, c *Serve, last *membershipText) error {
	for _, p := range c.ports() {
		if own.inFile(p.key) {
			delete(m.Layer, "ports."+p.name)
		}
	}
	if own.inFile("origin.database") {
		delete(m.Layer, "origin.database_file")
	}
	if last.layers != nil && reflect.DeepEqual(m.Layer, last.Layer) {
		m.layers = last.layers
		return nil
	}
	membership, inherited := maps.Clone(m.Layer), Layer{}
	for _, x := range allSettings() { // so that operators can change them without the first machine
		key := x.keyIn(KindServe)
		if value, ok := membership[key]; ok {
			inherited[key] = value
			delete(membership, key)
		}
	}
	s := newSource("")
	m.layers = &memberLayers{s.treeOf(membership, membershipLayer), s.treeOf(inherited, inheritedLayer), membership}
	maps.DeleteFunc(m.layers.channels, func(key string, _ any) bool { return !strings.HasPrefix(key, "origin.channels.") })
	return s.err()
}

// Role returns which parts of the config the machine runs: [api.PartEdge] only Edge, [api.PartEncoder] Origin as weir encode
// does, and [api.PartOrigin] both.
func (c *Serve) Role() string { return cmp.Or(c.role, api.PartOrigin) }

// InFile reports whether the config file has a key, which then wins over all layers.
func (c *Serve) InFile(key string) bool { return sourceOf(c).inFile(key) }

// AsEdge completes the config of a machine that has joined as an edge.
func (c *Serve) asEdge(s, part *source, in *inputs) {
	e := &c.Edge
	file := func(name string) string { return filepath.Join(c.State, KeysDir, name) }
	e.OriginKeyFile = cmp.Or(e.OriginKeyFile, file(PullKeyFile))
	e.Subscribers.SecretFile = cmp.Or(e.Subscribers.SecretFile, file(SubscribersSecretFile))
	e.Subscribers.Optional = true
	e.readFiles(part)
	in.host.fitEdge(e, part, NodePart, maxMemory)
	c.useAdminToken(s, in.keys)
	c.useKey(s, nil, PublicKeyFile, func(file string, text []byte) error {
		_, err := c.acceptLinks(file, text)
		return err
	})
	c.applyPublic(s)
	e.check(part)
	s.gather("edge", part)
}

// EncoderChannelsFile is the encoder.channels_file of a machine that has joined as an encoder, in OriginDir.
const EncoderChannelsFile = "encoder-channels.json"

// asEncoder completes the config of a machine that has joined as an encoder.
func (c *Serve) asEncoder(s, part *source, in *inputs) {
	o := &c.Origin
	part.encoder = true
	o.Encoder.ChannelsFile = cmp.Or(o.Encoder.ChannelsFile, filepath.Join(c.State, OriginDir, EncoderChannelsFile))
	o.Access.Mode = AccessOpen // it has no viewers
	o.readFiles(part)
	c.Edge.Admin.readFiles(part)
	c.useAdminToken(s, in.keys)
	o.Admin = c.Edge.Admin.Admin
	in.host.fitOrigin(o, NodePart, DefaultMemory)
	o.check(part)
	s.gather("origin", part)
}

// OwnServe returns what only the file and the flags of weir serve say, with the directories of its state. It checks no
// key against another, since the service may supply that one.
func OwnServe(file string, flags ...Flag) (*Serve, error) {
	c := defaultServe()
	s, err := newInputs(KindServe, file, flags).load(c)
	if err == nil {
		err = c.findState(s)
	}
	if err != nil {
		return nil, err
	}
	c.applyPorts(s)
	c.applyState(s)
	return c, s.err()
}

// CheckPorts returns an error for each listener of the machine's role that check refuses.
func (c *Serve) CheckPorts(check func(network, address string) error) error {
	unused := map[string]string{api.PartEdge: "rtmp rtmps srt ingest", api.PartEncoder: "http https ingest"}[c.Role()]
	var failures []error
	for _, p := range c.ports() {
		if *p.address == "" || *p.address == NoListener || slices.Contains(strings.Fields(unused), p.name) {
			continue
		}
		network := "tcp"
		if p.name == "srt" {
			network = "udp"
		}
		if err := check(network, *p.address); err != nil {
			failures = append(failures, fmt.Errorf("%w (choose another port with --%s PORT, or ports.%[2]s in the config file)", err, p.name))
		}
	}
	return errors.Join(failures...)
}

// CheckHost returns what is wrong with the name or the address of a machine.
func CheckHost(host string) error { return checkHost(host) }
