package iptv

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"weir/encoder/input"
	"weir/internal/api"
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

// Match returns the name of each entry's channel. known are the channels that were added earlier, with their first
// input and their entries in the catalogue. A new channel gets no name that is known or taken.
//
// An entry belongs to a known channel of its title, or else to the one with its URL. Where several have one title,
// those belong together that have the most in common.
func Match(entries []api.Entry, prefix string, known map[string]api.Entry, taken func(name string) bool) []string {
	stems := make([]string, len(entries))
	families := map[string]*family{}
	for i, e := range entries {
		stems[i] = Stem(prefix, e.Title)
		f := cmp.Or(families[stems[i]], &family{hosts: map[string]bool{}})
		families[stems[i]], f.entries, f.hosts[host(e.Input)] = f, append(f.entries, i), true
	}
	byInput := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(known)) {
		c, stem := known[name], ordinal.ReplaceAllString(name, "")
		if !strings.HasPrefix(name, prefix) {
			continue
		}
		byInput[c.Input] = name
		f := families[stem]
		// A channel keeps its name when its title changes. On another host it may belong to a list with a prefix.
		if renamed := families[Stem(prefix, c.Title)]; renamed != nil && renamed.hosts[host(c.Input)] {
			f = renamed
		}
		if f != nil && (c.Title != "" || f.hosts[host(c.Input)]) { // one without a title was added by hand, as a rule
			f.channels = append(f.channels, name)
		}
	}
	names, used := make([]string, len(entries)), map[string]bool{}
	give := func(entry int, name string) {
		if names[entry] == "" && name != "" && !used[name] {
			names[entry], used[name] = name, true
		}
	}
	for _, f := range families {
		for _, p := range f.pairs(entries, known) {
			give(p.entry, p.channel)
		}
		rest := slices.DeleteFunc(f.channels, func(name string) bool { return used[name] })
		for _, i := range f.entries {
			if len(rest) > 0 && names[i] == "" {
				give(i, rest[0])
				rest = rest[1:]
			}
		}
	}
	last := map[string]int{}
	for i, e := range entries {
		give(i, byInput[e.Input])
		for names[i] == "" && !e.Omit {
			name := stems[i]
			last[name]++
			if last[name] > 1 {
				name += "_" + strconv.Itoa(last[name])
			}
			if _, exists := known[name]; !exists && !taken(name) {
				give(i, name)
			}
		}
	}
	return names
}

func host(text string) string {
	in, err := input.Parse(text)
	if err != nil {
		return ""
	}
	return in.Host()
}

// A family is the entries and the known channels of one title.
type family struct {
	entries  []int
	channels []string
	hosts    map[string]bool // of the entries
}

type pair struct {
	entry   int
	channel string
}

// maxShared is how many members of a family may have a trait that still counts.
const maxShared = 8

// pairs returns the entries and channels that have traits in common, those with the most first.
func (f *family) pairs(entries []api.Entry, known map[string]api.Entry) []pair {
	if len(f.channels) == 0 {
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
