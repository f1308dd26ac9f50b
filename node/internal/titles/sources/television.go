package sources

import (
	"maps"
	"regexp"
	"slices"
)

// mayBeRadio matches the titles and groups of stations that a list may have forgotten to mark.
var mayBeRadio = regexp.MustCompile(`(?i)r[aá]d[iy]o|радио|audio|m[uú]si|\bfm\b`)

// findTelevision returns whether channels have video, as far as lists say that. Most lists mark no radio station at all.
func (s *state) findTelevision() map[string]bool {
	television := map[string]bool{}
	for _, members := range s.members {
		marksRadio := slices.ContainsFunc(slices.Collect(maps.Values(members)), func(m member) bool { return m.Radio })
		for channel, m := range members {
			_, isKnown := television[channel]
			switch {
			case m.Radio || mayBeRadio.MatchString(m.Title) || slices.ContainsFunc(m.Tags, mayBeRadio.MatchString):
				television[channel] = false
			case marksRadio && !isKnown && m.Left.IsZero():
				television[channel] = true
			}
		}
	}
	return television
}

// IsTelevision reports whether a list says that a channel is no radio station, and none suggests otherwise.
func (s *Store) IsTelevision(channel string) bool { return s.current.Load().television()[channel] }
