package config

import (
	"maps"
	"slices"
)

// IssuedPublisher returns a publisher of the API, by the rules of a line of ingest.keys_file. It has no secret. An error
// is about the returned field.
func IssuedPublisher(name string, channels []string, limits map[string]string) (p Publisher, field string, err error) {
	p = Publisher{Name: name, Channels: channels}
	if err := checkName(name); err != nil {
		return p, "name", err
	}
	if len(channels) == 0 {
		return p, "channels", errorf("%s: channels is missing: name them, as in news or sport-*, or give * for all", name)
	}
	var words []string
	for _, limit := range slices.Sorted(maps.Keys(limits)) {
		words = append(words, limit+"="+limits[limit])
	}
	if err := p.checkPatterns(); err != nil {
		return p, "channels", err
	}
	err = p.limit(words)
	return p, "limits", err
}

// Limits returns the publisher's limits by their names.
func (p Publisher) Limits() map[string]string {
	all := map[string]string{}
	for _, l := range limits {
		if v := l.show(&p); v != "" {
			all[l.name] = v
		}
	}
	return all
}
