package config

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"

	"weir/internal/protocol/api"
	"weir/internal/protocol/secret"
)

// A Value is what a node has in effect for a setting.
type Value struct {
	Key    string
	Value  any    // without secrets
	Digest string // of the value with its secrets
}

// SettingsOf returns the settings that an *Origin or an *Edge has in effect. For an edge, public says whether all may watch.
func SettingsOf(c any) (all []Value) {
	values := ValuesOf(c)
	if e, ok := c.(*Edge); ok {
		values[OpenToAllKey] = !e.Closed()
	}
	for _, x := range allSettings() {
		if value, ok := values[x.key]; ok {
			text, _ := json.Marshal(value) // plain values cannot fail
			all = append(all, Value{x.key, x.masked(value), fmt.Sprintf("%.8x", sha256.Sum256(text))})
		}
	}
	return all
}

// ValuesOf returns the value of each setting that a config has, with its secrets.
func ValuesOf(c any) Values {
	all := Values{}
	for _, x := range allSettings() {
		if key := x.keyIn(kindOfConfig(c)); key != "" {
			v, _ := fieldAt(c, key)
			all[x.key] = plain(v)
		}
	}
	return all
}

func (x setting) masked(value any) any {
	switch x.key {
	case guideKey:
		return maskedGuides(value)
	case CDNsKey:
		return MaskedCDNs(value)
	case AlertsKey, HeartbeatKey:
		return maskedAlerts(value)
	}
	if secret.IsBelow(x.key) {
		return Masked
	}
	return value
}

// AnyEdge returns a config that stands for the edges of an origin, whose files it does not know.
func AnyEdge() *Edge {
	c := DefaultEdge()
	c.Origins, c.Subscribers.SecretFile = []string{"http://origin"}, SubscribersSecretFile
	c.Tokens.CountriesFile = "countries.mmdb" // zones and CDNs may need one; it is not read
	return c
}

// ListSettings describes each setting by the first of some configs that has it.
func ListSettings(configs ...any) (all []api.Setting) {
	for _, g := range settingGroups() {
		for _, x := range g.settings {
			for _, c := range configs {
				if x.keyIn(kindOfConfig(c)) != "" {
					all = append(all, x.view(g.title, c))
					break
				}
			}
		}
	}
	return all
}

func (x setting) view(group string, c any) api.Setting {
	k, key := x.describe(), x.keyIn(kindOfConfig(c))
	value, _ := fieldAt(c, key)
	out := api.Setting{Key: x.key, Group: group, Title: x.title, Help: x.help, Caution: x.caution,
		Type: k.Type, List: k.List, Enum: k.Enum, Value: x.masked(plain(value)), Source: api.ByDefault}
	for _, f := range k.Keys {
		out.Fields = append(out.Fields, api.SettingField{Name: f.Name, Type: f.Type, List: f.List})
	}
	switch s := sourceOf(c); {
	case s.flags[key] != "":
		out.Source, out.Where, out.ReadOnly = api.ByFlag, s.flags[key], true
	case s.inFile(key):
		out.Source, out.Where, out.ReadOnly = api.ByFile, fmt.Sprintf("%s:%d", s.file, s.lines[key]), true
	case s.lines[key] == settingsLayer:
		out.Source = api.BySettings
	case s.given(key):
		out.Source = api.ByInheritance
	}
	return out
}
