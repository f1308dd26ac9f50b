package config

import (
	"bytes"
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"

	"go.yaml.in/yaml/v3"
)

// A config is made of layers, and for each key the highest one that has it decides. The file and the flags lie above these.
// A key of a layer has the layer's number in the place of a line, so all decoding and checking is that of a file.
const (
	membershipLayer = -1 - iota // what follows from the machines of the service
	settingsLayer               // the service's settings
	inheritedLayer              // what the first machine of the service has in effect
)

// A Layer has values that can be written as YAML, by their dotted keys in the config file.
type Layer map[string]any

// YAML returns the layer as a config file.
func (l Layer) YAML() ([]byte, error) {
	s := newSource("")
	top := s.treeOf(l, 0)
	if err := s.err(); err != nil {
		return nil, err
	}
	return encodeTree(top)
}

// encodeTree returns the text of a config file; top is nil for an empty one.
func encodeTree(top *yaml.Node) ([]byte, error) {
	if top == nil {
		return nil, nil
	}
	var text bytes.Buffer
	e := yaml.NewEncoder(&text)
	e.SetIndent(2)
	if err := e.Encode(top); err != nil {
		return nil, err
	}
	err := e.Close()
	return text.Bytes(), err
}

// layerName returns what problems call a layer.
func layerName(layer int) string {
	return map[int]string{membershipLayer: "the service's machines", settingsLayer: "the service's settings", inheritedLayer: "the first machine"}[layer]
}

// inputs are what a config is loaded from. A config keeps them, so that it can be loaded again with other layers.
type inputs struct {
	kind  string // such as KindEdge
	file  string
	flags []Flag
	host  host
	keys  map[string][]byte // of weir serve, if they are made up
	read  snapshot

	// All loads of the same files share these, since a file may have thousands of channels.
	checked        *atomic.Pointer[checkedEntries]
	lastMembership *atomic.Pointer[membershipText]
	lastExtracted  *atomic.Pointer[extracted]

	member        *memberLayers // nil: the config is not of weir serve
	service       Service
	receivedToken int64 // as in Membership, when the admin token was read
}

// kindEncoder is the kind of an origin's file that weir encode has loaded.
const kindEncoder = "encoder"

func newInputs(kind, file string, flags []Flag) *inputs {
	return &inputs{kind: kind, file: file, flags: flags, host: thisHost(), read: snapshot{}, checked: new(atomic.Pointer[checkedEntries]),
		lastMembership: new(atomic.Pointer[membershipText]), lastExtracted: new(atomic.Pointer[extracted])}
}

// A snapshot has what one load has read from the disk. An operator may be editing those files when a layer changes, and
// only a reload is to apply that.
type snapshot map[reading]any

type reading struct {
	name string
	as   reflect.Type
}

// readOnce returns what read has returned for a name before, or else calls it. A nil snapshot remembers nothing.
func readOnce[T any](from snapshot, name string, read func(string) (T, error)) (T, error) {
	key := reading{name, reflect.TypeFor[T]()}
	if known, ok := from[key]; ok {
		return known.(T), nil
	}
	value, err := read(name)
	if err == nil && from != nil {
		from[key] = value
	}
	return value, err
}

// forget has the next load read a file again.
func (from snapshot) forget(file string) {
	absolute, _ := filepath.Abs(file) // loading the config reports that error
	maps.DeleteFunc(from, func(r reading, _ any) bool { return r.name == absolute })
}

// snapshotFor returns the snapshot for the file that a key names. The files of membership change with their layer.
func (s *source) snapshotFor(key string) snapshot {
	if s.from == nil || s.lines[key] == membershipLayer {
		return nil
	}
	return s.from.read
}

func (s *source) readDir(key, dir string) ([]os.DirEntry, error) {
	return readOnce(s.snapshotFor(key), dir, os.ReadDir)
}

// load decodes the layers, the file and the flags into a config that has its defaults.
func (in *inputs) load(into any) (*source, error) { return in.loadWith(newSource(in.file), into) }

// loadWithoutEntries is load, but passes over the entries of channels, which may be thousands.
func (in *inputs) loadWithoutEntries(into any) (*source, error) {
	s := newSource(in.file)
	s.skipsEntries = true
	return in.loadWith(s, into)
}

func (in *inputs) loadWith(s *source, into any) (*source, error) {
	s.root, s.from = reflect.TypeOf(into).Elem(), in
	var top *yaml.Node
	if in.file != "" {
		text, err := readOnce(in.read, in.file, readConfig)
		if err != nil {
			return nil, err
		}
		s.dir, s.formerSample = filepath.Dir(in.file), copiesFormerSample(text)
		top = s.parseOnce(text)
	}
	member := cmp.Or(in.member, &memberLayers{})
	top = overlay(top, member.membership)
	top = overlay(top, inLayer(in.service.Settings.tree(in.kind), settingsLayer))
	top = overlay(top, member.inherited)
	if top != nil {
		s.value(top, reflect.ValueOf(into).Elem(), "", "")
	}
	if s.broken {
		return nil, s.err() // what else may be wrong cannot be determined
	}
	s.dir = ""
	for _, f := range in.flags {
		s.flag(f, reflect.ValueOf(into).Elem())
	}
	return s, nil
}

// parseOnce is parse for the text of the config file. All loads share the tree, so none may change it.
func (s *source) parseOnce(text []byte) *yaml.Node {
	top, _ := readOnce(s.from.read, s.file, func(string) (*yaml.Node, error) { // s has the problems
		top := s.parse(text)
		return top, s.err()
	})
	return top
}

// treeOf returns a layer as a file would have it; nil: it is empty.
func (s *source) treeOf(l Layer, layer int) (top *yaml.Node) {
	var siblings *yaml.Node // the mapping of the last key, which top lacks yet. An overlay for each key would take quadratic time.
	var tree *yaml.Node     // that leads to it
	var section string
	for _, key := range slices.Sorted(maps.Keys(l)) {
		value := new(yaml.Node)
		if err := value.Encode(l[key]); err != nil {
			s.badAt(layer, key, "%v", err)
			continue
		}
		parent, name, nested := strings.CutLast(key, ".")
		switch {
		case !nested:
			top, tree, siblings = overlay(top, tree), atKey(key, value), nil
		case siblings != nil && parent == section:
			siblings.Content = append(siblings.Content, nodeOfJSON(name), value)
		default:
			siblings, section = atKey(name, value), parent
			top, tree = overlay(top, tree), atKey(parent, siblings)
		}
	}
	return inLayer(overlay(top, tree), layer)
}

// atKey returns the mappings that have a value at a dotted key.
func atKey(key string, value *yaml.Node) *yaml.Node {
	for _, name := range slices.Backward(strings.Split(key, ".")) {
		value = &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{nodeOfJSON(name), value}}
	}
	return value
}

// inLayer marks n and all below it as being of a layer.
func inLayer(n *yaml.Node, layer int) *yaml.Node {
	if n == nil {
		return nil
	}
	n.Line = layer
	for _, child := range n.Content {
		inLayer(child, layer)
	}
	return n
}

// overlay returns upper with the keys of lower that it lacks. Either may be nil. It changes neither, since an alias may
// share them. A list is one value.
func overlay(upper, lower *yaml.Node) *yaml.Node {
	if upper == nil || lower == nil {
		return cmp.Or(upper, lower)
	}
	upper, lower = cmp.Or(upper.Alias, upper), cmp.Or(lower.Alias, lower)
	switch {
	case lower.Kind != yaml.MappingNode:
		return upper
	case upper.ShortTag() == "!!null": // a section whose lines are all commented out
		return lower
	case upper.Kind != yaml.MappingNode:
		return upper
	}
	both := *upper
	both.Content = slices.Clone(upper.Content)
	for pair := range slices.Chunk(lower.Content, 2) {
		switch i := valueIndex(upper, pair[0].Value); {
		case i < 0:
			both.Content = append(both.Content, pair...)
		case pair[0].Value != "ladder": // which is a list, also where it is written as a mapping
			both.Content[i] = overlay(both.Content[i], pair[1])
		}
	}
	return &both
}

// valueIndex returns where a mapping has the value of a key, or -1.
func valueIndex(mapping *yaml.Node, key string) int {
	for i := 0; i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return i + 1
		}
	}
	return -1
}
