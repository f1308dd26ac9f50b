package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"weir/cmd/weir/iptv"
	"weir/encoder/input"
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
  weir channel import list.m3u --dry-run --admin-token admin.token
  weir channel import https://provider.example/list.m3u --group News --group 'UK*' --admin-token admin.token`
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
	entries, skipped, err := c.choose(all)
	if err != nil {
		return err
	}
	result, err := client.Import(ctx, api.ImportRequest{Entries: entries, Prefix: c.Prefix, OnDemand: c.OnDemand, DryRun: c.DryRun})
	if refusal, ok := errors.AsType[*api.Error](err); ok && (refusal.Reason == "too_many" || refusal.Reason == "too_large") {
		return fmt.Errorf("%w\nChoose fewer channels with --group. %s", err, groupsOf(all))
	} else if err != nil {
		return withHint(err)
	}
	if result.Entries = append(result.Entries, skipped...); c.JSON {
		err = printJSON(e, result)
	} else {
		err = c.print(e, result)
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

// read returns the entries of the list. Its errors name a URL by its host, since the rest is the operator's account.
func (c *channelImportCmd) read(ctx context.Context, e env) (all []iptv.Entry, err error) {
	name, from, explain := c.List, e.in, func(err error) error { return err }
	switch {
	case strings.Contains(c.List, "://"):
		address, options := input.Cut(c.List)
		in, err := iptv.Check(input.Join(address, append([]input.Option{{Name: input.VerifyTLS, Value: "true"}}, options...)...))
		if err != nil || in.Address() == nil {
			return nil, usageError{errors.New("the list is a file or an http or https URL")}
		}
		ctx, cancel := context.WithTimeout(ctx, fetchWithin)
		defer cancel()
		body, err := fetchList(ctx, &in)
		if name, explain = "the list at "+in.Host(), in.Explain; err != nil {
			return nil, fmt.Errorf("%s: %w", name, explain(err))
		}
		defer body.Close()
		from = body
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
	text, err := io.ReadAll(io.LimitReader(from, maxList+1))
	if len(text) > maxList {
		err = fmt.Errorf("it has more than %d MiB", maxList>>20)
	}
	if err = explain(err); err == nil {
		all, err = iptv.Parse(text)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return all, nil
}

func fetchList(ctx context.Context, in *input.Input) (io.ReadCloser, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, in.URL(), nil)
	if err != nil {
		return nil, err
	}
	req.Close = true
	resp, err := in.Client().Do(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		_ = resp.Body.Close()
		return nil, fmt.Errorf("the server responds with %d %s", resp.StatusCode, http.StatusText(resp.StatusCode))
	}
	return resp.Body, nil
}

// choose returns the entries of the chosen groups, and those of them that are no channels. Namesakes in other groups
// are marked as omitted, since they may have channels from an earlier import.
func (c *channelImportCmd) choose(all []iptv.Entry) (entries []api.Entry, skipped []api.Imported, err error) {
	chosen := make([]bool, len(all))
	for _, group := range c.Group {
		pattern := strings.ReplaceAll(regexp.QuoteMeta(strings.ToValidUTF8(strings.TrimSpace(group), "")), `\*`, ".*")
		matches, found := regexp.MustCompile("(?i)^"+pattern+"$").MatchString, false
		for i, x := range all {
			if slices.ContainsFunc(x.Tags, matches) {
				chosen[i], found = true, true
			}
		}
		if !found {
			return nil, nil, fmt.Errorf("--group: the list has no group %q. %s", group, groupsOf(all))
		}
	}
	wanted := map[string]bool{}
	for i, x := range all {
		switch x.Omit = len(c.Group) > 0 && !chosen[i]; {
		case x.Omit:
		case x.Skip != "":
			skipped = append(skipped, api.Imported{Title: x.Title, Result: api.Skipped, Why: x.Skip})
		default:
			entries, wanted[iptv.Stem("", x.Title)], wanted[x.Input] = append(entries, x.Entry), true, true
		}
	}
	for i, x := range all {
		if x.Omit = len(c.Group) > 0 && !chosen[i]; x.Omit && x.Skip == "" && (wanted[x.Input] || wanted[iptv.Stem("", x.Title)]) {
			entries = append(entries, x.Entry)
		}
	}
	return entries, skipped, nil
}

// groupsOf lists the groups that have channels.
func groupsOf(all []iptv.Entry) string {
	count := map[string]int{}
	for _, x := range all {
		for _, tag := range x.Tags {
			if x.Skip == "" {
				count[tag]++
			}
		}
	}
	var text strings.Builder
	for _, tag := range slices.Sorted(maps.Keys(count)) {
		fmt.Fprintf(&text, "\n%6d  %s", count[tag], tag)
	}
	return "Its channels by group:" + cmp.Or(text.String(), " it has no groups.")
}

// print lists what changes, and sums up the skipped entries by their reasons.
func (c *channelImportCmd) print(e env, result api.Import) error {
	t := newTable()
	count, skipped := map[string]int{}, map[string][]string{}
	for _, x := range result.Entries {
		switch count[x.Result]++; x.Result {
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
