package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"
	"go.yaml.in/yaml/v3"

	"weir/internal/protocol/api"
)

type channelAddCmd struct {
	Name          string   `arg:"" channel:"" help:"The channel."`
	Input         []string `required:"" sep:"none" placeholder:"INPUT" help:"What to read: a URL, publish, test or slate. May be repeated: the next one takes over when one fails. With @-, weir asks for a URL that has a password."`
	Ladder        []string `sep:"," placeholder:"LADDER" help:"copy (default), 1080p and everything below it, audio, or a list, as in 720p,480p:1Mbit/s."`
	Codec         string   `placeholder:"CODEC" complete:"h264,hevc,av1" help:"h264 (default), hevc or av1."`
	OnDemand      bool     `help:"Read the inputs only while the channel has viewers. It then has no DVR."`
	Start         string   `placeholder:"TIME" help:"When the event starts, as in 2026-12-31T20:00:00Z."`
	End           string   `placeholder:"TIME" help:"When it ends."`
	Needs         []string `sep:"," placeholder:"LABEL" help:"In a fleet: the labels of a machine that may encode it."`
	Cost          int      `placeholder:"PERCENT" help:"In a fleet: how much of a core encoding it takes (default: an estimate)."`
	Pair          bool     `help:"In a fleet: place it on a pair of origins."`
	DVR           string   `name:"dvr" placeholder:"DURATION" help:"How far back viewers can go, as in 2h."`
	Title         string   `placeholder:"TEXT" help:"What apps call it."`
	Encryption    string   `placeholder:"SCHEME" complete:"none,cbcs,cenc,cbcs-cenc,aes-128" help:"How viewers receive it: cbcs, cenc, cbcs-cenc, aes-128 or none."`
	Watermark     bool     `help:"Give each viewer's video an invisible watermark, which weir trace reads. The video is encoded twice."`
	Set           []string `sep:"none" placeholder:"KEY=VALUE" help:"Any other key of a channel in the config file, as in low_latency=false or 'tags=[News, UK]'. May be repeated."`
	Yes           bool     `short:"y" help:"Confirm: required if the change deletes catch-up or turns a watermark on."`
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (channelAddCmd) Help() string {
	return `The same as a channel in the config file, which wins where it names inputs too. With store.dir or
encoder.channels_file the channel is there again after a restart. If it was added before, this replaces
its settings; weir channel set changes single ones.

Examples:
  weir channel add news --input srt://stadium.example:9000 --input slate --ladder 1080p
  weir channel add cam1 --input rtsp://camera1.example/stream --dvr 2h --set low_latency=false`
}

// Run implements the command.
func (c *channelAddCmd) Run(ctx context.Context, e env) error {
	d := map[string]any{"input": c.Input}
	switch len(c.Ladder) {
	case 0:
	case 1:
		d["ladder"] = c.Ladder[0]
		if strings.Contains(c.Ladder[0], ":") { // one rendition with its bit rate
			d["ladder"] = c.Ladder
		}
	default:
		d["ladder"] = c.Ladder
	}
	for key, value := range map[string]any{"on_demand": c.OnDemand, "pair": c.Pair, "watermark": c.Watermark, "cost": c.Cost} {
		if value != false && value != 0 {
			d[key] = value
		}
	}
	if len(c.Needs) > 0 {
		d["needs"] = c.Needs
	}
	for key, value := range map[string]string{"codec": c.Codec, "start": c.Start, "end": c.End, "dvr": c.DVR, "title": c.Title, "encryption": c.Encryption} {
		if value != "" {
			d[key] = value
		}
	}
	if err := assign(d, c.Set); err != nil {
		return err
	}
	done := "is added"
	return c.change(e, func(client *api.Client) (api.Channel, error) {
		was, _ := client.Definition(ctx, c.Name) // Define reports what fails
		if was.Source == api.SourceAPI {
			done = "is added, and replaces the settings of the channel that had this name"
		}
		for _, key := range []string{"dvr", "archive"} { // one from the defaults would keep the channel open
			if usual := was.Defaults[key]; c.OnDemand && d[key] == nil && usual != nil && usual != "0s" {
				d[key] = "0s"
			}
		}
		return define(ctx, e, client, c.Yes, c.Name, d)
	}, func(x api.Channel) string { return defined(&x, done) })
}

// define stores a channel's settings, and warns of those that do nothing.
func define(ctx context.Context, e env, client *api.Client, yes bool, name string, s api.Settings) (api.Channel, error) {
	x, err := confirming(e, client, yes, func(a *api.Client) (api.Channel, error) { return a.Define(ctx, name, s) })
	if err == nil {
		d, _ := client.Definition(ctx, name) // the channel is stored, and weir channel show has the warnings too
		for _, text := range d.Warnings {
			fmt.Fprintf(e.err, "warning: %s\n", text)
		}
	}
	return x, err
}

// defined says what became of a channel that was added or changed.
func defined(x *api.Channel, done string) string {
	if p := x.Placement; p != nil && p.Problem != "" {
		return fmt.Sprintf("%s is stored, but %s.", x.Name, p.Problem)
	}
	return fmt.Sprintf("%s %s: weir channel show %[1]s says how it does.", x.Name, done)
}

// assign applies words of the form KEY=VALUE to settings. A value in brackets is a list, and an empty one removes its key.
func assign(to api.Settings, words []string) error {
	for _, word := range words {
		key, text, ok := strings.Cut(word, "=")
		var list []any
		switch {
		case !ok:
			return usageError{errors.New("a setting is KEY=VALUE, as in dvr=2h")}
		case text == "":
			delete(to, key)
		case text[0] == '[' && yaml.Unmarshal([]byte(text), &list) == nil:
			to[key] = list
		default:
			to[key] = text
		}
	}
	return nil
}

type channelSetCmd struct {
	Name          string   `arg:"" channel:"" help:"The channel."`
	Settings      []string `arg:"" optional:"" sep:"none" placeholder:"KEY=VALUE" help:"Keys of a channel in the config file. KEY= restores the default, and KEY=@- asks for a value that has a secret."`
	Watermark     *bool    `negatable:"" help:"Turn the invisible watermark on or off, also while the channel is on air."`
	Yes           bool     `short:"y" help:"Confirm: required if the change deletes catch-up or turns a watermark on."`
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (channelSetCmd) Help() string {
	return `The other settings stay. Without KEY=VALUE it prints the channel's own settings, with *** for secrets.

Examples:
  weir channel set news dvr=2h 'title=News 24' 'tags=[News, UK]'
  weir channel set news`
}

// Run implements the command.
func (c *channelSetCmd) Run(ctx context.Context, e env) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	if c.Watermark != nil {
		c.Settings = append(c.Settings, fmt.Sprint("watermark=", *c.Watermark))
	}
	d, err := client.Definition(ctx, c.Name)
	switch {
	case err != nil:
		return err
	case d.Version == api.NewChannel:
		return fmt.Errorf("there is no channel %s: weir channel add makes it", c.Name)
	case len(c.Settings) == 0 && c.JSON:
		return printJSON(e, d)
	case len(c.Settings) == 0:
		return yaml.NewEncoder(exact(e.out)).Encode(d.Settings)
	}
	for _, word := range c.Settings { // the origin never sees a key that is removed
		key, removed := strings.CutSuffix(word, "=")
		_, known := d.Defaults[key]
		if _, has := d.Settings[key]; removed && !known && !has && !strings.Contains(key, "=") {
			return usageError{fmt.Errorf("%s is not a key of a channel", key)}
		}
	}
	d.Settings["version"] = d.Version
	if d.Settings["input"] == nil { // its publisher goes on
		d.Settings["input"] = []string{}
	}
	if err := assign(d.Settings, c.Settings); err != nil {
		return err
	}
	return c.change(e, func(client *api.Client) (api.Channel, error) {
		return define(ctx, e, client, c.Yes, c.Name, d.Settings)
	}, func(x api.Channel) string { return defined(&x, "is changed") })
}

type channelStartCmd struct {
	Name          string `arg:"" channel:"" help:"The channel."`
	operatorFlags `embed:""`
}

// Run implements the command.
func (c *channelStartCmd) Run(ctx context.Context, e env) error {
	return c.change(e, func(client *api.Client) (api.Channel, error) { return client.Start(ctx, c.Name) },
		func(api.Channel) string { return c.Name + " is started." })
}

type channelStopCmd struct {
	Name          string `arg:"" channel:"" help:"The channel."`
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (channelStopCmd) Help() string {
	return `Its inputs are closed, and its FFmpeg ends. Viewers see the playlists stall until weir channel
start; to let them play to the end and stop, use weir channel end.

Examples:
  weir channel stop news`
}

// Run implements the command.
func (c *channelStopCmd) Run(ctx context.Context, e env) error {
	return c.change(e, func(client *api.Client) (api.Channel, error) { return client.Stop(ctx, c.Name) },
		func(api.Channel) string {
			return fmt.Sprintf("%s is stopped: weir channel start %s goes on with it.", c.Name, c.Name)
		})
}

type channelSwitchCmd struct {
	Name          string `arg:"" name:"channel" help:"The channel, or CHANNEL@ENCODER."`
	Encoder       string `arg:"" optional:"" help:"The encoder to put on air: b, if it pushes to /ingest/news@b/."`
	Auto          bool   `help:"Undo a switch: channels.*.encoders decides again which encoder is preferred."`
	operatorFlags `embed:""`
}

// Help implements kong's HelpProvider.
func (channelSwitchCmd) Help() string {
	return `The encoder must be healthy. It goes on air at the next segment boundary, and is
pinned as the preferred one until --auto: if it fails another takes over, and it returns when it has been
healthy for return_after. Either origin of a pair takes the command.

Examples:
  weir channel switch news b
  weir channel switch news@b
  weir channel switch news --auto`
}

// Run implements the command.
func (c *channelSwitchCmd) Run(ctx context.Context, e env) error {
	name, encoder, err := c.target()
	if err != nil {
		return usageError{err}
	}
	return c.change(e, func(client *api.Client) (api.Channel, error) {
		return client.Switch(ctx, name, api.SwitchRequest{Encoder: encoder, Auto: c.Auto})
	}, func(x api.Channel) string {
		if c.Auto {
			return name + " has no pinned encoder: channels.*.encoders and the encoders' health decide which is on air."
		}
		when := "goes on air at the next segment boundary"
		if x.Failover != nil && slices.ContainsFunc(x.Failover.Encoders, func(p api.Push) bool { return p.OnAir && p.Name == encoder }) {
			when = "is on air"
		}
		return fmt.Sprintf("Encoder %s of %s %s.\nIt is the preferred one until weir channel switch %[2]s --auto.", encoder, name, when)
	})
}

// target returns the channel and the encoder that the arguments name; with --auto there is no encoder.
func (c *channelSwitchCmd) target() (name, encoder string, err error) {
	name, joined, _ := strings.Cut(c.Name, "@")
	encoder = strings.TrimPrefix(strings.TrimPrefix(c.Encoder, name+"@"), "@")
	switch {
	case name == "":
		return "", "", errors.New("name the channel too, as in weir channel switch news b")
	case joined != "" && encoder != "" && joined != encoder:
		return "", "", fmt.Errorf("%s and %s are two encoders: name only the one to put on air, as in weir channel switch %s %[2]s", joined, encoder, name)
	}
	encoder = cmp.Or(encoder, joined)
	switch {
	case c.Auto && encoder != "":
		return "", "", fmt.Errorf("--auto takes no encoder: type weir channel switch %s --auto, or weir channel switch %[1]s %s", name, encoder)
	case !c.Auto && encoder == "":
		return "", "", fmt.Errorf("name the encoder to put on air, or give --auto: weir channel show %s lists the encoders", name)
	}
	return name, encoder, nil
}

// ingestName matches what follows /ingest/ in the URL of a named encoder.
var ingestName = regexp.MustCompile(`^([\w-]+)@([\w-]+)$`)

// checkChannelArgument refuses news@b for an argument with the tag channel:"". Dropping the @b would end or remove
// a whole channel for an operator who meant one of its encoders.
func checkChannelArgument(k *kong.Context) error {
	for _, arg := range k.Selected().Positional {
		if !arg.Tag.Has("channel") {
			continue
		}
		if m := ingestName.FindStringSubmatch(arg.Target.String()); m != nil {
			return usageError{fmt.Errorf("%s is encoder %s of channel %s, and %s is about a whole channel: type %[3]s in its place\n"+
				"To change the encoder on air: weir channel switch %[3]s ENCODER", m[0], m[2], m[1], k.Selected().FullPath())}
		}
	}
	return nil
}

// marksOf returns what is unusual about a channel's encoders, each in a word or three.
func marksOf(f *api.Failover) (marks []string) {
	if f == nil || f.OnAir() == nil {
		return nil
	}
	on := f.OnAir()
	if f.OnBackup {
		marks = append(marks, "backup")
	} else if f.Pinned != "" && f.Pinned == on.Name {
		marks = append(marks, "pinned")
	}
	if on.Health != api.Healthy {
		marks = append(marks, on.Health)
	}
	if f.BackupLost {
		marks = append(marks, "no backup left")
	}
	return marks
}

// addFailover adds lines to t that tell which encoder is on air and why, and which origin leads.
func addFailover(t *table, c *api.Channel, now time.Time) {
	if f := c.Failover; f != nil {
		if f.OnAir() == nil {
			t.line("on air", "no encoder")
		} else {
			t.line("on air", onAir(c))
			t.line("on air since", at(f.Since, now))
			if f.Why != "" {
				t.line("because", f.Why)
			}
		}
		if f.Pinned != "" {
			t.line("pinned", fmt.Sprintf("encoder %s, until weir channel switch %s --auto", f.Pinned, c.Name))
		}
	}
	if c.Role != "" {
		t.line("leader", whichOrigin(c.Role == api.Follower))
	}
}

// printPushes lists a channel's encoders. One that pushes to both origins has two lines.
func printPushes(e env, c *api.Channel, now time.Time) error {
	fmt.Fprintln(e.out)
	t := newTable("ENCODER", "PUSHES TO", "ROLE", "HEALTH", "SINCE", "FAULT")
	for _, p := range c.Failover.Encoders {
		role, since := "standby", "-"
		if p.OnAir {
			role = "on air"
		}
		if p.Preferred {
			role += ", preferred"
		}
		if !p.Since.IsZero() {
			since = ago(p.Since, now)
		}
		t.line(cmp.Or(p.Name, "(no name)"), whichOrigin(p.Remote), role, p.Health, since, dash(p.Fault))
	}
	return t.print(e.out)
}

func whichOrigin(peer bool) string {
	if peer {
		return "the other origin"
	}
	return "this origin"
}

// printEncoder tells what weir has FFmpeg do for a channel.
func printEncoder(e env, c *api.Channel, now time.Time) error {
	fmt.Fprintln(e.out)
	x, t := c.Encoder, newTable()
	label, state := "encoder", strings.ReplaceAll(x.State, "_", " ")
	if c.Failover != nil { // it may be the standby, while viewers see another encoder
		label, state = "own encoder", strings.Replace(state, "on air", "pushes", 1)
	}
	if x.OnDemand {
		state += " (on demand)"
	}
	if !x.Since.IsZero() {
		state += " since " + at(x.Since, now)
	}
	t.line(label, state)
	if x.Error != "" {
		t.line("error", x.Error)
	}
	if x.Unmarked != "" {
		t.line("watermark", x.Watermark+": "+x.Unmarked)
	} else if x.Watermark != "" {
		t.line("watermark", x.Watermark)
	}
	if x.Speed > 0 {
		t.line("speed", fmt.Sprintf("%.2fx, %.1f frames/s", x.Speed, x.FPS))
		t.line("frames", fmt.Sprintf("%d, %d dropped, %d duplicated", x.Frames, x.Dropped, x.Duplicated))
	}
	t.line("restarts", fmt.Sprintf("%d, input changed %d times", x.Restarts, x.Switches))
	for _, line := range x.Said {
		t.line("FFmpeg", line)
	}
	for _, in := range x.Inputs {
		addHealth(t, &in)
		for _, track := range in.Tracks {
			t.line("track", in.Input+": "+track)
		}
		for _, note := range in.Notes {
			t.line("note", in.Input+": "+note)
		}
		if slices.Equal(in.Command, x.Command) { // its lines stand above
			continue
		}
		for _, line := range in.Said {
			t.line("FFmpeg", in.Input+": "+line)
		}
	}
	if err := t.print(e.out); err != nil {
		return err
	}
	fmt.Fprintln(e.out)
	t = newTable("INPUT", "STATE", "RATE", "RESTARTS", "LAST ERROR")
	for _, in := range x.Inputs {
		state := strings.ReplaceAll(in.State, "_", " ")
		if in.Fault != "" {
			state += ", " + in.Fault
		}
		t.line(in.Input, state, rate(in.Rate), in.Restarts, dash(in.Error))
	}
	return t.print(e.out)
}

// printCommands prints what runs for a channel, to be copied into a shell.
func printCommands(e env, x *api.Channel) error {
	if x.Encoder == nil {
		return fmt.Errorf("weir runs no FFmpeg for channel %s: an encoder pushes it", x.Name)
	}
	said := map[string]bool{}
	show := func(what string, command []string) {
		line := shellLine(command)
		if len(command) > 0 && (!said[line] || what != "encodes") { // a channel that copies has no second FFmpeg
			fmt.Fprintf(e.out, "# %s\n%s\n", what, line)
			said[line] = true
		}
	}
	for _, in := range x.Encoder.Inputs {
		show("reads "+in.Input, in.Command)
		show("checks "+in.Input+" for black, frozen and silent media", in.Detector)
	}
	show("encodes", x.Encoder.Command)
	if len(said) == 0 {
		if x.Encoder.Error != "" {
			return fmt.Errorf("no FFmpeg runs for channel %s now: %s", x.Name, x.Encoder.Error)
		}
		return fmt.Errorf("no FFmpeg runs for channel %s now: its encoder is %s", x.Name, strings.ReplaceAll(x.Encoder.State, "_", " "))
	}
	return nil
}

// shellLine writes a command as a shell reads it.
func shellLine(words []string) string {
	out := make([]string, len(words))
	for i, w := range words {
		out[i] = w
		if w == "" || strings.ContainsFunc(w, func(r rune) bool {
			return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("-_./:=,+@%", r))
		}) {
			out[i] = "'" + strings.ReplaceAll(w, "'", `'\''`) + "'"
		}
	}
	return strings.Join(out, " ")
}
