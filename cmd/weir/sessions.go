package main

import (
	"context"
	"fmt"
	"time"

	"weir/internal/protocol/api"
)

type sessionCmd struct {
	List sessionListCmd `cmd:"" help:"List sessions: viewer, channel, edge."`
	End  sessionEndCmd  `cmd:"" help:"End a session, or all of a customer."`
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
		t := newTable("CHANNEL", "SUBJECT", "SESSION", "ADDRESS", "EDGE", "BEGAN", "LAST REQUEST", "PLAYER")
		for _, s := range all.Sessions {
			t.line(s.Channel, dash(s.Subject), dash(s.Session), s.Address, s.Edge, ago(s.Began, now), ago(s.Seen, now), dash(s.Player))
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
	Subject string        `xor:"what" required:"" placeholder:"NAME" help:"All of a customer (sub)."`
	Session string        `xor:"what" required:"" placeholder:"NAME" help:"One, by its name (sid)."`
	For     time.Duration `default:"3650d" placeholder:"D" help:"How long to refuse their tokens: longer than these live (default: ten years)."`

	edgeFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (sessionEndCmd) Help() string {
	return `Revokes the tokens, as weir token revoke does, which has more options. With a new token the customer can
watch again. To stop a subscriber, suspend them.

Example:
  weir sessions end --subject ann`
}

// Run implements the command.
func (c *sessionEndCmd) Run(ctx context.Context, e env) error {
	r := revokeCmd{Subject: c.Subject, Session: c.Session, For: c.For, Wait: 5 * time.Second, edgeFlags: c.edgeFlags}
	return r.Run(ctx, e)
}
