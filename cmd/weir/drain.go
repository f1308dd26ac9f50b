package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"weir/internal/base/loop"
	"weir/internal/protocol/api"
)

type clusterDrainCmd struct {
	Edge      string        `arg:"" optional:"" help:"The edge's name, as weir cluster status shows it (default: this edge)."`
	Wait      time.Duration `default:"0s" placeholder:"DURATION" help:"Wait until the edge is empty, at most this long. Exit with 1 if it is not."`
	edgeFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (clusterDrainCmd) Help() string {
	return `The edge reports itself as not ready (/-/ready responds with 503), so that load balancers send no new viewers,
and its keys move to the other edges. It cuts nothing: it serves its viewers for as long as they stay, and
says how many are left and why. A reload does not end the drain; weir cluster undrain or a restart does.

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
	d, err := client.Drain(ctx, c.Edge)
	if err != nil {
		return err
	}
	if !c.JSON {
		fmt.Fprintf(e.out, "%s is drained: not ready, owns no keys, still serves its viewers.\nweir cluster undrain undoes that.\n", d.Node)
		sayUnheard(e, d)
	}
	sayNeeded(e, d)
	if c.Wait > 0 {
		if err := awaitEmpty(ctx, e, client, &d, c.Wait); err != nil {
			return err
		}
	}
	switch {
	case c.JSON:
		err = printJSON(e, d)
	case d.Remaining != nil:
		_, err = fmt.Fprintf(e.out, "%s has %v.\n", d.Node, d.Remaining)
	}
	if err == nil && c.Wait > 0 && hasViewers(d) {
		return fmt.Errorf("%s is not empty after %v, and stays drained: wait again, or stop it and cut those viewers off", d.Node, c.Wait)
	}
	return err
}

// How often awaitEmpty asks the edge, and how often at most it prints a count that has changed.
const (
	drainPollEvery     = 500 * time.Millisecond
	drainProgressEvery = 2 * time.Second
)

// awaitEmpty keeps d.Remaining up to date until the edge is empty, or the wait is over. It prints the progress.
func awaitEmpty(ctx context.Context, e env, client *api.Client, d *api.Drained, wait time.Duration) error {
	if d.Remaining == nil {
		_, err := fmt.Fprintf(e.err, "weir: %s runs an earlier release, which does not count its viewers, so nothing waits for them\n", d.Node)
		return err
	}
	if d.Remaining.IsEmpty() {
		return nil
	}
	waiting, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	var said api.Remaining
	var saidAt time.Time
	for now := range loop.Every(waiting, drainPollEvery) {
		if *d.Remaining != said && now.Sub(saidAt) >= drainProgressEvery {
			said, saidAt = *d.Remaining, now
			fmt.Fprintf(e.err, "weir: waiting for %s: %v\n", d.Node, said)
		}
		m, err := memberNamed(waiting, client, d.Node)
		switch {
		case waiting.Err() != nil:
		case err != nil:
			return fmt.Errorf("wait for the viewers of %s: %w", d.Node, err)
		case !isPresent(m):
			return fmt.Errorf("%s has gone before it was empty", d.Node)
		case m.Vitals == nil: // it may respond next time
		case m.Vitals.Ready:
			return fmt.Errorf("%s takes viewers again: it was undrained or restarted", d.Node)
		case m.Vitals.Remaining != nil:
			d.Remaining = m.Vitals.Remaining
		}
		if d.Remaining.IsEmpty() {
			return nil
		}
	}
	return ctx.Err()
}

// memberNamed returns an edge of the cluster, and without a name the one that responds; nil: there is none.
func memberNamed(ctx context.Context, client *api.Client, edge string) (*api.Member, error) {
	c, err := client.Cluster(ctx)
	if i := slices.IndexFunc(c.Members, func(m api.Member) bool { return m.Name == edge || edge == "" && m.Self }); i >= 0 {
		return &c.Members[i], err
	}
	return nil, err
}

func hasViewers(d api.Drained) bool { return d.Remaining != nil && !d.Remaining.IsEmpty() }

func isPresent(m *api.Member) bool { return m != nil && m.State != "lost" }

// drainBeforeLeaving drains the edge of a machine, and waits for its viewers. undo puts it back into service, for a removal
// that is refused. It does nothing for an edge that does not respond.
func drainBeforeLeaving(ctx context.Context, e env, client *api.Client, edge string, wait time.Duration) (undo func() error, _ error) {
	undo = func() error { return nil }
	m, err := memberNamed(ctx, client, edge)
	if err != nil || !isPresent(m) || m.Vitals == nil {
		return undo, err
	}
	d, err := client.Drain(ctx, edge)
	if err != nil {
		return undo, err
	}
	if m.Vitals.Ready {
		undo = func() error {
			_, err := client.Undrain(context.WithoutCancel(ctx), edge)
			return err
		}
	}
	sayNeeded(e, d)
	if err := awaitEmpty(ctx, e, client, &d, wait); err != nil {
		return undo, err
	}
	if hasViewers(d) {
		fmt.Fprintf(e.err, "weir: after %v, %s has %v, who are now cut off\n", wait, d.Node, d.Remaining)
	}
	return undo, nil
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
	return callAPI(&c.edgeFlags, e, func(client *api.Client) (api.Drained, error) { return client.Undrain(ctx, c.Edge) },
		func(d api.Drained) error {
			_, err := fmt.Fprintf(e.out, "%s is undrained: ready, and owns keys again.\n", d.Node)
			sayUnheard(e, d)
			return err
		})
}

// sayUnheard prints that no other edge knows yet, if so.
func sayUnheard(e env, d api.Drained) {
	if !d.Told {
		fmt.Fprintf(e.out, "No other edge knows yet (%s): they will within seconds, unless gossip is cut off.\n", d.Warning)
	}
}

// sayNeeded warns if the other edges cannot replace the drained one.
func sayNeeded(e env, d api.Drained) {
	if d.Needed != "" {
		fmt.Fprintf(e.err, "weir: %s\n", d.Needed)
	}
}
