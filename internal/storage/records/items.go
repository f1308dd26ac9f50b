package records

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"
)

// The text of listField is a sorted list with commas. Each item of the form KEY@VALUE in it merges as a field of its own,
// whose name is itemPrefix and the key. These items are a subscriber's passes. They cannot be real fields, since an earlier
// release drops the fields that it does not know.
const (
	listField  = "packages"
	itemPrefix = listField + "@"

	// itemMemory is how long the stamp of an item stays after its removal. Keys come and go, unlike fields.
	itemMemory = 30 * 24 * time.Hour
)

// splitItems gives each item with a key its own field.
func (o object) splitItems() {
	var list string
	if o[listField] == nil || json.Unmarshal(o[listField], &list) != nil || !strings.Contains(list, "@") {
		return
	}
	var plain []string
	for item := range strings.SplitSeq(list, ",") {
		if key, _, hasKey := strings.Cut(item, "@"); hasKey {
			o.setList(itemPrefix+key, []string{item})
		} else {
			plain = append(plain, item)
		}
	}
	o.setList(listField, plain)
}

// withItemsJoined returns the object as it is stored.
func (o object) withItemsJoined() object {
	joined := maps.Clone(o)
	var items []string
	for field := range o {
		if strings.HasPrefix(field, itemPrefix) {
			items = append(items, o.list(field)...)
			delete(joined, field)
		}
	}
	if items != nil {
		items = append(items, o.list(listField)...)
		slices.Sort(items)
		joined.setList(listField, items)
	}
	return joined
}

func (o object) list(field string) []string {
	var list string
	if json.Unmarshal(o[field], &list) != nil || list == "" {
		return nil
	}
	return strings.Split(list, ",")
}

func (o object) setList(field string, items []string) {
	delete(o, field)
	if len(items) > 0 {
		o[field], _ = json.Marshal(strings.Join(items, ",")) // a string cannot fail
	}
}

// forgetItems deletes the stamps of the items that a value of some version has long been without.
func forgetItems(stamps map[string]Stamp, value object, version int64) {
	maps.DeleteFunc(stamps, func(field string, s Stamp) bool {
		return strings.HasPrefix(field, itemPrefix) && value[field] == nil && version-s.Version > itemMemory.Milliseconds()
	})
}

// EditOf returns the version in which a field, or one of its items, was last changed by itself, or 0.
func (r *Record) EditOf(field string) int64 {
	version := r.Fields[field].Version
	if field != listField {
		return version
	}
	for name, s := range r.Fields {
		if strings.HasPrefix(name, itemPrefix) {
			version = max(version, s.Version)
		}
	}
	return version
}
