package iptv

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"weir/internal/protocol/api"
	"weir/origin/jobs"
)

// MaxPrefix bounds the prefix of names.
const MaxPrefix = 20

// maxStem leaves room for a number within the 64 characters of a channel's name.
const maxStem = 57

// Stem returns the name that a title suggests: "Télé 5+" is tele-5-plus. Further channels of that name have _2, _3 and so
// on behind it.
func Stem(prefix, title string) string {
	name := prefix + strings.ReplaceAll(jobs.Slug(strings.ReplaceAll(strings.ToLower(title), "+", " plus "), "channel"), "_", "-")
	if len(name) > maxStem { // its end may be the digest that keeps it apart
		name = name[:maxStem-9] + name[len(name)-9:]
	}
	return name
}

var ordinal = regexp.MustCompile(`_\d+$`)

// Known are the channels that entries may belong to, by name.
type Known struct {
	Own   map[string]api.Entry   // as the same list had them last
	Loose map[string]api.Entry   // those of no list, with an input and their details in the catalogue
	Taken func(name string) bool // reports whether a new channel cannot have a name that neither of the two has

	// Excerpt says that channels without an entry are still in the list. An entry that only resembles one is then another channel.
	Excerpt bool
}

// Match returns the name of each entry's channel, which is "" for an omitted entry that has none.
//
// An entry belongs to the channel with its URL, also if a token or a login in that has changed; else to one of its title;
// else to the only one with its ID in the EPG. Where several have one title, those belong together that have the most in
// common.
func Match(entries []api.Entry, prefix string, known Known) []string {
	m := newMatching(entries)
	m.excerpt = known.Excerpt
	m.byURL(known.Own)
	m.byTitle(known.Own, prefix, func(name string) string { return Stem(prefix, known.Own[name].Title) })
	if !m.excerpt {
		m.byKey(known.Own, guideKey)
	}
	m.byLikeness(known.Own, func(e api.Entry) string { return e.Input }, func(name string) string { return known.Own[name].Input }) // several share a URL
	m.adopt(known, prefix)
	last := map[string]int{}
	for i, e := range entries {
		for m.names[i] == "" && !e.Omit {
			name := Stem(prefix, e.Title)
			last[name]++
			if last[name] > 1 {
				name += "_" + strconv.Itoa(last[name])
			}
			_, own := known.Own[name]
			_, loose := known.Loose[name]
			if !own && !loose && !known.Taken(name) {
				m.give(i, name)
			}
		}
	}
	return m.names
}

// A matching pairs entries with channels in several passes. An earlier pass wins.
type matching struct {
	entries []api.Entry
	names   []string
	used    map[string]bool
	excerpt bool // as in Known
}

func newMatching(entries []api.Entry) *matching {
	return &matching{entries: entries, names: make([]string, len(entries)), used: map[string]bool{}}
}

func (m *matching) give(entry int, name string) {
	if m.names[entry] == "" && !m.used[name] {
		m.names[entry], m.used[name] = name, true
	}
}

// isDone reports whether a further pass over some channels would find nothing.
func (m *matching) isDone(channels map[string]api.Entry) bool {
	for name := range channels {
		if !m.used[name] {
			return len(m.used) == len(m.entries)
		}
	}
	return true
}

func (m *matching) byURL(channels map[string]api.Entry) {
	m.byKey(channels, func(e api.Entry) string { return e.Input + "\n" + e.Title })
	m.byKey(channels, func(e api.Entry) string { return Address(e.Input) })
	if !m.excerpt {
		m.byKey(channels, locator)
	}
}

// byKey pairs an entry and a channel if they alone have a key. "" is no key.
func (m *matching) byKey(channels map[string]api.Entry, key func(api.Entry) string) {
	if m.isDone(channels) {
		return
	}
	families := m.families(key)
	for name, c := range channels {
		if f := families[key(c)]; f != nil {
			f.channels = append(f.channels, name)
		}
	}
	for key, f := range families {
		if key != "" && len(f.entries) == 1 && len(f.channels) == 1 {
			m.give(f.entries[0], f.channels[0])
		}
	}
}

func (m *matching) families(key func(api.Entry) string) map[string]*family {
	all := make(map[string]*family, len(m.entries))
	for i, e := range m.entries {
		k := key(e)
		f := all[k]
		if f == nil {
			f = &family{}
			all[k] = f
		}
		f.entries = append(f.entries, i)
	}
	return all
}

func (m *matching) byTitle(channels map[string]api.Entry, prefix string, stemOf func(name string) string) {
	m.byLikeness(channels, func(e api.Entry) string { return Stem(prefix, e.Title) }, stemOf)
}

// byLikeness pairs as many as it can of the entries and the channels that share a key.
func (m *matching) byLikeness(channels map[string]api.Entry, ofEntry func(api.Entry) string, ofChannel func(name string) string) {
	if m.isDone(channels) {
		return
	}
	families := m.families(ofEntry)
	for _, name := range slices.Sorted(maps.Keys(channels)) {
		if f := families[ofChannel(name)]; f != nil && !m.used[name] {
			f.channels = append(f.channels, name)
		}
	}
	for _, f := range families {
		for _, p := range f.pairs(m.entries, channels) {
			m.give(p.entry, p.channel)
		}
		rest := slices.DeleteFunc(f.channels, func(name string) bool { return m.used[name] })
		for _, i := range f.entries {
			if len(rest) > 0 && m.names[i] == "" {
				m.give(i, rest[0])
				rest = rest[1:]
			}
		}
	}
}

// adopt finds the channels that were made of a list before weir remembered it. Their titles may be the operator's, so
// their names count too.
func (m *matching) adopt(known Known, prefix string) {
	if m.isDone(known.Loose) {
		return
	}
	hosts := m.families(func(e api.Entry) string { return Host(e.Input) })
	near, far := map[string]api.Entry{}, map[string]api.Entry{}
	for name, c := range known.Loose {
		switch {
		case !strings.HasPrefix(name, prefix):
		case hosts[Host(c.Input)] != nil:
			near[name] = c
		case c.Title != "": // one without a title was added by hand, as a rule
			far[name] = c
		}
	}
	stemOf := func(name string) string { return ordinal.ReplaceAllString(name, "") }
	m.byURL(near)
	m.byTitle(near, prefix, func(name string) string { return Stem(prefix, near[name].Title) })
	m.byTitle(near, prefix, stemOf)
	m.byKey(far, func(e api.Entry) string { return address(e.Input).RequestURI() + "\n" + e.Title }) // the provider has moved
	if len(known.Own) == 0 && len(m.used) > 0 {                                                      // the list was imported before, so these have the operator's URLs
		m.byTitle(far, prefix, stemOf)
	}
}

// SameStream reports whether one input is probably a later form of another: it has its host, or all but that.
func SameStream(a, b string) bool {
	return Host(a) == Host(b) || address(a).RequestURI() == address(b).RequestURI()
}

// A family is the entries and the known channels that share a title or another key.
type family struct {
	entries  []int
	channels []string
}

type pair struct {
	entry   int
	channel string
}

// maxShared is how many members of a family may have a trait that still counts.
const maxShared = 8

// pairs returns the entries and channels that have traits in common, those with the most first. It returns none if there
// is no choice.
func (f *family) pairs(entries []api.Entry, known map[string]api.Entry) []pair {
	if len(f.channels) == 0 || len(f.channels) == 1 && len(f.entries) == 1 {
		return nil
	}
	holders := map[string][]string{}
	for _, name := range f.channels {
		for t := range traits(known[name]) {
			holders[t] = append(holders[t], name)
		}
	}
	score := map[pair]int{}
	for _, i := range f.entries {
		for t, weight := range traits(entries[i]) {
			if len(holders[t]) <= maxShared {
				for _, name := range holders[t] {
					score[pair{i, name}] += weight
				}
			}
		}
	}
	return slices.SortedFunc(maps.Keys(score), func(a, b pair) int {
		return cmp.Or(score[b]-score[a], a.entry-b.entry, strings.Compare(a.channel, b.channel))
	})
}

// traits returns what may tell an entry from others of its title, with weights. Tokens change, but other words of a
// URL stay. Numbers are no trait, since they change with the order.
func traits(e api.Entry) map[string]int {
	all := map[string]int{"input " + e.Input: 1000, "title " + e.Title: 8, "guide " + e.GuideID: 8, "logo " + e.Logo: 2}
	for _, tag := range e.Tags {
		all["tag "+tag] = 4
	}
	before := ""
	for word := range strings.FieldsFuncSeq(e.Input, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }) {
		all["word "+word], all["words "+before+" "+word], before = 1, 1, word
	}
	return all
}
