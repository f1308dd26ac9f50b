package muxed

import (
	"strings"
	"sync"

	"weir/internal/base/lru"
)

// keptSegments bounds the segments of the files that are kept. Each takes about 200 bytes.
const keptSegments = 2 * maxSpanSegments

// spans keeps the files of the spans that were requested last. So the ranges of a response need no listing, and it goes
// on when the start of its span expires. The zero value is empty.
type spans struct {
	mu       sync.Mutex                    // guards what follows
	files    *lru.List[spanKey, *spanFile] // nil until the first is added
	segments int
}

// A spanKey has the path, since a viewer may name any digest.
type spanKey struct{ path, digest string }

// weight is what a file counts for, in segments.
func (x *spanFile) weight() int { return x.segments() + 100 }

// get returns nil if it has no such file.
func (s *spans) get(path, digest string) *spanFile {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.files == nil {
		return nil
	}
	x, _ := s.files.Get(spanKey{path, digest})
	return x
}

// add keeps a file and returns it, or the same one that another request has added.
func (s *spans) add(path string, x *spanFile) *spanFile {
	key := spanKey{strings.Clone(path), x.digest}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.files == nil {
		s.files = lru.New[spanKey, *spanFile]()
	}
	if kept, ok := s.files.Peek(key); ok {
		return kept
	}
	s.files.Add(key, x)
	for s.segments += x.weight(); s.segments > keptSegments; {
		_, oldest, _ := s.files.RemoveOldest()
		s.segments -= oldest.weight()
	}
	return x
}

func (s *spans) remove(path string, x *spanFile) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.files == nil {
		return
	}
	key := spanKey{path, x.digest}
	if kept, ok := s.files.Peek(key); ok {
		s.files.Remove(key)
		s.segments -= kept.weight()
	}
}
