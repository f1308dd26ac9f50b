package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"weir/cmd/weir/iptv"
	"weir/internal/api"
)

type channelImportCmd struct {
	List          string   `arg:"" placeholder:"LIST" help:"An M3U list: a file, an http or https URL, or - for standard input."`
	Group         []string `sep:"none" placeholder:"GROUP" help:"Import only this group; * stands for any text. May be repeated."`
	Prefix        string   `placeholder:"TEXT" help:"Put this in front of the channels' names, to keep two providers apart."`
	OnDemand      *bool    `negatable:"" help:"Read a channel's input only while it has viewers (default for new channels), or always."`
	DryRun        bool     `help:"Print what would change, and change nothing."`
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (channelImportCmd) Help() string {
	return `Each live stream of the list becomes a channel with its title, logo, groups, number, EPG ID and headers.
Movies, episodes and local files are skipped. Repeat the command when the list changes: channels keep their
names and get the new URLs. Those that have left the list stay until weir channel remove.

Examples:
  weir channel import list.m3u --dry-run
  weir channel import https://provider.example/list.m3u --group News --group 'UK*'`
}

// Run implements the command.
func (c *channelImportCmd) Run(ctx context.Context, e env) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	all, err := c.read(ctx, e)
	if err != nil {
		return err
	}
	entries, skipped, err := iptv.Choose(all, c.Group)
	if err != nil {
		return fmt.Errorf("--group: %w. %s", err, groupsOf(all))
	}
	result, err := client.Import(ctx, api.ImportRequest{Entries: entries, Prefix: c.Prefix, OnDemand: c.OnDemand, DryRun: c.DryRun})
	if refusal, ok := errors.AsType[*api.Error](err); ok && (refusal.Reason == "too_many" || refusal.Reason == "too_large") {
		return fmt.Errorf("%w\nChoose fewer channels with --group. %s", err, groupsOf(all))
	} else if err != nil {
		return err
	}
	result.Entries = append(result.Entries, skipped...)
	if c.JSON {
		err = printJSON(e, result)
	} else {
		err = c.print(e, result)
		if len(iptv.Guides(all, nil)) > 0 { // its URL may have a password
			fmt.Fprintln(e.err, "The list names an EPG in its first line. To use it: weir settings set catalog.guide=URL")
		}
	}
	if err == nil && !slices.ContainsFunc(result.Entries, func(x api.Imported) bool { return x.Result != api.Skipped }) {
		return errors.New("every entry was skipped")
	}
	return err
}

// Limits of a list.
const (
	maxList     = 256 << 20
	fetchWithin = 5 * time.Minute
)

// read returns the entries of the list.
func (c *channelImportCmd) read(ctx context.Context, e env) (all []iptv.Entry, err error) {
	from := e.in
	switch {
	case strings.Contains(c.List, "://"):
		ctx, cancel := context.WithTimeout(ctx, fetchWithin)
		defer cancel()
		if all, err = iptv.Fetch(ctx, c.List, maxList); errors.Is(err, iptv.ErrNoURL) {
			err = usageError{errors.New("the list is a file or an http or https URL")}
		}
		return all, err
	case c.List != "-":
		f, err := os.Open(c.List)
		if err != nil && strings.Contains(c.List, "?") {
			return nil, usageError{errors.New("there is no such file, and a URL starts with http:// or https://")}
		} else if err != nil {
			return nil, err
		}
		defer f.Close()
		from = f
	}
	text, err := iptv.Read(from, maxList)
	if err == nil {
		all, err = iptv.Parse(text)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", c.List, err)
	}
	return all, nil
}

// groupsOf lists the groups that have channels.
func groupsOf(all []iptv.Entry) string {
	var text strings.Builder
	for _, g := range iptv.Groups(all) {
		if g.Channels > 0 {
			fmt.Fprintf(&text, "\n%6d  %s", g.Channels, g.Name)
		}
	}
	return "Its channels by group:" + cmp.Or(text.String(), " it has no groups.")
}

// print lists what changes, and sums up the skipped entries by their reasons.
func (c *channelImportCmd) print(e env, result api.Import) error {
	t := newTable()
	count, skipped := map[string]int{}, map[string][]string{}
	for _, x := range result.Entries {
		count[x.Result]++
		switch x.Result {
		case api.Skipped:
			skipped[x.Why] = append(skipped[x.Why], x.Title)
		case api.Added, api.Updated:
			t.line(x.Result, x.Channel, x.Title)
		}
	}
	if err := t.print(e.out); err != nil {
		return err
	}
	for _, why := range slices.Sorted(maps.Keys(skipped)) {
		titles := skipped[why]
		if len(titles) > 3 {
			titles = append(titles[:3], fmt.Sprint(len(titles)-3, " more"))
		}
		fmt.Fprintf(e.out, "skipped %s: %s\n", strings.Join(titles, ", "), why)
	}
	for _, warning := range result.Warnings {
		fmt.Fprintf(e.err, "warning: %s\n", warning)
	}
	dry := ""
	if c.DryRun {
		dry = " This was a dry run: nothing is changed."
	}
	_, err := fmt.Fprintf(e.out, "%d added, %d updated, %d unchanged, %d skipped.%s\n", count[api.Added], count[api.Updated], count[api.Unchanged], count[api.Skipped], dry)
	return err
}
