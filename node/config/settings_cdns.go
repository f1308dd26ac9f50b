package config

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// MaskedCDNs returns a value of the setting [CDNsKey] without its secrets.
func MaskedCDNs(value any) []any {
	list, _ := value.([]any)
	out := make([]any, len(list))
	for i, x := range list {
		entry, _ := x.(map[string]any)
		shown := map[string]any{}
		maps.Copy(shown, entry)
		pullKeys, _ := entry["pull_key"].([]any)
		shown["key"], shown["pull_key"] = Masked, slices.Repeat([]any{Masked}, len(pullKeys))
		out[i] = shown
	}
	return out
}

// AddCDNPrices puts prices, which are by the CDNs' names, into the entries of a value of the setting [CDNsKey].
func AddCDNPrices(list, prices any) {
	byName, _ := prices.(map[string]any)
	for name, price := range byName {
		if entry := formerCDN(list, name); entry != nil {
			entry["price"] = price
		}
	}
}

// completeCDNs drops the fields that a form has left blank, and puts the secrets of the former entries in the place of masks.
func completeCDNs(list *yaml.Node, former any) error {
	for i, entry := range list.Content {
		if entry.Kind != yaml.MappingNode {
			continue // the decoder reports it
		}
		dropBlankFields(entry)
		name := fieldText(entry, "name")
		was := formerCDN(former, name)
		pullKeys, _ := was["pull_key"].([]any)
		if !unmask(entry, "key", []any{was["key"]}) {
			return errorf("%s: key is %s, and no former entry has that name: give the key itself", cdnCalled(name, i), Masked)
		}
		if !unmask(entry, "pull_key", pullKeys) {
			return errorf("%s: pull_key has a %s that stands for no former pull key of that name: give the pull key itself", cdnCalled(name, i), Masked)
		}
	}
	return nil
}

func dropBlankFields(entry *yaml.Node) {
	var kept []*yaml.Node
	for pair := range slices.Chunk(entry.Content, 2) {
		if v := pair[1]; v.Kind != yaml.ScalarNode || v.Value != "" && v.ShortTag() != "!!null" {
			kept = append(kept, pair...)
		}
	}
	entry.Content = kept
}

func fieldText(entry *yaml.Node, field string) string {
	if i := valueIndex(entry, field); i >= 0 {
		return entry.Content[i].Value
	}
	return ""
}

// formerCDN returns the entry with a name, or nil.
func formerCDN(former any, name string) map[string]any {
	list, _ := former.([]any)
	for _, x := range list {
		if entry, _ := x.(map[string]any); entry["name"] == name {
			return entry
		}
	}
	return nil
}

// unmask replaces the first mask in a field by the first secret, and so on. It reports whether each had one.
func unmask(entry *yaml.Node, field string, secrets []any) bool {
	i := valueIndex(entry, field)
	if i < 0 {
		return true
	}
	for _, n := range append([]*yaml.Node{entry.Content[i]}, entry.Content[i].Content...) {
		if n.Value != Masked {
			continue
		}
		if len(secrets) == 0 || secrets[0] == nil {
			return false
		}
		*n, secrets = *nodeOfJSON(secrets[0]), secrets[1:]
	}
	return true
}

// cdnProblem returns a problem of the decoder with the entry and the field that it is about. A setting has no lines.
func cdnProblem(p Problem, all []CDNProvider) error {
	index, field, _ := strings.Cut(strings.TrimPrefix(p.Key, CDNsKey+"["), "]")
	i, err := strconv.Atoi(index)
	if err != nil {
		return errorf("%s", p.Text)
	}
	field, _, _ = strings.Cut(strings.TrimPrefix(field, "."), "[")
	if field != "" {
		field += ": "
	}
	return errorf("%s: %s%s", cdnCalled(all[i].Name, i), field, p.Text)
}
