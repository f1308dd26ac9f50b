package main

import (
	"context"
	"errors"
	"time"

	"weir/internal/protocol/api"
)

type channelExtendCmd struct {
	Name          string        `arg:"" channel:"" help:"The channel."`
	By            time.Duration `arg:"" optional:"" default:"15m" help:"How much later it ends, as in 30m."`
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (channelExtendCmd) Help() string {
	return `Viewers and the encoder notice nothing. If the end has passed, the time counts from now, and the event goes on
air again. It also works for a channel of the config file, until that file gives the channel another end.

Examples:
  weir channel extend final
  weir channel extend final 30m`
}

// Run implements the command.
func (c *channelExtendCmd) Run(ctx context.Context, e env) error {
	if c.By <= 0 {
		return usageError{errors.New("extra time has to be more than 0s; weir channel end ends an event now")}
	}
	return c.change(e, func(client *api.Client) (api.Channel, error) { return client.Extend(ctx, c.Name, c.By) },
		func(x api.Channel) string {
			if x.Times() == nil {
				return c.Name + " has extra time."
			}
			return c.Name + " has extra time: it ends at " + at(x.Times().End, time.Now()) + "."
		})
}

// addEvent adds the times of a channel's event.
func addEvent(t *table, c *api.Channel, now time.Time) {
	e := c.Times()
	if e == nil {
		return
	}
	if !e.Start.IsZero() {
		t.line("start", at(e.Start, now))
	}
	if !e.End.IsZero() {
		t.line("end", at(e.End, now))
	}
	if e.EndsSoon {
		t.line("warning", "the end cuts a running feed: weir channel extend "+c.Name+" gives it extra time")
	}
}
