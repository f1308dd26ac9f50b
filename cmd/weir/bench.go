package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/bench/load/crowd"
	"weir/node/config"
)

type benchCmd struct {
	Viewers     benchViewersCmd     `cmd:"" help:"Rehearse an event, or have simulated viewers watch a URL, and report stalls and limits."`
	Connections benchConnectionsCmd `cmd:"" help:"Measure how many idle connections this machine holds, and the memory that each takes."`
	Players     benchPlayersCmd     `cmd:"" help:"Measure how soon the parts of a low-latency channel reach many players over HTTP/2."`
	Storm       benchStormCmd       `cmd:"" help:"Measure what a storm of TLS handshakes does to viewers who are watching."`
	Report      benchReportCmd      `cmd:"" help:"Add up the results of weir bench viewers from several machines."`
	Client      benchClientCmd      `cmd:"" hidden:""`
}

type benchConnectionsCmd struct {
	Count    int           `default:"10000" placeholder:"N" help:"Connections (default 10000)."`
	For      time.Duration `default:"5s" placeholder:"D" help:"How long requests are made on some of them, once all are open (default 5s)."`
	Protocol string        `placeholder:"P" complete:"http,https,h2" help:"http (HTTP/1.1), https (HTTP/1.1 over TLS) or h2 (HTTP/2 over TLS). Default: http, or the scheme of --url."`
	OneToken bool          `help:"Give all viewers over TLS the same token, so that the edges' memory of tokens does not count."`
	URL      string        `placeholder:"URL" help:"Measure a server that runs on this machine already, of any kind: http(s)://127.0.0.1:PORT/PATH, something below 60 KiB."`
	PID      []int         `placeholder:"PID" help:"The processes of that server, all of them."`
	crowdFlags
}

// Help implements kong's HelpProvider.
func (benchConnectionsCmd) Help() string {
	return `Starts an origin, as many edges as it takes on one port, and clients that each hold thousands of
connections, all on loopback. Each connection asks once for a playlist of 2 KiB that is in the cache,
and then idles; when all are open, requests go on being made on some of them. Everything that is
started ends with the command.

Over TLS each viewer sends a browser's header fields and a token of its own in the path, and at the
end each connection has to answer another request.

A connection takes about 10 kB of the kernel here, since both its ends are on this machine, over TLS
up to 90 kB more, and a process up to 100 MB: what does not fit is refused before anything is started.

Exit codes: 0 all connections were held and all requests served, 1 not so, 2 wrong command line.

Examples:
  weir bench connections
  weir bench connections --count 500000
  weir bench connections --count 100000 --protocol h2
  weir bench connections --count 15000 --url http://127.0.0.1:8000/index.m3u8 --pid $(pgrep -d, nginx)`
}

// Run implements the command.
func (c *benchConnectionsCmd) Run(ctx context.Context, e env) error {
	o, err := c.options(c.Count, c.For)
	o.URL, o.PIDs, o.OneToken, o.Protocol = c.URL, c.PID, c.OneToken, crowd.Protocol(c.Protocol)
	if o.Protocol == "" && strings.HasPrefix(c.URL, "https:") {
		o.Protocol = crowd.TLS
	}
	switch {
	case err != nil:
		return err
	case !slices.Contains([]crowd.Protocol{"", crowd.Plain, crowd.TLS, crowd.HTTP2}, o.Protocol):
		return usageError{fmt.Errorf("--protocol: %q is not http, https or h2", c.Protocol)}
	case (c.URL == "") != (len(c.PID) == 0):
		return usageError{errors.New("--url and --pid go together: the server, and the processes whose memory is measured")}
	case c.URL != "" && c.Edges > 0:
		return usageError{errors.New("--edges: no edges are started with --url")}
	case c.URL != "" && (c.Weir != "" || len(c.Set) > 0 || c.OneToken):
		return usageError{errors.New("--weir, --set and --one-token: no edges are started with --url")}
	}
	return c.report(e, func(say func(string)) (crowdReport, error) {
		o.Progress = say
		return crowd.Run(ctx, o)
	})
}

type benchPlayersCmd struct {
	Count    int           `default:"1000" placeholder:"N" help:"Players (default 1000)."`
	For      time.Duration `default:"30s" placeholder:"D" help:"How long parts are timed (default 30s)."`
	Part     time.Duration `default:"333ms" placeholder:"D" help:"Duration of a part, 200ms to 2s (default 333ms)."`
	PartSize string        `default:"25KiB" placeholder:"SIZE" help:"Size of a part, 8KiB to 4MiB (default 25KiB, about 600 kbit/s)."`
	Yield    bool          `help:"Suspend the players for the first fifth of each part: the servers keep the processors, as if the players were elsewhere."`
	crowdFlags
}

// Help implements kong's HelpProvider.
func (benchPlayersCmd) Help() string {
	return `Starts an origin, an encoder that pushes one rendition by chunks, an edge, and players, all on
loopback. Each player has its own token and one HTTP/2 connection, on which it keeps a blocking playlist
request and a request for the hinted part waiting. A part is timed from when the encoder sends it until
the last player has all of it. Everything that is started ends with the command.

Exit codes: 0 every player got every part, 1 not so, 2 wrong command line.

Examples:
  weir bench players
  weir bench players --count 10000 --part 1s --part-size 75KiB`
}

// Run implements the command.
func (c *benchPlayersCmd) Run(ctx context.Context, e env) error {
	o, err := c.options(c.Count, c.For)
	size, wrong := config.ParseSize(c.PartSize)
	switch {
	case err != nil:
		return err
	case c.Part < 200*time.Millisecond || c.Part > 2*time.Second:
		return usageError{fmt.Errorf("--part: %s is not 200ms to 2s", c.Part)}
	case c.For < 2*c.Part:
		return usageError{fmt.Errorf("--for: %s is less than two parts", c.For)}
	case wrong != nil || size < 8*config.KiB || size > 4*config.MiB:
		return usageError{fmt.Errorf("--part-size: %q is not 8KiB to 4MiB", c.PartSize)}
	case c.Yield && size > 64*config.KiB:
		return usageError{fmt.Errorf("--yield: the socket of a suspended player takes a part of 64KiB at most, and --part-size is %s", c.PartSize)}
	}
	return c.report(e, func(say func(string)) (crowdReport, error) {
		o.Progress = say
		return crowd.Players(ctx, crowd.PlayersOptions{Options: o, Part: c.Part, PartSize: int(size), Yield: c.Yield})
	})
}

type benchStormCmd struct {
	Count    int           `default:"20000" placeholder:"N" help:"Viewers who connect at once (default 20000)."`
	Watchers int           `default:"300" placeholder:"N" help:"Viewers who watch meanwhile (default 300)."`
	For      time.Duration `default:"5s" placeholder:"D" help:"How long the watchers are timed before the storm (default 5s)."`
	Resume   bool          `help:"Connect each viewer once beforehand, so that it offers a session ticket in the storm."`
	crowdFlags
}

// Help implements kong's HelpProvider.
func (benchStormCmd) Help() string {
	return `Starts an origin, as many edges as it takes on one port, and clients, all on loopback. Watchers
request a cached playlist ten times a second over HTTP/2. Then the other viewers all connect at once:
each makes a TLS handshake and one request with its own token, waits a minute at most and does not try
again. Everything that is started ends with the command.

Exit codes: 0 all viewers were served, 1 not so, 2 wrong command line.

Examples:
  weir bench storm
  weir bench storm --count 5000 --resume`
}

// Run implements the command.
func (c *benchStormCmd) Run(ctx context.Context, e env) error {
	o, err := c.options(c.Count, c.For)
	switch {
	case err != nil:
		return err
	case c.Watchers < 1 || c.Watchers > 100_000:
		return usageError{fmt.Errorf("--watchers: %d is not 1 to 100000", c.Watchers)}
	}
	return c.report(e, func(say func(string)) (crowdReport, error) {
		o.Progress = say
		return crowd.Storm(ctx, crowd.StormOptions{Options: o, Watchers: c.Watchers, Resume: c.Resume})
	})
}

// crowdFlags are the flags of all measurements that start edges.
type crowdFlags struct {
	Edges int      `placeholder:"N" help:"Edges that share the port (default: as few as may open files for all)."`
	Weir  string   `placeholder:"FILE" help:"Run the servers from this binary, to compare versions (default: this one)."`
	Set   []string `placeholder:"KEY=VALUE" sep:"none" help:"Set a key of the edges' config, as tls.streams=16; may be repeated."`
	JSON  bool     `help:"Print the report as JSON."`
}

func (f *crowdFlags) options(count int, d time.Duration) (o crowd.Options, err error) {
	switch {
	case count < 1 || count > 10_000_000:
		err = usageError{fmt.Errorf("--count: %d is not 1 to 10000000", count)}
	case d <= 0 || d > time.Hour:
		err = usageError{fmt.Errorf("--for: %s is not 1ns to 1h", d)}
	case f.Edges < 0 || f.Edges > 1000:
		err = usageError{fmt.Errorf("--edges: %d is not 1 to 1000", f.Edges)}
	}
	return crowd.Options{Count: count, For: d, Edges: f.Edges, Weir: f.Weir, Set: f.Set}, err
}

// A crowdReport is the result of a measurement.
type crowdReport interface {
	String() string
	Good() bool
}

// report measures, shows the progress and prints the result.
func (f *crowdFlags) report(e env, measure func(say func(string)) (crowdReport, error)) error {
	screen, _ := terminal(e.err)
	said := progress{w: e.err, screen: screen}
	rep, err := measure(said.say)
	said.clear()
	if err != nil {
		return err
	}
	if f.JSON {
		err = json.NewEncoder(e.out).Encode(rep)
	} else {
		_, err = io.WriteString(e.out, rep.String())
	}
	if err == nil && !rep.Good() {
		return errFound
	}
	return err
}

// progress reports what is being done: on a terminal in one line, else in a line every few seconds.
type progress struct {
	w      io.Writer
	screen bool
	mu     sync.Mutex
	last   time.Time // guarded by mu
}

func (p *progress) say(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.screen:
		_ = redraw(p.w, "\r\x1b[K", text, "")
	case time.Since(p.last) > 5*time.Second:
		p.last = time.Now()
		_, _ = io.WriteString(p.w, text+"\n")
	}
}

// clear makes room for what follows.
func (p *progress) clear() {
	if p.screen {
		_ = redraw(p.w, "\r\x1b[K", "", "")
	}
}

type benchClientCmd struct{}

// Run implements the command.
func (benchClientCmd) Run(e env) error { return crowd.Hold(e.in, e.out) }
