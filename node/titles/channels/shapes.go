package channels

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"sync"

	"weir/node/config"
)

// A shape is the added channels whose definitions differ only in plain inputs, as those of a list do. Defaults have the
// same effect on all of them, so one is read in place of thousands.
type shape struct {
	key     string          // "": its members have wrong names, and nothing else in common
	text    json.RawMessage // of one that is or was a member
	members map[string]bool
}

// A shapeIndex has the shape of each added channel.
type shapeIndex struct {
	mu       sync.Mutex // guards the rest
	revision uint64     // of the added channels
	byKey    map[string]*shape
	byName   map[string]*shape
}

// shapeOf returns the key of a definition's shape, and its inputs if they are plain. Otherwise the key is the whole text.
func shapeOf(text json.RawMessage) (key string, inputs []string) {
	var own struct {
		Input json.RawMessage `json:"input"`
	}
	if json.Unmarshal(text, &own) != nil {
		return string(text), nil
	}
	list := own.Input
	if bytes.HasPrefix(list, []byte(`"`)) {
		list = slices.Concat([]byte("["), list, []byte("]"))
	}
	given := append([]byte(`"input":`), own.Input...)
	if json.Unmarshal(list, &inputs) != nil || !config.ArePlainInputs(inputs) || bytes.Count(text, given) != 1 {
		return string(text), nil
	}
	return string(bytes.Replace(text, given, []byte("*"), 1)), inputs
}

// updateShapes finds the shapes of the channels that have changed.
func (l *Lineup) updateShapes() {
	x := &l.shapes
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.byKey == nil {
		x.byKey, x.byName = map[string]*shape{}, map[string]*shape{}
	}
	var names []string
	names, x.revision = l.Added.ChangedSince(x.revision)
	for _, name := range names {
		if key, gone := x.remove(name); gone {
			l.based().basis.shapes.Delete(key)
		}
		if l.Added.Definition(name) != nil {
			x.add(name, l.parsed(name))
		}
	}
}

func (x *shapeIndex) add(name string, d *definition) {
	key := d.shape
	if x.byKey[key] == nil {
		x.byKey[key] = &shape{key: key, text: d.text, members: map[string]bool{}}
	}
	x.byName[name] = x.byKey[key]
	x.byName[name].members[name] = true
}

// remove returns the key of the channel's shape, and reports whether that has lost its last member.
func (x *shapeIndex) remove(name string) (key string, gone bool) {
	s := x.byName[name]
	if s == nil {
		return "", false
	}
	delete(x.byName, name)
	delete(s.members, name)
	if len(s.members) == 0 {
		delete(x.byKey, s.key)
	}
	return s.key, len(s.members) == 0
}

// concerned returns the added channels for which a change of the defaults matters, and those that are unusable before or
// after it, in no order. It does not consider the entries of the config file, from which a channel may inherit instead.
func (l *Lineup) concerned(was, next *basis, matters func(was, next *config.Channel) bool) (names []string) {
	l.updateShapes()
	x := &l.shapes
	x.mu.Lock()
	all := slices.Collect(maps.Values(x.byKey))
	x.mu.Unlock()
	all = slices.DeleteFunc(all, func(s *shape) bool {
		if s.key == "" {
			return false
		}
		before, after := was.read(s.key, s.text), next.read(s.key, s.text)
		return before.err == nil && after.err == nil && !matters(&before.channel, &after.channel)
	})
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, s := range all {
		names = slices.AppendSeq(names, maps.Keys(s.members))
	}
	return names
}

// concernedEntries is concerned for the entries that two configs share. It has all that a definition inherits from.
func (l *Lineup) concernedEntries(was, next *config.Origin, matters func(was, next *config.Channel) bool) []string {
	inheritable := was.Channels.Concerned(&next.Channels, func(c, _ *config.Channel) bool { return len(c.Input) == 0 && l.Added.Len() > 0 })
	inherited := slices.DeleteFunc(inheritable, func(name string) bool { return l.Added.Definition(name) == nil })
	return append(inherited, was.Channels.Concerned(&next.Channels, matters)...)
}

// concernedBy is concerned for two configs and their entries. The channels are in order.
func (l *Lineup) concernedBy(was, next *config.Origin, matters func(was, next *config.Channel) bool) []string {
	names := l.concerned(l.basedLater(was).basis, l.basedLater(next).basis, matters)
	if was.Channels.SharesEntries(&next.Channels) {
		return distinct(append(names, l.concernedEntries(was, next, matters)...))
	}
	names = slices.AppendSeq(names, maps.Keys(was.Channels.Named))
	return distinct(slices.AppendSeq(names, maps.Keys(next.Channels.Named)))
}

// never is for a reader to which no usable channel's defaults matter.
func never(_, _ *config.Channel) bool { return false }

// read returns what a shape means under the defaults of the basis. text is that of any member.
func (b *basis) read(key string, text json.RawMessage) *definition {
	if known, ok := b.shapes.Load(key); ok {
		return known.(*definition)
	}
	d := new(definition)
	d.channel, d.err = readDefinition(text, b.defaults, nil)
	b.shapes.Store(key, d)
	return d
}
