// Package sources remembers partners' lists, refreshes them, and keeps their channels up to date
// (docs/internals/decisions/inputs.md).
//
// It promises that no refresh undoes what an operator has changed or deleted, that it deletes no channel, that an
// unchanged list writes nothing, that a bad one changes no channel, that none moves a channel between packages or
// makes it another station unasked, and that it shows only the host of a source's URL.
package sources

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/problem"
	"weir/internal/format/textfile"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/titles/channels"
)

// Options configures a [Service].
type Options struct {
	Store  *Store
	Lineup *channels.Lineup
	// Begin starts a change of that lineup's channels.
	Begin func() (*channels.Import, error)
	// Sync fetches what the other origins of a pair or a fleet have written.
	Sync func(context.Context) error
	// Leads reports whether this origin may refresh by the schedule. Of a pair only one may.
	Leads func() bool
	// Sells reports whether a package contains a group.
	Sells func(group string) bool
	// PackagesBy returns the packages that have a channel only because it is in these groups, by name.
	PackagesBy func(channel string, groups []string) []string
	// Lookup returns the addresses of a host.
	Lookup func(ctx context.Context, host string) ([]netip.Addr, error)
	// CheckMemory returns an error unless so many bytes are free. Its text begins with what, and ends with the remedy.
	CheckMemory func(need int64, what, remedy string) error

	Leases records.Leases // decide which origin of a fleet refreshes a source; nil: there is no fleet
	Node   string         // its name there

	Log        *slog.Logger
	Registerer prometheus.Registerer // nil: metrics are kept but not registered
}

// A Service imports lists, and changes and refreshes their sources.
type Service struct {
	opts      Options
	store     *Store
	refreshes *prometheus.CounterVec
	checked   sync.Map          // when this origin last requested each source's list
	changing  sync.Mutex        // is held from the planning of a change until it is stored
	previews  map[string]string // a digest of the doubts that each source's last preview showed; guarded by changing
	tallies   atomic.Pointer[tallies]
}

// New returns a Service.
func New(o Options) *Service {
	s := &Service{opts: o, store: o.Store, previews: map[string]string{}}
	s.registerMetrics()
	return s
}

const (
	syncWithin  = time.Second
	maxAttempts = 4
)

// change has fill make a plan, and carries it out. If an operator or another origin comes in between, it plans again.
func (s *Service) change(ctx context.Context, dry bool, fill func(*plan) error) (api.Import, error) {
	s.changing.Lock()
	defer s.changing.Unlock()
	for range maxAttempts {
		p, err := s.newPlan(ctx)
		if err == nil {
			p.isPreview = dry
			err = fill(p)
		}
		if err == nil && !dry {
			err = p.commit(ctx)
		}
		if err == nil {
			return p.result(), nil
		} else if !errors.Is(err, records.ErrChanged) {
			return api.Import{}, err
		}
	}
	return api.Import{}, api.Changed("the source, or one of its channels,")
}

// changeSource is change for a source that must exist.
func (s *Service) changeSource(ctx context.Context, name string, dry bool, fill func(*plan) error) (api.Import, error) {
	return s.change(ctx, dry, func(p *plan) error {
		if p.all.sources[name] == nil {
			return notFound(name)
		}
		p.open(name)
		return fill(p)
	})
}

func notFound(name string) error {
	return api.Errorf(http.StatusNotFound, "no_such_source", "there is no source %.64q: weir source list shows them", name)
}

// Change changes the settings of a source.
func (s *Service) Change(ctx context.Context, name string, to api.SourceSettings) (*api.Source, error) {
	result, err := s.changeSource(ctx, name, false, func(p *plan) error {
		if err := api.CheckVersion("source "+name, to.Version, p.source.version()); err != nil {
			return err
		}
		if err := p.source.set(to); err != nil {
			return err
		}
		if len(to.Headers) > 0 {
			p.renewLogin()
		}
		return p.decideMoves(to)
	})
	return result.Source, err
}

// Remove forgets a source. Its channels stay as they are, under its rules, but a backup takes its inputs with it.
func (s *Service) Remove(ctx context.Context, name string) (*api.Source, error) {
	result, err := s.changeSource(ctx, name, false, func(p *plan) error {
		for _, other := range p.all.names() {
			if p.all.sources[other].BackupOf == name {
				return api.BadRequest("source %s is a backup of %s: remove it first", other, name)
			}
		}
		if p.source.BackupOf != "" {
			p.leaveAllBut(nil)
		}
		p.orphans = p.leaveRules()
		clear(p.members)
		p.removes = true
		return nil
	})
	return result.Source, err
}

// Restore adds deleted channels of a source again, and gives other named ones the list's URL back. Without names it takes
// all deleted channels that the list still has.
func (s *Service) Restore(ctx context.Context, source string, names []string) (api.Import, error) {
	return s.changeSource(ctx, source, false, func(p *plan) error {
		for _, name := range names {
			if _, has := p.members[name]; !has {
				return api.Invalid("channels", "source %s has no channel %.64q", source, name)
			}
		}
		added := 0
		for _, name := range inOrder(p.members) {
			m := p.members[name]
			if slices.Contains(names, name) || len(names) == 0 && m.Deleted && m.Left.IsZero() {
				p.restore(name)
			}
			if m.Deleted && !p.members[name].Deleted {
				added++
			}
		}
		if added > p.channels.Room() {
			return p.channels.TooMany(added, "nothing is restored")
		}
		return nil
	})
}

// Warnings returns what was wrong with the last refresh of each source, which have moves that wait, and whose encoding is
// a guess.
func (s *Service) Warnings() (warnings problem.List) {
	all := s.store.current.Load()
	for _, name := range all.names() {
		if x := all.sources[name]; x.Problem != "" {
			warnings = append(warnings, problem.Newf(x.problemCode(), name, "source %s: %s", name, x.Problem))
		}
		if s.tallied(all)[name].moves > 0 {
			warnings = append(warnings, problem.New(problem.SourceMovesWaiting, name, movesWarning(name)))
		}
		if guess := textfile.Guess(all.sources[name].Guess); guess.Line > 0 {
			warnings = append(warnings, problem.Newf(problem.SourceEncodingGuessed, name, "source %s: %s", name, guessWarning(name, guess)))
		}
	}
	return warnings
}
