package membership

import (
	"context"
	"errors"
	"net/http"
	"time"

	"weir/internal/base/loop"
	"weir/internal/protocol/api"
	"weir/internal/storage/records/postgres"
)

// An inquiry is a member's request for what has changed.
type inquiry struct {
	place
	Shared   int64 `json:"shared"`             // the version that it has
	Channels *int  `json:"channels,omitempty"` // as in machine; nil: no news
}

func (s *state) inquiry() inquiry { return inquiry{place: s.Self.place, Shared: s.Shared.Version} }

// news is an origin's response.
type news struct {
	View     view              `json:"view"`
	Shared   *shared           `json:"shared,omitempty"` // nil: the member has it
	Contents map[string][]byte `json:"contents,omitempty"`
	Ledger   string            `json:"ledger,omitempty"` // the digest of the origin's
}

const (
	// patience is how long no origin may respond before that is a warning. A restart takes less.
	patience = 30 * time.Second
	// seenEvery is how often an origin records that a machine of an autoscaler still exists.
	seenEvery = forgetAfter / 4
)

// follow asks the other origins for changes, until ctx is done. Origins do so too: one that was away learns here that it
// was removed, or that the records have moved.
func (m *Member) follow(ctx context.Context) {
	var c *client
	responded := time.Now()
	for range loop.Every(ctx, interval) {
		s := m.state.Load()
		var err error
		if s != nil && c == nil {
			c, err = newClient(s)
		}
		if c != nil && !s.hasLeft() && len(s.contacts()) > 0 {
			err = m.followOnce(ctx, c, s)
			m.followed.Store(true)
		}
		if c != nil && !s.hasLeft() && m.registry != nil {
			m.report(ctx, "this origin still accepts the former admin token", m.followAdminToken(ctx, c))
		}
		if err == nil {
			responded = time.Now()
		}
		if err == nil || m.registry == nil && time.Since(responded) > patience { // origins warn of each other already
			m.report(ctx, "this machine does not learn of changes to the service's machines", err)
		}
	}
	if c != nil {
		c.close()
	}
}

// followOnce returns an error if no origin has responded.
func (m *Member) followOnce(ctx context.Context, c *client, s *state) error {
	if m.registry != nil {
		c.last = "" // only the oldest origin has a change of the config, and two others could ask each other for ever
	}
	q := s.inquiry()
	if m.o.Channels != nil {
		q.Channels = new(m.o.Channels())
	}
	var n news
	err := c.call(ctx, s.contacts(), followPath, q, &n)
	if err != nil && !isRefusal(err) {
		if rumours := m.rumours(s); len(rumours) > 0 {
			err = c.call(ctx, rumours, followPath, q, &n)
		}
	}
	if err != nil && !hasReason(err, reasonRemoved) {
		return err
	}
	m.report(ctx, "this machine may lack a secret that has replaced another", m.followLedger(ctx, c, n.Ledger))
	if s.entersFleet(n.View) {
		unreached := tryDatabase(ctx, n.View.Database.URL)
		m.report(ctx, "this encoder does not reach the service's database, and runs its own channels until it does", unreached)
		if unreached != nil {
			n.View.Database = database{}
		}
	}
	m.changing.Lock()
	defer m.changing.Unlock()
	if err != nil {
		return m.change((*state).leave)
	}
	err = m.change(func(s *state) { s.takeView(n.View) })
	if n.Shared != nil && !s.isFirst() && m.state.Load().Succession == nil {
		err = errors.Join(err, m.takeShared(*n.Shared, n.Contents))
	}
	m.report(ctx, "a change that an origin has sent is not in force", err)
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

var (
	errRemoved = api.Errorf(http.StatusGone, reasonRemoved, "this machine was removed from the service")
	errLeaving = api.Errorf(http.StatusServiceUnavailable, reasonUnknown, "this origin is leaving the service")
)

// member returns the machine that has sent a request.
func (m *Member) member(sender string) (machine, error) {
	found, known := m.registry.machine(sender)
	if !known {
		return found, api.Errorf(http.StatusForbidden, reasonUnknown, "the service does not list this machine: stop it, and run weir join with a valid invitation")
	}
	if found.State == api.MachineLeft {
		return found, errRemoved
	}
	return found, nil
}

// inform responds to a member's inquiry.
func (m *Member) inform(ctx context.Context, sender string, q inquiry) (news, error) {
	if m.state.Load().hasLeft() {
		return m.lastNews(sender, q)
	}
	if err := m.registry.feed.Sync(ctx); err != nil {
		return news{}, err
	}
	from, err := m.member(sender)
	if err != nil {
		return news{}, err
	}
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
	return m.newsFor(from.Role, q.Shared)
}

// lastNews responds for an origin that is leaving, which decides and records nothing. It still names the other origins,
// since it may be the only one that an edge or an encoder knows.
func (m *Member) lastNews(sender string, q inquiry) (news, error) {
	from, known := m.registry.machine(sender)
	if !known || from.State != api.MachineJoined || from.Role == api.PartOrigin {
		return news{}, errLeaving
	}
	return m.newsFor(from.Role, q.Shared)
}

// note records what a machine says of itself. The machine gets its response also while the records take no change.
func (m *Member) note(ctx context.Context, was machine, q inquiry) {
	from := was
	if q.place.check() == nil {
		from.Address, from.Ports = q.Address, q.Ports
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

// newsFor returns the news for a machine of a role that has a version of the shared keys.
func (m *Member) newsFor(role string, has int64) (news, error) {
	s := m.state.Load()
	n := news{View: s.View.seenBy(role)}
	if m.o.Ledger != nil && needsLedger(role) && !s.hasLeft() {
		n.Ledger = m.o.Ledger.Digest()
	}
	if s.Shared.Version <= has {
		return n, nil
	}
	n.Shared = new(s.Shared.seenBy(role))
	var err error
	n.Contents, err = readFiles(keyPath(m.o.Dir, sharedDir), n.Shared.Files)
	return n, err
}
