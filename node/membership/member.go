// Package membership lets machines join a service by an invitation, and leave it.
//
// The origins keep the machines and the invitations as records. Each machine asks them for the list of origins over TLS,
// keeps its last copy, and makes a layer of today's config keys of it. So a cluster, a pair or a fleet of joined machines
// is the same as one that was set up by hand.
//
// It promises that a secret goes only to a machine that has a valid invitation for a role that needs it, that an
// invitation goes only to the service that made it, that no machine is relied on before it has stored its secrets, and
// that a machine starts and serves while no origin responds.
package membership

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/internal/transport/tunnel"
	"weir/node/config"
	"weir/node/operators"
)

// Options configures a [Member]. Dir, Transport, Apply, Busy, Stop and Log are required.
type Options struct {
	Dir       string     // the state directory
	Transport *Transport // of the same directory
	// Apply puts the stored layer in force, or changes nothing. It returns the keys that need a restart.
	Apply func() (pending []string, _ error)
	// Busy reports whether the machine still has channels that others are taking over.
	Busy func() bool
	// Channels returns how many channels an encoder outside a fleet has. It is nil on other machines.
	Channels func() int
	// DrainDelay returns the machine's drain.delay.
	DrainDelay func() time.Duration
	// Stop has the node drain and stop, because the machine was removed.
	Stop   func()
	Ledger Ledger
	// Edges returns the living members of the machine's cluster.
	Edges func() []Edge
	Edge  string // the name of the machine's own edge; "": it has none
	// Nodes returns the names of the other living nodes of its fleet.
	Nodes func() []string
	// Reported returns when the node has last had the reports of machines, by their names. It may be nil.
	Reported   func() map[string]time.Time
	Origin     *Origin // nil: the machine is an edge or an encoder
	Log        *slog.Logger
	Registerer prometheus.Registerer
}

// Origin is what a [Member] needs of the origin on its machine.
type Origin struct {
	Records records.Store
	// SeesFetches says that the node calls [Member.NotePlainFetch] for its plain port.
	SeesFetches bool
	// Sync reads what other origins have written a moment ago.
	Sync func(context.Context) error
	// Config returns the config in force, with the addresses that its listeners really have.
	Config func() *config.Serve
	// Files returns what a machine of a role starts with beside the keys of Config, by paths in its state directory.
	Files func(role string) (map[string][]byte, error)
	// LacksMedia reports whether this origin has yet to copy videos or recordings of others.
	LacksMedia func() bool
	// InSync reports whether both origins of the pair have the same.
	InSync     func() bool
	Publishers Publishers
	Operators  operators.Source
	Fleet      Fleet // nil: there is no database
}

// Publishers are the keys with which encoders push.
type Publishers interface {
	Add(context.Context, api.PublisherRequest) (api.Publisher, error)
	Withdraw(ctx context.Context, name string) (api.Publisher, error)
}

// A Fleet places channels on the nodes that share a database.
type Fleet interface {
	Name() string
	Alive(node string) bool
	CanSpare(node string) error
	Drain(ctx context.Context, node string, drained bool) error
	Remove(ctx context.Context, node string) error
}

// A Member is this machine's part in its service. It does nothing until the machine has invited another, or has joined.
type Member struct {
	o        Options
	registry *registry // nil: the machine is no origin
	metrics  *metrics
	refusals faultlog.Log
	state    atomic.Pointer[state] // as it is on the disk, unless that is full; nil: the machine is alone
	followed atomic.Bool           // it has asked the other origins since its start
	informed atomic.Bool           // one has responded to its last inquiry
	plain    plainUse

	attendance *attendance // only an origin reviews it

	lastWanted time.Time // when a connection has last had it ask for news; only follow uses it

	changing sync.Mutex // is held through each change of the state or the records; guards what follows
	server   *server    // nil: none listens
	unsaved  bool       // the disk has not taken the state
	held     *heldPorts // that a new machine tests; nil: none

	inherited *source // of a successor, as it was at the last reload; nil: it is not read yet

	mu     sync.Mutex                 // guards faults
	faults map[string]problem.Problem // by their IDs
}

// New returns the member whose state is in a directory. It starts nothing.
func New(o Options) (*Member, error) {
	s, err := readState(o.Dir)
	if err != nil {
		return nil, err
	}
	m := &Member{o: o, faults: map[string]problem.Problem{}, attendance: newAttendance(s)}
	m.plain.needed = map[tunnel.Service]time.Time{}
	m.state.Store(s)
	if o.Origin == nil {
		return m, nil
	}
	m.registry = newRegistry(o.Origin.Records, o.Origin.Sync)
	m.metrics = newMetrics(o.Registerer, m)
	return m, nil
}

// interval is how soon a machine learns of a change.
const interval = time.Second

// Run follows the service, and on an origin serves the other machines, until ctx is done.
func (m *Member) Run(ctx context.Context) error {
	var following sync.WaitGroup
	defer following.Wait()
	following.Go(func() { m.follow(ctx) })
	if m.registry != nil {
		following.Go(func() { m.revoke(ctx) })
		following.Go(func() { m.watch(ctx) })
	} else {
		following.Go(func() { m.greet(ctx) })
	}
	defer m.closePorts()
	for {
		if m.state.Load() != nil {
			m.maintain(ctx)
		}
		m.stopIfRemoved()
		if !backoff.Sleep(ctx, interval) {
			return nil
		}
	}
}

// maintain does what a machine has to do from time to time.
func (m *Member) maintain(ctx context.Context) {
	m.changing.Lock()
	defer m.changing.Unlock()
	if m.held != nil && time.Since(m.held.since) > holdFor {
		m.releasePorts()
	}
	m.report(ctx, machineUnreachable, m.listen())
	m.report(ctx, portsUnsaved, m.keepPorts(time.Now()))
	if m.registry == nil {
		return
	}
	m.report(ctx, machinesNotApplied, m.followRecords(ctx))
	m.report(ctx, machinesUnreached, m.state.Load().checkMigrated())
	m.keepShared(ctx)
	m.report(ctx, formerServiceKeyShown, m.followServiceKey())
	m.report(ctx, adminTokenUnshared, m.announceAdminToken(ctx))
	m.report(ctx, invitationOrphaned, m.withdrawOrphans(ctx))
	m.report(ctx, invitationUnusable, m.checkInvitations())
	m.report(ctx, leftMachineInFleet, m.forgetNodes(ctx))
	m.report(ctx, pairIncomplete, m.registry.view().checkPair(&m.o.Origin.Config().Origin.Fleet))
	m.report(ctx, missingUnsaved, m.keepMissing())
}

// followRecords puts in force what this origin's records say. The caller holds m.changing.
func (m *Member) followRecords(ctx context.Context) error {
	if err := m.registry.feed.Sync(ctx); err != nil {
		return err
	}
	self := m.state.Load().Self
	self.Ports.Ingest = portOf(m.o.Origin.Config().Origin.Ingest.Listen)
	if m.o.Edge != self.edge() {
		self.Edge = m.o.Edge
	}
	self.Clients = m.clients()
	self.OwnCluster = slices.Contains(m.state.Load().ByHand, byHandCluster)
	listed, known := m.registry.machine(self.Key)
	isMissing := func(o machine) bool {
		_, known := m.registry.machine(o.Key)
		return !known
	}
	if !known || listed.State == api.MachineJoining || slices.ContainsFunc(m.state.Load().otherOrigins(), isMissing) {
		return m.change(func(*state) {}) // the records have not arrived yet, but a former pair ends by the clock
	}
	takeRoster := func(s *state) { s.takeRoster(rosterOf(m.registry.machines(), time.Now(), m.o.Origin.Fleet)) }
	unsaved := m.change(takeRoster) // by itself, so that it holds also if the layer cannot change
	err := m.change(func(s *state) {
		s.Self = self
		if listed.State == api.MachineLeft {
			s.leave()
		}
		if v := m.registry.view(); v.Version >= s.View.Version {
			s.View = v
		}
	})
	if err = cmp.Or(err, unsaved); err != nil || listed.State == api.MachineLeft || listed.place == self.place && listed.Drain == m.drainDelay() {
		return err
	}
	listed.place, listed.Drain = self.place, m.drainDelay()
	if err := m.registry.write(ctx, listed.change()); err != nil {
		return err
	}
	return m.change(takeRoster)
}

// change edits a copy of the state, stores it, and puts its layer in force. The caller holds m.changing.
func (m *Member) change(edit func(*state)) error {
	was := m.state.Load()
	next := *was
	edit(&next)
	if !next.hasLeft() { // it drains with the config that it has
		next.derive(time.Now())
	}
	if reflect.DeepEqual(was, &next) && !m.unsaved {
		return nil
	}
	if len(next.closedPorts()) < len(was.closedPorts()) {
		m.releasePorts()
	}
	if err := m.o.Transport.use(&next); err != nil { // first, since the layer's clients need their tunnels at once
		return err
	}
	if err := next.write(m.o.Dir); err != nil {
		if next.hasConfigOf(was) { // a removed machine is refused also on a full disk
			m.state.Store(&next)
			m.unsaved = true
		}
		return err
	}
	m.unsaved = false
	if !next.hasConfigOf(was) {
		if err := m.apply(); err != nil {
			return errors.Join(err, was.write(m.o.Dir)) // the next start needs a layer that works
		}
	}
	m.state.Store(&next)
	return nil
}

// apply puts the stored layer in force. The caller holds m.changing.
func (m *Member) apply() error {
	m.releasePorts()
	pending, err := m.o.Apply()
	if err != nil {
		return err
	}
	// The node makes its parts anew for these by itself.
	pending = slices.DeleteFunc(pending, func(key string) bool {
		return strings.Contains(key, "database") || strings.Contains(key, "fleet.") || strings.HasPrefix(key, "encoder.")
	})
	var waiting error
	if len(pending) > 0 {
		waiting = errors.New(strings.Join(pending, ", "))
	}
	m.report(context.Background(), restartNeeded, waiting)
	return nil
}

// report notes the outcome of a task, and logs a failure once.
func (m *Member) report(ctx context.Context, what problem.Problem, err error) {
	if ctx.Err() != nil {
		return
	}
	m.mu.Lock()
	_, known := m.faults[what.ID()]
	delete(m.faults, what.ID())
	if err != nil {
		m.faults[what.ID()] = what.Because(err)
	}
	m.mu.Unlock()
	if err != nil && !known {
		m.o.Log.Warn(what.Text, "error", err)
	}
}

// Warnings returns what operators have to fix.
func (m *Member) Warnings() problem.List {
	var missing problem.List
	if m.registry != nil {
		missing = missingWarning(m.missingNames())
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return append(missing, slices.SortedFunc(maps.Values(m.faults), problem.Compare)...)
}

// List returns the machines and the invitations that this machine knows of.
func (m *Member) List(ctx context.Context) (api.Membership, error) {
	out := api.Membership{MayInvite: m.registry != nil, Machines: []api.JoinedMachine{}, Invitations: []api.Invitation{}}
	s := m.state.Load()
	if s == nil {
		out.Address = ownAddress()
		return out, nil
	}
	out.Self, out.Address = s.Self.Name, s.Self.Address
	if author, found := s.View.author(); found && author.Invitation != "" {
		out.Successor = author.Name
	}
	all := append(s.otherOrigins(), s.Self)
	if m.registry != nil {
		if err := m.registry.feed.Sync(ctx); err != nil {
			return out, err
		}
		all = m.registry.machines()
		for _, i := range m.registry.invitations() {
			lost, err := m.hasLostMaker(ctx, i)
			if err != nil {
				return out, err
			}
			if !lost && time.Now().Before(i.Expires) {
				i.Stranded = i.isStranded(s.View)
				out.Invitations = append(out.Invitations, i.Invitation)
			}
		}
	}
	slices.SortFunc(all, byName)
	missing := m.attendance.absent()
	for _, one := range all {
		if one.State != api.MachineLeft {
			shown := one.shown()
			shown.Missing = missing[one.Key]
			out.Machines = append(out.Machines, shown)
		}
	}
	return out, nil
}

// Name returns this machine's name in its service; "": it is alone.
func (m *Member) Name() string {
	if s := m.state.Load(); s != nil {
		return s.Self.Name
	}
	return ""
}

// Database returns the URL of the service's database; "": it has none.
func (m *Member) Database() string {
	if s := m.state.Load(); s != nil {
		return s.View.Database.URL
	}
	return ""
}

// NamesDatabaseInFile reports whether this origin's own config file decides which database it uses.
func (m *Member) NamesDatabaseInFile() bool {
	c := m.o.Origin.Config()
	return c.InFile("origin.database") || c.InFile("origin.database_file")
}

// SetDatabase has all origins and encoders use a database, which has the records already. A pair stays one.
func (m *Member) SetDatabase(ctx context.Context, url string) error {
	if m.registry == nil {
		return errors.New("only an origin sets the service's database")
	}
	m.changing.Lock()
	defer m.changing.Unlock()
	if err := m.prepareService(ctx, ""); err != nil {
		return err
	}
	v := m.registry.view()
	d := v.Database
	if origins := joined(v.Origins); d.URL == "" && len(origins) == 2 {
		d.Pair = []string{origins[0].Key, origins[1].Key}
	}
	d.URL = url
	if err := m.registry.write(ctx, d.change()); err != nil {
		return err
	}
	return m.followRecords(ctx)
}
