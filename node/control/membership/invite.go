package membership

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/api"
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

// Invitations makes and withdraws invitations.
type Invitations struct {
	store        *store
	recorder     *recorder
	sharedConfig *SharedConfig
	admissions   *admissions
	server       *server
	registry     *registry // nil: the machine is no origin
	origin       *Origin
}

// Invite makes an invitation for a caller. The first one gives the service its identity, and opens the port for joining.
func (iv *Invitations) Invite(ctx context.Context, caller string, r api.InvitationRequest) (made api.Invitation, _ error) {
	if err := cmp.Or(iv.checkIsOrigin(), checkRequest(&r)); err != nil {
		return made, err
	}
	iv.store.changing.Lock()
	defer iv.store.changing.Unlock()
	if err := iv.recorder.prepareService(ctx, r.Address); err != nil {
		return made, err
	}
	if err := cmp.Or(iv.checkReachable(), iv.admissions.checkRoom(r.Role)); err != nil {
		return made, err
	}
	if err := errors.Join(iv.server.listen(), iv.sharedConfig.publishShared(), iv.registry.prune(ctx, time.Now())); err != nil {
		return made, cannotJoin("%v", err)
	}
	if len(iv.registry.invitations()) >= maxInvitations {
		return made, cannotJoin("there are %d invitations: withdraw some, and make one with --reusable for many edges", maxInvitations)
	}
	return iv.issue(ctx, caller, r)
}

func (iv *Invitations) checkIsOrigin() error {
	if iv.registry != nil {
		return nil
	}
	s := iv.store.state.Load()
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
func (iv *Invitations) checkReachable() error {
	c := iv.origin.Config()
	o := &c.Origin
	if o.Access.Mode != config.AccessPullKey {
		return cannotJoin("origin.access.mode is %s, and joined machines fetch with the pull key: delete that key from the config, and reload", o.Access.Mode)
	}
	if c.InFile("origin.listen") && (portOf(o.Listen) == 0 || config.Loopback(o.Listen) && !iv.store.state.Load().Self.isLoopback()) {
		return cannotJoin("origin.listen is %s, which other machines do not reach: delete that key from the config, and restart", o.Listen)
	}
	return nil
}

func (iv *Invitations) issue(ctx context.Context, caller string, r api.InvitationRequest) (api.Invitation, error) {
	s := iv.store.state.Load()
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
	if err := iv.registry.write(ctx, record.change()); err != nil {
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
func (iv *Invitations) checkInvitations() error {
	v := iv.store.state.Load().View
	for _, i := range iv.registry.invitations() {
		if i.Reusable && time.Now().Before(i.Expires) && i.isStranded(v) {
			return fmt.Errorf("%s names only origins that were removed or have moved: make a new one, and run weir invite withdraw %[1]s", i.ID)
		}
	}
	return nil
}

// Withdraw makes an invitation useless.
func (iv *Invitations) Withdraw(ctx context.Context, id string) (was api.Invitation, _ error) {
	if err := iv.checkIsOrigin(); err != nil {
		return was, err
	}
	iv.store.changing.Lock()
	defer iv.store.changing.Unlock()
	if err := iv.registry.sync(ctx); err != nil {
		return was, err
	}
	i, found := iv.registry.invitation(id)
	if !found {
		return was, api.Errorf(http.StatusNotFound, "no_such_invitation", "no invitation has the ID %.12q: weir invite list shows them", id)
	}
	return i.Invitation, iv.registry.write(ctx, removal(i.change()))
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
