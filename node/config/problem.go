package config

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"
)

// A Problem is one thing that is wrong, or worth a warning, in what the
// operator wrote.
type Problem struct {
	File string // the config file as it was named, or the flag, e.g. "--listen"
	Line int    // from 1; 0: no line in particular
	Key  string // the full dotted key; "" where the file as a whole is meant
	Text string // what is wrong and what is allowed
}

func (p Problem) String() string {
	var b strings.Builder
	b.WriteString(p.File)
	if p.Line > 0 {
		fmt.Fprintf(&b, ":%d", p.Line)
	}
	for _, s := range []string{p.Key, p.Text} {
		if s != "" {
			if b.Len() > 0 {
				b.WriteString(": ")
			}
			b.WriteString(s)
		}
	}
	return b.String()
}

// at places p on a line of its file, or in a layer.
func (p Problem) at(line int) Problem {
	if line < 0 {
		p.File = layerName(line)
		return p
	}
	p.Line = line
	return p
}

// Problems are all that were found, in the order of their lines. As an error
// they are one line each.
type Problems []Problem

func (ps Problems) Error() string {
	lines := make([]string, len(ps))
	for i, p := range ps {
		lines[i] = p.String()
	}
	return strings.Join(lines, "\n")
}

func (ps Problems) sort() {
	slices.SortStableFunc(ps, func(a, b Problem) int { return cmp.Compare(a.Line, b.Line) })
}

// A source knows where each key was said, and gathers what is wrong.
type source struct {
	file   string            // "" for a config made in code
	dir    string            // what relative file names start from
	lines  map[string]int    // full key -> line it was given on, or its layer
	flags  map[string]string // full key -> flag that gave it
	root   reflect.Type      // the struct being filled, to say where a key belongs
	bad    Problems
	broken bool // the text is no YAML, so that what it says is unknown
	warn   Problems

	skipsEntries bool              // those of channels are not decoded, but for the first of each shape in entries
	entries      *checkedEntries   // that are taken over in their place; nil: none
	shapeKeys    map[string]string // of the entries that were decoded, by name
	formerSample bool              // see [openInFormerSample]

	from *inputs // nil for a config made in code

	encoder bool // the config is for weir encode, which is no origin of a pair

	short map[string]string // full key -> the short key of weir serve that gave it
	serve bool              // the config is a section of weir serve's

	private []string // files and directories of weir serve that are not this section's

	derived []Derived
	cache   Size // cache.memory of the edge in the same process
	disk    Size // of store.dir; 0: not known
}

func newSource(file string) *source {
	return &source{file: file, lines: map[string]int{}, flags: map[string]string{}, short: map[string]string{}, shapeKeys: map[string]string{}}
}

// problem places a text at the key, or where the nearest key above it was said.
func (s *source) problem(key, format string, args ...any) Problem {
	p := Problem{File: s.file, Key: key, Text: fmt.Sprintf(format, args...)}
	for at := key; at != ""; at = parent(at) {
		if flag, ok := s.flags[at]; ok {
			p.File = flag
			return p
		}
		if line, ok := s.lines[at]; ok {
			return p.at(line)
		}
	}
	if s.file != "" {
		p.Line = 1 // a key that is missing is missing from the top
	}
	return p
}

func (s *source) badf(key, format string, args ...any) {
	s.bad = append(s.bad, s.problem(key, format, args...))
}

func (s *source) badAt(line int, key, format string, args ...any) {
	s.bad = append(s.bad, Problem{File: s.file, Key: key, Text: fmt.Sprintf(format, args...)}.at(line))
}

func (s *source) warnf(key, format string, args ...any) {
	s.warn = append(s.warn, s.problem(key, format, args...))
}

// given reports whether the operator said this key, in the file, in a layer or by a flag.
func (s *source) given(key string) bool {
	_, inFile := s.lines[key]
	_, byFlag := s.flags[key]
	return inFile || byFlag
}

func (s *source) err() error {
	if len(s.bad) == 0 {
		return nil
	}
	s.bad.sort()
	return s.bad
}

// parent returns the key that holds this one: a.b[0].c -> a.b[0] -> a.b -> a.
func parent(key string) string {
	i := strings.LastIndexAny(key, ".[")
	return key[:max(i, 0)]
}

// nearest returns the name a mistyped one most likely meant, or "".
func nearest(typed string, names []string) string {
	best, most := "", max(1, len(typed)/3)+1
	for _, name := range names {
		if d := distance(strings.ToLower(typed), name); d < most {
			best, most = name, d
		}
	}
	return best
}

// distance is the number of typing mistakes that make b of a. Two swapped letters count as one.
func distance(a, b string) int {
	if len(a) > 64 {
		return len(a)
	}
	d := levenshtein.ComputeDistance(a, b)
	if d == 2 && slices.Equal(slices.Sorted(slices.Values([]byte(a))), slices.Sorted(slices.Values([]byte(b)))) {
		return 1
	}
	return d
}
