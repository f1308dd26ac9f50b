package sources

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"weir/internal/format/textfile"
	"weir/internal/protocol/api"
	"weir/node/titles/iptv"
)

// hasEncoding is the refusal of a list that was read by a guess before its source was known.
const hasEncoding = "the list was read by a guess, and its source has an encoding"

// setEncoding takes the operator's choice; nil: there is no new one.
func (s *source) setEncoding(given *string) error {
	if given == nil {
		return nil
	}
	name, err := textfile.EncodingName(*given)
	if err != nil {
		return api.Invalid("encoding", "%v", err)
	}
	s.Encoding = name
	if name != "" {
		s.Guess = api.Guess{}
	}
	return nil
}

func guessWarning(source string, g textfile.Guess) string {
	return fmt.Sprintf("%s: check the titles, and confirm or correct that by weir source set %s --encoding", g, source)
}

// noteGuess reports and stores the guess about a list's encoding. One that differs from the last puts the entries in
// doubt whose letters it changes.
func (p *plan) noteGuess(l list, items []item) {
	if l.guess.Line > 0 {
		p.out.Warnings = append(p.out.Warnings, guessWarning(p.name, l.guess))
	}
	if l.guess.Line > 0 && l.guess.Encoding != p.source.Guess.Encoding {
		p.doubtRespelled(l.guess, items)
	}
	if l.guess.Line > 0 || l.complete {
		p.source.Guess = api.Guess(l.guess)
	}
}

// doubtRespelled puts the entries in doubt whose title or group is a member's with other letters.
func (p *plan) doubtRespelled(guess textfile.Guess, items []item) {
	listed, known := map[string]bool{}, map[string]bool{}
	for _, x := range items {
		for _, text := range textsOf(x.Entry) {
			listed[text] = true
		}
	}
	for _, m := range p.members {
		for _, text := range textsOf(m.Entry) {
			known[text] = known[text] || m.Left.IsZero()
		}
	}
	doubts := map[string]string{} // by the new text
	for _, was := range slices.Sorted(maps.Keys(known)) {
		if listed[was] || !known[was] {
			continue
		}
		if now, former := guess.Respelled(was, func(text string) bool { return listed[text] }); former != "" {
			doubts[now] = fmt.Sprintf("%.80q, as read in %s, would get other letters (%s, unless you give --encoding)", was, former, guess)
		}
	}
	if p.matches.Doubts == nil {
		p.matches.Doubts = map[int]string{}
	}
	for i, x := range items {
		texts := textsOf(x.Entry)
		at := slices.IndexFunc(texts, func(text string) bool { return doubts[text] != "" })
		if at >= 0 && (x.channel != "" || !x.Omit) {
			p.matches.Doubts[i] = doubts[texts[at]]
		}
	}
}

// textsOf returns the texts of an entry that viewers read.
func textsOf(e api.Entry) []string { return append([]string{e.Title}, e.Tags...) }

// damage is what a byte becomes that its encoding does not allow.
const damage = "\uFFFD"

// mendTitles gives an entry and the channel on its URL the same title if one of theirs is the other with damaged bytes.
// Such an entry would otherwise be in doubt, and hold up the whole list.
func mendTitles(entries []api.Entry, channels map[string]api.Entry) {
	isDamaged := func(e api.Entry) bool { return strings.Contains(e.Title, damage) }
	if !slices.ContainsFunc(entries, isDamaged) && !slices.ContainsFunc(slices.Collect(maps.Values(channels)), isDamaged) {
		return
	}
	byURL := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(channels)) {
		byURL[iptv.Marks(channels[name])[0]] = name
	}
	for i, e := range entries {
		name, isKnown := byURL[iptv.Marks(e)[0]]
		switch c := channels[name]; {
		case !isKnown:
		case isDamageOf(e.Title, c.Title):
			entries[i].Title = c.Title
		case isDamageOf(c.Title, e.Title):
			c.Title = e.Title
			channels[name] = c
		}
	}
}

// isDamageOf reports whether a title is a whole one that has lost characters where it has damage.
func isDamageOf(title, whole string) bool {
	pieces := strings.Split(title, damage)
	if len(pieces) == 1 || strings.Contains(whole, damage) {
		return false
	}
	rest, ok := strings.CutPrefix(whole, pieces[0])
	for _, piece := range pieces[1 : len(pieces)-1] {
		if ok {
			_, rest, ok = strings.Cut(rest, piece)
		}
	}
	return ok && strings.HasSuffix(rest, pieces[len(pieces)-1])
}
