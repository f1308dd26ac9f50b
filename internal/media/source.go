// Package media is the model of what viewers can watch: presentations, their tracks, segments and events.
//
// A live channel, its past on disk or in the archive, an asset, a video and a schedule are each a [Source]. An
// output, such as HLS, reads only this model, and so works for all of them. The package does no I/O of its own and
// renders nothing. It takes from package playlist only the values that pass through unchanged: spans, and the keys,
// ad markers and date ranges of encoders.
//
// Nothing that a source returns changes afterwards. A source returns the same [Presentation] or [Listing] for as long as
// it holds, so that an output renders it once, by [Once].
package media

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/transport/web"
)

// A Source is one channel or title. Its errors have a [web.Error] that says what the viewer receives.
type Source interface {
	// Describe returns the tracks, and how players combine them.
	Describe(ctx context.Context) (*Presentation, Caching, error)
	// List returns the segments of a track. A live source first waits for what the query asks for.
	List(ctx context.Context, track string, q Query) (*Listing, Caching, error)
	// Open returns a segment, a part or an init segment by its name. It waits for a part that is announced.
	Open(ctx context.Context, track, name string) (File, error)
}

// A Recorded source has a past.
type Recorded interface {
	// Past returns the source for a span, which is written as in [playlist.ParseSpan]. That source only describes and
	// lists: the files are those of the whole.
	Past(span string) (Source, error)
}

// A Retaining source keeps its last segments for some time after its playlists were withdrawn, as at a move.
type Retaining interface {
	// Retained returns the source that lists those as ended tracks; nil: it is on air, or was removed.
	Retained() Source
}

// A Seekable source knows where the key frames are in its segments.
type Seekable interface {
	// KeyFrames lists the first key frame of each segment, as a byte range. A segment without one is a gap.
	KeyFrames(track string) (*Listing, Caching, error)
}

// A Sized source knows the sizes of its segments, where Open would read them. One that makes its segments on request
// returns the size of what it makes them of.
type Sized interface {
	Size(ctx context.Context, track, name string) (int64, error)
}

// An Amended source has tracks that were added to its media later, such as subtitles.
type Amended interface {
	// WithAmendments returns the directory, relative to the title's, in which a track has those beside it.
	WithAmendments(ctx context.Context, track string) string
}

// A Wrapper makes its segments from those of another source, which have the same times and are cheaper to read.
type Wrapper interface {
	// Unwrap returns that source, and a segment as it has it. Neither is for viewers.
	Unwrap(ctx context.Context, track string, s Segment) (Source, Segment, error)
}

// Absent is the source of a title that is not there: all its methods return Err.
type Absent struct{ Err error }

func (a Absent) Describe(context.Context) (*Presentation, Caching, error) {
	return nil, Caching{}, a.Err
}
func (a Absent) List(context.Context, string, Query) (*Listing, Caching, error) {
	return nil, Caching{}, a.Err
}
func (a Absent) Open(context.Context, string, string) (File, error) { return File{}, a.Err }

// A Selection is what a viewer's URL names.
type Selection struct {
	Source        // limited to the span, if the URL has one
	Whole  Source // has the files
	Title  string // the path of Whole
	Track  string // "": all of them
	Times  *Times // of all titles
	Scheme Scheme // by which Source and Whole encrypt; an output that cannot carry it refuses
	Steady bool   // it is the form without low latency
}

// A Query says what a request for a listing waits for. The zero value waits for nothing.
type Query struct {
	Wait bool
	Position
	OrWhole bool // the wait for a part also ends when its segment is finished without it
	Steady  bool // the listing has only whole segments and nothing of other tracks, and a wait is for a whole segment
	// Elsewhere: a channel that has moved also lists the last segments of its former origin, which it cannot open.
	Elsewhere bool
	// HandedOver is Elsewhere, but only where the channel continues those segments without a break.
	HandedOver bool
	Invalid    error // the viewer's query could not be read; a source that can wait refuses the request
}

// A Position is a segment of a track, or a part of it.
type Position struct {
	Number uint64
	Part   int64 // -1: the whole segment
}

// Caching is what caches are told of a response.
type Caching struct {
	Life   Lifetime
	Held   time.Duration // for which the request waited
	Fields []string      // names and values of further header fields
}

// A Lifetime is for how long caches may keep a response, as Cache-Control and CDN-Cache-Control say it.
type Lifetime struct{ All, CDN string }

// A File is the bytes of a segment, a part or an init segment, or another file of a title.
type File struct {
	Body    web.Body      // the receiver closes it
	Segment Segment       // that it is, or is a part of; of an init segment only Init is set
	Header  *web.Header   // shared by all responses with it
	Left    time.Duration // for which it can still be fetched; it never changes, unless Life is set
	Whole   web.Body      // of a part: its segment as far as that has arrived, until Body is closed
	Offset  int64         // of a part in Whole
	Urgency int           // as in RFC 9218; 0: not said
	Caching
}

// A Memo keeps what outputs have rendered of a value. The zero value is empty.
type Memo struct{ newest atomic.Pointer[rendering] }

type rendering struct {
	key   string
	once  sync.Once
	value any
	older *rendering
}

// Once returns the result of render, which it calls once for each key of a memo. Keys are constants.
func Once[T any](m *Memo, key string, render func() T) T {
	for {
		newest := m.newest.Load()
		for r := newest; r != nil; r = r.older {
			if r.key == key {
				r.once.Do(func() { r.value = render() })
				return r.value.(T)
			}
		}
		m.newest.CompareAndSwap(newest, &rendering{key: key, older: newest})
	}
}
