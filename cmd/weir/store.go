package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strconv"
	"time"

	"weir/internal/protocol/api"
)

type storeCmd struct {
	Adopt     storeAdoptCmd     `cmd:"" help:"Make a foreign or restored store belong to its pair and its bucket."`
	Move      storeMoveCmd      `cmd:"" help:"Move the records of an origin or a pair into the database of a fleet."`
	Conflicts storeConflictsCmd `cmd:"" help:"List the changes that lost a conflict and are kept."`
	Restore   storeRestoreCmd   `cmd:"" help:"Put a change that lost a conflict in force."`
	Discard   storeDiscardCmd   `cmd:"" help:"Delete a change that lost a conflict."`
	Kept      storeKeptCmd      `cmd:"" help:"List, take back or discard the subscribers that only edges had."`
}

type storeAdoptCmd struct {
	Yes bool `short:"y" help:"Confirm: required on a terminal."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (storeAdoptCmd) Help() string {
	return `Run it against the origin whose store.dir is foreign or was restored from a copy, as /-/ready says. That
store adds what only it has to the other origin and the bucket. Where they differ it yields, and keeps
its own record as a conflict. If store.dir is wrong, correct that instead.

It also accepts a store that has started empty beside the snapshots of a former one.

In a fleet, it fills a database that is empty or another fleet's from this node's local copy.

Examples:
  weir store adopt --yes --admin http://origin2:9180 --admin-token admin.token`
}

// Run implements the command.
func (c *storeAdoptCmd) Run(ctx context.Context, e env) error {
	if err := confirm(e, c.Yes, "this merges the store of "+cmp.Or(c.Admin, os.Getenv(envAdmin), "this machine's origin")+" with those of its pair and its bucket"); err != nil {
		return err
	}
	return callAPI(&c.operatorFlags, e, func(client *api.Client) (api.Adoption, error) { return client.Adopt(ctx) }, func(a api.Adoption) error {
		if !a.Adopted {
			_, err := fmt.Fprintln(e.out, "Nothing has changed: this origin has not found its store foreign or restored. weir status says if the other origin's is.")
			return err
		}
		fmt.Fprintln(e.out, "The store is adopted: it adds what only it had, and has yielded where the records differed.")
		return printConflicts(e, a.Conflicts)
	})
}

type storeConflictsCmd struct {
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *storeConflictsCmd) Run(ctx context.Context, e env) error {
	return callAPI(&c.operatorFlags, e, func(client *api.Client) (api.Conflicts, error) { return client.Conflicts(ctx) },
		func(a api.Conflicts) error { return printConflicts(e, a.Conflicts) })
}

func printConflicts(e env, all []api.Conflict) error {
	if len(all) == 0 {
		_, err := fmt.Fprintln(e.out, "No conflicts.")
		return err
	}
	t := newTable("ID", "KIND", "NAME", "MADE", "CHANGE", "VERSION", "TITLE")
	for _, c := range all {
		made, change, title := "-", "set", "-"
		if !c.Made.IsZero() {
			made = c.Made.UTC().Format(time.DateTime + "Z")
		}
		if c.Removal {
			change = "removal"
		}
		if c.Title != "" {
			title = strconv.Quote(c.Title)
		}
		t.line(c.ID, c.Kind, c.Name, made, change, dash(c.Version), title)
	}
	if err := t.print(e.out); err != nil {
		return err
	}
	values, differ := newTable("ID", "FIELD", "IN FORCE", "LOST"), false
	for _, c := range all {
		differ = addDifferences(values, c.ID, c.Differences) || differ
	}
	if differ {
		fmt.Fprintln(e.out)
		if err := values.print(e.out); err != nil {
			return err
		}
	}
	_, err := fmt.Fprintln(e.out, "\nThese changes lost, and are kept: weir store restore ID puts one in force, weir store discard ID deletes it.")
	return err
}

// addDifferences adds a line for each difference and reports whether there was one.
func addDifferences(t *table, of string, all []api.Difference) (added bool) {
	for _, d := range all {
		t.line(printable(of), dash(printable(d.Field)), dash(printable(d.Now)), dash(printable(d.Other)))
	}
	return len(all) > 0
}

// conflictArgs are common to the commands that settle a conflict.
type conflictArgs struct {
	ID  string `arg:"" help:"The conflict, as weir store conflicts names it."`
	Yes bool   `short:"y" help:"Confirm: required on a terminal."`

	operatorFlags `embed:""`
}

type storeRestoreCmd struct {
	conflictArgs `embed:""`
}

// Help implements kong's HelpProvider.
func (storeRestoreCmd) Help() string {
	return `The change replaces the fields that weir store conflicts shows, on both origins of a pair.
What it replaces is not kept.`
}

// Run implements the command.
func (c *storeRestoreCmd) Run(ctx context.Context, e env) error {
	return c.settle(ctx, e, (*api.Client).Restore, "this replaces what is in force by the change of conflict ", "is in force")
}

type storeDiscardCmd struct {
	conflictArgs `embed:""`
}

// Help implements kong's HelpProvider.
func (storeDiscardCmd) Help() string {
	return `What is in force stays. The files of a discarded video or asset are erased later.`
}

// Run implements the command.
func (c *storeDiscardCmd) Run(ctx context.Context, e env) error {
	return c.settle(ctx, e, (*api.Client).Discard, "this deletes the change of conflict ", "is discarded")
}

func (c *conflictArgs) settle(ctx context.Context, e env, request func(*api.Client, context.Context, string) (api.Conflict, error), warning, result string) error {
	if err := confirm(e, c.Yes, warning+c.ID); err != nil {
		return err
	}
	return callAPI(&c.operatorFlags, e, func(client *api.Client) (api.Conflict, error) { return request(client, ctx, c.ID) }, func(a api.Conflict) error {
		change := "change"
		if a.Removal {
			change = "removal"
		}
		_, err := fmt.Fprintf(e.out, "The kept %s of %s %s %s.\n", change, a.Kind, a.Name, result)
		return err
	})
}
