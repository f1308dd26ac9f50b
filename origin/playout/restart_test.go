package playout

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/storage/blob"
	"weir/internal/transport/web"
)

// emptyLibrary returns that of a new origin.
func emptyLibrary(t *testing.T) *library {
	return &library{t: t, files: map[string][]byte{}, current: map[string]Programme{}, holds: map[Programme]int{}}
}

// A fullStore refuses to write while full is set.
type fullStore struct {
	blob.Store
	full atomic.Bool
}

func (s *fullStore) Put(ctx context.Context, key string, r io.Reader, size int64) error {
	if s.full.Load() {
		return errors.New("no space left on device")
	}
	return s.Store.Put(ctx, key, r, size)
}

// An origin that has aired without storing how far it got, alone or on a full disk, keeps what it has listed since.
func TestAnOldMarkReplacesNothingThatWasListed(t *testing.T) {
	for _, alone := range []bool{true, false} {
		at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
			l.twoFilms()
			one, two := l.paired("a"), l.paired("a")
			disk := &fullStore{Store: two.journal}
			two.journal = disk
			if alone {
				two.pair = nil
			}
			two.restart()
			disk.full.Store(!alone)
			watch(time.Minute, 30*time.Second, one, two)
			one.reload("b")
			watch(12*time.Minute, 30*time.Second, one, two)
			shown := two.look()
			two.stop()
			disk.full.Store(false)
			two.startUnready()
			two.pull(one.Shared())
			if two.look() != shown {
				t.Errorf("it listed\n%s\nand then\n%s", shown, two.look())
			}
		})
	}
}

// A film that comes after the new origin has stopped waiting for it is aired at once, and the playlist does not go back.
func TestAProgrammeThatArrivesLateIsAired(t *testing.T) {
	for _, schedule := range [][]string{{"a"}, {"a", "b"}} {
		at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
			l.twoFilms()
			one := l.paired(schedule...)
			watch(3*time.Minute, time.Minute, one)
			if !strings.HasPrefix(one.newest("audio-en"), "/vod/a/") {
				t.Fatal("the test needs a on the air")
			}
			two := l.joining(schedule...)
			two.stop()
			two.l = emptyLibrary(t)
			two.l.add(film{name: "b", version: "2", length: 10 * time.Minute})
			two.startUnready("films")
			two.pull(one.Shared())
			time.Sleep(retryFor + 30*time.Second)
			if len(schedule) > 1 {
				two.look()
			}
			two.l.twoFilms()
			time.Sleep(updateEvery)
			watch(time.Minute, 6*time.Second, two)
			if a, b := one.newest("audio-en"), two.newest("audio-en"); a != b {
				t.Errorf("one origin airs %s, and the other %s", a, b)
			}
			two.warns("")
		})
	}
}

// A reload that makes the channel begin again does not wait for an origin that hangs.
func TestAReloadDoesNotWaitForTheOtherOrigin(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.twoFilms()
		one, two := l.paired("a"), l.paired("b")
		two.pull(web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if req.Path == statesPath {
				return one.Shared().Serve(ctx, req)
			}
			<-ctx.Done()
			return nil, ctx.Err()
		}))
		watch(time.Minute, 30*time.Second, two)
		two.cfg.DVR *= 2
		two.reload()
		two.look()
	})
}

// A player that has only the multivariant playlist finds its renditions after the other's history has replaced the own.
func TestRenditionsOutliveAHistoryThatIsReplaced(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.twoFilms()
		l.add(film{name: "c", version: "3", length: 10 * time.Minute, languages: []string{"de"}})
		one := l.paired("a")
		watch(3*time.Minute, time.Minute, one)
		two := l.paired("c")
		if text := two.text("index.m3u8"); !strings.Contains(text, "audio-de/") {
			t.Fatal(text)
		}
		two.reload("a")
		two.pull(one.Shared())
		if status, body := two.get("audio-de/index.m3u8"); status != http.StatusOK {
			t.Error(status, body)
		}
	})
}

// An origin that stops while it reads its journal does not call that damaged.
func TestAStopAtTheStartLogsNoFault(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.twoFilms()
		s := l.paired("a")
		s.stop()
		var log strings.Builder
		s.opts.Log = slog.New(slog.NewTextHandler(&log, nil))
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		newPlanner(newChannel(s.common, "tv", s.cfg)).run(ctx)
		if log.Len() > 0 {
			t.Error(log.String())
		}
	})
}

// To find programmes takes a pass over all assets, so a channel that waits for one does it seldom.
func TestAChannelThatWaitsSearchesOnceASecond(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.twoFilms()
		one := l.paired("a")
		two := l.joining("a")
		two.stop()
		two.l = emptyLibrary(t)
		two.startUnready("assets")
		two.pull(one.Shared())
		time.Sleep(30 * time.Second)
		two.l.with(func() {
			if two.l.finds > 31 {
				t.Errorf("%d searches in 30 s", two.l.finds)
			}
		})
	})
}

// The film arrives just as the cache forgets that it was gone. A long window does not go back to its earlier airing.
func TestAProgrammeThatArrivesAtASweepMovesNoPlaylistBack(t *testing.T) {
	for late := 596 * time.Second; late <= 610*time.Second; late += 2 * time.Second {
		at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
			l.twoFilms()
			one := l.paired("a", "b")
			watch(3*time.Minute, time.Minute, one)
			two := l.joining("a", "b")
			two.stop()
			two.cfg.Window = 20 * time.Minute
			two.l = emptyLibrary(t)
			two.l.add(film{name: "b", version: "2", length: 10 * time.Minute})
			two.startUnready("films")
			two.pull(one.Shared())
			time.Sleep(retryFor + late + 500*time.Millisecond - time.Minute)
			two.look()
			time.Sleep(time.Minute)
			two.look()
			two.l.twoFilms()
			time.Sleep(updateEvery)
			watch(30*time.Second, 6*time.Second, two)
		})
	}
}
