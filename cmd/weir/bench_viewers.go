package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"weir/bench"
	"weir/bench/load/swarm"
	"weir/internal/base/backoff"
	"weir/internal/base/redact"
	"weir/internal/format/pemfile"
)

type benchViewersCmd struct {
	URL        []string       `arg:"" optional:"" name:"channel-or-url" sep:"none" help:"A channel to rehearse, and then perhaps the viewers' URLs of edges. Or the index.m3u8, index.mpd, index.ts or Xtream URL of a title at an edge. Viewers take several URLs in turns."`
	Count      *int           `placeholder:"N" help:"Viewers (default 100)."`
	Ramp       *time.Duration `placeholder:"D" help:"Time over which they start; 0s is all at once (default 5s)."`
	Steps      string         `placeholder:"LIST" help:"Numbers of viewers over time, in place of --count and --ramp: \"20k, hold 1m, 500k in 1m, 100k in 30s\"."`
	For        time.Duration  `default:"30s" placeholder:"D" help:"How long they watch after the ramp or the last step (default 30s)."`
	Random     bool           `help:"Viewers arrive and leave at random times, not evenly."`
	Stay       time.Duration  `placeholder:"D" help:"Each viewer gives way to a new one after a random time with this mean."`
	Adaptive   bool           `help:"Choose variants by the measured throughput. Otherwise viewers take the first three in turns."`
	Lines      string         `placeholder:"MIX" help:"Speeds of viewers' lines in bit/s: \"30%:4M,10%:800k\". The rest have no limit. Implies --adaptive."`
	LowLatency bool           `help:"Play HLS by parts, with blocking reload and delta updates, and DASH by growing segments."`
	NoCMCD     bool           `name:"no-cmcd" help:"Do not report the playback to the edges."`
	CA         string         `placeholder:"FILE" help:"Certificates (PEM) to trust beside the system's."`
	viewerTokenFlags
	rehearsalFlags
	Share string    `default:"1/1" placeholder:"I/N" help:"Play only this machine's part of the viewers: 2/5 on the second of five."`
	At    time.Time `placeholder:"TIME" help:"Start at this time, as in 2026-11-25T20:15:00Z."`
	resultFlags
}

// Help implements kong's HelpProvider.
func (benchViewersCmd) Help() string {
	return `With a channel's name, this rehearses an event. It adds test subscribers with your customers' mixes of
packages, and removes them at the end. Each viewer logs in, loads Home and their profile or the lists of
an IPTV app, loads the EPG, plays the channel and zaps. The report has the time of each step, and names
the first limit that viewers met. With the URL of a title, viewers only play.

Viewers play as players do: each has connections of its own, loads playlists by the rules of HLS and
every segment that they list, keeps a player's buffer, and notices when it would have stalled.
When an edge fails them, they go on from another URL with the same path. Every playlist is
held to the rules of HLS: what breaks them is named. They play DASH likewise, and request the keys
or ClearKey licences of an encrypted title.

They report first frame, stalls, bitrate, latency and errors to the edges (CMCD version 2), so they
appear in metrics and on the operator's page, and steering heeds them. A token with a session in the
URL makes them one viewer there; --key or --tokens gives each their own.

They decode nothing, so that a machine can be thousands. The report warns if this machine was short of
CPU, bandwidth, open files or ports. A viewer has a connection, two with separate audio, or up to six with
--low-latency, and three more in a rehearsal. Each is an open file. For more viewers, run the same command
on several machines with --share, --at and --json, and add the results up with weir bench report.

Exit codes: 0 all played without a fault, 1 not so, 2 wrong command line, 4 the first limit of a
rehearsal was that of a load generator.

Examples:
  weir bench viewers match --count 2000
  weir bench viewers match https://tv.example.com --count 20000 --ramp 2m --admin https://origin1:9180 --admin-token admin.token
  weir bench viewers --clean
  weir bench viewers --count 2000 --for 2m http://edge1:8090/live/news/index.m3u8
  weir bench viewers --count 2000 http://edge1:8090/vod/sintel/index.mpd
  weir bench viewers --low-latency https://edge1/t/$TOKEN/live/news/index.m3u8 https://edge2/t/$TOKEN/live/news/index.m3u8
  weir bench viewers --steps "200, 5k in 1m" --lines 30%:4M,10%:800k --key k1.pem --html run.html https://edge{1,2}/live/{news,sport}/index.m3u8`
}

// Run implements the command.
func (c *benchViewersCmd) Run(ctx context.Context, e env) error {
	if c.Clean {
		return c.clean(ctx, e)
	}
	o, err := c.options()
	if err != nil {
		return usageError{err}
	}
	page, err := c.createPage()
	if err != nil {
		return err
	}
	if page != nil {
		defer page.Close() // if there is no report
	}
	if c.isRehearsal() {
		return c.rehearse(ctx, e, o, page)
	}
	c.awaitStart(ctx, e)
	result := playPlan(ctx, e, o)
	result.Judge()
	return c.write(e, result, page)
}

func (c *benchViewersCmd) awaitStart(ctx context.Context, e env) {
	if c.At.IsZero() {
		return
	}
	if wait := time.Until(c.At).Round(time.Second); wait >= 0 {
		fmt.Fprintf(e.err, "starting in %s\n", wait)
	} else {
		fmt.Fprintf(e.err, "warning: starting %s late: leave more time before --at\n", -wait)
	}
	backoff.Sleep(ctx, time.Until(c.At))
}

// playPlan runs the viewers, and shows how they fare.
func playPlan(ctx context.Context, e env, o swarm.Options) *swarm.Result {
	said := progress{w: e.err}
	o.Show = func(r *swarm.Result) { said.say(r.Status()) }
	live := liveScreen{w: e.err}
	if screen, _ := terminal(e.err); screen && os.Getenv("TERM") != "dumb" {
		o.Show = func(r *swarm.Result) { live.draw(r.Screen()) }
	}
	if os.Getenv("GOGC") == "" {
		defer debug.SetGCPercent(debug.SetGCPercent(300)) // each collection scans the stacks of all viewers
	}
	defer live.draw("")
	return swarm.Run(ctx, o)
}

// A liveScreen is the last lines of a terminal, which it draws again and again.
type liveScreen struct {
	w     io.Writer
	lines int // that are there
}

func (s *liveScreen) draw(text string) {
	var before, after string
	if s.lines > 0 {
		before = fmt.Sprintf("\r\x1b[%dA\x1b[J", s.lines)
	}
	if text != "" {
		before, after = before+"\x1b[?7l", "\x1b[?7h" // a narrow terminal cuts long lines, so that their number holds
	}
	s.lines = strings.Count(text, "\n")
	_ = redraw(s.w, before, text, after) // the report follows on standard output
}

// options checks the command line.
func (c *benchViewersCmd) options() (o swarm.Options, err error) {
	o.Player = bench.ViewerOptions{CMCD: !c.NoCMCD, Low: bench.Low{On: c.LowLatency}, Adaptive: c.Adaptive || c.Lines != "", Audio: true}
	if o.Plan, err = c.plan(); err != nil {
		return o, err
	}
	if o.Share, err = swarm.ParseShare(c.Share); err != nil {
		return o, fmt.Errorf("--share: %w", err)
	}
	if c.Lines != "" {
		if o.Lines, err = swarm.ParseLines(c.Lines); err != nil {
			return o, fmt.Errorf("--lines: %w", err)
		}
	}
	if !c.At.IsZero() && time.Until(c.At) < 0 {
		return o, fmt.Errorf("--at: %s has passed: it is %s here", c.At.Format(time.RFC3339), time.Now().UTC().Format(time.RFC3339))
	}
	if err := c.setTargets(&o); err != nil {
		return o, err
	}
	if err := checkFiles(o); err != nil {
		return o, err
	}
	if o.Token, err = c.tokens(o, max(0, time.Until(c.At))+o.Plan.Length()); err != nil {
		return o, err
	}
	o.TLS, err = c.trust()
	return o, err
}

// setTargets sets the URLs, and for a rehearsal an audience that still lacks its subscribers.
func (c *benchViewersCmd) setTargets(o *swarm.Options) (err error) {
	switch {
	case len(c.URL) == 0:
		return errors.New("name a channel to rehearse, or the URL of a title")
	case !c.isRehearsal():
		o.URLs, err = c.urls()
		return cmp.Or(err, c.checkUnused())
	case c.Key != "" || c.Tokens != "":
		return errors.New("--key and --tokens are for URLs: in the rehearsal of a channel, viewers log in")
	}
	audience, err := c.habits()
	if err != nil {
		return err
	}
	o.Audience = &audience
	o.URLs, err = c.edges()
	return err
}

// checkFiles returns an error if this machine cannot have the connections of its viewers.
func checkFiles(o swarm.Options) error {
	each := 1 // connections
	if o.Player.Low.On {
		each = 6 // two playlists that are held, and parts of two renditions
	}
	if o.Audience != nil {
		each += 3 // for what the app loads beside the media, and at the edge that has redirected it
	}
	here := (o.Plan.Peak() + o.Share.Of - 1) / o.Share.Of
	if here > 100_000 {
		return fmt.Errorf("%d viewers are more than the 100000 of one machine: use several, with --share", here)
	}
	var files unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &files); err == nil && uint64(files.Cur) < uint64(each*here)+100 {
		return fmt.Errorf("%d viewers need up to %d open files, and %d are allowed: raise the limit (ulimit -n), or run several of this command, with --share",
			here, each*here+100, files.Cur)
	}
	return nil
}

func (c *benchViewersCmd) plan() (p swarm.Plan, err error) {
	ramp, flag := swarm.Step{Viewers: 100, Over: 5 * time.Second}, "--count"
	if c.Count != nil {
		ramp.Viewers = *c.Count
	}
	if c.Ramp != nil {
		ramp.Over = *c.Ramp
	}
	p = swarm.Plan{Steps: []swarm.Step{ramp}, Random: c.Random, Stay: c.Stay}
	switch {
	case c.For <= 0 || ramp.Over < 0:
		return p, errors.New("--for must be more than 0, and --ramp not less")
	case c.Stay != 0 && c.Stay < swarm.MinStay:
		return p, fmt.Errorf("--stay: %s is less than %s, which a viewer needs to start and play", c.Stay, swarm.MinStay)
	case c.Steps != "" && (c.Count != nil || c.Ramp != nil):
		return p, errors.New("--steps takes the place of --count and --ramp: leave those out")
	case c.Steps != "":
		flag = "--steps"
		if p.Steps, err = swarm.ParseSteps(c.Steps); err != nil {
			return p, fmt.Errorf("--steps: %w", err)
		}
	}
	if last := p.Steps[len(p.Steps)-1].Viewers; last > 0 {
		p.Steps = append(p.Steps, swarm.Step{Viewers: last, Over: c.For})
	}
	if err := p.Check(); err != nil {
		return p, fmt.Errorf("%s and --for: %w", flag, err)
	}
	return p, nil
}

func (c *benchViewersCmd) urls() (all []*url.URL, err error) {
	for i, text := range c.URL {
		u, err := url.Parse(text)
		if err != nil { // which quotes it, with what may be secret
			return nil, fmt.Errorf("URL %d cannot be read: want http://HOST:PORT/live/CHANNEL/index.m3u8, or https", i+1)
		}
		if u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || len(u.Path) < 2 {
			return nil, fmt.Errorf("%s: want http://HOST:PORT/live/CHANNEL/index.m3u8, or https", redact.URL(u.Redacted()))
		}
		if u.User != nil {
			return nil, fmt.Errorf("%s: players send no user and password: name the URL without them", redact.URL(u.Redacted()))
		}
		all = append(all, u)
	}
	return all, nil
}

// trust returns the TLS config of --ca; nil: the system's.
func (c *benchViewersCmd) trust() (*tls.Config, error) {
	if c.CA == "" {
		return nil, nil
	}
	text, err := os.ReadFile(c.CA)
	if err != nil {
		return nil, fmt.Errorf("--ca: %w", err)
	}
	pem, err := pemfile.Text(text)
	if err != nil {
		return nil, fmt.Errorf("--ca: %s: %w", c.CA, err)
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if !roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("--ca: %s holds no certificate in PEM", c.CA)
	}
	return &tls.Config{RootCAs: roots}, nil
}
