package encoder

import (
	"context"
	"errors"
	"sync"
	"time"
)

// A publisherSlot admits one publisher of an input at a time, and hands its session to the goroutine that reads.
type publisherSlot struct {
	arrivals chan *session
	kept     *session // the next reading continues with it; only the goroutine that reads uses it

	mu      sync.Mutex // guards the rest
	current *session   // nil: no publisher is connected
	refusal string     // why a publisher was refused since the last one was admitted; "": none was
}

// isTaken reports whether a publisher is connected.
func (p *publisherSlot) isTaken() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.current != nil
}

// noteRefusal records why a publisher was refused, unless another one is connected.
func (p *publisherSlot) noteRefusal(why error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.current == nil {
		p.refusal = "a publisher was refused: " + why.Error()
	}
}

func (p *publisherSlot) lastRefusal() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.refusal
}

// take hands a session to next and waits for its end. A publisher may replace its own connection, which may be
// dead; take refuses other publishers.
func (p *publisherSlot) take(ctx context.Context, channel string, s *session) error {
	p.mu.Lock()
	if was := p.current; was != nil {
		if was.publisher != s.publisher {
			p.mu.Unlock()
			return &busyError{channel, was.publisher}
		}
		close(was.replaced)
	}
	p.current = s
	p.refusal = ""
	p.mu.Unlock()
	defer func() {
		p.mu.Lock()
		if p.current == s {
			p.current = nil
		}
		p.mu.Unlock()
	}()
	t := time.NewTimer(takeWithin)
	defer t.Stop()
	select {
	case p.arrivals <- s:
	case <-s.replaced:
		return nil
	case <-t.C:
		return errors.New("the channel does not read its publisher: it is stopped, or its event is over")
	case <-ctx.Done():
		return nil
	}
	select {
	case <-s.ended:
	case <-s.replaced:
	case <-ctx.Done():
	}
	return nil
}

// next returns the session that was kept, or else waits for a new one; nil: ctx is done.
func (p *publisherSlot) next(ctx context.Context) (_ *session, isNew bool) {
	if s := p.kept; s != nil {
		p.kept = nil
		return s, false
	}
	select {
	case s := <-p.arrivals:
		return s, true
	case <-ctx.Done():
		return nil, false
	}
}

// keep leaves a publisher connected for the next reading.
func (p *publisherSlot) keep(s *session) { p.kept = s }

func (p *publisherSlot) hasKept() bool { return p.kept != nil }

// dropKept disconnects the publisher that was kept, if there is one.
func (p *publisherSlot) dropKept() {
	if p.kept != nil {
		p.kept.end()
		p.kept = nil
	}
}
