package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/mattn/go-isatty"
	"golang.org/x/sys/unix"

	"weir/cmd/weir/internal/demo"
	"weir/node/config"
	"weir/node/system/logqueue"
)

type demoCmd struct {
	Origins  int           `default:"1" help:"1, or 2 for a pair of origins with two encoders, each of which you can stop and start by typing its name."`
	Edges    int           `default:"2" help:"How many edges."`
	Viewers  int           `placeholder:"N" help:"Simulated viewers that watch too."`
	Duration time.Duration `placeholder:"D" help:"End by itself after this time, as in 30s."`
	FFmpeg   string        `name:"ffmpeg" default:"ffmpeg" placeholder:"PROGRAM" help:"The encoder. If it is missing a small clip is looped."`
	Low      bool          `name:"low-latency" help:"Low-Latency HLS: the player plays parts of a third of a second, and shows the latency."`
	LogLevel string        `enum:"debug,info,warn,error" default:"warn" help:"debug, info, warn or error."`
}

// Help implements kong's HelpProvider.
func (demoCmd) Help() string {
	return `The whole system on this machine, with no config: an origin, edges in a gossip cluster, a live
channel in three renditions from FFmpeg's test sources, and an EPG. After the start it generates more
channels, movies and a series. It prints links to the viewers' app, and one that opens the operator's
page, logged in. That page shows what the app and simulated viewers report of their playback (CMCD).
The demo sends no request to any other host, and removes its temporary directory when it ends.
Where the usual ports (8080, 8081, 8090, 8100, ...) are in use it takes others, and prints them.
Ctrl-C ends it.

Examples:
  weir demo
  weir demo --viewers 500 --duration 1m
  weir demo --low-latency
  weir demo --origins 2`
}

// Run implements the command.
func (c *demoCmd) Run(ctx context.Context, e env) error {
	switch {
	case c.Origins != 1 && c.Origins != 2:
		return usageError{fmt.Errorf("--origins: %d is not 1 or 2: a pair is exactly two origins", c.Origins)}
	case c.Edges < 1 || c.Edges > 20:
		return usageError{fmt.Errorf("--edges: %d is not 1 to 20", c.Edges)}
	case c.Viewers < 0 || c.Viewers > 100_000:
		return usageError{fmt.Errorf("--viewers: %d is not 0 to 100000", c.Viewers)}
	case c.Duration < 0:
		return usageError{fmt.Errorf("--duration: %s is negative", c.Duration)}
	}
	e.out = screen(exact(e.out))
	signal.Ignore(syscall.SIGTTIN) // else a demo in the background would be stopped when it reads its terminal
	return serving(e, logqueue.Options{}, func(lines *logqueue.Writer) error {
		out, err := logqueue.New(logqueue.Options{To: e.out})
		if err != nil {
			return err
		}
		defer out.Close()
		logger, _ := newLogger(lines, config.Log{Level: c.LogLevel})
		return demo.Run(ctx, demo.Options{
			Origins: c.Origins, Edges: c.Edges, Viewers: c.Viewers, Duration: c.Duration, FFmpeg: c.FFmpeg, LowLatency: c.Low,
			In: e.in, Out: out, Log: logger, Version: buildVersion(),
		})
	})
}

// terminal reports whether w is one, and returns a function for its current width.
func terminal(w io.Writer) (is bool, width func() int) {
	f, ok := exact(w).(*os.File)
	if !ok || !isatty.IsTerminal(f.Fd()) {
		return false, nil
	}
	return true, func() int {
		size, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
		if err != nil {
			return 0
		}
		return int(size.Col)
	}
}
