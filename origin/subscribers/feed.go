package subscribers

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/problem"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

const (
	// maxLog bounds the bytes of the changes that are kept for edges that are behind. When it is reached, the older half goes.
	maxLog = 16 << 20
	// gather is how long an edge that has all waits after a change for more, so that a busy billing system costs each
	// edge ten requests a second at most.
	gather = 100 * time.Millisecond
	// catchUpWithin is how long an edge waits for an origin that is still reading its store, or has not got as far as the edge.
	catchUpWithin = 3 * time.Second
	// snapshotLife is how long edges share one rendering of all subscribers.
	snapshotLife = time.Minute
	// warnFor is how long after an edge was refused operators are warned.
	warnFor = time.Minute
)

// A Feed serves edges the subscribers and their changes.
//
// A cursor has the digest of a content, which is the sum of the hashes of its frames, and the highest version in it. So
// origins that have the same records accept each other's cursors, in whichever order they have received the changes.
type Feed struct {
	metrics
	isOff       bool                               // subscribers are off
	whyStale    func() error                       // [Options.Stale]
	secrets     atomic.Pointer[[]*subscriber.Keys] // that edges may have; links are shown by the first
	render      func() (frames []byte, digest uint64)
	take        func(ctx context.Context, offered io.Reader) (frames []byte, _ error)
	loaded      context.Context // is done when the store has been read
	setLoaded   context.CancelFunc
	dismissed   context.Context
	dismiss     context.CancelFunc
	wrongSecret atomic.Int64 // when an edge last had one, in Unix seconds

	rendering sync.Mutex // is held while snapshot is read or made; it comes before mu
	snapshot  *snapshot

	mu      sync.Mutex // guards the rest
	digest  uint64
	newest  int64
	log     []byte     // frames; only appended to, or replaced
	starts  []logStart // one for each of them
	changed chan struct{}
}

// A logStart says where in the log the changes start for a content.
type logStart struct {
	digest uint64
	offset int
}

type snapshot struct {
	frames []byte
	digest uint64
}

func newFeed(o *Options, keys *subscriber.Keys, rp *replica, offers *Offers) *Feed {
	f := &Feed{isOff: o.Secret == "", whyStale: o.Stale, render: rp.snapshot, take: offers.takeOffers, changed: make(chan struct{}),
		metrics: newMetrics(o.Registerer, rp.size, rp.keptSize)}
	f.secrets.Store(&[]*subscriber.Keys{keys})
	f.loaded, f.setLoaded = context.WithCancel(context.Background())
	f.dismissed, f.dismiss = context.WithCancel(context.Background())
	return f
}

func (f *Feed) isLoaded() bool { return f.loaded.Err() != nil }

// Dismiss ends the requests that wait, and lets no more wait.
func (f *Feed) Dismiss() { f.dismiss() }

// publish notes that a subscriber or a package was replaced. before is nil if there was none, and after may be a removal.
// Edges learn of it at the next wake.
func (f *Feed) publish(before, after *subscriber.Change, version int64) {
	minus, plus := shareOf(before), shareOf(after)
	f.mu.Lock()
	defer f.mu.Unlock()
	if plus != minus && f.isLoaded() {
		f.starts, f.log = append(f.starts, logStart{f.digest, len(f.log)}), after.Append(f.log)
	}
	f.digest, f.newest = f.digest+plus-minus, max(f.newest, version)
	if len(f.log) > maxLog {
		f.starts = slices.Clone(f.starts[len(f.starts)/2:])
		cut := f.starts[0].offset
		f.log = slices.Clone(f.log[cut:])
		for i := range f.starts {
			f.starts[i].offset -= cut
		}
	}
}

// shareOf returns what a change adds to a digest. Its stamp is no part of that, so origins of all releases agree.
func shareOf(c *subscriber.Change) uint64 {
	if c == nil || c.Op == subscriber.RemoveSubscriber || c.Op == subscriber.RemovePackage {
		return 0
	}
	content := *c
	content.Stamp = subscriber.Stamp{}
	sum := sha256.Sum256(content.Append(make([]byte, 0, 96)))
	return binary.BigEndian.Uint64(sum[:])
}

func (f *Feed) wake() {
	f.mu.Lock()
	defer f.mu.Unlock()
	close(f.changed)
	f.changed = make(chan struct{})
}

func (f *Feed) currentDigest() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.digest
}

// A delta leads from a content to the current one.
type delta struct {
	known   bool // else there are no frames
	frames  []byte
	digest  uint64
	newest  int64
	changed <-chan struct{}
}

func (f *Feed) since(digest uint64) delta {
	f.mu.Lock()
	defer f.mu.Unlock()
	d := delta{known: digest == f.digest, digest: f.digest, newest: f.newest, changed: f.changed}
	for i := len(f.starts) - 1; i >= 0 && !d.known; i-- {
		if f.starts[i].digest == digest {
			d.known, d.frames = true, slices.Clip(f.log[f.starts[i].offset:])
		}
	}
	return d
}

// all returns a snapshot, and the changes since it was rendered.
func (f *Feed) all() ([]byte, delta) {
	f.rendering.Lock()
	defer f.rendering.Unlock()
	for {
		if s := f.snapshot; s != nil {
			if d := f.since(s.digest); d.known {
				return s.frames, d
			}
		}
		f.snapshot = new(snapshot)
		f.snapshot.frames, f.snapshot.digest = f.render()
		time.AfterFunc(snapshotLife, func() {
			f.rendering.Lock()
			defer f.rendering.Unlock()
			f.snapshot = nil
		})
	}
}

// Before returns a handler that serves the feed, and forwards all other requests to next. So it does with the requests
// that an edge or a CDN forwards for its viewers, which have CDN-Loop.
func (f *Feed) Before(next web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		offers := req.Method == http.MethodPost && req.Body != nil
		if req.Path != subscriber.FeedPath || f.isOff || req.Method != http.MethodGet && !offers || req.Header.Has("CDN-Loop") || !req.Header.Has(subscriber.CredentialField) {
			return next.Serve(ctx, req)
		}
		if !f.admits(req.Header.Get(subscriber.CredentialField)) {
			f.requests.WithLabelValues(resultWrongSecret).Inc()
			f.wrongSecret.Store(time.Now().Unix())
			return web.NewResponse(http.StatusConflict, nil, "Cache-Control", "no-store"), nil
		}
		if offers {
			return f.serveOffer(ctx, req), nil
		}
		all, d, err := f.serve(ctx, req.Header.Get(subscriber.CursorField))
		switch {
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case !f.admits(req.Header.Get(subscriber.CredentialField)): // its secret has ended while it waited
			return web.NewResponse(http.StatusConflict, nil, "Cache-Control", "no-store"), nil
		case err != nil:
			f.requests.WithLabelValues(resultUnavailable).Inc()
			return refusal(err), nil
		case all == nil:
			f.requests.WithLabelValues(resultChanges).Inc()
		default:
			f.requests.WithLabelValues(resultAll).Inc()
		}
		commit := subscriber.Change{Op: subscriber.Commit, Cursor: fmt.Sprintf("%x-%x", d.digest, d.newest)}
		return web.NewResponse(http.StatusOK, web.Joined(all, d.frames, commit.Append(nil)), "Content-Type", subscriber.FeedType, "Cache-Control", "no-store"), nil
	})
}

func refusal(why error) *web.Response {
	return web.NewResponse(http.StatusServiceUnavailable, web.String(why.Error()), "Content-Type", subscriber.RefusalType, "Cache-Control", "no-store")
}

// serveOffer responds to [subscriber.Offer].
func (f *Feed) serveOffer(ctx context.Context, req *web.Request) *web.Response {
	frames, err := f.take(ctx, io.LimitReader(req.Body, subscriber.MaxOffer))
	if err != nil {
		return refusal(err)
	}
	frames = (&subscriber.Change{Op: subscriber.Commit}).Append(frames)
	return web.NewResponse(http.StatusOK, web.Bytes(frames), "Content-Type", subscriber.FeedType, "Cache-Control", "no-store")
}

func (f *Feed) admits(credential string) bool {
	return slices.ContainsFunc(*f.secrets.Load(), func(k *subscriber.Keys) bool {
		return subtle.ConstantTimeCompare([]byte(credential), []byte(k.Credential())) == 1
	})
}

// serve returns what an edge lacks: a snapshot or nil, and the changes after that.
func (f *Feed) serve(ctx context.Context, cursor string) (all []byte, d delta, err error) {
	var digest uint64
	var newest int64
	_, _ = fmt.Sscanf(cursor, "%x-%x", &digest, &newest) // what is malformed is unknown
	deadline := time.Now().Add(catchUpWithin)
	if !f.isLoaded() && !f.await(ctx, f.loaded.Done(), deadline) {
		return nil, d, subscriber.ErrStarting
	}
	// A new origin is about to receive its peer's subscribers. An edge would refuse them all if it had the blank list.
	d = f.since(digest)
	if !d.known && d.newest == 0 && f.stale() != nil {
		f.await(ctx, d.changed, deadline)
	}
	// The edge may come from another origin, which has had a change a moment earlier.
	for d = f.since(digest); !d.known && d.newest < newest && f.await(ctx, d.changed, deadline); {
		d = f.since(digest)
	}
	for deadline = time.Now().Add(subscriber.MaxWait); d.known && len(d.frames) == 0 && f.mayWait(ctx, deadline); d = f.since(digest) {
		if f.await(ctx, d.changed, time.Now().Add(time.Second)) {
			backoff.Sleep(ctx, gather)
		} else if err := f.stale(); web.ReasonOf(err) == "database" {
			return nil, d, fmt.Errorf("another origin may have changes that it misses: %w", err)
		}
	}
	if d.known {
		return nil, d, nil
	}
	switch stale := f.stale(); {
	case errors.Is(stale, records.ErrNotAdopted) && newest > 0, stale != nil && d.newest < newest:
		return nil, d, fmt.Errorf("its subscribers may be outdated, so the edge keeps its own: %w", stale)
	case d.newest == 0 && newest > 0:
		return nil, d, errors.New("its store has never had a subscriber, so the edge keeps its own: restore the origin's store.dir, or add a subscriber, and weir store kept then lists the edge's")
	}
	all, d = f.all()
	return all, d, nil
}

func (f *Feed) stale() error {
	if f.whyStale == nil {
		return nil
	}
	return f.whyStale()
}

func (f *Feed) mayWait(ctx context.Context, deadline time.Time) bool {
	return ctx.Err() == nil && f.dismissed.Err() == nil && time.Now().Before(deadline)
}

// await reports whether event has come before the deadline.
func (f *Feed) await(ctx context.Context, event <-chan struct{}, deadline time.Time) bool {
	select {
	case <-event:
		return true
	case <-time.After(time.Until(deadline)):
	case <-f.dismissed.Done():
	case <-ctx.Done():
	}
	return false
}

func (f *Feed) warnings() problem.List {
	if time.Since(time.Unix(f.wrongSecret.Load(), 0)) > warnFor {
		return nil
	}
	return problem.List{problem.New(problem.SubscribersSecretDiffers, "",
		"an edge has another subscribers.secret_file than this origin, and receives no changes of subscribers: give both the same secret")}
}

func (f *Feed) link(e *entry) string {
	inUse := (*f.secrets.Load())[0]
	return subscriber.LinkPrefix + inUse.Code(e.hash).Text()
}

// SetSecrets has links shown by the first secret, and the feed served to edges that have any of them. All must check the
// same passwords as [Options.Secret].
func (f *Feed) SetSecrets(secrets []string) {
	all := make([]*subscriber.Keys, len(secrets))
	for i, secret := range secrets {
		all[i] = subscriber.NewKeys(secret)
	}
	f.secrets.Store(&all)
}
