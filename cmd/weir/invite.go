package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/node/control/membership"
)

type inviteCmd struct {
	Edge     inviteEdgeCmd     `cmd:"" help:"Invite a machine that serves viewers."`
	Origin   inviteOriginCmd   `cmd:"" help:"Invite a machine that can run the service without this one."`
	Encoder  inviteEncoderCmd  `cmd:"" help:"Invite a machine that only encodes."`
	List     inviteListCmd     `cmd:"" help:"List the invitations that have not expired."`
	Withdraw inviteWithdrawCmd `cmd:"" help:"Make an invitation useless."`
}

type inviteFlags struct {
	Expires time.Duration `default:"1h" placeholder:"DURATION" help:"For how long the invitation works, up to 366d (default: ${default})."`
	Address string        `placeholder:"HOST" help:"The address at which other machines reach this one (default: its private address)."`

	operatorFlags `embed:""`
}

type zoneFlag struct {
	Zone string `placeholder:"NAME" help:"The zone of the new machine's edge (default: a zone near it, or else a new one)."`
}

type (
	inviteEdgeCmd struct {
		Reusable    bool `help:"Let any number of machines use it, for autoscaling."`
		zoneFlag    `embed:""`
		inviteFlags `embed:""`
	}
	inviteOriginCmd struct {
		zoneFlag    `embed:""`
		inviteFlags `embed:""`
	}
	inviteEncoderCmd struct {
		inviteFlags `embed:""`
	}
)

// Help implements kong's HelpProvider.
func (inviteEdgeCmd) Help() string {
	return `Prints the command to run on the new machine. Keep it secret: an edge can fetch all that viewers watch.
Give a reusable one to weir join in WEIR_INVITATION, where ps does not show it.

Examples:
  weir invite edge
  weir invite edge --reusable --expires 90d`
}

// Run implements the command.
func (c *inviteEdgeCmd) Run(ctx context.Context, e env) error {
	return c.invite(ctx, e, api.InvitationRequest{Role: api.PartEdge, Reusable: c.Reusable, Zone: c.Zone})
}

// Help implements kong's HelpProvider.
func (inviteOriginCmd) Help() string {
	return `Prints the command to run on the new machine. Keep it secret: an origin receives all secrets of the service.
The machine has an edge too. The second origin forms a pair with the first, and a third needs PostgreSQL.

Examples:
  weir invite origin`
}

// Run implements the command.
func (c *inviteOriginCmd) Run(ctx context.Context, e env) error {
	return c.invite(ctx, e, api.InvitationRequest{Role: api.PartOrigin, Zone: c.Zone})
}

// Help implements kong's HelpProvider.
func (inviteEncoderCmd) Help() string {
	return `Prints the command to run on the new machine. Keep it secret: an encoder can push to all channels.
It encodes videos, and the channels that you add on it. With PostgreSQL it takes channels by itself,
and has the database, so trust it like an origin.

Examples:
  weir invite encoder`
}

// Run implements the command.
func (c *inviteEncoderCmd) Run(ctx context.Context, e env) error {
	return c.invite(ctx, e, api.InvitationRequest{Role: api.PartEncoder})
}

func (f *inviteFlags) invite(ctx context.Context, e env, r api.InvitationRequest) error {
	if f.Expires <= 0 {
		return usageError{errors.New("--expires: every invitation expires, after 1s to 366d")}
	}
	r.ExpiresIn, r.Address = api.Seconds(f.Expires), f.Address
	ask := func(client *api.Client) (api.Invitation, error) { return client.Invite(ctx, r) }
	return needsServe(callAPI(f, e, ask, func(made api.Invitation) error {
		text, err := membership.ParseInvitation(made.Text)
		if err != nil {
			return err
		}
		fmt.Fprintf(e.err, "Run this on the new %s, with sudo if it has the package:\n\n", made.Role)
		_, err = fmt.Fprintln(e.out, made.Command)
		fmt.Fprintf(e.err, "\nIt is a secret, and works %s until %s.\nThe machines have to reach each other, this one at %s on the ports %s.\n",
			usesOf(made), made.Expires.Format(time.RFC3339), text.Host(), strings.Join(made.Ports, ", "))
		return err
	}))
}

func usesOf(i api.Invitation) string {
	if i.Stranded {
		return "no longer"
	}
	if i.Reusable {
		return "many times"
	}
	return "once"
}

// needsServe explains why a node has no API about machines.
func needsServe(err error) error {
	if e, ok := errors.AsType[*api.Error](err); ok && e.Reason == "no_such_path" {
		return errors.New("this node is no weir serve, so no machine joins it by an invitation: set machines up by hand (docs/machines.md)")
	}
	return err
}

type inviteListCmd struct {
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (inviteListCmd) Help() string {
	return `weir keeps only a digest of an invitation, and cannot show it again.

Examples:
  weir invite list`
}

// Run implements the command.
func (c *inviteListCmd) Run(ctx context.Context, e env) error {
	ask := func(client *api.Client) ([]api.Invitation, error) {
		all, err := client.Membership(ctx)
		if err == nil && !all.MayInvite {
			err = errors.New("only origins keep invitations: weir machines names them")
		}
		return all.Invitations, err
	}
	return needsServe(callAPI(c, e, ask, func(all []api.Invitation) error {
		t := newTable("ID", "ROLE", "WORKS", "EXPIRES", "USED BY", "MADE BY")
		for _, i := range all {
			t.line(i.ID, i.Role, usesOf(i), i.Expires.Format(time.RFC3339), dash(i.UsedBy), dash(i.MadeBy))
		}
		return t.print(e.out)
	}))
}

type inviteWithdrawCmd struct {
	ID            string `arg:"" help:"The invitation's ID, as weir invite list shows it, or the invitation itself."`
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (inviteWithdrawCmd) Help() string {
	return `The machines that have used it stay. weir leave removes one.

Examples:
  weir invite withdraw 4f1c2b9a8e`
}

// Run implements the command.
func (c *inviteWithdrawCmd) Run(ctx context.Context, e env) error {
	id, err := membership.InvitationID(c.ID) // the node logs the path of the request
	if err != nil {
		return usageError{err}
	}
	ask := func(client *api.Client) (api.Invitation, error) { return client.WithdrawInvitation(ctx, id) }
	return needsServe(callAPI(c, e, ask, func(was api.Invitation) error {
		_, err := fmt.Fprintf(e.out, "The invitation %s for an %s is withdrawn.\n", was.ID, was.Role)
		return err
	}))
}
