package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"weir/encoder/input"
	"weir/internal/protocol/api"
	"weir/internal/protocol/secret"
)

// The keys of the first machine's file that joined machines take over beside the settings. A section stands for all below it.
const (
	keysOfEdges = "email ports.http ports.https edge.origins edge.tls edge.tokens edge.hooks edge.cors edge.cdn edge.drm edge.clients " +
		"edge.proxy_protocol edge.routes edge.query edge.proxy edge.cache_status edge.cache.slice edge.cache.slice_over edge.fetch.trust_network"
	keysOfEncoders = "origin.channels.defaults origin.encoder.source_hosts origin.encoder.trust_network origin.ingest.max_channels origin.fleet.lease"
	keysOfOrigins  = "ports.rtmp ports.rtmps ports.srt edge.issue edge.admin.tokens_file origin.channels origin.catalog origin.rights origin.drm " +
		"origin.store.s3 origin.vod.encoders origin.fleet.return_after origin.ingest.keys_file origin.ingest.require_key origin.ingest.create " +
		"origin.ingest.max_upload origin.ingest.srt.passphrase_file origin.ingest.srt.latency"
	// keysOfOneMachine are the exceptions. An origin receives the secret of content keys once, and replaces its own copy.
	keysOfOneMachine = "edge.tls.listen edge.tls.acme.dir edge.tokens.revoked_file origin.store.max origin.drm.secret_file"
)

// Needs reports whether a machine of a role takes over a key from the first machine, or a file that is named after the key.
func Needs(role, key string) bool {
	among := func(list string) bool {
		return slices.ContainsFunc(strings.Fields(list), func(section string) bool { return strings.HasPrefix(key+".", section+".") })
	}
	switch held := secret.InKey(key); {
	case among(keysOfOneMachine), held != nil && !held.IsHeldBy(role):
		return false
	case role == api.PartEncoder:
		return among(keysOfEncoders) && !among("origin.channels.defaults.archive")
	case role == api.PartEdge:
		return among(keysOfEdges) || IsSetting(key) && !among("origin")
	}
	return among(keysOfEdges) || among(keysOfEncoders) || among(keysOfOrigins) || IsSetting(key)
}

// ServiceKeys returns what the file and the flags say of the whole service, as they were loaded. The keys name their files in
// dir, and files has the originals by those names; "" stands for an empty one. The keys must not be changed: they are the
// same map for as long as they are equal.
func (c *Serve) ServiceKeys(dir string) (keys Layer, files map[string]string, _ error) {
	in := sourceOf(c).from
	if in == nil {
		return Layer{}, map[string]string{}, nil
	}
	x, last := c.extract(in, dir, true), in.lastExtracted.Load()
	if last == nil || !reflect.DeepEqual(x.keys, last.withoutEntries) {
		last = &extracted{x.keys, c.extract(in, dir, false).keys}
		in.lastExtracted.Store(last)
	}
	return last.keys, x.files, x.failure
}

// extracted are the service's keys of some inputs. The entries of channels depend on nothing else, and name no files.
type extracted struct{ withoutEntries, keys Layer }

func (c *Serve) extract(in *inputs, dir string, skipsEntries bool) *extraction {
	x := &extraction{dir: dir, keys: Layer{}, files: map[string]string{}, skipsEntries: skipsEntries}
	x.addFile(in)
	for _, f := range in.flags {
		if Needs(api.PartOrigin, f.Key) {
			x.keys[f.Key] = f.Values[0]
		}
	}
	x.addPorts(c)
	if sites := c.Origin.DRM.KeyServer.LicenceOrigins(); len(sites) > 0 { // an edge alone cannot derive them
		var all []any
		for _, site := range slices.Compact(slices.Sorted(slices.Values(c.Edge.Player.LicenceOrigins))) {
			all = append(all, site)
		}
		x.keys["edge.player.licence_origins"] = all
	}
	return x
}

// ReadServiceKeys is [Serve.ServiceKeys] for a file that no node loads. It checks no key against another.
func ReadServiceKeys(file, dir string) (keys Layer, files map[string]string, _ error) {
	in := newInputs(KindServe, file, nil)
	s, err := in.load(defaultServe())
	if err == nil {
		err = s.err()
	}
	if err != nil {
		return nil, nil, err
	}
	x := extraction{dir: dir, keys: Layer{}, files: map[string]string{}}
	x.addFile(in)
	if len(x.omitted) > 0 {
		return nil, nil, fmt.Errorf("%s: only one machine can have %s: move that to its weir.yaml", file, strings.Join(x.omitted, ", "))
	}
	return x.keys, x.files, x.failure
}

// An extraction takes the service's keys out of a file that was found right. Values stay the texts that were written.
type extraction struct {
	base, dir string // of the files here, and on other machines
	keys      Layer
	files     map[string]string
	omitted   []string // keys that hold for one machine
	failure   error

	skipsEntries bool // those of channels are left out
}

// addFile adds the keys of the config file, if one was loaded.
func (x *extraction) addFile(in *inputs) {
	if top, ok := in.read[reading{in.file, reflect.TypeFor[*yaml.Node]()}].(*yaml.Node); ok {
		x.base = filepath.Dir(in.file)
		x.section(top, reflect.TypeFor[Serve](), "")
	}
}

// addPorts keeps the ports that are in viewers' and publishers' URLs, but no address of this machine.
func (x *extraction) addPorts(c *Serve) {
	for _, p := range c.ports() {
		key := "ports." + p.name
		delete(x.keys, key)
		_, port, _ := net.SplitHostPort(*p.address)
		only80 := p.name == "http" && OnPort80(*p.address) && c.Edge.AlsoListen == ""
		if Needs(api.PartOrigin, key) && (*p.address != p.usual || only80) && port != "0" && !Loopback(*p.address) {
			x.keys[key] = cmp.Or(port, NoListener)
		}
	}
}

func (x *extraction) section(n *yaml.Node, t reflect.Type, key string) {
	if n == nil {
		return
	}
	skips := x.skipsEntries && t == reflect.TypeFor[Channels]()
	for pair := range slices.Chunk(cmp.Or(n.Alias, n).Content, 2) {
		if skips && pair[0].Value != "defaults" {
			continue
		}
		full := strings.Replace(join(key, pair[0].Value), "origin.admin", "edge.admin", 1)
		f, isField := fieldOf(t, pair[0].Value)
		switch {
		case !isField: // the name of a channel
			if entry := x.value(pair[1], reflect.StructField{Type: reflect.TypeFor[Channel]()}, full); !readsFile(entry) {
				x.keys[full] = entry
			} else {
				x.omitted = append(x.omitted, full)
			}
		case f.Type.Kind() == reflect.Struct && !leaf(f.Type):
			x.section(pair[1], f.Type, full)
		case Needs(api.PartOrigin, full):
			x.keys[full] = x.value(pair[1], f, full)
		default:
			x.omitted = append(x.omitted, full)
		}
	}
}

// readsFile reports whether a channel has an input that only this machine has.
func readsFile(entry any) bool {
	keys, _ := entry.(map[string]any)
	inputs, _ := keys["input"].([]any)
	return slices.ContainsFunc(append(inputs, keys["input"]), func(value any) bool {
		text, _ := value.(string)
		in, err := input.Parse(text)
		return err == nil && in.Kind == input.File
	})
}

func (x *extraction) value(n *yaml.Node, f reflect.StructField, key string) any {
	n = cmp.Or(n.Alias, n)
	switch {
	case n.Kind == yaml.SequenceNode:
		items := []any{}
		for i, item := range n.Content {
			items = append(items, x.value(item, f, join(key, strconv.Itoa(i))))
		}
		return items
	case n.Kind == yaml.MappingNode:
		return x.mapping(n, f, key)
	case n.ShortTag() == "!!null":
		return nil
	}
	switch kind := f.Tag.Get("kind"); {
	case f.Tag.Get("yaml") == "copy": // of a key set, which each edge writes itself
		return x.dir + "-" + key
	case kind == "dir":
		x.addDir(key, x.path(n.Value))
	case kind == "file", kind == "guide" && !isGuideURL(n.Value):
		x.files[key] = x.path(n.Value)
	default:
		return n.Value
	}
	return x.dir + "/" + key
}

func (x *extraction) mapping(n *yaml.Node, f reflect.StructField, key string) any {
	t := f.Type
	if t.Kind() == reflect.Slice && !leaf(t) {
		t = t.Elem()
	}
	entries, words := map[string]any{}, []any{}
	for pair := range slices.Chunk(n.Content, 2) {
		name, field := pair[0].Value, reflect.StructField{Type: reflect.TypeFor[string]()}
		if t.Kind() == reflect.Struct && !leaf(t) {
			field, _ = fieldOf(t, name)
		}
		entries[name] = x.value(pair[1], field, join(key, name))
		words = append(words, map[string]any{name: entries[name]})
	}
	if f.Tag.Get("words") != "" && len(words) > 1 { // a ladder, whose order a map would lose
		return words
	}
	return entries
}

func (x *extraction) path(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(x.base, name)
}

// addDir adds the files of a directory of keys, and an empty one that makes the directory exist.
func (x *extraction) addDir(key, dir string) {
	entries, err := os.ReadDir(dir)
	x.failure = errors.Join(x.failure, err)
	x.files[key+"/.empty"] = ""
	for _, e := range entries {
		if !e.IsDir() && !strings.HasPrefix(e.Name(), ".") && !leftover.MatchString(e.Name()) {
			x.files[key+"/"+e.Name()] = filepath.Join(dir, e.Name())
		}
	}
}
