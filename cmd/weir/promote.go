package main

import (
	"context"
	"errors"
	"fmt"

	"weir/node/operations/takeover"
	"weir/origin/backup"
)

type promoteCmd struct {
	Yes bool `help:"Do not ask."`

	storeDirFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (promoteCmd) Help() string {
	return `Run it on the machine of a copy that weir restore --trial has made, once production has stopped. It names what
the copy takes over, and asks at a terminal. The copy is production from its next start on, with all that you
have changed in it.

Examples:
  weir promote
  weir promote --state /srv/trial --config trial.yaml --yes`
}

// Run implements the command.
func (c *promoteCmd) Run(ctx context.Context, e env) error {
	_, store, err := c.load()
	if err != nil {
		return err
	}
	if isTrial, err := backup.IsTrial(store.Dir); err != nil {
		return withAdvice(err, store.Dir)
	} else if !isTrial {
		return fmt.Errorf("%s is no trial copy", covered(store))
	}
	if err := confirmTakeover(ctx, e, c.Yes, c.effective(), store); err != nil {
		return err
	}
	if err := backup.Promote(store.Dir); err != nil {
		return withAdvice(err, store.Dir)
	}
	_, err = fmt.Fprintf(e.out, "%s is production from its next start on. If weir runs, restart it: weir restart\n", covered(store))
	return err
}

var errNotConfirmed = usageError{errors.New("nothing was changed: confirm with --yes, or try a copy with weir restore --trial")}

// confirmTakeover names what a copy does as production, and asks at a terminal.
func confirmTakeover(ctx context.Context, e env, yes bool, effective []byte, stored backup.Contents) error {
	lines, err := takeover.List(ctx, effective, stored)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	fmt.Fprintln(e.err, "Once it is started, this copy acts as production. It")
	for _, line := range append([]string{"accepts the service's links, logins and stream keys"}, lines...) {
		fmt.Fprintf(e.err, "  - %s\n", printable(line))
	}
	if err != nil {
		fmt.Fprintf(e.err, "  - may do more, since not all could be read: %s\n", printable(err.Error()))
	}
	if yes || !atTerminal(e) || agrees(e, "the machine that it replaces must have stopped") {
		return nil
	}
	return errNotConfirmed
}
