package film

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/storage/blob"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

const (
	pieceBytes  = 512 << 10 // of an object, in one response
	peerReads   = 8         // at once: live channels use the same link
	peerTimeout = 30 * time.Second

	recordsPath = "/records"
)

// Shared is a Library as a collection that both origins of a pair have (origin.Shared). It copies the files of the
// videos that the mirrored records name.
//
// An origin lists the other's videos as soon as it has their records, and reads them from there until it has copied them.
// [Shared.Lacks] keeps it from being in sync meanwhile.
type Shared struct{ l *Library }

// Shared returns the Library as a collection of a pair. It needs [Options.Store].
func (l *Library) Shared() *Shared { return &Shared{l} }

// ListsPeer reports whether the Library lists the other origin's videos.
func (l *Library) ListsPeer() bool { return l.peer.reachable.Load() && !l.feed.Behind() }

// Name returns the name of the collection.
func (*Shared) Name() string { return "films" }

// Digest returns what changes whenever there is something new for the other origin to pull.
func (s *Shared) Digest() string {
	if s.l.mirror != nil {
		return s.l.mirror.Digest()
	}
	return s.l.run
}

// Pull tells the Library where the other origin is. [Library.Run] copies the videos.
func (s *Shared) Pull(ctx context.Context, other web.Handler) error {
	s.l.peer.handler.Store(&other)
	s.l.peer.setReachable(true)
	defer s.l.wakeCopying()
	if s.l.mirror == nil {
		return nil
	}
	err := s.l.mirror.Pull(ctx, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		out := *req
		out.Path = recordsPath + req.Path
		return other.Serve(ctx, &out)
	}))
	return errors.Join(err, s.l.sync(ctx))
}

// Lacks reports whether there are videos that this origin has not stored yet. The error says why waiting for them does
// not help.
func (s *Shared) Lacks() (bool, error) {
	behind := s.l.feed.Behind()
	switch _, _, tasks := s.l.listing.totals(); {
	case tasks[toCopy] == 0 || s.l.foreign.Load():
		return behind, nil
	case s.l.opts.Exclusive:
	case s.l.main.index.state().err != nil: // live channels do not wait for a bucket
		return true, fmt.Errorf("the list of videos in the bucket (store.s3) cannot be read: %w", s.l.main.index.state().err)
	case errors.Is(s.l.mayWrite(), records.ErrNotAdopted):
		return true, records.ErrNotAdopted
	}
	return true, s.l.copier.progress.failure()
}

// Serve responds to a request of the other origin.
func (s *Shared) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	query, _ := url.ParseQuery(req.Query) // what is malformed is missing
	switch {
	case req.Method != http.MethodGet:
	case s.l.mirror != nil && strings.HasPrefix(req.Path, recordsPath):
		if s.l.opts.Exclusive && !s.l.Loaded() { // an empty list would put the other origin in sync
			if err := s.l.Refresh(ctx); err != nil {
				return nil, response.Errorf(http.StatusServiceUnavailable, "storage", "the other origin's list of videos: %w", err)
			}
		}
		inner := *req
		inner.Path = strings.TrimPrefix(req.Path, recordsPath)
		return s.l.mirror.Serve(ctx, &inner)
	case req.Path == "/stored":
		r := s.l.main.index.get(query.Get("film"))
		if r == nil {
			return web.NewResponse(http.StatusGone, nil), nil
		}
		p, err := encodeRecords([]*record{r})
		return web.NewResponse(http.StatusOK, web.Bytes(p)), err
	case req.Path == "/piece":
		key := query.Get("key")
		off, offErr := strconv.ParseUint(query.Get("off"), 10, 62)
		n, err := strconv.ParseUint(query.Get("n"), 10, 62)
		if err == nil && offErr == nil && n <= pieceBytes && blob.CheckKey(key) == nil && (strings.HasPrefix(key, filesPrefix) || strings.HasPrefix(key, manifestPrefix)) {
			return s.servePiece(ctx, key, int64(off), int64(n))
		}
	}
	return nil, response.Errorf(http.StatusBadRequest, "no_such_path", "the videos of a pair have no such path")
}

// servePiece responds with stored bytes as they are: the other origin verifies them.
func (s *Shared) servePiece(ctx context.Context, key string, off, n int64) (*web.Response, error) {
	var p []byte
	err := s.l.reader.read(ctx, s.l.localSources(), key, off, n, func(r io.Reader) (err error) {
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

// peerAway is the error of a request that the other origin has not responded to.
type peerAway struct{ error }

func (e peerAway) Unwrap() error { return e.error }

// A peer is the other origin of a pair, as a source of videos.
type peer struct {
	slots     chan struct{}
	handler   atomic.Pointer[web.Handler] // nil: there is none, or it has not responded yet
	reachable atomic.Bool                 // videos that only it has are listed while it is
	changed   func()                      // is called when reachable has changed
}

func (p *peer) setReachable(is bool) {
	was := p.reachable.Swap(is)
	if was != is {
		p.changed()
	}
}

// request returns the body of the peer's response, of at most limit bytes.
func (p *peer) request(ctx context.Context, path string, query url.Values, limit int64) (data []byte, err error) {
	bounded, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	// Requests that block have connections of their own, so live segments never wait behind a video.
	resp, err := (*p.handler.Load()).Serve(bounded, &web.Request{Method: http.MethodGet, Path: path, Query: query.Encode(), Blocks: true})
	if err == nil {
		defer resp.Close()
		if resp.Body != nil {
			data, err = web.ReadAll(bounded, resp.Body, max(limit, 4<<10))
		}
	}
	if ctx.Err() == nil {
		p.setReachable(err == nil)
	}
	switch {
	case err != nil:
		return nil, peerAway{err}
	case resp.Status == http.StatusOK:
		return data, nil
	case resp.Status == http.StatusGone:
		return nil, fmt.Errorf("%s on the other origin: %w", query.Get("key"), blob.ErrNotFound)
	}
	return nil, fmt.Errorf("the other origin responds with %d: %.200q", resp.Status, data)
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
		p, err := r.peer.request(r.ctx, "/piece", url.Values{"key": {r.key}, "off": {strconv.FormatInt(r.off, 10)}, "n": {strconv.FormatInt(n, 10)}}, n)
		if err != nil {
			return err
		}
		r.ready.Reset(p)
		r.off, r.left = r.off+n, r.left-n
		if int64(len(p)) < n {
			r.left = 0
		}
		return nil
	})
}
