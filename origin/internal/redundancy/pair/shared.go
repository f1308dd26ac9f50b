package pair

import (
	"context"
	"strings"
	"sync"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/problem"
	"weir/internal/transport/web"
)

// Shared is a collection that both origins have, such as the assets. Either origin may change it, also during a
// split. Each origin pulls from the other whenever the other's digest changes.
type Shared interface {
	// Name is the same on both origins, and is a plural such as "assets": warnings use it.
	Name() string
	// Digest changes whenever the collection does. It is called several times a second and must not block.
	Digest() string
	// Pull merges the other origin's collection into this one; peer is that collection's handler. Calls do not
	// overlap, and one that fails is repeated.
	Pull(ctx context.Context, peer web.Handler) error
	// Handler responds to the GET requests of the other origin's Pull.
	web.Handler
}

// A Copier is a [Shared] whose Pull only lists what is to be copied. Lacks reports whether some of that is still
// missing, and why copying fails. The origin is unready until it has all, unless copying fails. Lacks must not block.
type Copier interface{ Lacks() (bool, error) }

// A Comparer is a [Shared] that finds differences which only the operator can remove. Warnings must not block.
type Comparer interface{ Warnings() problem.List }

const (
	pullAgainAfter = time.Second // a failure; it doubles up to maxPullPause
	maxPullPause   = time.Minute
	// maxPullFailures is after how many in a row the origin becomes ready without the collection.
	maxPullFailures = 2
)

// A share is a shared collection, and how far it is pulled.
type share struct {
	Shared

	mu       sync.Mutex // guards what follows
	pulling  bool
	pulled   string // the peer's ID and digest at the last pull that succeeded
	failures int
	err      error // of the last pull
	retry    time.Time
}

// version returns what identifies the peer's collection; ok is false if it has none.
func (s *share) version(r *report) (v string, ok bool) {
	digest, ok := r.Shared[s.Name()]
	return r.ID + " " + digest, ok
}

// pullShared starts to pull the collections that have changed at the peer.
func (l *Link) pullShared(h *hearing) {
	if h.report == nil {
		return
	}
	for _, s := range l.shares {
		version, ok := s.version(h.report)
		s.mu.Lock()
		if ok && !s.pulling && s.pulled != version && !time.Now().Before(s.retry) {
			s.pulling = true
			l.tasks.Go(func() { l.pull(h.contact, s, version) })
		}
		s.mu.Unlock()
	}
}

func (l *Link) pull(ctx context.Context, s *share, version string) {
	err := s.Pull(ctx, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		out := *req
		out.Path, out.Sent = sharedPath+s.slug()+req.Path, ""
		return l.opts.Client.Serve(ctx, &out)
	}))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pulling = false
	switch {
	case err == nil:
		s.pulled, s.failures, s.err = version, 0, nil
		l.Kick() // the origin may be ready now
	case ctx.Err() == nil:
		s.retry = time.Now().Add(backoff.Doubled(s.failures, pullAgainAfter, maxPullPause))
		s.failures, s.err = s.failures+1, err
		l.faults.Of("pull", s.Name()).Warn(l.opts.Log, "cannot copy the "+s.Name()+" of the other origin, retrying", "error", err)
	}
}

// slug returns the collection's name as a part of a path.
func (s *share) slug() string { return strings.ReplaceAll(s.Name(), " ", "-") }

// behind reports whether the origin still has to pull the collection, and why that fails.
func (s *share) behind(r *report) (behind bool, err error) {
	version, ok := s.version(r)
	s.mu.Lock()
	defer s.mu.Unlock()
	if ok && s.failures >= maxPullFailures {
		return true, s.err
	}
	if c, copies := s.Shared.(Copier); ok && copies && s.pulled == version {
		return c.Lacks()
	}
	return ok && s.pulled != version, nil
}

// serveShared passes a request of the peer's Pull to the collection. path begins with its slug.
func (l *Link) serveShared(ctx context.Context, req *web.Request, path string) (*web.Response, error) {
	slug, rest, _ := strings.Cut(path, "/")
	for _, s := range l.shares {
		if s.slug() == slug {
			inner := *req
			inner.Path, inner.Sent = "/"+rest, ""
			return s.Serve(ctx, &inner)
		}
	}
	return nil, errNoPath
}
