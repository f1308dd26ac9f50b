// Package subscribers keeps an origin's subscribers and packages in its store of records, and serves edges their feed.
//
// It promises that no password is stored, logged, quoted in an error or exported, that a repeated change writes nothing,
// that a link which was replaced or removed never returns unasked, and that an import is stored whole or not at all. What only edges
// have stays in force until an operator decides.
package subscribers

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/faultlog"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
	ratelimit "weir/internal/transport/limit"
)

// The kinds of records. The key of a subscriber is their folded name.
const (
	subscriberKind = "subscriber"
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
	// NoCatalog says that edges do not receive the catalogue, and so know no groups and series.
	NoCatalog bool
	// CountryWarnings returns why the countries of a package would not work as they should; nil: they do.
	CountryWarnings func() []string
	// Sync fetches what other nodes have written; nil: that is not possible. Without success the local records serve.
	Sync func(context.Context) error
	// Stale returns why the records may lack changes that edges have, or nil. nil: they never do.
	Stale      func() error
	Log        *slog.Logger          // nil: nothing is logged
	Registerer prometheus.Registerer // nil: no metrics
}

// A Registry has the subscribers and packages of a store in memory. It is safe for concurrent use.
type Registry struct {
	o        Options
	keys     *subscriber.Keys // of passwords; the feed has those of links, which can be replaced
	follows  [3]*records.Feed
	applying sync.Mutex // is held while a page of one of the follows is applied
	imports  imports
	feed     *Feed
	removals removals
	faults   faultlog.Log

	events      knownEvents
	passTrouble atomic.Pointer[string] // why passes do not follow their events

	ownLimit  *ratelimit.Keyed // of subscribers' own changes
	ownCounts *prometheus.CounterVec

	// writing is full from the reading of what a change replaces until it is in the index. Those who wait get their turns
	// in order, whereas a mutex would let the next step of an import overtake them.
	writing chan struct{}

	mu sync.Mutex // guards the rest; it comes before the Feed's
	index
	packages   map[string]*api.Package // without their counts
	unreadable map[string]bool         // kinds and keys of records

	packageStamps map[string]subscriber.Stamp
	horizon       subscriber.Horizon
	offers        map[string]*offer // that are not settled, by the keys of their records
	kept          int               // how many of those are in force
}

// New returns a Registry that has read nothing yet.
func New(o Options) *Registry {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	r := &Registry{o: o, keys: subscriber.NewKeys(o.Secret), index: newIndex(), packages: map[string]*api.Package{}, unreadable: map[string]bool{}}
	r.removals.young = map[string]int64{}
	r.packageStamps, r.horizon = map[string]subscriber.Stamp{}, subscriber.Horizon{}
	r.offers = map[string]*offer{}
	r.events.times = map[string]eventTimes{}
	r.writing = make(chan struct{}, 1)
	r.imports.wake = make(chan struct{}, 1)
	r.ownLimit, r.ownCounts = ratelimit.NewKeyed(ownChangeRate), newOwnCounts(o.Registerer)
	r.feed = newFeed(r, newMetrics(o.Registerer, r.size, r.keptSize))
	for i, kind := range [...]string{offerKind, packageKind, subscriberKind} {
		r.follows[i] = records.NewFeed(stoppable{o.Records}, kind, r.apply)
	}
	r.setPackage(allPackage, &api.Package{Name: allPackage, PackageRequest: api.PackageRequest{All: true}}, subscriber.Stamp{}, 0)
	return r
}

func (r *Registry) size() float64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return float64(len(r.byKey))
}

// IsEmpty reports whether there is no subscriber.
func (r *Registry) IsEmpty() bool { return r.size() == 0 }

// Feed returns the server of the feed.
func (r *Registry) Feed() *Feed { return r.feed }

// stoppable lets the reading of a large store end with its context.
type stoppable struct{ records.Store }

func (s stoppable) Changes(ctx context.Context, kind string, after uint64) ([]records.Record, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return s.Store.Changes(ctx, kind, after)
}

// Run follows the store until ctx is done.
func (r *Registry) Run(ctx context.Context) error {
	var tasks sync.WaitGroup
	for _, f := range r.follows {
		tasks.Go(func() {
			f.Run(ctx, func(err error) {
				if err == nil && !r.feed.isLoaded() {
					err = r.catchUp(ctx)
				}
				if err == nil {
					err = r.settleVoid(ctx)
				}
				if err != nil && ctx.Err() == nil {
					r.faults.Any("read").Warn(r.o.Log, "the subscribers cannot be read, retrying", "error", err)
				}
			})
		})
	}
	tasks.Go(func() { r.finishImports(ctx) })
	tasks.Go(func() { r.removeLeftovers(ctx) })
	tasks.Go(func() { r.followEvents(ctx) })
	tasks.Go(func() { r.forgetDepartures(ctx) })
	tasks.Wait()
	return nil
}

// catchUp returns when the index has all that the local store has.
func (r *Registry) catchUp(ctx context.Context) error {
	err := errors.Join(r.follows[0].Sync(ctx), r.follows[1].Sync(ctx), r.follows[2].Sync(ctx))
	if err == nil {
		r.feed.setLoaded()
	}
	return err
}

// ready prepares a request of the API, which must see what the one before has changed at another origin.
func (r *Registry) ready(ctx context.Context) error {
	if r.o.Secret == "" {
		return api.Errorf(http.StatusConflict, "no_subscribers", "subscribers are off: set subscribers.secret_file on origins and edges, and restart them")
	}
	if r.o.Sync != nil {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_ = r.o.Sync(ctx) // a change reports the failure when it writes
	}
	return r.catchUp(ctx)
}

// change stores what plan returns. No other change of this origin comes between.
func (r *Registry) change(ctx context.Context, plan func() ([]records.Change, error)) error {
	r.writing <- struct{}{}
	defer func() { <-r.writing }()
	if err := r.readyToChange(ctx); err != nil {
		return err
	}
	changes, err := plan()
	if err != nil || len(changes) == 0 {
		return err
	}
	replaced := r.replaceOffers(changes)
	if err := r.o.Records.Write(ctx, changes...); err != nil {
		return err
	}
	return r.settle(context.WithoutCancel(ctx), replaced)
}

func (r *Registry) readyToChange(ctx context.Context) error {
	if err := r.ready(ctx); err != nil {
		return err
	}
	if r.o.Volatile {
		return api.Errorf(http.StatusConflict, "no_store", "this origin would forget its subscribers at a restart: set store.dir")
	}
	return context.Cause(ctx) // the client may have given up behind an import, and have sent a later change since
}

// record returns the change that gives a key a value; nil removes it. version is that of the value in the index, or 0.
func (r *Registry) record(ctx context.Context, kind, key string, version int64, value any) (c records.Change, err error) {
	c = records.Change{Kind: kind, Key: key, Replaces: version, ByField: true}
	if version == 0 { // a removal has a version too
		old, err := r.o.Records.Get(ctx, kind, key)
		if err != nil {
			return c, err
		}
		r.mu.Lock()
		if old.Value == nil || r.unreadable[kind+" "+key] {
			c.Replaces = old.Version
		}
		r.mu.Unlock()
	}
	if value != nil {
		c.Value, err = json.Marshal(value)
	}
	return c, err
}

// apply takes in a page of changes.
func (r *Registry) apply(page []records.Record) {
	r.applying.Lock()
	defer r.applying.Unlock()
	for _, rec := range page {
		if rec.Kind == offerKind {
			r.applyOffer(rec)
		} else {
			r.applyRecord(rec)
		}
	}
	r.feed.wake()
}

// A content is a subscriber, a package, or the lack of one.
type content struct {
	entry *entry
	pack  *api.Package
	stamp subscriber.Stamp
}

func decodeContent(rec records.Record) (c content, err error) {
	c.stamp = stampOf(&rec)
	switch {
	case rec.Value == nil:
	case rec.Kind == packageKind:
		c.pack, err = decodePackage(rec)
	default:
		c.entry, err = decodeEntry(rec)
	}
	return c, err
}

// applyRecord puts a subscriber or a package in force. A record that cannot be read counts as removed.
func (r *Registry) applyRecord(rec records.Record) {
	c, err := decodeContent(rec)
	if err != nil {
		r.o.Log.Warn("a subscriber or a package cannot be read: add it again", "record", rec.Kind+" "+rec.Key, "error", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil {
		r.unreadable[rec.Kind+" "+rec.Key] = true
	} else if len(r.unreadable) > 0 {
		delete(r.unreadable, rec.Kind+" "+rec.Key)
	}
	for process, version := range rec.Seen {
		writer := records.WriterOf(process)
		r.horizon[writer] = max(r.horizon[writer], version)
	}
	c = r.withOffer(&rec, c)
	if rec.Kind != packageKind {
		old := r.set(rec.Key, c.entry)
		r.removals.note(old, c.entry)
		r.feed.publish(old.change(), c.subscriberChange(rec.Key), rec.Version)
	} else if rec.Key != allPackage {
		r.setPackage(rec.Key, c.pack, c.stamp, rec.Version)
	}
}

func (c content) subscriberChange(key string) *subscriber.Change {
	if c.entry == nil {
		return &subscriber.Change{Op: subscriber.RemoveSubscriber, Name: key, Stamp: c.stamp}
	}
	return c.entry.change()
}

// snapshot returns the frames of all packages and subscribers, and the digest of that content.
func (r *Registry) snapshot() (frames []byte, digest uint64) {
	r.mu.Lock()
	frames = (&subscriber.Change{Op: subscriber.Reset, Horizon: r.horizon}).Append(nil)
	for name := range r.packages {
		frames = r.servedPackage(name).Append(frames)
	}
	all, digest := r.sorted(), r.feed.currentDigest()
	r.mu.Unlock()
	frames = slices.Grow(frames, 64*len(all))
	for _, e := range all {
		frames = e.change().Append(frames)
	}
	return frames, digest
}

// Warnings returns what operators have to fix.
func (r *Registry) Warnings() (all problem.List) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.o.Secret == "" {
		if len(r.byKey) > 0 {
			all = append(all, problem.Newf(problem.SubscribersSecretMissing, "",
				"the store has %d subscribers, and edges cannot fetch them: set subscribers.secret_file", len(r.byKey)))
		}
		return all
	}
	if n := len(r.byKey) - r.bySecret[r.keys.HashID()]; n > 0 {
		all = append(all, problem.Newf(problem.SubscribersSecretChanged, "",
			"the passwords and links of %d subscribers were made with another secret, and do not work with this one: "+
				"put the former secret back into subscribers.secret_file (keys/subscribers.secret of weir serve), or give them new passwords", n))
	}
	for _, name := range r.packageNames() {
		if p := r.packages[name]; r.o.NoCatalog && len(p.Groups)+len(p.Series) > 0 {
			all = append(all, problem.Newf(problem.PackagesNeedCatalog, "",
				"the package %s has groups or series, and edges cannot learn which titles those are: set catalog.serve", name))
			break
		}
	}
	if n := len(r.unreadable); n > 0 { // anybody may read a warning, so it names no customer
		all = append(all, problem.Newf(problem.SubscribersUnreadable, "",
			"%d subscribers or packages cannot be read: add them again. The log has their names", n))
	}
	if r.kept > 0 {
		all = append(all, problem.Newf(problem.SubscribersKept, "",
			"edges had changes of subscribers or packages that the store lacks (%d), as after a restore or while the other origin "+
				"is away. They stay in force: weir store kept lists them, and takes them back", r.kept))
	}
	if text := r.passTrouble.Load(); text != nil {
		all = append(all, problem.New(problem.PassesStale, "", *text))
	}
	return slices.Concat(all, r.imports.warnings(), r.feed.warnings())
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
