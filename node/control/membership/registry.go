package membership

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
)

// The kind of the records, and how their keys begin.
const (
	recordKind    = "membership"
	machineKey    = "machine/"
	invitationKey = "invitation/"
	databaseKey   = "database"
	tokenKey      = "admin-token"
)

// Limits of the records.
const (
	maxMachines    = 2_000
	maxInvitations = 1_000
	// forgetAfter is how long a machine stays listed that has not completed its join, or that an autoscaler has taken away.
	forgetAfter = 24 * time.Hour
)

// An issued is what origins keep of an invitation.
type issued struct {
	api.Invitation
	Digest string   `json:"digest"`         // of its secret
	User   string   `json:"user,omitempty"` // the key of the machine that has used it up
	Via    []string `json:"via,omitempty"`  // the addresses in it
	// Credential is the tokenDigest of its maker's token, or of the ID of their password; "": an earlier release has made it.
	Credential string `json:"credential,omitempty"`
	// Early says that it is from a release in which every script's token could invite.
	Early bool `json:"early,omitempty"`

	version int64
}

// A database is where a fleet keeps its records.
type database struct {
	URL  string   `json:"url"`
	Pair []string `json:"pair,omitempty"` // the keys of the origins that were a pair before, or have replaced those

	version int64
}

func (m machine) change() records.Change  { return changeOf(machineKey+m.Key, m.version, m) }
func (i issued) change() records.Change   { return changeOf(invitationKey+i.ID, i.version, i) }
func (d database) change() records.Change { return changeOf(databaseKey, d.version, d) }

func (t tokenReplacement) change() records.Change { return changeOf(tokenKey, t.version, t) }

func changeOf(key string, version int64, value any) records.Change {
	text, _ := json.Marshal(value) // only texts, numbers and times of our own
	return records.Change{Kind: recordKind, Key: key, Value: text, Replaces: version}
}

func removal(c records.Change) records.Change {
	c.Value = nil
	return c
}

// A registry is an origin's copy of the records in memory.
type registry struct {
	store records.Store
	pull  func(context.Context) error
	feed  *records.Feed

	mu       sync.Mutex // guards what follows
	byKey    map[string]machine
	byID     map[string]issued
	database database
	token    tokenReplacement
	current  view
	version  int64 // the highest of the machines' records
}

func newRegistry(store records.Store, pull func(context.Context) error) *registry {
	r := &registry{store: store, pull: pull, byKey: map[string]machine{}, byID: map[string]issued{}}
	r.feed = records.NewFeed(store, recordKind, r.apply)
	return r
}

// apply takes changes in. A record that cannot be read admits no machine, like one that is removed.
func (r *registry) apply(page []records.Record) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, record := range page {
		if key, ok := strings.CutPrefix(record.Key, machineKey); ok {
			decodeInto(r.byKey, key, record.Value, machine{version: record.Version})
		} else if id, ok := strings.CutPrefix(record.Key, invitationKey); ok {
			decodeInto(r.byID, id, record.Value, issued{version: record.Version})
		} else if d := (database{version: record.Version}); record.Key == databaseKey && json.Unmarshal(record.Value, &d) == nil {
			r.database = d
		} else if t := (tokenReplacement{version: record.Version}); record.Key == tokenKey && json.Unmarshal(record.Value, &t) == nil {
			r.token = t
		}
	}
	r.current = view{Version: r.database.version, Database: r.database}
	r.version = 0
	byAge := func(a, b machine) int { return cmp.Or(a.Joined.Compare(b.Joined), byName(a, b)) }
	for _, m := range slices.SortedFunc(maps.Values(r.byKey), byAge) {
		r.current = r.current.with(m)
		r.version = max(r.version, m.version)
	}
}

func decodeInto[T any](all map[string]T, key string, text []byte, value T) {
	delete(all, key)
	if json.Unmarshal(text, &value) == nil {
		all[key] = value
	}
}

// pullTimeout is how long an origin that hangs delays a change.
const pullTimeout = 2 * time.Second

// sync reads what other origins have written a moment ago.
func (r *registry) sync(ctx context.Context) error {
	pulling, cancel := context.WithTimeout(ctx, pullTimeout)
	defer cancel()
	_ = r.pull(pulling) // one origin of a pair goes on alone, and a database that is away refuses the write
	return r.feed.Sync(ctx)
}

// write makes all changes or none, and returns when the registry has them.
func (r *registry) write(ctx context.Context, changes ...records.Change) error {
	if err := r.store.Write(ctx, changes...); err != nil {
		return err
	}
	return r.feed.Sync(ctx)
}

func (r *registry) view() view {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.current
}

func (r *registry) rosterVersion() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.version
}

func (r *registry) tokenReplacement() tokenReplacement {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.token
}

func (r *registry) machine(key string) (machine, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m, ok := r.byKey[key]
	return m, ok
}

func (r *registry) machines() []machine {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Values(r.byKey))
}

// named returns the machine that has a name now.
func (r *registry) named(name string) (machine, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.byKey {
		if strings.EqualFold(m.Name, name) && m.State != api.MachineLeft {
			return m, true
		}
	}
	return machine{}, false
}

func (r *registry) invitation(id string) (issued, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	i, ok := r.byID[id]
	return i, ok
}

func (r *registry) invitations() []issued {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.SortedFunc(maps.Values(r.byID), func(a, b issued) int { return cmp.Or(a.Made.Compare(b.Made), cmp.Compare(a.ID, b.ID)) })
}

// prune removes the records that are of no use any more. It runs before a new one is written, and not by a timer, at
// which both origins of a pair would write the same.
func (r *registry) prune(ctx context.Context, now time.Time) error {
	var stale []records.Change
	for _, i := range r.invitations() {
		if now.Sub(i.Expires) > forgetAfter {
			stale = append(stale, removal(i.change()))
		}
	}
	for _, m := range r.machines() {
		if m.State == api.MachineJoining && now.Sub(m.Joined) > forgetAfter || !m.Seen.IsZero() && now.Sub(m.Seen) > forgetAfter {
			stale = append(stale, removal(m.change()))
		}
	}
	if len(stale) == 0 {
		return nil
	}
	return r.write(ctx, stale...)
}

// member returns the machine that has sent a request, as the records have it now.
func (r *registry) member(sender string) (machine, error) {
	found, _ := r.machine(sender)
	return found, authorize(found, followPath)
}
