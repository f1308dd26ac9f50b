package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"weir/internal/protocol/api"
)

type fleetCmd struct {
	Status    fleetStatusCmd    `cmd:"" help:"Show the origins and encoder machines, their load, and the channels that fit nowhere."`
	Move      fleetMoveCmd      `cmd:"" help:"Move a channel to another node."`
	Rebalance fleetRebalanceCmd `cmd:"" help:"Move channels until the nodes' load is even."`
	Drain     fleetDrainCmd     `cmd:"" help:"Move a node's channels to others that have room, and keep new ones away."`
	Undrain   fleetUndrainCmd   `cmd:"" help:"Undo drain."`
	Remove    fleetRemoveCmd    `cmd:"" help:"Forget a node that is dead and will not return."`
}

type fleetStatusCmd struct {
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (fleetStatusCmd) Help() string {
	return `Any node of the fleet gives the same result. LOAD is what encoding its channels is reckoned to cost, and
what it offers, in percent of a core. weir channel list shows where each channel is.

Examples:
  weir fleet status
  weir fleet status --json | jq -r '.nodes[] | select(.state != "alive") | .name'`
}

// Run implements the command.
func (c *fleetStatusCmd) Run(ctx context.Context, e env) error {
	return callFleet(&c.operatorFlags, e, func(client *api.Client) (api.Fleet, error) { return client.Fleet(ctx) })
}

type fleetNodeArgs struct {
	Node          string `arg:"" help:"The node's name, as weir fleet status shows it."`
	operatorFlags `embed:""`
}

type fleetDrainCmd struct {
	fleetNodeArgs `embed:""`
	Force         bool `help:"Do not check that the other nodes can read the channels' inputs."`
}

type (
	fleetUndrainCmd fleetNodeArgs
	fleetRemoveCmd  fleetNodeArgs
)

// Help implements kong's HelpProvider.
func (fleetDrainCmd) Help() string {
	return `The node stays drained after a restart. A channel that fits nowhere else stays on it. A node that is
stopped hands its channels over by itself. The drain is refused if a channel's next node cannot read its input.

Examples:
  weir fleet drain origin2`
}

// Run implements the command.
func (c *fleetDrainCmd) Run(ctx context.Context, e env) error {
	return callFleet(&c.operatorFlags, e, func(client *api.Client) (api.Fleet, error) {
		if c.Force {
			return client.ForceDrainNode(ctx, c.Node)
		}
		return client.DrainNode(ctx, c.Node, true)
	})
}

// Help implements kong's HelpProvider.
func (fleetUndrainCmd) Help() string {
	return `The channels that the node had return to it after fleet.return_after.

Examples:
  weir fleet undrain origin2`
}

// Run implements the command.
func (c *fleetUndrainCmd) Run(ctx context.Context, e env) error {
	return callFleet(&c.operatorFlags, e, func(client *api.Client) (api.Fleet, error) { return client.DrainNode(ctx, c.Node, false) })
}

// Help implements kong's HelpProvider.
func (fleetRemoveCmd) Help() string {
	return `The channels that only its config file has go with it. A dead node is also forgotten after a day.

Examples:
  weir fleet remove origin2`
}

// Run implements the command.
func (c *fleetRemoveCmd) Run(ctx context.Context, e env) error {
	return callFleet(&c.operatorFlags, e, func(client *api.Client) (api.Fleet, error) { return client.RemoveNode(ctx, c.Node) })
}

// callFleet makes a request about a fleet, and prints its nodes.
func callFleet(f *operatorFlags, e env, call func(*api.Client) (api.Fleet, error)) error {
	err := callAPI(f, e, call, func(all api.Fleet) error {
		t := newTable("NODE", "STATE", "ROLE", "CHANNELS", "LOAD", "LABELS", "VERSION", "ADDRESS")
		problems := all.Problems
		for _, n := range all.Nodes {
			role := "encoder"
			if n.Pair != "" {
				role = "origin of pair " + n.Pair
			} else if n.Origin {
				role = "origin"
			}
			t.line(n.Name, n.State, role, n.Channels, fmt.Sprintf("%.0f of %.0f", n.Load, n.Capacity), dash(strings.Join(n.Labels, ",")), dash(n.Version), n.Address)
			if n.Trouble != "" {
				problems = append(problems, "node "+n.Name+": "+n.Trouble)
			}
		}
		if err := t.print(e.out); err != nil || len(problems)+len(all.Moves) == 0 {
			return err
		}
		fmt.Fprintln(e.out)
		t = newTable()
		for _, p := range problems {
			t.line("problem", p)
		}
		for _, m := range all.Moves {
			t.line("returning", fmt.Sprintf("channel %s, from %s to %s", m.Channel, m.From, m.To))
		}
		return t.print(e.out)
	})
	return explainNoFleet(err)
}

// explainNoFleet replaces the error of a node that lacks an operation about a fleet.
func explainNoFleet(err error) error {
	if e, ok := errors.AsType[*api.Error](err); ok && e.Reason == "no_such_path" {
		return errors.New("this node is in no fleet: it has no database (docs/fleet.md)")
	}
	return err
}

// placementOf says where in a fleet a channel runs.
func placementOf(p *api.Placement) string {
	switch {
	case p == nil || p.Origin == "":
		return "none"
	case p.Encoder != "" && p.Encoder != p.Origin:
		return p.Origin + ", encoded on " + p.Encoder
	}
	return p.Origin
}
