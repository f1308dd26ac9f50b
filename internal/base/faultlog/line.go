package faultlog

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"
)

const (
	linePeriod = time.Minute
	maxNames   = 8  // in a line
	maxAsked   = 64 // times in a period that a caller is asked for a name
)

// A Line is a log line that is wanted. Unless it is the first of its fault, it is held until the minute is over, and
// then has the number of times that the fault occurred, and some of its subjects. All methods of a nil one do nothing.
type Line struct {
	log   *Log
	tally *tally
	first bool
}

// Of counts a fault that befell a subject, such as a channel. It returns nil where no more is to be said of it.
func (l *Log) Of(kind, subject string) *Line {
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	t, own := l.tallyOf(kind, subject, now)
	first, _ := t.count(now, linePeriod)
	if !own && !first {
		t.name(subject)
	}
	if t.held != nil {
		return nil
	}
	return &Line{l, t, first}
}

// Any counts a fault whose subjects come from clients, so that all share a line. Whoever gets a Line tells it the name
// of the subject by [Line.Among].
func (l *Log) Any(kind string) *Line {
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	t, _ := l.tallyOf(kind, "", now)
	first, _ := t.count(now, linePeriod)
	if t.held != nil {
		if len(t.names) >= maxNames || t.asked >= maxAsked {
			return nil
		}
		t.asked++
	}
	return &Line{l, t, first}
}

func (t *tally) name(s string) {
	if s != "" && len(t.names) < maxNames && !slices.Contains(t.names, s) {
		t.names = append(t.names, strings.Clone(s))
	}
}

// Among names what the fault befell, for a line that stands for several.
func (n *Line) Among(name string) *Line {
	if n != nil && !n.first {
		n.log.mu.Lock()
		defer n.log.mu.Unlock()
		n.tally.name(name)
	}
	return n
}

// Info, Warn and Error say what is in the line.
func (n *Line) Info(to *slog.Logger, msg string, args ...any) { n.say(to, slog.LevelInfo, msg, args) }

// Warn is like [Line.Info].
func (n *Line) Warn(to *slog.Logger, msg string, args ...any) { n.say(to, slog.LevelWarn, msg, args) }

// Error is like [Line.Info].
func (n *Line) Error(to *slog.Logger, msg string, args ...any) { n.say(to, slog.LevelError, msg, args) }

func (n *Line) say(to *slog.Logger, level slog.Level, msg string, args []any) {
	if n == nil {
		return
	}
	if n.first {
		to.Log(context.Background(), level, msg, args...)
		return
	}
	n.log.mu.Lock()
	defer n.log.mu.Unlock()
	if n.tally.held != nil {
		return
	}
	to = to.With(args...) // handlers format them now: a request's strings may be reused when it is over
	n.tally.held = func(times int, names []string) {
		var more []any
		if times > 1 {
			more = append(more, "times", times)
		}
		if len(names) > 1 {
			more = append(more, "among", names)
		}
		to.Log(context.Background(), level, msg, more...)
	}
	time.AfterFunc(time.Until(n.tally.until), n.release)
}

// release writes the line that was held, which starts the next period.
func (n *Line) release() {
	n.log.mu.Lock()
	was := *n.tally
	*n.tally = tally{until: time.Now().Add(linePeriod)}
	n.log.mu.Unlock()
	was.held(was.times, was.names)
}
