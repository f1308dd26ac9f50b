package request

import (
	"context"
	"sync/atomic"

	"weir/internal/transport/web"
)

// Answer is the result of a fetch.
type Answer struct {
	Response *web.Response // nil if there is an error
	Source   Source
	Progress Progress
	Early    bool // it is the playlist that an origin has now, which may be less than the request blocks for
}

// Progress is what the edge that answered says of a playlist in addition to its response.
type Progress struct {
	Mark   string // how far the playlist has got there, as package schedule writes it
	Node   string // name of that edge
	Behind bool   // all upstreams of that edge are behind what was already served
}

// Source is where a response came from.
type Source uint8

const (
	FromNone        Source = iota // upstream was not asked
	FromPeer                      // the edge that owns the key
	FromOrigin                    // an origin
	FromPlaylists                 // the edge itself: playlists rule out that the object exists
	FromFormerOwner               // the edge that owned the key before this one
	FromShield                    // an edge of the shield zone
)

func (s Source) String() string {
	return [...]string{"", "peer", "origin", "impossible", "former", "shield"}[s]
}

// Trace tells the caller that requests something from the cache how upstream answered, if it was asked for
// this request. The fetch may still be running when the cache has already answered with a stale
// response.
type Trace struct {
	source atomic.Uint32
	status atomic.Int32
	failed error // of the previous attempt
}

// AskOrigin records that an origin is asked now: the cache may answer with a stale response before the
// origin does, which is then no hit.
func (t *Trace) AskOrigin() {
	if t != nil {
		t.source.Store(uint32(FromOrigin))
	}
}

// Record records the result of a fetch for this request.
func (t *Trace) Record(ctx context.Context, got Answer, err error) {
	t.source.Store(uint32(got.Source))
	switch {
	case got.Response != nil:
		t.status.Store(int32(got.Response.Status))
	case err != nil && ctx.Err() == nil:
		t.failed = err
		t.status.Store(int32(StatusError(err).Status))
	}
}

// PreviousErr returns the error of the previous attempt, for the next one.
func (t *Trace) PreviousErr() error { return t.failed }

// Source returns where the response came from.
func (t *Trace) Source() Source {
	if t == nil {
		return FromNone
	}
	return Source(t.source.Load())
}

// Status returns the status of the upstream response; 0 if upstream was not asked or did not answer.
func (t *Trace) Status() int {
	if t == nil {
		return 0
	}
	return int(t.status.Load())
}
