package directory

import (
	"maps"
	"reflect"

	"weir/internal/base/cowmap"
	"weir/internal/protocol/rights"
)

// A message is the body of a response. With Since, the tables of its Directory are empty, and it has their changes instead.
type message struct {
	*Directory
	Since   string  `json:"since,omitempty"` // the ETag of the version that the changes apply to
	Changes changes `json:"changes,omitzero"`
}

// changes are the entries by which the tables of a directory differ from earlier ones. A removed entry is nil.
type changes struct {
	Channels       map[string]*Placement   `json:"channels,omitempty"`
	Encrypted      map[string]*string      `json:"encrypted,omitempty"`
	Rights         map[string]*rights.Rule `json:"rights,omitempty"`
	RightsVersions map[string]*int64       `json:"rights_versions,omitempty"`
}

// changesBetween returns the entries of d that old lacks or has otherwise, and nil for those that only old has.
func changesBetween(old, d *Directory) changes {
	channels := map[string]*Placement{}
	for _, name := range d.Channels.Differences(old.Channels) {
		channels[name] = nil
		if p, ok := d.Channels.Lookup(name); ok {
			channels[name] = &p
		}
	}
	return changes{
		Channels:       channels,
		Encrypted:      differences(old.Encrypted, d.Encrypted, equal),
		Rights:         differences(old.rules(), d.rules(), rights.Rule.Equal),
		RightsVersions: differences(old.RightsVersions, d.RightsVersions, equal),
	}
}

func equal[V comparable](a, b V) bool { return a == b }

// differences is changesBetween for one table.
func differences[V any](old, next map[string]V, same func(a, b V) bool) map[string]*V {
	changed := map[string]*V{}
	if reflect.ValueOf(old).Pointer() == reflect.ValueOf(next).Pointer() { // most versions share most tables
		return changed
	}
	added := 0
	for key, value := range next {
		was, had := old[key]
		if !had {
			added++
		}
		if !had || !same(was, value) {
			changed[key] = new(value)
		}
	}
	if len(old)+added == len(next) {
		return changed
	}
	for key := range old {
		if _, stays := next[key]; !stays {
			changed[key] = nil
		}
	}
	return changed
}

func (c *changes) count() int {
	return len(c.Channels) + len(c.Encrypted) + len(c.Rights) + len(c.RightsVersions)
}

// joined returns what some changes do in their order.
func joined(steps []changes) changes {
	all := changesBetween(&Directory{}, &Directory{})
	for _, c := range steps {
		maps.Copy(all.Channels, c.Channels)
		maps.Copy(all.Encrypted, c.Encrypted)
		maps.Copy(all.Rights, c.Rights)
		maps.Copy(all.RightsVersions, c.RightsVersions)
	}
	return all
}

func (d *Directory) rules() rights.Rules {
	if d.Rights == nil {
		return nil
	}
	return *d.Rights
}

// withoutTables returns a copy whose tables are empty. Those that the origin does not know stay nil.
func (d *Directory) withoutTables() *Directory {
	rest := new(*d)
	rest.Channels, rest.Encrypted = cowmap.Map[Placement]{}, nil
	if d.Rights != nil {
		rest.Rights = &rights.Rules{}
	}
	if d.RightsVersions != nil {
		rest.RightsVersions = rights.Versions{}
	}
	return rest
}

// after returns the directory that follows from the changes to old. It shares the tables that stay, and has the same
// pointer in Rights only if their versions stay too.
func (m *message) after(old *Directory) *Directory {
	d, c := m.Directory, &m.Changes
	d.Channels = old.Channels.With(c.Channels)
	d.Encrypted = patched(old.Encrypted, c.Encrypted)
	sameVersions := len(c.RightsVersions) == 0 && (d.RightsVersions == nil) == (old.RightsVersions == nil)
	if d.RightsVersions != nil && (old.RightsVersions != nil || len(c.RightsVersions) > 0) {
		d.RightsVersions = patched(old.RightsVersions, c.RightsVersions)
	}
	switch {
	case d.Rights == nil:
	case old.Rights != nil && len(c.Rights) == 0 && sameVersions:
		d.Rights = old.Rights
	case old.Rights != nil || len(c.Rights) > 0:
		d.Rights = new(patched(old.rules(), c.Rights))
	}
	return d
}

// patched returns a table with changes, which is the same map if there are none.
func patched[M ~map[string]V, V any](old M, changed map[string]*V) M {
	if len(changed) == 0 {
		return old
	}
	next := maps.Clone(old)
	if next == nil {
		next = M{}
	}
	for key, value := range changed {
		if value == nil {
			delete(next, key)
		} else {
			next[key] = *value
		}
	}
	return next
}
