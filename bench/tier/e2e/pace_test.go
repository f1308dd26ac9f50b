package e2e

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"weir/playlist"
)

// A pace is how evenly the segments of a rendition come.
type pace struct {
	cancel          context.CancelFunc
	done            chan struct{}
	discontinuities atomic.Uint64 // since the beginning

	// Read after the end.
	segments int
	latest   time.Duration   // longest time without a new segment
	late     []time.Duration // all that were longer than two target durations
}

// measure reads the media playlist at url over and over. It returns after the first time.
func measure(t *testing.T, url string) *pace {
	t.Helper()
	first := awaitListed(t, url, 1)
	ctx, cancel := context.WithCancel(t.Context())
	p := &pace{cancel: cancel, done: make(chan struct{}), segments: 1}
	go func() {
		defer close(p.done)
		last, came := first.Next(), time.Now()
		for ctx.Err() == nil {
			if m, err := mediaAt(ctx, url); err == nil && len(m.Segments) > 0 {
				if now := time.Now(); m.Next() != last {
					waited := now.Sub(came)
					p.latest = max(p.latest, waited)
					if waited > 2*time.Duration(m.TargetDuration)*time.Second {
						p.late = append(p.late, waited)
					}
					last, came = m.Next(), now
					p.segments++
				}
				p.discontinuities.Store(discontinuitiesOf(m) - discontinuitiesOf(first))
			}
			select {
			case <-time.After(100 * time.Millisecond):
			case <-ctx.Done():
			}
		}
	}()
	t.Cleanup(p.end)
	return p
}

// discontinuitiesOf counts those of a rendition up to its newest segment.
func discontinuitiesOf(m *playlist.Media) uint64 {
	all := m.DiscontinuitySequence
	for _, s := range m.Segments {
		if s.Discontinuity {
			all++
		}
	}
	return all
}

// endsWith is endsWithAtLeast, and fails the test if there were more discontinuities.
func (p *pace) endsWith(t *testing.T, what string, discontinuities uint64) {
	t.Helper()
	if surplus := p.endsWithAtLeast(t, what, discontinuities); surplus != 0 {
		t.Errorf("%s: %d discontinuities, want %d", what, p.discontinuities.Load(), discontinuities)
	}
}

// endsWithAtLeast waits for so many discontinuities, ends the measurement, and returns how many more there were.
func (p *pace) endsWithAtLeast(t *testing.T, what string, discontinuities uint64) (surplus int) {
	t.Helper()
	eventually(t, 15*time.Second, "the discontinuities of "+what, func() error {
		if n := p.discontinuities.Load(); n < discontinuities {
			return fmt.Errorf("%d of %d", n, discontinuities)
		}
		return nil
	})
	p.end()
	t.Logf("%s: %d segments, at most %.2f s from one to the next", what, p.segments, p.latest.Seconds())
	return int(p.discontinuities.Load()) - int(discontinuities)
}

// end ends the measurement.
func (p *pace) end() {
	p.cancel()
	<-p.done
}

func mediaAt(ctx context.Context, url string) (*playlist.Media, error) {
	text, err := get(ctx, url)
	if err != nil {
		return nil, err
	}
	return playlist.ParseMedia([]byte(text))
}

// awaitMedia returns the media playlist at url once ok accepts it.
func awaitMedia(t *testing.T, url, what string, ok func(*playlist.Media) bool) (m *playlist.Media) {
	t.Helper()
	eventually(t, 25*time.Second, what+" in "+maskedText(url), func() (err error) {
		if m, err = mediaAt(t.Context(), url); err == nil && !ok(m) {
			err = fmt.Errorf("it lists %d segments from %d", len(m.Segments), m.MediaSequence)
		}
		return err
	})
	return m
}

// awaitListed returns the media playlist at url once it lists n segments. Players want three to begin with.
func awaitListed(t *testing.T, url string, n int) *playlist.Media {
	t.Helper()
	return awaitMedia(t, url, fmt.Sprint(n, " segments"), func(m *playlist.Media) bool { return len(m.Segments) >= n })
}

// awaitFurther waits until the media playlist at url has gone on by n segments.
func awaitFurther(t *testing.T, url string, n uint64) {
	t.Helper()
	from := awaitListed(t, url, 1).Next()
	awaitMedia(t, url, fmt.Sprint(n, " more segments"), func(m *playlist.Media) bool { return m.Next() >= from+n })
}
