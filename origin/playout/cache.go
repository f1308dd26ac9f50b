package playout

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"
)

// cacheLife is how long a programme stays in memory after its last use.
const cacheLife = 10 * time.Minute

// A programmeCache has the programmes of a channel that are in use.
type programmeCache struct {
	reader reader

	mu         sync.Mutex // guards programmes
	programmes map[string]*cachedProgramme
}

// A cachedProgramme is a programme that was read, or the error that says it is gone.
type cachedProgramme struct {
	programme *programme
	err       error
	used      time.Time
}

var errNotRead = errors.New("the programme on air has not been read yet")

func isGone(err error) bool { return errors.Is(err, errGone) }

// peek returns a programme without reading it.
func (s *programmeCache) peek(o *outline) (*programme, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.programmes[o.key()]
	if b == nil {
		return nil, errNotRead
	}
	if b.err == nil && !b.programme.is(o) { // an asset's name has gone to another, or the other origin errs
		return nil, fmt.Errorf("read %s: %w", o.Path, errGone)
	}
	if b.err == nil { // else it is looked for again in time
		b.used = time.Now()
	}
	return b.programme, b.err
}

// get returns a programme, and reads it if need be.
func (s *programmeCache) get(ctx context.Context, o *outline) (*programme, error) {
	p, err := s.peek(o)
	if !errors.Is(err, errNotRead) {
		return p, err
	}
	p, err = s.reader.read(ctx, o.Programme)
	if errors.Is(err, errUnfit) { // an asset's name has gone to another
		p, err = nil, fmt.Errorf("read %s: %w", o.Path, errGone)
	}
	if err == nil || isGone(err) {
		s.mu.Lock()
		s.programmes[o.key()] = &cachedProgramme{p, err, time.Now()}
		s.mu.Unlock()
		return s.peek(o)
	}
	return nil, err
}

// forgetGone has a programme that was gone read again at its next use.
func (s *programmeCache) forgetGone(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if b := s.programmes[key]; b != nil && b.err != nil {
		delete(s.programmes, key)
	}
}

// markGone has a programme count as gone until forgetGone.
func (s *programmeCache) markGone(p Programme) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.programmes[p.key()] = &cachedProgramme{nil, readError(p.Path, errGone), time.Now()}
}

// sweep forgets the programmes that are not in use.
func (s *programmeCache) sweep() {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.programmes, func(_ string, b *cachedProgramme) bool { return time.Since(b.used) > cacheLife })
}
