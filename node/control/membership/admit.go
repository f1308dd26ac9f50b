package membership

import (
	"cmp"
	"context"
	"crypto/subtle"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/internal/transport/tunnel"
)

// An application is a new machine's request.
type application struct {
	Secret []byte `json:"secret"`
	Name   string `json:"name"`
	Exact  bool   `json:"exact"` // an operator has chosen the name, so no number is appended to it
	location
}

// An offer says what an invitation is for.
type offer struct {
	Role    string           `json:"role"`
	Listed  bool             `json:"listed"` // the machine has joined already
	InFleet bool             `json:"in_fleet"`
	Origin  machine          `json:"origin"` // that responds
	Taken   map[string][]int `json:"taken"`  // the ports that machines keep for later, by their addresses

	Zone      string    `json:"zone,omitempty"` // that the invitation names
	Landmarks landmarks `json:"landmarks,omitempty"`
}

// An admission has all that a new machine starts with.
type admission struct {
	news
	Self       machine           `json:"self"`
	ServiceKey tunnel.Key        `json:"service_key,omitempty"`
	FormerKeys []tunnel.Key      `json:"former_keys,omitempty"`
	Secrets    map[string][]byte `json:"secrets"` // by their paths in the state directory
}

// resumeWithin is how long after its invitation has expired a machine may go on with its join.
const resumeWithin = time.Hour

// admissions takes a new machine through the steps of its join.
type admissions struct {
	store     *store
	recorder  *recorder
	keyring   *keyring
	makers    *Makers
	registry  *registry // nil: the machine is no origin
	origin    *Origin
	transport *Transport
	ledger    Ledger
	edges     func() []Edge
	log       *slog.Logger
}

// valid returns the invitation with a secret, if the sender may use it. The same machine may use it again until the
// join is complete, since the response can get lost.
func (ad *admissions) valid(ctx context.Context, sender string, secret []byte) (issued, error) {
	i, found := ad.registry.invitation(idOf(secret))
	was, _ := ad.registry.machine(sender)
	lost, err := ad.makers.hasLostMaker(ctx, i)
	if err != nil {
		return i, err
	}
	switch resumes := i.User == sender; {
	case !found || lost || subtle.ConstantTimeCompare([]byte(i.Digest), []byte(digestOf(secret))) != 1:
		return i, api.Errorf(http.StatusForbidden, reasonUnknown, "the invitation was withdrawn, or the service does not know it: make a new one with weir invite")
	case was.State == api.MachineLeft:
		return i, errRemoved
	case was.State == api.MachineJoined:
		return i, cannotJoin("this machine has joined already, as %s", was.Name)
	case i.User != "" && !resumes:
		return i, cannotJoin("the invitation is used up, by the machine %s: make a new one with weir invite", i.UsedBy)
	case !time.Now().Before(i.Expires) && !resumes, time.Since(i.Expires) > resumeWithin:
		return i, expired(i.Expires)
	}
	return i, ad.checkRoom(i.Role)
}

// preview tells a machine what its invitation is for, and opens the ports that it will test.
func (ad *admissions) preview(ctx context.Context, sender string, a application) (offer, error) {
	if err := ad.registry.feed.Sync(ctx); err != nil {
		return offer{}, err
	}
	i, err := ad.valid(ctx, sender, a.Secret)
	if was, _ := ad.registry.machine(sender); was.State == api.MachineJoined { // it only starts again
		return offer{Role: cmp.Or(i.Role, was.Role), Listed: true}, nil
	}
	if err != nil {
		return offer{}, err
	}
	o := offer{Role: i.Role, InFleet: ad.store.inFleet(), Origin: ad.store.state.Load().Self, Taken: map[string][]int{}, Zone: i.Zone}
	if i.Role != api.PartEncoder {
		o.Landmarks = ad.landmarks()
	}
	for _, other := range ad.registry.machines() {
		if other.State == api.MachineJoined && other.Role != api.PartEdge || other.isAdmitted() && other.isLoopback() {
			o.Taken[other.Address] = append(o.Taken[other.Address], other.Ports.all()...)
		}
	}
	ad.store.changing.Lock()
	defer ad.store.changing.Unlock()
	ad.store.held = cmp.Or(ad.store.held, new(heldPorts))
	_ = ad.store.held.hold(o.Origin.location, o.sockets()) // it fails for those that the node has open already
	return o, nil
}

// sockets returns the origin's ports that the new machine tests. Gossip responds to no stranger by UDP.
func (o offer) sockets() []socket {
	return slices.DeleteFunc(o.Origin.socketsFor(o.Role, o.InFleet), func(s socket) bool { return s.Network == "udp" })
}

// admit uses an invitation, and responds with the secrets. No machine relies on the new one yet.
func (ad *admissions) admit(ctx context.Context, sender string, a application) (out admission, _ error) {
	i, err := ad.valid(ctx, sender, a.Secret)
	if err != nil {
		return out, err
	}
	if err := cmp.Or(checkName(a.Name), a.location.check()); err != nil {
		return out, api.BadRequest("%v", err)
	}
	self := ad.store.state.Load()
	newcomer := machine{Key: sender, Name: a.Name, Role: i.Role, State: api.MachineJoining, Invitation: i.ID, InvitedBy: i.MadeBy, Joined: timestamp(),
		location: location{Address: a.Address, Ports: a.Ports, Tunnel: a.Tunnel}}
	if newcomer.isLoopback() && !self.Self.isLoopback() {
		return out, cannotJoin("the other machines cannot reach %s: name another address with --address", a.Address)
	}
	if err := probe(ctx, newcomer.location, newcomer.socketsFor(api.PartOrigin, ad.store.inFleet())); err != nil {
		return out, cannotJoin("the origin %s does not reach the new machine, because %v. Open them in the firewall, or name another address with --address", self.Self.Name, err)
	}
	ad.store.changing.Lock()
	defer ad.store.changing.Unlock()
	out.Self, err = ad.enter(ctx, newcomer, a)
	if err != nil {
		return out, err
	}
	if err := ad.recorder.followRecords(ctx); err != nil { // for the roster
		return out, err
	}
	out.Secrets, err = ad.keyring.secretsFor(ctx, out.Self)
	if err != nil {
		return out, err
	}
	if i.Role == api.PartOrigin {
		out.ServiceKey, out.FormerKeys = self.ServiceKey, self.FormerKeys
	}
	ad.log.Info("a machine has taken an invitation for an "+i.Role, "node", out.Self.Name, "address", a.Address, "id", i.ID)
	out.news, err = ad.store.newsFor(i.Role, inquiry{location: a.location}, ad.ledger)
	return out, err
}

// check returns what is wrong with the location that another machine has sent, which goes into the configs of all.
func (p location) check() error {
	clean, err := cleanAddress(p.Address)
	if err == nil && (clean != p.Address || slices.Min(p.Ports.all()) < 0 || slices.Max(p.Ports.all()) > 65535) {
		return fmt.Errorf("%q has no valid address and ports", p.Address)
	}
	return err
}

// enter lists a machine as joining and uses its invitation up, both or neither. The caller holds ad.store.changing.
func (ad *admissions) enter(ctx context.Context, newcomer machine, a application) (machine, error) {
	if err := ad.registry.sync(ctx); err != nil {
		return newcomer, err
	}
	if err := ad.registry.prune(ctx, time.Now()); err != nil {
		return newcomer, err
	}
	i, err := ad.valid(ctx, newcomer.Key, a.Secret) // another machine may have been quicker
	if err != nil {
		return newcomer, err
	}
	for n := 2; ; n++ {
		other, taken := ad.registry.named(newcomer.Name)
		if !taken || other.Key == newcomer.Key {
			break
		}
		if a.Exact {
			return newcomer, cannotJoin("the machine at %s has the name %s: choose another with --name, or remove that one with weir leave %[2]s", other.Address, other.Name)
		}
		newcomer.Name = fmt.Sprint(a.Name, "-", n)
	}
	was, err := ad.registry.store.Get(ctx, recordKind, machineKey+newcomer.Key) // a removed record has a version too
	if err != nil {
		return newcomer, err
	}
	newcomer.version = was.Version
	var changes []records.Change
	if i.Reusable {
		newcomer.Seen = newcomer.Joined
	} else {
		i.User, i.UsedBy = newcomer.Key, newcomer.Name
		changes = append(changes, i.change())
	}
	return newcomer, ad.registry.write(ctx, append(changes, newcomer.change())...)
}

// complete has the service rely on a machine that has stored its secrets. This origin opens its ports first, so a port
// that is not free leaves all as it was.
func (ad *admissions) complete(ctx context.Context, key string) error {
	ad.store.changing.Lock()
	defer ad.store.changing.Unlock()
	newcomer, _ := ad.registry.machine(key)
	if newcomer.State != api.MachineJoining {
		return nil
	}
	if i, found := ad.registry.invitation(newcomer.Invitation); !found || time.Since(i.Expires) > resumeWithin {
		return cannotJoin("its invitation has expired or was withdrawn meanwhile: run weir join with a new one")
	}
	if err := ad.checkRoom(newcomer.Role); err != nil {
		return err
	}
	newcomer.State = api.MachineJoined
	was := ad.registry.view()
	next := was.with(newcomer)
	next.Version = was.Version // so that the records take over again if they cannot be written
	changes := []records.Change{newcomer.change()}
	if survivor, broken := was.survivorOfPair(); broken && newcomer.Role == api.PartOrigin {
		next.Database.Pair = []string{survivor.Key, newcomer.Key}
		changes = append(changes, next.Database.change())
	}
	if err := ad.store.change(func(s *state) { s.View = next }); err != nil {
		return cannotJoin("the origin %s cannot take another machine: %v", ad.store.state.Load().Self.Name, err)
	}
	if err := ad.registry.write(ctx, changes...); err != nil {
		return err
	}
	ad.log.Info("a machine has joined as an "+newcomer.Role, "node", newcomer.Name, "address", newcomer.Address)
	return ad.recorder.followRecords(ctx)
}

// checkRoom returns why the service cannot take another machine of a role.
func (ad *admissions) checkRoom(role string) error {
	v := ad.registry.view()
	hasLeft := func(o machine) bool { return o.State == api.MachineLeft }
	switch paired := len(joined(v.Origins)) > 1; {
	case len(slices.DeleteFunc(ad.registry.machines(), hasLeft)) >= maxMachines:
		return cannotJoin("the service has %d machines, which is the limit", maxMachines)
	case role != api.PartEdge && v.Database.URL != "" && ad.origin.Fleet == nil:
		return cannotJoin("this origin is still moving into the database: try again when weir fleet status lists it")
	case role != api.PartOrigin || v.Database.URL != "":
		return nil
	case paired || slices.Contains(ad.store.state.Load().ByHand, byHandPair):
		return cannotJoin("the service has a pair of origins, and a third origin needs PostgreSQL. Create an empty database that all origins reach, " +
			"run weir store move --database postgres://USER:PASSWORD@HOST/DATABASE on an origin, and invite again. " +
			"To replace an origin instead, first remove it with weir leave NAME")
	}
	return nil
}
