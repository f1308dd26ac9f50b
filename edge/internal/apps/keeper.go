package apps

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

const (
	// renewalPatience is how long requests wait for a new version while there is an earlier one. They wait at all since
	// an app may not come back for a day.
	renewalPatience = 5 * time.Second

	// For the same reason a saved edition is served unchecked only in the moments after a start, and if it is recent.
	uncheckedFor = time.Minute
	maxSavedAge  = 24 * time.Hour

	// The keeper of an EPG of more than largeEPG bytes rests restFactor times as long as a renewal took, so that one
	// which changes all the time takes only a small share of one processor.
	largeEPG   = 1 << 20
	restFactor = 10
	maxRest    = 30 * time.Second
)

// A keeper has the EPG in one time zone. It reads one new version at a time, in the background.
type keeper struct {
	zone string
	read func(ctx context.Context, earlier *edition) (*edition, error)
	load func() (*edition, error) // returns the saved one, or nil
	log  *slog.Logger

	loaded sync.Once

	mu      sync.Mutex // guards what follows, and due and err of last
	latest  *edition   // nil: there has been none
	last    *renewal
	failing bool
	trusted time.Time // until then latest, which is from before the start, needs no check. A renewal ends that
}

// A renewal is one reading of the origin's EPG.
type renewal struct {
	started time.Time
	done    chan struct{}
	due     time.Time // of the next; zero while this one runs
	err     error
}

// peek returns the latest edition or nil, and whether it is the saved one and may be served unchecked.
func (k *keeper) peek() (e *edition, isSaved bool) {
	k.loaded.Do(k.restore)
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.latest, time.Now().Before(k.trusted)
}

func (k *keeper) restore() {
	e, err := k.load()
	if err != nil {
		k.log.Warn("the saved EPG is of no use, and is made anew", "error", err)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.latest = e
	if e != nil && time.Since(e.version.Read) < maxSavedAge {
		k.trusted = time.Now().Add(uncheckedFor)
	}
}

// get returns the edition of a version, or the earlier one if that is not ready in time or cannot be read.
func (k *keeper) get(ctx context.Context, version string) (*edition, error) {
	e, r := k.check(ctx, version)
	if r == nil {
		return e, nil
	}
	var late <-chan time.Time
	if e != nil {
		late = time.After(renewalPatience - time.Since(r.started))
	}
	select {
	case <-r.done:
	case <-late:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.latest == nil {
		return nil, r.err
	}
	return k.latest, nil
}

// check starts a renewal if one is due. It returns the latest edition, and the renewal to wait for unless that will do.
func (k *keeper) check(ctx context.Context, version string) (*edition, *renewal) {
	k.mu.Lock()
	defer k.mu.Unlock()
	now := time.Now()
	if k.latest.is(version) {
		return k.latest, nil
	}
	if k.last == nil || !k.last.due.IsZero() && !now.Before(k.last.due) {
		k.last = &renewal{started: now, done: make(chan struct{})}
		go k.renew(context.WithoutCancel(ctx), k.last, k.latest) // the result is for other viewers, too
	}
	return k.latest, k.last
}

func (k *keeper) renew(ctx context.Context, r *renewal, earlier *edition) {
	defer close(r.done)
	ctx, cancel := context.WithTimeout(ctx, 5*fetchTimeout)
	defer cancel()
	e, err := k.read(ctx, earlier)
	failedBefore := k.finish(r, e, err)
	if err != nil && earlier != nil && !failedBefore { // without an earlier one the requests fail, and are logged
		k.log.Warn("no new EPG: apps receive the earlier one", "error", err)
	}
}

func (k *keeper) finish(r *renewal, e *edition, err error) (failedBefore bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	rest := min(restFactor*time.Since(r.started), maxRest)
	switch {
	case err != nil && k.latest == nil:
		rest = checkEvery
	case err != nil:
		rest = max(rest, checkEvery)
	case !e.isLarge():
		rest = 0
	}
	if err == nil {
		k.latest = e
	}
	k.trusted = time.Time{}
	r.due, r.err = time.Now().Add(rest), err
	failedBefore, k.failing = k.failing, err != nil
	return failedBefore
}
