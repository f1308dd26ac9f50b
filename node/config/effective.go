package config

import (
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"go.yaml.in/yaml/v3"

	"weir/internal/format/duration"
	"weir/internal/protocol/secret"
	"weir/internal/storage/records/postgres"
)

// Effective writes what the node goes by, as a config file: every key that has
// a value, said or default. Secrets are not in it: of key files it shows the
// names of the keys, and the inputs of channels have *** in their place.
func (c *Origin) Effective() []byte { return effective(c) }

// Effective writes what the node goes by, as a config file: every key that has
// a value, said or default. Secrets are not in it: of key files it shows the
// names of the keys.
func (c *Edge) Effective() []byte { return effective(c) }

func effective(c fitted) []byte {
	text, err := yaml.Marshal(mappingOf(reflect.ValueOf(c).Elem(), ""))
	if err != nil {
		panic("BUG: config: " + err.Error()) // only scalars we made
	}
	for _, d := range c.Derived() {
		text = fmt.Appendf(text, "# %s is %s by default, for %s.\n", d.Key, d.Value, d.From)
	}
	return text
}

func mappingOf(v reflect.Value, section string) *yaml.Node {
	m := &yaml.Node{Kind: yaml.MappingNode}
	for f := range fields(v.Type()) {
		value := v.FieldByIndex(f.Index)
		if k := value.Kind(); (k == reflect.String || k == reflect.Slice || k == reflect.Map) && value.Len() == 0 {
			continue // a key that was not given and has no default
		}
		if v.Type() == reflect.TypeFor[Route]() && value.IsZero() {
			continue // it says nothing, and "tokens" or "s3" would not be read back as that
		}
		key := join(section, f.Tag.Get("yaml"))
		if secret.InKey(key) != nil {
			value = reflect.ValueOf(withoutSecret(f, value))
		}
		n := nodeOf(value, key)
		n.LineComment = loaded(v, f.Tag.Get("yaml"))
		m.Content = append(m.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: f.Tag.Get("yaml")}, n)
	}
	if c, ok := v.Interface().(Channels); ok {
		named := c.entries()
		for _, name := range slices.Sorted(maps.Keys(named)) {
			m.Content = append(m.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: name}, mappingOf(reflect.ValueOf(named[name]), join(section, "NAME")))
		}
	}
	return m
}

// withoutSecret returns what may be shown of a key that has a secret, or that names its file.
func withoutSecret(f reflect.StructField, value reflect.Value) any {
	switch x := value.Interface(); f.Tag.Get("kind") {
	case "file", "dir":
		return x
	case "input":
		return withoutSecrets(x.([]string))
	case "output":
		return maskedOutputs(x.([]string))
	case "guide":
		return shownGuides(x.([]string))
	case "keyserver":
		return withoutQuery(value.String())
	case "database":
		return postgres.Redacted(value.String())
	case "alert", "heartbeat":
		return maskedAlerts(plain(value))
	}
	switch {
	case f.Type == fieldsType: // nodeOf shows only their names
		return value.Interface()
	case value.Kind() == reflect.Slice:
		return slices.Repeat([]string{Masked}, value.Len())
	}
	return Masked
}

func nodeOf(v reflect.Value, key string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode}
	switch x := v.Interface().(type) {
	case string:
		n.SetString(x)
	case time.Duration:
		n.Value = duration.InHours(x) // scripts read this
	case Size:
		n.Value = x.String()
	case netip.Prefix:
		n.SetString(x.String())
	case Fields:
		return x.masked()
	case int, bool:
		n.Value = fmt.Sprint(x)
	default:
		if v.Kind() == reflect.Struct {
			return mappingOf(v, key)
		}
		n = &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}
		for i := range v.Len() {
			n.Content = append(n.Content, nodeOf(v.Index(i), key))
		}
		switch x.(type) {
		case []Route, []CDNProvider: // too long for one line
			n.Style = 0
		}
	}
	return n
}

// loaded describes what was read from the file that a key names, and never a
// secret of it.
func loaded(v reflect.Value, key string) string {
	for _, f := range reflect.VisibleFields(v.Type()) {
		if f.Tag.Get("yaml") != "-" || f.Tag.Get("file") != key || v.FieldByIndex(f.Index).IsZero() {
			continue
		}
		switch x := v.FieldByIndex(f.Index).Interface().(type) {
		case string, []string:
			return "********"
		case []Publisher:
			return "publishers: " + describe(x)
		case []IssueClient:
			return "clients: " + describe(x)
		case []AdminToken:
			return "tokens: " + describe(x)
		case Certificate:
			return x.String()
		case Authorities:
			return "authorities: " + x.String()
		case []Secret:
			return "keys: " + describe(x)
		}
	}
	return ""
}

// short writes a duration for a problem.
func short(d time.Duration) string { return duration.Format(d) }
