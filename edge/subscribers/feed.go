package subscribers

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/edge/internal/request"
	"weir/internal/base/backoff"
	"weir/internal/base/problem"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
)

const (
	retryAfter = 500 * time.Millisecond // short, since a change at an origin that has just returned has to hold in time
	patience   = 2 * time.Second        // for how long origins may fail without a warning, as they do while they start
	// startPatience replaces it while an origin says that it is reading its subscribers. None can change there meanwhile.
	startPatience = 2 * time.Minute
	// largeBatch is the number of changes after which the memory that they needed goes back to the system at once.
	largeBatch = 100_000
	// Decoding a subscriber leaves as much garbage as their record takes. Left alone, that would raise the peak of a large
	// batch. Collections have to be few, since in weir serve each also scans the origin's subscribers.
	collectEvery = 250_000
)

// Run reads the file, and then follows the origins until ctx is done.
func (c *Copy) Run(ctx context.Context) error {
	c.ReadSaved(ctx)
	var saving sync.WaitGroup
	defer saving.Wait()
	last, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	saving.Go(func() { c.save(last) })

	var faults []error // of the origins that have failed in a row
	var failing time.Time
	var slowest time.Duration // of those failures
	for at := 0; ctx.Err() == nil; {
		origins := c.o.Origins()
		if len(faults) >= len(origins) {
			if failing.IsZero() {
				failing = time.Now()
			}
			c.failed(faults, time.Since(failing))
			faults = nil
			backoff.Sleep(ctx, retryAfter)
			continue
		}
		at %= len(origins)
		began := time.Now()
		// An origin that has no change says nothing. It works if it holds the request for longer than a failure took.
		holds := time.AfterFunc(slowest+patience, c.recovered)
		by, err := c.follow(ctx, origins, at)
		holds.Stop()
		if err != nil {
			faults, at, slowest = append(faults, fmt.Errorf("%s: %w", origins[by].Name, err)), by+1, max(slowest, time.Since(began))
			continue
		}
		at, faults, failing, slowest = by, nil, time.Time{}, 0
		c.recovered()
		c.offer(ctx, slices.Concat(origins[at:], origins[:at]))
	}
	return nil
}

// failed notes that all origins have failed, as they have for some time.
func (c *Copy) failed(faults []error, since time.Duration) {
	all := errors.Join(faults...)
	if errors.Is(all, subscriber.ErrStarting) && since < startPatience {
		return
	}
	c.metrics.failures.Inc()
	if since < patience {
		return
	}
	why := "none is configured for /live/"
	if all != nil {
		why = strings.ReplaceAll(all.Error(), "\n", "; ")
	}
	if !slices.ContainsFunc(faults, func(err error) bool { return !errors.Is(err, subscriber.ErrNoFeed) }) {
		c.noFeed.Store(true)
	}
	defer c.setStarted()
	before := c.trouble.Swap(new("no origin sends changes of subscribers: " + why))
	if before == nil {
		c.o.Log.Warn("no origin sends changes of subscribers: the edge goes on with those that it has", "error", why)
	}
}

func (c *Copy) recovered() {
	before := c.trouble.Swap(nil)
	if before != nil {
		c.o.Log.Info("the edge receives changes of subscribers again")
	}
}

var (
	errSilent = errors.New("it does not respond")
	errSecond = errors.New("another origin's changes are applied")
	errLags   = errors.New("it has other subscribers")
)

// follow applies one batch, and returns from which origin. It asks origins[at], and soon the next one too, since an origin
// that hangs looks like one without changes. The next one may only continue the copy: if it lags, its reset would take
// changes back.
func (c *Copy) follow(ctx context.Context, origins []request.Origin, at int) (by int, err error) {
	cursor := c.cursor
	first, stopFirst := context.WithCancel(ctx)
	defer stopFirst()
	second, stopSecond := context.WithCancel(ctx)
	defer stopSecond()
	var decided atomic.Bool // whose batch is applied, if any
	var asking sync.WaitGroup
	var secondWon bool
	var secondErr error
	next := (at + 1) % len(origins)
	asking.Go(func() {
		for !secondWon && next != at && !errors.Is(secondErr, errLags) && backoff.Sleep(second, retryAfter) {
			secondErr = c.fetch(second, origins[next].Handler, cursor, func(reset bool) error {
				if reset && cursor != "" {
					return errLags
				}
				secondWon = decided.CompareAndSwap(false, true)
				if !secondWon {
					return errSecond
				}
				stopFirst()
				return nil
			})
		}
	})
	err = c.fetch(first, origins[at].Handler, cursor, func(bool) error {
		if !decided.CompareAndSwap(false, true) {
			return errSecond
		}
		stopSecond()
		return nil
	})
	if decided.CompareAndSwap(false, true) {
		stopSecond()
	}
	asking.Wait()
	if secondWon {
		return next, secondErr
	}
	return at, err
}

// fetch applies the batch of an origin that follows a cursor, if it has a change and may allows it.
func (c *Copy) fetch(ctx context.Context, origin web.Handler, cursor string, may func(reset bool) error) error {
	ctx, cancel := context.WithCancelCause(upstream.Polling(ctx))
	defer cancel(nil)
	silence := time.AfterFunc(subscriber.MaxWait+5*time.Second, func() { cancel(errSilent) })
	defer silence.Stop()
	changes := 0
	var frames []byte
	whole := false // the frames do not lead from the file's content to the copy's
	err := subscriber.Fetch(ctx, origin, c.secretInUse(), cursor, func(change *subscriber.Change) error {
		if changes == 0 {
			silence.Stop() // the client ends a body that stalls
			if change.Op == subscriber.Commit && change.Cursor == cursor {
				return nil
			}
			if err := may(change.Op == subscriber.Reset); err != nil {
				return err
			}
		}
		changes++
		whole = whole || change.Op == subscriber.Reset || len(frames) > maxPending
		if !whole && change.Op == subscriber.Commit && c.hasOffers() { // as in writeWhole
			frames = (&subscriber.Change{Op: subscriber.Commit}).Append(frames)
		} else if !whole {
			frames = change.Append(frames)
		}
		if changes%collectEvery == 0 {
			runtime.GC()
		}
		return c.apply(change)
	})
	if changes == 0 {
		return err
	}
	if err == nil {
		c.ready()
	}
	if err == nil && changes > largeBatch {
		debug.FreeOSMemory()
	}
	if c.o.Changed != nil {
		c.o.Changed()
	}
	if c.loaded.Load() {
		c.file.add(frames, whole || err != nil)
	}
	return err
}

// ready notes that the copy is whole.
func (c *Copy) ready() {
	c.loaded.Store(true)
	c.setStarted()
}

// Started is closed when the edge has its first copy, or has failed to get one for long enough to warn of that.
func (c *Copy) Started() <-chan struct{} { return c.started.Done() }

// Missing reports whether there may be subscribers whom the edge refuses because it has no copy.
func (c *Copy) Missing() bool { return !c.loaded.Load() && !c.noFeed.Load() }

// Warnings returns what keeps the copy from being current, or from surviving a restart.
func (c *Copy) Warnings() (all problem.List) {
	add := func(code problem.Code, text *string) {
		if text != nil {
			all = append(all, problem.New(code, "", *text))
		}
	}
	add(problem.SubscribersStale, c.trouble.Load())
	add(problem.SubscribersNotReturned, c.unoffered.Load())
	add(problem.SubscribersCopyUnsaved, c.file.trouble.Load())
	return all
}
