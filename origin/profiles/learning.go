package profiles

import (
	"cmp"
	"context"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/loop"
	"weir/internal/protocol/neighbours"
	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/viewerapi"
	"weir/internal/storage/records"
)

const (
	// unwantedAfter is how long after the last call of an edge the origin erases the neighbours. Edges call three times a
	// minute, and not at all while the history is off.
	unwantedAfter = 2 * time.Minute
	// firstPatience is how long the first edge waits for the neighbours, which a small service has by then.
	firstPatience = time.Second

	// After learning, the origin rests for restFactor times as long as it has worked.
	restFactor               = 300
	leastRest, mostRest      = time.Minute, 6 * time.Hour
	workAtOnce, pauseForWork = 100 * time.Millisecond, 3 // so it takes a quarter of a core

	// A larger service learns from a sample of its households.
	maxSample      = 500_000
	maxSampleBytes = 600 << 20
	readAtOnce     = 100 // households
)

// A learning has the neighbours of titles, for as long as edges call for them. They are in memory alone, so only the origin
// that edges call does the work, and no file or backup has them.
type learning struct {
	store   *store
	metrics *metrics
	wake    chan struct{}

	mu     sync.Mutex // guards what follows
	wanted time.Time  // when an edge has last called
	table  *neighbours.Table
	first  chan struct{} // is closed when there is a table
}

func newLearning(s *store, m *metrics) *learning {
	return &learning{store: s, metrics: m, wake: make(chan struct{}, 1), first: make(chan struct{})}
}

// after returns the table, or nil if there is none yet, or the edge has that version.
func (l *learning) after(ctx context.Context, version string) *neighbours.Table {
	l.mu.Lock()
	l.wanted = time.Now()
	first := l.first
	l.mu.Unlock()
	loop.Wake(l.wake)
	backoff.SleepOrWake(ctx, firstPatience, first)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.table == nil || l.table.Version == version {
		return nil
	}
	return l.table
}

func (l *learning) isWanted() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return time.Since(l.wanted) < unwantedAfter
}

// publish replaces the table. Nil erases it.
func (l *learning) publish(t *neighbours.Table, households int) {
	l.metrics.learnedFrom.Set(float64(households))
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.table == nil && t != nil:
		close(l.first)
	case l.table != nil && t == nil:
		l.first = make(chan struct{})
	}
	l.table = t
}

// run learns whenever the neighbours are wanted and due, until ctx is done.
func (l *learning) run(ctx context.Context, note func(context.Context, error)) {
	for {
		select {
		case <-l.wake:
		case <-ctx.Done():
			return
		}
		for due := time.Now(); l.isWanted() && ctx.Err() == nil; backoff.Sleep(ctx, 10*time.Second) {
			if time.Now().Before(due) {
				continue
			}
			p := &shift{resumed: time.Now()}
			err := l.learn(ctx, func() error { return p.pause(ctx) })
			note(ctx, err)
			rest := min(max(restFactor*p.worked, leastRest), mostRest)
			if err != nil { // the wait for a database that is away has counted as work
				rest = leastRest
			}
			due = time.Now().Add(rest)
		}
		l.publish(nil, 0)
	}
}

// A shift spreads work over time.
type shift struct {
	resumed time.Time
	worked  time.Duration // before that
}

func (p *shift) pause(ctx context.Context) error {
	if work := time.Since(p.resumed); work >= workAtOnce {
		backoff.Sleep(ctx, pauseForWork*work)
		p.resumed, p.worked = time.Now(), p.worked+work
	}
	return ctx.Err()
}

// learn reads the histories, and publishes their neighbours unless those are no longer wanted.
func (l *learning) learn(ctx context.Context, pause func() error) error {
	owners, err := l.sample(ctx, pause)
	if err != nil {
		return err
	}
	var learner neighbours.Learner
	read := 0
	for some := range slices.Chunk(owners, readAtOnce) {
		if learner.IsFull() || read > maxSampleBytes {
			break
		}
		values, err := l.store.table.Get(ctx, keysOf(some...))
		if err := cmp.Or(err, pause()); err != nil || !l.isWanted() {
			return err
		}
		for rows := range slices.Chunk(values, 2) {
			learner.Add(l.historiesIn(rows)...)
			read += len(rows[0]) + len(rows[1])
		}
	}
	table, err := learner.Table(pause)
	if err == nil {
		l.publish(table, learner.Households())
	}
	return err
}

// historiesIn returns those of a household's rows.
func (l *learning) historiesIn(rows [][]byte) (all [][]viewerapi.MemoryItem) {
	h := l.store.decode(rows...)
	for _, id := range slices.Sorted(maps.Keys(h.Profiles)) {
		all = append(all, h.Profiles[id].History)
	}
	return all
}

// sample returns subscribers who have profiles, in the order of a hash. So any first part of them is a fair sample,
// and all origins take the same one.
func (l *learning) sample(ctx context.Context, pause func() error) ([]subscriber.ID, error) {
	type lot struct {
		hash  uint32
		owner subscriber.ID
	}
	var lots []lot
	draw := func() {
		slices.SortFunc(lots, func(a, b lot) int {
			if a.hash != b.hash {
				return cmp.Compare(a.hash, b.hash)
			}
			return cmp.Compare(a.owner, b.owner)
		})
		lots = slices.Compact(lots)
		lots = lots[:min(len(lots), maxSample)]
	}
	for rows, err := range records.Pages(ctx, l.store.table, true) {
		if err := cmp.Or(err, pause()); err != nil {
			return nil, err
		}
		for _, owner := range ownersOf(slices.DeleteFunc(rows, isLastRow)) {
			if name, _ := owner.Parts(); !strings.HasPrefix(name, subscriber.RehearsalName) {
				lots = append(lots, lot{crc32.ChecksumIEEE([]byte(owner)), owner})
			}
		}
		if len(lots) > 2*maxSample {
			draw()
		}
	}
	draw()
	owners := make([]subscriber.ID, len(lots))
	for i, drawn := range lots {
		owners[i] = drawn.owner
	}
	return owners, nil
}
