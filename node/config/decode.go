package config

import (
	"errors"
	"io"
	"math"
	"net/netip"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

const (
	maxBytes = MiB      // of a config file and every file it names
	maxKeys  = 16 * MiB // but of those with a line for each customer: 200,000 of them, and more
)

var (
	durationType = reflect.TypeFor[time.Duration]()
	sizeType     = reflect.TypeFor[Size]()
	prefixType   = reflect.TypeFor[netip.Prefix]()
	fieldsType   = reflect.TypeFor[Fields]()
)

// decode reads YAML into the struct that into points to. What is wrong goes to
// s; what is right is set, so that everything wrong is found in one pass.
func decode(text []byte, into any, s *source) {
	if top := s.parse(text); top != nil {
		s.value(top, reflect.ValueOf(into).Elem(), "", "")
	}
}

// parse returns the top of a YAML document; nil: it is empty, or no YAML.
func (s *source) parse(text []byte) *yaml.Node {
	d := yaml.NewDecoder(strings.NewReader(string(text)))
	var doc yaml.Node
	if err := d.Decode(&doc); err != nil {
		if !errors.Is(err, io.EOF) { // an empty file says nothing
			s.syntax(text, err)
		}
		return nil
	}
	var more yaml.Node
	if err := d.Decode(&more); err == nil {
		s.badAt(more.Line, "", "a second YAML document: a config is one, delete the line ---")
	} else if !errors.Is(err, io.EOF) {
		s.syntax(text, err)
	}
	if len(doc.Content) != 1 {
		return nil
	}
	return doc.Content[0]
}

var (
	yamlLine   = regexp.MustCompile(`^yaml: (?:line (\d+): )?`)
	yamlParser = regexp.MustCompile(`^did not find expected (node content|',' or|'-' indicator|key|<)`)
	yamlAt     = regexp.MustCompile(`^[^#"']*(: +|- +|\[ *|, *)@`)
	yamlAnchor = regexp.MustCompile(`^unknown anchor '(.*)' referenced`)
)

// syntax reports a text that is not YAML, with the parser's line put right:
// of errors of structure it counts from 0, and of unknown anchors not at all.
func (s *source) syntax(text []byte, err error) {
	for i, line := range strings.Split(string(text), "\n") {
		if !utf8.ValidString(line) || strings.Contains(line, "\x00") { // a guess could change a secret, and UTF-16 has zeros
			s.broken = true
			s.badAt(i+1, "", "this line is not UTF-8: save the file as UTF-8")
			return
		}
	}
	msg := err.Error()
	m := yamlLine.FindStringSubmatch(msg)
	line := 0
	if m != nil {
		line, _ = strconv.Atoi(m[1])
		msg = msg[len(m[0]):]
	}
	if yamlParser.MatchString(msg) {
		line++
	}
	if m := yamlAnchor.FindStringSubmatch(msg); m != nil {
		before, _, _ := strings.Cut(string(text), "*"+m[1])
		line = 1 + strings.Count(before, "\n")
	}
	s.broken = true
	if lines := strings.Split(string(text), "\n"); yamlAt.MatchString(lines[min(max(line, 1), len(lines))-1]) {
		s.badAt(max(line, 1), "", "not YAML: a value cannot begin with @ (encoders are named without it, as in encoders: [a, b])")
		return
	}
	s.badAt(max(line, 1), "", `not YAML: %s (indent by spaces; quote values that hold ": " or " #" and, within {} and [], values that begin with ":")`, msg)
}

// value sets v to what n says. The key is n's full dotted name.
func (s *source) value(n *yaml.Node, v reflect.Value, key string, tag reflect.StructTag) {
	if n.Kind == yaml.AliasNode {
		n = n.Alias // the parser refuses an alias within its own anchor
	}
	t := v.Type()
	empty := n.Kind == yaml.ScalarNode && n.ShortTag() == "!!null"
	switch {
	case t == fieldsType && !empty:
		s.headerFields(n, v, key)
	case t == fieldsType: // every line below it is commented out
	case leaf(t):
		s.scalar(n, v, key, tag)
	case empty: // "tokens:" with every line below it commented out
	case t.Kind() == reflect.Struct:
		s.mapping(n, v, key)
	case tag.Get("words") != "":
		s.words(n, v, key, tag)
	case t.Kind() == reflect.Slice:
		s.sequence(n, v, key, tag)
	default:
		panic("BUG: config: no decoder for " + t.String())
	}
}

// leaf reports whether values of type t are YAML scalars.
func leaf(t reflect.Type) bool {
	return t == prefixType || t == fieldsType || t.Kind() != reflect.Struct && t.Kind() != reflect.Slice && t.Kind() != reflect.Map
}

func (s *source) mapping(n *yaml.Node, v reflect.Value, key string) {
	if n.Kind != yaml.MappingNode {
		s.badAt(n.Line, key, "must be a mapping of keys: allowed are %s", strings.Join(keysOf(v.Type()), ", "))
		return
	}
	first := map[string]int{}
	_, inline := inlineOf(v.Type())
	var named []*yaml.Node // pairs whose key the operator chose: they inherit, so they come last
	for i := 0; i+1 < len(n.Content); i += 2 {
		k, val := n.Content[i], n.Content[i+1]
		if k.Kind != yaml.ScalarNode {
			s.badAt(k.Line, key, "a key must be a plain word")
			continue
		}
		if inline && s.skipsEntry(k.Value) {
			continue
		}
		full := join(key, k.Value)
		if line, twice := first[k.Value]; twice {
			s.badAt(k.Line, full, "given twice, first on line %d: merge the two, or delete one", line)
			continue
		}
		first[k.Value] = k.Line
		f, ok := fieldOf(v.Type(), k.Value)
		if !ok {
			if inline {
				named = append(named, k, val)
			} else {
				s.unknown(k, key, v.Type())
			}
			continue
		}
		s.lines[full] = k.Line
		s.value(val, v.FieldByIndex(f.Index), full, f.Tag)
	}
	for i := 0; i < len(named); i += 2 {
		s.named(named[i], named[i+1], v, key)
	}
}

var channelName = regexp.MustCompile(`^[a-z0-9][a-z0-9_-]{0,63}$`)
var renditionName = regexp.MustCompile(`^[A-Za-z0-9_~-][A-Za-z0-9._~-]{0,63}$`)

// named decodes an entry of an inline map: it starts as a copy of the
// defaults beside it and changes what it says.
func (s *source) named(k, val *yaml.Node, v reflect.Value, key string) {
	full := join(key, k.Value)
	if err := CheckChannelName(k.Value); err != nil {
		s.badAt(k.Line, full, "%v", err)
		return
	}
	s.lines[full] = k.Line
	f, _ := inlineOf(v.Type())
	m := v.FieldByIndex(f.Index)
	if m.IsNil() {
		m.Set(reflect.MakeMap(m.Type()))
	}
	entry := reflect.New(m.Type().Elem()).Elem()
	if def := v.FieldByName("Defaults"); def.IsValid() {
		entry.Set(def)
	}
	s.value(val, entry, full, "")
	m.SetMapIndex(reflect.ValueOf(k.Value), entry)
	if len(s.bad) == 0 && s.entries == nil {
		s.shapeKeys[k.Value] = shapeKey(val, entry.Addr().Interface().(*Channel).Input)
	}
}

func (s *source) sequence(n *yaml.Node, v reflect.Value, key string, tag reflect.StructTag) {
	if n.Kind != yaml.SequenceNode {
		s.badAt(n.Line, key, "must be a list, as in [a, b]")
		return
	}
	out := reflect.MakeSlice(v.Type(), len(n.Content), len(n.Content))
	for i, item := range n.Content {
		at := key + "[" + strconv.Itoa(i) + "]"
		s.lines[at] = item.Line
		s.value(item, out.Index(i), at, tag)
	}
	v.Set(out)
}

func (s *source) scalar(n *yaml.Node, v reflect.Value, key string, tag reflect.StructTag) {
	if n.Kind != yaml.ScalarNode {
		s.badAt(n.Line, key, "must be a single value, %s", wanted(v.Type(), tag))
		return
	}
	if n.ShortTag() == "!!null" && n.Style == 0 {
		s.badAt(n.Line, key, "has no value: give %s, or delete the line for the default", wanted(v.Type(), tag))
		return
	}
	if n.ShortTag() == "!!binary" {
		s.badAt(n.Line, key, "binary values are not allowed: give %s", wanted(v.Type(), tag))
		return
	}
	if n.Line == settingsLayer && tag.Get("kind") == "guide" && !isGuideURL(n.Value) {
		s.badAt(n.Line, key, "files can be named in the config file alone; if this is a URL, begin it with https://")
		return
	}
	if err := s.set(v, n.Value, tag); err != nil {
		s.badAt(n.Line, key, "%v", err)
	}
}

func (s *source) unknown(k *yaml.Node, key string, t reflect.Type) {
	isChannel := t == reflect.TypeFor[Channel]()
	if isChannel && k.Value == "name" {
		s.badAt(k.Line, join(key, k.Value), "a channel's name is part of its URLs, and cannot be changed: set title to change what viewers see")
		return
	}
	if of := kindOf(k.Value); key == "" && of != "" && t == reflect.TypeFor[Serve]() {
		s.badAt(k.Line, k.Value, "this is a key of an %s's config: put it below %[1]s:", of)
		return
	} else if key == "" && of != "" && !isChannel { // the API's channel is in no file
		s.badAt(k.Line, k.Value, "this is a key of an %s's config: is it the right file, or is \"weir %s\" meant?", of, of)
		return
	}
	allowed := keysOf(t)
	if t == reflect.TypeFor[CDNProvider]() && nearest(k.Value, allowed) == "" { // without a blank after its colon, a secret is part of the key
		s.badAt(k.Line, key, "has an unknown key. Allowed here, each with a colon and a blank: %s", strings.Join(allowed, ", "))
		return
	}
	hint := "unknown key"
	if k.Value == "<<" {
		hint = "merging is not supported, write the keys out"
	} else if near := nearest(k.Value, allowed); near != "" {
		hint += ", did you mean " + join(key, near) + "?"
	} else if full := elsewhere(k.Value, s.root); full != "" {
		hint += ", did you mean " + full + "?"
	}
	s.badAt(k.Line, join(key, k.Value), "%s Allowed here: %s", hint+stop(hint), strings.Join(allowed, ", "))
}

func stop(sentence string) string {
	if strings.HasSuffix(sentence, "?") {
		return ""
	}
	return "."
}

func join(key, name string) string {
	if key == "" {
		return name
	}
	return key + "." + name
}

// set parses text into v by v's type and tag.
func (s *source) set(v reflect.Value, text string, tag reflect.StructTag) error {
	switch t := v.Type(); {
	case t == durationType:
		d, err := parseDuration(text)
		if err != nil {
			return err
		}
		if err := bounded(d, tag, parseDuration, short); err != nil {
			return err
		}
		v.SetInt(int64(d))
		return nil
	case t == sizeType:
		parse := ParseSize
		if tag.Get("per") == "second" {
			parse = parseSizePerSecond
		}
		n, err := parse(text)
		if err != nil {
			return err
		}
		if err := bounded(n, tag, ParseSize, Size.String); err != nil {
			return err
		}
		v.SetInt(int64(n))
		return nil
	case t == prefixType:
		p, err := parsePrefix(text)
		if err != nil {
			return err
		}
		v.Set(reflect.ValueOf(p))
		return nil
	case t.Kind() == reflect.Int:
		n, err := parseInt(text)
		if err != nil {
			return err
		}
		if err := bounded(n, tag, parseInt, strconv.Itoa); err != nil {
			return err
		}
		v.SetInt(int64(n))
		return nil
	case t.Kind() == reflect.Bool:
		switch strings.ToLower(text) { // YAML 1.1 has them all, and only where a boolean is wanted do they mean one
		case "true", "yes", "on", "y":
			v.SetBool(true)
		case "false", "no", "off", "n":
			v.SetBool(false)
		default:
			return errorf("%q is neither true nor false", text)
		}
		return nil
	}
	text, err := s.text(text, tag)
	if err != nil {
		return err
	}
	v.SetString(text)
	return nil
}

func bounded[T int | Size | time.Duration](n T, tag reflect.StructTag, parse func(string) (T, error), show func(T) string) error {
	lo, hi := T(0), T(math.MaxInt)
	for name, p := range map[string]*T{"min": &lo, "max": &hi} {
		if text, ok := tag.Lookup(name); ok {
			b, err := parse(text)
			if err != nil {
				panic("BUG: config: tag " + name + ": " + err.Error())
			}
			*p = b
		}
	}
	if n < lo || n > hi {
		return errorf("%s is out of range: allowed is %s to %s", show(n), tag.Get("min"), tag.Get("max"))
	}
	return nil
}

func wanted(t reflect.Type, tag reflect.StructTag) string {
	switch {
	case tag.Get("enum") != "":
		return "one of " + strings.Join(strings.Split(tag.Get("enum"), ","), ", ")
	case t == durationType:
		return "a duration, as in 2s"
	case t == sizeType:
		return "a size, as in 512MiB"
	case t == prefixType:
		return "an address range, as in 10.0.0.0/8"
	case t.Kind() == reflect.Int:
		return "a whole number"
	case t.Kind() == reflect.Bool:
		return "true or false"
	}
	return kinds[tag.Get("kind")].example
}

// fieldOf returns the field of struct type t whose key is name.
func fieldOf(t reflect.Type, name string) (reflect.StructField, bool) {
	if byKey := indexedFields()[t]; byKey != nil {
		f, ok := byKey[name]
		return f, ok
	}
	for f := range fields(t) {
		if f.Tag.Get("yaml") == name {
			return f, true
		}
	}
	return reflect.StructField{}, false
}

// indexedFields returns the fields of a config's sections by their keys. An import decodes thousands of channels, and a
// change of a setting lists all others several times.
var indexedFields = sync.OnceValue(func() map[reflect.Type]map[string]reflect.StructField {
	all := map[reflect.Type]map[string]reflect.StructField{}
	var index func(t reflect.Type)
	index = func(t reflect.Type) {
		all[t] = map[string]reflect.StructField{}
		for f := range fields(t) {
			all[t][f.Tag.Get("yaml")] = f
			if f.Type.Kind() == reflect.Struct {
				index(f.Type)
			}
		}
	}
	index(reflect.TypeFor[Serve]())
	return all
})

// fields yields the fields of t that are keys, in order.
func fields(t reflect.Type) func(func(reflect.StructField) bool) {
	return func(yield func(reflect.StructField) bool) {
		for i := range t.NumField() {
			f := t.Field(i)
			name := f.Tag.Get("yaml")
			if name == ",embed" {
				for within := range fields(f.Type) {
					within.Index = append([]int{i}, within.Index...)
					if !yield(within) {
						return
					}
				}
				continue
			}
			if name != "" && name != "-" && name != ",inline" && !yield(f) {
				return
			}
		}
	}
}

// inlineOf returns the field of t whose keys the operator chooses. Only [Channels] has one.
func inlineOf(t reflect.Type) (reflect.StructField, bool) {
	if t != reflect.TypeFor[Channels]() {
		return reflect.StructField{}, false
	}
	return t.FieldByName("Named")
}

func keysOf(t reflect.Type) []string {
	var names []string
	for f := range fields(t) {
		names = append(names, f.Tag.Get("yaml"))
	}
	if _, ok := inlineOf(t); ok {
		names = append(names, "a channel's name")
	}
	return names
}

// elsewhere returns the full key of the one key called name anywhere in t, or
// "" if there is none or more than one.
func elsewhere(name string, t reflect.Type) string {
	var found []string
	for _, key := range Keys(t) {
		if key == name || strings.HasSuffix(key, "."+name) {
			found = append(found, key)
		}
	}
	if len(found) != 1 {
		return ""
	}
	return found[0]
}

// Keys returns every key that can be given for a struct of type t, dotted, in
// order. A list of structs has its keys under "name[]", an inline map's under
// its parent as "NAME".
func Keys(t reflect.Type) []string {
	var keys []string
	for f := range fields(t) {
		name, ft := f.Tag.Get("yaml"), f.Type
		switch {
		case leaf(ft), ft.Kind() == reflect.Slice && leaf(ft.Elem()):
			keys = append(keys, name)
		case ft.Kind() == reflect.Slice:
			keys = append(keys, prefixed(name+"[]", Keys(ft.Elem()))...)
		default:
			keys = append(keys, prefixed(name, Keys(ft))...)
		}
	}
	if f, ok := inlineOf(t); ok {
		keys = append(keys, prefixed("NAME", Keys(f.Type.Elem()))...)
	}
	return keys
}

func prefixed(prefix string, keys []string) []string {
	out := slices.Clone(keys)
	for i := range out {
		out[i] = prefix + "." + out[i]
	}
	return out
}
