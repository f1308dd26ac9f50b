package catalog

import (
	"cmp"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
)

// Imported is all that a partner's list says of a channel. The operator's edits lie over it.
type Imported struct {
	Edit
	Host string `json:"host,omitempty"` // of the list, perhaps with a port; "" for a file
}

// Import replaces what lists say of channels, which need not be listed yet. It writes only the differences, all at once,
// and returns the channels that had any. The zero Imported says that no list has a channel any more.
func (c *Catalog) Import(all map[string]Imported) (changed []string, err error) {
	var edits map[string]Edit
	err = c.entries.update(func() (changes, error) {
		values := changes{}
		edits = map[string]Edit{}
		for name, next := range all {
			key := KindChannel.key(name)
			was := c.entries.get(key)
			v, differs := was.importing(next)
			if !differs {
				continue
			}
			if err := new(next.apply(Listing{})).Check(); err != nil {
				return nil, badRequest("channel %s: %w", name, err)
			}
			values[key], edits[name] = v, Edit{}
			if v.streamID() != was.streamID() { // after a split, two channels may have one already
				edits[name] = *v.Edit
			}
		}
		return values, c.checkStreamIDs(edits)
	})
	if err != nil {
		return nil, err
	}
	return slices.Sorted(maps.Keys(edits)), nil
}

// WouldImport reports whether [Catalog.Import] would change a channel.
func (c *Catalog) WouldImport(name string, next Imported) bool {
	_, _ = c.entries.catchUp() // after an error they are the last that could be read
	_, differs := c.entries.get(KindChannel.key(name)).importing(next)
	return differs
}

// Imported returns what a list has last said of a channel.
func (c *Catalog) Imported(name string) (said Imported, ok bool) {
	_, _ = c.entries.catchUp() // after an error it is the last that could be read
	if said := c.entries.get(KindChannel.key(name)).Imported; said != nil {
		return *said, true
	}
	return Imported{}, false
}

// layered returns v with the operator's edits over what a list says, which may be nil. It also has their result.
func (v value) layered(own Edit, said *Imported) *value {
	if said == nil {
		return &value{Edit: &own, OwnImage: v.OwnImage}
	}
	result := own.over(&said.Edit)
	if own.Number != nil { // 7.1 becomes 5, and not 5.1
		result.SubNumber = own.SubNumber
	}
	return &value{Edit: result, Own: own, Imported: said, OwnImage: v.OwnImage}
}

// own returns the operator's edits.
func (v value) own() Edit {
	if v.Imported == nil && v.Edit != nil {
		return *v.Edit
	}
	return v.Own
}

// importing returns a channel's value after its list has said something.
func (v value) importing(next Imported) (_ *value, differs bool) {
	own := v.own()
	switch {
	case next == Imported{} && v.Imported == nil:
		return nil, false
	case next == Imported{}: // its ID must not pass to another channel
		own.StreamID = cmp.Or(own.StreamID, v.Imported.StreamID)
		return v.layered(own, nil), true
	case v.Imported == nil: // a migration: earlier releases stored a list's details as edits
		return v.layered(own.without(next.Edit), &next), true
	}
	next.StreamID = cmp.Or(v.Imported.StreamID, next.StreamID) // viewers' favourites rest on it
	if storedAlike(&next, v.Imported) {
		return nil, false
	}
	if next.Hidden != nil && v.Imported.Hidden == nil { // it has left the list, which the operator did not know when they showed it
		own = own.without(Edit{Hidden: new(false)})
	}
	return v.layered(own, &next), true
}

// storedAlike reports whether next would be read back as stored. JSON changes a text that is not UTF-8, and a nil list.
func storedAlike(next, stored *Imported) bool {
	if reflect.DeepEqual(next, stored) {
		return true
	}
	var read Imported
	text, err := json.Marshal(next)
	return err == nil && json.Unmarshal(text, &read) == nil && reflect.DeepEqual(&read, stored)
}

// without returns e without the fields that are the same in other.
func (e Edit) without(other Edit) Edit {
	if e == (Edit{}) { // as for each new channel of a list
		return Edit{}
	}
	own, others := reflect.ValueOf(&e).Elem(), reflect.ValueOf(other)
	for _, f := range editFields {
		if field := own.FieldByIndex(f.Index); reflect.DeepEqual(field.Interface(), others.FieldByIndex(f.Index).Interface()) {
			field.SetZero()
		}
	}
	return e
}
