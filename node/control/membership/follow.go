package membership

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
	"weir/internal/storage/records/postgres"
)

// An inquiry is a member's request for what has changed.
type inquiry struct {
	location
	Shared   int64 `json:"shared"`             // the version that it has
	Channels *int  `json:"channels,omitempty"` // as in machine; nil: no news

	Drain *time.Duration `json:"drain,omitempty"` // as in machine; nil: no news

	Roster        string `json:"roster,omitempty"` // the digest of the one that it has
	RosterVersion int64  `json:"roster_version,omitempty"`

	Service string `json:"service,omitempty"` // as in state
}

func (s *state) inquiry() inquiry {
	return inquiry{location: s.Self.location, Shared: s.Shared.Version, Roster: s.Roster.Digest, RosterVersion: s.Roster.Version, Service: s.Service}
}

// news is an origin's response.
type news struct {
	View     view              `json:"view"`
	Shared   *shared           `json:"shared,omitempty"` // nil: the member has it
	Contents map[string][]byte `json:"contents,omitempty"`
	Ledger   string            `json:"ledger,omitempty"`  // the digest of the origin's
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

// inquiries is how a machine's inquiries have ended so far.
type inquiries struct {
	followed atomic.Bool // it has asked the other origins since its start
	informed atomic.Bool // one has responded to its last inquiry
}

// A follower polls the origins for changes, and puts those in force.
type follower struct {
	faults       *faults
	store        *store
	recorder     *recorder
	sharedConfig *SharedConfig
	rotation     *Rotation
	adminToken   *adminToken
	registry     *registry // nil: the machine is no origin
	inquiries    *inquiries
	transport    *Transport
	channels     func() int
	edge         string
	edges        func() []Edge

	lastWanted time.Time // when a connection has last had it ask for news; only follow uses it
}

// follow asks the other origins for changes, until ctx is done. Origins do so too: one that was away learns here that it
// was removed, or that the records have moved.
func (fo *follower) follow(ctx context.Context) {
	var c *client
	responded := time.Now()
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for fo.awaitTurn(ctx, tick.C) {
		awaited, end := fo.transport.news.begin()
		if awaited && fo.registry != nil && fo.store.state.Load() != nil {
			_ = fo.registry.sync(ctx) // maintain reports records that cannot be read
			fo.recorder.refreshRoster(ctx)
		}
		s := fo.store.state.Load()
		var err error
		if s != nil {
			c, err = clientFor(s, c)
		}
		if c != nil && !s.hasLeft() && len(s.contacts()) > 0 {
			err = fo.followOnce(ctx, c, s)
			fo.inquiries.followed.Store(true)
			fo.inquiries.informed.Store(err == nil)
		}
		end(err != nil && fo.registry == nil)
		if c != nil && !s.hasLeft() && fo.registry != nil {
			fo.faults.report(ctx, formerAdminTokenAccepted, fo.adminToken.followAdminToken(ctx, c))
		}
		if err == nil {
			responded = time.Now()
		}
		if err == nil || fo.registry == nil && time.Since(responded) > patience { // origins warn of each other already
			fo.faults.report(ctx, machinesStale, err)
		}
	}
	if c != nil {
		c.close()
	}
}

// awaitTurn returns at the next tick, or sooner if a connection waits for news. It reports false when ctx is done.
func (fo *follower) awaitTurn(ctx context.Context, tick <-chan time.Time) bool {
	select {
	case <-tick:
		return true
	case <-fo.transport.news.wanted:
		pause := leastInterval - time.Since(fo.lastWanted)
		fo.lastWanted = time.Now().Add(max(pause, 0))
		return pause <= 0 || backoff.Sleep(ctx, pause)
	case <-ctx.Done():
		return false
	}
}

// followOnce returns an error if no origin has responded.
func (fo *follower) followOnce(ctx context.Context, c *client, s *state) error {
	if fo.registry != nil {
		c.last = "" // only the oldest origin has a change of the config, and two others could ask each other for ever
	}
	q := s.inquiry()
	if fo.registry == nil {
		q.Edge = fo.edge
	}
	q.Drain = new(fo.recorder.drainDelay())
	if fo.channels != nil {
		q.Channels = new(fo.channels())
	}
	var n news
	err := c.call(ctx, s.contacts(), followPath, q, &n)
	if err != nil && !isRefusal(err) {
		if moved := fo.gossipedOrigins(s); len(moved) > 0 {
			err = c.call(ctx, moved, followPath, q, &n)
		}
	}
	if isStranger(err) && fo.registry == nil {
		fo.store.changing.Lock()
		defer fo.store.changing.Unlock()
		return errors.Join(err, fo.store.change(func(s *state) { s.Forgotten = true }))
	}
	if err != nil && !hasReason(err, reasonRemoved) {
		return err
	}
	fo.faults.report(ctx, secretsStale, fo.rotation.followLedger(ctx, c, n.Ledger))
	if s.entersFleet(n.View) {
		unreached := tryDatabase(ctx, n.View.Database.URL)
		fo.faults.report(ctx, encoderWithoutDatabase, unreached)
		if unreached != nil {
			n.View.Database = database{}
		}
	}
	fo.store.changing.Lock()
	defer fo.store.changing.Unlock()
	if err != nil {
		return fo.store.change((*state).leave)
	}
	fo.faults.report(ctx, machinesUnsaved, fo.store.change(func(s *state) {
		s.takeRosterOf(n)
		s.Forgotten = false
		if n.Service != "" && s.ServiceKey == nil { // an origin goes by its ledger
			s.trust(n.Service)
		}
	}))
	err = fo.store.change(func(s *state) { s.takeView(n.View) })
	if n.Shared != nil && !s.isFirst() && fo.store.state.Load().Succession == nil {
		err = errors.Join(err, fo.sharedConfig.takeShared(*n.Shared, n.Contents))
	}
	fo.faults.report(ctx, originChangeNotApplied, err)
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

// gossipedOrigins returns where origins may have moved: to the addresses from which their edges gossip. Only one that has the
// service's key there gets a request.
func (fo *follower) gossipedOrigins(s *state) (contacts []string) {
	edges := fo.edges()
	for _, o := range s.otherOrigins() {
		for _, e := range edges {
			if host, _, _ := net.SplitHostPort(e.Gossip); e.Name == o.edge() && host != o.Address {
				contacts = append(contacts, location{Address: host}.at(o.Ports.Join))
			}
		}
	}
	return contacts
}
