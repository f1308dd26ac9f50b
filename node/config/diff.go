package config

import (
	"maps"
	"reflect"
	"slices"
	"strings"
)

// A Change is a key whose value differs between two configs.
type Change struct {
	Key  string
	Live bool // a reload applies it; otherwise it needs a restart
}

// Diff returns the keys in which two origin or two edge configs differ, in the
// order of the manual. Files whose content changed count as a change of the
// key that names them. running are the channels that an origin has: they keep
// the keys that they started with.
func Diff[T Origin | Edge](old, new *T, running ...string) []Change {
	var out []Change
	differ(reflect.ValueOf(old).Elem(), reflect.ValueOf(new).Elem(), "", false, running, &out)
	// A default that follows the machine stays as it was at the start.
	out = slices.DeleteFunc(out, func(c Change) bool {
		return isDerived(any(old).(fitted), c.Key) && isDerived(any(new).(fitted), c.Key)
	})
	// With the first key, or without the last, who may reach ingest at all
	// changes, and that is decided when its listener opens.
	if a, ok := any(old).(*Origin); ok && a.Ingest.Keyed() != any(new).(*Origin).Ingest.Keyed() {
		for i := range out {
			out[i].Live = out[i].Live && out[i].Key != "ingest.keys_file"
		}
	}
	switch a := any(old).(type) {
	case *Origin:
		markPair(out, a, any(new).(*Origin))
		markDatabase(out, a, any(new).(*Origin))
	case *Edge:
		markCluster(out, &a.Cluster, &any(new).(*Edge).Cluster)
	}
	// Only a secret that has replaced the one of subscribers checks the same passwords.
	if !subscribersOf(old).samePasswords(subscribersOf(new)) {
		for i := range out {
			out[i].Live = out[i].Live && out[i].Key != "subscribers.secret_file"
		}
	}
	// The encrypted listener comes and goes by a restart, and with it whatever makes sense
	// only together with it: without its certificate it could not even stay as it is. The same holds for ACME.
	if tlsOf(old).On() != tlsOf(new).On() || tlsOf(old).ACME.On() != tlsOf(new).ACME.On() {
		for i := range out {
			out[i].Live = out[i].Live && !strings.HasPrefix(out[i].Key, "tls.") && !strings.HasPrefix(out[i].Key, "access.")
		}
	}
	// Where only RTMPS uses the certificates, they come and go with it.
	if a, ok := any(old).(*Origin); ok && !a.TLS.On() && (a.Ingest.RTMPS == "") != (any(new).(*Origin).Ingest.RTMPS == "") {
		for i := range out {
			out[i].Live = out[i].Live && !strings.HasPrefix(out[i].Key, "tls.")
		}
	}
	return out
}

func tlsOf(c any) *TLS {
	if o, ok := c.(*Origin); ok {
		return &o.TLS
	}
	return &c.(*Edge).TLS
}

func differ(a, b reflect.Value, key string, live bool, running []string, out *[]Change) {
	t := a.Type()
	for i := range t.NumField() {
		if isPlainlySame(a.Field(i), b.Field(i)) {
			continue
		}
		f := t.Field(i)
		name := f.Tag.Get("yaml")
		if !f.IsExported() {
			continue
		}
		if name == "-" {
			name = f.Tag.Get("file")
		}
		full := join(key, name)
		if name == ",embed" {
			full = key
		}
		if name == ",inline" {
			new(a.Interface().(Channels)).diff(new(b.Interface().(Channels)), key, running, out)
			continue
		}
		live := live || f.Tag.Get("live") == "true"
		if f.Type.Kind() == reflect.Struct && hasKeys(f.Type) {
			differ(a.Field(i), b.Field(i), full, live, running, out)
			continue
		}
		if same(a.Field(i), b.Field(i)) {
			continue
		}
		if !slices.ContainsFunc(*out, func(c Change) bool { return c.Key == full }) {
			*out = append(*out, Change{full, live})
		}
	}
}

// isPlainlySame reports whether two values are equal numbers, words or booleans, or empty lists. That is quicker than to
// read their tags.
func isPlainlySame(a, b reflect.Value) bool {
	switch a.Kind() {
	case reflect.Bool, reflect.Int, reflect.Int64, reflect.String:
		return a.Equal(b)
	case reflect.Slice:
		return a.Len()+b.Len() == 0
	}
	return false
}

// diff compares the entries of channels.
func (c *Channels) diff(next *Channels, key string, running []string, out *[]Change) {
	if c.SharesEntries(next) {
		return
	}
	for _, name := range c.namesWith(next) {
		if was, now := c.entry(name), next.entry(name); !reflect.DeepEqual(&was, &now) { // that is much quicker than differ
			var own []Change // since differ searches them for each further one
			differ(reflect.ValueOf(was), reflect.ValueOf(now), join(key, name), c.appliesAll(next, name, running), running, &own)
			*out = append(*out, own...)
		}
	}
}

// namesWith returns the names that have an entry in c or next, sorted.
func (c *Channels) namesWith(next *Channels) []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(c.Named)), maps.Keys(next.Named))
	slices.Sort(names)
	return slices.Compact(names)
}

// entry returns what holds for a channel, whether it has an entry or not.
func (c *Channels) entry(name string) Channel {
	if e, ok := c.Entry(name); ok {
		return e
	}
	e, ok := c.former[name]
	if !ok {
		e = c.Defaults
	}
	e.Encoding, e.Encoders = c.Defaults.Encoding, c.Defaults.Encoders
	e.Input = nil // only entries inherit it
	return e
}

// appliesAll reports whether a reload applies all keys of a channel: its entry comes or goes while the origin does not
// have the channel, or an entry with inputs goes, so that nothing feeds the channel any more.
func (c *Channels) appliesAll(next *Channels, name string, running []string) bool {
	was, before := c.Named[name]
	_, after := next.Named[name]
	return before != after && (!slices.Contains(running, name) || len(was.Input) > 0)
}

func hasKeys(t reflect.Type) bool {
	for range fields(t) {
		return true
	}
	return false
}

// same is DeepEqual, but no value and an empty one are the same.
func same(a, b reflect.Value) bool {
	if k := a.Kind(); (k == reflect.Slice || k == reflect.Map) && a.Len() == 0 && b.Len() == 0 {
		return true
	}
	switch x := a.Interface().(type) {
	case Certificate:
		return x.Equal(b.Interface().(Certificate))
	case Authorities:
		return x.Equal(b.Interface().(Authorities))
	case []KeyPair:
		return slices.EqualFunc(x, b.Interface().([]KeyPair), func(p, q KeyPair) bool {
			return p.CertFile == q.CertFile && p.KeyFile == q.KeyFile && p.Certificate.Equal(q.Certificate)
		})
	}
	return reflect.DeepEqual(a.Interface(), b.Interface())
}

// Live returns a copy of old with the values of new where a reload can apply
// them: what the node runs with after it. Lists that are as before are those of
// old, so that nothing need be derived from them anew. running is as for [Diff].
func Live[T Origin | Edge](old, new *T, running ...string) *T {
	merged := *old
	merge(reflect.ValueOf(&merged).Elem(), reflect.ValueOf(new).Elem(), "", liveByKey(Diff(old, new, running...)))
	if o, ok := any(&merged).(*Origin); ok {
		o.Channels = any(old).(*Origin).Channels.merged(&any(new).(*Origin).Channels, running)
	}
	return &merged
}

func liveByKey(changes []Change) map[string]bool {
	live := map[string]bool{}
	for _, c := range changes {
		live[c.Key] = c.Live
	}
	return live
}

func merge(into, from reflect.Value, key string, live map[string]bool) {
	t := into.Type()
	for i := range t.NumField() {
		if isPlainlySame(into.Field(i), from.Field(i)) {
			continue
		}
		f := t.Field(i)
		if !f.IsExported() {
			continue
		}
		name := f.Tag.Get("yaml")
		if name == "-" {
			name = f.Tag.Get("file")
		}
		full := join(key, name)
		switch {
		case name == ",embed":
			merge(into.Field(i), from.Field(i), key, live)
		case f.Type.Kind() == reflect.Struct && hasKeys(f.Type):
			merge(into.Field(i), from.Field(i), full, live)
		case live[full]:
			into.Field(i).Set(from.Field(i))
		}
	}
}

// merged returns the channels in force after a reload. A running channel keeps the keys that need a restart, so its
// entry stays for as long as they differ from the defaults, also if the file no longer has it.
func (c *Channels) merged(next *Channels, running []string) Channels {
	out := Channels{Defaults: withLive(c.Defaults, next.Defaults), Named: map[string]Channel{}, former: map[string]Channel{}, retained: map[string]bool{}}
	for _, name := range running {
		if e, ok := c.former[name]; ok {
			out.former[name] = e
		}
	}
	if c.SharesEntries(next) && !c.Defaults.RestartsFor(next.Defaults) || len(c.retained) == 0 && c.equals(next) {
		out.Defaults, out.Named, out.checked = next.Defaults, next.Named, next.checked // for [Channels.SharesEntries] after later settings
		return out
	}
	for _, name := range c.namesWith(next) {
		e, after := next.Entry(name)
		switch all := c.appliesAll(next, name, running); {
		case all && after:
			out.Named[name] = e
		case all:
			if slices.Contains(running, name) {
				out.former[name], _ = c.Entry(name)
			}
		default:
			delete(out.former, name)
			e = withLive(c.entry(name), next.entry(name))
			if after || len(channelDiff(e, out.entry(name))) > 0 {
				out.Named[name] = e
				if !after {
					out.retained[name] = true
				}
			}
		}
	}
	if len(out.retained) == 0 && out.equals(next) {
		out.Named, out.checked = next.Named, next.checked // likewise
	}
	return out
}

// equals reports whether two configs have equal defaults and entries.
func (c *Channels) equals(other *Channels) bool {
	equal := func(a, b *Channel) bool { return reflect.DeepEqual(a, b) }
	return equal(&c.Defaults, &other.Defaults) && c.EqualEntries(other, equal)
}

// withLive returns c with those keys of next that a running channel can change.
func withLive(c, next Channel) Channel {
	merge(reflect.ValueOf(&c).Elem(), reflect.ValueOf(next), "", liveByKey(channelDiff(c, next)))
	return c
}

func channelDiff(a, b Channel) (out []Change) {
	if !reflect.DeepEqual(&a, &b) {
		differ(reflect.ValueOf(a), reflect.ValueOf(b), "", false, nil, &out)
	}
	return out
}

// Split returns the keys of changes that a reload applied, and those that need
// a restart.
func Split(changes []Change) (live, restart []string) {
	for _, c := range changes {
		if c.Live {
			live = append(live, c.Key)
		} else {
			restart = append(restart, c.Key)
		}
	}
	return live, restart
}

// describe joins names for a comment.
func describe[T interface{ String() string }](items []T) string {
	names := make([]string, len(items))
	for i, it := range items {
		names[i], _, _ = strings.Cut(it.String(), " ")
	}
	return strings.Join(names, ", ")
}
