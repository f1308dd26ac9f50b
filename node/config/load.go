package config

import (
	"bytes"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// A Flag is a key that is given on the command line. It overrides the file.
type Flag struct {
	Name   string   // as it was typed, e.g. "--listen"
	Key    string   // the key it stands for, e.g. "listen"
	Values []string // one, or the items of a list; none: the key is emptied
}

// LoadOrigin reads an origin's config: the defaults, the file (none if ""), the
// flags, and every file these name. A returned error is Problems if the
// content is wrong. The warnings are worth telling either way.
func LoadOrigin(file string, flags ...Flag) (*Origin, Problems, error) {
	return newInputs(KindOrigin, file, flags).origin()
}

// LoadEncoder is LoadOrigin for weir encode. It neither reads nor requires the key
// of a pair, which belongs on the two origins alone.
func LoadEncoder(file string, flags ...Flag) (*Origin, Problems, error) {
	return newInputs(kindEncoder, file, flags).origin()
}

func (in *inputs) origin() (*Origin, Problems, error) {
	c, encoder := DefaultOrigin(), in.kind == kindEncoder
	s, err := in.loadChannels(c, &c.Channels, func() { *c = *DefaultOrigin() })
	if err != nil {
		return nil, nil, err
	}
	c.source, s.encoder = s, encoder
	c.readFiles(s)
	most := maxMemory
	if encoder { // it stores no media, and its FFmpegs have the memory
		most = DefaultMemory
	}
	in.host.fitOrigin(c, NodePart, most)
	c.check(s)
	if len(s.bad) == 0 {
		in.keepEntries(c)
	}
	return c, s.warn, s.err()
}

// LoadEdge is LoadOrigin for an edge.
func LoadEdge(file string, flags ...Flag) (*Edge, Problems, error) {
	return newInputs(KindEdge, file, flags).edge()
}

func (in *inputs) edge() (*Edge, Problems, error) {
	c := DefaultEdge()
	s, err := in.load(c)
	if err != nil {
		return nil, nil, err
	}
	c.source = s
	c.readFiles(s)
	in.host.fitEdge(c, s, NodePart, maxMemory)
	c.check(s)
	return c, s.warn, s.err()
}

// load decodes a file and flags alone.
func load(file string, into any, flags []Flag) (*source, error) {
	return (&inputs{file: file, flags: flags}).load(into)
}

func readConfig(file string) ([]byte, error) {
	s := newSource(file)
	text, ok := s.readFile("", file, false)
	if !ok {
		return nil, Problems{{Text: s.bad[0].Text}}
	}
	return bytes.ReplaceAll(text, []byte("\u00a0"), []byte(" ")), nil // copied from a web page
}

// flag sets the key that f stands for, by the same rules as in the file.
func (s *source) flag(f Flag, v reflect.Value) {
	tag := reflect.StructTag("")
	for name := range strings.SplitSeq(f.Key, ".") {
		field, ok := fieldOf(v.Type(), name)
		if !ok {
			panic("BUG: config: flag " + f.Name + " for unknown key " + f.Key)
		}
		v, tag = v.FieldByIndex(field.Index), field.Tag
	}
	s.flags[f.Key] = f.Name
	maps.DeleteFunc(s.lines, func(key string, _ int) bool { return key == f.Key || strings.HasPrefix(key, f.Key+"[") })
	fail := func(err error) { s.bad = append(s.bad, Problem{File: f.Name, Text: err.Error()}) }
	switch {
	case len(f.Values) == 0:
		v.SetZero()
	case v.Type() == reflect.TypeFor[[]TokenKey]():
		keys, err := tokenKeysOf(f.Values)
		if err != nil {
			fail(err)
		}
		v.Set(reflect.ValueOf(keys))
	case v.Kind() == reflect.Slice:
		out := reflect.MakeSlice(v.Type(), len(f.Values), len(f.Values))
		for i, text := range f.Values {
			if err := s.set(out.Index(i), text, tag); err != nil {
				fail(err)
			}
		}
		v.Set(out)
	default:
		if err := s.set(v, f.Values[0], tag); err != nil {
			fail(err)
		}
	}
}

// tokenKeysOf makes keys of file names: the file's name is the key's id, and
// its content says the algorithm.
func tokenKeysOf(files []string) ([]TokenKey, error) {
	var keys []TokenKey
	for _, file := range files {
		id := KeyID(file)
		if err := checkName(id); err != nil {
			return keys, errorf("the file's name is the key's id: %w", err)
		}
		keys = append(keys, TokenKey{ID: id, File: file})
	}
	return keys, nil
}

// The kinds of config file.
const (
	KindOrigin = "origin"
	KindEdge   = "edge"
	KindServe  = "serve"
)

// ServeFile is the usual name of weir serve's config file.
const ServeFile = "weir.yaml"

// Detect says whether a file is for an origin, an edge or weir serve, by the keys that only
// one of them has. Where that leaves a doubt it returns "", unless the file is called ServeFile.
func Detect(file string) (string, error) {
	text, err := readConfig(file)
	if err != nil {
		return "", err
	}
	var doc yaml.Node
	if err := yaml.Unmarshal(text, &doc); err != nil {
		s := newSource(file)
		s.syntax(text, err)
		return "", s.err()
	}
	doubt := ""
	if filepath.Base(file) == ServeFile {
		doubt = KindServe
	}
	if len(doc.Content) == 0 || doc.Content[0].Kind != yaml.MappingNode {
		return doubt, nil
	}
	names := append(keysOf(reflect.TypeFor[Origin]()), keysOf(reflect.TypeFor[Edge]())...)
	origin, edge, serve := 0, 0, 0
	for i := 0; i < len(doc.Content[0].Content); i += 2 {
		name := doc.Content[0].Content[i].Value
		if name == OpenToAllKey && len(doc.Content[0].Content) > 2 { // all kinds have it, and only weir serve needs nothing else
			continue
		}
		if isServeKey(name) && doc.Content[0].Content[i+1].Kind != yaml.SequenceNode { // origin: [URL] is a mistyped origins
			serve++
			continue
		}
		if !slices.Contains(names, name) {
			name = nearest(name, names) // mistyped: what is wrong with it is reported later
		}
		switch kindOf(name) {
		case KindOrigin:
			origin++
		case KindEdge:
			edge++
		}
	}
	switch {
	case serve > origin+edge:
		return KindServe, nil
	case origin > edge:
		return KindOrigin, nil
	case edge > origin:
		return KindEdge, nil
	}
	return doubt, nil
}

// kindOf says whose config alone has this key at its top; "": both have, or none.
func kindOf(name string) string {
	_, o := fieldOf(reflect.TypeFor[Origin](), name)
	_, e := fieldOf(reflect.TypeFor[Edge](), name)
	switch {
	case o && !e:
		return KindOrigin
	case e && !o:
		return KindEdge
	}
	return ""
}
