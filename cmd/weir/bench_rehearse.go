package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"weir/bench/load/rehearsal"
	"weir/bench/load/swarm"
	"weir/internal/base/redact"
	"weir/internal/protocol/api"
	"weir/node/config"
)

// rehearsalFlags are those of weir bench viewers for a channel's name.
type rehearsalFlags struct {
	IPTV        string         `name:"iptv" placeholder:"PERCENT" help:"With a channel: viewers who have IPTV apps (default 33%)."`
	Televisions string         `placeholder:"PERCENT" help:"With a channel: viewers who log in by a code (default 10%)."`
	Zap         *time.Duration `placeholder:"D" help:"With a channel: the mean time after which a viewer zaps away and back; 0s is never (default 2m)."`
	Clean       bool           `help:"Only remove the test subscribers of rehearsals that are over, and of those that are named."`
	Admin       string         `placeholder:"URL" help:"With a channel: an origin's admin listener (default: $$WEIR_ADMIN, else the node that runs on this machine)."`
	AdminToken  string         `placeholder:"FILE" help:"File with its admin token (default: the token in $$WEIR_TOKEN, else that of the node on this machine)."`
	AdminCA     string         `name:"admin-ca" env:"WEIR_CA" placeholder:"FILE" help:"PEM file with the CA of its certificate, if this machine does not trust that."`
}

const (
	usualIPTV        = 1.0 / 3
	usualTelevisions = 0.1
	usualZap         = 2 * time.Minute
	// adminPatience is how long a request may take. A removal waits for the imports of other load generators.
	adminPatience = 5 * time.Minute
	// exitGenerator is the exit code of a rehearsal whose first limit was that of a load generator.
	exitGenerator = 4
)

// isRehearsal reports whether the command names a channel, and not the URL of a title.
func (c *benchViewersCmd) isRehearsal() bool {
	return len(c.URL) > 0 && !strings.ContainsAny(c.URL[0], "/:")
}

func (f *rehearsalFlags) adminClient() (*api.Client, error) {
	flags := clientFlags{Admin: f.Admin, AdminToken: f.AdminToken, AdminCA: f.AdminCA, timeout: adminPatience}
	return flags.clientFor(config.KindOrigin)
}

// checkUnused returns an error if a run without a channel has flags that need one.
func (f *rehearsalFlags) checkUnused() error {
	if f.IPTV != "" || f.Televisions != "" || f.Zap != nil || f.Admin != "" || f.AdminToken != "" {
		return errors.New("--iptv, --televisions, --zap and --admin are for a rehearsal: name a channel in place of the URL")
	}
	return nil
}

// habits returns an audience with only what the flags say of it.
func (f *rehearsalFlags) habits() (a swarm.Audience, err error) {
	if a.Televisions, err = parsePercent(cmp.Or(f.Televisions, "0")); err != nil {
		return a, fmt.Errorf("--televisions: %w", err)
	}
	if a.IPTV, err = parsePercent(cmp.Or(f.IPTV, "0")); err != nil {
		return a, fmt.Errorf("--iptv: %w", err)
	}
	if f.IPTV == "" {
		a.IPTV = min(usualIPTV, 1-a.Televisions)
	}
	if f.Televisions == "" {
		a.Televisions = min(usualTelevisions, 1-a.IPTV)
	}
	a.Zap = *cmp.Or(f.Zap, new(usualZap))
	switch {
	case a.IPTV+a.Televisions > 1.00001:
		return a, errors.New("--iptv and --televisions add up to more than all viewers")
	case a.Zap < 0:
		return a, errors.New("--zap must not be less than 0")
	}
	return a, nil
}

// parsePercent returns a share from 0 to 1. It needs the sign, since 0.5 could be meant as a half.
func parsePercent(text string) (float64, error) {
	digits, hasSign := strings.CutSuffix(strings.TrimSpace(text), "%")
	percent, err := strconv.ParseFloat(strings.TrimSpace(digits), 64)
	if err != nil || !(percent >= 0 && percent <= 100) || !hasSign && percent != 0 {
		return 0, fmt.Errorf("%q is not a share of the viewers: write 0%% to 100%%", text)
	}
	return percent / 100, nil
}

// edges returns the viewers' URLs that follow the channel.
func (c *benchViewersCmd) edges() (all []*url.URL, _ error) {
	for i, text := range c.URL[1:] {
		u, err := url.Parse(text)
		if err != nil { // which quotes it, with what may be secret
			return nil, fmt.Errorf("URL %d cannot be read: want the viewers' URL, such as https://tv.example.com", i+1)
		}
		isTitle := strings.Contains(u.Path, "/live/") || strings.Contains(u.Path, "/vod/")
		if u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" || isTitle {
			return nil, fmt.Errorf("%s: only viewers' URLs, such as https://tv.example.com, may follow the channel", redact.URL(u.Redacted()))
		}
		u.Path, u.RawPath = strings.TrimRight(u.Path, "/"), ""
		all = append(all, u)
	}
	return all, nil
}

// rehearse has test subscribers arrive at the channel, prints the report, and removes them.
func (c *benchViewersCmd) rehearse(ctx context.Context, e env, o swarm.Options, page *os.File) error {
	ctx, stop := outliveTerminal(ctx)
	defer stop()
	admin, err := c.adminClient()
	if err != nil {
		return err
	}
	say := func(text string) { fmt.Fprintln(e.err, text) }
	r, err := rehearsal.Open(ctx, rehearsal.Options{Admin: admin, Channel: c.URL[0], Edges: o.URLs, TLS: o.TLS, Plan: o.Plan, Share: o.Share, At: c.At, Say: say})
	if err != nil {
		return err
	}
	o.URLs, o.Player.Adaptive = r.Edges(), true
	o.Player.Low.On = o.Player.Low.On || r.LowLatency()
	if err := checkFiles(o); err != nil {
		return usageError{err}
	}
	err = c.prepare(ctx, r, &o, say)
	if err == nil {
		err = c.write(e, c.playMonitored(ctx, e, o, admin), page)
	} else if ctx.Err() != nil {
		err = errors.New("interrupted before the first viewer")
	}
	left := r.Close(ctx)
	if _, isReported := errors.AsType[exitCode](err); isReported && left != nil { // an exit code would hide the other error
		return left
	}
	return errors.Join(err, left)
}

// outliveTerminal has the loss of the terminal interrupt a command, and lets that go on when its output is closed. Either
// would otherwise end the process before it has cleaned up.
func outliveTerminal(ctx context.Context) (_ context.Context, stop func()) {
	pipes := make(chan os.Signal, 1)
	signal.Notify(pipes, syscall.SIGPIPE)
	if signal.Ignored(syscall.SIGHUP) { // as under nohup
		return ctx, func() { signal.Stop(pipes) }
	}
	ctx, cancel := signal.NotifyContext(ctx, syscall.SIGHUP)
	return ctx, func() {
		cancel()
		signal.Stop(pipes)
	}
}

// prepare gives the audience of o its subscribers.
func (c *benchViewersCmd) prepare(ctx context.Context, r *rehearsal.Rehearsal, o *swarm.Options, say func(string)) error {
	a, err := r.Prepare(ctx)
	if err != nil {
		return err
	}
	a.IPTV, a.Televisions, a.Zap = o.Audience.IPTV, o.Audience.Televisions, o.Audience.Zap
	if a.Channel.StreamID == 0 && a.IPTV > 0 {
		why := "IPTV apps do not find " + a.Channel.Name + ", because xtream.serve is off or the channel is hidden"
		if c.IPTV != "" {
			return errors.New("--iptv: " + why)
		}
		say("warning: " + why + ": all viewers use the viewers' app")
		a.IPTV = 0
	}
	if a.NoPages {
		say("warning: the edges do not serve the pages of the viewers' app (player.serve), so viewers use only its API")
	}
	o.Audience = a
	return nil
}

// playMonitored plays the plan, and judges the result with what the edges report. Of several machines only the first reads
// that, since each look costs a request to each node.
func (c *benchViewersCmd) playMonitored(ctx context.Context, e env, o swarm.Options, admin *api.Client) *swarm.Result {
	c.awaitStart(ctx, e)
	if o.Share.Index > 1 {
		result := playPlan(ctx, e, o)
		result.Judge()
		return result
	}
	monitor := rehearsal.NewMonitor(admin)
	playing, over := context.WithCancel(ctx)
	var looking sync.WaitGroup
	looking.Go(func() { monitor.Run(playing) })
	result := playPlan(ctx, e, o)
	over()
	looking.Wait()
	monitor.Judge(ctx, result)
	return result
}

// clean implements --clean.
func (c *benchViewersCmd) clean(ctx context.Context, e env) error {
	admin, err := c.adminClient()
	if err != nil {
		return err
	}
	found, err := rehearsal.Clean(ctx, admin, c.URL, func(text string) { fmt.Fprintln(e.err, text) })
	if err != nil {
		return err
	}
	for _, name := range c.URL {
		if !slices.ContainsFunc(found, func(f rehearsal.Found) bool { return f.Name == name }) {
			fmt.Fprintf(e.err, "warning: there is no rehearsal %s\n", printable(redact.Text(name)))
		}
	}
	if c.JSON {
		return printJSON(e, found)
	}
	var text strings.Builder
	for _, f := range found {
		if f.Running {
			fmt.Fprintf(&text, "%s may still run on %s, so its subscribers stay. They expire at %s, and origins then remove them. To remove them now: weir bench viewers --clean %[1]s\n",
				f.Name, printable(f.Machine), f.Expires.UTC().Format(time.RFC3339))
		} else {
			fmt.Fprintf(&text, "Removed %d test subscribers of %s.\n", f.Removed, f.Name)
		}
	}
	_, err = fmt.Fprint(e.out, cmp.Or(text.String(), "There are no test subscribers.\n"))
	return err
}
