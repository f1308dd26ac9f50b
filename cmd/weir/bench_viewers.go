package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"weir/bench"
	"weir/internal/backoff"
	"weir/internal/textfile"
	"weir/internal/upstream"
	"weir/internal/web"
)

type benchViewersCmd struct {
	URL        []string      `arg:"" placeholder:"URL" help:"The multivariant playlist of a live channel, with a token if need be. Of several edges: the same of each."`
	Count      int           `default:"100" placeholder:"N" help:"Viewers (default 100)."`
	For        time.Duration `default:"30s" placeholder:"D" help:"How long all of them watch (default 30s)."`
	Ramp       time.Duration `default:"5s" placeholder:"D" help:"Time over which they start (default 5s)."`
	LowLatency bool          `help:"Play by parts, with blocking reload and delta updates."`
	NoCMCD     bool          `name:"no-cmcd" help:"Do not report the playback to the edges."`
	CA         string        `placeholder:"FILE" help:"Certificates (PEM) to trust beside the system's."`
	JSON       bool          `help:"Print the report as JSON."`
}

// Help implements kong's HelpProvider.
func (benchViewersCmd) Help() string {
	return `Viewers play as players do: each has connections of its own, loads playlists by the rules of HLS and
every segment that they list, keeps a player's buffer, and notices when it would have stalled.
They take the renditions in turns, and go on from the next URL when one fails them. Every playlist is
held to the rules of HLS: what breaks them is named.

They report first frame, stalls, bitrate, latency and errors to the edges (CMCD version 2), so they
appear in metrics and on the operator's page, and steering heeds them. A token with a session makes
them one viewer there.

They decode nothing, so that a machine can be thousands: network and processor of this machine may be
what is measured if they are busy. A viewer has a connection, or up to six with --low-latency, and
each is an open file.

Exit codes: 0 all played without a fault, 1 not so, 2 wrong command line.

Examples:
  weir bench viewers --count 2000 --for 2m http://edge1:8090/live/news/index.m3u8
  weir bench viewers --low-latency https://edge1/t/$TOKEN/live/news/index.m3u8 https://edge2/t/$TOKEN/live/news/index.m3u8`
}

// Run implements the command.
func (c *benchViewersCmd) Run(ctx context.Context, e env) error {
	edges, path, err := c.edges()
	if err != nil {
		return usageError{err}
	}
	a := &audience{cmd: c, edges: edges, path: path, gaveUp: map[string]int{}}
	screen, _ := terminal(e.err)
	said := progress{w: e.err, screen: screen}
	rep := a.watch(ctx, said.say)
	said.clear()
	if c.JSON {
		err = json.NewEncoder(e.out).Encode(rep)
	} else {
		_, err = fmt.Fprint(e.out, rep)
	}
	if err == nil && !rep.good() {
		return errFound
	}
	return err
}

// edges returns what each viewer makes connections by, and the path that all ask for.
func (c *benchViewersCmd) edges() (edges []upstream.Options, path string, err error) {
	switch {
	case c.Count < 1 || c.Count > 100_000:
		return nil, "", fmt.Errorf("--count: %d is not 1 to 100000", c.Count)
	case c.For <= 0 || c.Ramp < 0:
		return nil, "", errors.New("--for must be more than 0, and --ramp not less")
	}
	each := 1 // connections
	if c.LowLatency {
		each = 6 // two playlists that are held, and parts of two renditions
	}
	var files unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &files); err == nil && uint64(files.Cur) < uint64(each*c.Count)+100 {
		return nil, "", fmt.Errorf("--count: %d viewers need up to %d open files, and %d are allowed: raise the limit (ulimit -n), or run several of this command",
			c.Count, each*c.Count+100, files.Cur)
	}
	var trust *tls.Config
	if c.CA != "" {
		text, err := os.ReadFile(c.CA)
		if err != nil {
			return nil, "", fmt.Errorf("--ca: %w", err)
		}
		pem, err := textfile.PEM(text)
		if err != nil {
			return nil, "", fmt.Errorf("--ca: %s: %w", c.CA, err)
		}
		roots, err := x509.SystemCertPool()
		if err != nil {
			roots = x509.NewCertPool()
		}
		if !roots.AppendCertsFromPEM(pem) {
			return nil, "", fmt.Errorf("--ca: %s holds no certificate in PEM", c.CA)
		}
		trust = &tls.Config{RootCAs: roots}
	}
	for i, text := range c.URL {
		u, err := url.Parse(text)
		if err != nil { // which quotes it, with what may be secret
			return nil, "", fmt.Errorf("URL %d cannot be read: want http://HOST:PORT/live/CHANNEL/index.m3u8, or https", i+1)
		}
		if u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || len(u.Path) < 2 {
			return nil, "", fmt.Errorf("%s: want http://HOST:PORT/live/CHANNEL/index.m3u8, or https", web.MaskPath(u.Redacted()))
		}
		if u.User != nil {
			return nil, "", fmt.Errorf("%s: players send no user and password: name the URL without them", web.MaskPath(u.Redacted()))
		}
		if path == "" {
			path = u.RequestURI()
		} else if path != u.RequestURI() {
			return nil, "", fmt.Errorf("%s: its path is not that of %s: name the same channel at each edge", web.MaskPath(text), web.MaskPath(c.URL[0]))
		}
		edges = append(edges, upstream.Options{Base: &url.URL{Scheme: u.Scheme, Host: u.Host}, TLS: trust, MaxConns: each, MaxHeld: each, WaitTimeout: 10 * time.Second})
	}
	return edges, path, nil
}

// An audience is viewers while they watch.
type audience struct {
	cmd   *benchViewersCmd
	edges []upstream.Options
	path  string
	stats bench.Stats

	mu     sync.Mutex
	gaveUp map[string]int // guarded by mu; viewers, by why
}

// watch has them all begin, watch and end.
func (a *audience) watch(ctx context.Context, say func(string)) *audienceReport {
	begin := time.Now()
	ctx, stop := context.WithTimeout(ctx, a.cmd.Ramp+a.cmd.For)
	defer stop()
	var viewers sync.WaitGroup
	over := make(chan struct{})
	go func() {
		defer close(over)
		for i := range a.cmd.Count {
			backoff.Sleep(ctx, time.Until(begin.Add(a.cmd.Ramp*time.Duration(i)/time.Duration(a.cmd.Count))))
			viewers.Go(func() { a.play(ctx, i) })
		}
		viewers.Wait()
	}()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for last := int64(0); ; {
		select {
		case <-tick.C:
			r := a.stats.Report()
			say(fmt.Sprintf("%s: %d of %d play, %.0f Mbit/s, %d stalls, %d failed requests",
				time.Since(begin).Round(time.Second), r.Playing, a.cmd.Count, float64(r.Bytes-last)*8/1e6, r.Stalls, sum(r.Failures)))
			last = r.Bytes
		case <-over:
			a.mu.Lock()
			defer a.mu.Unlock()
			return &audienceReport{Report: a.stats.Report(), Viewers: a.cmd.Count, Took: time.Since(begin), GaveUp: a.gaveUp}
		}
	}
}

// play is one viewer.
func (a *audience) play(ctx context.Context, nth int) {
	var edges []web.Handler
	for i := range a.edges {
		c, err := upstream.New(a.edges[(nth+i)%len(a.edges)])
		if err != nil {
			a.note(err)
			return
		}
		defer c.Close()
		edges = append(edges, c)
	}
	v, err := bench.NewViewer(bench.ViewerOptions{Edges: edges, Path: a.path, Rung: nth / len(a.edges) % 3, Stats: &a.stats,
		CMCD: !a.cmd.NoCMCD, Low: bench.Low{On: a.cmd.LowLatency}})
	if err == nil {
		err = v.Play(ctx)
	}
	if err != nil {
		a.note(err)
	}
}

// maxReasons bounds how many reasons to give up are distinguished.
const maxReasons = 20

func (a *audience) note(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	why := web.MaskPath(err.Error())
	if _, known := a.gaveUp[why]; !known && len(a.gaveUp) >= maxReasons {
		why = "other reasons"
	}
	a.gaveUp[why]++
}

func sum(m map[string]int64) (n int64) {
	for _, v := range m {
		n += v
	}
	return n
}

// An audienceReport is what came of it.
type audienceReport struct {
	bench.Report
	Viewers int
	Took    time.Duration
	GaveUp  map[string]int
}

// good reports whether nobody would complain.
func (r *audienceReport) good() bool {
	return r.Started == int64(r.Viewers) && r.Stalls == 0 && len(r.Failures)+len(r.Broken)+len(r.GaveUp) == 0
}

// String returns the report as people read it.
func (r *audienceReport) String() string {
	var b strings.Builder
	row := func(name, format string, args ...any) {
		fmt.Fprintf(&b, "%-14s "+format+"\n", append([]any{name}, args...)...)
	}
	ms := func(d time.Duration) time.Duration { return d.Round(time.Millisecond) }
	row("viewers", "%d, of whom %d have played", r.Viewers, r.Started)
	row("began after", "p50 %s, p99 %s, the last %s (from the first request to the first segment)", ms(r.Startup[0]), ms(r.Startup[1]), ms(r.Startup[2]))
	row("stalls", "%d, the longest %s; the longest wait for anything %s", r.Stalls, ms(r.Stood), ms(r.Waited))
	row("requests", "%d (%.0f/s), %.0f Mbit/s, %d moves to another edge", r.Requests, float64(r.Requests)/r.Took.Seconds(), float64(r.Bytes)*8/1e6/r.Took.Seconds(), r.Moves)
	for _, what := range []struct {
		name string
		all  map[string]int64
	}{{"failed", r.Failures}, {"against HLS", r.Broken}} {
		for _, k := range slices.Sorted(maps.Keys(what.all)) {
			row(what.name, "%d × %s", what.all[k], k)
		}
	}
	for _, why := range slices.Sorted(maps.Keys(r.GaveUp)) {
		row("gave up", "%d: %s", r.GaveUp[why], why)
	}
	return b.String()
}
