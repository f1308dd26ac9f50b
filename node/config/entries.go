package config

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"weir/internal/protocol/api"
)

// checkedEntries are the entries of channels as a load has decoded and accepted them. A file may have thousands, so the
// next load of that file takes them over unless it changes what they depend on. They never change.
type checkedEntries struct {
	defaults              Channel
	membership, inherited Layer

	named   map[string]Channel
	notable map[string]Channel // see [Channels.notable]
	source  *source            // of the origin in that load
	giveDVR bool
}

// keepEntries offers the entries of a config that is right to later loads.
func (in *inputs) keepEntries(c *Origin) {
	if c.source.entries != nil || len(c.Channels.Named) == 0 {
		return
	}
	x := &checkedEntries{defaults: c.Channels.Defaults, membership: in.membership, inherited: in.inherited,
		named: c.Channels.Named, notable: map[string]Channel{}, source: c.source, giveDVR: c.source.entriesGiveDVR()}
	for name, ch := range x.named {
		if len(ch.Schedule) > 0 || ch.Memory > 0 || ch.Encryption != api.NoEncryption || x.defaults.Encryption != api.NoEncryption {
			x.notable[name] = ch
		}
	}
	in.checked.Store(x)
}

// notable is [Channels.InFile], but may lack the entries that have no schedule, no memory of their own and no say in
// encryption.
func (c *Channels) notable() map[string]Channel {
	if c.checked != nil && c.SharesEntries(&Channels{Named: c.checked.named}) {
		return c.checked.notable
	}
	return c.InFile()
}

// loadChannels is load for a config that has these channels. reset gives it its defaults again.
func (in *inputs) loadChannels(into any, channels *Channels, reset func()) (*source, error) {
	known := in.checked.Load()
	if known == nil || !reflect.DeepEqual([]Layer{known.membership, known.inherited}, []Layer{in.membership, in.inherited}) {
		return in.load(into)
	}
	s, err := in.loadWithoutEntries(into)
	if err != nil || !reflect.DeepEqual(channels.Defaults, known.defaults) {
		reset()
		return in.load(into)
	}
	channels.Named, channels.checked, s.entries = known.named, known, known
	return s, nil
}

// unchecked returns the names of the entries that a load has to check, in order.
func (c *Channels) unchecked(s *source) []string {
	if s.entries != nil {
		return nil
	}
	return slices.Sorted(maps.Keys(c.Named))
}

// ofEntries returns the source that knows which keys the entries give.
func (s *source) ofEntries() *source {
	if s.entries != nil {
		return s.entries.source
	}
	return s
}

// entriesGiveDVR reports whether an entry has the key dvr.
func (s *source) entriesGiveDVR() bool {
	if s.entries != nil {
		return s.entries.giveDVR
	}
	return s.anyKey(func(key string) bool { return strings.HasSuffix(key, ".dvr") && key != defaultsKey+".dvr" })
}
