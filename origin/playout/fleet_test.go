package playout

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/storage/blob"
	"weir/internal/transport/web"
)

// A channel that moves to an origin which has joined later keeps its catch-up, with the schedule of that time.
func TestAnOriginOfAFleetTakesThePastFromTheEldest(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.twoFilms()
		eldest := l.origin(Channel{DVR: time.Hour}, nil, "a")
		watch(3*time.Minute, 30*time.Second, eldest)
		eldest.reload("b")
		watch(13*time.Minute, 30*time.Second, eldest)
		younger := l.origin(Channel{DVR: time.Hour}, nil, "b")
		time.Sleep(time.Minute)
		joined := l.origin(Channel{DVR: time.Hour}, nil, "b")
		joined.stop()
		joined.journal = blob.NewMemory()
		joined.others = func() map[string]web.Handler {
			return map[string]web.Handler{"2": younger.Shared(), "3": eldest.Shared()}
		}
		joined.start()
		time.Sleep(2 * watchFleetEvery)
		samePast(eldest, joined)
	})
}

func TestAProgrammeThatNoOriginCanServeIsNotListed(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.add(film{name: "a", version: "1", length: time.Minute})
		l.add(film{name: "b", version: "2", length: time.Minute})
		var away atomic.Bool
		s := l.origin(Channel{DVR: time.Hour}, nil, "a", "b")
		s.unavailable = func(p Programme) error {
			if p.Name == "b" && away.Load() {
				return errors.New("its origin is down")
			}
			return nil
		}
		s.restart()
		lists := func(dir string) bool {
			segments := s.media(dir + "audio-en/index.m3u8").Segments
			return strings.Contains(strings.Join(s.sources(dir+"audio-en", segments...), " "), "/b/")
		}
		const span = "@20261226T120030Z-20261226T120400Z/"
		for _, isAway := range []bool{false, true, false} {
			away.Store(isAway)
			if isAway {
				time.Sleep(30 * time.Second)
				s.warns("b is left out: its origin is down")
			} else {
				time.Sleep(5 * time.Minute)
			}
			if live, past := lists(""), lists(span); live == isAway || past == isAway {
				t.Errorf("away: %t, listed live: %t, and in catch-up: %t", isAway, live, past)
			}
		}
	})
}
