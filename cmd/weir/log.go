package main

import (
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/problem"
	"weir/node/config"
	"weir/node/system/logqueue"
)

// serving runs f, a command that serves until it is stopped. Neither its viewers nor its exit wait for
// whatever reads its log: f logs to lines, and an error that f returns is logged there too.
func serving(e env, o logqueue.Options, f func(lines *logqueue.Writer) error) error {
	// Go ends a process that writes to a closed pipe on descriptor 1 or 2, unless it asks for SIGPIPE.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	o.To = logqueue.Untied(exact(e.err))
	lines, err := logqueue.New(o)
	if err != nil {
		return err
	}
	failure := func() error { defer lines.Close(); return f(lines) }()
	// The last error is written to a queue of its own: it is lost neither among lines that were dropped nor
	// behind lines that are not read.
	last, err := logqueue.New(logqueue.Options{To: e.err, Flush: lastFlush})
	if err != nil {
		return err
	}
	defer last.Close()
	if code := verdict(last, failure); code != exitOK {
		return exitCode(code)
	}
	return nil
}

// lastFlush is how long the exit waits for the last error to be written.
const lastFlush = 250 * time.Millisecond

// lineFormat returns what writes log lines of level and above as l says.
func lineFormat(l config.Log, level slog.Leveler) func(io.Writer) slog.Handler {
	o := &slog.HandlerOptions{Level: level}
	if l.Format == "json" {
		return func(to io.Writer) slog.Handler { return slog.NewJSONHandler(to, o) }
	}
	return func(to io.Writer) slog.Handler { return slog.NewTextHandler(to, o) }
}

// nodeLog are the options of a node's log.
func nodeLog(l config.Log, reg *prometheus.Registry) logqueue.Options {
	form := lineFormat(l, nil)
	return logqueue.Options{Registerer: reg, Lost: func(to io.Writer, n int64) {
		slog.New(form(to)).Warn("log: lines are missing here because they were not read in time", "suppressed", n)
	}}
}

// newLogger returns the log of a node, and its level. Libraries that use the standard log write to it
// too.
func newLogger(lines io.Writer, l config.Log) (*slog.Logger, *slog.LevelVar) {
	var level slog.LevelVar
	_ = level.UnmarshalText([]byte(l.Level)) // checked by config
	log := slog.New(lineFormat(l, &level)(lines))
	slog.SetDefault(log)
	return log, &level
}

// logWarnings returns what /-/ready says of the log.
func logWarnings(lines *logqueue.Writer) func() problem.List {
	began, never := logqueue.File()
	return func() (out problem.List) {
		if now, deleted := logqueue.File(); !never && (deleted || now != began) {
			out = append(out, problem.New(problem.LogMoved, "", movedLog(began, now, deleted)))
		}
		return append(out, lateLog(lines)...)
	}
}

// movedLog warns that the log's file was renamed or deleted. weir inherited it from the process that
// started it, and cannot open it again.
func movedLog(began, now string, deleted bool) string {
	is := "is " + now + " now"
	if deleted {
		is = "was deleted, and its lines are lost"
	}
	return "the log's file, " + began + ", " + is + ": restart, and have logrotate use copytruncate"
}

func lateLog(lines *logqueue.Writer) problem.List {
	behind, err := lines.Behind()
	if behind < 2*time.Second {
		return nil
	}
	why := "standard error takes nothing, its reader or disk hangs"
	if err != nil {
		why = err.Error()
	}
	return problem.List{problem.Newf(problem.LogLate, "",
		"the log has not been written for %v, %d lines are lost so far: %s", behind.Round(time.Second), lines.Lost(), why)}
}
