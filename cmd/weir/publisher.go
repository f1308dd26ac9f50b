package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/api"
)

type publisherCmd struct {
	Add      publisherAddCmd      `cmd:"" help:"Make a publisher's stream key, and print it."`
	List     publisherListCmd     `cmd:"" help:"List the publishers of ingest.keys_file and of the API."`
	Withdraw publisherWithdrawCmd `cmd:"" help:"Withdraw a key, which ends the streams that use it."`
}

type publisherAddCmd struct {
	Name     string            `arg:"" help:"The publisher's name, for logs."`
	Channels []string          `arg:"" help:"The channels that it may push to; * stands for any characters."`
	Limit    map[string]string `placeholder:"NAME=VALUE" help:"A limit as in ingest.keys_file: rate, max_upload, channels or uploads."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (publisherAddCmd) Help() string {
	return `The key is printed once: weir stores only its digest. It works at once for HTTP, RTMP, RTMPS and SRT, on
both origins of a pair and on all nodes of a fleet.

Examples:
  weir publisher add studio news 'sport-*' --limit rate=20Mbit/s`
}

// Run implements the command.
func (c *publisherAddCmd) Run(ctx context.Context, e env) error {
	r := api.PublisherRequest{Name: c.Name, Channels: strings.Split(strings.Join(c.Channels, ","), ","), Limits: c.Limit}
	return callAPI(&c.operatorFlags, e, func(client *api.Client) (api.Publisher, error) { return client.AddPublisher(ctx, r) }, func(p api.Publisher) error {
		fmt.Fprintf(e.err, "This is the stream key of publisher %s. Save it now: weir cannot show it again.\n", p.Name)
		_, err := fmt.Fprintln(e.out, p.Secret)
		return err
	})
}

type publisherListCmd struct {
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *publisherListCmd) Run(ctx context.Context, e env) error {
	return callAPI(&c.operatorFlags, e, func(client *api.Client) (api.Publishers, error) { return client.Publishers(ctx) }, func(a api.Publishers) error {
		if len(a.Publishers) == 0 {
			_, err := fmt.Fprintln(e.out, "No publishers.")
			return err
		}
		t := newTable("NAME", "CHANNELS", "LIMITS", "SOURCE", "MADE")
		for _, p := range a.Publishers {
			var limits []string
			for _, name := range slices.Sorted(maps.Keys(p.Limits)) {
				limits = append(limits, name+"="+p.Limits[name])
			}
			made := "-"
			if !p.Made.IsZero() {
				made = p.Made.UTC().Format(time.DateTime + "Z")
			}
			t.line(p.Name, strings.Join(p.Channels, ","), dash(strings.Join(limits, " ")), p.Source, made)
		}
		return t.print(e.out)
	})
}

type publisherWithdrawCmd struct {
	Name string `arg:"" help:"The publisher, as weir publisher list names it."`
	Yes  bool   `short:"y" help:"Confirm: required on a terminal."`

	operatorFlags `embed:""`
}

// Run implements the command.
func (c *publisherWithdrawCmd) Run(ctx context.Context, e env) error {
	if err := confirm(e, c.Yes, "this ends the streams of publisher "+c.Name); err != nil {
		return err
	}
	return callAPI(&c.operatorFlags, e, func(client *api.Client) (api.Publisher, error) { return client.WithdrawPublisher(ctx, c.Name) }, func(p api.Publisher) error {
		_, err := fmt.Fprintf(e.out, "The key of publisher %s is withdrawn.\n", p.Name)
		return err
	})
}
