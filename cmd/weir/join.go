package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"

	"weir/internal/protocol/api"
	"weir/internal/storage/records/postgres"
	"weir/node/config"
	"weir/node/control/membership"
	"weir/node/control/settings"
	"weir/node/system/statedir"
)

const envInvitation = "WEIR_INVITATION"

type joinCmd struct {
	Invitation []string `arg:"" optional:"" sep:"none" help:"What weir invite has printed, or - to read it from standard input (default: $$WEIR_INVITATION)."`

	Name       string `placeholder:"NAME" help:"This machine's name in the service (default: its host name)."`
	Address    string `placeholder:"HOST" help:"The address at which the other machines reach this one (default: the one from which it reaches the origin)."`
	PublicHost string `placeholder:"HOST" help:"The name or address to which viewers are redirected (default: by the setting steering.host_pattern, or this machine's public address)."`
	Zone       string `placeholder:"NAME" help:"The zone of this machine's edge (default: that of the invitation, a zone near it, or else a new one)."`
	Foreground bool   `xor:"start" help:"Serve in this process, also where the package's service is installed."`
	NoStart    bool   `xor:"start" help:"Only store what the machine needs. The next weir serve completes the join."`

	Serve serveCmd `embed:""`
}

// Help implements kong's HelpProvider.
func (joinCmd) Help() string {
	return `Takes an invitation that weir invite or the page has made, and serves in its role. With the package and sudo it
starts the service, now and at each boot. Otherwise, or with a flag of weir serve, it serves in this process.
The same command, or weir serve, starts the machine again later, and goes on with a join that was interrupted.

Exit codes: 0 done or stopped on request, 1 failed, 2 wrong command line or config, 3 the machine has left.

Examples:
  sudo weir join weir1-...
  weir join weir1-... --name edge2 --state /srv/weir
  weir join - <invitation.txt`
}

// Run implements the command.
func (c *joinCmd) Run(ctx context.Context, e env) error {
	invitation, err := c.readInvitation(e)
	if err != nil {
		return usageError{err}
	}
	if err := c.hideInvitation(invitation); err != nil {
		return err
	}
	if !c.Foreground && !c.NoStart && c.Serve == (serveCmd{}) && hasService(ctx) {
		return c.joinService(ctx, e, invitation)
	}
	if err := c.join(ctx, e, invitation); err != nil || c.NoStart {
		return withLeft(e, err)
	}
	return c.Serve.Run(ctx, e)
}

// hideInvitation starts the command again without the invitation among its arguments, which all users can read.
func (c *joinCmd) hideInvitation(invitation membership.Invitation) error {
	if first := cmp.Or(c.Invitation...); first == "" || first == "-" || !slices.Contains(os.Args, first) {
		return nil
	}
	self, err := os.Executable()
	if err == nil {
		args := slices.Clone(os.Args)
		slices.Reverse(args) // a pasted command has the words weir and join again
		for _, word := range c.Invitation {
			i := slices.Index(args, word)
			args = slices.Delete(args, i, i+1)
		}
		slices.Reverse(args)
		err = syscall.Exec(self, args, append(os.Environ(), envInvitation+"="+invitation.Text()))
	}
	return fmt.Errorf("hide the invitation from other users: %w; give it on standard input to weir join -", err)
}

func (c *joinCmd) readInvitation(e env) (membership.Invitation, error) {
	text := cmp.Or(strings.Join(c.Invitation, " "), os.Getenv(envInvitation))
	if err := os.Unsetenv(envInvitation); err != nil { // FFmpeg need not have it
		return membership.Invitation{}, err
	}
	switch text {
	case "":
		return membership.Invitation{}, errors.New("the invitation is missing: make one with weir invite on the first machine, or in its page under Machines")
	case "-":
		raw, err := io.ReadAll(io.LimitReader(e.in, 16<<10))
		if err != nil {
			return membership.Invitation{}, fmt.Errorf("read the invitation: %w", err)
		}
		text = string(raw)
	}
	return membership.ParseInvitation(text)
}

// join stores what the machine needs in its state directory.
func (c *joinCmd) join(ctx context.Context, e env, invitation membership.Invitation) error {
	cfg, err := config.OwnServe(c.Serve.Config, c.Serve.flags()...)
	if err != nil {
		return withAdvice(usageError{err})
	}
	o := membership.JoinOptions{Invitation: invitation, Config: cfg, Name: c.Name, Address: c.Address,
		PublicHost: c.PublicHost, Zone: c.Zone, Check: c.checkStart}
	if running, err := statedir.Find(cfg.State); err == nil {
		return c.checkRunning(o, running)
	}
	dir, err := statedir.Lock(cfg.State)
	if err != nil {
		return withAdvice(err, cfg.State)
	}
	defer dir.Close()
	self, err := membership.Join(ctx, o)
	if err != nil && ctx.Err() != nil {
		return errors.New("the join was interrupted, and no machine relies on this one yet: the same command goes on with it")
	} else if err != nil {
		return withAdvice(err, cfg.State)
	}
	_, err = fmt.Fprintf(e.out, "This machine is the %s %s, at %s.\n", self.Role, self.Name, self.Address)
	c.sayZone(e)
	if problem := c.checkHTTPS(); problem != nil {
		fmt.Fprintf(e.err, "warning: %v\n", problem)
	}
	return err
}

// sayZone names the zone of the machine's edge, which the join may have chosen.
func (c *joinCmd) sayZone(e env) {
	if cfg, err := c.configWithSettings(); err == nil && cfg.Edge.Cluster.Zone != "" { // checkHTTPS reports the error
		fmt.Fprintf(e.out, "Its edge is in the zone %s.\n", cfg.Edge.Cluster.Zone)
	}
}

// checkHTTPS returns an error if viewers come by HTTPS, and the machine has received no certificate. That is so when a
// proxy serves the first machine's HTTPS.
func (c *joinCmd) checkHTTPS() error {
	cfg, err := c.configWithSettings()
	if err != nil {
		return err
	}
	edge := &cfg.Edge
	hasHTTPS := edge.TLS.On() || edge.Domain.Name != ""
	if cfg.Role() == api.PartEncoder || hasHTTPS || !strings.HasPrefix(edge.PublicURL, "https://") {
		return nil
	}
	return fmt.Errorf("viewers come to %s (public_url), but this machine has no certificate, and serves plain HTTP on %s. "+
		"Do not add it to that name in DNS. Add it to the proxy that serves your HTTPS, and list that proxy in edge.clients.trusted_proxies (docs/proxy.md)",
		edge.PublicURL, edge.Listen)
}

// configWithSettings returns the config with which a joined edge or origin starts.
func (c *joinCmd) configWithSettings() (*config.Serve, error) {
	cfg, _, err := config.CheckServe(c.Serve.Config, c.Serve.flags()...)
	if err != nil {
		return nil, err
	}
	file := settings.FileOf(cfg, false)
	if cfg.Role() == api.PartEdge {
		file = settings.FileOf(&cfg.Edge, false)
	}
	saved, err := settings.ReadSaved(file)
	if err != nil {
		return nil, fmt.Errorf("read the service's settings in %s: %w", file, err)
	}
	cfg, _, err = config.Fit(cfg, saved)
	return cfg, err
}

// checkRunning says why a machine whose node runs cannot join. To one that has joined, --no-start has nothing to do.
func (c *joinCmd) checkRunning(o membership.JoinOptions, running statedir.Node) error {
	if err := o.CheckRunning(); err != nil {
		return err
	}
	if c.NoStart {
		return nil
	}
	return fmt.Errorf("this machine has joined already, and runs on %s", running.State)
}

// checkStart returns why the node would not start with what it has received, before other machines rely on it.
func (c *joinCmd) checkStart(ctx context.Context) error {
	cfg, _, err := config.CheckServe(c.Serve.Config, c.Serve.flags()...)
	if err != nil {
		return err
	}
	if err := cfg.CheckPorts(c.checkFree); err != nil {
		return err
	}
	if cfg.Role() == api.PartEncoder && cfg.LacksFFmpeg() {
		return ffmpegWarnings(cfg)[0]
	}
	if !cfg.Origin.InFleet() {
		return nil
	}
	db, err := postgres.Open(ctx, postgres.Options{URL: cfg.Origin.DatabaseURL()})
	if err != nil {
		return fmt.Errorf("this machine does not reach the service's database: %w", err)
	}
	return db.Close()
}

// checkFree returns why the node could not listen on an address. The package's service may open more ports than its user.
func (c *joinCmd) checkFree(network, address string) (err error) {
	var socket io.Closer
	if network == "udp" {
		socket, err = net.ListenPacket(network, address)
	} else {
		socket, err = net.Listen(network, address)
	}
	if err == nil {
		return socket.Close()
	}
	if c.NoStart && errors.Is(err, syscall.EACCES) {
		return nil
	}
	return err
}

// withLeft gives the end of a machine that has left its own exit code, at which systemd does not start it again.
func withLeft(e env, err error) error {
	if !errors.Is(err, membership.ErrLeft) {
		return err
	}
	fmt.Fprintf(e.err, "weir: %v\n", err)
	return exitCode(exitLeft)
}
