package territories

import (
	"encoding/json"
	"slices"
)

// KeepLimits returns a former record of a title's rights with those limits of its present one that it would lift, and
// their names. Either record may be nil.
func KeepLimits(present, former json.RawMessage) (_ json.RawMessage, kept []string, _ error) {
	now, then := decodeStored(present), decodeStored(former)
	if then.opensMoreThan(now.Setting) {
		then.Countries, then.Everywhere, then.Silent = now.Countries, now.Everywhere, now.Silent
		kept = append(kept, "countries")
	}
	if then.Free && !now.Free {
		then.Free = false
		kept = append(kept, "need for a subscription")
	}
	switch {
	case kept == nil:
		return former, nil, nil
	case present == nil && !then.hasCountries():
		return nil, kept, nil
	}
	record, err := json.Marshal(then)
	return record, kept, err
}

// opensMoreThan reports whether a setting may allow a country that another does not.
func (s Setting) opensMoreThan(other Setting) bool {
	if other.Countries == nil {
		return s.Everywhere && !other.Everywhere // which overrules what the title inherits
	}
	return s.Countries == nil || slices.ContainsFunc(s.Countries, func(code string) bool { return !other.Countries.Has(code) })
}
