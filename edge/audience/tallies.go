package audience

import (
	"maps"
	"slices"
	"time"
	"unique"

	"weir/edge/history"
	"weir/internal/format/useragent"
)

// Limits of the tallies. What is beyond them counts in the whole of its title, or among the other titles.
const (
	maxMinutes = 10 // that wait for [Counter.TakeHistory]

	// Of a minute.
	maxTitles   = maxLive + maxFilms
	maxRows     = 1 << 16 // of the parts of all single titles. Networks may take half
	maxNetworks = 2048    // of a title. As many again are kept for those with trouble

	maxAgents = 4096 // whose kinds are remembered
)

// Traits say in which rows of the history a viewer counts.
type traits struct {
	title   string
	agent   unique.Handle[string]
	site    site
	country [2]byte
	form    form
}

// An item is what one viewer adds to the history.
type item struct {
	traits
	cdn     string // "": none
	refusal string // its reason; "": the viewer was not refused

	device  uint64
	counts  bool // the device is to be added to the distinct viewers
	reports bool

	watched, stalled, firstFrame time.Duration
	bytes, cdnBytes              int64
	starts, stalls, errors       int
	reached                      Progress // of a playback that has ended
}

func (it *item) figures() (f history.Figures) {
	f[history.Watched], f[history.Stalled] = it.watched.Milliseconds(), it.stalled.Milliseconds()
	f[history.EdgeBytes], f[history.CDNBytes] = it.bytes, it.cdnBytes
	f[history.Starts], f[history.Refusals] = int64(it.starts), int64(one(it.refusal != ""))
	f[history.Stalls], f[history.Errors] = int64(it.stalls), int64(it.errors)
	if it.reports {
		f[history.Reported] = f[history.Watched]
	}
	if it.firstFrame > 0 {
		f.AddStart(it.firstFrame)
	}
	if it.reached > 0 {
		f[history.Reached+history.Measure(it.reached-1)] = 1
	}
	return f
}

// tallies are the history that has not been taken. They belong to [Counter.Count].
type tallies struct {
	edge   string
	minute int64 // the Unix second at which the running one has started
	rows   int   // that were added to it
	all    map[int64]history.Tally

	networks map[site]string        // their names
	widths   map[*history.Title]int // how many networks each has
	kinds    map[unique.Handle[string]]useragent.Kind
}

func newTallies(edge string, now time.Time) *tallies {
	t := &tallies{edge: edge, all: map[int64]history.Tally{}, kinds: map[unique.Handle[string]]useragent.Kind{}}
	t.begin(now)
	return t
}

func minuteOf(at time.Time) int64 { return at.Truncate(time.Minute).Unix() }

// begin goes on to the minute of a time.
func (t *tallies) begin(at time.Time) {
	t.minute, t.rows, t.networks, t.widths = minuteOf(at), 0, map[site]string{}, map[*history.Title]int{}
	if len(t.all) > maxMinutes {
		delete(t.all, slices.Min(slices.Collect(maps.Keys(t.all))))
	}
}

// titles returns a title of the running minute, and all titles.
func (t *tallies) titles(name string) [2]*history.Title {
	tally := t.all[t.minute]
	if tally == nil {
		tally = history.Tally{}
		t.all[t.minute] = tally
	}
	if len(tally) > maxTitles && tally[name] == nil {
		name = history.Other
	}
	return [...]*history.Title{tally.Title(name), tally.Title(history.AllTitles)}
}

// addBytes adds all that the edge has sent of a title, also outside sessions.
func (t *tallies) addBytes(name string, n int64) {
	for _, title := range t.titles(name) {
		title.Figures[history.EdgeBytes] += n
		if t.edge != "" {
			title.Part(history.Part{By: history.Edge, Value: t.edge}).Figures[history.EdgeBytes] += n
		}
	}
}

func (t *tallies) add(it *item) {
	f := it.figures()
	if f == (history.Figures{}) && !it.counts {
		return
	}
	addTo := func(r *history.Row) {
		if r == nil {
			return
		}
		r.Figures.Add(&f)
		if it.counts {
			r.Viewers.Add(it.device, it.reports)
		}
	}
	parts := [...]history.Part{
		{By: history.Country, Value: countryName(it.country)}, {By: history.Network, Value: t.networkOf(it.site)},
		{By: history.Device, Value: string(t.kindOf(it.agent))}, {By: history.Form, Value: it.form.String()},
		{By: history.CDN, Value: it.cdn}, {By: history.Reason, Value: it.refusal},
	}
	for i, title := range t.titles(it.title) {
		f[history.EdgeBytes] = it.bytes
		for _, p := range parts {
			addTo(t.row(title, p, i > 0, it.stalls > 0 || it.refusal != "" || it.firstFrame > slowStart))
		}
		f[history.EdgeBytes] = 0 // see addBytes
		addTo(&title.Row)
		addTo(t.row(title, history.Part{By: history.Edge, Value: t.edge}, i > 0, false))
	}
}

// row returns that of a part, or nil if its value is not known or there is no room for it.
func (t *tallies) row(title *history.Title, p history.Part, isAll, hasTrouble bool) *history.Row {
	if p.Value == "" {
		return nil
	}
	if r := title.Parts[p]; r != nil {
		return r
	}
	switch p.By {
	case history.Edge, history.CDN:
	case history.Network:
		if t.widths[title] >= maxNetworks<<one(hasTrouble) || !isAll && t.rows >= maxRows/2 {
			return nil
		}
		t.widths[title]++
	default:
		if !isAll && t.rows >= maxRows {
			return nil
		}
	}
	t.rows++
	return title.Part(p)
}

func (t *tallies) networkOf(s site) string {
	name, ok := t.networks[s.network()]
	if !ok && s != 0 {
		name = NetworkOf(s.addr()).String()
		if len(t.networks) < maxRows {
			t.networks[s.network()] = name
		}
	}
	return name
}

func (t *tallies) kindOf(agent unique.Handle[string]) useragent.Kind {
	kind, ok := t.kinds[agent]
	if !ok {
		if len(t.kinds) == maxAgents {
			clear(t.kinds)
		}
		kind = useragent.KindOf(agent.Value())
		t.kinds[agent] = kind
	}
	return kind
}

// TakeHistory returns what has not been taken yet, by the Unix second at which each minute starts. That is the minutes
// that have ended, and for an edge that is stopping all up to now. It leaves the peaks to the caller.
func (c *Counter) TakeHistory(stopping bool) map[int64]history.Tally {
	c.counting.Lock()
	defer c.counting.Unlock()
	if at := time.Now(); stopping || minuteOf(at) != c.tallies.minute {
		c.count(at, stopping)
	}
	taken := map[int64]history.Tally{}
	for start, t := range c.tallies.all {
		if stopping || start != c.tallies.minute {
			taken[start] = t
			delete(c.tallies.all, start)
		}
	}
	return taken
}
