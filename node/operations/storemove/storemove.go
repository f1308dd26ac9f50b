// Package storemove takes a running service, with one origin or a pair, into PostgreSQL, or from a lost database into a new one.
//
// It promises that the service names a database only after the origins of its pair have reached that and the records are in it,
// and that the origins of a pair restart in turn (docs/internals/decisions/shared-state.md).
package storemove

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"

	"weir/internal/base/problem"
	"weir/internal/format/textfile"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/internal/storage/records/postgres"
	"weir/internal/transport/web"
)

// A Service is the machines that invitations have joined.
type Service interface {
	List(context.Context) (api.Membership, error)
	Database() string
	NamesDatabaseInFile() bool
	SetDatabase(ctx context.Context, url string) error
}

// Options configures a [Mover]. All must be given but URL, ID and Store.
type Options struct {
	URL   string          // of the database that the origin has started with; "": it has none
	ID    func() string   // of that database
	Store *postgres.Store // in that database

	Service func() Service     // returns nil unless the node is a weir serve
	Peer    func() web.Handler // reaches the other origin's [Mover.Serve]; returns nil while the origin is alone
	Ready   func() bool
	Covered func() bool                                    // reports whether the other origin's encoders can continue the channels
	Export  func(context.Context) (*records.Export, error) // of the embedded store

	// Prepare returns why the origin could not start with the service's database. Restart starts it with that.
	Prepare func(context.Context) error
	Restart func()

	Log *slog.Logger
}

// A Mover is one origin's part in the move.
type Mover struct {
	o      Options
	moving atomic.Bool            // a request is under way
	fault  atomic.Pointer[string] // why the origin cannot restart; nil: nothing is wrong

	switched atomic.Bool // it has gone from one URL to another, for which no origin restarts
	emptied  atomic.Bool // that of an empty database
}

// New returns a Mover. It starts nothing.
func New(o Options) *Mover { return &Mover{o: o} }

func refusal(format string, a ...any) error {
	return api.Errorf(http.StatusConflict, "not_moved", format, a...)
}

var errUsed = api.About("database", refusal("the database has the records of another service: name an empty one"))

const byHand = "add database to the config file of each origin, and run weir store move --config FILE"

// url returns that of the database which the origin uses now; "": it has none.
func (m *Mover) url() string {
	if m.o.Store != nil {
		return m.o.Store.URL()
	}
	return m.o.URL
}

// Move copies the records into a database, and makes that the service's. If the origin uses it already, Move only
// changes the URL.
func (m *Mover) Move(ctx context.Context, url string) error {
	url = strings.TrimSpace(string(textfile.UTF8([]byte(url))))
	if err := checkURL(url); err != nil {
		return api.About("database", api.BadRequest("database: %w", err))
	}
	service := m.o.Service()
	switch {
	case url == m.url() && (m.named() == "" || m.named() == url):
		return nil
	case m.o.URL != "" && m.named() == "", url != m.url() && m.o.URL != "" && service.NamesDatabaseInFile():
		return refusal("this origin's config names its database: change the URL there, and reload")
	case service == nil:
		return refusal("only weir serve moves while it runs: " + byHand)
	case !m.moving.CompareAndSwap(false, true):
		return refusal("another request is moving the records now")
	}
	defer m.moving.Store(false)
	db, err := postgres.Open(ctx, postgres.Options{URL: url})
	if err != nil {
		return api.About("database", refusal("%v", err))
	}
	defer db.Close()
	if err := m.checkPeer(ctx, url, db.ID()); err != nil {
		return err
	}
	if m.o.URL != "" {
		return m.replace(ctx, service, db)
	}
	if err := m.fill(ctx, db); err != nil {
		return err
	}
	return service.SetDatabase(ctx, url)
}

// checkURL refuses the parameters by which a request could have this machine's own passwords sent to a server.
func checkURL(text string) error {
	if u, err := url.Parse(text); err == nil {
		for _, name := range []string{"passfile", "service", "servicefile"} {
			if u.Query().Has(name) {
				return fmt.Errorf("%s reads a local file, so only a config file may set it: put the password into the URL", name)
			}
		}
	}
	return postgres.CheckURL(text)
}

// fill copies the records into a database that is empty, or that an earlier attempt has filled.
func (m *Mover) fill(ctx context.Context, db *postgres.Store) error {
	x, err := m.o.Export(ctx)
	if err != nil {
		return fmt.Errorf("read this origin's records: %w", err)
	}
	if err := claim(ctx, db, x); err != nil {
		return err
	}
	if err := db.Import(ctx, x); err != nil {
		return fmt.Errorf("%w; the same command goes on where this one stopped", err)
	}
	return nil
}

// claim marks an empty database as that of a store, and refuses one that has another service's records.
func claim(ctx context.Context, db *postgres.Store, x *records.Export) error {
	own, err := db.Get(ctx, records.MemberKind, x.ID)
	if err != nil || own.Value != nil {
		return err
	}
	empty, err := db.IsEmpty()
	if err != nil {
		return err
	}
	if !empty {
		return errUsed
	}
	return db.Merge(ctx, false, records.Member(x.ID))
}

// named returns the URL of the service's database; "": it has none.
func (m *Mover) named() string {
	if s := m.o.Service(); s != nil {
		return s.Database()
	}
	return ""
}

// Status returns where the records are, and whether an origin has yet to follow them.
func (m *Mover) Status(ctx context.Context) (s api.StoreMove) {
	if m.o.URL != "" {
		s.Database = postgres.Redacted(m.url())
	}
	s.LostProfiles = m.emptied.Load()
	if m.named() == "" || m.switched.Load() {
		return s
	}
	own := m.standing(ctx)
	s.Moving, s.Problem = !own.settled(), own.Fault
	if peer := m.o.Peer(); peer != nil {
		theirs, err := ask(ctx, peer, "")
		s.Moving = s.Moving || err != nil || !theirs.settled()
		if theirs.Fault != "" {
			s.Problem = "the other origin: " + theirs.Fault
		}
	}
	return s
}

// Warnings returns why the origin does not use the service's database.
func (m *Mover) Warnings() problem.List {
	if fault := m.fault.Load(); fault != nil {
		return problem.List{problem.New(problem.StoreMoveFailing, "",
			"this origin cannot move into the service's database, and keeps trying: "+*fault)}
	}
	return nil
}
