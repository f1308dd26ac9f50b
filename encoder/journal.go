package encoder

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"weir/encoder/input"
	"weir/encoder/internal/transmux"
	"weir/internal/base/faultlog"
	"weir/internal/format/mpegts"
)

// Repairs counts what weir has made up for in an input.
type Repairs struct {
	Silence time.Duration // added to its audio tracks
	Dropped time.Duration // of its audio tracks
	Changes int           // of its format or timeline, each with a new stream
}

// A journal tells the operator what happens to an input: it writes the log lines, and keeps the notes for the status.
// Any goroutine may use it.
type journal struct {
	log    *slog.Logger
	input  *input.Input
	logged faultlog.Log

	mu      sync.Mutex // guards the rest
	repairs Repairs
	change  string // when and how the source changed last; "": never
	drift   string // what is wrong with its clocks; "": nothing
	caveat  string // of the way in which it is read now; "": none
	bitmaps bool   // it has bitmap subtitles, which was logged

	subtitles []string        // of its programme, that only MPEG-TS can carry
	unread    []mpegts.Unread // the streams of its programme that weir cannot use
}

// report returns the notes and repairs for the status.
func (j *journal) report() (notes []string, _ Repairs) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.DeleteFunc([]string{j.change, j.drift, j.caveat}, func(note string) bool { return note == "" }), j.repairs
}

// noteEvent logs and records a change or a repair of the source.
func (j *journal) noteEvent(e transmux.Event) {
	switch e.Kind {
	case transmux.Changed:
		j.noteChange("source changed: the channel continues at its next key frame", e.Text)
		return
	case transmux.Chose:
		j.warn("smaller videos of the input are left out", e.Text)
		return
	}
	j.warn("input is repaired", e.Text)
	j.mu.Lock()
	defer j.mu.Unlock()
	switch e.Kind {
	case transmux.Filled:
		j.repairs.Silence += e.Amount
	case transmux.Dropped:
		j.repairs.Dropped += e.Amount
	default:
		j.drift = e.Text
	}
}

// hasDrift reports whether the current reading has had to correct a clock.
func (j *journal) hasDrift() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.drift != ""
}

func (j *journal) forgetDrift() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.drift = ""
}

// noteCaveat records what may go wrong by the way in which the source is read now; "": nothing.
func (j *journal) noteCaveat(text string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.caveat = text
}

// noteChange logs and records how a source that continues has changed.
func (j *journal) noteChange(message, why string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.log.Info(message, "input", j.input.String(), "reason", why)
	j.repairs.Changes++
	j.change = fmt.Sprintf("at %s: %s", time.Now().UTC().Format(time.RFC3339), why)
}

// repeatAfter is how often a line about a lasting fault is written again. No line is held back: an operator who reads
// that an input has ended can be sure that it did so then.
const repeatAfter = time.Minute

// warn logs a fault of the source, at most once a minute.
func (j *journal) warn(message, why string) {
	log := j.logged.Logger(j.log, message, why, repeatAfter)
	log.Warn(message, "input", j.input.String(), "reason", why)
}

// noteBitmaps warns once of bitmap subtitles.
func (j *journal) noteBitmaps(there bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if there && !j.bitmaps {
		j.bitmaps = true
		j.log.Warn("subtitles of the input are bitmaps, which viewers of HLS cannot get: they are left out; have the source send them as teletext or text", "input", j.input.String())
	}
}

// noteStreams records the DVB subtitles of a programme. relays says that MPEG-TS gets them.
func (j *journal) noteStreams(list []mpegts.Stream, relays bool) {
	fate := "left out (ts_subtitles)"
	if relays {
		fate = "only in MPEG-TS"
	}
	var lines []string
	for _, s := range list {
		if s.Coding == mpegts.Bitmaps {
			lines = append(lines, fmt.Sprintf("subtitles: DVB bitmaps on PID %d; %s", s.PID, fate))
		}
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.subtitles = lines
}

// noteUnread records the streams of a programme that weir cannot use, and warns once of each that is audio.
func (j *journal) noteUnread(list []mpegts.Unread) {
	j.mu.Lock()
	known := j.unread
	j.unread = list
	j.mu.Unlock()
	for _, x := range list {
		if x.Kind == "audio" && !slices.Contains(known, x) {
			j.warn("an audio track of the input is left out", fmt.Sprintf("PID %d: %s", x.PID, x.Why))
		}
	}
}

// unusedStreams returns those that not all viewers get, as lines of [InputStatus.Tracks].
func (j *journal) unusedStreams() []string {
	j.mu.Lock()
	defer j.mu.Unlock()
	lines := slices.Clone(j.subtitles)
	for _, x := range j.unread {
		lines = append(lines, fmt.Sprintf("%s: PID %d; left out, because %s", x.Kind, x.PID, x.Why))
	}
	return lines
}

func (j *journal) noteSplice(news string) {
	log := j.logged.Logger(j.log, "scte35", "", time.Second/10) // a source could flood the log
	log.Info("input has sent an SCTE 35 message", "input", j.input.String(), "reason", news)
}

func (j *journal) noteMisfit(note string) {
	j.log.Warn("input does not fit the ladder: "+note, "input", j.input.String())
}

// noteFault logs the detector's result if it differs from the one before.
func (j *journal) noteFault(was, fault string) {
	switch fault {
	case was:
	case "":
		j.log.Info("input is no longer "+was, "input", j.input.String())
	default:
		j.log.Warn("input has been "+fault+" for too long", "input", j.input.String())
	}
}

func (j *journal) noteDetectorFailure(err error, wait time.Duration) {
	j.log.Warn("detector of black, frozen and silent input failed: restarting it",
		"input", j.input.String(), "error", err, "retry_in", wait)
}

func (j *journal) notePlayed() { j.log.Info("input was played to its end", "input", j.input.String()) }

// notePublisherEnd logs why a publisher's stream has ended; nil: the publisher left.
func (j *journal) notePublisherEnd(err error) {
	if err == nil {
		j.log.Info("publisher left", "input", j.input.String())
	} else {
		j.log.Warn("publisher's stream failed", "input", j.input.String(), "error", err)
	}
}

func (j *journal) noteRetry(err error, wait time.Duration) {
	log := j.logged.Logger(j.log, "ended", err.Error(), repeatAfter)
	log.Warn("input ended: opening it again", "input", j.input.String(), "error", err, "retry_in", wait)
}
