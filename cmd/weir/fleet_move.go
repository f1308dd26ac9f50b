package main

import (
	"cmp"
	"context"
	"fmt"

	"weir/internal/protocol/api"
)

type fleetMoveCmd struct {
	Channel       string `arg:"" help:"The channel's name."`
	Node          string `arg:"" help:"The name of a node or a pair, as weir fleet status shows it."`
	Force         bool   `help:"Do not check that the node can read the channel's input."`
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (fleetMoveCmd) Help() string {
	return `The node opens the channel's input first, so viewers of the steady form play on. The move is refused if the node
cannot read that input, has no room, or lacks what the channel needs. Use --force for a source that allows only
one connection.

Examples:
  weir fleet move news origin2`
}

// Run implements the command.
func (c *fleetMoveCmd) Run(ctx context.Context, e env) error {
	move := func(client *api.Client) (api.Moves, error) {
		return client.MoveChannel(ctx, c.Channel, api.MoveRequest{To: c.Node, Force: c.Force})
	}
	return explainNoFleet(callAPI(&c.operatorFlags, e, move, func(m api.Moves) error {
		return printMoves(e, m.Moves, "moved", fmt.Sprintf("Channel %s is on %s already.", c.Channel, c.Node))
	}))
}

type fleetRebalanceCmd struct {
	DryRun        bool `help:"Show the moves, and make none."`
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (fleetRebalanceCmd) Help() string {
	return `Run it after you have added a node. Channels move as with weir fleet move, until each node uses about the same
share of its capacity. A node that restarts gets its channels back without this command.

Examples:
  weir fleet rebalance --dry-run
  weir fleet rebalance`
}

// Run implements the command.
func (c *fleetRebalanceCmd) Run(ctx context.Context, e env) error {
	result := "moved"
	if c.DryRun {
		result = "would move"
	}
	refused := 0
	rebalance := func(client *api.Client) (api.Moves, error) {
		all, err := client.RebalanceFleet(ctx, c.DryRun)
		for _, m := range all.Moves {
			if m.Problem != "" {
				refused++
			}
		}
		return all, err
	}
	err := callAPI(&c.operatorFlags, e, rebalance, func(m api.Moves) error {
		return printMoves(e, m.Moves, result, "No move would make the load more even.")
	})
	if err == nil && refused > 0 {
		return fmt.Errorf("%d of the channels could not move", refused)
	}
	return explainNoFleet(err)
}

// printMoves prints each move with its problem or else with result. Without moves it prints none.
func printMoves(e env, moves []api.Move, result, none string) error {
	if len(moves) == 0 {
		_, err := fmt.Fprintln(e.out, none)
		return err
	}
	t := newTable("CHANNEL", "FROM", "TO", "RESULT")
	for _, m := range moves {
		t.line(m.Channel, dash(m.From), m.To, cmp.Or(m.Problem, result))
	}
	return t.print(e.out)
}
