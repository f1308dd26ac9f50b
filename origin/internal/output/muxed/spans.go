package muxed

import (
	"container/list"
	"strings"
	"sync"
)

// keptSegments bounds the segments of the files that are kept. Each takes about 200 bytes.
const keptSegments = 2 * maxSpanSegments

// spans keeps the files of the spans that were requested last. So the ranges of a response need no listing, and it goes
// on when the start of its span expires. The zero value is empty.
type spans struct {
	mu       sync.Mutex // guards what follows
	byKey    map[spanKey]*list.Element
	used     list.List // of keptSpan, the most recent first
	segments int
}

// A spanKey has the path, since a viewer may name any digest.
type spanKey struct{ path, digest string }

type keptSpan struct {
	key  spanKey
	file *spanFile
}

// weight is what a file counts for, in segments.
func (x *spanFile) weight() int { return x.segments() + 100 }

// get returns nil if it has no such file.
func (s *spans) get(path, digest string) *spanFile {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.byKey[spanKey{path, digest}]
	if e == nil {
		return nil
	}
	s.used.MoveToFront(e)
	return e.Value.(keptSpan).file
}

// add keeps a file and returns it, or the same one that another request has added.
func (s *spans) add(path string, x *spanFile) *spanFile {
	key := spanKey{strings.Clone(path), x.digest}
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.byKey[key]; e != nil {
		return e.Value.(keptSpan).file
	}
	if s.byKey == nil {
		s.byKey = map[spanKey]*list.Element{}
	}
	s.byKey[key] = s.used.PushFront(keptSpan{key, x})
	for s.segments += x.weight(); s.segments > keptSegments; {
		s.drop(s.used.Back())
	}
	return x
}

func (s *spans) remove(path string, x *spanFile) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.byKey[spanKey{path, x.digest}]; e != nil {
		s.drop(e)
	}
}

// drop is for a caller who holds s.mu.
func (s *spans) drop(e *list.Element) {
	kept := s.used.Remove(e).(keptSpan)
	delete(s.byKey, kept.key)
	s.segments -= kept.file.weight()
}
