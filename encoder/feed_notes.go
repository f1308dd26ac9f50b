package encoder

import (
	"fmt"
	"time"

	"weir/encoder/internal/transmux"
)

// Repairs counts what weir has made up for in an input.
type Repairs struct {
	Silence time.Duration // added to its audio tracks
	Dropped time.Duration // of its audio tracks
	Changes int           // of its format or timeline, each with a new stream
}

// noteEvent logs and records a change or a repair of the source.
func (f *feed) noteEvent(e transmux.Event) {
	if e.Kind == transmux.Changed {
		f.noteChange("source changed: the channel continues at its next key frame", e.Text)
		return
	}
	f.warn("input is repaired", e.Text)
	f.mu.Lock()
	defer f.mu.Unlock()
	switch e.Kind {
	case transmux.Filled:
		f.repairs.Silence += e.Amount
	case transmux.Dropped:
		f.repairs.Dropped += e.Amount
	default:
		f.drift = e.Text
	}
}

// noteChange logs and records how a source that continues has changed.
func (f *feed) noteChange(message, why string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.log.Info(message, "input", f.in.String(), "reason", why)
	f.repairs.Changes++
	f.change = fmt.Sprintf("at %s: %s", time.Now().UTC().Format(time.RFC3339), why)
}

// repeatAfter is how often a line about a lasting fault is written again. No line is held back: an operator who reads
// that an input has ended can be sure that it did so then.
const repeatAfter = time.Minute

// warn logs a fault of the source, at most once a minute.
func (f *feed) warn(message, why string) {
	log := f.logged.Logger(f.log, message, why, repeatAfter)
	log.Warn(message, "input", f.in.String(), "reason", why)
}

// noteBitmaps warns once of bitmap subtitles.
func (f *feed) noteBitmaps(there bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if there && !f.bitmaps {
		f.bitmaps = true
		f.log.Warn("subtitles of the input are bitmaps, which viewers of HLS cannot get: they are left out; have the source send them as teletext or text", "input", f.in.String())
	}
}
