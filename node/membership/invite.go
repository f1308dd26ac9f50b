package membership

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/tunnel"
	"weir/node/config"
)

// Limits of an invitation.
const (
	defaultLife  = time.Hour
	maxLife      = 366 * 24 * time.Hour
	maxAddresses = 3
)

func cannotJoin(format string, args ...any) error {
	return api.Errorf(http.StatusConflict, "cannot_join", format, args...)
}

// Invite makes an invitation for a caller. The first one gives the service its identity, and opens the port for joining.
func (m *Member) Invite(ctx context.Context, caller string, r api.InvitationRequest) (made api.Invitation, _ error) {
	if err := cmp.Or(m.checkIsOrigin(), checkRequest(&r)); err != nil {
		return made, err
	}
	m.changing.Lock()
	defer m.changing.Unlock()
	if err := m.prepareService(ctx, r.Address); err != nil {
		return made, err
	}
	if err := cmp.Or(m.checkReachable(), m.checkRoom(r.Role)); err != nil {
		return made, err
	}
	if err := errors.Join(m.listen(), m.publishShared(), m.registry.prune(ctx, time.Now())); err != nil {
		return made, cannotJoin("%v", err)
	}
	if len(m.registry.invitations()) >= maxInvitations {
		return made, cannotJoin("there are %d invitations: withdraw some, and make one with --reusable for many edges", maxInvitations)
	}
	return m.issue(ctx, caller, r)
}

func (m *Member) checkIsOrigin() error {
	if m.registry != nil {
		return nil
	}
	s := m.state.Load()
	return cannotJoin("this machine is an %s, and only origins keep invitations: use %s", s.Role, namesOf(s.otherOrigins()))
}

func namesOf(all []machine) string {
	var names []string
	for _, m := range all {
		names = append(names, m.Name+" ("+m.Address+")")
	}
	return strings.Join(names, " or ")
}

// checkRequest also fills in the defaults.
func checkRequest(r *api.InvitationRequest) (err error) {
	r.Role = strings.ToLower(strings.TrimSpace(r.Role))
	r.Zone = strings.TrimSpace(r.Zone)
	r.ExpiresIn = cmp.Or(r.ExpiresIn, api.Seconds(defaultLife))
	switch life := r.ExpiresIn.Duration(); {
	case !slices.Contains([]string{api.PartEdge, api.PartOrigin, api.PartEncoder}, r.Role):
		return api.About("role", api.BadRequest("%.40q is no role: allowed are edge, origin and encoder", r.Role))
	case life < time.Second || life > maxLife:
		return api.About("expires_in", api.BadRequest("an invitation expires after 1 second to 366 days"))
	case r.Reusable && r.Role != api.PartEdge:
		return api.About("reusable", api.BadRequest("only an invitation for edges can be reusable, because an %s can change the service", r.Role))
	case r.Zone != "" && r.Role == api.PartEncoder:
		return api.About("zone", api.BadRequest("an encoder has no edge, and so no zone"))
	case checkZone(r.Zone) != nil:
		return api.About("zone", api.BadRequest("%v", checkZone(r.Zone)))
	case strings.TrimSpace(r.Address) == "":
		r.Address = ""
		return nil
	}
	r.Address, err = cleanAddress(r.Address)
	if err != nil {
		return api.About("address", api.BadRequest("%v", err))
	}
	return nil
}

// checkReachable returns why the config keeps other machines from fetching from this origin.
func (m *Member) checkReachable() error {
	c := m.o.Origin.Config()
	o := &c.Origin
	if o.Access.Mode != config.AccessPullKey {
		return cannotJoin("origin.access.mode is %s, and joined machines fetch with the pull key: delete that key from the config, and reload", o.Access.Mode)
	}
	if c.InFile("origin.listen") && (portOf(o.Listen) == 0 || config.Loopback(o.Listen) && !m.state.Load().Self.isLoopback()) {
		return cannotJoin("origin.listen is %s, which other machines do not reach: delete that key from the config, and restart", o.Listen)
	}
	return nil
}

// checkRoom returns why the service cannot take another machine of a role.
func (m *Member) checkRoom(role string) error {
	v := m.registry.view()
	hasLeft := func(o machine) bool { return o.State == api.MachineLeft }
	switch paired := len(joined(v.Origins)) > 1; {
	case len(slices.DeleteFunc(m.registry.machines(), hasLeft)) >= maxMachines:
		return cannotJoin("the service has %d machines, which is the limit", maxMachines)
	case role != api.PartEdge && v.Database.URL != "" && m.o.Origin.Fleet == nil:
		return cannotJoin("this origin is still moving into the database: try again when weir fleet status lists it")
	case role != api.PartOrigin || v.Database.URL != "":
		return nil
	case paired || slices.Contains(m.state.Load().ByHand, byHandPair):
		return cannotJoin("the service has a pair of origins, and a third origin needs PostgreSQL. Create an empty database that all origins reach, " +
			"run weir store move --database postgres://USER:PASSWORD@HOST/DATABASE on an origin, and invite again. " +
			"To replace an origin instead, first remove it with weir leave NAME")
	}
	return nil
}

func (m *Member) issue(ctx context.Context, caller string, r api.InvitationRequest) (api.Invitation, error) {
	s := m.state.Load()
	now := timestamp()
	expires := now.Add(r.ExpiresIn.Duration())
	addresses := append([]string{s.Self.at(s.Self.Ports.Join)}, s.contacts()...)
	text := Invitation{head: invitationHead{Expires: uint32(expires.Unix())}, addresses: addresses[:min(len(addresses), maxAddresses)]}
	rand.Read(text.head.Secret[:])
	if _, err := hex.Decode(text.head.Service[:], []byte(s.ServiceKey.Fingerprint())); err != nil {
		return api.Invitation{}, err
	}
	made := api.Invitation{ID: text.id(), Role: r.Role, Reusable: r.Reusable, Zone: r.Zone, Made: now, MadeBy: caller, Expires: expires}
	record := issued{Invitation: made, Digest: digestOf(text.head.Secret[:]), Via: text.addresses}
	if r.Credential != "" {
		record.Credential = s.tokenDigest(r.Credential)
	}
	if err := m.registry.write(ctx, record.change()); err != nil {
		return api.Invitation{}, err
	}
	made.Text = text.Text()
	made.Command = "weir join " + made.Text
	for _, socket := range s.Self.socketsFor(r.Role, s.View.Database.URL != "") {
		made.Ports = append(made.Ports, socket.String())
	}
	return made, nil
}

// isStranded reports whether an invitation that is still of use names only addresses at which the service has no origin.
// A DNS name may lead to any origin.
func (i issued) isStranded(v view) bool {
	origins := joined(v.Origins)
	isNamed := func(o machine) bool { return slices.Contains(i.Via, o.at(o.Ports.Join)) }
	if i.Via == nil { // a migration: an earlier release has named the origins of that time
		isNamed = func(o machine) bool { return !o.Joined.After(i.Made) }
	}
	isName := func(address string) bool {
		_, err := netip.ParseAddrPort(address)
		return err != nil
	}
	return i.User == "" && len(origins) > 0 && !slices.ContainsFunc(origins, isNamed) && !slices.ContainsFunc(i.Via, isName)
}

// checkInvitations returns an error if an autoscaler's invitation leads to no origin.
func (m *Member) checkInvitations() error {
	v := m.state.Load().View
	for _, i := range m.registry.invitations() {
		if i.Reusable && time.Now().Before(i.Expires) && i.isStranded(v) {
			return fmt.Errorf("%s names only origins that were removed or have moved: make a new one, and run weir invite withdraw %[1]s", i.ID)
		}
	}
	return nil
}

// Withdraw makes an invitation useless.
func (m *Member) Withdraw(ctx context.Context, id string) (was api.Invitation, _ error) {
	if err := m.checkIsOrigin(); err != nil {
		return was, err
	}
	m.changing.Lock()
	defer m.changing.Unlock()
	if err := m.registry.sync(ctx); err != nil {
		return was, err
	}
	i, found := m.registry.invitation(id)
	if !found {
		return was, api.Errorf(http.StatusNotFound, "no_such_invitation", "no invitation has the ID %.12q: weir invite list shows them", id)
	}
	return i.Invitation, m.registry.write(ctx, removal(i.change()))
}

// prepareService makes this origin the first machine of a service, unless it belongs to one. The caller holds m.changing.
func (m *Member) prepareService(ctx context.Context, address string) error {
	if err := m.registry.sync(ctx); err != nil {
		return err
	}
	if m.state.Load() == nil {
		if err := m.found(cmp.Or(address, ownAddress())); err != nil {
			return err
		}
	}
	s := m.state.Load()
	_, listed := m.registry.machine(s.Self.Key)
	switch moves := address != "" && address != s.Self.Address; {
	case s.hasLeft():
		return cannotJoin("this origin is leaving the service: use %s", namesOf(s.otherOrigins()))
	case !listed && len(s.otherOrigins()) > 0:
		return cannotJoin("this origin has not received the service's records yet: use %s", namesOf(s.otherOrigins()))
	case moves && s.Grown && !hasMoved(s.Self.Address, address):
		return api.About("address", cannotJoin("the other machines know this one as %s: leave the address out, or change it with weir machines address", s.Self.Address))
	}
	c := m.o.Origin.Config()
	err := m.change(func(s *state) {
		if address != "" && address != s.Self.Address {
			s.setAddress(address)
		}
		s.noteByHand(c, m.o.Origin.Fleet)
	})
	if err == nil && !listed {
		err = m.registry.write(ctx, m.state.Load().Self.change())
	}
	if d := m.registry.view().Database; err == nil && slices.Contains(m.state.Load().ByHand, byHandDatabase) && d.URL != c.Origin.DatabaseURL() {
		d.URL = c.Origin.DatabaseURL()
		err = m.registry.write(ctx, d.change())
	}
	if err != nil {
		return err
	}
	return m.followRecords(ctx)
}

// found makes the identity and the keys of a new service. The caller holds m.changing.
func (m *Member) found(address string) error {
	if others := joined(m.registry.view().Origins); len(others) > 0 {
		return cannotJoin("this origin has not joined by an invitation, and lacks the service's identity: use %s", namesOf(others))
	}
	s := &state{ServiceKey: tunnel.NewKey(), OwnKey: tunnel.NewKey()}
	s.Service = s.ServiceKey.Fingerprint()
	s.Self = machine{Key: s.OwnKey.Fingerprint(), Name: ownName(api.PartOrigin), Role: api.PartOrigin, State: api.MachineJoined,
		place: place{Address: address}, Joined: timestamp()}
	if err := s.Self.choosePorts(m.o.Origin.Config(), nil); err != nil {
		return cannotJoin("%v", err)
	}
	for _, name := range []string{clusterKeyFile, peerKeyFile} {
		_, err := os.Stat(keyPath(m.o.Dir, name))
		if errors.Is(err, fs.ErrNotExist) {
			err = writeFile(keyPath(m.o.Dir, name), []byte(rand.Text()+rand.Text()+"\n"))
		}
		if err != nil {
			return err
		}
	}
	s.derive(time.Now())
	s.followInterface()
	if err := s.write(m.o.Dir); err != nil {
		return err
	}
	m.state.Store(s)
	return m.o.Transport.use(s)
}

// How the keys of a cluster, of a pair and of a database begin.
const (
	byHandCluster  = "edge.cluster."
	byHandPair     = "origin.peer."
	byHandDatabase = "origin.database"
)

// noteByHand leaves a cluster, a pair or a fleet as it is that the config has set up without the layer.
func (s *state) noteByHand(c *config.Serve, fleet Fleet) {
	s.ByHand = nil
	if c.Edge.Cluster.On() && s.Layer["edge.cluster.bind"] == nil {
		s.ByHand = append(s.ByHand, byHandCluster)
	}
	if c.Origin.Peer.On() && s.Layer["origin.peer.listen"] == nil {
		s.ByHand = append(s.ByHand, byHandPair)
	}
	if fleet != nil && s.Layer["origin.database_file"] == nil {
		s.ByHand = append(s.ByHand, byHandDatabase, "origin.fleet.")
		s.Self.Node = fleet.Name()
	}
}
