package encoder

import (
	"log/slog"
	"time"
)

// How often a log line may be written again, and how many different ones are remembered.
const (
	repeatAfter = time.Minute
	maxLines    = 16
)

// A logThrottle lets each line about a lasting fault through once a minute. It never writes a line later than the fault
// occurred. Its zero value is ready for use by one goroutine at a time.
type logThrottle struct{ lines map[string]*line }

type line struct {
	written    time.Time
	suppressed int
}

// logger returns log if a line about the fault is due, and otherwise a logger that discards it.
func (r *logThrottle) logger(log *slog.Logger, fault string, now time.Time) *slog.Logger {
	l := r.lines[fault]
	switch {
	case l == nil:
		if r.lines == nil || len(r.lines) >= maxLines {
			r.lines = map[string]*line{}
		}
		r.lines[fault] = &line{written: now}
		return log
	case now.Sub(l.written) < repeatAfter:
		l.suppressed++
		return slog.New(slog.DiscardHandler)
	case l.suppressed > 0:
		log = log.With("suppressed", l.suppressed)
	}
	*l = line{written: now}
	return log
}
