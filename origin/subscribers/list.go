package subscribers

import (
	"bytes"
	"context"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
	"unique"

	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
)

// A Query selects a page of subscribers. An empty field selects all.
type Query struct {
	Words          []string // in lower case
	ExternalID     *string
	State, Package string
	Expires        string        // never: those without an end
	Idle           time.Duration // only active ones who are known to have played nothing for so long
	After          string
	Offset, Limit  int
}

// List returns a page of the subscribers. Only a search by words reads them all.
func (a *Accounts) List(ctx context.Context, q Query) (out api.Subscribers, _ error) {
	if !slices.Contains([]string{"", api.SubscriberActive, api.SubscriberExpired, api.SubscriberSuspended}, q.State) {
		return out, api.Invalid("state", "must be active, expired or suspended")
	}
	if q.Expires != "" && q.Expires != never {
		return out, errOnlyNever
	}
	if q.Idle > 0 && q.State != "" && q.State != api.SubscriberActive {
		return out, api.Invalid("state", "must be active or be left out, since only active subscribers count as idle")
	}
	if err := a.playbacks.ready(ctx); err != nil {
		return out, err
	}
	now := time.Now()
	out.Subscribers, out.PlaybacksSince = []api.Subscriber{}, a.playbacks.knownSince()
	if q.Idle > 0 {
		known, warnings := a.playbacks.judgeIdle(q.Idle, now)
		out.Warnings = warnings
		if !known {
			return out, nil
		}
	}
	candidates := a.candidates(q.ExternalID)
	if link := pastedLink.FindStringSubmatch(strings.Join(q.Words, " ")); link != nil && subscriber.IsCode(link[1]) {
		candidates, q.Words = a.ownerOf(link[1], candidates), nil
	}
	page, total := newListing(q, now).page(candidates)
	out.Total = total
	for _, e := range page[:min(q.Limit, len(page))] {
		out.Subscribers = append(out.Subscribers, a.describe(e))
		if len(page) > q.Limit {
			out.Next = e.key
		}
	}
	return out, nil
}

// candidates returns the subscriber who has an external ID, or with nil all.
func (a *Accounts) candidates(externalID *string) order {
	if externalID == nil {
		return a.replica.all()
	}
	a.replica.mu.Lock()
	defer a.replica.mu.Unlock()
	if e := a.replica.byExternalID[*externalID]; e != nil {
		return order{{entries: []*entry{e}}}
	}
	return nil
}

// pastedLink matches a subscriber's link, or a URL below it. The group is its code.
var pastedLink = regexp.MustCompile(subscriber.LinkPrefix + `([a-z]+)`)

// ownerOf returns the subscriber whose link, or whose child's link, has a code by one of the secrets that count.
func (a *Accounts) ownerOf(text string, all order) order {
	for _, keys := range *a.feed.secrets.Load() {
		code, ok := subscriber.ParseCode(text)
		if !ok {
			code, _, ok = keys.OpenChildCode(text)
		}
		if !ok {
			continue
		}
		for _, b := range all {
			if i := slices.IndexFunc(b.entries, func(e *entry) bool { return keys.Code(e.hash) == code }); i >= 0 {
				return order{{entries: []*entry{b.entries[i]}}}
			}
		}
	}
	return nil
}

// A listing is a query while it is answered.
type listing struct {
	Query
	now       time.Time
	idleSince int64  // Unix seconds, with Idle
	lower     []byte // the last text that was put in lower case
	looked    int    // at how many subscribers
}

func newListing(q Query, now time.Time) *listing {
	q.Package, q.After = subscriber.Fold(q.Package), subscriber.Fold(q.After)
	if q.Idle > 0 {
		q.State = api.SubscriberActive
	}
	return &listing{Query: q, now: now, idleSince: now.Add(-q.Idle).Unix()}
}

// page returns the subscribers of the page, with the first of the next if there is one, and how many match on all pages.
func (l *listing) page(all order) (page []*entry, total int) {
	skip := l.Offset
	for _, b := range all {
		n := l.count(b)
		total += n
		if n == 0 || len(page) > l.Limit {
			continue
		}
		rest := b.after(l.After)
		if len(rest) == len(b.entries) && n <= skip {
			skip -= n
			continue
		}
		for i := 0; i < len(rest) && len(page) <= l.Limit; i++ {
			switch {
			case !l.matches(rest[i]):
			case skip > 0:
				skip--
			default:
				page = append(page, rest[i])
			}
		}
	}
	return page, total
}

// count returns how many subscribers of a block match.
func (l *listing) count(b *block) (n int) {
	switch {
	case len(l.Words) > 0:
		for _, e := range b.entries {
			if l.matches(e) {
				n++
			}
		}
	case l.State != "" || l.Package != "" || l.Expires != "":
		for _, g := range l.tallyOf(b).groups {
			if l.matchesGroup(g.first) {
				n += l.countIn(g)
			}
		}
	default:
		n = len(b.entries)
	}
	return n
}

// countIn returns how many of a group that matches do so themselves.
func (l *listing) countIn(g group) (n int) {
	if l.Idle == 0 {
		return g.size
	}
	for _, last := range g.played {
		if last.isBefore(l.idleSince) {
			n++
		}
	}
	return n
}

func (l *listing) matches(e *entry) bool {
	return (l.Idle == 0 || e.played.isBefore(l.idleSince)) && l.matchesGroup(e)
}

// matchesGroup is matches without regard to the last playback.
func (l *listing) matchesGroup(e *entry) bool {
	l.looked++
	if l.Expires == never && e.expires != 0 || l.Idle > 0 && e.isRehearsal() {
		return false
	}
	for _, word := range l.Words {
		if !strings.Contains(e.key, word) && !l.hasWord(e.externalID, word) && !l.hasWord(e.note, word) {
			return false
		}
	}
	return (l.State == "" || e.state(l.now) == l.State) && (l.Package == "" || e.holds(l.Package, l.now))
}

// hasWord reports whether a text has a word, in any case. Unlike strings.ToLower it leaves no garbage.
func (l *listing) hasWord(text, word string) bool {
	l.lower = l.lower[:0]
	for _, c := range text {
		l.lower = utf8.AppendRune(l.lower, unicode.ToLower(c))
	}
	return bytes.Contains(l.lower, []byte(word))
}

// A tally has the subscribers of a block in groups that only words and last playbacks tell apart. It holds until one of
// them expires.
type tally struct {
	from, until int64 // Unix seconds
	groups      []group
	hasPlayed   bool // only a list of idle subscribers fills group.played
}

type group struct {
	first  *entry
	size   int
	played []*lastPlayback // they are read far faster than entries
}

// tallyOf returns the tally of a block, and leaves it there for later lists.
func (l *listing) tallyOf(b *block) *tally {
	now := l.now.Unix()
	if t := b.tally.Load(); t != nil && t.from <= now && now < t.until && (t.hasPlayed || l.Idle == 0) {
		return t
	}
	type likeness struct {
		terms                       unique.Handle[terms]
		expired, endless, rehearses bool
	}
	t, positions := &tally{until: math.MaxInt64, hasPlayed: l.Idle > 0}, map[likeness]int{}
	for _, e := range b.entries {
		like := likeness{e.terms, hasPassed(e.expires, l.now), e.expires == 0, e.isRehearsal()}
		if like.expired {
			t.from = max(t.from, e.expires)
		} else if !like.endless {
			t.until = min(t.until, e.expires)
		}
		i, known := positions[like]
		if !known {
			i = len(t.groups)
			positions[like] = i
			t.groups = append(t.groups, group{first: e})
		}
		t.groups[i].size++
		if t.hasPlayed {
			t.groups[i].played = append(t.groups[i].played, e.played)
		}
	}
	l.looked += len(b.entries)
	b.tally.Store(t)
	return t
}
