package main

import (
	"context"
	"fmt"

	"weir/internal/protocol/api"
)

type storeKeptCmd struct {
	List    keptListCmd    `cmd:"" default:"withargs" help:"List the subscribers and packages that only edges had."`
	Take    keptTakeCmd    `cmd:"" help:"Take them back into the store."`
	Discard keptDiscardCmd `cmd:"" help:"Have edges go by the store again."`
}

type keptListCmd struct {
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (keptListCmd) Help() string {
	return `An origin that was restored, or has been off, lacks the latest changes. Edges send it those that they have,
and they stay in force. The list empties by itself if the other origin of a pair brings them.

Examples:
  weir store kept`
}

// Run implements the command.
func (c *keptListCmd) Run(ctx context.Context, e env) error {
	return callAPI(&c.operatorFlags, e, func(client *api.Client) (api.KeptChanges, error) { return client.Kept(ctx) }, func(a api.KeptChanges) error {
		if a.Total == 0 {
			_, err := fmt.Fprintln(e.out, "The store has all that edges have.")
			return err
		}
		t := newTable("NAME", "FIELD", "IN FORCE", "IN THE STORE")
		for _, k := range a.Changes {
			if name := k.Kind + " " + k.Name; !addDifferences(t, name, k.Differences) {
				t.line(printable(name), "-", k.Change, "-")
			}
		}
		if err := t.print(e.out); err != nil {
			return err
		}
		_, err := fmt.Fprintf(e.out, "\nOnly edges had these changes (%d in all): weir store kept take stores them, weir store kept discard undoes them.\n", a.Total)
		return err
	})
}

// keptArgs are common to the commands that settle those changes.
type keptArgs struct {
	Names []string `arg:"" optional:"" help:"The subscribers or packages (default: all)."`
	Yes   bool     `short:"y" help:"Confirm: required on a terminal."`

	operatorFlags `embed:""`
}

type keptTakeCmd struct {
	keptArgs `embed:""`
}

// Help implements kong's HelpProvider.
func (keptTakeCmd) Help() string {
	return `Their passwords, links and packages stay. Edges have neither notes nor external IDs, so new subscribers come
back without those. Do not do this while the other origin of a pair is only away: it brings all of them.

Examples:
  weir store kept take --yes`
}

// Run implements the command.
func (c *keptTakeCmd) Run(ctx context.Context, e env) error {
	return c.settle(ctx, e, (*api.Client).TakeBackKept, "this stores what only edges had", "Changes that the store has taken back")
}

type keptDiscardCmd struct {
	keptArgs `embed:""`
}

// Help implements kong's HelpProvider.
func (keptDiscardCmd) Help() string {
	return `Subscribers whom only edges had can no longer watch, and renewals that only edges had are undone.

Examples:
  weir store kept discard ann --yes`
}

// Run implements the command.
func (c *keptDiscardCmd) Run(ctx context.Context, e env) error {
	return c.settle(ctx, e, (*api.Client).DiscardKept, "this undoes what only edges had, for good", "Changes that are discarded")
}

func (c *keptArgs) settle(ctx context.Context, e env, request func(*api.Client, context.Context, api.KeptRequest) (api.KeptSettled, error), warning, result string) error {
	if err := confirm(e, c.Yes, warning); err != nil {
		return err
	}
	ask := func(client *api.Client) (api.KeptSettled, error) {
		return request(client, ctx, api.KeptRequest{Names: c.Names})
	}
	return callAPI(&c.operatorFlags, e, ask, func(a api.KeptSettled) error {
		_, err := fmt.Fprintf(e.out, "%s: %d.\n", result, a.Count)
		return err
	})
}
