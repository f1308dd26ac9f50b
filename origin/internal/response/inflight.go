package response

import (
	"cmp"
	"context"
	"errors"
	"sync"

	"weir/internal/base/lru"
	"weir/internal/transport/web"
)

// maxInFlight bounds the bytes of the segments that are being sent.
const maxInFlight = 512 << 20

// InFlight has the segments that were made in memory and are being sent, one copy for all viewers of each. Over its limit
// it drops those whose clients have stalled longest, and makes them again if they go on. The zero value is ready for use.
type InFlight[K comparable] struct {
	Limit int // 0: maxInFlight

	mu     sync.Mutex // guards what follows, and the segments
	all    map[K]*sentSegment
	recent *lru.List[*sentSegment, struct{}] // the segments that have data
	bytes  int
}

type sentSegment struct {
	responses int
	data      []byte // nil: it was dropped
}

// Body returns the body of a response with data, which remake can make again.
func (s *InFlight[K]) Body(key K, data []byte, remake func(context.Context) ([]byte, error)) web.Body {
	s.mu.Lock()
	if s.all == nil {
		s.all = map[K]*sentSegment{}
		s.recent = lru.New[*sentSegment, struct{}]()
	}
	seg := s.all[key]
	if seg == nil {
		seg = new(sentSegment)
		s.all[key] = seg
	}
	seg.responses++
	s.mu.Unlock()
	size := len(s.use(seg, data))
	return &Piecewise{Size: int64(size), HasRoom: s.hasRoom, Done: func() { s.release(key, seg) },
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
func (s *InFlight[K]) use(seg *sentSegment, data []byte) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if seg.data != nil {
		s.recent.Get(seg)
	} else if data != nil {
		for s.recent.Len() > 0 && s.bytes+cap(data) > cmp.Or(s.Limit, maxInFlight) {
			oldest, _, _ := s.recent.GetOldest()
			s.drop(oldest)
		}
		s.recent.Add(seg, struct{}{})
		seg.data = data
		s.bytes += cap(data)
	}
	return seg.data
}

func (s *InFlight[K]) release(key K, seg *sentSegment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	seg.responses--
	if seg.responses == 0 {
		s.drop(seg)
		delete(s.all, key)
	}
}

// drop needs s.mu.
func (s *InFlight[K]) drop(seg *sentSegment) {
	if seg.data != nil {
		s.recent.Remove(seg)
		s.bytes, seg.data = s.bytes-cap(seg.data), nil
	}
}

func (s *InFlight[K]) hasRoom() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.bytes <= maxInFlight/2
}

// Held returns how many segments are being sent, how many of them are in memory, and the bytes of those.
func (s *InFlight[K]) Held() (sent, kept, bytes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.all), s.recent.Len(), s.bytes
}
