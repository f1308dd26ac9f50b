// Package faultlog limits the log lines of lasting faults, which would otherwise be written for
// each request or segment.
//
// The first line of a fault is written at once, and then at most one in each period. What occurs in between is
// counted. The caller chooses what becomes of the count: [Log.Allow] adds it to the next line that is due, so that no
// line is later than its fault, and a [Line] reports it when the period is over, so that no fault goes unreported.
package faultlog

import (
	"log/slog"
	"strings"
	"sync"
	"time"
)

// maxOwn is how many subjects of a kind have lines of their own, so that one fault does not hide another. The rest
// share one.
const maxOwn = 4

// A Log knows which faults were logged lately. Its zero value is ready for use. Kinds of faults are constants of the
// program; subjects, such as a channel or the text of an error, may be anything.
type Log struct {
	mu    sync.Mutex // guards kinds and their tallies
	kinds map[string]*kind
}

// A kind is what is known of one kind of fault.
type kind struct {
	own    map[string]*tally // by subject
	shared tally
}

// A tally is what came of a fault since its last line.
type tally struct {
	until time.Time // the end of that line's period
	times int
	names []string
	asked int
	held  func(times int, names []string) // writes the line of the period; nil: there is none
}

// isQuiet reports whether no line of the fault may be written now.
func (t *tally) isQuiet(now time.Time) bool { return now.Before(t.until) || t.held != nil }

// count counts a fault. If a line is due, it starts a period, and returns how many faults had no line before.
func (t *tally) count(now time.Time, period time.Duration) (due bool, suppressed int) {
	if t.isQuiet(now) {
		t.times++
		return false, 0
	}
	suppressed = t.times
	*t = tally{until: now.Add(period)}
	return true, suppressed
}

// tallyOf returns the tally of a subject, or else the shared one. Callers hold l.mu.
func (l *Log) tallyOf(name, subject string, now time.Time) (t *tally, own bool) {
	k := l.kinds[name]
	if k == nil {
		if l.kinds == nil {
			l.kinds = map[string]*kind{}
		}
		k = &kind{own: map[string]*tally{}}
		l.kinds[name] = k
	}
	if t := k.own[subject]; t != nil {
		return t, true
	}
	if subject == "" || !k.makeRoom(now) {
		return &k.shared, false
	}
	t = &tally{}
	k.own[strings.Clone(subject)] = t // a request's strings may be reused
	return t, true
}

// makeRoom reports whether another subject can have lines of its own. It may forget one whose period is over.
func (k *kind) makeRoom(now time.Time) bool {
	if len(k.own) < maxOwn {
		return true
	}
	for subject, t := range k.own {
		if !t.isQuiet(now) {
			delete(k.own, subject)
			return true
		}
	}
	return false
}

// Allow counts a fault, and reports whether to log it now, and how many lines were suppressed before.
func (l *Log) Allow(kind string, period time.Duration) (ok bool, suppressed int) {
	return l.AllowOf(kind, "", period)
}

// AllowOf is [Log.Allow] for a fault with a subject.
func (l *Log) AllowOf(kind, subject string, period time.Duration) (ok bool, suppressed int) {
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	t, _ := l.tallyOf(kind, subject, now)
	return t.count(now, period)
}

// Logger is [Log.AllowOf] for one statement. It returns a logger that discards the line unless it is due, and that adds
// the number of suppressed lines if there were any.
func (l *Log) Logger(to *slog.Logger, kind, subject string, period time.Duration) *slog.Logger {
	switch ok, suppressed := l.AllowOf(kind, subject, period); {
	case !ok:
		return slog.New(slog.DiscardHandler)
	case suppressed > 0:
		return to.With("suppressed", suppressed)
	}
	return to
}
