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

	Order map[string]int  // where the list had those of Own
	Gone  map[string]bool // those of Own that have left the list
	Slots map[string]bool // those of Own that were among [Matches.Retitled] lately

	// Excerpt says that channels without an entry are still in the list. An entry that only resembles one is then another channel.
	Excerpt bool
	// ByURL gives an entry in doubt the channel that had its URL. Otherwise the URL counts for nothing in such a case.
	ByURL bool
}

// Matches say which channel each entry of a list is.
type Matches struct {
	Names      []string        // by entry; "" for an omitted one that has no channel
	Doubts     map[int]string  // by entry: why an operator has to decide on it
	Retitled   map[string]bool // the channels that have a quite different title on their URL
	Renumbered bool            // several stations have taken each other's URLs
}

// Match finds each entry's channel by its title, its ID in the EPG, its logo and its URL together, or names a new one.
func Match(entries []api.Entry, prefix string, known Known) Matches {
	m := newMatching(entries)
	m.excerpt = known.Excerpt
	found := m.weigh(known)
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
	found.Names = m.names
	return found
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
	m.byKeyIf(channels, key, func(_, _ api.Entry) bool { return true })
}

// byKeyIf is byKey for a key that needs further evidence.
func (m *matching) byKeyIf(channels map[string]api.Entry, key func(api.Entry) string, fits func(entry, channel api.Entry) bool) {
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
		if key != "" && len(f.entries) == 1 && len(f.channels) == 1 && fits(m.entries[f.entries[0]], channels[f.channels[0]]) {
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

// byTitle pairs as many as it can of the entries and the channels that share a stem.
func (m *matching) byTitle(channels map[string]api.Entry, prefix string, ofChannel func(name string) string) {
	if m.isDone(channels) {
		return
	}
	families := m.families(func(e api.Entry) string { return Stem(prefix, e.Title) })
	for _, name := range slices.Sorted(maps.Keys(channels)) {
		if f := families[ofChannel(name)]; f != nil && !m.used[name] {
			f.channels = append(f.channels, name)
		}
	}
	for _, f := range families {
		f.entries = slices.DeleteFunc(f.entries, func(i int) bool { return m.names[i] != "" })
		for _, p := range f.pairs(m.entries, channels) {
			m.give(p.entry, p.channel)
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
	m.byKeyIf(near, guideKey, func(e, c api.Entry) bool { return titleKey(e) == titleKey(c) }) // the URLs may have shifted
	named := maps.Clone(near)
	maps.DeleteFunc(named, func(name string, c api.Entry) bool { return name != Stem(prefix, c.Title) })
	m.byKeyIf(named, titleKey, func(e, _ api.Entry) bool { return !looksLikeEvent(e) })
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

// pairs returns the entries and channels that have traits in common, those with the most first, and then the others in order.
func (f *family) pairs(entries []api.Entry, known map[string]api.Entry) (all []pair) {
	var alike []pair
	if len(f.channels) > 0 && len(f.channels)+len(f.entries) > 2 {
		alike = f.byTraits(entries, known)
	}
	hasEntry, hasChannel := map[string]bool{}, map[int]bool{}
	for _, p := range alike {
		if !hasEntry[p.channel] && !hasChannel[p.entry] {
			all, hasEntry[p.channel], hasChannel[p.entry] = append(all, p), true, true
		}
	}
	rest := slices.DeleteFunc(slices.Clone(f.channels), func(name string) bool { return hasEntry[name] })
	for _, i := range f.entries {
		if len(rest) > 0 && !hasChannel[i] {
			all, rest = append(all, pair{i, rest[0]}), rest[1:]
		}
	}
	return all
}

func (f *family) byTraits(entries []api.Entry, known map[string]api.Entry) []pair {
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
