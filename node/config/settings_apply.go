package config

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"weir/internal/protocol/api"
)

// Service is what a node has received of its service's settings.
type Service struct {
	Settings Values `json:"settings,omitempty"`
	// Fallbacks are what [Service.NextFallbacks] has returned last on this node.
	Fallbacks Values `json:"-"`
}

// NextFallbacks returns what an origin has in force of those settings whose defaults could delete media, or serve it in
// the clear. unfit is what [Fit] has returned for s.
func (s Service) NextFallbacks(unfit map[string]string) Values {
	all := Values{}
	for _, key := range []string{defaultsKey + ".dvr", defaultsKey + ".dvr_max", defaultsKey + ".archive", storeMaxKey, defaultsKey + ".encryption", "vod.encryption"} {
		from := s.Settings
		if unfit[key] != "" {
			from = s.Fallbacks
		}
		if value, ok := from[key]; ok {
			all[key] = value
		}
	}
	return all
}

// Config is the config of any kind of node.
type Config interface{ Origin | Edge | Serve }

// sourceOf returns where the keys of a config were said. That of a config made in code says nothing.
func sourceOf(c any) (s *source) {
	switch c := c.(type) {
	case *Origin:
		s = c.source
	case *Edge:
		s = c.source
	case *Serve:
		s = c.source
	}
	if s == nil {
		return newSource("")
	}
	return s
}

// With loads a config again with a service's settings. It takes the files as they were when base was loaded.
func With[C Config](base *C, service Service) (*C, error) {
	from := sourceOf(base).from
	if from == nil {
		return withInCode(*base, service)
	}
	in := *from
	in.service, in.read = service, maps.Clone(from.read)
	var loaded []any
	var err error
	switch in.kind {
	case KindServe:
		var c *Serve
		if c, _, err = in.serve(); err == nil {
			loaded = []any{c, &c.Origin, &c.Edge} // a joined machine may run one part alone
		}
	case KindEdge:
		loaded = make([]any, 1)
		loaded[0], _, err = in.edge()
	default:
		loaded = make([]any, 1)
		loaded[0], _, err = in.origin()
	}
	for _, c := range loaded {
		if c, ok := c.(*C); ok && err == nil {
			return c, nil
		}
	}
	return nil, err
}

// withInCode is With for a config made in code, all of whose values count as defaults.
func withInCode[C Config](c C, service Service) (*C, error) {
	in := inputs{kind: kindOfConfig(&c), service: Service{Settings: service.Settings}}
	s, err := in.load(&c)
	if err != nil {
		return nil, err
	}
	s.from = nil
	switch c := any(&c).(type) {
	case *Origin:
		c.check(s)
		c.source = s
	case *Edge:
		c.check(s)
		c.source = s
	}
	return &c, s.err()
}

func kindOfConfig(c any) string {
	switch c.(type) {
	case *Serve:
		return KindServe
	case *Edge:
		return KindEdge
	}
	if sourceOf(c).encoder {
		return kindEncoder
	}
	return KindOrigin
}

// Fit is [With] without those settings that are wrong for this node. It says why it has left out each of them, and puts
// its fallback in its place if it has one. The error is about the other layers, or a fallback that they contradict.
func Fit[C Config](base *C, service Service) (_ *C, unfit map[string]string, _ error) {
	c, err := With(base, service)
	if err == nil {
		return c, nil, nil
	}
	var taken Service
	if c, err = With(base, taken); err != nil {
		return nil, nil, err
	}
	take := func(next Service) error {
		fitting, err := With(base, next)
		if err == nil {
			c, taken = fitting, next
		}
		return err
	}
	unfit = map[string]string{}
	// One setting may need another, as a long window needs its retention.
	for left, before := slices.Sorted(maps.Keys(service.Settings)), 0; len(left) != before; left = slices.Sorted(maps.Keys(unfit)) {
		before = len(left)
		clear(unfit)
		for _, key := range left {
			if err := take(Service{Settings: taken.Settings.With(key, service.Settings[key])}); err != nil {
				unfit[key] = reason(key, err)
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(unfit)) {
		value, ok := service.Fallbacks[key]
		if ok && take(Service{Settings: taken.Settings.With(key, value)}) != nil {
			return nil, nil, errorf("the config contradicts the setting %s (%s), whose default could delete or expose media: "+
				"undo the config's last change, or give that key in the file", key, unfit[key])
		}
	}
	return c, unfit, nil
}

// reason returns the first problem in err, with its key unless that is the setting's.
func reason(key string, err error) string {
	all, ok := errors.AsType[Problems](err)
	if !ok {
		return err.Error()
	}
	if about := withoutPart(all[0].Key); !strings.HasPrefix(about+"[", key+"[") {
		return about + ": " + all[0].Text
	}
	return all[0].Text
}

// AtSettings puts each problem at the one of some changed settings that has most likely caused it: the one that it is
// about, or else one that it names.
func (ps Problems) AtSettings(changed []string) (all []api.FieldError) {
	for _, p := range ps {
		i := slices.IndexFunc(changed, func(key string) bool { return strings.HasPrefix(withoutPart(p.Key)+"[", key+"[") })
		if i < 0 {
			i = slices.IndexFunc(changed, func(key string) bool { return strings.Contains(p.Text, key[strings.LastIndexByte(key, '.')+1:]) })
		}
		key := changed[max(i, 0)]
		if !slices.ContainsFunc(all, func(f api.FieldError) bool { return f.Field == key }) {
			all = append(all, api.FieldError{Field: key, Text: reason(key, Problems{p})})
		}
	}
	return all
}

// RestartsFor reports whether a running channel has to restart to get the keys of next.
func (c Channel) RestartsFor(next Channel) bool {
	_, restart := Split(channelDiff(c, next))
	return len(restart) > 0
}

// Adopt returns the config in force with those settings of next that a reload of the file would leave for a restart. A
// reload interrupts no channel, whereas an operator who changes a setting expects it to hold.
func Adopt[C Origin | Edge](inForce, next *C) *C {
	c, ok := any(new(*inForce)).(*Origin)
	if !ok {
		return inForce
	}
	after := any(next).(*Origin)
	was := c.Channels
	var inherited []string
	for _, x := range allSettings() {
		layered := sourceOf(c).lines[x.key] < 0 || sourceOf(next).lines[x.key] < 0
		if !layered || x.describe().Live {
			continue
		}
		c.adopt(after, x.key)
		if name, ok := strings.CutPrefix(x.key, defaultsKey+"."); ok {
			inherited = append(inherited, name)
		}
	}
	switch {
	case len(inherited) == 0:
	case was.shaped() != nil && was.SharesEntries(&after.Channels) && !c.Channels.Defaults.RestartsFor(after.Channels.Defaults):
		c.Channels.checked = after.Channels.checked
	default:
		c.Channels.inherit(&was.Defaults, inherited, sourceOf(after).ofEntries())
	}
	return any(c).(*C)
}

// adopt takes over one key. c shares its maps with the config in force, so it replaces them.
func (c *Origin) adopt(next *Origin, key string) {
	s, said := *sourceOf(c), sourceOf(next)
	if line, ok := said.lines[key]; line != s.lines[key] {
		s.lines = maps.Clone(s.lines)
		s.lines[key] = line
		if !ok {
			delete(s.lines, key)
		}
	}
	if key == storeMaxKey {
		s.derived = said.derived
	}
	c.source = &s
	value, _ := fieldAt(next, key)
	own, _ := fieldAt(c, key)
	own.Set(value)
}

// inherit passes some keys of the defaults on to the entries that had their former values, and that do not give them.
func (c *Channels) inherit(former *Channel, keys []string, said *source) {
	c.Named = c.entries()
	for _, key := range keys {
		was, _ := fieldAt(former, key)
		value, _ := fieldAt(&c.Defaults, key)
		for channel, entry := range c.Named {
			if own, _ := fieldAt(&entry, key); own.Equal(was) && !said.given("channels."+channel+"."+key) {
				own.Set(value)
				c.Named[channel] = entry
			}
		}
	}
	if slices.Contains(keys, "dvr") {
		c.keepReplays(said)
	}
}
