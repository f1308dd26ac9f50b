package main

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"weir/internal/format/duration"
	"weir/internal/format/units"
	"weir/internal/protocol/api"
)

type channelCmd struct {
	List      channelListCmd   `cmd:"" help:"List the channels and their states."`
	Show      channelShowCmd   `cmd:"" help:"Show one channel: its encoders, renditions, gaps and date ranges."`
	Add       channelAddCmd    `cmd:"" help:"Have weir read and encode a channel, or change how it does."`
	Set       channelSetCmd    `cmd:"" help:"Change single settings of a channel, or print them."`
	Import    channelImportCmd `cmd:"" help:"Add or update the channels of an IPTV list (M3U)."`
	Start     channelStartCmd  `cmd:"" help:"Start a channel again that was stopped."`
	Stop      channelStopCmd   `cmd:"" help:"Stop encoding a channel: its playlists stall."`
	Switch    channelSwitchCmd `cmd:"" help:"Put another of a channel's encoders on air."`
	Extend    channelExtendCmd `cmd:"" help:"Give an event extra time."`
	End       channelEndCmd    `cmd:"" help:"End a channel: viewers play to its end, uploads are refused."`
	Resume    channelResumeCmd `cmd:"" help:"Accept uploads again for a channel that was ended."`
	Remove    channelRemoveCmd `cmd:"" help:"Remove a channel and its media at once."`
	DateRange dateRangeCmd     `cmd:"" name:"daterange" help:"Add a date range to the playlists: an ad break, a programme."`
}

type channelListCmd struct {
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (channelListCmd) Help() string {
	return `Queries a running origin. A channel without renditions was ended, and all its media are deleted; uploads
under its name are refused until it is resumed or removed.

ON AIR names the input or encoder that viewers see. "backup" marks an encoder that stands in for the
preferred one, "no backup left" a channel whose other encoders have all failed. For a scheduled channel it names
the programme on air and the next.

Examples:
  weir channel list
  weir channel list --admin http://origin1:9180 --admin-token admin.token
  weir channel list --json | jq -r '.channels[] | select(.state == "ended") | .channel'`
}

// Run implements the command.
func (c *channelListCmd) Run(ctx context.Context, e env) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	all, err := client.Channels(ctx)
	if err != nil {
		return err
	}
	if c.JSON {
		return printJSON(e, api.Channels{Channels: all})
	}
	if len(all) == 0 {
		_, err := fmt.Fprintln(e.out, "No channels: one appears when its encoder first pushes, or with weir channel add.")
		return err
	}
	now := time.Now()
	t := newTable("CHANNEL", "STATE", "RENDITIONS", "LAST PUSH", "GAPS", "MEMORY", "ON AIR")
	if all[0].Placement != nil {
		t = newTable("CHANNEL", "STATE", "RENDITIONS", "LAST PUSH", "GAPS", "MEMORY", "ON AIR", "ORIGIN")
	}
	for i := range all {
		x := &all[i]
		var gaps uint64
		for _, r := range x.Renditions {
			gaps += r.Gaps
		}
		cells := []any{x.Name, stateOf(x, now), len(x.Renditions), ago(x.LastPush, now), gaps, units.Size(x.Bytes), onAir(x)}
		if all[0].Placement != nil {
			cells = append(cells, placementOf(x.Placement))
		}
		t.line(cells...)
	}
	return t.print(e.out)
}

// onAir says what viewers see of a channel, and what is unusual about its encoders.
func onAir(c *api.Channel) string {
	if marks := marksOf(c.Failover); len(marks) > 0 {
		return sourceOf(c) + " (" + strings.Join(marks, ", ") + ")"
	}
	return sourceOf(c)
}

// sourceOf names the encoder on air, or the input of a channel that weir encodes, or says why there is none.
func sourceOf(c *api.Channel) string {
	if c.Schedule != nil {
		return programmeOf(c.Schedule)
	}
	if c.Failover != nil {
		switch on := c.Failover.OnAir(); {
		case on != nil && on.Name != "":
			return "encoder " + on.Name
		case on == nil && (c.Encoder == nil || c.Encoder.Error == ""):
			return "nothing"
		}
	}
	switch {
	case c.Encoder == nil && c.Status == api.Failing:
		return "nothing: no encoder pushes it, and weir reads no input for it"
	case c.Encoder == nil:
		return "what is pushed"
	case c.Encoder.Input == "" && c.Encoder.Error != "":
		return "nothing: " + c.Encoder.Error
	}
	return cmp.Or(c.Encoder.Input, "nothing")
}

// programmeOf says what a scheduled channel has on, and what follows.
func programmeOf(s *api.Schedule) string {
	on := "nothing"
	if s.Now != nil {
		on = s.Now.Programme
	}
	if len(s.Next) == 0 {
		return on
	}
	return on + ", then " + s.Next[0].Programme + " at " + s.Next[0].Start.Local().Format(time.TimeOnly)
}

// printSchedule prints a channel that is made of stored programmes.
func printSchedule(e env, c *api.Channel, now time.Time) error {
	s, t := c.Schedule, newTable()
	t.line("channel", c.Name)
	t.line("state", stateOf(c, now))
	if s.Now != nil {
		t.line("on air", s.Now.Programme+" until "+at(s.Now.End, now))
	}
	for _, a := range s.Next {
		t.line("next", a.Programme+" at "+at(a.Start, now))
	}
	if !s.Changes.IsZero() {
		t.line("changes", at(s.Changes, now))
	}
	for _, r := range c.Renditions {
		if r.Bandwidth > 0 {
			r.Name += ", " + rate(r.Bandwidth) + ", " + dash(r.Codecs)
		}
		t.line("rendition", r.Name)
	}
	addOutputs(t, c, now)
	for _, warning := range s.Warnings {
		t.line("warning", warning)
	}
	return t.print(e.out)
}

// addOutputs adds how a channel leaves the origin.
func addOutputs(t *table, c *api.Channel, now time.Time) {
	if c.Encryption != "" {
		t.line("encryption", c.Encryption)
	}
	for _, o := range c.Outputs {
		t.line("output", strings.TrimSuffix(fmt.Sprintf("%s is %s since %s: %s", o.Target, o.State, at(o.Since, now), o.Error), ": "))
	}
}

// stateOf says in which state a channel is and since when, and what keeps weir from encoding it.
func stateOf(c *api.Channel, now time.Time) string {
	state := published(c, now)
	if e := c.Encoder; e != nil && c.State != api.Removed && (e.State == "failing" || e.State == "stopped" || e.State == "ended") {
		state += ", encoder " + e.State
	}
	return state
}

// published says how a channel's playlists are.
func published(c *api.Channel, now time.Time) string {
	still := now.Sub(c.LastPush) > max(3*c.TargetDuration.Duration(), 10*time.Second)
	switch {
	case c.Schedule != nil && len(c.Renditions) == 0:
		return "scheduled, off the air"
	case c.Schedule != nil:
		return "scheduled"
	case c.State == api.Live && !c.GoneAt.IsZero():
		return "withdrawn, its encoder stopped"
	case c.State == api.Live && c.Complete:
		return "live, ended with its encoder"
	case c.State == api.Live && still:
		return "stalled"
	case c.State == api.Live || c.StateSince.IsZero():
		return c.State
	}
	return c.State + " " + ago(c.StateSince, now)
}

type channelShowCmd struct {
	Name          string `arg:"" channel:"" help:"The channel."`
	Command       bool   `help:"Print the FFmpeg commands that run for it, without secrets."`
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (channelShowCmd) Help() string {
	return `For a channel with several encoders it tells which is on air, since when and why, and the health of each:
healthy, faulty (media come, but with the fault shown) or stalled (none come). On a pair of origins it also
tells to which origin each encoder pushes, and which origin leads: the one that decides what both publish.
For a scheduled channel it tells what is on and next, and which programmes are left out.

Examples:
  weir channel show news
  weir channel show news --json | jq -r '.failover.encoders[] | select(.on_air) | .name'`
}

// Run implements the command.
func (c *channelShowCmd) Run(ctx context.Context, e env) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	x, err := client.Channel(ctx, c.Name)
	if err != nil {
		return err
	}
	if c.JSON {
		return printJSON(e, x)
	}
	if c.Command {
		return printCommands(e, &x)
	}
	if x.Schedule != nil {
		return printSchedule(e, &x, time.Now())
	}
	ranges, err := client.DateRanges(ctx, c.Name)
	if err != nil && len(x.Renditions) > 0 {
		return err
	}
	now := time.Now()
	t := newTable()
	t.line("channel", x.Name)
	t.line("state", stateOf(&x, now))
	if x.Placement != nil {
		t.line("origin", placementOf(x.Placement))
	}
	addEvent(t, &x, now)
	addFailover(t, &x, now)
	if x.Refused != "" {
		t.line("refused", x.Refused)
	}
	if !x.GoneAt.IsZero() {
		t.line("media gone", at(x.GoneAt, now))
	}
	if len(x.Renditions) > 0 {
		t.line("publishes since", at(x.Since, now))
		t.line("last push", at(x.LastPush, now))
		t.line("target duration", span(x.TargetDuration.Duration()))
		t.line("low latency", parts(&x))
		t.line("memory", units.Size(x.Bytes))
	}
	addOutputs(t, &x, now)
	for _, warning := range x.Warnings {
		t.line("warning", warning)
	}
	if err := t.print(e.out); err != nil {
		return err
	}
	if x.Failover != nil {
		if err := printPushes(e, &x, now); err != nil {
			return err
		}
	}
	if x.Encoder != nil {
		if err := printEncoder(e, &x, now); err != nil {
			return err
		}
	}
	if len(x.Renditions) == 0 {
		return nil
	}
	fmt.Fprintln(e.out)
	t = newTable("RENDITION", "SEGMENTS", "LAST", "LATENCY", "GAPS", "PENDING", "WAITING", "PEAK", "AVERAGE", "CODECS")
	for _, r := range x.Renditions {
		last := ago(r.LastPublished, now)
		if r.Dead {
			last += ", gone"
		}
		segments := "none"
		if r.Last >= r.First {
			segments = fmt.Sprintf("%d-%d", r.First, r.Last)
		}
		behind := "-"
		if r.Latency > 0 && !r.Dead && !x.Complete {
			behind = r.Latency.Duration().Round(10 * time.Millisecond).String()
		}
		t.line(r.Name, segments, last, behind, r.Gaps, r.Pending, r.Waiting, rate(r.Bandwidth), rate(r.Average), r.Codecs)
	}
	if err := t.print(e.out); err != nil || len(ranges) == 0 {
		return err
	}
	fmt.Fprintln(e.out)
	return printRanges(e, ranges, now)
}

// parts says whether a channel is published by parts.
func parts(c *api.Channel) string {
	if !c.LowLatency {
		return "no, whole segments"
	}
	return "parts of " + c.PartTarget.Duration().String()
}

func printRanges(e env, ranges []api.DateRange, now time.Time) error {
	t := newTable("DATE RANGE", "CLASS", "START", "LENGTH")
	for _, d := range ranges {
		t.line(d.ID, dash(d.Class), at(d.Start, now), lengthOf(&d))
	}
	return t.print(e.out)
}

func lengthOf(d *api.DateRange) string {
	switch {
	case d.Duration != nil:
		return d.Duration.Duration().String()
	case !d.End.IsZero():
		return d.End.Sub(d.Start).String()
	case d.EndOnNext:
		return "to the next of its class"
	case d.Planned != nil:
		return d.Planned.Duration().String() + " planned, no end yet"
	}
	return "no end yet"
}

type channelEndCmd struct {
	Name          string `arg:"" channel:"" help:"The channel."`
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (channelEndCmd) Help() string {
	return `Complete segments are published, then every playlist gets EXT-X-ENDLIST and never changes again:
viewers play to the end and stop. Uploads are refused (409 channel_ended) until weir channel resume.
Playlists stay for an hour. Stop the encoder too: FFmpeg does not notice that it is refused.

Examples:
  weir channel end match-7`
}

// Run implements the command.
func (c *channelEndCmd) Run(ctx context.Context, e env) error {
	return c.change(e, func(client *api.Client) (api.Channel, error) { return client.End(ctx, c.Name) },
		func(x api.Channel) string {
			return fmt.Sprintf("%s is ended: viewers play to its end, uploads are refused.\nweir channel resume %s accepts them again.", x.Name, x.Name)
		})
}

type channelResumeCmd struct {
	Name          string `arg:"" channel:"" help:"The channel."`
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (channelResumeCmd) Help() string {
	return `What encoders push from now on is a new stream under the same name, whose sequence numbers and dates
continue. Until its first segment is published viewers see the end of the old one.

Examples:
  weir channel resume news`
}

// Run implements the command.
func (c *channelResumeCmd) Run(ctx context.Context, e env) error {
	return c.change(e, func(client *api.Client) (api.Channel, error) { return client.Resume(ctx, c.Name) },
		func(x api.Channel) string { return x.Name + " is resumed: uploads are accepted." })
}

type channelRemoveCmd struct {
	Name          string `arg:"" channel:"" help:"The channel."`
	Yes           bool   `short:"y" help:"Confirm: required on a terminal, and if the channel has catch-up."`
	Force         bool   `help:"Delete its archive even if another origin, or this one with a former disk, uploaded it."`
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (channelRemoveCmd) Help() string {
	return `Its playlists respond with 410 at once. Media that were listed are served as long as players that have a
playlist may need them; then the name can be used again. Until then uploads are refused (410
channel_removed). Its archive is deleted. To keep that, and to let viewers play to the end, use
weir channel end instead.

Examples:
  weir channel remove test --yes`
}

// Run implements the command.
func (c *channelRemoveCmd) Run(ctx context.Context, e env) error {
	return c.change(e, func(client *api.Client) (api.Channel, error) { return c.remove(ctx, e, client) },
		func(x api.Channel) string {
			if x.GoneAt.IsZero() {
				return x.Name + " is removed, and its name can be used again."
			}
			return fmt.Sprintf("%s is removed: its playlists are gone, its media follow, and its name can be used again at %s.", x.Name, at(x.GoneAt, time.Now()))
		})
}

func (c *channelRemoveCmd) remove(ctx context.Context, e env, client *api.Client) (api.Channel, error) {
	asks := !c.Yes && atTerminal(e)
	if asks {
		what := "this removes channel " + c.Name + " and all its media"
		if x, err := client.Channel(ctx, c.Name); err == nil && x.Stored > 0 { // the removal reports an error
			what += ", with " + duration.Format(x.Stored.Duration()) + " of catch-up on the disk"
		}
		if err := insist(e, false, what); err != nil {
			return api.Channel{}, err
		}
	}
	client = client.Confirming(c.Yes || asks)
	if c.Force {
		return client.ForceRemove(ctx, c.Name)
	}
	return client.Remove(ctx, c.Name)
}

// change does something to a channel, and prints its state after that.
func (f *operatorFlags) change(e env, do func(*api.Client) (api.Channel, error), say func(api.Channel) string) error {
	client, err := f.client()
	if err != nil {
		return err
	}
	x, err := do(client)
	if err != nil {
		return err
	}
	if x.Warning != "" {
		defer fmt.Fprintf(e.err, "warning: %s\n", x.Warning)
	}
	if f.JSON {
		return printJSON(e, x)
	}
	_, err = fmt.Fprintln(e.out, say(x))
	return err
}

type dateRangeCmd struct {
	Name      string         `arg:"" channel:"" help:"The channel."`
	ID        string         `name:"id" required:"" help:"Its ID, unique in the channel. Attributes are added to one that exists."`
	Class     string         `help:"What kind it is, as in com.example.ad."`
	Start     when           `placeholder:"TIME" help:"When it starts: 2026-11-25T20:15:00Z, now, +30s, -10s. Required for a new one."`
	End       when           `placeholder:"TIME" help:"When it ends."`
	Duration  *time.Duration `placeholder:"D" help:"How long it is, as in 29.96s."`
	Planned   *time.Duration `name:"planned-duration" placeholder:"D" help:"How long it is expected to be."`
	EndOnNext bool           `help:"It ends where the next one of its class starts."`
	Cue       string         `placeholder:"CUE" help:"PRE, POST, ONCE, or PRE,ONCE or POST,ONCE."`
	SCTE35Out string         `name:"scte35-out" placeholder:"HEX" help:"Splice information, as in 0xFC30..."`
	SCTE35In  string         `name:"scte35-in" placeholder:"HEX" help:"The same, for the return to the programme."`
	SCTE35Cmd string         `name:"scte35-cmd" placeholder:"HEX" help:"The same, for any other command."`
	Set       []string       `sep:"none" placeholder:"X-NAME=VALUE" help:"An attribute of your own: a number, 0x and hexadecimal digits, or text. May be repeated."`

	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (dateRangeCmd) Help() string {
	return `Every playlist of the channel lists it (EXT-X-DATERANGE) from now on, also before it starts, as long
as a segment of its time is listed. What players have seen of an ID cannot be changed or removed:
attributes can only be added, as an end that was not known. One without an end stays.
Negative times need a "=": --start=-10s.

Examples:
  weir channel daterange news --id break-7 --class com.example.ad --start +30s --planned-duration 90s
  weir channel daterange news --id break-7 --duration 88.5s
  weir channel daterange news --id show-12 --class show --start now --end-on-next --set X-TITLE="Late Show"`
}

// Run implements the command.
func (c *dateRangeCmd) Run(ctx context.Context, e env) error {
	d := api.DateRange{
		ID: c.ID, Class: c.Class, Start: c.Start.Time, End: c.End.Time, Duration: (*api.Seconds)(c.Duration), Planned: (*api.Seconds)(c.Planned),
		EndOnNext: c.EndOnNext, Cue: c.Cue, SCTE35Cmd: c.SCTE35Cmd, SCTE35Out: c.SCTE35Out, SCTE35In: c.SCTE35In,
	}
	for _, s := range c.Set {
		name, value, ok := strings.Cut(s, "=")
		if !ok || !strings.HasPrefix(name, "X-") {
			return usageError{fmt.Errorf("--set: %.40q: an attribute is X-NAME=VALUE", s)}
		}
		if d.X == nil {
			d.X = map[string]any{}
		}
		d.X[name] = value
		if f, err := strconv.ParseFloat(value, 64); err == nil && strings.Trim(value, "0123456789.") == "" {
			d.X[name] = f
		}
	}
	client, err := c.client()
	if err != nil {
		return err
	}
	all, created, err := client.AddDateRange(ctx, c.Name, d)
	if err != nil {
		return err
	}
	if c.JSON {
		return printJSON(e, all)
	}
	what := "is added"
	if !created {
		what = "existed: new attributes are added"
	}
	if _, err := fmt.Fprintf(e.out, "Date range %s %s:\n", all.ID, what); err != nil {
		return err
	}
	return printRanges(e, []api.DateRange{all}, time.Now())
}
