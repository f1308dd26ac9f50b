package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weir/internal/base/problem"
	"weir/node"
	"weir/node/config"
	"weir/node/control/membership"
	"weir/node/system/listen"
	"weir/node/system/statedir"
	"weir/origin/backup"
)

type serveCmd struct {
	Config string `short:"c" placeholder:"FILE" help:"Config file, if you need one. Flags override it. It takes every key of an origin and of an edge."`
	Domain string `placeholder:"NAME" help:"Serve HTTPS under this name, with a certificate from Let's Encrypt. This accepts its terms of service."`
	Email  string `placeholder:"ADDRESS" help:"Where the certificate authority can reach you."`
	Public bool   `help:"Let everybody watch. Without it viewers need a link."`
	State  string `placeholder:"DIR" env:"WEIR_STATE" help:"Directory for keys, channels, recordings and videos (default: /var/lib/weir for root, else ~/.local/state/weir)."`

	HTTP   string `name:"http" group:"ports" placeholder:"PORT" help:"For viewers (default 8090; with --domain 80)."`
	HTTPS  string `name:"https" group:"ports" placeholder:"PORT" help:"For viewers, over TLS (with --domain 443)."`
	RTMP   string `name:"rtmp" group:"ports" placeholder:"PORT" help:"For publishers such as OBS (default 1935)."`
	RTMPS  string `name:"rtmps" group:"ports" placeholder:"PORT" help:"For publishers, over TLS (with --domain 1936)."`
	SRT    string `name:"srt" group:"ports" placeholder:"PORT" help:"For publishers by SRT (default 9710, UDP)."`
	Ingest string `group:"ports" placeholder:"PORT" help:"For publishers that push HLS by HTTP (default 8081)."`
	Admin  string `group:"ports" placeholder:"PORT" help:"For the operator's page, the API and metrics (default 9180, on 127.0.0.1 unless --domain is given)."`

	LogLevel  string `placeholder:"LEVEL" complete:"debug,info,warn,error" help:"debug, info, warn or error (default info)."`
	LogFormat string `placeholder:"FORMAT" complete:"text,json" help:"text or json (default text)."`

	processFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (serveCmd) Help() string {
	return `Runs an origin and an edge in one process, and prints a link that opens the operator's page, logged in.
Publishers need a stream key and viewers need a link; you make both in the page. A PORT is a number,
an address with a port, or none. A machine that has joined a service runs in its role.

Signals: TERM and INT drain and stop (a second one stops at once), HUP reloads the config,
USR2 restarts as weir restart does.
Exit codes: 0 stopped on request, 1 failed, 2 wrong command line or config, 3 the machine has left.

Examples:
  weir serve
  weir serve --domain tv.example.com
  weir serve --public --http 8000 --srt none
  weir serve --config /etc/weir/weir.yaml`
}

func (c *serveCmd) flags() flags {
	fs := flags{}.
		add("--domain", "domain", c.Domain).
		add("--email", "email", c.Email).
		add("--state", "state", c.State).
		add("--http", "ports.http", c.HTTP).
		add("--https", "ports.https", c.HTTPS).
		add("--rtmp", "ports.rtmp", c.RTMP).
		add("--rtmps", "ports.rtmps", c.RTMPS).
		add("--srt", "ports.srt", c.SRT).
		add("--ingest", "ports.ingest", c.Ingest).
		add("--admin", "ports.admin", c.Admin).
		add("--log-level", "edge.log.level", c.LogLevel).
		add("--log-format", "edge.log.format", c.LogFormat)
	if c.Public {
		fs = fs.add("--public", "public", "true")
	}
	return fs
}

// Run implements the command.
func (c *serveCmd) Run(ctx context.Context, e env) error {
	check := func(fs flags) error {
		_, _, err := config.CheckServe(c.Config, fs...)
		return err
	}
	return withLeft(e, c.inProcess(ctx, e, launch{config.KindServe, c.Config, c.flags(), c.args()}, check, c.runOnce))
}

// args returns the command line of a weir serve with the flags of c, which may be those of weir join.
func (c *serveCmd) args() []string {
	args := []string{"serve"}
	if c.Config != "" {
		args = append(args, "--config="+c.Config)
	}
	for _, f := range c.flags() {
		args = append(args, f.Name+"="+f.Values[0])
	}
	return args
}

// runOnce serves until ctx is done, or until the node no longer fits the machine's place in its service.
func (c *serveCmd) runOnce(ctx context.Context, p *process) (outdated bool, _ error) {
	own, wrong := config.OwnServe(c.Config, p.flags()...)
	if wrong == nil { // else CheckServe reports all that is
		if err := membership.Check(own); err != nil {
			return false, withAdvice(err, own.State)
		}
	}
	checked, _, err := config.CheckServe(c.Config, p.flags()...)
	if err != nil {
		return false, withAdvice(usageError{err})
	}
	dir, err := statedir.Open(checked.State)
	if err != nil {
		return false, withAdvice(err, checked.State)
	}
	defer dir.Close()
	if err := backup.SecludeTrial(checked.Origin.Store.Dir); err != nil {
		return false, withAdvice(err, checked.State)
	}
	if err := membership.Resume(ctx, checked); err != nil {
		return false, withAdvice(err, checked.State)
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	err = c.serve(ctx, p, dir, checked.State, stop)
	return ctx.Err() != nil, err
}

func (c *serveCmd) serve(ctx context.Context, p *process, dir *statedir.Dir, state string, outdated func()) error {
	fs := p.flags()
	load := func() (*config.Serve, config.Problems, error) {
		if next, _, err := config.CheckServe(c.Config, fs...); err == nil && next.State != state {
			return nil, nil, fmt.Errorf("state: %s is in use, and only a restart can change it to %s", state, next.State)
		}
		return config.LoadServe(c.Config, fs...)
	}
	return runNode(ctx, p, load, (*config.Serve).Warnings, func(o node.Options[config.Serve]) (*node.Node, error) {
		nearby, others := nearbyStoreWarnings(o.Config.Origin.Store.Dir), o.Warnings // before the origin writes to the directory
		warn(o.Log, nearby.Texts(), nil)
		o.Warnings = func() problem.List { return slices.Concat(others(), nearby, dir.Warnings(), ffmpegWarnings(o.Config)) }
		o.Outdated = outdated
		n, err := node.NewServe(o)
		if err != nil {
			return nil, withPortFlag(err)
		}
		local := statedir.Node{URL: config.LocalURL(n.Addrs().Admin), TokenFile: o.Config.Edge.Admin.TokenFile, Config: c.Config}
		p.announced.Store(local.Notice())
		if err := dir.Announce(local); err != nil {
			o.Log.Warn(err.Error())
		}
		if !n.Restarted() { // else the former node has done so
			go greetWhenUp(ctx, screen(p.env.out), o, n)
		}
		return n, nil
	})
}

// ffmpegWarnings says how to get FFmpeg, while it is missing.
func ffmpegWarnings(cfg *config.Serve) problem.List {
	if !cfg.LacksFFmpeg() {
		return nil
	}
	return problem.List{problem.New(problem.FFmpegMissing, "",
		"FFmpeg is missing ("+cfg.Origin.Encoder.FFmpeg+"), and channels and uploaded videos need it: install it, as with apt-get install ffmpeg")}
}

// withPortFlag has the error of a listener name the flag and the short key that move it.
func withPortFlag(err error) error {
	part, ok := errors.AsType[*node.PartError](err)
	if !ok {
		return err
	}
	key, text, _ := strings.Cut(part.Err.Error(), ": ")
	port := config.PortOf(part.Part + "." + key)
	if port == "" {
		return err
	}
	if e, ok := errors.AsType[*listen.AddressError](err); ok { // without its advice, which names the long key
		text = e.Err.Error()
	}
	return fmt.Errorf("%s (choose another port with --%s PORT, or ports.%[2]s in the config file)", text, port)
}
