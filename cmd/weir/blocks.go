package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"weir/internal/protocol/api"
)

type blocksCmd struct {
	Add  blockAddCmd  `cmd:"" help:"Block an address or a network on all edges, for a time."`
	List blockListCmd `cmd:"" help:"List the blocked addresses, and the devices and accounts whose sessions were ended."`
	Lift blockLiftCmd `cmd:"" help:"End a block early."`
}

type blockAddCmd struct {
	Address string        `arg:"" help:"An address, or a prefix such as 192.0.2.0/24. An IPv6 address stands for its /64."`
	For     time.Duration `default:"24h" placeholder:"D" help:"How long to refuse it, 30d at most (default ${default})."`
	Force   bool          `help:"Also block a very wide prefix, or one that overlaps clients.trusted_proxies or clients.exempt."`
	Yes     bool          `short:"y" help:"Confirm: required if it shuts out several accounts, or if an edge does not say how many."`

	edgeFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (blockAddCmd) Help() string {
	return `Edges end its running streams, and refuse it all titles, lists and logins. If several accounts play there, the
command says how many, and asks first. It fails, and names the edges, unless all confirm the block within two seconds.

Examples:
  weir blocks add 192.0.2.7
  weir blocks add 2001:db8:17::/48 --for 7d`
}

// Run implements the command.
func (c *blockAddCmd) Run(ctx context.Context, e env) error {
	return changeBlock(&c.edgeFlags, e, c.Yes, func(client *api.Client) (api.BlockResult, error) {
		return client.Block(ctx, api.BlockRequest{Address: c.Address, For: new(api.Seconds(c.For)), Force: c.Force})
	})
}

type blockLiftCmd struct {
	Kind  string `arg:"" enum:"address,device,account" help:"What is blocked, as weir blocks list shows it: address, device or account."`
	Value string `arg:"" help:"The address or prefix, the device, or the name."`

	edgeFlags `embed:""`
}

// Run implements the command.
func (c *blockLiftCmd) Run(ctx context.Context, e env) error {
	return changeBlock(&c.edgeFlags, e, false, func(client *api.Client) (api.BlockResult, error) {
		switch c.Kind {
		case "device":
			return client.EndSessions(ctx, api.EndRequest{Device: c.Value, Lift: true})
		case "account":
			return client.EndSessions(ctx, api.EndRequest{Subject: c.Value, Lift: true})
		}
		return client.Block(ctx, api.BlockRequest{Address: c.Value, Lift: true})
	})
}

type blockListCmd struct {
	edgeFlags `embed:""`
}

// Run implements the command.
func (c *blockListCmd) Run(ctx context.Context, e env) error {
	return callAPI(&c.edgeFlags, e, func(client *api.Client) (api.Blocks, error) { return client.Blocks(ctx) }, func(all api.Blocks) error {
		if len(all.Blocks) == 0 {
			_, err := fmt.Fprintln(e.out, "Nothing is blocked.")
			return err
		}
		now := time.Now()
		t := newTable("KIND", "VALUE", "SUBJECT", "BLOCKED", "UNTIL")
		for _, b := range all.Blocks {
			t.line(b.Kind, b.Value, dash(b.Subject), ago(b.Made, now), at(b.Until, now))
		}
		return t.print(e.out)
	})
}

// changeBlock makes or lifts a block. It fails unless that is in force on all edges, and saved.
func changeBlock(f *edgeFlags, e env, yes bool, change func(*api.Client) (api.BlockResult, error)) error {
	var b api.BlockResult
	err := callAPI(f, e, func(client *api.Client) (_ api.BlockResult, err error) {
		b, err = confirming(e, client, yes, change)
		return b, err
	}, func(b api.BlockResult) error {
		_, err := fmt.Fprintln(e.out, blockText(&b))
		return err
	})
	if err != nil {
		return err
	}
	if b.Warning != "" {
		printWarnings(e, []string{b.Warning})
	}
	var unsaved error
	if b.Unsaved != "" {
		unsaved = fmt.Errorf("not saved, so a restart of the edge loses it: %s", b.Unsaved)
	}
	return errors.Join(unconfirmed(&b.Confirmation), unsaved)
}

func blockText(b *api.BlockResult) string {
	where := "on all edges"
	if !b.Done {
		where = fmt.Sprintf("on only %d of %d edges", b.Edges, b.Edges+len(b.Unconfirmed))
	}
	until := at(b.Until, time.Now())
	switch {
	case b.Until.IsZero():
		return fmt.Sprintf("%s %s: lifted %s", b.Kind, b.Value, where)
	case b.Kind == "address":
		return fmt.Sprintf("address %s: blocked %s until %s", b.Value, where, until)
	}
	return fmt.Sprintf("%s %s: ended %s. It cannot play until %s, and then the same link works again", b.Kind, b.Value, where, until)
}

// unconfirmed returns an error that names the edges that have not confirmed a change, or nil.
func unconfirmed(c *api.Confirmation) error {
	if len(c.Unconfirmed) == 0 {
		return nil
	}
	return fmt.Errorf("the change holds and needs no repeating, but is not confirmed by %s: these edges apply it as soon as they can be reached", strings.Join(c.Unconfirmed, ", "))
}

// callAndConfirm is call for a change that ends streams. It fails unless all edges confirm that, if the node is an edge.
func (c *subscriberArg) callAndConfirm(ctx context.Context, e env, link bool, request func(*api.Client) (api.Subscriber, error)) error {
	var client *api.Client
	var s api.Subscriber
	err := c.call(ctx, e, link, func(cl *api.Client) (_ api.Subscriber, err error) {
		client = cl
		s, err = request(cl)
		return s, err
	})
	if err != nil {
		return err
	}
	got, err := client.CheckSubscriber(ctx, api.SubscriberCheck{Name: s.Name, Link: s.Link, Suspended: s.Suspended})
	if isNotFound(err) { // an origin alone knows no edges
		printWarnings(e, []string{"the change is stored, but this node cannot tell whether the edges have applied it: to be sure, give --admin of an edge"})
		return nil
	}
	if err != nil {
		return fmt.Errorf("the change holds and needs no repeating, but no edge has confirmed it: %w", err)
	}
	return unconfirmed(&got)
}

func isNotFound(err error) bool {
	refusal, ok := errors.AsType[*api.Error](err)
	return ok && refusal.Status == http.StatusNotFound
}
