// Package membership lets machines join a service by an invitation, and leave it.
//
// The origins keep the machines and the invitations as records. Each machine asks them for the list of origins over TLS,
// keeps its last copy, and makes a layer of today's config keys of it. So a cluster, a pair or a fleet of joined machines
// is the same as one that was set up by hand.
//
// It promises that a secret goes only to a machine that has a valid invitation for a role that needs it, that an
// invitation goes only to the service that made it, that no machine is relied on before it has stored its secrets, and
// that a machine starts and serves while no origin responds.
//
// [New] assembles one type for each job, and each uses only those that were made before it. At the bottom, the store has
// the machine's state, and the registry has an origin's records.
package membership

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/backoff"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/internal/transport/tunnel"
	"weir/node/config"
	"weir/node/internal/control/operators"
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

// Origin is what the parts of a [Member] need of the origin on its machine.
type Origin struct {
	Records records.Store
	// SeesFetches says that the node calls [PlainPorts.NoteFetch] for its plain port.
	SeesFetches bool
	// Sync reads what other origins have written a moment ago.
	Sync func(context.Context) error
	// Config returns the config in force, with the addresses that its listeners really have.
	Config func() *config.Serve
	// Files returns what a machine of a role starts with beside the keys of Config, by paths in its state directory.
	Files func(role string) (map[string][]byte, error)
	// LacksMedia reports whether this origin has yet to copy videos or recordings of others.
	LacksMedia func() bool
	// LacksHistoryOf reports whether this machine's edge has yet to copy some of the viewers' history from another.
	LacksHistoryOf func(ctx context.Context, edge string) bool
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

// A Member assembles and runs the parts with which this machine belongs to its service. They do nothing until the machine
// has invited another, or has joined.
type Member struct {
	Service      *Service
	Invitations  *Invitations
	Makers       *Makers
	Removals     *Removals
	Rotation     *Rotation
	SharedConfig *SharedConfig
	PlainPorts   *PlainPorts
	Operators    operators.Source // those of the service, for a machine that has joined it

	origin     *Origin
	registry   *registry // nil: the machine is no origin
	faults     *faults
	store      *store
	recorder   *recorder
	adminToken *adminToken
	watcher    *watcher
	follower   *follower
	server     *server
}

// New returns the member whose state is in a directory. It starts nothing.
func New(o Options) (*Member, error) {
	s, err := readState(o.Dir)
	if err != nil {
		return nil, err
	}
	if o.Edges == nil {
		o.Edges = func() []Edge { return nil }
	}
	m := &Member{origin: o.Origin}
	if o.Origin != nil {
		m.registry = newRegistry(o.Origin.Records, o.Origin.Sync)
	}
	m.faults = &faults{log: o.Log, byID: map[string]problem.Problem{}}
	m.store = &store{faults: m.faults, dir: o.Dir, transport: o.Transport, applyLayer: o.Apply}
	m.store.state.Store(s)
	attendance := newAttendance(s)
	m.assembleFollowing(o, attendance)
	m.assembleServing(o, attendance)
	return m, nil
}

// assembleFollowing makes the parts that keep this machine up to date.
func (m *Member) assembleFollowing(o Options, attendance *attendance) {
	inquiries := new(inquiries)
	m.recorder = &recorder{store: m.store, registry: m.registry, origin: o.Origin, dir: o.Dir, transport: o.Transport,
		delay: o.DrainDelay, edge: o.Edge}
	m.SharedConfig = &SharedConfig{faults: m.faults, store: m.store, inquiries: inquiries, origin: o.Origin, dir: o.Dir,
		log: o.Log}
	m.Rotation = &Rotation{faults: m.faults, store: m.store, registry: m.registry, origin: o.Origin, dir: o.Dir,
		ledger: o.Ledger, log: o.Log}
	m.adminToken = &adminToken{store: m.store, registry: m.registry, origin: o.Origin, dir: o.Dir, ledger: o.Ledger,
		log: o.Log}
	m.PlainPorts = &PlainPorts{store: m.store, rotation: m.Rotation, registry: m.registry, inquiries: inquiries,
		edges: o.Edges, nodes: o.Nodes, needed: map[tunnel.Service]time.Time{}}
	m.watcher = &watcher{store: m.store, registry: m.registry, attendance: attendance, reported: o.Reported, log: o.Log}
	m.follower = &follower{faults: m.faults, store: m.store, recorder: m.recorder, sharedConfig: m.SharedConfig,
		rotation: m.Rotation, adminToken: m.adminToken, registry: m.registry, inquiries: inquiries, transport: o.Transport,
		channels: o.Channels, edge: o.Edge, edges: o.Edges}
	m.Operators = &originsOperators{store: m.store}
}

// assembleServing makes the parts that respond to other machines and to operators.
func (m *Member) assembleServing(o Options, attendance *attendance) {
	var metrics *metrics
	if m.registry != nil {
		metrics = newMetrics(o.Registerer, m.registry, m.watcher)
	}
	keyring := &keyring{store: m.store, origin: o.Origin, dir: o.Dir}
	m.Makers = &Makers{store: m.store, registry: m.registry, origin: o.Origin, log: o.Log}
	admissions := &admissions{store: m.store, recorder: m.recorder, keyring: keyring, makers: m.Makers,
		registry: m.registry, origin: o.Origin, transport: o.Transport, ledger: o.Ledger, edges: o.Edges, log: o.Log}
	informer := &informer{store: m.store, recorder: m.recorder, admissions: admissions, registry: m.registry,
		attendance: attendance, ledger: o.Ledger, log: o.Log}
	m.Removals = &Removals{store: m.store, recorder: m.recorder, sharedConfig: m.SharedConfig, keyring: keyring,
		registry: m.registry, origin: o.Origin, busy: o.Busy, stop: o.Stop, log: o.Log}
	m.server = &server{store: m.store, rotation: m.Rotation, adminToken: m.adminToken, admissions: admissions,
		informer: informer, removals: m.Removals, registry: m.registry, metrics: metrics, origin: o.Origin,
		transport: o.Transport, log: o.Log}
	m.Invitations = &Invitations{store: m.store, recorder: m.recorder, sharedConfig: m.SharedConfig,
		admissions: admissions, server: m.server, registry: m.registry, origin: o.Origin}
	m.Service = &Service{store: m.store, recorder: m.recorder, makers: m.Makers, registry: m.registry,
		attendance: attendance, origin: o.Origin, log: o.Log}
}

// interval is how soon a machine learns of a change.
const interval = time.Second

// Run follows the service, and on an origin serves the other machines, until ctx is done.
func (m *Member) Run(ctx context.Context) error {
	var following sync.WaitGroup
	defer following.Wait()
	following.Go(func() { m.follower.follow(ctx) })
	if m.registry != nil {
		following.Go(func() { m.Rotation.revoke(ctx) })
		following.Go(func() { m.watcher.watch(ctx) })
	} else {
		following.Go(func() { m.follower.greet(ctx) })
	}
	defer m.server.closePorts()
	for {
		if m.store.state.Load() != nil {
			m.maintain(ctx)
		}
		m.Removals.stopIfRemoved()
		if !backoff.Sleep(ctx, interval) {
			return nil
		}
	}
}

// maintain does what a machine has to do from time to time.
func (m *Member) maintain(ctx context.Context) {
	m.store.changing.Lock()
	defer m.store.changing.Unlock()
	if m.store.held != nil && time.Since(m.store.held.since) > holdFor {
		m.store.releasePorts()
	}
	m.faults.report(ctx, machineUnreachable, m.server.listen())
	m.faults.report(ctx, portsUnsaved, m.PlainPorts.keepPorts(time.Now()))
	if m.registry == nil {
		return
	}
	m.faults.report(ctx, machinesNotApplied, m.recorder.followRecords(ctx))
	m.faults.report(ctx, machinesUnreached, m.store.state.Load().checkMigrated())
	m.SharedConfig.keepShared(ctx)
	m.faults.report(ctx, formerServiceKeyShown, m.Rotation.followServiceKey())
	m.faults.report(ctx, adminTokenUnshared, m.adminToken.announceAdminToken(ctx))
	m.faults.report(ctx, invitationOrphaned, m.Makers.withdrawOrphans(ctx))
	m.faults.report(ctx, invitationUnusable, m.Invitations.checkInvitations())
	m.faults.report(ctx, leftMachineInFleet, m.Removals.forgetNodes(ctx))
	m.faults.report(ctx, pairIncomplete, m.registry.view().checkPair(&m.origin.Config().Origin.Fleet))
	m.faults.report(ctx, missingUnsaved, m.watcher.keepMissing())
}

// Warnings returns what operators have to fix.
func (m *Member) Warnings() problem.List {
	var missing problem.List
	if m.registry != nil {
		missing = missingWarning(m.watcher.missingNames())
	}
	return append(missing, m.faults.current()...)
}
