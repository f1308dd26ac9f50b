package channels

import (
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"

	"weir/node/config"
)

// A basis is what all channels take from a config, with the definitions that were read under it. Configs that differ
// only in other keys share one, so that changing those costs nothing for each channel.
type basis struct {
	commonKeys
	definitions sync.Map // a *definition by name, since parsing is slow
	shapes      sync.Map // a *definition by the key of a shape
}

// commonKeys are all that parsing, encoding and placing a channel read of a config, besides the channel's own entry.
type commonKeys struct {
	defaults        config.Channel
	inFleet         bool
	paired          bool
	namedEncoder    bool
	remoteOrigins   bool
	takesPublishers bool
	createsChannels bool
}

func commonKeysOf(cfg *config.Origin) commonKeys {
	return commonKeys{defaults: cfg.Channels.Defaults, inFleet: cfg.InFleet(), paired: cfg.Peer.On(),
		namedEncoder: cfg.Encoder.Name != "", remoteOrigins: len(cfg.Encoder.Origins) > 0,
		takesPublishers: takesPublishers(cfg), createsChannels: cfg.Ingest.Create}
}

// A basedConfig is a config with its basis.
type basedConfig struct {
	config *config.Origin
	basis  *basis
}

// bases finds the basis of a config.
type bases struct {
	inForce atomic.Pointer[basedConfig] // replaced under mu

	mu   sync.Mutex
	next *basis // of a config that may come into force; nil: none
}

// based returns the config in force with its basis.
func (l *Lineup) based() basedConfig {
	b := &l.bases
	if now := b.inForce.Load(); now != nil && now.config == l.Config() {
		return *now
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	now := b.of(l.Config()) // it is read under the lock, so that no earlier config comes back
	b.inForce.Store(&now)
	if now.basis == b.next {
		b.next = nil
	}
	return now
}

// basedLater returns a config that is not in force yet with its basis. What is read under that is kept for when it is.
func (l *Lineup) basedLater(next *config.Origin) basedConfig {
	l.based()
	l.bases.mu.Lock()
	defer l.bases.mu.Unlock()
	return l.bases.of(next)
}

// of returns a config with its basis. The caller holds b.mu.
func (b *bases) of(cfg *config.Origin) basedConfig {
	keys := commonKeysOf(cfg)
	if now := b.inForce.Load(); now != nil && reflect.DeepEqual(now.basis.commonKeys, keys) {
		return basedConfig{cfg, now.basis}
	}
	if b.next == nil || !reflect.DeepEqual(b.next.commonKeys, keys) {
		b.next = &basis{commonKeys: keys}
	}
	return basedConfig{cfg, b.next}
}

// under returns the lineup as it would be with another config. It has no origin.
func (l *Lineup) under(cfg *config.Origin) *Lineup {
	then := &Lineup{Config: func() *config.Origin { return cfg }, Added: l.Added}
	then.bases.inForce.Store(new(l.basedLater(cfg)))
	return then
}

// A Cursor is how far a reader has followed the changes of a lineup. The zero Cursor has seen nothing.
type Cursor struct {
	basedConfig
	added     uint64
	schedules *map[string]storedSchedule
}

// Advance moves a cursor to the present, and returns the channels whose settings may have changed since, by the API or
// by the config. Some may be gone, and a name may come twice. all: any other channel may have changed too.
func (l *Lineup) Advance(c *Cursor) (names []string, all bool) {
	was := *c
	c.basedConfig = l.based()
	names, c.added = l.Added.ChangedSince(was.added)
	if l.Stored != nil {
		c.schedules = l.Stored.current.Load()
	}
	if was.basis == nil {
		return names, true
	}
	if c.schedules != was.schedules { // a schedule takes the place of a definition
		names = slices.AppendSeq(names, maps.Keys(*was.schedules))
		names = slices.AppendSeq(names, maps.Keys(*c.schedules))
	}
	if c.config != was.config && !c.config.Channels.SharesEntries(&was.config.Channels) {
		names = append(names, differingEntries(&was.config.Channels, &c.config.Channels)...)
		names = append(names, Differing(namesInFile(was.config), namesInFile(c.config))...)
	}
	return names, c.basis != was.basis
}

// AdvanceBy is Advance for a reader that depends on only some settings. It has [Lineup.Concerned] in place of all channels.
func (l *Lineup) AdvanceBy(c *Cursor, matters func(was, now *config.Channel) bool) (names []string, all bool) {
	was := *c
	names, all = l.Advance(c)
	if !all {
		return names, false
	}
	some, all := l.Concerned(was, *c, matters)
	return append(names, some...), all
}

// Concerned narrows down a step for which [Lineup.Advance] has reported all. If just the defaults have changed, it returns
// the channels for which that matters. The reader sees to those that have neither a definition nor an entry.
func (l *Lineup) Concerned(from, to Cursor, matters func(was, now *config.Channel) bool) (names []string, all bool) {
	if from.basis == nil || !from.basis.differsOnlyInDetails(to.basis.commonKeys) {
		return nil, true
	}
	return append(l.concerned(from.basis, to.basis, matters), l.concernedEntries(from.config, to.config, matters)...), false
}

// differsOnlyInDetails reports whether only those defaults differ that do not say whether and when a channel has an input.
func (k commonKeys) differsOnlyInDetails(next commonKeys) bool {
	a, b := k.defaults, next.defaults
	k.defaults = b
	return reflect.DeepEqual(k, next) && slices.Equal(a.Input, b.Input) && slices.Equal(a.Outputs, b.Outputs) &&
		a.OnAir == b.OnAir && a.Start == b.Start && a.End == b.End
}

// AdvanceInputs is Advance for a reader that depends only on the inputs and outputs of channels, and on which of them are
// unusable.
func (l *Lineup) AdvanceInputs(c *Cursor) (names []string, all bool) { return l.AdvanceBy(c, never) }

// differingEntries returns the channels whose entries differ between two configs.
func differingEntries(was, now *config.Channels) (names []string) {
	for name := range was.Named {
		before, _ := was.Entry(name)
		if after, named := now.Entry(name); !named || !reflect.DeepEqual(&before, &after) {
			names = append(names, name)
		}
	}
	for name := range now.Named {
		if _, named := was.Named[name]; !named {
			names = append(names, name)
		}
	}
	return names
}

func namesInFile(cfg *config.Origin) map[string]bool {
	names := map[string]bool{}
	for name := range cfg.Channels.NamesInFile() {
		names[name] = true
	}
	return names
}
