package film

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/internal/blob"
	"weir/internal/web"
	"weir/origin/internal/response"
)

const (
	pieceBytes  = 512 << 10 // of an object, in one answer
	peerReads   = 8         // at once: live channels use the same link
	peerTimeout = 30 * time.Second

	positionField = "Weir-Position"
)

// Shared is a Library as a collection that both origins of a pair have (origin.Shared).
//
// An origin lists the other's films as soon as it has heard of them, and reads them from there until it has copied them.
// [Shared.Lacks] keeps it from being in sync meanwhile.
type Shared struct {
	l        *Library
	position string // up to where Pull has read the other origin's index
}

// Shared returns the Library as a collection of a pair. It needs [Options.Store].
func (l *Library) Shared() *Shared { return &Shared{l: l} }

// ListsPeer reports whether the Library has heard of the other origin's films, and lists them.
func (l *Library) ListsPeer() bool {
	_, reachable := l.peer.records()
	return reachable
}

// Name returns the name of the collection.
func (*Shared) Name() string { return "films" }

// Digest returns what changes whenever there is something new for the other origin to pull.
func (s *Shared) Digest() string { return s.l.position(s.l.main.index.state().changes) }

func (l *Library) position(changes uint64) string {
	return l.run + "-" + strconv.FormatUint(changes, 10)
}

// Pull reads the other origin's new records. [Library.Run] copies the films.
func (s *Shared) Pull(ctx context.Context, other web.Handler) error {
	p, position, err := ask(ctx, other, "/records", url.Values{"after": {s.position}}, maxRecordsBytes)
	if err != nil {
		return err
	}
	records, err := decodeRecords(p)
	if err != nil {
		return fmt.Errorf("the other origin's list of films: %w", err)
	}
	if run, _, _ := strings.Cut(position, "-"); !strings.HasPrefix(s.position, run+"-") {
		s.l.peer.drop(func(*record) bool { return true }) // it has restarted, and has sent all that it still has
	}
	s.l.peer.offer(other, slices.DeleteFunc(records, func(r *record) bool { return !r.beats(s.l.main.index.get(r.Name)) }))
	s.position = position
	s.l.publish()
	signal(s.l.copy)
	return nil
}

// Lacks reports whether the other origin has films or removals that this one has not stored yet. The error says why
// waiting for them does not help.
func (s *Shared) Lacks() (bool, error) {
	offered, _ := s.l.peer.records()
	for _, r := range offered {
		if !s.l.lacks(r) {
			continue
		}
		if err := s.l.main.index.state().err; err != nil && !s.l.opts.Exclusive { // live channels do not wait for a bucket
			return true, fmt.Errorf("the list of films in the bucket (store.s3) cannot be read: %w", err)
		}
		return true, s.l.progress.failure()
	}
	return false, nil
}

// Serve answers a request of the other origin.
func (s *Shared) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	query, _ := url.ParseQuery(req.Query) // what is malformed is missing
	switch {
	case req.Method != http.MethodGet:
	case req.Path == "/records":
		if s.l.opts.Exclusive && !s.l.main.index.state().loaded { // an empty list would put the other origin in sync
			if err := s.l.Refresh(ctx); err != nil {
				return nil, response.Errorf(http.StatusServiceUnavailable, "storage", "the other origin's list of films: %w", err)
			}
		}
		var after uint64
		if count, ok := strings.CutPrefix(query.Get("after"), s.l.run+"-"); ok {
			after, _ = strconv.ParseUint(count, 10, 64) // else all are sent
		}
		records, changes := s.l.main.index.since(after)
		p, err := encodeRecords(slices.Collect(maps.Values(records)))
		if err != nil {
			return nil, err
		}
		return web.NewResponse(http.StatusOK, web.Bytes(p), positionField, s.l.position(changes)), nil
	case req.Path == "/piece":
		key := query.Get("key")
		off, offErr := strconv.ParseUint(query.Get("off"), 10, 62)
		n, err := strconv.ParseUint(query.Get("n"), 10, 62)
		if err == nil && offErr == nil && n <= pieceBytes && blob.CheckKey(key) == nil && (strings.HasPrefix(key, filesPrefix) || strings.HasPrefix(key, manifestPrefix)) {
			return s.servePiece(ctx, key, int64(off), int64(n))
		}
	}
	return nil, response.Errorf(http.StatusBadRequest, "no_such_path", "the films of a pair have no such path")
}

// servePiece answers with stored bytes as they are: the other origin verifies them.
func (s *Shared) servePiece(ctx context.Context, key string, off, n int64) (*web.Response, error) {
	var p []byte
	err := s.l.read(ctx, s.l.localSources(), key, off, n, func(r io.Reader) (err error) {
		p, err = io.ReadAll(r)
		return err
	})
	switch {
	case errors.Is(err, blob.ErrNotFound):
		return web.NewResponse(http.StatusGone, nil), nil
	case err != nil:
		return nil, response.Errorf(http.StatusServiceUnavailable, "storage", "the other origin's store: %w", err)
	}
	return web.NewResponse(http.StatusOK, web.Bytes(p)), nil
}

// peerAway is the error of a request that the other origin has not answered.
type peerAway struct{ error }

func (e peerAway) Unwrap() error { return e.error }

func ask(ctx context.Context, other web.Handler, path string, query url.Values, limit int64) (p []byte, position string, err error) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	// Requests that block have connections of their own, so live segments never wait behind a film.
	resp, err := other.Serve(ctx, &web.Request{Method: http.MethodGet, Path: path, Query: query.Encode(), Blocks: true})
	if err != nil {
		return nil, "", peerAway{err}
	}
	defer resp.Close()
	if resp.Body != nil {
		if p, err = web.ReadAll(ctx, resp.Body, max(limit, 4<<10)); err != nil {
			return nil, "", peerAway{err}
		}
	}
	switch resp.Status {
	case http.StatusOK:
		return p, resp.Get(positionField), nil
	case http.StatusGone:
		return nil, "", fmt.Errorf("%s on the other origin: %w", query.Get("key"), blob.ErrNotFound)
	}
	return nil, "", fmt.Errorf("the other origin answers %d: %.200q", resp.Status, p)
}

// A peer is the other origin of a pair, as a source of films.
type peer struct {
	slots chan struct{}

	mu        sync.Mutex         // guards what follows
	handler   web.Handler        // nil: there is none, or it has not been heard
	offered   map[string]*record // newer than the store's; never changed, only replaced
	reachable bool
}

func (p *peer) offer(handler web.Handler, records []*record) {
	p.mu.Lock()
	defer p.mu.Unlock()
	next := make(map[string]*record, len(p.offered)+len(records))
	maps.Copy(next, p.offered)
	for _, r := range records {
		if r.beats(next[r.Name]) {
			next[r.Name] = r
		}
	}
	p.handler, p.offered, p.reachable = handler, next, true
}

func (p *peer) records() (offered map[string]*record, reachable bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.offered, p.reachable
}

// drop forgets the records that are done with.
func (p *peer) drop(done func(*record) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.offered = maps.Clone(p.offered)
	maps.DeleteFunc(p.offered, func(_ string, r *record) bool { return done(r) })
}

func (p *peer) setReachable(is bool) (changed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	changed, p.reachable = p.reachable != is, is
	return changed
}

func (p *peer) link() web.Handler {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.handler
}

// Get implements source.
func (p *peer) Get(ctx context.Context, key string, off, n int64) (io.ReadCloser, error) {
	if n < 0 {
		n = 1 << 61
	}
	r := &peerReader{ctx: ctx, peer: p, key: key, off: off, left: n}
	if err := r.next(); err != nil {
		return nil, err
	}
	return io.NopCloser(r), nil
}

// A peerReader reads an object of the other origin, piece by piece.
type peerReader struct {
	ctx       context.Context
	peer      *peer
	key       string
	off, left int64
	ready     bytes.Reader
}

func (r *peerReader) Read(p []byte) (int, error) {
	if r.ready.Len() == 0 && r.left > 0 {
		if err := r.next(); err != nil {
			return 0, err
		}
	}
	return r.ready.Read(p)
}

func (r *peerReader) next() error {
	return inTurn(r.ctx, r.peer.slots, func() error {
		n := min(r.left, pieceBytes)
		p, _, err := ask(r.ctx, r.peer.link(), "/piece", url.Values{"key": {r.key}, "off": {strconv.FormatInt(r.off, 10)}, "n": {strconv.FormatInt(n, 10)}}, n)
		if err != nil {
			return err
		}
		r.ready.Reset(p)
		if r.off, r.left = r.off+n, r.left-n; int64(len(p)) < n {
			r.left = 0
		}
		return nil
	})
}
