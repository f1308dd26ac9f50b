package profiles

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

const (
	// saveBytes is about how much of shards is written each second. Playbacks that have to wait for that are durable
	// meanwhile as activity, in which the first sweep after a crash finds them.
	saveBytes    = 64 << 10
	saveShards   = 128 // bounds a second whose shards are small, or larger than the last one that was seen
	shardsAtOnce = 64
	lastSave     = time.Second // for the playbacks that wait when the origin stops

	// An origin reads at once up to cheapBytes of the shards that others have changed, of which each counts rowBytes more
	// than it has. More can wait until somebody asks.
	cheapBytes, rowBytes = 32 << 10, 2 << 10
	// savedWithin is well above the time for which a playback waits to be saved, even at one shard a second.
	savedWithin = 30 * time.Minute
)

// A Listing has the last playbacks in memory, for the list of subscribers.
type Listing interface {
	// Loaded is closed when it has the subscribers.
	Loaded() <-chan struct{}
	// IsEmpty reports whether there is no subscriber.
	IsEmpty() bool
	// Has reports whether there is a subscriber with an ID.
	Has(subscriber.ID) bool
	// Raise takes in playbacks, and deletes from them those that are not later than what it had.
	Raise(profile.LastPlaybacks)
	// KnownSince says that it has received all playbacks since a Unix second, or with 0 that it may lack any.
	KnownSince(since uint32)
	// Postpone reports whether nobody has asked for playbacks lately. If so, requests wait for the next KnownSince.
	Postpone() bool
	// Forget drops all playbacks.
	Forget()
}

// A lastStore keeps each subscriber's last playback beyond their activity. Its table is that of profiles, so a pair, a
// fleet, backups and snapshots have them. A nil one keeps nothing.
type lastStore struct {
	table       records.Table
	subscribers Subscribers
	listing     Listing
	keeps       func() bool
	log         *slog.Logger
	faults      faultlog.Log
	started     time.Time

	mu      sync.Mutex // guards waiting and erased, and is held while the listing takes or forgets what waits
	waiting [shards]profile.LastPlaybacks
	erased  uint32 // as in read

	// Only step uses these.
	read      head   // what the listing has of the table
	since     uint32 // what the listing was told
	behind    bool   // the listing lacks shards whose reading was postponed
	shardSize int    // of the last one that was read or saved
	next      int    // the shard that is saved first
}

func newLastStore(o *Options, table records.Table) *lastStore {
	if o.Activity.Listing == nil {
		return nil
	}
	return &lastStore{table: table, subscribers: o.Subscribers, listing: o.Activity.Listing, keeps: o.Activity.Keeps, log: o.Log,
		started: time.Now()}
}

// note takes in playbacks, and may change times. Lists show them at once.
func (l *lastStore) note(times profile.LastPlaybacks) {
	if l == nil || !l.keeps() {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	dropBefore(times, l.erased)
	l.listing.Raise(times)
	l.await(times)
}

// noteMissed is note for playbacks that a sweep has found. It leaves out those that a running origin is about to save.
func (l *lastStore) noteMissed(times profile.LastPlaybacks) {
	if l == nil {
		return
	}
	until := max(l.started.Unix(), time.Now().Add(-savedWithin).Unix())
	maps.DeleteFunc(times, func(_ subscriber.ID, at uint32) bool { return int64(at) > until })
	l.note(times)
}

// await has playbacks wait to be saved, which the listing has. It needs l.mu.
func (l *lastStore) await(times profile.LastPlaybacks) {
	for id, at := range times {
		shard := shardOf(id)
		if l.waiting[shard] == nil {
			l.waiting[shard] = profile.LastPlaybacks{}
		}
		l.waiting[shard].Raise(id, at)
	}
}

// takeWaiting returns the playbacks that wait for so many shards. The shards take turns.
func (l *lastStore) takeWaiting(most int) profile.LastPlaybacks {
	l.mu.Lock()
	defer l.mu.Unlock()
	times := profile.LastPlaybacks{}
	for i := 0; i < shards && most > 0; i++ {
		if l.waiting[l.next] != nil {
			maps.Copy(times, l.waiting[l.next])
			l.waiting[l.next] = nil
			most--
		}
		l.next = (l.next + 1) % shards
	}
	return times
}

// run keeps the table and the listing in step until ctx is done.
func (l *lastStore) run(ctx context.Context, note func(context.Context, error)) {
	select {
	case <-l.listing.Loaded():
	case <-ctx.Done():
		return
	}
	note(ctx, l.step(ctx))
	for range loop.Every(ctx, time.Second) {
		note(ctx, l.step(ctx))
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastSave)
	defer cancel()
	if err := l.merge(last, l.takeWaiting(shards)); err != nil {
		l.log.Info("not all last playbacks are saved: a minute after its start, the origin finds them in the activity", "error", err)
	}
}

func (l *lastStore) step(ctx context.Context) error {
	unsaved := l.save(ctx)
	unread := l.follow(ctx) // a full disk can still be read
	switch {
	case !l.behind:
		l.listing.KnownSince(l.since)
	case unread != nil:
		l.listing.KnownSince(0)
	}
	return errors.Join(unsaved, unread)
}

// save stores a second's share of the playbacks that wait. The listing has those, so it need not read a shard again unless
// somebody else has changed that too.
func (l *lastStore) save(ctx context.Context) error {
	times := l.takeWaiting(min(max(1, saveBytes/max(1, l.shardSize)), saveShards))
	err := l.mergeAndTell(ctx, times, func(w written) {
		if l.read.Sums[w.shard] == w.before {
			l.read.Sums[w.shard] = w.after
		}
		l.shardSize = w.size
	})
	if err != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.await(times)
	}
	return err
}

// follow gives the listing what has changed in the table, and begins or ends the period by the setting.
func (l *lastStore) follow(ctx context.Context) error {
	h, err := l.readHead(ctx)
	if err != nil {
		return err
	}
	if settled := l.settled(h.Period); settled != h.Period {
		l.since = 0
		h.Period = settled
		if err := l.update(ctx, nil, settled, shardEdit{}); err != nil {
			return err
		}
	}
	if h.Period.Erased != l.read.Period.Erased {
		l.forget(h.Period.Erased)
	}
	if !l.keeps() {
		l.behind = false
		return l.rewrite(ctx, h.filled(), shardEdit{})
	}
	changed := slices.DeleteFunc(h.filled(), func(shard int) bool { return h.Sums[shard] == l.read.Sums[shard] })
	isCostly := len(changed)*(l.shardSize+rowBytes) > cheapBytes
	if isCostly && l.since != 0 && l.listing.Postpone() { // neither a start nor an erasure waits
		l.behind = true
		return nil
	}
	if err := l.readShards(ctx, &h, changed); err != nil {
		return err
	}
	l.since, l.behind = h.Period.knownSince(), false
	return nil
}

// forget empties the listing after an erasure, which another origin may have made. Later playbacks are read again.
func (l *lastStore) forget(erased uint32) {
	l.since, l.read = 0, head{Period: period{Erased: erased}}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.erased = erased
	l.listing.Forget()
	for _, times := range l.waiting { // these are in no shard yet
		dropBefore(times, erased)
		l.listing.Raise(maps.Clone(times))
	}
}

// settled returns a period as the setting and the clock want it. An origin without subscribers writes nothing.
func (l *lastStore) settled(p period) period {
	now := uint32(time.Now().Unix())
	switch keeps := l.keeps(); {
	case !keeps && max(p.Since, p.Erased, p.Lost) > now+uint32(maxAhead/time.Second): // it comes from a wrong clock
		return period{Erased: now}
	case !keeps && p.Since != 0:
		return period{Erased: max(now, p.Since+1)}
	case keeps && p.Since == 0 && !l.listing.IsEmpty():
		p.Since = max(now, p.Erased)
	}
	return p
}

func (l *lastStore) readHead(ctx context.Context) (head, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	values, err := l.table.Get(ctx, []string{headKey})
	if err != nil {
		return head{}, err
	}
	return l.headIn(values[0]), nil
}

// readShards gives the listing some shards, and notes that it has them as a head describes them. It notes a loss in the head.
func (l *lastStore) readShards(ctx context.Context, h *head, changed []int) error {
	for some := range slices.Chunk(changed, shardsAtOnce) {
		values, err := l.table.Get(ctx, shardKeys(some))
		if err != nil {
			return err
		}
		var doubted []int
		for i, shard := range some {
			times, isWhole := l.timesIn(values[i])
			isOutdated := dropBefore(times, h.Period.Erased) // the erasure has come from the other origin of a pair
			// Only a transaction tells damage from what another origin has just written.
			if isOutdated || !isWhole || sumOf(values[i]) != h.Sums[shard] {
				doubted = append(doubted, shard)
			}
			l.listing.Raise(times)
			l.shardSize = len(values[i])
		}
		if err := l.repair(ctx, doubted, h); err != nil {
			l.since = 0
			return err
		}
		for _, shard := range some {
			l.read.Sums[shard] = h.Sums[shard]
		}
	}
	return nil
}

// repair rewrites some shards, and notes in a head whether playbacks were lost.
func (l *lastStore) repair(ctx context.Context, some []int, h *head) error {
	if len(some) == 0 {
		return nil
	}
	if err := l.rewrite(ctx, some, shardEdit{}); err != nil {
		return err
	}
	now, err := l.readHead(ctx)
	h.Period.Lost = now.Period.Lost
	return err
}

// dropBefore deletes the playbacks before a Unix second, and reports whether there were any.
func dropBefore(times profile.LastPlaybacks, second uint32) bool {
	before := len(times)
	maps.DeleteFunc(times, func(_ subscriber.ID, at uint32) bool { return at < second })
	return len(times) < before
}

func shardKeys(some []int) (keys []string) {
	for _, shard := range some {
		keys = append(keys, shardKey(shard))
	}
	return keys
}

// headIn takes a damaged head for none, so the period begins anew.
func (l *lastStore) headIn(value []byte) head {
	h, err := decodeHead(value)
	if err != nil {
		l.noteDamage(err)
		h.Period = lossNow() // the other origin of a pair would bring the former beginning back
	}
	return h
}

func (l *lastStore) timesIn(value []byte) (_ profile.LastPlaybacks, isWhole bool) {
	all, isWhole := l.playbacksIn(value)
	return timesOf(all), isWhole
}

func (l *lastStore) playbacksIn(value []byte) (_ []playback, isWhole bool) {
	all, err := decodeShard(value)
	l.noteDamage(err)
	return all, err == nil
}

func (l *lastStore) noteDamage(err error) {
	if err != nil {
		l.faults.Any("decode").Warn(l.log, "the last playbacks of some subscribers are damaged: the filter idle counts only the time from now on", "error", err)
	}
}

// A shardEdit says what to do with shards. Each function may be nil.
type shardEdit struct {
	change func(shard int, stored []playback) []playback // its result may have a subscriber twice, and any order
	tell   func(written)                                 // is called when a shard is durable
}

// A written is a shard that was rewritten, with its checksums and its new size.
type written struct {
	shard, size   int
	before, after uint32
}

// update joins the table's period with another, and edits some shards, in one transaction. It erases from those what is no
// longer kept.
func (l *lastStore) update(ctx context.Context, some []int, other period, e shardEdit) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	results := make([]written, len(some))
	err := l.table.Update(ctx, append(shardKeys(some), headKey), func(values [][]byte) {
		h, keeps := l.headIn(values[len(some)]), l.keeps()
		h.Period = l.settled(h.Period.join(other))
		for i, shard := range some {
			before := sumOf(values[i])
			all, isWhole := l.playbacksIn(values[i])
			if isWhole && h.Sums[shard] != 0 && h.Sums[shard] != before { // a head that was damaged has no sums
				l.noteDamage(errLastSum)
				isWhole = false
			}
			if !isWhole {
				h.Period = h.Period.join(lossNow())
			}
			if e.change != nil {
				all = e.change(shard, all)
			}
			values[i] = encodeShard(slices.DeleteFunc(all, func(p playback) bool { return !keeps || p.at < h.Period.Erased }))
			h.Sums[shard] = sumOf(values[i])
			results[i] = written{shard, len(values[i]), before, h.Sums[shard]}
		}
		values[len(some)] = h.encode()
	})
	if err == nil && e.tell != nil {
		for _, w := range results {
			e.tell(w)
		}
	}
	return err
}

// rewrite is update for any number of shards.
func (l *lastStore) rewrite(ctx context.Context, all []int, e shardEdit) error {
	for some := range slices.Chunk(all, shardsAtOnce) {
		if err := l.update(ctx, some, period{}, e); err != nil {
			return err
		}
	}
	return nil
}

func byShard(ids []subscriber.ID) map[int][]subscriber.ID {
	all := map[int][]subscriber.ID{}
	for _, id := range ids {
		all[shardOf(id)] = append(all[shardOf(id)], id)
	}
	return all
}

// merge stores playbacks, but for those of subscribers who are deleted, which it deletes from times.
func (l *lastStore) merge(ctx context.Context, times profile.LastPlaybacks) error {
	return l.mergeAndTell(ctx, times, nil)
}

func (l *lastStore) mergeAndTell(ctx context.Context, times profile.LastPlaybacks, tell func(written)) error {
	if len(times) == 0 || !l.keeps() {
		return nil
	}
	gone, err := l.subscribers.Gone(ctx, slices.Collect(maps.Keys(times)))
	if err != nil {
		return err
	}
	for _, id := range gone {
		delete(times, id)
	}
	owners := byShard(slices.Collect(maps.Keys(times)))
	add := func(shard int, stored []playback) []playback {
		for _, id := range owners[shard] {
			stored = append(stored, playback{id, times[id]})
		}
		return stored
	}
	return l.rewrite(ctx, slices.Sorted(maps.Keys(owners)), shardEdit{add, tell})
}

// lastRowsOf returns the values of the head and the shards among some rows, by their keys.
func lastRowsOf(rows []records.Row) map[string][]byte {
	values := map[string][]byte{}
	for _, row := range rows {
		if isLastRow(row) {
			values[row.Key] = row.Value
		}
	}
	return values
}

// take merges the rows of another table: of the other origin of a pair, or of a file that moves into a database.
func (l *lastStore) take(ctx context.Context, values map[string][]byte) error {
	if l == nil || !l.keeps() {
		return nil
	}
	others := maps.Clone(values)
	delete(others, headKey)
	times, err := l.timesToMerge(ctx, slices.Collect(maps.Values(others)))
	if err != nil {
		return err
	}
	if err := l.merge(ctx, times); err != nil || values[headKey] == nil {
		return err
	}
	return l.update(ctx, nil, l.headIn(values[headKey]).Period, shardEdit{}) // a file yields its head after the shards
}

// timesToMerge returns the playbacks in the shards of another table, and notes it as a loss if one is damaged.
func (l *lastStore) timesToMerge(ctx context.Context, values [][]byte) (profile.LastPlaybacks, error) {
	times, areWhole := l.timesInAll(values)
	if areWhole {
		return times, nil
	}
	return times, l.update(ctx, nil, lossNow(), shardEdit{})
}

func (l *lastStore) timesInAll(values [][]byte) (_ profile.LastPlaybacks, areWhole bool) {
	all, areWhole := profile.LastPlaybacks{}, true
	for _, value := range values {
		times, isWhole := l.timesIn(value)
		maps.Copy(all, times)
		areWhole = areWhole && isWhole
	}
	return all, areWhole
}

// remove erases the last playbacks of former subscribers. It writes nothing if their shards have no rows.
func (l *lastStore) remove(ctx context.Context, gone []subscriber.ID) error {
	if l == nil || len(gone) == 0 {
		return nil
	}
	h, err := l.readHead(ctx)
	if err != nil {
		return err
	}
	owners := byShard(gone)
	theirs := slices.DeleteFunc(h.filled(), func(shard int) bool { return owners[shard] == nil })
	return l.rewrite(ctx, theirs, shardEdit{change: func(shard int, stored []playback) []playback {
		return slices.DeleteFunc(stored, func(p playback) bool { return slices.Contains(owners[shard], p.id) })
	}})
}

// eachIn passes the shards of a table on, some at a time.
func eachIn(ctx context.Context, table records.Table, use func(values [][]byte) error) error {
	for first := 0; first < shards; first += shardsAtOnce {
		keys := make([]string, shardsAtOnce)
		for i := range keys {
			keys[i] = shardKey(first + i)
		}
		values, err := table.Get(ctx, keys)
		if err != nil {
			return err
		}
		if err := use(values); err != nil {
			return err
		}
	}
	return nil
}

// sweep erases the last playbacks of all former subscribers.
func (l *lastStore) sweep(ctx context.Context) error {
	if l == nil {
		return nil
	}
	return eachIn(ctx, l.table, func(values [][]byte) error {
		times, _ := l.timesInAll(values) // the listing has what a shard had, until a start or a change of it notes the loss
		gone, err := l.subscribers.Gone(ctx, slices.Collect(maps.Keys(times)))
		if err != nil {
			return err
		}
		return l.remove(ctx, gone)
	})
}

// RestoreLastPlaybacks merges those that an earlier copy of the table has of the present subscribers. What the setting has
// erased since does not return.
func (s *Server) RestoreLastPlaybacks(ctx context.Context, from records.Table) error {
	l := s.last
	if l == nil {
		return nil
	}
	return eachIn(ctx, from, func(values [][]byte) error {
		times, err := l.timesToMerge(ctx, values)
		if err != nil {
			return err
		}
		maps.DeleteFunc(times, func(id subscriber.ID, _ uint32) bool { return !l.listing.Has(id) })
		return l.merge(ctx, times)
	})
}
