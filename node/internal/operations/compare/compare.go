// Package compare shows operators how two versions of a record differ.
//
// It promises that no password, hash or key is in its result: values are shown only for the kinds that it knows, and
// URLs only as logs have them.
package compare

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"weir/internal/base/redact"
	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
)

const (
	hidden  = "(hidden)"
	maxText = 500 // characters of a value
)

// Values returns the fields in which two values of a kind of record differ, by name. Nil stands for no record.
func Values(kind string, now, other json.RawMessage) (all []api.Difference) {
	a, b := fieldsOf(now), fieldsOf(other)
	names := maps.Clone(a)
	maps.Copy(names, b)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if reflect.DeepEqual(a[name], b[name]) || kind == "subscriber" && name == "secret" { // that changes with the hash
			continue
		}
		d := api.Difference{Field: name, Now: show(kind, name, a[name]), Other: show(kind, name, b[name])}
		if kind == "subscriber" && name == "hash" {
			d.Field = "password and link"
		}
		all = append(all, d)
	}
	return all
}

// fieldsOf returns the fields of an object. Any other value is one field without a name.
func fieldsOf(text json.RawMessage) map[string]any {
	var value any
	decoder := json.NewDecoder(strings.NewReader(string(text)))
	decoder.UseNumber()
	if decoder.Decode(&value) != nil { // a removal has no text
		return map[string]any{}
	}
	if fields, ok := value.(map[string]any); ok {
		return fields
	}
	return map[string]any{"": value}
}

func show(kind, field string, value any) string {
	number, isNumber := value.(json.Number)
	switch {
	case value == nil:
		return ""
	case !isShown(kind) || isSecret(field):
		return hidden
	case kind == "subscriber" && isNumber && (field == "expires" || field == "created"):
		seconds, _ := number.Int64() // weir has written it
		return time.Unix(seconds, 0).UTC().Format(time.RFC3339)
	case kind == "subscriber" && field == "packages":
		value = withDates(fmt.Sprint(value))
	}
	return fmt.Sprintf("%.*s", maxText, textOf(value))
}

// withDates returns a subscriber's list of packages with the ends of its passes as dates.
func withDates(list string) string {
	items := strings.Split(list, ",")
	for i, item := range items {
		if pass, isPass := subscriber.ParsePass(item); isPass {
			items[i] = pass.Package + " until " + time.Unix(pass.Ends, 0).UTC().Format(time.RFC3339)
		}
	}
	return strings.Join(items, ",")
}

func isShown(kind string) bool {
	return slices.Contains([]string{"subscriber", "package", "channel", "extra_time", "catalog", "rights", "schedule", "setting", "operator", "encryption"}, kind)
}

// isSecret reports whether the name of a field suggests that it holds a secret, or what a guess can be checked against.
func isSecret(field string) bool {
	has := func(word string) bool { return strings.Contains(strings.ToLower(field), word) }
	return slices.ContainsFunc([]string{"hash", "secret", "pass", "key", "token", "salt", "header", "cookie", "auth"}, has)
}

var startsAsURL = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9+]*://`)

func textOf(value any) string {
	var parts []string
	switch v := value.(type) {
	case string:
		if startsAsURL.MatchString(v) { // its password may have spaces, at which a URL in a text would end
			return redact.URL(v)
		}
		return redact.Text(v)
	case []any:
		for _, item := range v {
			parts = append(parts, textOf(item))
		}
		return strings.Join(parts, ", ")
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			text := hidden
			if !isSecret(name) {
				text = textOf(v[name])
			}
			parts = append(parts, name+": "+text)
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return fmt.Sprint(value)
}
