package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weir/encoder/input"
	"weir/internal/base/abridge"
	"weir/internal/format/textfile"
	"weir/internal/protocol/api"
	"weir/node/titles/iptv"
)

type channelImportCmd struct {
	List          string   `arg:"" placeholder:"LIST" help:"An M3U list: a file, an http or https URL, or - for standard input."`
	Group         []string `sep:"none" placeholder:"GROUP" help:"Import only this group; * stands for any text. May be repeated."`
	Prefix        string   `placeholder:"TEXT" help:"Put this in front of the channels' names, to keep two providers apart."`
	OnDemand      *bool    `negatable:"" help:"Read a channel's input only while it has viewers (default for new channels), or always."`
	consentFlags  `embed:""`
	DryRun        bool `help:"Print what would change, and change nothing."`
	trustFlags    `embed:""`
	encodingFlag  `embed:""`
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (channelImportCmd) Help() string {
	return `Each live stream of the list becomes a channel with its title, logo, groups, number, EPG ID and headers.
Movies, episodes and local files are skipped. weir remembers the list as a source (weir source list), and refreshes
a URL every six hours. Repeat the command when a file changes. Channels keep their names and what you have changed.
Those that have left the list are hidden until they return or you remove them.

Examples:
  weir channel import list.m3u --dry-run
  weir channel import https://provider.example/list.m3u --group News --group 'UK*'`
}

// Run implements the command.
func (c *channelImportCmd) Run(ctx context.Context, e env) error {
	if err := checkEncoding(c.Encoding); err != nil {
		return err
	}
	return runImport(&c.operatorFlags, e, c.DryRun, func(a *api.Client) (api.Import, error) {
		return sendList(ctx, e, a, c.List, "", c.with(api.ImportRequest{Groups: c.Group, Prefix: c.Prefix, OnDemand: c.OnDemand,
			Force: c.Force, ByURL: c.ByURL, DryRun: c.DryRun, Encoding: c.Encoding}))
	})
}

// runImport makes a request, and prints what became of each entry.
func runImport(f *operatorFlags, e env, dry bool, request func(*api.Client) (api.Import, error)) error {
	var result api.Import
	err := askOrigin(f, e, func(a *api.Client) (_ api.Import, err error) {
		result, err = request(a)
		return result, err
	}, func(e env, result api.Import) error { return printImport(e, result, dry) })
	if err == nil && len(result.Entries) > 0 && !slices.ContainsFunc(result.Entries, func(x api.Imported) bool { return x.Result != api.Skipped }) {
		return errors.New("every entry was skipped")
	}
	return err
}

// sendList reads a list on this machine, and imports its entries. known is the encoding of its source, as far as the
// caller knows that.
func sendList(ctx context.Context, e env, client *api.Client, list, known string, r api.ImportRequest) (api.Import, error) {
	rules := input.Rules{Fenced: r.AllowPrivate == nil || !*r.AllowPrivate, Own: iptv.Host(list), Unverified: r.VerifyTLS != nil && !*r.VerifyTLS}
	parse, err := openList(ctx, e, list, rules)
	if err != nil {
		return api.Import{}, err
	}
	result, err := sendEntries(ctx, e, client, list, parse, *cmp.Or(r.Encoding, &known), r)
	if result.Refusal != "" && result.Source != nil { // only the entries have told which source it is
		return sendEntries(ctx, e, client, list, parse, result.Source.Encoding, r)
	}
	return result, err
}

func sendEntries(ctx context.Context, e env, client *api.Client, list string, parse listParser, encoding string, r api.ImportRequest) (api.Import, error) {
	all, guess, err := parse(encoding)
	if err != nil {
		return api.Import{}, err
	}
	r.Guess = api.Guess(guess)
	entries, skipped, err := iptv.Choose(all, r.Groups)
	if err != nil && guess.Line > 0 {
		err = fmt.Errorf("%w (%s, unless you give --encoding)", err, guess)
	}
	if err != nil {
		return api.Import{}, fmt.Errorf("--group: %w. %s", err, groupsOf(iptv.Groups(all)))
	}
	r.Entries, r.Guides, r.Skipped, r.Complete = entries, iptv.Guides(all, nil), iptv.CountSkipped(skipped), true
	if strings.Contains(list, "://") {
		r.From = list
	} else if list != "-" {
		r.From = filepath.Base(list)
	}
	if text, _ := json.Marshal(r); len(text) > api.MaxImport { // the request reports an error
		r.Entries, r.Complete = iptv.Shorten(entries), false
		printWarnings(e, []string{"the list is too long to be sent whole, so the channels that have left it are not found"})
	}
	result, err := client.Import(ctx, r)
	if refusal, ok := errors.AsType[*api.Error](err); ok && (refusal.Reason == "too_many" || refusal.Reason == "too_large") {
		err = fmt.Errorf("%w\nChoose fewer channels with --group. %s", err, groupsOf(iptv.Groups(all)))
	}
	result.Entries = append(result.Entries, skipped...)
	return result, err
}

// Limits of a list.
const (
	maxList     = 256 << 20
	fetchWithin = 5 * time.Minute
)

// A listParser returns the entries of a list, as [iptv.Parse] does for an encoding.
type listParser func(encoding string) ([]iptv.Entry, textfile.Guess, error)

// openList returns the parser of a file, a URL or standard input.
func openList(ctx context.Context, e env, list string, rules input.Rules) (listParser, error) {
	from := e.in
	switch {
	case strings.Contains(list, "://"):
		return func(encoding string) ([]iptv.Entry, textfile.Guess, error) {
			ctx, cancel := context.WithTimeout(ctx, fetchWithin)
			defer cancel()
			all, guess, err := iptv.Fetch(ctx, list, encoding, maxList, rules)
			if errors.Is(err, iptv.ErrNoURL) {
				err = usageError{errors.New("the list is a file or an http or https URL")}
			}
			return all, guess, err
		}, nil
	case list != "-":
		f, err := os.Open(list)
		if err != nil && strings.Contains(list, "?") {
			return nil, usageError{errors.New("there is no such file, and a URL starts with http:// or https://")}
		} else if err != nil {
			return nil, err
		}
		defer f.Close()
		from = f
	}
	text, err := iptv.Read(from, maxList)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", list, err)
	}
	return func(encoding string) ([]iptv.Entry, textfile.Guess, error) {
		all, guess, err := iptv.Parse(text, encoding)
		if err != nil {
			err = fmt.Errorf("%s: %w", list, err)
		}
		return all, guess, err
	}, nil
}

// groupsOf lists the groups that have channels.
func groupsOf(all []api.Group) string {
	var text strings.Builder
	for _, g := range all {
		if g.Channels > 0 {
			fmt.Fprintf(&text, "\n%6d  %s", g.Channels, g.Name)
		}
	}
	return "Its channels by group:" + cmp.Or(text.String(), " it has no groups.")
}

// printImport lists what changes, and sums up the skipped entries by their reasons.
func printImport(e env, result api.Import, dry bool) error {
	t := newTable()
	count, skipped := map[string]int{}, map[string][]string{}
	for _, x := range result.Entries {
		count[x.Result]++
		switch {
		case x.Doubt != "":
			t.line(x.Result, x.Channel, x.Title, "in doubt: "+printable(x.Doubt))
		case x.Result == api.Skipped:
			skipped[x.Why] = append(skipped[x.Why], x.Title)
		case x.Result != api.Unchanged:
			t.line(x.Result, x.Channel, x.Title, x.Why)
		}
	}
	if err := t.print(e.out); err != nil {
		return err
	}
	for _, why := range slices.Sorted(maps.Keys(skipped)) {
		fmt.Fprintf(e.out, "skipped %s: %s\n", abridge.List(skipped[why], 3), why)
	}
	for _, d := range result.Dropped {
		fmt.Fprintf(e.out, "dropped %s\n", droppedText(d))
	}
	printWarnings(e, result.Warnings)
	if s := result.Source; s != nil && !dry {
		fmt.Fprintf(e.out, "The list is source %s, which is refreshed %s.\n", s.Name, refreshed(*s))
	}
	end := "."
	if count[api.Gone] > 0 {
		end = fmt.Sprintf(", %d gone.", count[api.Gone])
	}
	if dry {
		end += " This was a dry run: nothing is changed."
	}
	_, err := fmt.Fprintf(e.out, "%d added, %d updated, %d unchanged, %d skipped%s\n", count[api.Added], count[api.Updated], count[api.Unchanged], count[api.Skipped], end)
	return err
}

func droppedText(d api.Dropped) string {
	return abridge.AndMore(printable(d.What+": "+d.Example), d.Entries-1)
}
