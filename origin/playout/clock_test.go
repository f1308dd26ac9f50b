package playout

import (
	"testing"
	"time"

	"weir/internal/storage/blob"
)

// An origin starts once with a wrong clock. Afterwards its catch-up has what was aired before a change of schedule.
func TestAWrongClockKeepsWhatHasAired(t *testing.T) {
	const month, span = 30 * 24 * time.Hour, "@20261226T120100Z-20261226T123000Z/audio-en/index.m3u8"
	for when, jump := range map[string]time.Duration{"2027-01-25 12:40:00": month, "2026-11-26 12:40:00": -month} {
		journal, aired := blob.NewMemory(), ""
		at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
			s := l.resumed(journal, 0, "a")
			time.Sleep(12 * time.Minute)
			s.reload("b")
			time.Sleep(20 * time.Minute)
			aired = s.text(span)
		})
		at(t, when, func(t *testing.T, l *library) {
			l.resumed(journal, jump, "b")
			time.Sleep(time.Minute)
		})
		at(t, "2026-12-26 12:45:00", func(t *testing.T, l *library) {
			if got := l.resumed(journal, 0, "b").text(span); got != aired {
				t.Errorf("after a jump of %v it has\n%.600s\nfor\n%.600s", jump, got, aired)
			}
		})
	}
}

func TestAChannelThatBeganByAFastClockHasCatchUp(t *testing.T) {
	journal := blob.NewMemory()
	at(t, "2027-01-25 12:00:00", func(t *testing.T, l *library) { l.resumed(journal, 0, "a") })
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		s := l.resumed(journal, -30*24*time.Hour, "a")
		time.Sleep(10 * time.Minute)
		s.text("@20261226T120100Z-20261226T120500Z/audio-en/index.m3u8")
	})
}

// resumed returns an origin that starts with a journal, and with a clock that has jumped by so much.
func (l *library) resumed(journal blob.Store, jump time.Duration, schedule ...string) *site {
	l.twoFilms()
	s := l.origin(Channel{DVR: time.Hour}, nil, schedule...)
	s.journal, s.jumped = journal, func(time.Duration) time.Duration { return jump }
	s.restart()
	return s
}
