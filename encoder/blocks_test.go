package encoder

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/internal/format/mpegts/damagetest"
)

// A source sends its video steadily, and its audio every ten seconds. Reopening it while the video waits would leave
// viewers without audio for good. It is still reopened once it stops.
func TestVideoThatWaitsForItsAudioHasNotStalled(t *testing.T) {
	tier.Long(t)
	const block, length, stall = 10 * time.Second, 55 * time.Second, 5 * time.Second
	held := func(at time.Duration) time.Duration { return block - at%block }
	source := damagetest.Loop(damagetest.Clapper{}.Clip(t)).Lag(damagetest.Audio, held).Until(length)
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancelCause(t.Context())
		defer cancel(nil)
		f := newFeed(feedOptions{chunk: 200 * time.Millisecond, stall: stall, log: slog.New(slog.DiscardHandler)})
		r := &reading{feed: f, opened: time.Now(), cancel: cancel, queue: newReadAhead()}
		go r.readTransport(ctx, true, func(to *receiver) error {
			for at, datagram := range source {
				time.Sleep(time.Until(r.opened.Add(at)))
				to.write(datagram, time.Now())
			}
			<-ctx.Done()
			return nil
		})
		err := r.forward(ctx)
		lasted := time.Since(r.opened)
		if !errors.Is(err, errStalled) || (lasted-length-stall).Abs() > time.Second {
			t.Errorf("the reading ends after %v: %v", lasted, err)
		}
		time.Sleep(length) // for the source to end
	})
}

// Endless MP4 comes a GOP at a time, which may last longer than other inputs may pause. Viewers would see the source
// start over at each fragment.
func TestEndlessMP4MayPauseForAFragment(t *testing.T) {
	t.Parallel()
	const fragmented = "V A -t 8 -s 160x90 -preset ultrafast -g 25 -movflags frag_keyframe+empty_moov"
	url, requests := streamer(t, clip(t, "a.mp4", fragmented))
	h := newHouse(t)
	began := time.Now()
	h.set(h.channel(url, "copy"))
	h.until("the input is reopened", func() bool { return requests.Load() > 1 })
	if waited := time.Since(began); waited < 10*time.Second {
		t.Errorf("the input is reopened after %v", waited)
	}
}
