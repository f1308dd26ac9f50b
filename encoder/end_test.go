package encoder

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/encoder/internal/fragment"
	"weir/encoder/internal/output"
	"weir/internal/transport/web"
)

// The last frames of a film are still being encoded when the next input could start. Viewers see them first, unless the
// encoder stalls.
func TestTheNextInputWaitsForTheEndOfAFilm(t *testing.T) {
	for _, takes := range []time.Duration{time.Second, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			out, err := output.New(output.Options{Channel: "c", Ingest: []web.Handler{web.HandlerFunc(nil)}, Segment: 2 * time.Second})
			if err != nil {
				t.Fatal(err)
			}
			c, h, now := &channel{}, &fragment.Header{}, time.Now()
			film := newFollower(h, &clock{zero: now}, []fragment.Chunk{{Start: fragment.Zero}})
			c.current, c.seen = &run{follower: film, stream: out.Begin(h, nil, now, true), ended: make(chan struct{})}, now
			c.awaitDrain(&run{feed: &feed{}}, now.Add(time.Hour))
			if time.Since(now) != 0 {
				t.Error("it waits for an input that goes on")
			}
			film.end()
			time.AfterFunc(takes, func() { close(c.current.ended) })
			c.awaitDrain(&run{feed: &feed{}}, now)
			if time.Since(now) != 0 {
				t.Error("it waits though viewers miss nothing")
			}
			c.awaitDrain(&run{feed: &feed{}}, now.Add(2*time.Second))
			if waited := time.Since(now); waited != min(takes, drainTimeout) {
				t.Errorf("it waits for %v", waited)
			}
			time.Sleep(takes)
		})
	}
}
