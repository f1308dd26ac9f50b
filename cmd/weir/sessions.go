package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"weir/edge/subscribers"
	"weir/internal/protocol/api"
	"weir/token"
)

type sessionCmd struct {
	List sessionListCmd `cmd:"" help:"List sessions: viewer, channel, edge."`
	End  sessionEndCmd  `cmd:"" help:"End the playback of one device, or of all of a customer."`
}

type sessionListCmd struct {
	Subject string `placeholder:"NAME" help:"Only those of this subscriber or customer (sub)."`
	Session string `placeholder:"NAME" help:"Only the one of this name (sid)."`
	Channel string `placeholder:"PATH" help:"Only those of this channel, as in /live/news."`
	Search  string `placeholder:"WORDS" help:"Only those with these words, as in an address, a player or an edge."`

	edgeFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (sessionListCmd) Help() string {
	return `Lists who watches what through all edges: subscribers by their names, and viewers with tokens by their sub.
A session is a player and a channel, until half a minute after its last segment. The list has at most 1,000,
and the flags search all. weir viewers has the totals.

Examples:
  weir sessions list --channel /live/news
  weir sessions list --search 192.0.2.7`
}

// Run implements the command.
func (c *sessionListCmd) Run(ctx context.Context, e env) error {
	return callAPI(&c.edgeFlags, e, func(client *api.Client) (api.Sessions, error) {
		return client.Sessions(ctx, api.SessionFilter{Subject: c.Subject, Session: c.Session, Channel: c.Channel, Search: c.Search})
	}, func(all api.Sessions) error { return printSessions(e, &all) })
}

func printSessions(e env, all *api.Sessions) error {
	now := time.Now()
	if len(all.Sessions) > 0 {
		t := newTable("CHANNEL", "SUBJECT", "SESSION", "ADDRESS", "EDGE", "BEGAN", "LAST REQUEST", "DEVICE", "PLAYER")
		for _, s := range all.Sessions {
			last := ago(s.Seen, now)
			if s.Ended {
				last = "ended"
			}
			t.line(s.Channel, dash(s.Subject), dash(s.Session), s.Address, s.Edge, ago(s.Began, now), last, dash(s.Device), dash(s.Player))
		}
		if err := t.print(e.out); err != nil {
			return err
		}
	}
	if all.All > len(all.Sessions) {
		fmt.Fprintf(e.out, "%d of %d sessions: find the others with --subject, --channel or --search\n", len(all.Sessions), all.All)
	} else {
		fmt.Fprintf(e.out, "%d sessions\n", all.All)
	}
	for _, name := range all.Silent {
		fmt.Fprintf(e.err, "%s did not respond\n", name)
	}
	return nil
}

type sessionEndCmd struct {
	Device  string         `xor:"what" required:"" placeholder:"ID" help:"One device, as weir sessions list shows it."`
	Subject string         `xor:"what" required:"" placeholder:"NAME" help:"All of a subscriber, or of a customer with tokens (sub)."`
	Session string         `xor:"what" required:"" placeholder:"NAME" help:"The tokens of one session (sid)."`
	For     *time.Duration `placeholder:"D" help:"How long a device or a subscriber cannot play (default: 10m), or tokens are refused (default: ten years)."`
	Yes     bool           `short:"y" help:"Confirm: required if it shuts out several accounts, or if an edge does not say how many."`

	edgeFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (sessionEndCmd) Help() string {
	return `Players reconnect at once, so edges refuse a device or a subscriber for a time. Afterwards the same link works
again: to stop a subscriber for good, give them a new link or suspend them. weir blocks lift ends the time early.

For a customer with tokens, --subject and --session revoke those, as weir token revoke does. With a new token
the customer can watch again.

If the name stands for several accounts, as of two issuers, the command says how many, and asks first.
The command fails if it knows no such viewer, or if an edge does not confirm it.

Examples:
  weir sessions end --device 5f0c1e7a9b3d2c48
  weir sessions end --subject ann --for 1h`
}

// Run implements the command.
func (c *sessionEndCmd) Run(ctx context.Context, e env) error {
	if c.Device != "" {
		return c.block(ctx, e)
	}
	client, err := c.client()
	if err != nil {
		return err
	}
	running, err := client.Sessions(ctx, api.SessionFilter{Subject: c.Subject, Session: c.Session})
	if err != nil {
		return err
	}
	lockout := running.Lockout()
	subscribes := slices.ContainsFunc(running.Sessions, isSubscribers)
	hasTokens := len(slices.DeleteFunc(running.Sessions, isSubscribers)) > 0
	if c.JSON && c.Subject != "" && subscribes && hasTokens {
		return c.endBothAsJSON(ctx, e)
	}
	if c.Subject != "" && (subscribes || !hasTokens) {
		switch err := c.block(ctx, e); {
		case isNotFound(err) && !subscribes: // it may be a customer with tokens who does not watch now
		case err != nil, !hasTokens:
			return err
		default:
			lockout = "" // the block has asked
		}
	}
	if lockout != "" && !c.Yes && !agrees(e, string(lockout)) {
		return errors.New(string(lockout) + ": confirm with --yes")
	}
	err = c.revoke(ctx, e)
	switch {
	case hasTokens, errors.Is(err, errFound):
		return err
	case err != nil:
		return fmt.Errorf("no such session is running, and no tokens were revoked: %w", err)
	}
	return errors.New("no such session was running: check the spelling. Tokens with that name are revoked all the same")
}

// endBothAsJSON ends a subscriber's sessions and those of the tokens of the same name, and prints one document.
func (c *sessionEndCmd) endBothAsJSON(ctx context.Context, e env) error {
	var block, revocation bytes.Buffer
	inner := e
	inner.out = &block
	err := c.block(ctx, inner)
	if block.Len() == 0 {
		return err
	}
	if err == nil {
		inner.out = &revocation
		err = c.revoke(ctx, inner)
	}
	both := struct {
		Block      json.RawMessage `json:"block"`
		Revocation json.RawMessage `json:"revocation,omitempty"`
	}{block.Bytes(), revocation.Bytes()}
	return cmp.Or(printJSON(e, both), err)
}

func (c *sessionEndCmd) revoke(ctx context.Context, e env) error {
	r := revokeCmd{Subject: c.Subject, Session: c.Session, For: *cmp.Or(c.For, new(token.LongestRevocation)), Wait: 2 * time.Second, edgeFlags: c.edgeFlags}
	return r.Run(ctx, e)
}

func isSubscribers(s api.Session) bool { return s.Issuer == subscribers.Issuer }

func (c *sessionEndCmd) block(ctx context.Context, e env) error {
	return changeBlock(&c.edgeFlags, e, c.Yes, func(client *api.Client) (api.BlockResult, error) {
		return client.EndSessions(ctx, api.EndRequest{Device: c.Device, Subject: c.Subject, For: (*api.Seconds)(c.For)})
	})
}
