package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mattn/go-isatty"

	"weir/internal/base/backoff"
	"weir/internal/format/units"
	"weir/internal/protocol/api"
)

// watchInterval is how often edges count their viewers.
const watchInterval = 2 * time.Second

type audienceCmd struct {
	Channel string `arg:"" optional:"" channel:"" help:"Only this channel, as in news or /vod/film, with its renditions and countries."`
	Watch   bool   `xor:"when" help:"Show it anew every 2 s until interrupted; with --json, one line each time."`
	Days    bool   `xor:"when" help:"Show the peak, the hours watched and the bytes sent of each day (UTC) instead."`
	From    string `placeholder:"DAY" help:"With --days: the first day, as in 2026-12-01 (default: 30 days before the last)."`
	To      string `placeholder:"DAY" help:"With --days: the last day (default: today)."`

	edgeFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (audienceCmd) Help() string {
	return `Queries a running edge, which queries all others. A viewer has fetched a segment in the last 30 s, and is counted
once, on the edge of their latest. ~ marks an estimate. REPORTING are the viewers whose players send
CMCD, and the columns after it are about those.

Examples:
  weir viewers
  weir viewers news --watch
  weir viewers --days --from 2026-12-01 --to 2026-12-31 --json | jq '[.days[].hours] | add'`
}

// Run implements the command.
func (c *audienceCmd) Run(ctx context.Context, e env) error {
	c.Channel = strings.TrimPrefix(c.Channel, "/live/") // as weir sessions has it
	switch {
	case c.Days:
		return callAPI(&c.edgeFlags, e, func(client *api.Client) (api.ViewerDays, error) {
			return client.ViewerDays(ctx, c.Channel, c.From, c.To)
		}, func(days api.ViewerDays) error { return printDays(e, &days) })
	case c.From != "" || c.To != "":
		return usageError{errors.New("--from and --to need --days")}
	case c.Watch:
		return c.watch(ctx, e)
	}
	return callAPI(&c.edgeFlags, e, func(client *api.Client) (api.Viewers, error) {
		return client.Viewers(ctx, c.Channel)
	}, func(v api.Viewers) error { return printViewers(e.out, &v, c.Channel) })
}

// watch fails only if its first request does: an edge that restarts does not end it.
func (c *audienceCmd) watch(ctx context.Context, e env) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	for first := true; ; first = false {
		v, err := client.Viewers(ctx, c.Channel)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil && first:
			return err
		case err != nil:
			fmt.Fprintf(e.err, "weir: %v\n", err)
		default:
			if err := c.show(e, &v, first); err != nil {
				return err
			}
		}
		if !backoff.Sleep(ctx, watchInterval) {
			return nil
		}
	}
}

// show prints one answer of many: over the last on a terminal, else after it.
func (c *audienceCmd) show(e env, v *api.Viewers, first bool) error {
	if c.JSON {
		return json.NewEncoder(e.out).Encode(v)
	}
	var before string
	if toTerminal(e.out) {
		before = "\x1b[H\x1b[2J"
	} else if !first {
		before = "\n"
	}
	var b bytes.Buffer
	if err := printViewers(&b, v, c.Channel); err != nil {
		return err
	}
	return redraw(e.out, before, b.String(), "")
}

func toTerminal(w io.Writer) bool {
	f, ok := screen(exact(w)).(*os.File)
	return ok && isatty.IsTerminal(f.Fd())
}

// shownErrors is how many errors of players are printed.
const shownErrors = 5

func printViewers(w io.Writer, v *api.Viewers, channel string) error {
	noun := "viewers"
	if v.Viewers == 1 {
		noun = "viewer"
	}
	if channel != "" {
		noun += " of " + channel
	}
	fmt.Fprintf(w, "%s %s at %s\n", estimate(v.Viewers, v.Exact), noun, v.At.UTC().Format("2006-01-02 15:04:05Z"))
	var tables []*table
	if channel == "" && len(v.Channels) > 0 {
		t := qualityTable("CHANNEL")
		for _, c := range v.Channels {
			t.line(qualityCells(printable(c.Channel), estimate(c.Viewers, c.Exact), &c.Quality)...)
		}
		tables = append(tables, t)
	}
	edges := qualityTable("EDGE")
	for _, e := range v.Edges {
		if e.Error != "" {
			fmt.Fprintf(w, "not counted: %s: %s\n", e.Edge, printable(e.Error))
		} else {
			edges.line(qualityCells(e.Edge, estimate(e.Viewers, v.Exact), &e.Quality)...)
		}
	}
	tables = append(tables, edges)
	if channel != "" && len(v.Channels) == 1 {
		tables = appendShares(tables, "RENDITION", v.Channels[0].Renditions, &v.Channels[0])
		tables = appendShares(tables, "COUNTRY", v.Channels[0].Countries, &v.Channels[0])
	}
	if len(v.Errors) > 0 {
		t := newTable("PLAYER ERROR", "WHEN", "CHANNEL", "EDGE", "NETWORK")
		for _, e := range v.Errors[:min(len(v.Errors), shownErrors)] {
			t.line(printable(e.Code), ago(e.At, v.At), printable(e.Channel), e.Edge, e.Network)
		}
		tables = append(tables, t)
	}
	for _, t := range tables {
		fmt.Fprintln(w)
		if err := t.print(w); err != nil {
			return err
		}
	}
	return nil
}

func qualityTable(of string) *table {
	return newTable(of, "VIEWERS", "REPORTING", "STALLING", "FIRST FRAME", "BITRATE", "LATENCY", "ERRORS")
}

func qualityCells(name, viewers string, q *api.Quality) []any {
	seconds := func(mean *float64) string {
		if mean == nil {
			return "-"
		}
		return fmt.Sprintf("%.1fs", *mean)
	}
	bitrate := "-"
	if q.Bitrate != nil {
		bitrate = rate(int64(*q.Bitrate))
	}
	return []any{name, viewers, q.Reporting, q.Stalling, seconds(q.FirstFrame), bitrate, seconds(q.Latency), q.Errors}
}

// appendShares appends a table of some of a channel's viewers, the most first, if there are any.
func appendShares(tables []*table, head string, viewers map[string]int, c *api.ChannelViewers) []*table {
	if len(viewers) == 0 {
		return tables
	}
	t := newTable(head, "VIEWERS", "SHARE")
	for _, name := range slices.SortedFunc(maps.Keys(viewers), func(a, b string) int { return cmp.Or(viewers[b]-viewers[a], cmp.Compare(a, b)) }) {
		t.line(dash(printable(name)), estimate(viewers[name], c.Exact), percentOf(float64(viewers[name])/float64(max(c.Viewers, 1))))
	}
	return append(tables, t)
}

func printDays(e env, all *api.ViewerDays) error {
	var hours float64
	var sent int64
	t := newTable("DAY", "CHANNEL", "PEAK", "AT (UTC)", "HOURS", "SENT")
	for _, d := range all.Days {
		at := "-"
		if d.Peak > 0 {
			at = d.PeakAt.UTC().Format(time.TimeOnly)
		}
		t.line(d.Day, printable(d.Channel), d.Peak, at, fmt.Sprintf("%.2f", d.Hours), units.Size(d.Bytes))
		hours, sent = hours+d.Hours, sent+d.Bytes
	}
	if len(all.Days) > 0 {
		if err := t.print(e.out); err != nil {
			return err
		}
	}
	fmt.Fprintf(e.out, "%.2f hours watched, %s sent\n", hours, units.Size(sent))
	for _, w := range all.Warnings {
		fmt.Fprintln(e.err, "warning:", w)
	}
	return nil
}

func estimate(n int, exact bool) string {
	if exact {
		return strconv.Itoa(n)
	}
	return "~" + strconv.Itoa(n)
}
