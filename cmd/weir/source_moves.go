package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"weir/internal/protocol/api"
)

type sourceMovesArgs struct {
	sourceArg `embed:""`
	Channels  []string `arg:"" optional:"" help:"Only these channels (default: all whose moves wait)."`
}

type sourceAcceptCmd struct {
	sourceMovesArgs `embed:""`
}

// Run implements the command.
func (c *sourceAcceptCmd) Run(ctx context.Context, e env) error {
	return c.decide(ctx, e, "accepted", func(names []string) api.SourceSettings { return api.SourceSettings{AcceptMoves: names} })
}

type sourceDeclineCmd struct {
	sourceMovesArgs `embed:""`
}

// Run implements the command.
func (c *sourceDeclineCmd) Run(ctx context.Context, e env) error {
	return c.decide(ctx, e, "declined", func(names []string) api.SourceSettings { return api.SourceSettings{DeclineMoves: names} })
}

// decide sends a decision on the chosen moves, and prints them.
func (c *sourceMovesArgs) decide(ctx context.Context, e env, done string, decision func(names []string) api.SourceSettings) error {
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (chosen api.SourceChannels, err error) {
		all, err := a.SourceChannels(ctx, c.Name)
		if err != nil {
			return chosen, err
		}
		names := slices.Clone(c.Channels)
		for _, x := range all.Channels {
			if x.Move == nil {
				continue
			}
			if len(c.Channels) == 0 && !x.Move.Declined {
				names = append(names, x.Channel)
			}
			if slices.Contains(names, x.Channel) {
				chosen.Channels = append(chosen.Channels, x)
			}
		}
		chosen.Total = len(chosen.Channels)
		_, err = a.ChangeSource(ctx, c.Name, decision(names))
		return chosen, err
	}, func(e env, chosen api.SourceChannels) error {
		if chosen.Total == 0 {
			_, err := fmt.Fprintf(e.out, "No move of source %s waits.\n", c.Name)
			return err
		}
		t := newTable("CHANNEL", strings.ToUpper(done)+" MOVE")
		for _, x := range chosen.Channels {
			t.line(x.Channel, moveText(x.Move))
		}
		return t.print(e.out)
	})
}

// moveText says between which groups and packages a list moves a channel.
func moveText(m *api.GroupMove) string {
	list := func(names []string) string { return dash(printable(strings.Join(names, ", "))) }
	return fmt.Sprintf("from %s (packages: %s) to %s (packages: %s)", list(m.From), list(m.FromPackages), list(m.To), list(m.ToPackages))
}
