package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/format/duration"
	"weir/internal/protocol/api"
	"weir/origin/subscribers"
)

type subscribersCmd struct {
	Add      subscriberAddCmd      `cmd:"" help:"Add a subscriber, and print their password and link."`
	List     subscriberListCmd     `cmd:"" help:"List or search the subscribers."`
	Show     subscriberShowCmd     `cmd:"" help:"Show a subscriber with their link, playbacks and refusals."`
	Shared   subscriberSharedCmd   `cmd:"" help:"List the accounts that look shared, with the evidence."`
	Set      subscriberSetCmd      `cmd:"" help:"Change a subscriber's packages, passes, limits or expiry."`
	Renew    subscriberRenewCmd    `cmd:"" help:"Extend a subscription. The link and the password stay."`
	Suspend  subscriberSuspendCmd  `cmd:"" help:"End a subscriber's streams, and refuse new ones."`
	Resume   subscriberResumeCmd   `cmd:"" help:"Let a suspended subscriber watch again."`
	Password subscriberPasswordCmd `cmd:"" help:"Generate a new password and link, and print them."`
	NewLink  subscriberNewLinkCmd  `cmd:"" help:"Replace a subscriber's link, and print it. The password stays."`
	Remove   subscriberRemoveCmd   `cmd:"" help:"Remove a subscriber."`
	Import   subscriberImportCmd   `cmd:"" help:"Add and change subscribers by a CSV file."`
	Export   subscriberExportCmd   `cmd:"" help:"Print all subscribers as CSV, without passwords."`
}

// subscriberArg is what the commands about one subscriber have in common.
type subscriberArg struct {
	Name string `arg:"" help:"The name with which they log in."`

	operatorFlags `embed:""`
}

// call makes a request about the subscriber, and prints them. With link it prints what they need to watch too.
func (c *subscriberArg) call(ctx context.Context, e env, link bool, request func(*api.Client) (api.Subscriber, error)) error {
	var client *api.Client
	return callAPI(&c.operatorFlags, e, func(cl *api.Client) (api.Subscriber, error) { client = cl; return request(cl) }, func(s api.Subscriber) error {
		return printSubscriber(ctx, e, client, s, link)
	})
}

// serverOfLinks returns what stands before a subscriber's link. It never fails, since passwords must still be printed.
func serverOfLinks(ctx context.Context, client *api.Client) (server string, warnings []string) {
	n, err := client.Node(ctx)
	if err != nil || n.URLs.Viewers == "" {
		return "", []string{"this node does not know the viewers' URL: put that in front of the link, or set public_url"}
	}
	return n.URLs.Viewers, nil
}

func printSubscriber(ctx context.Context, e env, client *api.Client, s api.Subscriber, link bool) error {
	t := newTable()
	t.line("name", s.Name)
	if s.Password != "" {
		t.line("password", s.Password)
		fmt.Fprintln(e.err, "Pass the password on now: weir cannot show it again.")
	}
	if link && s.Link != "" {
		server, warnings := serverOfLinks(ctx, client)
		s.Warnings = append(s.Warnings, warnings...)
		t.line("link", server+s.Link)
	} else if link {
		s.Warnings = append(s.Warnings, "the link is shown only with an admin token that is not read-only: use sudo, or give --admin-token")
	}
	t.line("state", s.State)
	t.line("expires", expiryOf(s))
	t.line("packages", dash(strings.Join(s.Packages, ", ")))
	for _, name := range slices.Sorted(maps.Keys(s.Passes)) {
		t.line("pass", name+" until "+at(s.Passes[name], time.Now()))
	}
	t.line("streams", streamsOf(s))
	for _, more := range [][2]string{{"max height", strconv.Itoa(s.MaxHeight)}, {"max bit rate", rate(s.MaxBitrate)}} {
		if more[1] != "0" && more[1] != "-" {
			t.line(more[0], more[1])
		}
	}
	for _, more := range [][2]string{{"external ID", s.ExternalID}, {"note", strings.Join(strings.Fields(s.Note), " ")}} {
		if more[1] != "" {
			t.line(more[0], more[1])
		}
	}
	if !s.LastPlayback.IsZero() {
		t.line("last playback", at(s.LastPlayback, time.Now()))
	}
	if !s.ChangedPassword.IsZero() {
		t.line("changed password", at(s.ChangedPassword, time.Now()))
	}
	if !s.LoggedOutOthers.IsZero() {
		t.line("logged out others", at(s.LoggedOutOthers, time.Now()))
	}
	printWarnings(e, s.Warnings)
	return t.print(e.out)
}

func (c *subscriberArg) patch(ctx context.Context, e env, r api.SubscriberRequest) error {
	return c.call(ctx, e, r.Password != nil, func(client *api.Client) (api.Subscriber, error) {
		return client.Subscriber(ctx, http.MethodPatch, c.Name, r)
	})
}

func printWarnings(e env, warnings []string) {
	for _, w := range warnings {
		fmt.Fprintf(e.err, "warning: %s\n", w)
	}
}

func expiryOf(s api.Subscriber) string {
	if s.Expires.IsZero() {
		return "never"
	}
	return at(s.Expires, time.Now())
}

func streamsOf(s api.Subscriber) string {
	if s.Streams == 0 {
		return "no limit"
	}
	return strconv.Itoa(s.Streams)
}

// subscriberFlags are a subscriber's values.
type subscriberFlags struct {
	Packages      []string `aliases:"package" placeholder:"NAME" help:"Their packages; '' for none. A new subscriber has the package all while there is no other."`
	Pass          []string `placeholder:"PACKAGE=WHEN" help:"Give them a package until some time, such as final=4h, with WHEN as for --expires. final= removes that pass. Their other passes stay."`
	Expires       *string  `placeholder:"WHEN" help:"When the subscription ends: 30d from now, the end of a day such as 2027-01-31 in UTC, a time such as 2027-01-31T18:00:00+01:00, or never."`
	Streams       *int     `placeholder:"N" help:"How many concurrent streams they may have; 0 for no limit."`
	MaxHeight     *int     `placeholder:"LINES" help:"The highest video that they may watch, such as 720; 0 for no limit."`
	MaxBitrate    *string  `placeholder:"RATE" help:"The highest bit rate that they may watch, such as 3Mbit/s; 0 for no limit."`
	ExternalID    *string  `name:"external-id" placeholder:"ID" help:"Their ID in your billing system."`
	Note          *string  `placeholder:"TEXT" help:"Your own text about them."`
	PasswordStdin bool     `help:"Read the password that they are to have from standard input."`
}

func (f *subscriberFlags) request(e env) (api.SubscriberRequest, error) {
	r := api.SubscriberRequest{Expires: f.Expires, Streams: f.Streams, MaxHeight: f.MaxHeight, ExternalID: f.ExternalID, Note: f.Note}
	if f.Packages != nil {
		r.Packages = new(slices.DeleteFunc(f.Packages, func(name string) bool { return name == "" }))
	}
	if f.Expires != nil && *f.Expires == "" { // as from a variable that a script has not set
		return r, usageError{errors.New("--expires is empty: give a time, or never")}
	}
	if f.Expires != nil {
		r.Expires = new(timeOrDurationFromNow(*f.Expires))
	}
	passes, err := f.passes()
	if err != nil {
		return r, err
	}
	r.Passes = passes
	if f.MaxBitrate != nil {
		n, err := subscribers.ParseBitrate(*f.MaxBitrate)
		r.MaxBitrate = &n
		if err != nil {
			return r, usageError{fmt.Errorf("--max-bitrate: %w", err)}
		}
	}
	if f.PasswordStdin {
		text, err := io.ReadAll(io.LimitReader(e.in, 4<<10))
		if err != nil {
			return r, err
		}
		password, err := secretText(text)
		r.Password = new(strings.TrimRight(password, "\r\n"))
		return r, err
	}
	return r, nil
}

// timeOrDurationFromNow returns a duration as the time at which it ends, and any other text as it is.
func timeOrDurationFromNow(text string) string {
	if d, err := duration.Parse(strings.TrimPrefix(text, "+")); err == nil {
		return time.Now().Add(d).Format(time.RFC3339)
	}
	return text
}

// passes returns those of the flags as a request has them, or nil.
func (f *subscriberFlags) passes() (map[string]string, error) {
	if f.Pass == nil {
		return nil, nil
	}
	all := map[string]string{}
	for _, pass := range f.Pass {
		name, when, hasEnd := strings.Cut(pass, "=")
		if !hasEnd { // the error does not quote it, since it may have been meant as a password
			return nil, usageError{errors.New("--pass takes a package and its end, such as final=4h: for a password, use --password-stdin")}
		}
		all[name] = timeOrDurationFromNow(strings.TrimSpace(when))
	}
	return all, nil
}

// heldPackages returns the names of a subscriber's packages and running passes.
func heldPackages(s api.Subscriber) []string {
	names := slices.Clone(s.Packages)
	for _, name := range slices.Sorted(maps.Keys(s.Passes)) {
		if time.Now().Before(s.Passes[name]) {
			names = append(names, name+" (pass)")
		}
	}
	return names
}

type subscriberAddCmd struct {
	subscriberArg   `embed:""`
	subscriberFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (subscriberAddCmd) Help() string {
	return `The password is printed once: weir stores only its keyed hash. weir subscribers show prints the link again.
Without flags, the subscription has no end and no limit of streams.

Examples:
  weir subscribers add ann --expires 30d --streams 2
  weir subscribers add bob --packages basic,sport --max-height 720 --external-id 1017
  weir subscribers add cy --pass final=2027-05-30T23:30:00+02:00`
}

// Run implements the command.
func (c *subscriberAddCmd) Run(ctx context.Context, e env) error {
	r, err := c.request(e)
	r.Version = "new"
	if err != nil {
		return err
	}
	return c.call(ctx, e, true, func(client *api.Client) (api.Subscriber, error) {
		return client.Subscriber(ctx, http.MethodPut, c.Name, r)
	})
}

type subscriberSetCmd struct {
	subscriberArg   `embed:""`
	subscriberFlags `embed:""`
}

// Run implements the command.
func (c *subscriberSetCmd) Run(ctx context.Context, e env) error {
	r, err := c.request(e)
	if err == nil && reflect.ValueOf(r).IsZero() {
		err = usageError{errors.New("there is nothing to change: give a flag, such as --packages or --expires")}
	}
	if err != nil {
		return err
	}
	if r.Passes == nil {
		return c.patch(ctx, e, r)
	}
	return c.call(ctx, e, r.Password != nil, func(client *api.Client) (api.Subscriber, error) {
		s, err := client.Subscriber(ctx, http.MethodGet, c.Name, nil)
		if err != nil {
			return s, err
		}
		r.Version = s.Version // only so does a pass get shorter
		return client.Subscriber(ctx, http.MethodPatch, c.Name, r)
	})
}

type subscriberShowCmd struct {
	subscriberArg `embed:""`

	All bool `help:"Print all playbacks and refusals of the last two weeks, not only the latest ten."`
}

// A shownSubscriber is a subscriber with their activity, unless that cannot be read.
type shownSubscriber struct {
	api.Subscriber
	Activity *api.SubscriberActivity `json:"activity,omitempty"`
}

// Run implements the command.
func (c *subscriberShowCmd) Run(ctx context.Context, e env) error {
	var client *api.Client
	read := func(cl *api.Client) (s shownSubscriber, err error) {
		client = cl
		s.Subscriber, err = client.Subscriber(ctx, http.MethodGet, c.Name, nil)
		if err != nil {
			return s, err
		}
		activity, err := client.SubscriberActivity(ctx, c.Name)
		if err != nil {
			s.Warnings = append(s.Warnings, "their playbacks and refusals cannot be read: "+err.Error())
			return s, nil
		}
		s.Activity = &activity
		return s, nil
	}
	return callAPI(&c.operatorFlags, e, read, func(s shownSubscriber) error {
		if err := printSubscriber(ctx, e, client, s.Subscriber, true); err != nil || s.Activity == nil {
			return err
		}
		if c.All {
			return printActivity(e, s.Activity, math.MaxInt)
		}
		return printActivity(e, s.Activity, usualEvents)
	})
}

type subscriberRenewCmd struct {
	subscriberArg `embed:""`

	By time.Duration `arg:"" name:"duration" help:"How much to add, such as 30d. It counts from their expiry, or from now if that has passed."`
}

// Run implements the command.
func (c *subscriberRenewCmd) Run(ctx context.Context, e env) error {
	if c.By <= 0 {
		return usageError{errors.New("the duration must be above 0: weir subscribers set --expires shortens a subscription")}
	}
	return c.call(ctx, e, false, func(client *api.Client) (api.Subscriber, error) {
		s, err := client.Subscriber(ctx, http.MethodGet, c.Name, nil)
		if err != nil {
			return s, err
		} else if s.Expires.IsZero() {
			return s, fmt.Errorf("the subscription of %s has no end: weir subscribers set --expires gives it one", s.Name)
		}
		until := time.Unix(max(s.Expires.Unix(), time.Now().Unix()), 0).Add(c.By)
		return client.Subscriber(ctx, http.MethodPatch, c.Name, api.SubscriberRequest{Expires: new(until.Format(time.RFC3339)), Version: s.Version})
	})
}

type subscriberSuspendCmd struct {
	subscriberArg `embed:""`
}

// Run implements the command.
func (c *subscriberSuspendCmd) Run(ctx context.Context, e env) error {
	return c.callAndConfirm(ctx, e, false, func(client *api.Client) (api.Subscriber, error) {
		return client.Subscriber(ctx, http.MethodPatch, c.Name, api.SubscriberRequest{Suspended: new(true)})
	})
}

type subscriberResumeCmd struct {
	subscriberArg `embed:""`
}

// Run implements the command.
func (c *subscriberResumeCmd) Run(ctx context.Context, e env) error {
	return c.patch(ctx, e, api.SubscriberRequest{Suspended: new(false)})
}

type subscriberPasswordCmd struct {
	subscriberArg `embed:""`

	Yes bool `short:"y" help:"Confirm: required on a terminal."`
}

// Run implements the command.
func (c *subscriberPasswordCmd) Run(ctx context.Context, e env) error {
	if err := confirm(e, c.Yes, "this ends the password and the link that "+c.Name+" has now"); err != nil {
		return err
	}
	return c.callAndConfirm(ctx, e, true, func(client *api.Client) (api.Subscriber, error) { return client.NewPassword(ctx, c.Name) })
}

type subscriberNewLinkCmd struct {
	subscriberArg `embed:""`

	Yes bool `short:"y" help:"Confirm: required on a terminal."`
}

// Run implements the command.
func (c *subscriberNewLinkCmd) Run(ctx context.Context, e env) error {
	if err := confirm(e, c.Yes, "this ends the link that "+c.Name+" has now"); err != nil {
		return err
	}
	return c.callAndConfirm(ctx, e, true, func(client *api.Client) (api.Subscriber, error) { return client.NewLink(ctx, c.Name) })
}

type subscriberRemoveCmd struct {
	subscriberArg `embed:""`

	Yes bool `short:"y" help:"Confirm: required on a terminal."`
}

// Run implements the command.
func (c *subscriberRemoveCmd) Run(ctx context.Context, e env) error {
	if err := confirm(e, c.Yes, "this removes subscriber "+c.Name+" with their password and link"); err != nil {
		return err
	}
	remove := func(client *api.Client) (api.Subscriber, error) {
		return client.Subscriber(ctx, http.MethodDelete, c.Name, nil)
	}
	return callAPI(&c.operatorFlags, e, remove, func(s api.Subscriber) error {
		_, err := fmt.Fprintf(e.out, "Subscriber %s is removed.\n", s.Name)
		return err
	})
}

type subscriberListCmd struct {
	Words      []string `arg:"" optional:"" help:"Only those that have all these words in their name, external ID or note."`
	State      string   `placeholder:"STATE" help:"Only those that are active, expired or suspended."`
	Package    string   `placeholder:"NAME" help:"Only those that have this package, or a running pass for it."`
	Expires    string   `placeholder:"never" help:"Only those whose subscription has no end."`
	Idle       *string  `placeholder:"DURATION" help:"Only active ones who have played nothing for so long, such as 30d."`
	ExternalID string   `name:"external-id" placeholder:"ID" help:"Only the one with this ID."`
	After      string   `placeholder:"NAME" help:"Start after this name."`
	Limit      int      `default:"100" help:"How many to list, up to 10000."`

	operatorFlags `embed:""`
}

// Run implements the command.
func (c *subscriberListCmd) Run(ctx context.Context, e env) error {
	query := url.Values{"q": {strings.Join(c.Words, " ")}, "state": {c.State}, "package": {c.Package}, "after": {c.After}, "limit": {strconv.Itoa(c.Limit)}}
	if c.Expires != "" {
		query.Set("expires", c.Expires)
	}
	if c.Idle != nil {
		query.Set("idle", *c.Idle)
	}
	if c.ExternalID != "" {
		query.Set("external_id", c.ExternalID)
	}
	return callAPI(&c.operatorFlags, e, func(client *api.Client) (api.Subscribers, error) { return client.Subscribers(ctx, query) }, func(a api.Subscribers) error {
		printWarnings(e, a.Warnings)
		if len(a.Subscribers) == 0 {
			_, err := fmt.Fprintln(e.out, "No subscribers.")
			return err
		}
		t := newTable("NAME", "STATE", "EXPIRES", "PACKAGES", "STREAMS", "EXTERNAL ID", "LAST PLAYBACK")
		for _, s := range a.Subscribers {
			t.line(s.Name, s.State, expiryOf(s), cmp.Or(strings.Join(heldPackages(s), ","), "-"), streamsOf(s), dash(s.ExternalID),
				at(s.LastPlayback, time.Now()))
		}
		err := t.print(e.out)
		if a.Next != "" {
			fmt.Fprintf(e.err, "These are %d of %d. For the next ones, add --after %q.\n", len(a.Subscribers), a.Total, a.Next)
		}
		return err
	})
}
