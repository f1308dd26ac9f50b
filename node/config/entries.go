package config

import (
	"cmp"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"

	"go.yaml.in/yaml/v3"

	"weir/internal/protocol/api"
)

// checkedEntries are the entries of channels as a load has decoded and accepted them. A file may have thousands, so the
// next load of that file takes them over. They never change.
//
// A shape is the entries that differ only in plain inputs and in their listing, on which no setting has an effect. Under
// other defaults, or with other machines, a load decodes and checks only the first of each shape, whose name is that of the
// shape.
type checkedEntries struct {
	named   map[string]Channel  // under the defaults of the load that decoded all
	source  *source             // of the origin in that load
	giveDVR bool                // any has the key dvr
	shapeOf map[string]string   // by channel
	members map[string][]string // by shape

	// These are of the latest load that has checked the shapes.
	member   *memberLayers
	defaults Channel
	shapes   map[string]*Channel
}

// keepEntries offers the entries of a config that is right to later loads.
func (in *inputs) keepEntries(c *Origin) {
	s, channels := c.source, &c.Channels
	if channels.checked != nil || len(channels.Named) == 0 {
		return
	}
	x := *cmp.Or(s.entries, &checkedEntries{})
	if s.entries == nil {
		x = checkedEntries{named: channels.Named, source: s, giveDVR: s.entriesGiveDVR()}
		x.group(s.shapeKeys)
	}
	x.member, x.defaults, x.shapes = in.member, channels.Defaults, map[string]*Channel{}
	for shape := range x.members {
		x.shapes[shape] = new(channels.Named[shape])
	}
	channels.Named, channels.checked = x.named, &x
	in.checked.Store(&x)
}

// group finds the shapes by the key of each entry.
func (x *checkedEntries) group(keys map[string]string) {
	x.shapeOf, x.members = map[string]string{}, map[string][]string{}
	first := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(keys)) {
		shape := cmp.Or(first[keys[name]], name)
		first[keys[name]], x.shapeOf[name] = shape, shape
		x.members[shape] = append(x.members[shape], name)
	}
	clear(keys) // their source is kept
}

// listingKeys returns the keys of a channel that belong to its listing.
var listingKeys = sync.OnceValue(func() []string { return keysOf(reflect.TypeFor[Listing]()) })

// shapeKey returns a text that only entries of one shape share. The entry is right, and has these inputs.
func shapeKey(entry *yaml.Node, inputs []string) string {
	var key []byte
	for pair := range slices.Chunk(cmp.Or(entry.Alias, entry).Content, 2) {
		switch name := pair[0].Value; {
		case slices.Contains(listingKeys(), name):
		case name == "input" && ArePlainInputs(inputs):
			key = append(key, '*')
		default:
			key = appendNode(append(key, name...), pair[1])
		}
	}
	return string(key)
}

func appendNode(text []byte, n *yaml.Node) []byte {
	n = cmp.Or(n.Alias, n)
	text = strconv.AppendQuote(append(text, n.ShortTag()...), n.Value)
	for _, child := range n.Content {
		text = appendNode(text, child)
	}
	return append(text, ';')
}

// loadChannels is load for a config that has these channels. reset gives it its defaults again.
func (in *inputs) loadChannels(into any, channels *Channels, reset func()) (*source, error) {
	known := in.checked.Load()
	if known == nil || !known.member.hasChannelsOf(in.member) {
		return in.load(into)
	}
	s, err := in.loadWithoutEntries(into)
	if err == nil && known.member == in.member && reflect.DeepEqual(channels.Defaults, known.defaults) {
		channels.Named, channels.checked, s.entries = known.named, known, known
		return s, nil
	}
	reset()
	s = newSource(in.file)
	s.skipsEntries, s.entries = true, known
	return in.loadWith(s, into)
}

// skipsEntry reports whether a key beside the defaults of channels is not decoded.
func (s *source) skipsEntry(name string) bool {
	return s.skipsEntries && name != "defaults" && (s.entries == nil || s.entries.shapes[name] == nil)
}

// unchecked returns the names of the entries that a load has to check, in order.
func (c *Channels) unchecked(s *source) []string {
	if s.entries != nil && c.checked != nil {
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

// shaped returns the shapes of Named; nil: its entries have their settings themselves.
func (c *Channels) shaped() *checkedEntries {
	if c.checked == nil || !isSameMap(c.Named, c.checked.named) {
		return nil
	}
	return c.checked
}

func isSameMap(a, b map[string]Channel) bool {
	return reflect.ValueOf(a).UnsafePointer() == reflect.ValueOf(b).UnsafePointer()
}

// Entry returns a channel's entry with the defaults in force, or else the defaults alone.
func (c *Channels) Entry(name string) (_ Channel, named bool) {
	own, named := c.Named[name]
	x := c.shaped()
	switch {
	case !named:
		return c.Defaults, false
	case x == nil:
		return own, true
	}
	e := *x.shapes[x.shapeOf[name]]
	e.Input, e.Listing = own.Input, own.Listing
	return e, true
}

// entries returns a new map with each [Channels.Entry].
func (c *Channels) entries() map[string]Channel {
	all := make(map[string]Channel, len(c.Named))
	for name := range c.Named {
		all[name], _ = c.Entry(name)
	}
	return all
}

// IsInFile reports whether the config file has a channel's entry now: with ingest.create off, publishers may start only these.
func (c *Channels) IsInFile(name string) bool {
	_, named := c.Named[name]
	return named && !c.retained[name]
}

// NamesInFile returns the channels for which [Channels.IsInFile] holds, in no order.
func (c *Channels) NamesInFile() iter.Seq[string] {
	return func(yield func(string) bool) {
		for name := range c.Named {
			if !c.retained[name] && !yield(name) {
				return
			}
		}
	}
}

// notable returns the entries of the file, but may lack those that have no schedule, no memory of their own and no say in
// encryption. Their inputs and listings may be those of others.
func (c *Channels) notable() iter.Seq2[string, *Channel] {
	x := c.shaped()
	return func(yield func(string, *Channel) bool) {
		if x == nil {
			for name := range c.NamesInFile() {
				if !yield(name, new(c.Named[name])) {
					return
				}
			}
			return
		}
		for shape, ch := range x.shapes {
			if len(ch.Schedule) == 0 && ch.Memory == 0 && ch.Encryption == api.NoEncryption && x.defaults.Encryption == api.NoEncryption {
				continue
			}
			for _, name := range x.members[shape] {
				if !yield(name, ch) {
					return
				}
			}
		}
	}
}

// SharesEntries reports whether two configs have the very same entries, as they do after a change of settings. They then
// differ only by what they take from the defaults. It compares none of them, so equal ones may still report false.
func (c *Channels) SharesEntries(other *Channels) bool {
	return len(c.retained)+len(other.retained) == 0 && isSameMap(c.Named, other.Named)
}

// Concerned returns the entries that two configs share, and for which it matters that their defaults differ, in no order.
// matters must depend neither on plain inputs nor on listings.
func (c *Channels) Concerned(next *Channels, matters func(was, now *Channel) bool) (names []string) {
	was, now := c.shaped(), next.shaped()
	if was == nil || now == nil || !c.SharesEntries(next) {
		return nil
	}
	for shape, members := range now.members {
		if matters(was.shapes[shape], now.shapes[shape]) {
			names = append(names, members...)
		}
	}
	return names
}

// EqualEntries reports whether two configs have entries for the same channels, and each pair is equal by a function.
func (c *Channels) EqualEntries(other *Channels, equal func(a, b *Channel) bool) bool {
	if c.SharesEntries(other) {
		return len(c.Concerned(other, func(a, b *Channel) bool { return !equal(a, b) })) == 0
	}
	for name := range c.Named {
		a, _ := c.Entry(name)
		if b, named := other.Entry(name); !named || !equal(&a, &b) {
			return false
		}
	}
	return len(c.Named) == len(other.Named)
}
