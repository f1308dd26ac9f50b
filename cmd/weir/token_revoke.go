package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"weir/internal/protocol/api"
)

type revokeCmd struct {
	JTI     string        `name:"jti" xor:"what" required:"" placeholder:"NAME" help:"One token, by its ID (jti)."`
	Session string        `xor:"what" required:"" placeholder:"NAME" help:"All tokens of a session (sid)."`
	Subject string        `xor:"what" required:"" placeholder:"NAME" help:"All tokens of a customer (sub)."`
	Issuer  string        `xor:"what" required:"" placeholder:"NAME" help:"All tokens of an issuer (iss)."`
	Before  time.Time     `placeholder:"TIME" help:"Only tokens that were signed before this time, as in 2026-11-25T20:15:00Z (default: now)."`
	For     time.Duration `default:"3650d" placeholder:"D" help:"How long to refuse them: longer than such tokens live (default: ten years)."`
	Lift    bool          `help:"Undo a revocation: the tokens are valid again."`
	Wait    time.Duration `default:"5s" help:"How long to wait for the members of the cluster, 10s at most (default ${default})."`

	edgeFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (revokeCmd) Help() string {
	return `Tokens that are signed afterwards are valid: a customer who changed the password gets a new one.
Viewers are refused at their next request.

Examples:
  weir token revoke --subject ann
  weir token revoke --issuer shop.example --before 2026-11-25T20:15:00Z`
}

// Run implements the command.
func (c *revokeCmd) Run(ctx context.Context, e env) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	if c.Wait < 0 || c.Wait > 10*time.Second {
		return usageError{errors.New("--wait: from 0s to 10s; edges that cannot be reached by then apply it later")}
	}
	if c.For < time.Second {
		return usageError{errors.New("--for: must be at least one second")}
	}
	life, wait := api.Seconds(c.For), api.Seconds(c.Wait)
	x, err := client.Revoke(ctx, api.RevocationRequest{Token: c.JTI, Session: c.Session, Subject: c.Subject, Issuer: c.Issuer,
		Before: c.Before, For: &life, Lift: c.Lift, Wait: &wait})
	if err != nil {
		return err
	}
	if c.JSON {
		if err := printJSON(e, x); err != nil {
			return err
		}
	} else {
		fmt.Fprintf(e.out, "%s\n", revocationText(&x))
	}
	if x.Unknown != "" {
		fmt.Fprintf(e.err, "warning: %s\n", x.Unknown)
	}
	if x.Warning != "" {
		fmt.Fprintf(e.err, "warning: %s\n", x.Warning)
	}
	var left []string
	for _, m := range x.Members {
		if !m.Applied {
			left = append(left, m.Name)
		}
	}
	if len(left) > 0 {
		fmt.Fprintf(e.err, "weir: not applied after %v: %s. These edges apply it as soon as they can be reached\n", c.Wait, strings.Join(left, ", "))
		return errFound // and printed
	}
	if x.Unsaved != "" {
		fmt.Fprintf(e.err, "weir: in force, but not saved: a restart of the edge loses it (tokens.revoked_file: %s)\n", x.Unsaved)
		return errFound // and printed
	}
	return nil
}

// revocationText describes a revocation.
func revocationText(x *api.Revocation) string {
	if x.Before.IsZero() {
		return fmt.Sprintf("%s %s: lifted", x.By, x.Value)
	}
	return fmt.Sprintf("%s %s: revoked, for tokens signed before %s", x.By, x.Value, x.Before.UTC().Format(time.RFC3339))
}

type revokedCmd struct {
	edgeFlags `embed:""`
}

// Run implements the command.
func (c *revokedCmd) Run(ctx context.Context, e env) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	all, err := client.Revocations(ctx)
	if err != nil {
		return err
	}
	if c.JSON {
		return printJSON(e, all)
	}
	if len(all.Revocations) == 0 {
		_, err := fmt.Fprintln(e.out, "No tokens are revoked.")
		return err
	}
	now := time.Now()
	t := newTable("BY", "VALUE", "SIGNED BEFORE", "REVOKED", "FORGOTTEN")
	for _, x := range all.Revocations {
		before := "lifted"
		if !x.Before.IsZero() {
			before = x.Before.UTC().Format(time.RFC3339)
		}
		t.line(x.By, x.Value, before, ago(x.Made, now), x.Until.UTC().Format(time.DateOnly))
	}
	if err := t.print(e.out); err != nil {
		return err
	}
	if more := all.All - len(all.Revocations); more > 0 {
		fmt.Fprintf(e.out, "and %d older ones\n", more)
	}
	return nil
}
