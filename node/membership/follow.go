package membership

import (
	"context"
	"errors"
	"net/http"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
	"weir/internal/storage/records/postgres"
)

// An inquiry is a member's request for what has changed.
type inquiry struct {
	place
	Shared   int64 `json:"shared"`             // the version that it has
	Channels *int  `json:"channels,omitempty"` // as in machine; nil: no news

	Drain *time.Duration `json:"drain,omitempty"` // as in machine; nil: no news

	Roster        string `json:"roster,omitempty"` // the digest of the one that it has
	RosterVersion int64  `json:"roster_version,omitempty"`

	Service string `json:"service,omitempty"` // as in state
}

func (s *state) inquiry() inquiry {
	return inquiry{place: s.Self.place, Shared: s.Shared.Version, Roster: s.Roster.Digest, RosterVersion: s.Roster.Version, Service: s.Service}
}

// news is an origin's response.
type news struct {
	View     view              `json:"view"`
	Shared   *shared           `json:"shared,omitempty"` // nil: the member has it
	Contents map[string][]byte `json:"contents,omitempty"`
	Ledger   string            `json:"ledger,omitempty"`  // the digest of the origin's
	Tunnels  bool              `json:"tunnels,omitempty"` // always true: a machine of 1.1 takes a roster only then
	Roster   *roster           `json:"roster,omitempty"`  // nil: the member has it, or a later one
	Service  string            `json:"service,omitempty"` // the key that has replaced the one that the member trusts; "": none has
}

const (
	// patience is how long no origin may respond before that is a warning. A restart takes less.
	patience = 30 * time.Second
	// seenEvery is how often an origin records that a machine of an autoscaler still exists.
	seenEvery = forgetAfter / 4
	// leastInterval is the shortest pause between two inquiries, however many strangers call the machine.
	leastInterval = interval / 10
)

// follow asks the other origins for changes, until ctx is done. Origins do so too: one that was away learns here that it
// was removed, or that the records have moved.
func (m *Member) follow(ctx context.Context) {
	var c *client
	responded := time.Now()
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for m.awaitTurn(ctx, tick.C) {
		awaited, end := m.o.Transport.news.begin()
		if awaited && m.registry != nil && m.state.Load() != nil {
			_ = m.registry.sync(ctx) // maintain reports records that cannot be read
			m.refreshRoster(ctx)
		}
		s := m.state.Load()
		var err error
		if s != nil {
			c, err = clientFor(s, c)
		}
		if c != nil && !s.hasLeft() && len(s.contacts()) > 0 {
			err = m.followOnce(ctx, c, s)
			m.followed.Store(true)
			m.informed.Store(err == nil)
		}
		end(err != nil && m.registry == nil)
		if c != nil && !s.hasLeft() && m.registry != nil {
			m.report(ctx, formerAdminTokenAccepted, m.followAdminToken(ctx, c))
		}
		if err == nil {
			responded = time.Now()
		}
		if err == nil || m.registry == nil && time.Since(responded) > patience { // origins warn of each other already
			m.report(ctx, machinesStale, err)
		}
	}
	if c != nil {
		c.close()
	}
}

// awaitTurn returns at the next tick, or sooner if a connection waits for news. It reports false when ctx is done.
func (m *Member) awaitTurn(ctx context.Context, tick <-chan time.Time) bool {
	select {
	case <-tick:
		return true
	case <-m.o.Transport.news.wanted:
		pause := leastInterval - time.Since(m.lastWanted)
		m.lastWanted = time.Now().Add(max(pause, 0))
		return pause <= 0 || backoff.Sleep(ctx, pause)
	case <-ctx.Done():
		return false
	}
}

// refreshRoster has an origin's roster follow its records at once. It leaves that to a change that is under way.
func (m *Member) refreshRoster(ctx context.Context) {
	if m.registry.rosterVersion() > m.state.Load().Roster.Version && m.changing.TryLock() {
		defer m.changing.Unlock()
		_ = m.followRecords(ctx) // maintain tries again, and warns
	}
}

// followOnce returns an error if no origin has responded.
func (m *Member) followOnce(ctx context.Context, c *client, s *state) error {
	if m.registry != nil {
		c.last = "" // only the oldest origin has a change of the config, and two others could ask each other for ever
	}
	q := s.inquiry()
	if m.registry == nil {
		q.Edge = m.o.Edge
	}
	q.Drain = new(m.drainDelay())
	if m.o.Channels != nil {
		q.Channels = new(m.o.Channels())
	}
	var n news
	err := c.call(ctx, s.contacts(), followPath, q, &n)
	if err != nil && !isRefusal(err) {
		if moved := m.gossipedOrigins(s); len(moved) > 0 {
			err = c.call(ctx, moved, followPath, q, &n)
		}
	}
	if isStranger(err) && m.registry == nil {
		m.changing.Lock()
		defer m.changing.Unlock()
		return errors.Join(err, m.change(func(s *state) { s.Forgotten = true }))
	}
	if err != nil && !hasReason(err, reasonRemoved) {
		return err
	}
	m.report(ctx, secretsStale, m.followLedger(ctx, c, n.Ledger))
	if s.entersFleet(n.View) {
		unreached := tryDatabase(ctx, n.View.Database.URL)
		m.report(ctx, encoderWithoutDatabase, unreached)
		if unreached != nil {
			n.View.Database = database{}
		}
	}
	m.changing.Lock()
	defer m.changing.Unlock()
	if err != nil {
		return m.change((*state).leave)
	}
	m.report(ctx, machinesUnsaved, m.change(func(s *state) {
		s.takeRosterOf(n)
		s.Forgotten = false
		if n.Service != "" && s.ServiceKey == nil { // an origin goes by its ledger
			s.trust(n.Service)
		}
	}))
	err = m.change(func(s *state) { s.takeView(n.View) })
	if n.Shared != nil && !s.isFirst() && m.state.Load().Succession == nil {
		err = errors.Join(err, m.takeShared(*n.Shared, n.Contents))
	}
	m.report(ctx, originChangeNotApplied, err)
	return nil
}

// entersFleet reports whether a view gives an encoder its first database, without which it could then not start.
func (s *state) entersFleet(v view) bool {
	return s.Role == api.PartEncoder && s.View.Database.URL == "" && v.Database.URL != ""
}

func tryDatabase(ctx context.Context, url string) error {
	db, err := postgres.Open(ctx, postgres.Options{URL: url})
	if err != nil {
		return err
	}
	return db.Close()
}

// takeView takes another origin's view, unless that is stale. At the same version an origin goes by its own records.
func (s *state) takeView(v view) {
	if v.Version > s.View.Version || v.Version == s.View.Version && s.Role != api.PartOrigin {
		s.View = v
	}
}

var errLeaving = api.Errorf(http.StatusServiceUnavailable, reasonUnknown, "this origin is leaving the service")

// member returns the machine that has sent a request, as the records have it now.
func (m *Member) member(sender string) (machine, error) {
	found, _ := m.registry.machine(sender)
	return found, authorize(found, followPath)
}

// inform responds to a member's inquiry.
func (m *Member) inform(ctx context.Context, sender string, q inquiry) (news, error) {
	if m.state.Load().hasLeft() {
		return m.lastNews(sender, q)
	}
	from, err := m.member(sender)
	if err != nil {
		return news{}, err
	}
	m.attendance.hear(sender, time.Now())
	if from.State == api.MachineJoining {
		err = m.complete(ctx, sender)
	} else if from.Role == api.PartOrigin {
		m.noteMove(ctx, from, q)
	} else {
		m.note(ctx, from, q)
	}
	if err != nil {
		return news{}, err
	}
	m.refreshRoster(ctx)
	return m.newsFor(from.Role, q)
}

// lastNews responds for an origin that is leaving, which decides and records nothing. It still names the other origins,
// since it may be the only one that an edge or an encoder knows.
func (m *Member) lastNews(sender string, q inquiry) (news, error) {
	from, known := m.registry.machine(sender)
	if !known || from.State != api.MachineJoined || from.Role == api.PartOrigin {
		return news{}, errLeaving
	}
	return m.newsFor(from.Role, q)
}

// note records what a machine says of itself. The machine gets its response also while the records take no change.
func (m *Member) note(ctx context.Context, was machine, q inquiry) {
	from := was
	if q.place.check() == nil {
		from.Address, from.Ports = q.Address, q.Ports
		m.migrateRecord(ctx, &from)
	}
	if q.Edge != "" && from.Role == api.PartEdge && q.Edge != from.edge() && len(q.Edge) <= maxEdgeName {
		from.Edge = q.Edge
	}
	if q.Drain != nil {
		from.Drain = *q.Drain
	}
	if q.Channels != nil {
		from.Channels = *q.Channels
	}
	if !from.Seen.IsZero() && time.Since(from.Seen) > seenEvery {
		from.Seen = timestamp()
	}
	if from == was {
		return
	}
	if err := m.registry.write(ctx, from.change()); err != nil {
		m.refusals.Logger(m.o.Log, "note", "", time.Minute).Warn("the record of a machine cannot be updated, retrying", "node", from.Name, "error", err)
	}
}

// newsFor returns what a machine of a role lacks.
func (m *Member) newsFor(role string, q inquiry) (news, error) {
	s := m.state.Load()
	n := news{View: s.View.seenBy(role), Tunnels: true, Service: s.successorOf(q.Service)}
	if q.Roster != s.Roster.Digest && q.RosterVersion <= s.Roster.Version {
		n.Roster = &s.Roster
	}
	if m.o.Ledger != nil && needsLedger(role) && !s.hasLeft() {
		n.Ledger = m.o.Ledger.Digest()
	}
	if s.Shared.Version <= q.Shared {
		return n, nil
	}
	n.Shared = new(s.Shared.seenBy(role))
	var err error
	n.Contents, err = readFiles(keyPath(m.o.Dir, sharedDir), n.Shared.Files)
	return n, err
}
