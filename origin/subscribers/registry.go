// Package subscribers keeps an origin's subscribers and packages in its store of records, and serves edges their feed.
//
// It promises that no password is stored, logged, quoted in an error or exported, that a repeated change writes nothing,
// that a link which was replaced or removed never returns unasked, and that an import is stored whole or not at all. What only edges
// have stays in force until an operator decides.
//
// [New] assembles one type for each job. All read from the replica, and the writer stores their changes in turn.
package subscribers

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
	ratelimit "weir/internal/transport/limit"
)

// The kinds of records. The key of a subscriber is their folded name.
const (
	subscriberKind = records.SubscriberKind
	packageKind    = "package"
	deadLinkKind   = "dead-link"
	departureKind  = "departure"
	eventKind      = "event-ends"
	offerKind      = records.OfferKind
)

// Options configures a [Registry].
type Options struct {
	Records records.Store
	Secret  string // "": subscribers are off, and all requests say so
	// Volatile says that a restart loses the records, so changes are refused.
	Volatile bool
	// Journal is the file that has a large import while it is stored in steps. "": other changes wait for all of it.
	Journal string
	// Choices returns what the catalogue has now.
	Choices func() []api.PackageChoice
	// Events returns the channels that have a start or an end. nil: passes follow none.
	Events func() []Event
	// UndoFor returns for how long snapshots are kept, and so the last terms of a removed subscriber. nil: for ever.
	UndoFor func() time.Duration
	// KeepsPlaybacks reports whether a store feeds [Registry.Playbacks] now. nil: none ever does.
	KeepsPlaybacks func() bool
	// NoCatalog says that edges do not receive the catalogue, and so know no groups and series.
	NoCatalog bool
	// CountryWarnings returns why the countries of a package would not work as they should; nil: they do.
	CountryWarnings func() []string
	// CheckMemory returns an error unless so many bytes are free. Its text begins with what, and ends with the remedy.
	// nil: there are enough.
	CheckMemory func(need int64, what, remedy string) error
	// WithEdge says that an edge in this process keeps a copy of the subscribers.
	WithEdge bool
	// Sync fetches what other nodes have written; nil: that is not possible. Without success the local records serve.
	Sync func(context.Context) error
	// Stale returns why the records may lack changes that edges have, or nil. nil: they never do.
	Stale      func() error
	Log        *slog.Logger          // nil: nothing is logged
	Registerer prometheus.Registerer // nil: no metrics
}

// A Registry assembles and runs the parts that keep the subscribers and packages of a store. Each is safe for concurrent use.
type Registry struct {
	Accounts    *Accounts
	Packages    *Packages
	Bulk        *Bulk
	SelfService *SelfService
	Owners      *Owners
	Playbacks   *Playbacks
	Offers      *Offers
	Restores    *Restores
	Feed        *Feed

	isOff      bool // subscribers are off
	replica    *replica
	departures *departures
	events     *eventFollower
}

// New returns a Registry that has read nothing yet.
func New(o Options) *Registry {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	keys := subscriber.NewKeys(o.Secret) // of passwords; the feed has those of links, which can be replaced
	r := &Registry{isOff: o.Secret == "", replica: newReplica(&o, keys)}
	writer := &writer{replica: r.replica, records: o.Records, volatile: o.Volatile, writing: make(chan struct{}, 1)}
	r.Offers = &Offers{replica: r.replica, writer: writer, keys: keys, records: o.Records, log: o.Log}
	r.Feed = newFeed(&o, keys, r.replica, r.Offers)
	r.replica.feed = r.Feed
	r.replica.setPackage(allPackage, &api.Package{Name: allPackage, PackageRequest: api.PackageRequest{All: true}}, subscriber.Stamp{}, 0)

	r.Playbacks = newPlaybacks(r.replica, o.KeepsPlaybacks)
	editor := &editor{replica: r.replica, keys: keys}
	r.departures = &departures{writer: writer, keys: keys, records: o.Records, undoFor: o.UndoFor, log: o.Log}
	r.events = &eventFollower{replica: r.replica, writer: writer, isOff: r.isOff, records: o.Records,
		volatile: o.Volatile, events: o.Events, log: o.Log, times: map[string]eventTimes{}}
	r.Accounts = &Accounts{replica: r.replica, writer: writer, editor: editor, departures: r.departures,
		events: r.events, playbacks: r.Playbacks, feed: r.Feed, keys: keys}
	r.Packages = &Packages{replica: r.replica, writer: writer, isOff: r.isOff, choices: o.Choices,
		countryWarnings: o.CountryWarnings}
	memory := newMemory(&o)
	r.Bulk = &Bulk{replica: r.replica, writer: writer, editor: editor, departures: r.departures, feed: r.Feed, playbacks: r.Playbacks,
		keys: keys, isOff: r.isOff, journal: o.Journal, memory: memory, log: o.Log, wake: make(chan struct{}, 1)}
	r.SelfService = &SelfService{replica: r.replica, writer: writer, editor: editor, keys: keys,
		limit: ratelimit.NewKeyed(ownChangeRate), counts: newOwnCounts(o.Registerer)}
	r.Owners = &Owners{replica: r.replica, feed: r.Feed, isOff: r.isOff, records: o.Records}
	r.Restores = &Restores{replica: r.replica, writer: writer, departures: r.departures, records: o.Records, memory: memory}
	return r
}

// Run follows the store until ctx is done.
func (r *Registry) Run(ctx context.Context) error {
	var tasks sync.WaitGroup
	tasks.Go(func() { r.replica.follow(ctx) })
	tasks.Go(func() { r.Bulk.finishImports(ctx) })
	tasks.Go(func() { r.Bulk.removeLeftovers(ctx) })
	tasks.Go(func() { r.events.followEvents(ctx) })
	tasks.Go(func() { r.departures.forgetDepartures(ctx) })
	tasks.Wait()
	return nil
}

// Warnings returns what operators have to fix.
func (r *Registry) Warnings() problem.List {
	all := r.replica.warnings()
	if r.isOff {
		return all
	}
	if text := r.events.trouble.Load(); text != nil {
		all = append(all, problem.New(problem.PassesStale, "", *text))
	}
	return slices.Concat(all, r.Bulk.warnings(), r.Feed.warnings())
}

// checkVersion compares the version that a request names with the one in force; 0: there is none.
func checkVersion(kind, name, named string, version int64) error {
	switch {
	case named == "", named == "new" && version == 0, version != 0 && named == fmt.Sprint(version):
		return nil
	case named == "new":
		return api.About("name", api.Errorf(http.StatusConflict, "exists", "there is a %s %s already: choose another name", kind, name))
	}
	return api.Changed(kind + " " + name)
}

// split returns the names in a list that has commas between them.
func split(list string) []string {
	if list == "" {
		return []string{}
	}
	return strings.Split(list, ",")
}
