package territories

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"weir/internal/base/cowmap"
	"weir/internal/protocol/api"
	"weir/internal/protocol/rights"
	"weir/internal/storage/records"
)

const (
	// kind is that of the records, whose keys are titles. A record outlives its title, of which assets and the archive may remain.
	kind = "rights"
	// maxSettings keeps the rules well within the size of a directory.
	maxSettings = 50_000
)

// A stored is such a record.
type stored struct {
	Setting
	// Silent says that no operator has yet spoken of the title's countries in this store. So the record lifts no limit that
	// edges have from a former one.
	Silent  bool `json:"silent,omitempty"`
	version int64
	removed bool
}

// decodeStored takes a value that cannot be read for one that allows no country.
func decodeStored(value json.RawMessage) (x stored) {
	if value != nil && json.Unmarshal(value, &x) != nil {
		x.Setting = Setting{Countries: rights.Countries{}}
	}
	return x
}

// settings are all such records. They never change, and two are equal if no change lies between them.
type settings struct {
	byTitle      cowmap.Map[stored] // with the removed ones
	len, limited int                // how many titles have one, and one with countries
}

// lookup returns the setting of a title, and whether it has one.
func (s settings) lookup(title string) (stored, bool) {
	if x, ok := s.byTitle.Lookup(title); ok && !x.removed {
		return x, true
	}
	return stored{}, false
}

// count adds a title's setting to the totals, or with -1 takes it off.
func (s *settings) count(title string, by int) {
	x, ok := s.lookup(title)
	if ok {
		s.len += by
	}
	if x.Countries != nil {
		s.limited += by
	}
}

func (r *Registry) follow(page []records.Record) {
	changes := make(map[string]*stored, len(page))
	for _, rec := range page {
		x := decodeStored(rec.Value)
		x.version, x.removed = rec.Version, rec.Value == nil
		changes[rec.Key] = &x
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for title := range changes {
		r.stored.count(title, -1)
	}
	r.stored.byTitle = r.stored.byTitle.With(changes)
	for title := range changes {
		r.stored.count(title, 1)
	}
}

// Set gives a title a setting, or with nil takes it back. It fails if the setting has another version; "": any.
func (r *Registry) Set(ctx context.Context, title, version string, set *Setting) error {
	if r.o.Volatile && set != nil && set.Countries != nil {
		return api.Errorf(http.StatusConflict, "no_store", "this origin would forget the countries at a restart: set store.dir, or give them in the config's rights")
	}
	for {
		s, err := r.read(ctx)
		if err != nil {
			return err
		}
		was, err := r.o.Records.Get(ctx, kind, title) // a removal has a version too
		if err != nil {
			return err
		}
		own, _ := s.stored.lookup(title)
		var value []byte
		if set != nil {
			silent := !set.hasCountries() && (was.Version == 0 || own.Silent)
			value, _ = json.Marshal(stored{Setting: *set, Silent: silent}) // they are texts
		}
		_, inFile := (*s.configured)[title]
		switch {
		case inFile && (set != nil || was.Value == nil):
			return api.Errorf(http.StatusConflict, "configured", "the config file has the rights of %s, and wins: change them there, and reload", title)
		case version != "" && version != versionOf(was):
			return api.Changed("the rights of " + title)
		case set != nil && !set.hasCountries() && own.isUnreadable(): // its caller could not know what it drops
			return api.Invalid("countries", "the setting of %s cannot be read, and may have had some: give it countries, or all", title)
		case set != nil && string(was.Value) == string(value): // a reset is always written, since edges may keep a lost limit
			return nil
		case set != nil && was.Value == nil && s.stored.len >= maxSettings:
			return api.Errorf(http.StatusConflict, "too_many", "%d titles have rights of their own: take some back, and limit their packages instead", maxSettings)
		}
		err = r.o.Records.Write(ctx, records.Change{Kind: kind, Key: title, Value: value, Replaces: was.Version})
		if !errors.Is(err, records.ErrChanged) || ctx.Err() != nil {
			return err
		}
	}
}

// versionOf returns the version of a record as the API has it.
func versionOf(rec records.Record) string {
	if rec.Value == nil {
		return "0"
	}
	return fmt.Sprint(rec.Version)
}
