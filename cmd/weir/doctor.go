package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"weir/cmd/weir/internal/doctor"
	"weir/node/operations/headroom"
)

type doctorCmd struct {
	Config      []string `short:"c" sep:"none" xor:"config" placeholder:"FILE" help:"Config of a node on this machine. May be repeated (default: those in /etc/weir)."`
	NoConfig    bool     `xor:"config" help:"Read no config, and so look up no name."`
	Viewers     string   `placeholder:"N" help:"Viewers at once, as in 500000 or 500k: of the channel, or else of this machine (default 100000)."`
	Channel     string   `placeholder:"NAME" help:"Ask the running service whether it can carry the viewers of this channel."`
	Bitrate     string   `placeholder:"RATE" help:"With --channel: the mean bit rate of a viewer, as in 5Mbit/s (default: that of the best rendition)."`
	MPEGTS      string   `name:"mpegts" placeholder:"PERCENT" help:"With --channel: how many of the viewers play endless MPEG-TS, which no CDN takes (default: 33% with the Xtream Codes API)."`
	Ramp        string   `placeholder:"DURATION" help:"With --channel: within how long the viewers arrive. The slower, the more of them get the best quality (default: 30s)."`
	clientFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (doctorCmd) Help() string {
	return `Checks open files, memory, the listen backlog, local ports, socket buffers, connection tracking,
congestion control, large pages and the clock. With configs it also checks their host names, their disks
and FFmpeg's encoders. Each finding says why it matters and how to fix it. Nothing is changed.

Limits are those of the running nodes, else of their systemd units, else of this shell.

With --channel it checks the whole running service instead. The first line says yes or no, and how many
viewers the edges and CDNs carry at the best quality. The findings name an origin or an input without a
spare, certificates that expire before the event ends, and the last snapshot. Before the feed runs, give
the bit rate that you expect.

Exit codes: 0 no problem (there may be notes), 1 a problem was found or the answer is no, 2 wrong command
line or config.

Examples:
  weir doctor
  weir doctor --viewers 5000 --config /etc/weir/edge.yaml
  weir doctor --no-config --json
  weir doctor --channel final --viewers 500k --bitrate 5Mbit/s`
}

// Run implements the command.
func (c *doctorCmd) Run(ctx context.Context, e env) error {
	if c.Channel != "" {
		return c.judgeService(ctx, e)
	}
	if cmp.Or(c.Bitrate, c.MPEGTS, c.Ramp, c.Admin, c.AdminToken) != "" {
		return usageError{errors.New("--bitrate, --mpegts, --ramp, --admin and --admin-token are for the running service: name a channel by --channel")}
	}
	viewers, err := headroom.ParseViewers(cmp.Or(c.Viewers, "100000"))
	if err != nil {
		return usageError{fmt.Errorf("--viewers: %w", err)}
	}
	configs := doctor.Configs{Files: c.Config, Dir: "/etc/weir"}
	if c.NoConfig {
		configs.Dir = ""
	}
	report, err := doctor.Examine(ctx, doctor.Options{Viewers: viewers, Configs: configs, System: doctor.Local()})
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
