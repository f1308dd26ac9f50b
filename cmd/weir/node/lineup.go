package node

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/cmd/weir/config"
	"weir/cmd/weir/node/admin"
	"weir/encoder"
	"weir/encoder/added"
	"weir/encoder/input"
	"weir/encoder/ladder"
	"weir/internal/api"
	"weir/origin"
	"weir/origin/catalog"
	"weir/origin/fleet"
	"weir/origin/policy"
)

// lineup is which channels are encoded, and how: those of the config file, which wins, and those that were added by
// the API.
type lineup struct {
	config  func() *config.Origin // in force
	added   *added.Channels
	stored  *storedSchedules // nil: the node is no origin
	origin  *origin.Origin   // that publishes the channels; nil: they are pushed to other machines
	catalog *catalog.Catalog // of that origin
	policy  *policy.Policy   // of that origin
	fleet   *fleet.Fleet     // says which channels are this node's; nil: all are

	definitions sync.Map    // a *definition by name, since parsing is slow
	ffmpegFails atomic.Bool // so the fleet must give this node nothing to encode
}

// isEmpty reports whether no channel may ever need FFmpeg.
func (l *lineup) isEmpty() bool {
	return !l.config().Encodes() && l.added.Len() == 0 && (l.fleet == nil || !l.encodesForFleet())
}

// channels returns this node's channels that have inputs, and those of publishers that an operator has stopped.
func (l *lineup) channels() map[string]config.Channel {
	out := map[string]config.Channel{}
	for _, name := range l.known() {
		if c, ok := l.encodedHere(name); ok {
			out[name] = c
		}
	}
	return out
}

// known returns the channels of which the config file or the API says anything. A name may come twice.
func (l *lineup) known() []string {
	return slices.AppendSeq(append(l.added.Names(), l.added.Stopped()...), maps.Keys(l.config().Channels.Named))
}

// encodedHere is channels for one name.
func (l *lineup) encodedHere(name string) (config.Channel, bool) {
	if l.fleet != nil && !l.fleet.Encodes(name) {
		return config.Channel{}, false
	}
	return l.encoded(name)
}

// encoded is encodedHere wherever the channel is placed.
func (l *lineup) encoded(name string) (config.Channel, bool) {
	entry, named := l.config().Channels.Named[name]
	c, defined := l.defined(name)
	switch {
	case len(entry.Input) > 0:
		c = entry
		c.OnAir = c.OnAir && !l.added.IsStopped(name)
	case defined && len(c.Input) > 0:
		c.OnAir = c.OnAir && (entry.OnAir || !named)
	case l.added.IsStopped(name) && l.takesPublishers():
		c = l.published(name)
	default:
		return config.Channel{}, false
	}
	if l.state(name) == origin.StateEnded { // the origin remembers that over a restart, and refuses uploads
		c.OnAir = false
	}
	return c, true
}

// definition returns how a channel that was added is to be encoded.
func (l *lineup) definition(name string) (config.Channel, error) {
	if l.isScheduled(name) {
		return config.Channel{}, errScheduled(name)
	}
	d := l.parsed(name)
	return d.channel, d.err
}

// parsed returns what the text of an added channel means under the config in force.
func (l *lineup) parsed(name string) *definition {
	cfg, text := l.config(), l.added.Definition(name)
	known, _ := l.definitions.Load(name)
	d, ok := known.(*definition)
	if !ok || d.config != cfg || !bytes.Equal(d.text, text) {
		d = &definition{config: cfg, text: text}
		if d.err = config.CheckChannelName(name); d.err == nil {
			d.channel, d.err = readDefinition(text, l.inherited(name), nil)
		}
		if cfg.InFleet() && d.err == nil && len(d.channel.Input) > 0 {
			d.want = new(l.want(&d.channel, true))
		}
		l.definitions.Store(name, d)
	}
	return d
}

// A definition is what was made of an added channel's text under a config.
type definition struct {
	config  *config.Origin
	text    json.RawMessage
	channel config.Channel
	err     error
	want    *fleet.Want // nil: it is unusable or waits for a publisher, or there is no fleet
}

// unusable returns why added channels cannot be encoded here, as those that a later release on the other origin has
// accepted.
func (l *lineup) unusable() map[string]string {
	why := map[string]string{}
	for _, name := range l.added.Names() {
		if err := l.whyUnusable(name); err != nil {
			why[name] = err.Error()
		}
	}
	return why
}

// whyUnusable is unusable for one channel.
func (l *lineup) whyUnusable(name string) error {
	if l.added.Definition(name) == nil || l.isConfigured(name) {
		return nil
	}
	_, err := l.definition(name)
	return err
}

// defined returns a channel's definition, if the API has given it one that is in force.
func (l *lineup) defined(name string) (config.Channel, bool) {
	if l.added.Definition(name) == nil || l.isConfigured(name) {
		return config.Channel{}, false
	}
	c, err := l.definition(name)
	return c, err == nil // else it is among unusable
}

// settings returns those of a channel that are in force.
func (l *lineup) settings(name string) config.Channel {
	if c, ok := l.defined(name); ok {
		return c
	}
	return l.inherited(name)
}

// inherited returns the config file's entry for a channel, or else its defaults.
func (l *lineup) inherited(name string) config.Channel {
	all := &l.config().Channels
	if c, ok := all.Named[name]; ok {
		return c
	}
	return all.Defaults
}

// state returns whether an operator has ended or removed a channel at the origin.
func (l *lineup) state(name string) origin.State {
	if l.origin == nil {
		return origin.StateLive
	}
	s, _ := l.origin.Stream(name) // a channel that does not exist yet is live
	return s.State
}

// exists reports whether the origin of this process has a channel.
func (l *lineup) exists(name string) bool {
	if l.origin == nil {
		return false
	}
	_, err := l.origin.Stream(name)
	return err == nil
}

// takesPublishers reports whether there is a listener for RTMP or SRT.
func (l *lineup) takesPublishers() bool {
	in := &l.config().Ingest
	return in.RTMPAddress() != "" || in.RTMPSAddress() != "" || in.SRTAddress() != ""
}

// isOverridden reports whether a channel was added by the API, and the config file names its inputs now.
func (l *lineup) isOverridden(name string) bool {
	return l.added.Definition(name) != nil && l.isConfigured(name)
}

// names returns the channels that have inputs, in order.
func (l *lineup) names() []string { return slices.Sorted(maps.Keys(l.channels())) }

// isConfigured reports whether the config file says what a channel's inputs are.
func (l *lineup) isConfigured(name string) bool {
	return len(l.config().Channels.Named[name].Input) > 0
}

// isScheduled reports whether this origin makes a channel of stored programmes.
func (l *lineup) isScheduled(name string) bool {
	_, stored := l.stored.inForce(l.config(), name)
	return stored || l.isScheduledInFile(name)
}

// isScheduledInFile reports whether it does so because of its config file.
func (l *lineup) isScheduledInFile(name string) bool {
	return l.origin != nil && len(l.inherited(name).Schedule) > 0
}

// forget removes a channel that was added.
func (l *lineup) forget(name string) error {
	if l.isConfigured(name) {
		return api.Errorf(http.StatusConflict, "configured", "channel %s: its inputs are in the config file: delete channels.%s.input there, and reload", name, name)
	}
	if l.added.Definition(name) == nil && !l.added.IsStopped(name) && !l.exists(name) {
		return nil // a mistyped name leaves no trace
	}
	l.definitions.Delete(name)
	return l.added.Remove(name)
}

// setOnAir starts or stops a channel. encoded: the encoder has it now, perhaps because a publisher created it.
func (l *lineup) setOnAir(name string, on, encoded bool) error {
	_, named := l.config().Channels.Named[name]
	wasAdded := l.added.Definition(name) != nil
	switch {
	case on && !l.inherited(name).OnAir && (named || !wasAdded):
		return api.Errorf(http.StatusConflict, "configured", "channel %s: the config file says channels.%s.on_air: false, and wins", name, name)
	case l.isConfigured(name), wasAdded:
	case !on && l.state(name) == origin.StateEnded: // that keeps publishers out already
		return nil
	case !encoded && !l.added.IsStopped(name):
		return api.Errorf(http.StatusNotFound, "no_input", "channel %s: weir reads no input for it (weir channel add %s --input URL)", name, name)
	}
	return l.added.SetOnAir(name, on)
}

// pushed returns the definition of a channel without inputs that a publisher pushes to by RTMP or SRT.
func (l *lineup) pushed(name string) (encoder.Channel, error) {
	if err := config.CheckChannelName(name); err != nil { // without publisher keys the stream key is the channel name
		return encoder.Channel{}, err
	}
	if l.isScheduled(name) {
		return encoder.Channel{}, errScheduled(name)
	}
	cfg := l.config()
	if _, named := cfg.Channels.InFile()[name]; !named && l.added.Definition(name) == nil && !cfg.Ingest.Create {
		return encoder.Channel{}, fmt.Errorf("channel %s: there is no such channel, and publishers may not begin one (name it under channels, or set ingest.create)", name)
	}
	if err := admin.CheckLive(name, l.state(name)); err != nil {
		return encoder.Channel{}, err
	}
	return EncoderChannel(cfg, name, new(l.published(name)))
}

// published returns the settings of a channel whose only input is its publisher.
func (l *lineup) published(name string) config.Channel {
	c := l.settings(name)
	c.Input = []string{string(input.Publish)}
	c.OnAir = c.OnAir && !l.added.IsStopped(name)
	return c
}

// usualSegment is how long segments are that weir encodes, where target_duration does not say otherwise.
const usualSegment = 2 * time.Second

// Faults that end an input where the config says auto.
const (
	usualBlack  = 10 * time.Second
	usualFrozen = 30 * time.Second
	usualSilent = 30 * time.Second
)

// EncoderChannel returns what the encoder needs to know of a channel, which need not be in cfg.
func EncoderChannel(cfg *config.Origin, name string, c *config.Channel) (encoder.Channel, error) {
	x := encoder.Channel{Name: name, Codec: c.Codec, Preset: c.Preset, Segment: cmp.Or(c.TargetDuration, usualSegment), PartTarget: c.PartTarget,
		Stall: c.Stall, Return: c.ReturnAfter, Cold: !c.Standby, NoBreaks: !c.SCTE35, Stopped: !c.OnAir, Linger: lingerOf(cfg, c)}
	if c.Tune != "none" {
		x.Tune = c.Tune
	}
	x.Stall = cmp.Or(x.Stall, min(x.Segment*9/10, 3*time.Second))
	var err error
	for _, text := range c.Input {
		in, err := input.Parse(text)
		if err != nil {
			return x, fmt.Errorf("input %s: %w", in.String(), err)
		}
		x.Inputs = append(x.Inputs, in)
	}
	if x.Ladder, err = ladder.Parse(c.Ladder); err != nil {
		return x, fmt.Errorf("ladder: %w", err)
	}
	replaceable := cfg.Encoder.Name != "" || cfg.Peer.On() || len(c.Encoders) > 0 // another encoder can take over
	hasBackup := !x.Ladder.Copies() && len(x.Inputs) > 1
	limits := func(key string, usual time.Duration) (failsOver, reported time.Duration) {
		failsOver, all := config.Fault(key, 0), config.Fault(key, usual)
		switch {
		case hasBackup:
			return all, 0
		case replaceable && failsOver == 0:
			return 0, all
		}
		return failsOver, 0
	}
	x.Faults.Black, x.Reported.Black = limits(c.Black, usualBlack)
	x.Faults.Frozen, x.Reported.Frozen = limits(c.Frozen, usualFrozen)
	x.Faults.Silent, x.Reported.Silent = limits(c.Silent, usualSilent)
	start, e1 := config.Date(c.Start)
	end, e2 := config.Date(c.End)
	x.Start, x.End = start, end
	return x, errors.Join(e1, e2)
}
