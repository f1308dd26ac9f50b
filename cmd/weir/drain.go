package main

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"weir/internal/protocol/api"
	"weir/node/operations/drain"
)

type clusterDrainCmd struct {
	Edge      string        `arg:"" optional:"" help:"The edge's name, as weir cluster status shows it (default: this edge)."`
	Wait      time.Duration `default:"0s" placeholder:"DURATION" help:"Wait until the edge is empty, at most this long. Exit with 1 if it is not."`
	UntilStop bool          `help:"Also end the drain when the edge stops or restarts, as a preStop hook needs."`
	edgeFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (clusterDrainCmd) Help() string {
	return `The edge reports itself as not ready (/-/ready responds with 503), so that load balancers send no new viewers,
and its keys move to the other edges. It cuts nothing: it serves its viewers for as long as they stay, and
says how many are left and why. The drain lasts until weir cluster undrain, also through a restart.

Examples:
  weir cluster drain
  weir cluster drain edge2 --wait 30m
  weir cluster drain --wait 1m --admin http://edge2:9190 --admin-token admin.token`
}

// Run implements the command.
func (c *clusterDrainCmd) Run(ctx context.Context, e env) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	order := api.Drain
	if c.UntilStop {
		order = api.DrainUntilStop
	}
	d, err := client.OrderDrain(ctx, c.Edge, order)
	if err != nil {
		return err
	}
	if !c.JSON {
		fmt.Fprintf(e.out, "%s is drained: not ready, owns no keys, still serves its viewers.\nweir cluster undrain undoes that.\n", d.Node)
		sayUnheard(e, d)
	}
	if d.Needed != "" {
		fmt.Fprintf(e.err, "weir: %s\n", d.Needed)
	}
	if !d.Lasts && d.Unsaved == "" && !c.UntilStop { // COMPAT(1.2): no drain of such an edge lasts
		fmt.Fprintf(e.err, "weir: %s takes viewers again after a stop, since it has no cluster.state_dir or runs an earlier release\n", d.Node)
	}
	if c.Wait > 0 {
		if err := waiterOf(e, client, c.Wait).AwaitEmpty(ctx, &d); err != nil {
			return err
		}
	}
	switch {
	case c.JSON:
		err = printJSON(e, d)
	case d.Remaining != nil:
		_, err = fmt.Fprintf(e.out, "%s has %v.\n", d.Node, d.Remaining)
	}
	if err == nil && c.Wait > 0 && d.HasViewers() {
		return fmt.Errorf("%s is not empty after %v, and stays drained: wait again, or stop it and cut those viewers off", d.Node, c.Wait)
	}
	return cmp.Or(err, unsavedDrain(d))
}

// unsavedDrain returns an error if the edge has applied a change, and could not store it.
func unsavedDrain(d api.Drained) error {
	if d.Unsaved == "" {
		return nil
	}
	return fmt.Errorf("%s: %s", d.Node, d.Unsaved)
}

// waiterOf returns what waits for an edge's viewers, and prints the progress.
func waiterOf(e env, client *api.Client, wait time.Duration) drain.Waiter {
	say := func(format string, args ...any) { fmt.Fprintf(e.err, "weir: "+format+"\n", args...) }
	return drain.Waiter{Edges: client, Wait: wait, Say: say}
}

type clusterUndrainCmd struct {
	Edge      string `arg:"" optional:"" help:"The edge's name (default: this edge)."`
	edgeFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (clusterUndrainCmd) Help() string {
	return `Examples:
  weir cluster undrain`
}

// Run implements the command.
func (c *clusterUndrainCmd) Run(ctx context.Context, e env) error {
	var d api.Drained
	undrain := func(client *api.Client) (_ api.Drained, err error) {
		d, err = client.OrderDrain(ctx, c.Edge, api.Undrain)
		return d, err
	}
	err := callAPI(&c.edgeFlags, e, undrain, func(d api.Drained) error {
		_, err := fmt.Fprintf(e.out, "%s is undrained: ready, and owns keys again.\n", d.Node)
		sayUnheard(e, d)
		return err
	})
	return cmp.Or(err, unsavedDrain(d))
}

// sayUnheard prints that no other edge knows yet, if so.
func sayUnheard(e env, d api.Drained) {
	if !d.Told {
		fmt.Fprintf(e.out, "No other edge knows yet (%s): they will within seconds, unless gossip is cut off.\n", d.Warning)
	}
}
