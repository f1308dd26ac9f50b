package subscribers

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// A replica follows the store, has its subscribers and packages in memory, and publishes each change to the feed.
type replica struct {
	feed      *Feed
	keys      *subscriber.Keys
	isOff     bool // subscribers are off
	records   records.Store
	noCatalog bool
	sync      func(context.Context) error
	log       *slog.Logger

	follows  [3]*records.Feed
	applying sync.Mutex // is held while a page of one of the follows is applied
	removals removals
	faults   faultlog.Log

	// mu guards the rest, which edges must receive as one consistent whole. It comes before the Feed's.
	mu sync.Mutex
	index
	packages   map[string]*api.Package // without their counts
	unreadable map[string]bool         // kinds and keys of records

	packageStamps map[string]subscriber.Stamp
	horizon       subscriber.Horizon
	offers        map[string]*offer // that are not settled, by the keys of their records
	offered       map[string]string // the keys of their subscribers, by [records.HashedKey]
	kept          int               // how many of those are in force
}

// newReplica returns one that has read nothing yet, and has no feed.
func newReplica(o *Options, keys *subscriber.Keys) *replica {
	rp := &replica{keys: keys, isOff: o.Secret == "", records: o.Records, noCatalog: o.NoCatalog, sync: o.Sync, log: o.Log,
		index: newIndex(), packages: map[string]*api.Package{}, unreadable: map[string]bool{},
		packageStamps: map[string]subscriber.Stamp{}, horizon: subscriber.Horizon{}, offers: map[string]*offer{}, offered: map[string]string{}}
	rp.removals.young = map[string]int64{}
	for i, kind := range [...]string{offerKind, packageKind, subscriberKind} {
		rp.follows[i] = records.NewFeed(stoppable{o.Records}, kind, rp.apply)
	}
	return rp
}

// follow applies the changes of the store until ctx is done.
func (rp *replica) follow(ctx context.Context) {
	var tasks sync.WaitGroup
	for _, f := range rp.follows {
		tasks.Go(func() {
			f.Run(ctx, func(err error) {
				if err == nil && !rp.feed.isLoaded() {
					err = rp.catchUp(ctx)
				}
				if err == nil {
					err = rp.settleVoid(ctx)
				}
				if err != nil && ctx.Err() == nil {
					rp.faults.Any("read").Warn(rp.log, "the subscribers cannot be read, retrying", "error", err)
				}
			})
		})
	}
	tasks.Wait()
}

// catchUp returns when the index has all that the local store has.
func (rp *replica) catchUp(ctx context.Context) error {
	err := errors.Join(rp.follows[0].Sync(ctx), rp.follows[1].Sync(ctx), rp.follows[2].Sync(ctx))
	if err == nil {
		rp.feed.setLoaded()
	}
	return err
}

// ready prepares a request of the API, which must see what the one before has changed at another origin.
func (rp *replica) ready(ctx context.Context) error {
	if rp.isOff {
		return api.Errorf(http.StatusConflict, "no_subscribers", "subscribers are off: set subscribers.secret_file on origins and edges, and restart them")
	}
	if rp.sync != nil {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		_ = rp.sync(ctx) // a change reports the failure when it writes
	}
	return rp.catchUp(ctx)
}

func (rp *replica) size() float64 {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	return float64(len(rp.byKey))
}

// find returns the subscriber of a name, or nil and the error for that.
func (rp *replica) find(name string) (*entry, error) {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	if e := rp.byKey[subscriber.Fold(name)]; e != nil {
		return e, nil
	}
	return nil, errNoSubscriber
}

// isUnused reports whether no subscriber has ever had a key, which spares an import two reads of the store for each row.
func (rp *replica) isUnused(key string) bool {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	return rp.byKey[key] == nil && !rp.isVacated(key)
}

func (rp *replica) has(id subscriber.ID) bool { return rp.withID(id) != nil }

// withID returns a subscriber, or nil.
func (rp *replica) withID(id subscriber.ID) *entry {
	key, created := id.Parts()
	rp.mu.Lock()
	defer rp.mu.Unlock()
	if e := rp.byKey[key]; e != nil && e.created == created {
		return e
	}
	return nil
}

// all returns the subscribers by key. The caller may read them without a lock.
func (rp *replica) all() order {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	return rp.sorted()
}

// apply takes in a page of changes.
func (rp *replica) apply(page []records.Record) {
	rp.applying.Lock()
	defer rp.applying.Unlock()
	for _, rec := range page {
		if rec.Kind == offerKind {
			rp.applyOffer(rec)
		} else {
			rp.applyRecord(rec)
		}
	}
	rp.feed.wake()
	rp.keepOrder()
}

// keepOrder puts changes in order before they are so many that a list would hold up other requests with that.
func (rp *replica) keepOrder() {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	if len(rp.dirty) > maxDirty && rp.feed.isLoaded() {
		rp.sorted()
	}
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
func (rp *replica) applyRecord(rec records.Record) {
	c, err := decodeContent(rec)
	if err != nil {
		rp.log.Warn("a subscriber or a package cannot be read: add it again", "record", rec.Kind+" "+rec.Key, "error", err)
	}
	rp.mu.Lock()
	defer rp.mu.Unlock()
	if key := rp.offered[rec.Key]; key != "" { // the store finds only its own subscribers by the hash of a removal
		rec.Key = key
	}
	if err != nil {
		rp.unreadable[rec.Kind+" "+rec.Key] = true
	} else if len(rp.unreadable) > 0 {
		delete(rp.unreadable, rec.Kind+" "+rec.Key)
	}
	for process, version := range rec.Seen {
		writer := records.WriterOf(process)
		rp.horizon[writer] = max(rp.horizon[writer], version)
	}
	c = rp.withOffer(&rec, c)
	if rec.Kind != packageKind {
		old := rp.set(rec.Key, c.entry)
		rp.removals.note(old, c.entry)
		if c.entry == nil && !rp.feed.isLoaded() { // a kill may have come before their profiles were deleted
			rp.removals.miss()
		}
		rp.feed.publish(old.change(), c.subscriberChange(rec.Key), rec.Version)
	} else if rec.Key != allPackage {
		rp.setPackage(rec.Key, c.pack, c.stamp, rec.Version)
	}
}

func (c content) subscriberChange(key string) *subscriber.Change {
	if c.entry == nil {
		return &subscriber.Change{Op: subscriber.RemoveSubscriber, Name: key, Stamp: c.stamp}
	}
	return c.entry.change()
}

// setPackage replaces a package in memory, or with nil removes it. The caller holds rp.mu.
func (rp *replica) setPackage(name string, p *api.Package, stamp subscriber.Stamp, version int64) {
	before := packageChange(rp.packages[name])
	rp.packages[name], rp.packageStamps[name] = p, stamp
	if p == nil {
		delete(rp.packages, name)
		delete(rp.packageStamps, name)
	}
	rp.feed.publish(before, rp.servedPackage(name), version)
}

// servedPackage returns the change that gives an edge a package as it is now. The caller holds rp.mu.
func (rp *replica) servedPackage(name string) *subscriber.Change {
	c := packageChange(rp.packages[name])
	if c == nil {
		return &subscriber.Change{Op: subscriber.RemovePackage, Name: name}
	}
	c.Stamp = rp.packageStamps[name]
	return c
}

// packageNames returns the names in order. The caller holds rp.mu.
func (rp *replica) packageNames() []string { return slices.Sorted(maps.Keys(rp.packages)) }

// findPackage returns a package with its count, and its version; 0: it is in no store.
func (rp *replica) findPackage(name string) (p api.Package, version int64, _ error) {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	found := rp.packages[subscriber.Fold(name)]
	if found == nil {
		return p, 0, api.Errorf(http.StatusNotFound, "no_such_package", "there is no package %.80q: weir packages list has their names", name)
	}
	p = *found
	p.Subscribers = rp.holders(p.Name)
	version, _ = strconv.ParseInt(p.Version, 10, 64) // the package all has none
	return p, version, nil
}

// snapshot returns the frames of all packages and subscribers, and the digest of that content.
func (rp *replica) snapshot() (frames []byte, digest uint64) {
	rp.mu.Lock()
	frames = (&subscriber.Change{Op: subscriber.Reset, Horizon: rp.horizon}).Append(nil)
	for name := range rp.packages {
		frames = rp.servedPackage(name).Append(frames)
	}
	all, digest := rp.sorted(), rp.feed.currentDigest()
	rp.mu.Unlock()
	frames = slices.Grow(frames, 64*all.size())
	for e := range all.after("") {
		frames = e.change().Append(frames)
	}
	return frames, digest
}

// warnings returns what is wrong with the subscribers and packages themselves.
func (rp *replica) warnings() (all problem.List) {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	if rp.isOff {
		if len(rp.byKey) > 0 {
			all = append(all, problem.Newf(problem.SubscribersSecretMissing, "",
				"the store has %d subscribers, and edges cannot fetch them: set subscribers.secret_file", len(rp.byKey)))
		}
		return all
	}
	if n := len(rp.byKey) - rp.bySecret[rp.keys.HashID()]; n > 0 {
		all = append(all, problem.Newf(problem.SubscribersSecretChanged, "",
			"the passwords and links of %d subscribers were made with another secret, and do not work with this one: "+
				"put the former secret back into subscribers.secret_file (keys/subscribers.secret of weir serve), or give them new passwords", n))
	}
	for _, name := range rp.packageNames() {
		if p := rp.packages[name]; rp.noCatalog && len(p.Groups)+len(p.Series) > 0 {
			all = append(all, problem.Newf(problem.PackagesNeedCatalog, "",
				"the package %s has groups or series, and edges cannot learn which titles those are: set catalog.serve", name))
			break
		}
	}
	if n := len(rp.unreadable); n > 0 { // anybody may read a warning, so it names no customer
		all = append(all, problem.Newf(problem.SubscribersUnreadable, "",
			"%d subscribers or packages cannot be read: add them again. The log has their names", n))
	}
	if rp.kept > 0 {
		all = append(all, problem.Newf(problem.SubscribersKept, "",
			"edges had changes of subscribers or packages that the store lacks (%d), as after a restore or while the other origin "+
				"is away. They stay in force: weir store kept lists them, and takes them back", rp.kept))
	}
	return all
}

// stoppable lets the reading of a large store end with its context.
type stoppable struct{ records.Store }

func (s stoppable) Changes(ctx context.Context, kind string, after uint64) ([]records.Record, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return s.Store.Changes(ctx, kind, after)
}
