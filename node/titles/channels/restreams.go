package channels

import (
	"cmp"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"

	"weir/encoder/publish"
	"weir/origin"
	"weir/origin/restream"
)

// Restreams has, for each channel that receives outputs of this service's channels, the titles of those. It never changes.
type Restreams struct{ Into map[string][]string }

// A restreamIndex finds the outputs that lead back into this service.
type restreamIndex struct {
	keyring origin.Keyring

	mu      sync.Mutex // guards the rest
	cursor  Cursor
	keys    []origin.Publisher
	outputs map[string][]string // by channel
	inputs  map[string][]string // likewise; only those by UDP and SRT
	last    *Restreams
}

// Restreams returns the same pointer for as long as they stay the same.
func (l *Lineup) Restreams() *Restreams {
	x := &l.restreams
	x.mu.Lock()
	defer x.mu.Unlock()
	if !x.update(l) {
		return x.last
	}
	into := map[string][]string{}
	for _, from := range slices.Sorted(maps.Keys(x.outputs)) {
		for _, output := range x.outputs[from] {
			for _, to := range x.receiversOf(l, output) {
				into[to] = append(into[to], "/live/"+from)
			}
		}
	}
	if x.last == nil || !maps.EqualFunc(into, x.last.Into, slices.Equal) {
		x.last = &Restreams{into}
	}
	return x.last
}

// update reads the channels that have changed, and reports whether that may matter.
func (x *restreamIndex) update(l *Lineup) (changed bool) {
	was := x.cursor.config
	names, all := l.AdvanceInputs(&x.cursor)
	changed = x.cursor.config != was // it has the names and ports of this service
	if all {
		x.outputs, x.inputs = map[string][]string{}, map[string][]string{}
		names = l.NamesWith(nil)
	}
	if keys := l.Publishers(); len(keys) != len(x.keys) || len(keys) > 0 && &keys[0] != &x.keys[0] {
		x.keys, changed = keys, true
	}
	set := func(all map[string][]string, name string, list []string) {
		changed = changed || !slices.Equal(all[name], list)
		all[name] = list
		if len(list) == 0 {
			delete(all, name)
		}
	}
	for _, name := range names {
		c := l.Settings(name)
		set(x.outputs, name, c.Outputs)
		set(x.inputs, name, slices.DeleteFunc(slices.Clone(c.Input), func(input string) bool {
			return !strings.HasPrefix(input, "udp://") && !strings.HasPrefix(input, "srt://")
		}))
	}
	return changed
}

// receiversOf returns the channels that an output arrives at.
func (x *restreamIndex) receiversOf(l *Lineup, output string) (channels []string) {
	t, err := restream.Parse(output)
	if err != nil { // it does not run
		return nil
	}
	scheme, address, key := t.Destination()
	if channel := x.channelOfKey(l, address, key); channel != "" {
		return []string{channel}
	}
	host, port, _ := net.SplitHostPort(address) // Parse has checked it
	ip, _ := netip.ParseAddr(host)              // a name is no multicast group
	if !ip.IsMulticast() && !l.isOwnHost(address) {
		return nil
	}
	receives := func(input string) bool {
		base, query, _ := strings.Cut(input, "?")
		u, err := url.Parse(base)
		listens := err == nil && (scheme == "udp" || u.Hostname() == "" || strings.Contains(query, "mode=listener"))
		return listens && u.Scheme == scheme && u.Port() == port && (!ip.IsMulticast() || u.Hostname() == host)
	}
	for name, inputs := range x.inputs {
		if slices.ContainsFunc(inputs, receives) {
			channels = append(channels, name)
		}
	}
	return channels
}

// channelOfKey returns the channel that this service's ingest makes of a stream key, or "". A secret shows that the
// ingest is this service's, whatever its host is called.
func (x *restreamIndex) channelOfKey(l *Lineup, address, text string) string {
	keys, _ := publish.ParseKey(text) // one that cannot be read has no meanings
	in := &x.cursor.config.Ingest
	_, port, _ := net.SplitHostPort(address)
	hasPort := func(listen string) bool { return strings.HasSuffix(listen, ":"+port) }
	isOpen := len(x.keys) == 0 && !in.Keyed() && l.isOwnHost(address) && slices.ContainsFunc([]string{in.RTMP, in.RTMPS, in.SRT.Listen}, hasPort)
	for _, k := range keys {
		if isOpen {
			return cmp.Or(k.Channel, k.Secret)
		}
		if _, channel, err := x.keyring.FindStream(x.keys, k.Secret, k.Channel); err == nil {
			return channel
		}
	}
	return ""
}
