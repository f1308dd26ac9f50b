package browse

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"weir/internal/protocol/viewerapi"
)

const maxSearch = 200 // bytes

// A pattern is what a viewer searches for, folded.
type pattern struct {
	phrase string
	words  []string
}

func newPattern(text string) pattern {
	words := strings.FieldsFunc(fold(text), func(r rune) bool { return unicode.IsSpace(r) || unicode.IsPunct(r) })
	return pattern{searchable(text), slices.Compact(slices.Sorted(slices.Values(words)))}
}

// matches reports whether a folded text has all words.
func (p pattern) matches(text string) bool { return p.matchesWith(text, 0) }

// matchesWith is matches for a text and a channel's number, which may be 0.
func (p pattern) matchesWith(text string, number int) bool {
	for _, word := range p.words {
		inNumber := number > 0 && unicode.IsDigit(rune(word[0])) && strings.Contains(strconv.Itoa(number), word)
		if !inNumber && !strings.Contains(text, word) {
			return false
		}
	}
	return len(p.words) > 0
}

// score says how well an item fits whose keywords match.
func (p pattern) score(x *item, number int) float64 {
	switch {
	case x.foldedTitle == p.phrase, number > 0 && strconv.Itoa(number) == p.phrase:
		return 3
	case strings.HasPrefix(x.foldedTitle, p.phrase):
		return 2
	case p.matches(x.foldedTitle):
		return 1
	}
	return 0
}

func (v *view) search(q query) (any, error) {
	if n := len(q.Get("q")); n > maxSearch {
		return nil, badRequest("q has %d bytes, and at most %d are allowed", n, maxSearch)
	}
	p, limit := newPattern(q.Get("q")), q.limit(viewerapi.RowLength)
	matches := func(x *item) bool { return p.matchesWith(x.keywords, v.numberOf(x)) }
	// A series that matches stands for its episodes.
	beyondSeries := func(x *item) bool { return p.matches(x.foldedTitle) || !p.matches(x.series.foldedTitle) }
	best := func(found []*item) []viewerapi.Title {
		t := top[*item]{limit: limit}
		for _, x := range found {
			t.add(x, p.score(x, v.numberOf(x)))
		}
		return v.titlesOf(t.values)
	}
	return viewerapi.Results{
		Channels:   best(v.filter(v.popularChannels, matches)),
		Movies:     best(v.filter(v.popularWorks, ofKind(viewerapi.Video), matches)),
		Series:     best(v.filter(v.popularWorks, ofKind(viewerapi.Series), matches)),
		Episodes:   best(v.filter(v.episodes, matches, beyondSeries)),
		Programmes: v.searchProgrammes(p, limit),
	}, nil
}

// searchProgrammes returns the matches that are nearest in time, without those that can no longer be watched.
func (v *view) searchProgrammes(p pattern, limit int) []viewerapi.Broadcast {
	matches := v.guide.matching(p)
	type airing struct {
		channel *item
		slot    slot
	}
	nearest := top[airing]{limit: limit}
	for _, channel := range v.filter(v.popularChannels) {
		for _, s := range v.guide.after(channel, v.now-channel.entry.CatchUp) {
			if !matches[s.content] {
				continue
			}
			start, score := int64(s.start), 0.0
			if start > v.now || int64(s.end) <= v.now {
				score = -math.Abs(float64(start - v.now))
			}
			if nearest.takes(score) && v.isFindable(channel, s) {
				nearest.add(airing{channel, s}, score)
			}
		}
	}
	found := make([]viewerapi.Broadcast, len(nearest.values))
	for i, a := range nearest.values {
		found[i] = viewerapi.Broadcast{Channel: v.titleOf(a.channel), Programme: v.programmeOf(a.channel, a.slot)}
	}
	return found
}

// isFindable reports whether a search may list a programme.
func (v *view) isFindable(channel *item, s slot) bool {
	c := v.guide.contents[s.content]
	switch {
	case c.subtitle == 0 && v.guide.texts.foldedOf(c.title) == channel.foldedTitle: // a channel without an EPG has that for each hour
		return false
	case v.locks(v.ageOf(channel, s)):
		return false
	}
	return int64(s.end) > v.now || v.replays(channel, s)
}

// matching reports for each content whether its title, its sub-title and its categories together have all words. Each
// word takes a pass over all texts, so only the longest count.
func (g *guide) matching(p pattern) []bool {
	words := first(slices.SortedStableFunc(slices.Values(p.words), func(a, b string) int { return cmp.Compare(len(b), len(a)) }), maxWords)
	has, all := g.texts.having(words), uint8(1<<len(words)-1)
	matches := make([]bool, len(g.contents))
	for i, c := range g.contents {
		matches[i] = all != 0 && has[c.title]|has[c.subtitle]|has[c.categories] == all
	}
	return matches
}
