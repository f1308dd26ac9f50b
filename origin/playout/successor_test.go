package playout

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// A channel is removed, and later one for other viewers gets its name. They see nothing of the former one's past.
func TestALaterChannelOfANameHasNothingOfTheFormer(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.add(film{name: "horror", version: "1", length: 2 * time.Hour})
		l.add(film{name: "cartoon", version: "1", length: time.Minute})
		s := l.origin(Channel{DVR: 2 * time.Hour}, nil, "horror")
		start := time.Now()
		span := fmt.Sprintf("@%d-%d/index.m3u8", start.Unix(), start.Unix()+60)
		time.Sleep(5 * time.Minute)
		s.text(span)
		s.stop()

		s.cfg.Schedule, s.cfg.Made = entries(t, "cartoon"), time.Now()
		s.start()
		watch(time.Minute, 5*time.Second, s)
		if status, _ := s.get(span); status != http.StatusNotFound {
			t.Errorf("the former catch-up has status %d", status)
		}
		if on := s.newest("audio-en"); !strings.Contains(on, "cartoon") {
			t.Errorf("%s is on air", on)
		}
	})
}

// A config file has no dates. A channel that is put back there continues, and another schedule of its name does not.
func TestAnotherScheduleInTheFileDoesNotContinueARemovedOne(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.add(film{name: "horror", version: "1", length: 2 * time.Hour})
		l.add(film{name: "cartoon", version: "1", length: time.Minute})
		s := l.origin(Channel{DVR: 2 * time.Hour}, nil, "horror")
		span := fmt.Sprintf("@%d-%d/index.m3u8", time.Now().Unix(), time.Now().Unix()+60)
		time.Sleep(5 * time.Minute)
		f := func(programme string, want int) {
			t.Helper()
			if err := s.Configure(nil); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			s.reload(programme)
			for range 2 {
				time.Sleep(time.Minute)
				if status, _ := s.get(span); status != want || !strings.Contains(s.newest("audio-en"), programme) {
					t.Errorf("%s: the former catch-up has status %d, and %s is on air", programme, status, s.newest("audio-en"))
				}
				s.restart()
			}
		}
		f("horror", http.StatusOK)
		f("cartoon", http.StatusNotFound)
	})
}

// A video is removed when its licence ends. Viewers cannot go back to it either.
func TestARemovedVideoLeavesTheCatchUp(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.add(film{name: "licensed", version: "1", length: 10 * time.Minute})
		l.add(film{name: "own", version: "1", length: 10 * time.Minute})
		s := l.origin(Channel{DVR: 2 * time.Hour}, nil, "licensed")
		span := fmt.Sprintf("@%d-%d/audio-en/index.m3u8", time.Now().Unix(), time.Now().Unix()+60)
		time.Sleep(2 * time.Minute)
		s.reload("own")
		time.Sleep(20 * time.Minute)
		s.text(span)
		l.with(func() { delete(l.current, "licensed") })
		for range 2 {
			time.Sleep(10 * time.Second)
			if status, _ := s.get(span); status != http.StatusNotFound {
				t.Errorf("its catch-up has status %d", status)
			}
			s.restart()
		}
	})
}
