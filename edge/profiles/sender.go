package profiles

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/profile"
	"weir/internal/storage/disk"
)

const (
	// After a batch of changes the edge pauses for storeEach for each subscriber in it, unless the next one fills up.
	storeEach, longestStorePause = 500 * time.Millisecond, 5 * time.Second

	gather       = 250 * time.Millisecond // for a batch to grow, after a full one or at the start of a wave
	retryAfter   = time.Second
	batchTimeout = 10 * time.Second
	lastTimeout  = time.Second // for the batches of an edge that stops
	saveEvery    = 5 * time.Second
	warnAfter    = time.Minute
)

// A sender takes a queue to the origins, one batch at a time. While they fail, it keeps the queue in a file.
type sender struct {
	queue    *queue
	recent   *recent
	origins  *origins
	meetings *meetings
	reader   *reader
	log      *slog.Logger
	outage   atomic.Pointer[outage] // nil: the last batch was stored

	batches int // only run uses it

	// Only keepFile uses these.
	file    disk.StateFile[[]profile.Change]
	hasFile bool
	saved   int // the version of the queue that the file has
	faults  faultlog.Log
}

type outage struct {
	since time.Time
	err   error
}

func (s *sender) run(ctx context.Context) {
	longer, stop := context.WithCancel(context.WithoutCancel(ctx))
	var saving sync.WaitGroup
	defer saving.Wait()
	defer stop()
	if s.file.Name != "" {
		saving.Go(func() { s.keepFile(longer) })
	}
	for ctx.Err() == nil {
		switch size := s.queue.bytes(); {
		case size == 0:
			s.meetings.awaitWave(ctx, s.queue.wake)
		default:
			s.pause(ctx, s.sendBatch(ctx), size >= maxBatch)
		}
	}
	last, cancel := context.WithTimeout(longer, lastTimeout)
	defer cancel()
	for works := true; works && s.queue.bytes() > 0; {
		works = s.sendBatch(last) > 0
	}
}

// pause waits after a batch that has stored the changes of so many subscribers.
func (s *sender) pause(ctx context.Context, stored int, wasFull bool) {
	began := time.Now()
	switch {
	case stored == 0:
		backoff.Sleep(ctx, retryAfter)
	case wasFull:
		s.gatherUntil(ctx, began.Add(gather))
	default:
		s.gatherUntil(ctx, began.Add(pauseAfter(stored, storeEach, longestStorePause)))
		if s.reader.hasCrowd() {
			s.gatherUntil(ctx, began.Add(longestStorePause))
		}
	}
}

// gatherUntil waits until a time, or until the next batch is full.
func (s *sender) gatherUntil(ctx context.Context, end time.Time) {
	for ctx.Err() == nil && time.Now().Before(end) && s.queue.bytes() < maxBatch {
		backoff.SleepOrWake(ctx, time.Until(end), s.queue.full)
	}
}

// sendBatch has an origin store the oldest changes. It returns of how many subscribers, which is 0 after a failure.
func (s *sender) sendBatch(ctx context.Context) (stored int) {
	batch, _ := s.queue.first(maxBatch)
	s.batches++
	_, err := s.origins.spread(ctx, len(batch) >= crowd, s.batches, s.origins.sending(ctx, batchTimeout, &profile.Call{Op: profile.Store, Changes: batch}))
	if err == nil {
		for _, c := range batch {
			s.recent.add(c.Owner, c.Household) // first, so that a read finds it here or in the queue
		}
		s.queue.stored(batch)
		s.outage.Store(nil)
		return len(batch)
	}
	next := &outage{time.Now(), err}
	if before := s.outage.Load(); before != nil {
		next.since = before.since
	}
	s.outage.Store(next)
	return 0
}

func (s *sender) warnings() problem.List {
	if o := s.outage.Load(); o != nil && time.Since(o.since) >= warnAfter {
		return problem.List{problem.New(problem.ProfilesUnsent, "",
			"no origin stores viewers' profiles, so their changes do not reach other devices: "+o.err.Error())}
	}
	return nil
}

// keepFile reads the file, and then keeps it current until ctx is done.
func (s *sender) keepFile(ctx context.Context) {
	if err := s.load(); err != nil {
		s.log.Warn("the saved changes to profiles cannot be read: devices send them again", "file", s.file.Name, "error", err)
	}
	for range loop.OnBeat(ctx, saveEvery) {
		s.save(s.outage.Load() != nil)
	}
	s.save(true)
}

func (s *sender) load() (err error) {
	var all []profile.Change
	s.hasFile, err = s.file.Load(&all)
	if err != nil {
		return err
	}
	for _, c := range all {
		err = cmp.Or(err, s.queue.add(c.Owner, queued{household: c.Household}.decode()))
	}
	return err
}

// save writes the queue if it is at risk, and removes the file once the origins have caught up.
func (s *sender) save(atRisk bool) {
	var err error
	switch size := s.queue.bytes(); {
	case atRisk && size > 0:
		err = s.write()
	case s.hasFile && size < maxBatch:
		err = s.file.Remove()
		s.hasFile, s.saved = err != nil, 0
	}
	if err != nil {
		s.faults.Any("save").Warn(s.log, "the changes to profiles cannot be saved: after a restart, devices send them again", "file", s.file.Name, "error", err)
	}
}

func (s *sender) write() error {
	all, version := s.queue.first(maxQueue)
	if version == s.saved {
		return nil
	}
	if err := s.file.Save(all); err != nil {
		return err
	}
	s.hasFile, s.saved = true, version
	return nil
}
