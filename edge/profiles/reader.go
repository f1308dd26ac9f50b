package profiles

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"weir/edge/internal/request"
	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
)

const (
	// An edge reads readBurst times at once, and then once in readEvery. The app waits 2 s for a profile.
	readBurst = 3
	readEvery = time.Second

	maxReads        = 250    // subscribers in a batch; a full one does not wait
	maxWaitingReads = 20_000 // subscribers
	// readPatience lets a batch try each origin.
	readPatience = readEvery + maxOrigins*viewerTimeout
)

// A reader reads households from the origins, one batch at a time. It is safe for concurrent use.
type reader struct {
	origins  *origins
	meetings *meetings
	recent   *recent
	trouble  *trouble
	wake     chan struct{}
	faults   faultlog.Log

	mu      sync.Mutex
	waiting []*read                 // the oldest first
	byOwner map[subscriber.ID]*read // those that were never sent, so that all who join one get a result from after their request
	pace    pace

	// An app that opens requests the list and a memory. Among a crowd, the last batch serves whichever comes later.
	served   map[subscriber.ID]*read
	servedAt time.Time

	// Only run uses these.
	batches int
	failing bool // no origin has served the last batch
}

// A read is that of one household, for all who wait for it.
type read struct {
	owner subscriber.ID

	done   chan struct{} // closed when the rest is set
	stored profile.Stored
	err    error
}

func newReader(origins *origins, meetings *meetings, recent *recent, trouble *trouble) *reader {
	return &reader{origins: origins, meetings: meetings, recent: recent, trouble: trouble, wake: make(chan struct{}, 1),
		byOwner: map[subscriber.ID]*read{}, pace: pace{burst: readBurst}}
}

// household returns a subscriber's profiles. Its errors are for the viewer.
func (r *reader) household(ctx context.Context, owner subscriber.ID) (profile.Household, error) {
	return r.await(ctx, r.order(owner))
}

// order adds a read to the next batch, unless a crowd's has just had it. It returns nil if too many wait.
func (r *reader) order(owner subscriber.ID) *read {
	r.mu.Lock()
	defer r.mu.Unlock()
	if one := r.served[owner]; one != nil && time.Since(r.servedAt) < readEvery {
		return one
	}
	r.pace.noteRequest()
	one := r.byOwner[owner]
	if one == nil {
		if len(r.waiting) >= maxWaitingReads {
			return nil
		}
		one = &read{owner: owner, done: make(chan struct{})}
		r.byOwner[owner] = one
		r.waiting = append(r.waiting, one)
		if len(r.waiting) == 1 || len(r.waiting) == maxReads {
			loop.Wake(r.wake)
		}
	}
	return one
}

// await returns the result of what order has returned.
func (r *reader) await(ctx context.Context, one *read) (profile.Household, error) {
	if one == nil {
		return profile.Household{}, r.trouble.note(errBacklog)
	}
	select {
	case <-one.done:
	case <-time.After(readPatience):
		return profile.Household{}, r.trouble.note(errBacklog)
	case <-ctx.Done():
		return profile.Household{}, ErrUnavailable
	}
	if err := r.trouble.note(one.err); err != nil {
		return profile.Household{}, err
	}
	h, damage := one.stored.Decode()
	if damage != nil {
		r.faults.Any("decode").Warn(r.origins.log, "the profiles of a subscriber are damaged, and start anew", "error", damage)
	}
	lately := r.recent.of(one.owner)
	r.recent.addLimits(one.owner, h)
	h.Merge(lately)
	return h, nil
}

// run reads batches until ctx is done.
func (r *reader) run(ctx context.Context) {
	for ctx.Err() == nil {
		switch waiting, wait := r.next(); {
		case waiting == 0:
			r.meetings.awaitWave(ctx, r.wake)
		case wait > 0 && (waiting < maxReads || r.failing):
			backoff.SleepOrWake(ctx, wait, r.wake)
		default:
			r.readBatch(ctx)
		}
	}
	r.fail(ctx.Err())
}

// hasCrowd reports whether many viewers are arriving. Their writes follow their reads, so a small batch of writes is then no
// sign of a quiet edge.
func (r *reader) hasCrowd() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.waiting) >= crowd || len(r.served) > 0 && time.Since(r.servedAt) < readEvery
}

// next returns how many reads wait, and the time until they are due.
func (r *reader) next() (waiting int, wait time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.waiting), min(r.pace.wait(readEvery, 1), r.pace.untilLull())
}

func (r *reader) readBatch(ctx context.Context) {
	r.batches++
	batch, size, isBusy := r.take()
	try := func(to request.Origin) (profile.Reply, error) { return r.readAt(ctx, to, batch, maxBatch-size) }
	reply, err := r.origins.spread(ctx, isBusy, r.batches, try)
	r.failing = err != nil
	r.settle(batch, reply.Stored)
	if err != nil {
		r.fail(err) // those that have come meanwhile have waited for it too
	}
}

// take returns the oldest reads, the bytes that they take in a call, and whether that has used the last token. They leave
// half of the call to a meeting.
func (r *reader) take() (batch []*read, size int, isBusy bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(batch) < min(len(r.waiting), maxReads) && size < maxBatch/2 {
		one := r.waiting[len(batch)]
		batch = append(batch, one)
		size += len(`"",`) + sizeInJSON(one.owner)
		if r.byOwner[one.owner] == one {
			delete(r.byOwner, one.owner)
		}
	}
	r.waiting = slices.Delete(r.waiting, 0, len(batch))
	r.pace.noteCall(readEvery)
	return batch, size, r.pace.wait(readEvery, 1) > 0
}

// settle gives the first reads of a batch their households. The others go into the next one.
func (r *reader) settle(batch []*read, stored []profile.Stored) {
	n := min(len(stored), len(batch))
	r.mu.Lock()
	defer r.mu.Unlock()
	r.served, r.servedAt = map[subscriber.ID]*read{}, time.Now()
	for i, one := range batch[:n] {
		one.stored = stored[i]
		close(one.done)
		if n >= crowd {
			r.served[one.owner] = one
		}
	}
	r.waiting = slices.Insert(r.waiting, 0, batch[n:]...)
	r.pace.noteResult()
}

// fail ends all reads that wait.
func (r *reader) fail(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, one := range r.waiting {
		one.err = err
		close(one.done)
	}
	r.waiting = nil
	clear(r.byOwner)
}

// readAt reads a batch at one origin. The call takes that origin's login codes along, unless a failing store would hold them up.
func (r *reader) readAt(ctx context.Context, to request.Origin, batch []*read, room int) (profile.Reply, error) {
	c := &profile.Call{Op: profile.Read}
	for _, one := range batch {
		c.Owners = append(c.Owners, one.owner)
	}
	var along *trip
	if !r.failing {
		along = r.meetings.board(to.Name, room)
	}
	if along != nil {
		c.Meeting = &along.Meeting
	}
	reply, err := r.origins.send(ctx, to, viewerTimeout, c)
	if along != nil {
		along.lane.alight(along, reply.Met)
	}
	if err == nil && len(reply.Stored) == 0 {
		return reply, errors.New("its reply has no profiles")
	}
	return reply, err
}
