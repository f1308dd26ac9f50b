package origins

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/internal/request"
	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/protocol/directory"
	"weir/internal/protocol/rights"
	"weir/internal/transport/upstream"
)

const (
	// firstReadTime is how long after its start an edge lets requests wait for the directories. The first origin that
	// responds may have lost the database, and name an origin that a channel has left.
	firstReadTime = time.Second
	// reportKept is how long the directory of an origin counts after that has stopped responding.
	reportKept = 2 * time.Minute
	// An origin whose directory cannot be read is asked again after a time that grows up to retryKnown if it has had one
	// or is one of weir, and else up to retryUnknown. One that has none is asked after retryUnknown if it may be one
	// of weir, and else after retryNone.
	retryKnown, retryUnknown, retryNone = 2 * time.Second, time.Minute, time.Hour
	// retryWithheld is the pause after an origin of weir has refused its directory.
	retryWithheld = 10 * time.Second
)

// directories reads the directory of each origin, and makes one view of them.
type directories struct {
	list   func() []request.Origin
	log    *slog.Logger
	moves  prometheus.Counter
	faults faultlog.Log

	view    atomic.Pointer[view]            // never nil
	first   atomic.Pointer[context.Context] // ends when each origin has been asked once; nil: run was not called
	inFleet atomic.Bool                     // a response has named a generation

	encryption *Encrypted
	rights     *rightsCopy
	codeKey    *codeKeyCopy
	isWeir     atomic.Bool   // an origin may encrypt
	wanted     atomic.Bool   // the rights are needed, even from what may be another server
	wake       chan struct{} // for run, when that turns out
	asked      chan struct{} // is closed when first ends
	closeAsked func()

	mu       sync.Mutex         // guards the rest
	reports  map[string]*report // by origin
	mismatch mismatch
}

// A report is what one origin has said.
type report struct {
	*directory.Directory               // nil: none is known
	none                 bool          // it is no origin of weir
	withheld             bool          // it is one, but does not take this node for an edge; none is true too
	failing              time.Time     // since when it cannot be read; zero: it can
	rights               *rights.Rules // the last that it has stated; nil: none
	asked                bool
	stop                 context.CancelFunc
}

// current reports whether the origin has a directory, and responds.
func (r *report) current() bool { return r.Directory != nil && r.failing.IsZero() }

// run keeps one request for the next version waiting at each origin, until ctx is done. A single origin is asked only
// once it turns out to be one of weir.
func (d *directories) run(ctx context.Context) {
	var readers sync.WaitGroup
	defer readers.Wait()
	first, allAsked := context.WithTimeout(ctx, firstReadTime)
	defer allAsked()
	d.first.Store(&first)
	context.AfterFunc(first, d.closeAsked)
	for {
		all := d.list()
		if len(all) < 2 && !d.inFleet.Load() && !d.isWeir.Load() && !d.wanted.Load() {
			all = nil
			allAsked()
		}
		d.mu.Lock()
		changed := false
		for _, one := range all {
			if d.reports[one.Name] == nil {
				reading, stop := context.WithCancel(ctx)
				r := &report{stop: stop}
				d.reports[one.Name] = r
				readers.Go(func() { d.read(reading, one.Name, r, allAsked) })
			}
		}
		for name, r := range d.reports {
			if indexOf(all, name) < 0 {
				r.stop()
				delete(d.reports, name)
				changed = true
			} else if r.Directory != nil && !r.current() && time.Since(r.failing) > reportKept {
				r.Directory, changed = nil, true
			}
		}
		if changed {
			d.update()
		}
		warning := d.mismatch.news(time.Now())
		d.mu.Unlock()
		if changed {
			d.rights.follow(d.hearRights)
		}
		if warning != nil {
			d.log.Warn("origins serve different channels", "error", warning)
		}
		select {
		case <-time.After(loop.ToBeat(time.Second)):
		case <-d.wake:
		case <-ctx.Done():
			return
		}
	}
}

func indexOf(all []request.Origin, name string) int {
	return slices.IndexFunc(all, func(one request.Origin) bool { return one.Name == name })
}

// read follows the directory of one origin. A reload may replace the handler under that name.
func (d *directories) read(ctx context.Context, name string, r *report, allAsked func()) {
	var reader directory.Reader
	var retry time.Duration
	for pause, hadOne := time.Duration(0), false; backoff.Sleep(ctx, pause); {
		all, began := d.list(), time.Now()
		i := indexOf(all, name)
		pause = time.Second
		if i < 0 {
			continue
		}
		waiting, cancel := context.WithTimeout(upstream.Polling(ctx), directory.MaxWait+5*time.Second)
		etag := reader.ETag()
		got, err := reader.Next(waiting, all[i].Handler)
		cancel()
		if ctx.Err() != nil {
			return
		}
		hadNone := r.none // only this goroutine changes it
		asked := d.record(r, got, err)
		if err == nil { // before the rights, for which the first viewers wait; a reload may have brought the secret for it
			d.codeKey.follow(d.statedCodeKey)
		}
		if got != nil || err != nil {
			d.rights.follow(d.hearRights)
		}
		if got != nil || r.none && !hadNone {
			d.encryption.follow(d.encrypted)
		}
		if asked {
			allAsked()
		}
		switch {
		case errors.Is(err, directory.ErrWithheld): // a reload may bring the secret
			pause = retryWithheld
		case errors.Is(err, directory.ErrNone): // an origin of weir may have refused a pull key
			for backoff.Sleep(ctx, retryUnknown) && !d.inFleet.Load() && !d.isWeir.Load() && time.Since(began) < retryNone {
			}
		case err != nil:
			if errors.Is(err, directory.ErrUnreadable) { // requests for viewers report an origin that cannot be reached
				d.faults.Of("directory", name).Warn(d.log, "origin sends a directory that cannot be read", "origin", name, "error", err)
			}
			limit := retryUnknown
			if hadOne || d.inFleet.Load() || d.isWeir.Load() {
				limit = retryKnown
			}
			retry = backoff.Next(retry, 250*time.Millisecond, limit)
			pause = backoff.Jitter(retry)
			for limit == retryUnknown && pause > retryKnown && !d.isWeir.Load() && backoff.Sleep(ctx, retryKnown) {
				pause -= retryKnown
			}
			if limit == retryUnknown && d.isWeir.Load() { // viewers wait for the rights now
				pause = 0
			}
		case reader.ETag() != etag:
			pause, retry, hadOne = 50*time.Millisecond-time.Since(began), 0, true
		default: // an origin that stops, or a proxy, responds without waiting
			pause -= time.Since(began)
		}
	}
}

// record notes the result of a read, and reports whether all origins have been asked.
func (d *directories) record(r *report, got *directory.Directory, err error) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	was := *r
	r.asked = true
	r.withheld = errors.Is(err, directory.ErrWithheld)
	switch {
	case errors.Is(err, directory.ErrNone):
		r.Directory, r.none, r.failing = nil, true, time.Time{}
	case got != nil:
		r.Directory, r.none, r.failing = got, false, time.Time{}
		r.rights = cmp.Or(got.Rights, r.rights)
	case err != nil && r.failing.IsZero():
		r.failing = time.Now()
	}
	if r.Directory != was.Directory || r.none != was.none || r.failing != was.failing {
		d.update()
	}
	for _, other := range d.reports {
		if !other.asked {
			return false
		}
	}
	return true
}

// update replaces the view. The caller holds mu.
func (d *directories) update() {
	now, old := time.Now(), d.view.Load()
	next, moved := merge(d.reports, old, now, (*d.first.Load()).Err() == nil)
	d.view.Store(next)
	for _, name := range next.assignments.Differences(old.assignments) {
		if p, had := old.assignments.Lookup(name); had && next.assignments.Get(name).current != p.current {
			p.end()
		}
	}
	d.moves.Add(float64(moved))
	d.mismatch.compare(d.list(), d.reports, now)
}

// await returns the view, once the origins have been asked for the first time.
func (d *directories) await(ctx context.Context) *view {
	if first := d.first.Load(); first != nil {
		select {
		case <-(*first).Done():
		case <-ctx.Done():
		}
	}
	return d.view.Load()
}
