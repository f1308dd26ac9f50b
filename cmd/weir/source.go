package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"weir/internal/format/textfile"
	"weir/internal/protocol/api"
)

type sourceCmd struct {
	Add     sourceAddCmd     `cmd:"" help:"Import a partner's list from a file, a URL or an Xtream login, and remember it under a name."`
	List    sourceListCmd    `cmd:"" help:"List the sources."`
	Show    sourceShowCmd    `cmd:"" help:"Show a source, and those of its channels that are gone, deleted or moved."`
	Set     sourceSetCmd     `cmd:"" help:"Change a source's schedule, groups, limit of connections, encoding, use of its EPG, or what it may do."`
	Refresh sourceRefreshCmd `cmd:"" help:"Refresh a source now, or give it another file, URL or login."`
	Accept  sourceAcceptCmd  `cmd:"" help:"Move channels to the groups that their list has for them, although that changes their packages."`
	Decline sourceDeclineCmd `cmd:"" help:"Leave such channels in their groups and packages."`
	Restore sourceRestoreCmd `cmd:"" help:"Add deleted channels of a source again."`
	Remove  sourceRemoveCmd  `cmd:"" help:"Forget a source. Its channels stay."`
}

type sourceArg struct {
	Name          string `arg:"" help:"The source's name."`
	operatorFlags `embed:""`
}

type sourceFlags struct {
	Group        []string       `sep:"none" placeholder:"GROUP" help:"Take new channels only from this group; * stands for any text. May be repeated."`
	Every        *time.Duration `placeholder:"DURATION" help:"How often to refresh a URL or a login; 0s: never. A new source has 6h."`
	Connections  *int           `placeholder:"N" help:"How many connections the partner allows; 0: what its Xtream account says, or any number."`
	EPG          *bool          `negatable:"" help:"Whether to use the EPG that the source names, as a new one does."`
	UserAgent    *string        `placeholder:"TEXT" help:"Send this User-Agent for its list, streams, EPG and logos; '': the default."`
	Header       []string       `sep:"none" placeholder:"'NAME: VALUE'" help:"Send this header too; 'NAME:' removes it. May be repeated."`
	trustFlags   `embed:""`
	encodingFlag `embed:""`
}

// encodingFlag says how to read a list.
type encodingFlag struct {
	Encoding *string `placeholder:"NAME" help:"The encoding of the list's lines that are not UTF-8, such as windows-1251. The source keeps it. With an empty name, weir guesses it."`
}

// checkEncoding refuses an unknown name in --encoding, which may be nil.
func checkEncoding(name *string) error {
	if _, err := textfile.EncodingName(*cmp.Or(name, new(""))); err != nil {
		return usageError{fmt.Errorf("--encoding: %w", err)}
	}
	return nil
}

// headers returns the changes of a source's headers.
func (f *sourceFlags) headers() (map[string]string, error) {
	all := map[string]string{}
	for _, line := range f.Header {
		name, value, ok := strings.Cut(line, ":")
		if !ok { // the line may be a secret
			return nil, usageError{errors.New("--header is written 'NAME: VALUE'")}
		}
		all[name] = value
	}
	if f.UserAgent != nil {
		all["User-Agent"] = *f.UserAgent
	}
	return all, nil
}

// trustFlags say what a partner's list may do.
type trustFlags struct {
	AllowPrivate *bool `negatable:"" help:"Let its streams and its EPG be at any private address or multicast group, and not only at the list's own host."`
	FollowGroups *bool `negatable:"" help:"Let it move channels between packages without asking."`
	VerifyTLS    *bool `name:"verify-tls" negatable:"" help:"Whether to verify the certificates of the list, its streams and its EPG, as for a new source."`
}

// with returns a request with these flags.
func (f *trustFlags) with(r api.ImportRequest) api.ImportRequest {
	r.AllowPrivate, r.FollowGroups, r.VerifyTLS = f.AllowPrivate, f.FollowGroups, f.VerifyTLS
	return r
}

// consentFlags take a list that would wait for the operator.
type consentFlags struct {
	Force bool `help:"Take a list that has lost most of its channels, or is ambiguous. Channels in doubt go by their titles and EPG IDs."`
	ByURL bool `name:"by-url" help:"Take an ambiguous list, and leave the channels in doubt on their URLs, whatever those show now."`
}

type sourceLoginFlags struct {
	Username string `placeholder:"NAME" help:"Log in to the Xtream server at the URL. weir asks for the password, or reads it from standard input."`
	DryRun   bool   `help:"Print what would change, and change nothing."`
}

// send imports a list into a named source. The origin fetches a URL itself, which shows that it can refresh it.
// known is the encoding that the source has.
func (f *sourceLoginFlags) send(ctx context.Context, e env, client *api.Client, list, known string, r api.ImportRequest) (result api.Import, err error) {
	r.Username, r.DryRun = f.Username, f.DryRun
	isURL := strings.Contains(list, "://")
	switch {
	case !isURL && f.Username != "":
		return result, usageError{errors.New("--username needs the server's URL, such as http://partner.example:8080")}
	case !isURL:
		return sendList(ctx, e, client, list, known, r)
	case f.Username != "":
		if r.Password, err = readNewPassword(e); err != nil {
			return result, err
		}
	}
	r.URL = list
	result, err = client.Import(ctx, r)
	if refusal, ok := errors.AsType[*api.Error](err); ok && (refusal.Reason == "too_many" || refusal.Reason == "too_large") {
		return result, fmt.Errorf("%w\nChoose fewer channels with --group. --dry-run lists the groups", err)
	} else if result.Refusal != "" {
		return result, fmt.Errorf("%s\nChoose fewer channels with --group. %s", result.Refusal, groupsOf(result.Groups))
	}
	return result, err
}

type sourceAddCmd struct {
	sourceArg        `embed:""`
	List             string `arg:"" help:"An M3U list's file or URL, - for standard input, or the URL of an Xtream server."`
	Prefix           string `placeholder:"TEXT" help:"Put this in front of the channels' names."`
	BackupOf         string `placeholder:"SOURCE" help:"Add no channels, but give those of this source a further input."`
	OnDemand         *bool  `negatable:"" help:"Read a channel's input only while it has viewers (default), or always."`
	sourceFlags      `embed:""`
	sourceLoginFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (sourceAddCmd) Help() string {
	return `What you change in a channel stays at each refresh. A channel that leaves the list is hidden until it returns or
you remove it.

Examples:
  weir source add partner https://partner.example/list.m3u --group News --every 12h
  weir source add spare http://other.example:8080 --username me --backup-of partner`
}

// Run implements the command.
func (c *sourceAddCmd) Run(ctx context.Context, e env) error {
	headers, err := c.headers()
	if err = cmp.Or(err, checkEncoding(c.Encoding)); err != nil {
		return err
	}
	return runImport(&c.operatorFlags, e, c.DryRun, func(a *api.Client) (api.Import, error) {
		all, err := a.Sources(ctx)
		if err != nil {
			return api.Import{}, err
		}
		if slices.ContainsFunc(all.Sources, func(s api.Source) bool { return s.Name == c.Name }) {
			return api.Import{}, fmt.Errorf("there is a source %s already: weir source refresh %[1]s LIST gives it another list", c.Name)
		}
		return c.send(ctx, e, a, c.List, "", c.with(api.ImportRequest{Source: c.Name, Prefix: c.Prefix, BackupOf: c.BackupOf, OnDemand: c.OnDemand,
			Groups: c.Group, Every: (*api.Seconds)(c.Every), Connections: c.Connections, EPG: c.EPG, Headers: headers, Encoding: c.Encoding}))
	})
}

type sourceRefreshCmd struct {
	sourceArg        `embed:""`
	List             string `arg:"" optional:"" help:"The list's file, or the URL that the source has from now on."`
	consentFlags     `embed:""`
	trustFlags       `embed:""`
	encodingFlag     `embed:""`
	sourceLoginFlags `embed:""`
}

// Run implements the command.
func (c *sourceRefreshCmd) Run(ctx context.Context, e env) error {
	if err := checkEncoding(c.Encoding); err != nil {
		return err
	}
	return runImport(&c.operatorFlags, e, c.DryRun, func(a *api.Client) (api.Import, error) {
		if c.List == "" && c.Username == "" {
			if err := c.storeTrust(ctx, a); err != nil {
				return api.Import{}, err
			}
			return a.RefreshSource(ctx, c.Name, api.RefreshRequest{Force: c.Force, ByURL: c.ByURL, DryRun: c.DryRun, Encoding: c.Encoding})
		}
		s, err := a.Source(ctx, c.Name)
		if err != nil { // the import would make it
			return api.Import{}, err
		}
		return c.send(ctx, e, a, c.List, s.Encoding, c.with(api.ImportRequest{Source: c.Name, Force: c.Force, ByURL: c.ByURL, Encoding: c.Encoding}))
	})
}

// storeTrust gives the source the flags that say what it may do, if there are any.
func (c *sourceRefreshCmd) storeTrust(ctx context.Context, a *api.Client) error {
	switch {
	case c.trustFlags == trustFlags{}:
		return nil
	case c.DryRun:
		return usageError{errors.New("--dry-run needs the list's URL to try --allow-private, --follow-groups or --no-verify-tls")}
	}
	_, err := a.ChangeSource(ctx, c.Name, api.SourceSettings{AllowPrivate: c.AllowPrivate, FollowGroups: c.FollowGroups, VerifyTLS: c.VerifyTLS})
	return err
}

type sourceRestoreCmd struct {
	sourceArg `embed:""`
	Channels  []string `arg:"" optional:"" help:"Only these channels. One whose inputs you have replaced gets the list's URL back."`
}

// Run implements the command.
func (c *sourceRestoreCmd) Run(ctx context.Context, e env) error {
	return runImport(&c.operatorFlags, e, false, func(a *api.Client) (api.Import, error) {
		return a.RestoreChannels(ctx, c.Name, api.RestoreRequest{Channels: c.Channels})
	})
}

type sourceListCmd struct {
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *sourceListCmd) Run(ctx context.Context, e env) error {
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.Sources, error) { return a.Sources(ctx) }, func(e env, all api.Sources) error {
		t := newTable("SOURCE", "FROM", "REFRESHED", "CHANNELS", "GONE", "BACKUP OF", "PROBLEM")
		for _, s := range all.Sources {
			t.line(s.Name, s.Kind+" "+printable(s.From), refreshed(s), s.Listed, s.Gone, dash(s.BackupOf), dash(problemOf(s)))
		}
		return t.print(e.out)
	})
}

// problemOf returns what an operator has to look at in a source, or "".
func problemOf(s api.Source) string {
	if s.Problem == "" && s.Moves > 0 {
		return "moves between packages wait: weir source show " + s.Name
	}
	if s.Problem == "" && s.Guess.Line > 0 {
		return "its encoding is a guess: weir source show " + s.Name
	}
	return printable(s.Problem)
}

func refreshed(s api.Source) string {
	if s.Every == 0 {
		return "on request"
	}
	return "every " + strings.TrimSuffix(span(s.Every.Duration()), " 0m")
}

type sourceShowCmd struct {
	sourceArg `embed:""`
}

// Run implements the command.
func (c *sourceShowCmd) Run(ctx context.Context, e env) error {
	type shown struct {
		api.Source
		api.SourceChannels
	}
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (x shown, err error) {
		if x.Source, err = a.Source(ctx, c.Name); err == nil {
			x.SourceChannels, err = a.SourceChannels(ctx, c.Name)
		}
		return x, err
	}, func(e env, x shown) error {
		t := sourceTable(x.Source)
		for _, channel := range x.Channels {
			if m := channel.Move; m != nil && m.Declined {
				t.line("move declined", channel.Channel, moveText(m))
			} else if m != nil {
				t.line("move waits", channel.Channel, moveText(m))
			}
			if channel.OwnInput {
				t.line("own input", channel.Channel, printable(channel.Title))
			} else if channel.State != api.InList {
				t.line(channel.State, channel.Channel, printable(channel.Title))
			}
		}
		return t.print(e.out)
	})
}

func sourceTable(s api.Source) *table {
	t := newTable("source", s.Name)
	t.line("from", s.Kind+" "+printable(s.From))
	t.line("refreshed", refreshed(s))
	t.line("changed", at(s.Changed, time.Now()))
	t.line("checked", at(s.Checked, time.Now()))
	t.line("channels", fmt.Sprintf("%d listed, %d gone, %d deleted", s.Listed, s.Gone, s.Deleted))
	optional := func(name, value string) {
		if value != "" {
			t.line(name, printable(value))
		}
	}
	optional("groups", strings.Join(s.Groups, ", "))
	optional("prefix", s.Prefix)
	optional("backup of", s.BackupOf)
	if s.Connections > 0 {
		t.line("connections", s.Connections)
	}
	if s.EPG {
		optional("EPG", strings.Join(s.Guides, ", "))
	}
	if s.AllowPrivate {
		t.line("private addresses", "allowed")
	}
	if s.FollowGroups {
		t.line("moves between packages", "followed")
	}
	if s.Unverified {
		t.line("certificates", "not verified")
	}
	for _, name := range slices.Sorted(maps.Keys(s.Headers)) {
		optional("header", name+": "+s.Headers[name])
	}
	optional("encoding", s.Encoding)
	if s.Guess.Line > 0 {
		optional("encoding", textfile.Guess(s.Guess).String())
	}
	optional("problem", s.Problem)
	for _, d := range s.Skipped {
		t.line("skipped", droppedText(d))
	}
	for _, d := range s.Dropped {
		t.line("dropped", droppedText(d))
	}
	return t
}

type sourceSetCmd struct {
	sourceArg   `embed:""`
	sourceFlags `embed:""`
	AllGroups   bool `help:"Take new channels from all groups."`
}

// Run implements the command.
func (c *sourceSetCmd) Run(ctx context.Context, e env) error {
	headers, err := c.headers()
	if err = cmp.Or(err, checkEncoding(c.Encoding)); err != nil {
		return err
	}
	to := api.SourceSettings{Every: (*api.Seconds)(c.Every), Connections: c.Connections, EPG: c.EPG, Headers: headers,
		AllowPrivate: c.AllowPrivate, FollowGroups: c.FollowGroups, VerifyTLS: c.VerifyTLS, Encoding: c.Encoding}
	switch {
	case c.AllGroups && len(c.Group) > 0:
		return usageError{errors.New("give --group or --all-groups")}
	case c.AllGroups || len(c.Group) > 0:
		to.Groups = append([]string{}, c.Group...)
	}
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.Source, error) { return a.ChangeSource(ctx, c.Name, to) },
		func(e env, s api.Source) error { return sourceTable(s).print(e.out) })
}

type sourceRemoveCmd struct {
	sourceArg `embed:""`
}

// Run implements the command.
func (c *sourceRemoveCmd) Run(ctx context.Context, e env) error {
	return askOrigin(&c.operatorFlags, e, func(a *api.Client) (api.Source, error) { return a.RemoveSource(ctx, c.Name) },
		func(e env, s api.Source) error {
			_, err := fmt.Fprintf(e.out, "Source %s is removed. No channel is deleted.\n", s.Name)
			return err
		})
}
