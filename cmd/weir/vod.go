package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"weir/cmd/weir/api"
)

type vodCmd struct {
	List   vodListCmd   `cmd:"" help:"List finished programmes."`
	Cut    vodCutCmd    `cmd:"" help:"Cut one out of a channel, between two times."`
	Remove vodRemoveCmd `cmd:"" help:"Remove a finished programme."`

	Record     vodRecordCmd     `cmd:"" help:"Record a programme of a channel's guide."`
	Recordings vodRecordingsCmd `cmd:"" help:"List recordings by the guide, or cancel one."`
}

type vodListCmd struct {
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *vodListCmd) Run(ctx context.Context, e env) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	all, err := client.Assets(ctx)
	if err != nil {
		return withHint(err)
	}
	if c.JSON {
		return printJSON(e, api.Assets{Assets: all})
	}
	if len(all) == 0 {
		_, err := fmt.Fprintln(e.out, "No assets: weir vod cut makes one from a channel.")
		return err
	}
	return printAssets(e, all)
}

func printAssets(e env, all []api.Asset) error {
	now := time.Now()
	t := newTable("ASSET", "CHANNEL", "START", "LENGTH", "GAPS", "DISK", "RENDITIONS", "MADE")
	for _, a := range all {
		t.line(a.Name, a.Channel, a.Start.UTC().Format("2006-01-02 15:04:05Z"), span(a.Duration.Duration()), a.Gaps, bytesOf(a.Bytes),
			strings.Join(a.Renditions, ","), ago(a.Made, now))
	}
	return t.print(e.out)
}

type vodCutCmd struct {
	Channel string `arg:"" channel:"" help:"The channel."`
	Asset   string `arg:"" help:"Name of the new asset: a-z, 0-9, - and _."`
	Start   when   `placeholder:"TIME" help:"Start: 2026-11-25T20:15:00Z, now, -2h (default: the oldest media that are kept)."`
	End     when   `placeholder:"TIME" help:"End (default: now)."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (vodCutCmd) Help() string {
	return `The programme plays at /vod/ASSET/index.m3u8 as soon as the command has returned. It starts and ends at
segment boundaries, and stays until it is removed. Media are shared with the channel's DVR, not copied.
The channel may still be live, or have ended. Times before now need a "=": --start=-2h.

Examples:
  weir vod cut news news-2026-11-25 --start 2026-11-25T20:00:00+01:00 --end 2026-11-25T20:30:00+01:00
  weir vod cut match-7 match-7 --start=-2h`
}

// Run implements the command.
func (c *vodCutCmd) Run(ctx context.Context, e env) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	a, err := client.MakeAsset(ctx, api.AssetRequest{Asset: c.Asset, Channel: c.Channel, Start: c.Start.Time, End: c.End.Time})
	if err != nil {
		return withHint(err)
	}
	if c.JSON {
		return printJSON(e, a)
	}
	if _, err := fmt.Fprintf(e.out, "%s is made: %s\n", a.Name, a.Path); err != nil {
		return err
	}
	return printAssets(e, []api.Asset{a})
}

type vodRemoveCmd struct {
	Asset string `arg:"" help:"The asset."`
	Yes   bool   `short:"y" help:"Confirm: required on a terminal."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (vodRemoveCmd) Help() string {
	return `The origin answers 410 for its playlists at once, and deletes its media when viewers who are watching
have had time to finish. Edges and CDNs may serve what they have cached for up to another hour.

Examples:
  weir vod remove news-2026-11-25 --yes --admin-token admin.token`
}

// Run implements the command.
func (c *vodRemoveCmd) Run(ctx context.Context, e env) error {
	if err := sure(e, c.Yes, "this removes asset "+c.Asset); err != nil {
		return err
	}
	client, err := c.client()
	if err != nil {
		return err
	}
	if err := client.RemoveAsset(ctx, c.Asset); err != nil {
		return withHint(err)
	}
	if c.JSON {
		return printJSON(e, map[string]string{"removed": c.Asset})
	}
	_, err = fmt.Fprintln(e.out, c.Asset+" is removed.")
	return err
}
