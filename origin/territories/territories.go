// Package territories keeps in which countries an origin's channels and videos may be watched, and which are free to all.
// Edges learn that from the directory, and enforce it.
//
// It promises that a title with the media of limited titles is limited too, unless it has countries of its own, that this
// lasts as long as those media do, and that a setting which cannot be read closes its title. A title is a path such as
// /live/news or /vod/sintel.
package territories

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/protocol/rights"
	"weir/internal/storage/records"
)

// A Setting is what an operator has said of a title.
type Setting struct {
	Countries  rights.Countries `json:"countries,omitzero"`   // nil: those that its parts have in common
	Everywhere bool             `json:"everywhere,omitempty"` // the countries of its parts do not count
	Free       bool             `json:"free,omitempty"`
}

// ParseSetting reads a setting as the API and the config have it. Its errors are about the countries.
func ParseSetting(countries []string, free bool) (s Setting, err error) {
	s.Free = free
	if len(countries) == 1 && strings.EqualFold(countries[0], api.AllCountries) {
		s.Everywhere = true
		return s, nil
	}
	s.Countries, err = rights.ParseCountries(countries)
	return s, err
}

// hasCountries reports whether the setting overrules those of a title's parts.
func (s Setting) hasCountries() bool { return s.Countries != nil || s.Everywhere }

// isUnreadable reports whether the setting stands for one that cannot be read. No operator can set an empty list.
func (s Setting) isUnreadable() bool { return s.Countries != nil && len(s.Countries) == 0 }

// codes undoes [ParseSetting].
func (s Setting) codes() []string {
	if s.Everywhere {
		return []string{api.AllCountries}
	}
	return s.Countries
}

// Options configures a [Registry]. All fields but Volatile are required.
type Options struct {
	Records records.Store
	// Volatile says that a restart loses the records. That would open titles, so no limit is accepted.
	Volatile bool
	// Configured returns what the config file says, by title. It returns the same pointer while that stays.
	Configured func() *map[string]Setting
	// Parts returns the titles whose media a title has.
	Parts func(title string) []string
	// Composed returns all titles that may have parts. The Registry does not change them.
	Composed func() []string
	// Recorded returns when the media of an asset begin, or the zero time if that is not known.
	Recorded func(title string) (start time.Time, isAsset bool)
	// Revision rises whenever one of those three may have another result.
	Revision func() uint64
}

// A Registry is safe for concurrent use.
type Registry struct {
	recent atomic.Pointer[State] // is up to a second old

	o     Options
	feeds []*records.Feed

	mu     sync.Mutex // guards the next two
	stored settings
	inputs *inputs

	resolving sync.Mutex // is held while last is replaced
	last      atomic.Pointer[checked]

	noted noted // only NoteInputs uses it
}

// A checked is a State, and when it was last found to hold.
type checked struct {
	*State
	at time.Time
}

// New returns a Registry that reads its records when it is first asked.
func New(o Options) *Registry {
	r := &Registry{o: o, inputs: &inputs{}}
	r.feeds = []*records.Feed{records.NewFeed(o.Records, kind, r.follow), records.NewFeed(o.Records, inputsKind, r.followInputs)}
	return r
}

// keep is for how long a State serves although the parts of titles have changed. A change of a setting ends it at once.
const keep = time.Second

// Now returns the present State. While nothing changes that is the same one, and costs the same however many titles there are.
func (r *Registry) Now(ctx context.Context) (*State, error) {
	told, err := r.read(ctx)
	if err != nil {
		return nil, err
	}
	if last := r.last.Load(); last != nil && last.told == told && time.Since(last.at) < keep {
		return last.State, nil
	}
	r.resolving.Lock()
	defer r.resolving.Unlock()
	now := time.Now()
	s := r.stateAfter(r.last.Load(), now)
	r.last.Store(&checked{s, now})
	return s, nil
}

// read returns all that the config and the records say.
func (r *Registry) read(ctx context.Context) (told, error) {
	for _, feed := range r.feeds {
		if !feed.Behind() {
			continue
		}
		if err := feed.Sync(ctx); err != nil {
			return told{}, fmt.Errorf("read the rights of titles: %w", err)
		}
	}
	return r.told(), nil
}

// told is read without a look at the store.
func (r *Registry) told() told {
	configured := r.o.Configured()
	r.mu.Lock()
	defer r.mu.Unlock()
	return told{configured, r.stored, r.inputs}
}

// stateAfter returns the State that follows last, which may be nil. It shares with that what has not changed.
func (r *Registry) stateAfter(last *checked, now time.Time) *State {
	s, revision := &State{told: r.told()}, r.o.Revision()
	if last != nil && last.inherited.holds(last.told, s.told, revision, now) {
		s.inherited = last.inherited
	} else {
		s.inherited = inherit(&r.o, s.told, revision, remnantsAfter(last, now), now)
	}
	switch {
	case last == nil || last.configured != s.configured || last.stored != s.stored:
	case last.inherited == s.inherited && last.inputs == s.inputs:
		return last.State
	case maps.EqualFunc(last.inherited.countries, s.inherited.countries, rights.Countries.Equal):
		s.all = last.all
		return s
	}
	s.all = sync.OnceValues(s.list)
	return s
}
