package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"weir/cmd/weir/doctor"
)

type doctorCmd struct {
	Config   []string `short:"c" sep:"none" xor:"config" placeholder:"FILE" help:"Config of a node on this machine. May be repeated (default: those in /etc/weir)."`
	NoConfig bool     `xor:"config" help:"Read no config, and so look up no name."`
	Viewers  int64    `default:"100000" placeholder:"N" help:"Viewers that this machine is to serve at once (default ${default})."`
	JSON     bool     `name:"json" help:"Print JSON, for scripts."`
}

// Help implements kong's HelpProvider.
func (doctorCmd) Help() string {
	return `Checks open files, memory, the listen backlog, local ports, socket buffers, connection tracking,
congestion control, large pages and the clock. With configs it also checks their host names, their disks
and FFmpeg's encoders. Each finding says why it matters and how to fix it. Nothing is changed.

Limits are those of the running nodes, else of their systemd units, else of this shell.

Exit codes: 0 no problem (there may be notes), 1 a problem was found, 2 wrong command line or config.

Examples:
  weir doctor
  weir doctor --viewers 5000 --config /etc/weir/edge.yaml
  weir doctor --no-config --json`
}

// mostViewers keeps the doctor's sums within what the kernel's settings can hold.
const mostViewers = 100_000_000

// Run implements the command.
func (c *doctorCmd) Run(ctx context.Context, e env) error {
	if c.Viewers < 1 || c.Viewers > mostViewers {
		return usageError{fmt.Errorf("--viewers: %d is out of range: allowed is 1 to %d", c.Viewers, mostViewers)}
	}
	configs := doctor.Configs{Files: c.Config, Dir: "/etc/weir"}
	if c.NoConfig {
		configs.Dir = ""
	}
	report, err := doctor.Examine(ctx, doctor.Options{Viewers: c.Viewers, Configs: configs, System: doctor.Local()})
	switch {
	case errors.Is(err, context.Canceled):
		return errors.New("interrupted")
	case err != nil:
		fmt.Fprintln(e.err, withAdvice(err))
		return exitCode(exitUsage)
	case c.JSON:
		out := json.NewEncoder(e.out)
		out.SetEscapeHTML(false)
		out.SetIndent("", "  ")
		err = out.Encode(report)
	default:
		_, err = fmt.Fprint(e.out, report)
	}
	if err == nil && report.Count(doctor.Problem) > 0 {
		return errFound
	}
	return err
}
