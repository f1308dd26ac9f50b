package admin

import (
	"cmp"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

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
	distance, status int
	number           int64
	name             string
	channel          *api.Channel // nil: it rests
}

// placeOf orders channels by their numbers, such as 5, 5.2, 5.10 and 6. Those without one come last.
func placeOf(l *catalog.Listing) int64 {
	if l.Number == 0 {
		return math.MaxInt64
	}
	return int64(l.Number)<<32 + int64(l.SubNumber)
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
	Listings

	total int
	first []match // has all that may be on the page or before it
	last  *match  // those after it are not; nil: not known yet
}

// findChannels responds to listChannels. Only the channels that are active or on the page are described in full.
func findChannels(r *http.Request, list Call, listed func() Listings, index *restingIndex) (out api.Channels, _ error) {
	q, err := channelQueryOf(r)
	if err != nil {
		return out, err
	}
	all, err := listOf(list, r, scope{outline: !q.selectsAll()})
	if err != nil {
		return out, err
	}
	s := &channelSearch{channelQuery: q, Listings: listed()}
	out.Counts.Statuses = map[string]int{}
	troubled := s.addChannels(all.Channels, &out.Counts)
	for status, names := range all.Resting {
		s.addResting(index, status, names, &out.Counts)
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
		c := &all[i]
		*c = summarize(*c, s.Of(c.Name), now)
		addUp(counts, c)
		if m, found := s.matchOf(&searchEntry{name: c.Name}, slices.Index(api.Statuses, c.Status)); found && s.hasState(c) {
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
func (s *channelSearch) addResting(index *restingIndex, status string, names []string, counts *api.ChannelCounts) {
	if len(names) == 0 {
		return
	}
	counts.All += len(names)
	counts.Statuses[status] += len(names)
	if s.state != "" && s.state != status {
		return
	}
	index.mu.Lock()
	defer index.mu.Unlock()
	entries, rank := index.entries(status, names, s.Revision), slices.Index(api.Statuses, status)
	for i := range entries {
		if m, found := s.matchOf(&entries[i], rank); found {
			s.add(m)
		}
	}
}

// matchOf returns the place of a channel whose status has a rank, and whether it has the words of the query. It adds to e
// what it needs of the channel's listing.
func (s *channelSearch) matchOf(e *searchEntry, rank int) (match, bool) {
	m := match{name: e.name}
	if len(s.words) > 0 && e.text.all == "" {
		l := s.Of(e.name)
		e.text, e.number = searchTextOf(e.name, &l), placeOf(&l)
	}
	if !s.matches(e.text.all) {
		return m, false
	}
	if s.best != "" {
		m.distance = e.text.distance(s.best)
	}
	if s.order == "status" {
		m.status = rank
	}
	if s.order != "name" && e.number == 0 {
		e.number = placeOf(new(s.Of(e.name)))
	}
	if s.order != "name" {
		m.number = e.number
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
			c = summarize(c, s.Of(c.Name), now)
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
