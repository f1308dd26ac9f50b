package iptv

import (
	"cmp"
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strings"

	"weir/internal/protocol/api"
)

// A weighing pairs a list's entries with the channels that the list had before, by all that they have in common.
// docs/internals/decisions/inputs.md has the reasons for its rules.
type weighing struct {
	*matching
	known Known

	listed                          []*record // the entries, in order
	channels                        []*record // by name
	byTitle, byGuide, byLogo, homes index     // of the channels
	titles                          index     // of the entries

	links    []*link // that may be chosen
	shifted  []bool  // by entry: the URLs around it have gone to other stations
	verdicts Matches
}

// weigh gives entries their own channels, and says what it is not sure of.
func (m *matching) weigh(known Known) Matches {
	w := &weighing{matching: m, known: known, verdicts: Matches{Doubts: map[int]string{}, Retitled: map[string]bool{}}}
	w.read()
	if w.keepUnchanged() {
		return w.verdicts
	}
	w.compare()
	w.findLinks()
	w.choose() // a trial, which shows where URLs can be trusted
	w.findShifts()
	w.choose()
	w.pairNamesakes()
	w.judge()
	for _, e := range w.listed {
		if e.link == nil {
			continue
		}
		m.give(e.index, e.link.channel.channel)
		if e.link.has(samePlace) && e.link.isRetitled() {
			w.verdicts.Retitled[e.link.channel.channel] = true
		}
	}
	return w.verdicts
}

func (w *weighing) read() {
	all := make([]record, 0, len(w.entries)+len(w.known.Own))
	for i, e := range w.entries {
		all = append(all, record{Entry: e, index: i})
		w.listed = append(w.listed, &all[len(all)-1])
	}
	for _, name := range slices.Sorted(maps.Keys(w.known.Own)) {
		all = append(all, record{Entry: w.known.Own[name], channel: name, index: w.known.Order[name], isGone: w.known.Gone[name]})
		w.channels = append(w.channels, &all[len(all)-1])
	}
}

// keepUnchanged pairs the entries that are as they were, and reports whether that leaves nothing to decide.
func (w *weighing) keepUnchanged() bool {
	byInput := indexBy(w.channels, func(r *record) string { return r.Input + "\n" + r.Title })
	for _, e := range w.listed {
		c := byInput.only(e.Input + "\n" + e.Title)
		if c != nil && c.GuideID == e.GuideID && c.Logo == e.Logo && slices.Equal(c.Tags, e.Tags) {
			w.give(e.index, c.channel)
		}
	}
	return w.isDone(w.known.Own)
}

// isOpen reports whether a record is not among the unchanged.
func (w *weighing) isOpen(r *record) bool {
	if r.channel == "" {
		return w.names[r.index] == ""
	}
	return !w.used[r.channel]
}

func (w *weighing) compare() {
	findPlaces(w.listed, w.channels, w.excerpt)
	findTitles(w.listed, w.channels, w.excerpt)
	for _, r := range slices.Concat(w.listed, w.channels) {
		r.guide = guideKey(r.Entry)
	}
	w.titles, w.byTitle, w.homes = indexBy(w.listed, titleOf), indexBy(w.channels, titleOf), indexBy(w.channels, homeOf)
	w.byGuide, w.byLogo = indexBy(w.channels, guideOf), indexBy(w.channels, logoOf)
	ofEntries, ofChannels := indexBy(w.listed, placeOf), indexBy(w.channels, placeOf)
	for _, e := range w.listed {
		if c := ofChannels.only(e.place); c != nil && ofEntries.only(e.place) == e {
			e.atPlace, c.atPlace = c, e
		}
	}
	for _, e := range w.listed {
		if len(w.byTitle[e.title]) > 1 { // it may have moved to the URL of its namesake
			delete(w.used, w.names[e.index])
			w.names[e.index] = ""
		}
	}
	for _, c := range w.channels {
		if w.isOpen(c) {
			next := c.atPlace // a slot may have had a placeholder, which others have too
			wasIdle := next != nil && (len(c.words) > 0 || len(w.byTitle[c.title]) > 1) && (c.guide == "" || c.guide == next.guide)
			c.isEvent = looksLikeEvent(c.Entry) || wasIdle && looksLikeEvent(next.Entry)
			c.isSlot = c.isEvent || w.known.Slots[c.channel]
		}
	}
}

// findLinks links each entry with a bounded number of channels: those with which it shares a key that few have.
func (w *weighing) findLinks() {
	open := slices.DeleteFunc(slices.Clone(w.channels), func(c *record) bool { return !w.isOpen(c) })
	keys := []func(*record) string{placeOf, titleOf, guideOf, logoOf, homeOf, func(r *record) string { return r.title + "\n" + r.guide }}
	var indexes []index
	for _, key := range keys {
		indexes = append(indexes, indexBy(open, key))
	}
	byWord := index{}
	for _, c := range open {
		for _, word := range c.words[:min(len(c.words), maxWords)] {
			byWord[word] = append(byWord[word], c)
		}
	}
	var seen []*record
	for _, e := range w.listed {
		if !w.isOpen(e) {
			continue
		}
		seen = seen[:0]
		add := func(channels []*record) {
			for _, c := range channels {
				if len(channels) <= maxShared && !slices.Contains(seen, c) {
					seen = append(seen, c)
				}
			}
		}
		for i, key := range keys {
			add(indexes[i][key(e)])
		}
		for _, word := range e.words[:min(len(e.words), maxWords)] {
			add(byWord[word])
		}
		w.link(e, seen)
	}
}

func (w *weighing) link(e *record, channels []*record) {
	var own map[string]int
	for _, c := range channels {
		l := newLink(e, c)
		if l.evidence == 0 {
			continue
		}
		if l.has(samePlace) && l.isRetitled() && len(e.words) > 0 && w.hasNamesakes(l) && areTwins(e, c) { // one of them has got a label
			l.evidence |= likeTitle
		}
		w.links = append(w.links, l)
		if !l.has(sameTitle|sameGuide) || !w.hasNamesakes(l) && len(w.byGuide[c.guide]) < 2 {
			continue
		}
		if own == nil {
			own = traits(e.Entry)
		}
		for t, weight := range traits(c.Entry) {
			l.likeness += min(weight, own[t])
		}
	}
}

func (w *weighing) hasNamesakes(l *link) bool {
	return len(w.byTitle[l.channel.title]) > 1 || len(w.titles[l.entry.title]) > 1
}

// telling returns a link's evidence without an EPG ID or a logo that other channels have too.
func (w *weighing) telling(l *link) evidence {
	e := l.evidence
	if len(w.byGuide[l.channel.guide]) > 1 {
		e &^= sameGuide
	}
	if len(w.byLogo[l.channel.Logo]) > 1 {
		e &^= sameLogo
	}
	return e
}

// isRefuted reports whether too little speaks for a link, or too much against it. No key overrules two others.
func (w *weighing) isRefuted(l *link) bool {
	e, c, telling := l.entry, l.channel, w.telling(l)
	otherGuide, otherLogo := differ(e.guide, c.guide), differ(e.Logo, c.Logo)
	switch {
	case telling == likeTitle|samePlace:
		return otherGuide && otherLogo && !c.isSlot && !haveOneLabel(e, c)
	case bits.OnesCount8(uint8(telling)) > 1:
		return telling == likeTitle|sameLogo && otherGuide
	case l.has(sameTitle):
		return otherGuide && otherLogo && !l.sharesGroups()
	case l.has(likeTitle):
		return !l.has(sameGuide)
	case l.has(samePlace) && c.isEvent:
		return e.guide != "" && !l.has(sameGuide) && !looksLikeEvent(e.Entry)
	case l.has(samePlace):
		isLeftOut := w.excerpt && e.guide == ""
		return !l.has(sameGuide) && (e.guide != c.guide && !isLeftOut || !c.isSlot && (otherLogo || c.isGone && e.StreamID == 0))
	}
	return w.excerpt || !telling.has(sameGuide) || otherLogo
}

// isTitleOfTheDay reports whether a link follows a title that moves between fixed URLs, as events and placeholders do.
func (w *weighing) isTitleOfTheDay(l *link) bool {
	e, c := l.entry, l.channel
	if !l.isTrade() {
		return l.isDisplaced() && c.isEvent && w.hasNamesakes(l)
	}
	if owners := w.byLogo[c.atPlace.Logo]; c.atPlace.Logo != c.Logo && len(owners) > 0 && !looksLikeEvent(owners[0].Entry) {
		return false // a known station has taken the slot's URL
	}
	// An Xtream server keeps its IDs, so a lone title between one that is new and one that has ended is an event.
	isAmidNews := !c.isEvent && streamID(address(e.Input)) != "" && len(c.atPlace.words) > 0 && len(e.atPlace.words) > 0
	return c.isSlot && e.atPlace.isSlot && !w.isRefuted(newLink(e, e.atPlace)) || w.hasNamesakes(l) || isAmidNews
}

func (w *weighing) score(l *link) {
	l.score = l.weight()
	switch {
	case w.shifted == nil, !l.has(sameTitle):
	case w.shifted[l.entry.index] && w.hasNamesakes(l): // they have shifted together, so their order decides
		l.score, l.likeness = (l.evidence &^ samePlace).weight(), 0
	case !w.shifted[l.entry.index] && w.isTitleOfTheDay(l):
		l.score -= sameTitle.weight() - samePlace.weight() + 1
	}
	if l.has(sameTitle) && !l.sharesGroups() && w.homes[homeOf(l.entry)] != nil { // it is the namesake in that group
		l.score -= samePlace.weight() + 1
	}
}

// choose takes the best links first.
func (w *weighing) choose() {
	for _, l := range w.links {
		l.entry.link, l.channel.link = nil, nil
		w.score(l)
	}
	isLate := func(l *link) int {
		if l.channel.isGone {
			return 1
		}
		return 0
	}
	slices.SortFunc(w.links, func(a, b *link) int {
		return cmp.Or(b.score-a.score, b.likeness-a.likeness, isLate(a)-isLate(b), a.entry.index-b.entry.index,
			a.channel.index-b.channel.index, strings.Compare(a.channel.channel, b.channel.channel))
	})
	for _, l := range w.links {
		if !w.isRefuted(l) {
			l.take()
		}
	}
}

// pairNamesakes links what is left of the titles that too many have for findLinks.
func (w *weighing) pairNamesakes() {
	isTaken := func(r *record) bool { return r.link != nil || !w.isOpen(r) }
	for title, channels := range w.byTitle {
		if len(channels) <= maxShared {
			continue
		}
		var f family
		records, known := map[string]*record{}, map[string]api.Entry{}
		for _, c := range slices.DeleteFunc(slices.Clone(channels), isTaken) {
			f.channels, records[c.channel], known[c.channel] = append(f.channels, c.channel), c, c.Entry
		}
		for _, e := range slices.DeleteFunc(slices.Clone(w.titles[title]), isTaken) {
			f.entries = append(f.entries, e.index)
		}
		for _, p := range f.pairs(w.entries, known) {
			if l := newLink(w.listed[p.entry], records[p.channel]); !w.isRefuted(l) {
				l.take()
			}
		}
	}
}

// findShifts notes where stations have taken each other's URLs: beside an entry, or in a tenth of the list.
func (w *weighing) findShifts() {
	w.shifted = make([]bool, len(w.listed))
	n, usurped := 0, 0
	for i, e := range w.listed {
		l := e.link
		if l == nil || !l.isDisplaced() || l.channel.isGone || w.isTitleOfTheDay(l) && !w.telling(l).has(sameGuide) {
			continue
		}
		n++
		w.shifted[i] = true
		if l.isUsurped() {
			usurped++
		}
	}
	spread := func(from, to int) { // also through a run of slots or of namesakes
		l := w.listed[from].link
		w.shifted[to] = w.shifted[to] || w.shifted[from] && l != nil && (l.isDisplaced() || w.hasNamesakes(l))
	}
	for i := 1; i < len(w.listed); i++ {
		spread(i-1, i)
	}
	for i := len(w.listed) - 1; i > 0; i-- {
		spread(i, i-1)
	}
	w.verdicts.Renumbered = usurped >= several
	if n > 0 && 10*n >= len(w.listed) {
		w.shifted = slices.Repeat([]bool{true}, len(w.listed))
	}
}

// several changes of one kind are no coincidence. They are many if they are a quarter of the list, or a hundred.
const several = 3

func (w *weighing) areMany(n int) bool { return n >= several && 4*n >= len(w.listed) || n >= 100 }

// judge finds the entries that are in doubt, and decides them as [Known.ByURL] says.
func (w *weighing) judge() {
	var doubted, traded, strange []*record
	moved, claimed := 0, map[*record]bool{}
	for _, l := range w.links {
		if l.has(likeTitle) && !l.has(samePlace) && w.isUnconfirmed(l.entry) && w.isUnconfirmed(l.channel) {
			claimed[l.entry], claimed[l.channel] = true, true
		}
	}
	for _, e := range w.listed {
		l, former := e.link, e.atPlace
		switch {
		case !w.isOpen(e):
		case l == nil:
			if former != nil && former.link == nil && !former.isGone { // another station has taken its place
				strange = append(strange, e)
			}
		case l.isDisplaced():
			moved++
			lead, isTie := w.lead(l)
			switch {
			case !isTie && l.isRetitled() && w.telling(l) == sameGuide:
				strange = append(strange, e)
			case !isTie:
			case lead != sameTitle:
				doubted = append(doubted, e)
			case l.isTrade() && !w.hasNamesakes(l):
				traded = append(traded, e)
			}
		case !l.isRetitled():
		case l.channel.isEvent && (!w.shifted[e.index] || looksLikeEvent(e.Entry) && looksLikeEvent(l.channel.Entry)):
		case w.isUnconfirmed(e) && (w.shifted[e.index] || claimed[e] || claimed[l.channel]):
			doubted = append(doubted, e)
		case bits.OnesCount8(uint8(w.telling(l))) < 2 && !l.channel.isSlot:
			strange = append(strange, e)
		}
	}
	if moved < several && len(traded) == moved {
		doubted = append(doubted, traded...)
	}
	if w.areMany(len(strange)) {
		doubted = append(doubted, strange...)
	}
	doubted = slices.DeleteFunc(doubted, func(e *record) bool { return e.link != nil && areTwins(e, e.link.channel) })
	w.decide(append(doubted, w.relabelled()...))
}

// relabelled returns the entries at whose URLs titles have changed hands against other evidence, unless just two have
// traded theirs. Some lists number their EPG IDs by position too.
func (w *weighing) relabelled() (all []*record) {
	n, isTrade := 0, true
	for _, e := range w.listed {
		c := w.byTitle.only(e.title)
		if c == nil || c.isGone || c.isSlot || !w.isOpen(c) || w.titles.only(e.title) != e || e.link == c.link {
			continue
		}
		if e.link != nil && !e.link.isRetitled() || c.link != nil && !c.link.isRetitled() {
			continue
		}
		if w.isTitleOfTheDay(newLink(e, c)) {
			continue
		}
		n++
		isTrade = isTrade && e.link != nil && c.link != nil
		all = append(all, e)
		if c.link != nil {
			all = append(all, c.link.entry)
		}
	}
	if n < several && isTrade {
		return nil
	}
	return all
}

// isUnconfirmed reports whether a record has no link, or one by its URL alone.
func (w *weighing) isUnconfirmed(r *record) bool {
	return r.link == nil || w.telling(r.link) == samePlace
}

// lead returns what a displaced link has that a link by the URL lacks, and whether that has as much in return.
func (w *weighing) lead(l *link) (lead evidence, isTie bool) {
	for _, ends := range [][2]*record{{l.entry, l.entry.atPlace}, {l.channel.atPlace, l.channel}} {
		if ends[0] == nil || ends[1] == nil || !w.isOpen(ends[0]) || !w.isOpen(ends[1]) {
			continue
		}
		rival := newLink(ends[0], ends[1])
		if w.isRefuted(rival) || stationKey(rival.entry.Entry) == stationKey(rival.channel.Entry) { // twins are one station
			continue
		}
		lead = l.evidence &^ rival.evidence
		if bits.OnesCount8(uint8(lead)) <= bits.OnesCount8(uint8(rival.evidence&^l.evidence)) {
			return lead, true
		}
	}
	return lead, false
}

// decide reports the doubts, and links those entries by their URLs, or else by all but their URLs.
func (w *weighing) decide(doubted []*record) {
	for _, e := range doubted {
		w.verdicts.Doubts[e.index] = w.doubt(e)
	}
	for _, e := range doubted {
		if w.known.ByURL && e.atPlace != nil {
			e.atPlace.unlink()
		}
		if w.known.ByURL || e.link != nil && e.link.has(samePlace) {
			e.unlink()
		}
	}
	for _, e := range doubted {
		c := e.atPlace
		if !w.known.ByURL {
			c = w.byTitle.only(e.title)
		}
		if c != nil && w.isOpen(c) {
			newLink(e, c).take()
		}
	}
}

func (w *weighing) doubt(e *record) string {
	var says []string
	add := func(what string, c *record) {
		if c != nil {
			says = append(says, fmt.Sprintf("the %s of %s (%.80s)", what, c.channel, c.Title))
		}
	}
	add("URL", e.atPlace)
	add("title", w.byTitle.only(e.title))
	add("EPG ID", w.byGuide.only(e.guide))
	add("logo", w.byLogo.only(e.Logo))
	if len(says) == 1 {
		return "it has only " + says[0]
	}
	return "it has " + cmp.Or(strings.Join(says, ", "), "something of several channels")
}

// Usurped returns a function that reports whether one of some entries has the URL that a channel had.
func Usurped(entries []api.Entry) func(channel api.Entry) bool {
	addresses, places := make(map[string]bool, len(entries)), make(map[string]int, len(entries))
	for _, e := range entries {
		addresses[Address(e.Input)] = true
		places[locator(e)]++
	}
	delete(places, "")
	return func(c api.Entry) bool { return addresses[Address(c.Input)] || places[locator(c)] == 1 }
}
