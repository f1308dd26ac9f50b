package playout

import (
	"cmp"
	"container/list"
	"context"
	"errors"
	"sync"

	"weir/internal/web"
	"weir/origin/internal/response"
)

// maxInFlight bounds the bytes of the segments that are being sent.
const maxInFlight = 512 << 20

// inFlight has the segments that are being sent, one copy for all viewers of each. Over its limit it drops those whose
// clients have stalled longest, and makes them again if they go on. The zero value is ready for use.
type inFlight struct {
	limit int // 0: maxSending

	mu     sync.Mutex // guards what follows, and the segments
	all    map[sentKey]*sentSegment
	recent list.List // of the segments that have data, the latest first
	bytes  int
}

type sentKey struct {
	channel   *channel
	rendition rendition
	name      string
}

type sentSegment struct {
	responses int
	data      []byte        // nil: it was dropped
	place     *list.Element // in recent
}

// body returns the body of a response with data, which remake can make again.
func (s *inFlight) body(key sentKey, data []byte, remake func(context.Context) ([]byte, error)) web.Body {
	s.mu.Lock()
	if s.all == nil {
		s.all = map[sentKey]*sentSegment{}
	}
	seg := s.all[key]
	if seg == nil {
		seg = new(sentSegment)
		s.all[key] = seg
	}
	seg.responses++
	s.mu.Unlock()
	size := len(s.use(seg, data))
	return &response.Piecewise{Size: int64(size), HasRoom: s.hasRoom, Done: func() { s.release(key, seg) },
		ReadAt: func(ctx context.Context, p []byte, off int64) (_ int, err error) {
			data := s.use(seg, nil)
			if data == nil {
				if data, err = remake(ctx); err != nil {
					return 0, err
				}
				data = s.use(seg, data)
			}
			if len(data) != size {
				return 0, errors.New("the segment has changed while it was sent")
			}
			return copy(p, data[off:]), nil
		}}
}

// use returns the data of a segment that a client is taking. If it has none, it keeps data, which may be nil.
func (s *inFlight) use(seg *sentSegment, data []byte) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if seg.data != nil {
		s.recent.MoveToFront(seg.place)
	} else if data != nil {
		for s.recent.Len() > 0 && s.bytes+cap(data) > cmp.Or(s.limit, maxInFlight) {
			s.drop(s.recent.Back().Value.(*sentSegment))
		}
		seg.data, seg.place, s.bytes = data, s.recent.PushFront(seg), s.bytes+cap(data)
	}
	return seg.data
}

func (s *inFlight) release(key sentKey, seg *sentSegment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if seg.responses--; seg.responses == 0 {
		s.drop(seg)
		delete(s.all, key)
	}
}

// drop needs s.mu.
func (s *inFlight) drop(seg *sentSegment) {
	if seg.data != nil {
		s.recent.Remove(seg.place)
		s.bytes, seg.data = s.bytes-cap(seg.data), nil
	}
}

func (s *inFlight) hasRoom() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.bytes <= maxInFlight/2
}
