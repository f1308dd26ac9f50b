package channels

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync/atomic"

	"weir/encoder"
	"weir/encoder/added"
	"weir/encoder/ffmpeg"
	"weir/encoder/input"
	"weir/internal/protocol/api"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/operations/admin"
	"weir/origin"
	"weir/origin/catalog"
	"weir/origin/fleet"
	"weir/origin/policy"
)

// A Lineup is which channels are encoded, and how: those of the config file, which wins, and those that were added by
// the API.
type Lineup struct {
	Config    func() *config.Origin // in force
	Added     *added.Channels
	Stored    *Schedules       // nil: the node is no origin
	Origin    *origin.Origin   // that publishes the channels; nil: they are pushed to other machines
	Catalog   *catalog.Catalog // of that origin
	Policy    *policy.Policy   // of that origin
	Fleet     *fleet.Fleet     // says which channels are this node's; nil: all are
	Peer      web.Handler      // the other origin, while that origin is one of a pair
	Abilities Abilities        // of that origin

	FormerFFmpeg []byte // what the node before a restart knew of FFmpeg; nil: nothing

	Edge       func() *config.Edge       // in force; nil: this process has no edge
	Publishers func() []origin.Publisher // of that origin

	// SourceAccounts are those of the imported lists. It may be nil.
	SourceAccounts encoder.Accounts
	Claims         encoder.Claims // on those accounts; nil: the node is in no fleet
	PeerEncoder    encoder.Peer   // nil: the node is no origin
	// IsTelevision reports whether those lists say that a channel has video. It may be nil.
	IsTelevision func(channel string) bool
	// SourceRules are those of the imported lists for their inputs. It may be nil.
	SourceRules encoder.Rules

	// PictureKey is [encoder.Options.PictureKey].
	PictureKey func(context.Context) (watermark.PictureKey, error)

	bases       bases
	shapes      shapeIndex
	slowness    atomic.Pointer[float64]      // see [fleet.Node.Slowness]; nil: it is not measured yet
	ffmpegFails atomic.Bool                  // so the fleet must give this node nothing to encode
	tools       atomic.Pointer[ffmpeg.Tools] // nil: FFmpeg has not been found yet
	machine     atomic.Pointer[machineHosts]
	restreams   restreamIndex
	unusables   unusableIndex
}

// connections returns how many connections the operator allows to a host; 0: any number.
func (l *Lineup) connections(host string) int { return l.Config().Encoder.Connections(host) }

// isEmpty reports whether no channel may ever need FFmpeg.
func (l *Lineup) isEmpty() bool {
	return !l.Config().Encodes() && l.Added.Len() == 0 && (l.Fleet == nil || !l.encodesForFleet())
}

// channels returns this node's channels that have inputs, and those of publishers that an operator has stopped.
func (l *Lineup) channels() map[string]config.Channel {
	out := map[string]config.Channel{}
	for _, name := range l.known() {
		if c, ok := l.encodedHere(name); ok {
			out[name] = c
		}
	}
	return out
}

// known returns the channels of which the config file or the API says anything. A name may come twice.
func (l *Lineup) known() []string {
	return slices.AppendSeq(append(l.Added.Names(), l.Added.Stopped()...), maps.Keys(l.Config().Channels.Named))
}

// encodedHere is channels for one name.
func (l *Lineup) encodedHere(name string) (config.Channel, bool) {
	if l.Fleet != nil && !l.Fleet.Encodes(name) {
		return config.Channel{}, false
	}
	return l.encoded(name)
}

// encoded is encodedHere wherever the channel is placed.
func (l *Lineup) encoded(name string) (config.Channel, bool) {
	entry, named := l.Config().Channels.Entry(name)
	c, defined := l.defined(name)
	switch {
	case named && len(entry.Input) > 0:
		c = entry
		c.OnAir = c.OnAir && !l.Added.IsStopped(name)
	case defined && len(c.Input) > 0:
		c.OnAir = c.OnAir && (entry.OnAir || !named)
	case l.Added.IsStopped(name) && takesPublishers(l.Config()):
		c = l.published(name)
	default:
		return config.Channel{}, false
	}
	if l.state(name) == origin.StateEnded { // the origin remembers that over a restart, and refuses uploads
		c.OnAir = false
	}
	return l.withExtraTime(name, c), true
}

// definition returns how a channel that was added is to be encoded.
func (l *Lineup) definition(name string) (config.Channel, error) {
	if l.isScheduled(name) {
		return config.Channel{}, ErrScheduled(name)
	}
	d := l.parsed(name)
	return d.channel, d.err
}

// parsed returns what the text of an added channel means under the config in force.
func (l *Lineup) parsed(name string) *definition {
	now, text := l.based(), l.Added.Definition(name)
	known, _ := now.basis.definitions.Load(name)
	if d, ok := known.(*definition); ok && d.namedBy == now.naming(name) && bytes.Equal(d.text, text) {
		return d
	}
	d := l.parse(now, name, text)
	now.basis.definitions.Store(name, d)
	return d
}

// naming returns the config if it has an entry for a channel, and else nil.
func (b basedConfig) naming(name string) *config.Origin {
	if _, named := b.config.Channels.Named[name]; named {
		return b.config
	}
	return nil
}

// parse returns what a text would mean as a channel's definition.
func (l *Lineup) parse(under basedConfig, name string, text json.RawMessage) *definition {
	d := &definition{namedBy: under.naming(name), text: text}
	d.err = config.CheckChannelName(name)
	if d.err == nil {
		d.read(under, name)
	}
	if under.basis.inFleet && d.err == nil && len(d.channel.Input) > 0 {
		d.want = new(l.want(&d.channel, true))
	}
	return d
}

// read gives a definition its meaning, by that of its shape where it can.
func (d *definition) read(under basedConfig, name string) {
	var inputs []string
	d.shape, inputs = shapeOf(d.text)
	if inputs == nil || d.namedBy != nil {
		d.channel, d.err = readDefinition(d.text, inheritedFrom(under.config, name), nil)
		return
	}
	like := under.basis.read(d.shape, d.text)
	d.channel, d.err = like.channel, like.err
	d.channel.Input = inputs
}

// A definition is what was made of an added channel's text under a basis.
type definition struct {
	namedBy *config.Origin // whose entry it inherits from; nil: it has the defaults
	text    json.RawMessage
	shape   string // its key
	channel config.Channel
	err     error
	want    *fleet.Want // nil: it is unusable or waits for a publisher, or there is no fleet
}

// defined returns a channel's definition, if the API has given it one that is in force.
func (l *Lineup) defined(name string) (config.Channel, bool) {
	if l.Added.Definition(name) == nil || l.isConfigured(name) {
		return config.Channel{}, false
	}
	c, err := l.definition(name)
	return c, err == nil // else it is among unusable
}

// Settings returns those of a channel that are in force.
func (l *Lineup) Settings(name string) config.Channel {
	if c, ok := l.defined(name); ok {
		return c
	}
	return l.inherited(name)
}

// inherited returns the config file's entry for a channel, or else its defaults.
func (l *Lineup) inherited(name string) config.Channel { return inheritedFrom(l.Config(), name) }

func inheritedFrom(cfg *config.Origin, name string) config.Channel {
	c, _ := cfg.Channels.Entry(name)
	return c
}

// state returns whether an operator has ended or removed a channel at the origin.
func (l *Lineup) state(name string) origin.State {
	if l.Origin == nil {
		return origin.StateLive
	}
	s, _ := l.Origin.Stream(name) // a channel that does not exist yet is live
	return s.State
}

// exists reports whether the origin of this process has a channel.
func (l *Lineup) exists(name string) bool {
	if l.Origin == nil {
		return false
	}
	_, err := l.Origin.Stream(name)
	return err == nil
}

// takesPublishers reports whether there is a listener for RTMP or SRT.
func takesPublishers(cfg *config.Origin) bool {
	in := &cfg.Ingest
	return in.RTMPAddress() != "" || in.RTMPSAddress() != "" || in.SRTAddress() != ""
}

// isOverridden reports whether a channel was added by the API, and the config file names its inputs now.
func (l *Lineup) isOverridden(name string) bool {
	return l.Added.Definition(name) != nil && l.isConfigured(name)
}

// names returns the channels that have inputs, in order.
func (l *Lineup) names() []string { return slices.Sorted(maps.Keys(l.channels())) }

// isConfigured reports whether the config file says what a channel's inputs are.
func (l *Lineup) isConfigured(name string) bool {
	return len(l.Config().Channels.Named[name].Input) > 0
}

// isScheduled reports whether this origin makes a channel of stored programmes.
func (l *Lineup) isScheduled(name string) bool {
	_, stored := l.Stored.inForce(l.Config(), name)
	return stored || l.isScheduledInFile(name)
}

// isScheduledInFile reports whether it does so because of its config file.
func (l *Lineup) isScheduledInFile(name string) bool {
	return l.Origin != nil && len(l.inherited(name).Schedule) > 0
}

// forget removes a channel that was added.
func (l *Lineup) forget(name string) error {
	if l.isConfigured(name) {
		return api.Errorf(http.StatusConflict, "configured", "channel %s: its inputs are in the config file: delete channels.%s.input there, and reload", name, name)
	}
	if l.Added.Definition(name) == nil && !l.Added.IsStopped(name) && !l.exists(name) {
		return nil // a mistyped name leaves no trace
	}
	l.based().basis.definitions.Delete(name)
	return l.Added.Remove(name)
}

// setOnAir starts or stops a channel. encoded: the encoder has it now, perhaps because a publisher created it.
func (l *Lineup) setOnAir(name string, on, encoded bool) error {
	_, named := l.Config().Channels.Named[name]
	wasAdded := l.Added.Definition(name) != nil
	switch {
	case on && !l.inherited(name).OnAir && (named || !wasAdded):
		return api.Errorf(http.StatusConflict, "configured", "channel %s: the config file says channels.%s.on_air: false, and wins", name, name)
	case l.isConfigured(name), wasAdded:
	case !on && l.state(name) == origin.StateEnded: // that keeps publishers out already
		return nil
	case !encoded && !l.Added.IsStopped(name):
		return api.Errorf(http.StatusNotFound, "no_input", "channel %s: weir reads no input for it (weir channel add %s --input URL)", name, name)
	}
	return l.Added.SetOnAir(name, on)
}

// pushed returns the definition of a channel without inputs that a publisher pushes to by RTMP or SRT.
func (l *Lineup) pushed(name string) (encoder.Channel, error) {
	if err := config.CheckChannelName(name); err != nil { // without publisher keys the stream key is the channel name
		return encoder.Channel{}, err
	}
	if l.isScheduled(name) {
		return encoder.Channel{}, ErrScheduled(name)
	}
	cfg := l.Config()
	if !cfg.Channels.IsInFile(name) && l.Added.Definition(name) == nil && !cfg.Ingest.Create {
		return encoder.Channel{}, fmt.Errorf("channel %s: there is no such channel, and publishers may not begin one (name it under channels, or set ingest.create)", name)
	}
	if err := admin.CheckLive(name, l.state(name)); err != nil {
		return encoder.Channel{}, err
	}
	return EncoderChannel(cfg, name, new(l.published(name)))
}

// published returns the settings of a channel whose only input is its publisher.
func (l *Lineup) published(name string) config.Channel {
	c := l.Settings(name)
	c.Input = []string{string(input.Publish)}
	c.OnAir = c.OnAir && !l.Added.IsStopped(name)
	return l.withExtraTime(name, c)
}

// IsPublished reports whether the origin has an encoder's channel of that name.
func (l *Lineup) IsPublished(name string) bool {
	s, err := l.Origin.Stream(name)
	return err == nil && s.State != origin.StateRemoved
}

// isLiveChannel reports whether a name is taken by a channel that has inputs or a publisher, here or in the fleet.
func (l *Lineup) isLiveChannel(name string) bool {
	if l.IsPublished(name) || l.Added.Definition(name) != nil || l.Added.IsStopped(name) {
		return true
	}
	return l.Fleet != nil && cmp.Or(l.Fleet.Placement(name), &api.Placement{}).Cost > 0
}
