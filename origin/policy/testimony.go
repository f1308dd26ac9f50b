package policy

import (
	"encoding/json"

	"weir/internal/media"
	"weir/internal/storage/records"
)

// A testimony is the content of a copy of the settings. Its maps never change.
type testimony struct {
	Settings history `json:"settings,omitempty"`
	// Titles is a result of [Policy.Titles], without those that have a setting. It stands in for the records of other
	// kinds, which name the series and the parts of a title.
	Titles Rules `json:"titles,omitempty"`
	Doubt  doubt `json:"doubt,omitzero"`
}

// A history has the last change of each record, by its key.
type history map[string]revision

// A revision is a change of a record.
type revision struct {
	Scheme  media.Scheme `json:"scheme,omitempty"`
	Removed bool         `json:"removed,omitempty"`
	Version int64        `json:"version"`
}

func (r revision) record(key string) records.Record {
	out := records.Record{Kind: kind, Key: key, Version: r.Version}
	if !r.Removed {
		out.Value, _ = json.Marshal(stored{Scheme: r.Scheme}) // it is a text
	}
	return out
}

// ahead returns the revisions that are later than those which of returns.
func (h history) ahead(of func(key string) revision) history {
	later := history{}
	for key, r := range h {
		if r.Version > of(key).Version {
			later[key] = r
		}
	}
	return later
}

// merge returns the later revision of each key.
func (h history) merge(other history) history {
	all := other.ahead(func(key string) revision { return h[key] })
	for key, r := range h {
		if _, later := all[key]; !later {
			all[key] = r
		}
	}
	return all
}

// mayFollow reports whether a revision is later than another, and takes the encryption from no title.
func (r revision) mayFollow(earlier revision) bool {
	switch {
	case r.Version <= earlier.Version:
		return false
	case r.Removed:
		return earlier.Scheme == media.Clear
	}
	return r.Scheme != media.Clear
}

// A doubt says that it is unknown which titles were encrypted, since records and copies were lost together. Its times are
// in milliseconds, like versions.
type doubt struct {
	Since int64 `json:"since"`
	Ended int64 `json:"ended,omitempty"` // Since of the last one that has ended
}

func (d doubt) holds() bool { return d.Since > d.Ended }

func (d doubt) merge(other doubt) doubt {
	return doubt{max(d.Since, other.Since), max(d.Ended, other.Ended)}
}

func (t testimony) merge(other testimony) testimony {
	return testimony{t.Settings.merge(other.Settings), strongest(t.Titles, other.Titles), t.Doubt.merge(other.Doubt)}
}

// strongest returns the rules that give each title the stronger of two schemes.
func strongest(a, b Rules) Rules {
	all := Rules{}
	for _, rules := range []Rules{a, b} {
		for title := range rules {
			all[title] = stronger(Verdict{Scheme: a.Of(title)}, Verdict{Scheme: b.Of(title)}).Scheme
		}
	}
	return all
}

// encryptOthers reports whether a title that one of two rules names is clear in one, and encrypted in the other.
func encryptOthers(before, after Rules) bool {
	for title := range strongest(before, after) {
		if title != areaOf(title) && (before.Of(title) == media.Clear) != (after.Of(title) == media.Clear) {
			return true
		}
	}
	return false
}
