package sources

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/encoder/input"
	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/titles/iptv"
)

// kind is that of the records: a source under its name, and each of its members under SOURCE/CHANNEL.
// Orphans are stored like the members of [removed].
const kind = "source"

// A location is where a list comes from.
type location struct {
	File     string `json:"file,omitempty"` // only its name: the operator sends the text
	URL      string `json:"url,omitempty"`
	Username string `json:"username,omitempty"` // with it, URL is that of an Xtream server
	Password string `json:"password,omitempty"`
}

// A source is a list's record.
type source struct {
	location
	Rank        int         `json:"rank"`                 // among the sources, in apps' lists
	YieldsIDs   bool        `json:"yields_ids,omitempty"` // it takes no EPG ID from earlier lists. Those of 1.1 share theirs by the channels' names
	Prefix      string      `json:"prefix,omitempty"`
	Groups      []string    `json:"groups,omitempty"`
	BackupOf    string      `json:"backup_of,omitempty"`
	AlwaysOpen  bool        `json:"always_open,omitempty"` // its new channels are not on demand
	Every       api.Seconds `json:"every"`
	OwnEvery    bool        `json:"own_every,omitempty"`   // an operator has chosen that
	Connections int         `json:"connections,omitempty"` // the operator's, which wins over Allowed
	NoEPG       bool        `json:"no_epg,omitempty"`

	AllowPrivate bool `json:"allow_private,omitempty"`
	FollowGroups bool `json:"follow_groups,omitempty"`
	Unverified   bool `json:"unverified,omitempty"`

	Headers map[string]string `json:"headers,omitempty"` // the operator's changes of the options behind URL; "" removes one

	Encoding string `json:"encoding,omitempty"` // the operator's

	// What the list said last.
	Entries     int           `json:"entries,omitempty"` // in all groups
	Allowed     int           `json:"allowed,omitempty"` // connections
	Hosts       []string      `json:"hosts,omitempty"`   // of its streams
	Home        string        `json:"home,omitempty"`    // the one of those that all streams of a file once had
	Outside     string        `json:"outside,omitempty"` // its host, once that has had a public address
	Guides      []string      `json:"guides,omitempty"`
	Dropped     []api.Dropped `json:"dropped,omitempty"`
	Skipped     []api.Dropped `json:"skipped,omitempty"`
	Guess       api.Guess     `json:"guess,omitzero"` // zero with an Encoding
	Changed     time.Time     `json:"changed,omitzero"`
	Problem     string        `json:"problem,omitempty"`
	ProblemCode problem.Code  `json:"problem_code,omitempty"` // 1.1 stores none
}

// problemCode returns the code of the source's problem, or "" if it has none.
func (x source) problemCode() problem.Code {
	if x.Problem == "" {
		return ""
	}
	return cmp.Or(x.ProblemCode, problem.SourceFailing)
}

// host returns that of the list. A file has one if all its streams have it, and keeps it when others join them.
func (s *source) host() string {
	if s.URL == "" && len(s.Hosts) == 1 {
		return s.Hosts[0]
	}
	if s.URL == "" {
		return s.Home
	}
	return iptv.Host(s.URL)
}

// A member is what a list said last of one channel.
type member struct {
	api.Entry
	Position int       `json:"position,omitempty"`
	Left     time.Time `json:"left,omitzero"`     // the list
	Deleted  bool      `json:"deleted,omitempty"` // by an operator
	Move     *move     `json:"move,omitempty"`    // that it has not followed
	Retitled time.Time `json:"retitled,omitzero"` // when its URL last got a quite different title, as a slot for events does
	Parked   *parked   `json:"parked,omitempty"`  // its input, while that is another station's
}

// A state is all records at one time. It never changes.
type state struct {
	sources    map[string]*source
	members    map[string]map[string]member // by source and channel
	orphans    map[string]orphan            // by channel
	versions   map[string]int64             // by key
	accesses   func() []*access             // finds them at the first call
	television func() map[string]bool       // likewise
	guides     *Guides
	lists      Lists
}

func (s *state) names() []string {
	return slices.SortedFunc(maps.Keys(s.sources), func(a, b string) int {
		return cmp.Or(s.sources[a].Rank-s.sources[b].Rank, strings.Compare(a, b))
	})
}

// with returns the state after some changes.
func (s *state) with(changes []records.Record) *state {
	next := &state{sources: maps.Clone(s.sources), members: maps.Clone(s.members), orphans: maps.Clone(s.orphans), versions: maps.Clone(s.versions), guides: s.guides}
	copied := map[string]bool{}
	for _, r := range changes {
		next.versions[r.Key] = r.Version
		name, channel, isMember := strings.Cut(r.Key, "/")
		if !isMember {
			decode(next.sources, name, r.Value)
			continue
		}
		if name == removed {
			decode(next.orphans, channel, r.Value)
			continue
		}
		if !copied[name] {
			copied[name], next.members[name] = true, map[string]member{}
			maps.Copy(next.members[name], s.members[name])
		}
		decode(next.members[name], channel, r.Value)
	}
	next.lists = next.listsAfter(s, changes)
	next.accesses = sync.OnceValue(next.findAccounts)
	next.television = sync.OnceValue(next.findTelevision)
	if guides := next.listGuides(); !reflect.DeepEqual(guides, s.guides) {
		next.guides = guides
	}
	return next
}

func decode[T any](into map[string]T, key string, text []byte) {
	var value T
	if records.Decode(text, &value) == nil {
		into[key] = value
	} else { // a removal, or the form of a later release
		delete(into, key)
	}
}

func (s *state) listGuides() *Guides {
	g := &Guides{hosts: map[string]string{}, lists: map[string][]string{}}
	for _, name := range s.names() {
		x := s.sources[name]
		for _, url := range x.Guides {
			rules, url := x.rules(), x.guideWithOptions(url)
			if rules.Unverified && !input.IsUnverified(url) {
				url = input.Join(url, input.Option{Name: input.VerifyTLS, Value: "false"})
			}
			g.lists[url] = append(g.lists[url], name) // also with NoEPG, since the operator or another list may bring it
			if x.NoEPG || slices.Contains(g.urls, url) {
				continue
			}
			g.urls = append(g.urls, url)
			if rules.Fenced {
				g.hosts[url] = rules.Own
			}
		}
	}
	return g
}

// Guides are the EPGs that lists name.
type Guides struct {
	urls  []string
	hosts map[string]string
	lists map[string][]string // that name each
}

// After returns the operator's own EPGs followed by these, and for each of the latter the host of its list,
// unless that may name any private address.
func (g *Guides) After(own []string) (all []string, hosts map[string]string) {
	all, hosts = slices.Clone(own), map[string]string{}
	for _, url := range g.urls {
		if slices.Contains(own, url) {
			continue
		}
		all = append(all, url)
		if host, isFenced := g.hosts[url]; isFenced {
			hosts[url] = host
		}
	}
	return all, hosts
}

// A Store has the records of sources in memory.
type Store struct {
	feed    *records.Feed
	current atomic.Pointer[state]

	reading sync.Mutex // guards unread
	unread  []records.Record
}

// Open reads the sources. [Service.Run] keeps them up to date.
func Open(ctx context.Context, from records.Store) (*Store, error) {
	s := &Store{}
	s.feed = records.NewFeed(from, kind, func(page []records.Record) { s.unread = append(s.unread, page...) })
	empty := &state{sources: map[string]*source{}, members: map[string]map[string]member{}, orphans: map[string]orphan{}, versions: map[string]int64{}}
	s.current.Store(empty.with(nil))
	_, err := s.read(ctx)
	return s, err
}

// read returns the state with all that was written before.
func (s *Store) read(ctx context.Context) (*state, error) { return s.readBy(ctx, s.feed.Sync) }

// CatchUp implements added.Options.ReadOthers, so that no channel of a list opens before its account is known.
func (s *Store) CatchUp(ctx context.Context) error {
	_, err := s.readBy(ctx, s.feed.Read)
	return err
}

func (s *Store) readBy(ctx context.Context, readFeed func(context.Context) error) (*state, error) {
	s.reading.Lock()
	defer s.reading.Unlock()
	if err := readFeed(ctx); err != nil {
		return nil, fmt.Errorf("read the sources: %w", err)
	}
	if len(s.unread) > 0 {
		s.current.Store(s.current.Load().with(s.unread))
		s.unread = nil
	}
	return s.current.Load(), nil
}

// Run keeps the store up to date on a node without a [Service], until ctx is done.
func (s *Store) Run(ctx context.Context, log *slog.Logger) {
	var err error
	for range loop.Every(ctx, time.Second) {
		failed := err != nil
		if _, err = s.read(ctx); err != nil && !failed && ctx.Err() == nil {
			log.Warn("sources cannot be brought up to date, retrying", "error", err)
		}
	}
}

// Guides returns the same pointer until they change.
func (s *Store) Guides() *Guides { return s.current.Load().guides }
