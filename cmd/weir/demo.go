package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/mattn/go-isatty"
	"golang.org/x/sys/unix"

	"weir/cmd/weir/config"
	"weir/cmd/weir/demo"
	"weir/cmd/weir/logqueue"
)

type demoCmd struct {
	Origins  int           `default:"1" help:"1, or 2 for a pair of origins with two encoders, which the page can stop and start."`
	Edges    int           `default:"2" help:"How many edges."`
	Viewers  int           `placeholder:"N" help:"Simulated viewers that watch too."`
	Duration time.Duration `placeholder:"D" help:"End by itself after this time, as in 30s."`
	FFmpeg   string        `name:"ffmpeg" default:"ffmpeg" placeholder:"PROGRAM" help:"The encoder. If it is missing a small clip is looped."`
	Low      bool          `name:"low-latency" help:"Low-Latency HLS: the page plays parts of a third of a second and shows how late it is."`
	LogLevel string        `enum:"debug,info,warn,error" default:"warn" help:"debug, info, warn or error."`
}

// Help implements kong's HelpProvider.
func (demoCmd) Help() string {
	return `The whole system on this machine, with no config: an origin, edges in a gossip cluster, a live
channel in three renditions from FFmpeg's test sources, tokens, and a page that plays it. That page
and simulated viewers report their playback (CMCD), which the operator's page shows. A second page
lists and plays the catalogue, with an EPG and a short movie that is made after the start. The demo
sends no request to any other host, and removes its temporary directory when it ends. Where the usual
ports (8080, 8081, 8090, 8100, ...) are in use it takes others, and prints them. Ctrl-C ends it.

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
	e.out = screen(e.out)
	onScreen, width := terminal(e.out)
	logOnScreen, _ := terminal(e.err)
	return serving(e, logqueue.Options{}, func(lines *logqueue.Writer) error {
		out, err := logqueue.New(logqueue.Options{To: e.out})
		if err != nil {
			return err
		}
		defer out.Close()
		var log io.Writer = lines
		if onScreen && logOnScreen {
			log = overStatus{lines}
		}
		logger, _ := newLogger(log, config.Log{Level: c.LogLevel})
		return demo.Run(ctx, demo.Options{
			Origins: c.Origins, Edges: c.Edges, Viewers: c.Viewers, Duration: c.Duration, FFmpeg: c.FFmpeg, LowLatency: c.Low,
			Out: out, Terminal: onScreen, Width: width,
			Log:     logger,
			Version: buildVersion(),
		})
	})
}

// terminal reports whether w is one, and returns a function for its current width.
func terminal(w io.Writer) (is bool, width func() int) {
	f, ok := w.(*os.File)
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

// overStatus writes log lines to a terminal whose last line is the demo's
// status, and replaces that.
type overStatus struct{ w io.Writer }

// Write implements [io.Writer].
func (o overStatus) Write(p []byte) (int, error) {
	if _, err := o.w.Write(append([]byte("\r\x1b[K"), p...)); err != nil {
		return 0, err
	}
	return len(p), nil
}
