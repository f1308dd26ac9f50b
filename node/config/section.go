package config

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// section returns a source for the keys below name, which sees them as if they were at the top of a file.
func (s *source) section(name string) *source {
	part := newSource(s.file)
	part.serve, part.from, part.entries, part.shapeKeys = true, s.from, s.entries, s.shapeKeys
	for key, line := range s.lines {
		if rest, ok := strings.CutPrefix(key, name+"."); ok {
			part.lines[rest] = line
		}
	}
	for key, flag := range s.flags {
		if rest, ok := strings.CutPrefix(key, name+"."); ok {
			part.flags[rest] = flag
		}
	}
	return part
}

// ownFlags matches the flags of weir origin and weir edge in a problem's text. weir serve does not have them.
var ownFlags = regexp.MustCompile(` \(--[^)]*\)`)

// gather takes in the problems of a section under their full keys, but none with a key that is found wrong already.
func (s *source) gather(name string, part *source) {
	full := func(all Problems) (out Problems) {
		for _, p := range all {
			p.Key, p.Text = join(name, p.Key), ownFlags.ReplaceAllString(p.Text, "")
			if !s.reported(p.Key) {
				out = append(out, p)
			}
		}
		return out
	}
	s.bad, s.warn = append(s.bad, full(part.bad)...), append(s.warn, full(part.warn)...)
}

// useShortKeys has problems name the keys that the operator wrote.
func (s *source) useShortKeys() {
	for _, all := range []Problems{s.bad, s.warn} {
		for i := range all {
			all[i].Key = cmp.Or(s.short[all[i].Key], all[i].Key)
		}
	}
}

// standsFor notes that a short key says what key does, and reports whether it may: a flag overrides the file, and a
// file must not say a single value twice.
func (s *source) standsFor(short, key string) bool {
	flag, byFlag := s.flags[short]
	switch {
	case byFlag:
		s.flags[key] = flag
	case !s.inFile(key):
		s.lines[key] = s.lines[short]
	case s.lines[short] < 0: // the file wins over a layer
		return false
	default:
		s.badf(short, "says the same as %s on line %d: delete one", key, s.lines[key])
		return false
	}
	s.short[key] = short
	return true
}

func (s *source) inFile(key string) bool { return s.lines[key] > 0 }

// anyKey reports whether the file has a key for which is reports true.
func (s *source) anyKey(is func(key string) bool) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(s.lines)), is)
}
