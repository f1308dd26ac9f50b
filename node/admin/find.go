package admin

import (
	"bytes"
	"cmp"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"weir/internal/protocol/api"
	"weir/origin/catalog"
)

// A channelQuery selects a page of the channels.
type channelQuery struct {
	paging
	state, order string
	best         string // the text whose best matches come first, in lower case; "": none
}

func channelQueryOf(r *http.Request) (q channelQuery, err error) {
	if q.paging, err = pagingOf(r); err != nil {
		return q, err
	}
	asked := r.URL.Query()
	q.state, q.order = asked.Get("state"), cmp.Or(asked.Get("order"), "name")
	if q.state != "" && q.state != api.WithProblems && q.state != api.EndsSoon && !slices.Contains(api.Statuses, q.state) {
		return q, api.Invalid("state", "allowed are %s, %s and %s", strings.Join(api.Statuses, ", "), api.EndsSoon, api.WithProblems)
	}
	if !slices.Contains([]string{"name", "number", "status"}, q.order) {
		return q, api.Invalid("order", "allowed are name, number and status")
	}
	if asked.Get("order") != "" { // "Channel 7 HD" comes before "Channel 17"
		q.best = strings.ToLower(strings.TrimSpace(asked.Get("q")))
	}
	return q, nil
}

// selectsAll reports whether the query has no filter and no limit, so that an outline would save nothing.
func (q *channelQuery) selectsAll() bool {
	return q.state == "" && len(q.words) == 0 && q.limit == math.MaxInt32
}

// hasState reports whether a channel with its summary is in the state of the query.
func (q *channelQuery) hasState(c *api.Channel) bool {
	return q.state == "" || q.state == c.Status || q.state == api.WithProblems && len(c.Problems) > 0 || q.state == api.EndsSoon && endsSoon(c)
}

// A match is a channel that a query selects, with its place in the query's order.
type match struct {
	distance, status, number int
	name                     string
	channel                  *api.Channel // nil: it rests
}

func compareMatches(a, b match) int {
	if by := cmp.Or(a.distance-b.distance, a.status-b.status, cmp.Compare(a.number, b.number)); by != 0 {
		return by
	}
	return strings.Compare(a.name, b.name)
}

// A channelSearch responds to one query.
type channelSearch struct {
	channelQuery
	listing func(name string) catalog.Listing
	text    searchText

	total int
	first []match // has all that may be on the page or before it
	last  *match  // those after it are not; nil: not known yet
}

// findChannels responds to listChannels. Only the channels that are active or on the page are described in full.
func findChannels(r *http.Request, list Call, listed func() func(string) catalog.Listing) (out api.Channels, _ error) {
	q, err := channelQueryOf(r)
	if err != nil {
		return out, err
	}
	all, err := listOf(list, r, scope{outline: !q.selectsAll()})
	if err != nil {
		return out, err
	}
	s := &channelSearch{channelQuery: q, listing: listed()}
	out.Counts.Statuses = map[string]int{}
	troubled := s.addChannels(all.Channels, &out.Counts)
	for status, names := range all.Resting {
		s.addResting(status, names, &out.Counts)
	}
	if q.state == api.WithProblems {
		out.Problems = groupProblems(troubled)
	}
	s.trim()
	out.Total = s.total
	out.Channels, err = s.describe(r, list, s.first[min(q.offset, len(s.first)):], all.Sketched)
	return out, err
}

// addChannels gives channels their summaries and counts them. It returns the matches that have problems.
func (s *channelSearch) addChannels(all []api.Channel, counts *api.ChannelCounts) (troubled []match) {
	now := time.Now()
	for i := range all {
		c, l := &all[i], s.listing(all[i].Name)
		*c = summarize(*c, l, now)
		addUp(counts, c)
		if m, found := s.matchOf(c.Name, c.Status, &l); found && s.hasState(c) {
			m.channel = c
			s.add(m)
			if len(c.Problems) > 0 {
				troubled = append(troubled, m)
			}
		}
	}
	return troubled
}

// addResting is addChannels for the resting channels of a status.
func (s *channelSearch) addResting(status string, names []string, counts *api.ChannelCounts) {
	if len(names) == 0 {
		return
	}
	counts.All += len(names)
	counts.Statuses[status] += len(names)
	if s.state != "" && s.state != status {
		return
	}
	var l catalog.Listing
	for _, name := range names {
		if s.order != "name" || len(s.words) > 0 {
			l = s.listing(name)
		}
		if m, found := s.matchOf(name, status, &l); found {
			s.add(m)
		}
	}
}

// matchOf returns a channel's place, and whether it has the words of the query.
func (s *channelSearch) matchOf(name, status string, l *catalog.Listing) (match, bool) {
	m := match{name: name}
	if len(s.words) > 0 {
		s.text.set(name, l)
	}
	if !s.text.hasAll(s.words) {
		return m, false
	}
	if s.best != "" {
		m.distance = s.text.distance(s.best)
	}
	if s.order == "status" {
		m.status = slices.Index(api.Statuses, status)
	}
	if s.order != "name" {
		m.number = cmp.Or(l.Number, math.MaxInt)
	}
	return m, true
}

// add counts a match, and keeps it if it may be on the page or before it.
func (s *channelSearch) add(m match) {
	s.total++
	if s.limit == 0 || s.last != nil && compareMatches(m, *s.last) > 0 {
		return
	}
	s.first = append(s.first, m)
	if len(s.first)/2-s.offset >= s.limit {
		s.trim()
		s.last = new(s.first[len(s.first)-1])
	}
}

// trim sorts the matches, and drops those after the page.
func (s *channelSearch) trim() {
	slices.SortFunc(s.first, compareMatches)
	if len(s.first)-s.offset > s.limit {
		s.first = s.first[:s.offset+s.limit]
	}
}

// describe returns the channels of a page in full. One that has gone or left the query's state meanwhile is left out.
func (s *channelSearch) describe(r *http.Request, list Call, page []match, sketched []string) ([]api.Channel, error) {
	slices.Sort(sketched)
	var lacking []string
	for i, m := range page {
		if _, found := slices.BinarySearch(sketched, m.name); found || m.channel == nil {
			page[i].channel, lacking = nil, append(lacking, m.name)
		}
	}
	var details map[string]api.Channel
	if len(lacking) > 0 {
		some, err := listOf(list, r, scope{names: lacking})
		if err != nil {
			return nil, err
		}
		details = byName(some.Channels)
	}
	all, now := make([]api.Channel, 0, len(page)), time.Now()
	for _, m := range page {
		if m.channel != nil {
			all = append(all, *m.channel)
		} else if c, found := details[m.name]; found {
			c = summarize(c, s.listing(c.Name), now)
			if s.hasState(&c) {
				all = append(all, c)
			}
		}
	}
	return all, nil
}

// groupProblems returns the problems of some channels, with one entry for each cause.
func groupProblems(troubled []match) []api.Problem {
	slices.SortFunc(troubled, compareMatches)
	var groups api.ProblemGroups
	for _, m := range troubled {
		groups.AddChannel(m.channel)
	}
	return groups.List()
}

// A searchText is the text of a channel that q is looked for in, in lower case. One serves all channels in turn.
type searchText struct {
	all                 []byte
	name, title, number []byte // parts of all; the title has a space on each side
}

func (t *searchText) set(name string, l *catalog.Listing) {
	t.all = appendWord(t.all[:0], name)
	title := len(t.all)
	t.all = appendWord(t.all, l.Title)
	number := len(t.all)
	if l.Number != 0 {
		t.all = strconv.AppendInt(t.all, int64(l.Number), 10)
	}
	t.name, t.title, t.number = t.all[:title-1], t.all[title-1:number], t.all[number:]
	t.all = append(t.all, ' ')
	for _, tag := range l.Tags {
		t.all = appendWord(t.all, tag)
	}
}

// appendWord appends a text in lower case, and a space.
func appendWord(to []byte, text string) []byte {
	for _, r := range text {
		to = utf8.AppendRune(to, unicode.ToLower(r))
	}
	return append(to, ' ')
}

func (t *searchText) hasAll(words []string) bool {
	return !slices.ContainsFunc(words, func(word string) bool { return !bytes.Contains(t.all, []byte(word)) })
}

// distance is 0 for a channel whose name or number is the text, 1 if its title has the text as whole words, and else 2.
func (t *searchText) distance(text string) int {
	switch {
	case string(t.name) == text || string(t.number) == text:
		return 0
	case bytes.Contains(t.title, []byte(" "+text+" ")):
		return 1
	}
	return 2
}

func addUp(n *api.ChannelCounts, c *api.Channel) {
	n.All++
	n.Statuses[c.Status]++
	n.Problems += min(1, len(c.Problems))
	n.Bytes += c.Bytes
	for _, r := range c.Renditions {
		if c.Status == api.Live && !r.Dead {
			n.BitRate += cmp.Or(r.Average, r.Bandwidth)
		}
	}
}
