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
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/base/abridge"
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
	// Composed returns all titles that may have parts.
	Composed func() []string
	// Recorded returns when the media of an asset begin, or the zero time if that is not known.
	Recorded func(title string) (start time.Time, isAsset bool)
}

// A Registry is safe for concurrent use.
type Registry struct {
	o     Options
	feeds []*records.Feed

	mu       sync.Mutex            // guards the rest
	stored   map[string]stored     // is replaced, never changed
	inputs   map[string]pastInputs // likewise
	versions rights.Versions       // likewise
	newest   *State                // nil: there was none
	last     *State                // newest, or nil if the records have changed since
	changes  int                   // how often they have
}

// New returns a Registry that reads its records when it is first asked.
func New(o Options) *Registry {
	r := &Registry{o: o, versions: rights.Versions{}}
	r.feeds = []*records.Feed{records.NewFeed(o.Records, kind, r.follow), records.NewFeed(o.Records, inputsKind, r.followInputs)}
	return r
}

// keep is for how long a State serves while no setting changes. Nothing tells when the parts of a title do.
const keep = time.Second

// A State is what holds at one moment. It never changes.
type State struct {
	// Rules is the same pointer in two States in a row if they have the same rules and versions.
	Rules    *rights.Rules
	Versions rights.Versions

	configured *map[string]Setting
	stored     map[string]stored
	inputs     map[string]pastInputs
	remnants   map[string]remnant
	limitedBy  map[string][]string // the parts from which a title has its countries
	at         time.Time
}

// Now returns the present State.
func (r *Registry) Now(ctx context.Context) (*State, error) {
	for _, feed := range r.feeds {
		if !feed.Behind() {
			continue
		}
		if err := feed.Sync(ctx); err != nil {
			return nil, fmt.Errorf("read the rights of titles: %w", err)
		}
	}
	s := &State{configured: r.o.Configured(), at: time.Now()}
	r.mu.Lock()
	last, newest, changes := r.last, r.newest, r.changes
	s.stored, s.inputs, s.Versions = r.stored, r.inputs, r.versions
	r.mu.Unlock()
	if last != nil && last.configured == s.configured && s.at.Sub(last.at) < keep {
		return last, nil
	}
	s.Rules = new(s.resolve(&r.o, s.remnantsAfter(newest)))
	s.Versions = maps.Clone(s.Versions)
	for title := range *s.configured {
		s.Versions[title] = rights.Configured
	}
	sameVersions := newest != nil && maps.Equal(s.Versions, newest.Versions)
	if sameVersions && s.Rules.Equal(*newest.Rules) {
		s.Rules = newest.Rules
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.newest = s
	if r.changes == changes {
		r.last = s
	}
	return s, nil
}

// setting returns what holds for a title: its entry in the config file, or else what the API has set.
func (s *State) setting(title string) (_ Setting, source string) {
	if set, ok := (*s.configured)[title]; ok {
		return set, api.ByFile
	}
	if set, ok := s.stored[title]; ok {
		return set.Setting, api.ByAPI
	}
	return Setting{}, api.ByDefault
}

// resolve returns the rules of all titles, and notes which have them from their parts.
func (s *State) resolve(o *Options, remnants map[string]remnant) rights.Rules {
	rules := rights.Rules{}
	s.limitedBy, s.remnants = map[string][]string{}, map[string]remnant{}
	titles := slices.AppendSeq(slices.Collect(maps.Keys(*s.configured)), maps.Keys(s.stored))
	limits := slices.ContainsFunc(titles, func(title string) bool {
		set, _ := s.setting(title)
		return set.Countries != nil
	})
	parts := func(string) []string { return nil }
	if limits {
		titles = slices.Concat(titles, o.Composed(), slices.Collect(maps.Keys(s.inputs)), slices.Collect(maps.Keys(remnants)))
		parts = func(title string) []string {
			all := s.partsOf(o, title)
			if x, ok := remnants[title]; ok && len(all) == 0 {
				s.remnants[title] = x
				return x.parts
			}
			slices.Sort(all)
			return slices.Compact(all)
		}
	}
	known := map[string]rights.Countries{}
	for _, title := range titles {
		set, _ := s.setting(title)
		if rule := (rights.Rule{Countries: s.countriesOf(title, parts, known), Free: set.Free}); !rule.Equal(rights.Rule{}) {
			rules[title] = rule
		}
	}
	return rules
}

// countriesOf returns where a title may be watched. known has the titles that were looked at already.
func (s *State) countriesOf(title string, parts func(string) []string, known map[string]rights.Countries) (all rights.Countries) {
	if set, _ := s.setting(title); set.hasCountries() {
		return set.Countries
	}
	if found, ok := known[title]; ok {
		return found
	}
	known[title] = nil // it ends a circle of channels that are each other's inputs
	for _, part := range parts(title) {
		if ofPart := s.countriesOf(part, parts, known); ofPart != nil {
			all = all.Within(ofPart)
			s.limitedBy[title] = append(s.limitedBy[title], part)
		}
	}
	known[title] = all
	return all
}

// Titles returns those with a rule or a setting, in order.
func (s *State) Titles() []string {
	all := slices.Collect(maps.Keys(*s.Rules))
	all = slices.AppendSeq(slices.AppendSeq(all, maps.Keys(*s.configured)), maps.Keys(s.stored))
	slices.Sort(all)
	return slices.Compact(all)
}

// maxNamed is how many titles the API names in one place.
const maxNamed = 10

// Describe returns a title as the API has it.
func (s *State) Describe(title string) api.Rights {
	set, source := s.setting(title)
	rule, parts := (*s.Rules)[title], s.limitedBy[title]
	out := api.Rights{Kind: "videos", Limited: rule.Countries != nil, Countries: append([]string{}, rule.Countries...), Free: rule.Free,
		Own: set.codes(), Unreadable: set.isUnreadable(), Source: source, From: parts[:min(len(parts), maxNamed)], Version: fmt.Sprint(s.stored[title].version)}
	if strings.HasPrefix(title, "/live/") {
		out.Kind = "channels"
	}
	out.Name = title[strings.LastIndexByte(title, '/')+1:]
	return out
}

// Warnings returns what an operator may not expect of a title's rights, and of the others' since an earlier State.
func (s *State) Warnings(title string, earlier *State) (all []string) {
	switch set, _ := s.setting(title); {
	case set.isUnreadable():
		all = append(all, "the setting of "+title+" cannot be read, so it plays nowhere: give it countries, or all")
	case playsNowhere((*s.Rules)[title]):
		all = append(all, title+" plays nowhere, since the titles whose media it has share no country: give it countries of its own")
	}
	var limited, closed []string
	for other := range s.limitedBy {
		switch rule, was := (*s.Rules)[other], (*earlier.Rules)[other]; {
		case other == title, !rule.Narrows(was):
		case playsNowhere(rule):
			closed = append(closed, other)
		default:
			limited = append(limited, other)
		}
	}
	if limited != nil {
		all = append(all, "this also limits what has its media: "+someOf(limited))
	}
	if closed != nil {
		all = append(all, "these now play nowhere, since the titles whose media they have share no country: "+someOf(closed))
	}
	return all
}

func playsNowhere(r rights.Rule) bool { return r.Countries != nil && len(r.Countries) == 0 }

// someOf names the first of some titles, which it sorts.
func someOf(titles []string) string {
	slices.Sort(titles)
	return abridge.List(titles, maxNamed)
}
