package encoder

import (
	"cmp"
	"context"
	"errors"
	"time"

	"weir/encoder/input"
)

// hasPublisher reports whether a publisher is connected.
func (f *feed) hasPublisher() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.pushed != nil
}

// noteRefusal records why a publisher was refused, unless another one is connected.
func (f *feed) noteRefusal(why error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.pushed == nil {
		f.refusal = "a publisher was refused: " + why.Error()
	}
}

// take hands a session to the feed and waits for its end. A publisher may replace its own connection, which may be
// dead; take refuses other publishers.
func (f *feed) take(ctx context.Context, channel string, s *session) error {
	f.mu.Lock()
	if was := f.pushed; was != nil {
		if was.publisher != s.publisher {
			f.mu.Unlock()
			return &busyError{channel, was.publisher}
		}
		close(was.replaced)
	}
	f.pushed, f.refusal = s, ""
	f.mu.Unlock()
	defer func() {
		f.mu.Lock()
		if f.pushed == s {
			f.pushed = nil
		}
		f.mu.Unlock()
	}()
	t := time.NewTimer(takeWithin)
	defer t.Stop()
	select {
	case f.session <- s:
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

// readPublisher waits for a publisher, and runs one reading of its stream.
func (f *feed) readPublisher(ctx context.Context) error {
	s := f.kept
	if s == nil {
		select {
		case s = <-f.session:
			f.found = input.Listing{} // what the last publisher needed may only cost this one quality and ad breaks
			f.mu.Lock()
			f.process = nil
			f.mu.Unlock()
		case <-ctx.Done():
			return nil
		}
	}
	f.kept = nil
	defer context.AfterFunc(ctx, s.end)() // only its disconnection ends a read from a stalled publisher
	err := f.read(ctx, s)
	if s.failure == nil && (errors.Is(err, errStreamsChanged) || errors.Is(err, errRecode) || errors.Is(err, errStalled) || isSourceChange(err)) {
		f.kept = s // the publisher stays connected
	} else {
		s.end()
	}
	if errors.Is(err, errReplaced) {
		return nil
	}
	return cmp.Or(s.failure, err)
}
