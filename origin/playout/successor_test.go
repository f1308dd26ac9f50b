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
