package iptv

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"weir/internal/protocol/api"
)

// evidence is a set of things that an entry and a channel have in common.
type evidence uint8

const (
	sameTitle evidence = 1 << iota
	likeTitle          // one title has all words of the other, and the other side lacks both
	sameGuide
	sameLogo
	samePlace
)

func (e evidence) has(some evidence) bool { return e&some != 0 }

// weights of the evidence, in the order of its bits. Any two outweigh any one.
var weights = [...]int{42, 30, 40, 38, 39}

func (e evidence) weight() (sum int) {
	for bit, w := range weights {
		if e.has(1 << bit) {
			sum += w
		}
	}
	return sum
}

// A record is an entry or a known channel, in the form in which the two are compared. "" says nothing.
type record struct {
	api.Entry
	channel string // "" for an entry
	index   int    // in its list

	title, guide, place string
	words               []string // of a title that the other side lacks
	isEvent, isSlot     bool     // its title looks like an event's; that, or it has changed lately
	isGone              bool

	atPlace *record // the only one of the other side with its place
	link    *link   // the chosen one
}

// event matches the titles and the groups of channels that show another event each day.
var event = regexp.MustCompile(`(?i)\b(ppv|events?|eventos?|vs)\b| [v@] |\b\d{1,2}:\d\d\b|\b\d{4}-\d\d-\d\d\b`)

func looksLikeEvent(e api.Entry) bool {
	return event.MatchString(e.Title) || slices.ContainsFunc(e.Tags, event.MatchString)
}

// wordsOf returns the words of a title in lower case, without those such as HD.
func wordsOf(title string) []string {
	return strings.FieldsFunc(strings.ToLower(quality.ReplaceAllString(title, " ")), func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r)
	})
}

// areAlike reports whether one of two titles has all words of the other, as "UK: News 24" has those of "News".
func areAlike(a, b []string) bool {
	if len(a) > len(b) {
		a, b = b, a
	}
	return len(a) > 0 && len(b) <= maxWords && !slices.ContainsFunc(a, func(word string) bool { return !slices.Contains(b, word) })
}

// maxWords bounds the work of comparing two titles.
const maxWords = 32

// label matches the "Arena 12:" in front of a slot's event.
var label = regexp.MustCompile(`^.*?\pL.*?\d+ ?(: |\|| - )`)

func labelOf(title string) string {
	if !strings.ContainsAny(title, ":|-") { // the search is slow
		return ""
	}
	return label.FindString(title)
}

func haveOneLabel(a, b *record) bool { return agree(labelOf(a.Title), labelOf(b.Title)) }

// agree reports whether two values are the same, and differ whether they contradict each other.
func agree(a, b string) bool  { return a != "" && a == b }
func differ(a, b string) bool { return a != "" && b != "" && a != b }

// A link is an entry and a channel that may belong together.
type link struct {
	entry, channel *record
	evidence
	score, likeness int // the second decides between equal scores
}

func newLink(e, c *record) *link {
	l := &link{entry: e, channel: c}
	for bit, holds := range [...]bool{
		agree(e.title, c.title),
		e.title != c.title && len(e.words) > 0 && len(c.words) > 0 && (areAlike(e.words, c.words) || haveOneLabel(e, c)),
		agree(e.guide, c.guide),
		agree(e.Logo, c.Logo) && !c.isEvent, // it is that of the event
		agree(e.place, c.place),
	} {
		if holds {
			l.evidence |= 1 << bit
		}
	}
	return l
}

// take chooses the link, unless its entry or its channel has one.
func (l *link) take() {
	if l.entry.link == nil && l.channel.link == nil {
		l.entry.link, l.channel.link = l, l
	}
}

func (r *record) unlink() {
	if l := r.link; l != nil {
		l.entry.link, l.channel.link = nil, nil
	}
}

// isDisplaced reports whether the link goes against a URL: another entry has the channel's, or another channel had the entry's.
func (l *link) isDisplaced() bool {
	return !l.has(samePlace) && (l.entry.atPlace != nil || l.channel.atPlace != nil)
}

// isTrade reports whether both hold, so that no URL has come or gone.
func (l *link) isTrade() bool {
	return !l.has(samePlace) && l.entry.atPlace != nil && l.channel.atPlace != nil
}

// isRetitled reports whether the entry's title has nothing to do with the channel's.
func (l *link) isRetitled() bool { return !l.has(sameTitle | likeTitle) }

// areTwins reports whether two records, if there are two, are streams of one station by their titles and their EPG IDs.
func areTwins(a, b *record) bool {
	return a != nil && b != nil && agree(a.guide, b.guide) && stationKey(a.Entry) == stationKey(b.Entry)
}

// isUsurped reports whether one of a displaced link's two URLs has gone to another station, and not to a twin.
func (l *link) isUsurped() bool {
	e, c := l.entry, l.channel
	return e.atPlace != nil && !areTwins(e, e.atPlace) || c.atPlace != nil && !areTwins(c, c.atPlace)
}

func (l *link) sharesGroups() bool { return slices.Equal(l.entry.Tags, l.channel.Tags) }

// An index has records by a key.
type index map[string][]*record

func indexBy(all []*record, key func(*record) string) index {
	x := make(index, len(all))
	for _, r := range all {
		if k := key(r); k != "" {
			x[k] = append(x[k], r)
		}
	}
	return x
}

// only returns the record with a key, or nil if there are none or several. A channel that has left the list gives way.
func (x index) only(key string) (found *record) {
	if len(x[key]) > maxShared {
		return nil
	}
	for _, r := range x[key] {
		switch {
		case found == nil, found.isGone && !r.isGone:
			found = r
		case found.isGone == r.isGone:
			return nil
		}
	}
	return found
}

func titleOf(r *record) string { return r.title }
func guideOf(r *record) string { return r.guide }
func placeOf(r *record) string { return r.place }
func logoOf(r *record) string  { return r.Logo }

// homeOf tells namesakes apart by their groups.
func homeOf(r *record) string { return r.title + "\n" + strings.Join(r.Tags, "\n") }

// findPlaces gives each record the URL that says which stream it is: without a token or a login, unless several would
// then have one.
func findPlaces(entries, channels []*record, isExcerpt bool) {
	isShared := map[string]bool{}
	for _, side := range [][]*record{entries, channels} {
		seen := make(map[string]bool, len(side))
		for _, r := range side {
			if !isExcerpt {
				r.place = locator(r.Entry)
			}
			if r.isGone {
				continue
			}
			if seen[r.place] {
				isShared[r.place] = true
			}
			seen[r.place] = true
		}
	}
	for _, r := range slices.Concat(entries, channels) {
		if r.place == "" || isShared[r.place] {
			r.place = Address(r.Input)
		}
	}
}

// findTitles gives each record its title's key. Words such as HD count only if the other side has that very title, since
// they then tell twins apart. Of a slot's title of the day, only the label counts.
func findTitles(entries, channels []*record, isExcerpt bool) {
	all := slices.Concat(entries, channels)
	for _, r := range all {
		r.title = cmp.Or(titleKey(r.Entry), r.Title)
	}
	if isExcerpt {
		return
	}
	ofEntries, ofChannels := indexBy(entries, titleOf), indexBy(channels, titleOf)
	for _, r := range all {
		if ofEntries[r.title] != nil && ofChannels[r.title] != nil {
			continue
		}
		r.title, r.words = "\n"+cmp.Or(stationKey(r.Entry), r.title), wordsOf(r.Title)
		if slot := labelOf(r.Title); slot != "" && looksLikeEvent(r.Entry) {
			r.title = "\n" + slot
		}
	}
}
