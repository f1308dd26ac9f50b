package membership

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/tunnel"
)

// A recorder keeps an origin's state and the service's records in agreement.
type recorder struct {
	store     *store
	registry  *registry // nil: the machine is no origin
	origin    *Origin
	dir       string
	transport *Transport
	delay     func() time.Duration
	edge      string
}

// followRecords puts in force what this origin's records say. The caller holds rc.store.changing.
func (rc *recorder) followRecords(ctx context.Context) error {
	if err := rc.registry.feed.Sync(ctx); err != nil {
		return err
	}
	self := rc.store.state.Load().Self
	self.Ports.Ingest = portOf(rc.origin.Config().Origin.Ingest.Listen)
	if rc.edge != self.edge() {
		self.Edge = rc.edge
	}
	self.Clients = rc.clients()
	self.OwnCluster = slices.Contains(rc.store.state.Load().ByHand, byHandCluster)
	listed, known := rc.registry.machine(self.Key)
	isMissing := func(o machine) bool {
		_, known := rc.registry.machine(o.Key)
		return !known
	}
	if !known || listed.State == api.MachineJoining || slices.ContainsFunc(rc.store.state.Load().otherOrigins(), isMissing) {
		return rc.store.change(func(*state) {}) // the records have not arrived yet, but a former pair ends by the clock
	}
	takeRoster := func(s *state) { s.takeRoster(rosterOf(rc.registry.machines(), time.Now(), rc.origin.Fleet)) }
	unsaved := rc.store.change(takeRoster) // by itself, so that it holds also if the layer cannot change
	err := rc.store.change(func(s *state) {
		s.Self = self
		if listed.State == api.MachineLeft {
			s.leave()
		}
		if v := rc.registry.view(); v.Version >= s.View.Version {
			s.View = v
		}
	})
	if err = cmp.Or(err, unsaved); err != nil || listed.State == api.MachineLeft || listed.location == self.location && listed.Drain == rc.drainDelay() {
		return err
	}
	listed.location, listed.Drain = self.location, rc.drainDelay()
	if err := rc.registry.write(ctx, listed.change()); err != nil {
		return err
	}
	return rc.store.change(takeRoster)
}

// refreshRoster has an origin's roster follow its records at once. It leaves that to a change that is under way.
func (rc *recorder) refreshRoster(ctx context.Context) {
	if rc.registry.rosterVersion() > rc.store.state.Load().Roster.Version && rc.store.changing.TryLock() {
		defer rc.store.changing.Unlock()
		_ = rc.followRecords(ctx) // maintain tries again, and warns
	}
}

// prepareService makes this origin the first machine of a service, unless it belongs to one. The caller holds rc.store.changing.
func (rc *recorder) prepareService(ctx context.Context, address string) error {
	if err := rc.registry.sync(ctx); err != nil {
		return err
	}
	if rc.store.state.Load() == nil {
		if err := rc.found(cmp.Or(address, ownAddress())); err != nil {
			return err
		}
	}
	s := rc.store.state.Load()
	_, listed := rc.registry.machine(s.Self.Key)
	switch moves := address != "" && address != s.Self.Address; {
	case s.hasLeft():
		return cannotJoin("this origin is leaving the service: use %s", namesOf(s.otherOrigins()))
	case !listed && len(s.otherOrigins()) > 0:
		return cannotJoin("this origin has not received the service's records yet: use %s", namesOf(s.otherOrigins()))
	case moves && s.Grown && !hasMoved(s.Self.Address, address):
		return api.About("address", cannotJoin("the other machines know this one as %s: leave the address out, or change it with weir machines address", s.Self.Address))
	}
	c := rc.origin.Config()
	err := rc.store.change(func(s *state) {
		if address != "" && address != s.Self.Address {
			s.setAddress(address)
		}
		s.noteByHand(c, rc.origin.Fleet)
	})
	if err == nil && !listed {
		err = rc.registry.write(ctx, rc.store.state.Load().Self.change())
	}
	if d := rc.registry.view().Database; err == nil && slices.Contains(rc.store.state.Load().ByHand, byHandDatabase) && d.URL != c.Origin.DatabaseURL() {
		d.URL = c.Origin.DatabaseURL()
		err = rc.registry.write(ctx, d.change())
	}
	if err != nil {
		return err
	}
	return rc.followRecords(ctx)
}

// found makes the identity and the keys of a new service. The caller holds rc.store.changing.
func (rc *recorder) found(address string) error {
	if others := joined(rc.registry.view().Origins); len(others) > 0 {
		return cannotJoin("this origin has not joined by an invitation, and lacks the service's identity: use %s", namesOf(others))
	}
	s := &state{ServiceKey: tunnel.NewKey(), OwnKey: tunnel.NewKey()}
	s.Service = s.ServiceKey.Fingerprint()
	s.Self = machine{Key: s.OwnKey.Fingerprint(), Name: ownName(api.PartOrigin), Role: api.PartOrigin, State: api.MachineJoined,
		location: location{Address: address}, Joined: timestamp()}
	if err := s.Self.choosePorts(rc.origin.Config(), nil); err != nil {
		return cannotJoin("%v", err)
	}
	for _, name := range []string{clusterKeyFile, peerKeyFile} {
		_, err := os.Stat(keyPath(rc.dir, name))
		if errors.Is(err, fs.ErrNotExist) {
			err = writeFile(keyPath(rc.dir, name), []byte(rand.Text()+rand.Text()+"\n"))
		}
		if err != nil {
			return err
		}
	}
	s.derive(time.Now())
	s.followInterface()
	if err := s.write(rc.dir); err != nil {
		return err
	}
	rc.store.state.Store(s)
	return rc.transport.use(s)
}

// clients returns who fetches from this origin beside the joined machines.
func (rc *recorder) clients() string {
	c := rc.origin.Config()
	isClient := func(o outsider) bool { return o.Kind == outsideClient }
	switch {
	case slices.ContainsFunc(rc.store.state.Load().Outsiders, isClient), c.Origin.TLS.On(), !rc.origin.SeesFetches:
		return clientsShareKey
	case hasSeveralPullKeys(c):
		return clientsHaveKeys
	case c.InFile("origin.listen"):
		return clientsShareKey
	}
	return ""
}

// drainDelay returns what the machine's record has as its Drain. The default is left out, which spares each join a write.
func (rc *recorder) drainDelay() time.Duration {
	if rc.delay == nil || rc.delay() <= interval {
		return 0
	}
	return rc.delay()
}
