package encoder

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"weir/internal/format/mpegts"
)

// A session is one connection of a publisher to a channel.
type session struct {
	publisher  string
	stream     io.Reader
	replaced   chan struct{} // closed when the publisher has reconnected
	ended      chan struct{}
	endOnce    sync.Once
	failure    error // of the stream; read after the copy has ended
	lost, late int64 // datagrams that were counted
}

// takeWithin is how long a publisher waits for its channel to read it.
const takeWithin = 10 * time.Second

// A busyError reports that another publisher is pushing to the channel.
type busyError struct{ Channel, Publisher string }

// Error implements error.
func (e *busyError) Error() string {
	return fmt.Sprintf("channel %s: publisher %s pushes to it already", e.Channel, e.Publisher)
}

// end makes [Encoder.Take] return, after which its caller disconnects the publisher.
func (s *session) end() { s.endOnce.Do(func() { close(s.ended) }) }

// errReplaced ends a reading whose publisher has reconnected.
var errReplaced = errors.New("the publisher has reconnected")

// A datagramCounter is the stream of an SRT publisher.
type datagramCounter interface{ Datagrams() (lost, late int64) }

// copyTo passes on the publisher's stream, and cancels the reading if the publisher reconnects. Once ctx is done, it
// returns with the publisher's next bytes or its disconnection.
func (s *session) copyTo(ctx context.Context, to *receiver, cancel context.CancelCauseFunc) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	watching.Go(func() {
		for t := time.NewTicker(time.Second); ctx.Err() == nil; s.count(to.health) {
			select {
			case <-s.replaced:
				cancel(errReplaced)
			case <-t.C:
			case <-ctx.Done():
			}
		}
	})
	return to.copyFrom(ctx, s)
}

// count adds what the publisher's transport has lost since the last call.
func (s *session) count(to *mpegts.Health) {
	if counter, ok := s.stream.(datagramCounter); ok {
		lost, late := counter.Datagrams()
		to.AddDatagrams(lost-s.lost, late-s.late)
		s.lost, s.late = lost, late
	}
}

// Read implements [io.Reader].
func (s *session) Read(p []byte) (int, error) {
	n, err := s.stream.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		s.failure = err
	}
	return n, err
}
