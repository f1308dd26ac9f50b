package cdn

import (
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"weir/edge/internal/request"
	"weir/edge/reach"
)

// groups is into how many groups viewers are divided.
const groups = 64

// plansKept is for how long a plan is remembered at least after the next has replaced it.
const plansKept = 5 * time.Minute

// A Viewer is what decides where somebody gets their segments.
type Viewer struct {
	ViewerMark
	Country string // only needed while [Set.GoesByCountry]
	Secure  bool   // they use HTTPS, so their player may refuse HTTP
	Plain   bool   // they use HTTP, and have to be redirected by a player that may refuse HTTPS then

	// These are only needed while [Set.HasEdges].
	Edges  EdgeUse
	Way    reach.Way
	Zone   string
	Device uint64 // a hash that is the same for all their requests

	ChangesScheme bool // they may go from HTTP to an edge that has only HTTPS
	Fragile       bool // their player ends if an edge dies during a request, so they go to autoscaled edges last
}

// An EdgeUse says how a response may send a viewer to autoscaled edges.
type EdgeUse uint8

const (
	NoEdges         EdgeUse = iota // it may not, since the player would depend on them
	RedirectedEdges                // it is a redirect for one segment
	ListedEdges                    // it is a live playlist with their URLs
	UnlistedEdges                  // it is a live playlist that leaves their segments to redirects
)

// A ViewerMark has a viewer's group, and when they were placed on a CDN, if they were. It travels in the URLs of their media
// playlists, so it holds at any edge. A viewer who makes one up gains nothing but a place on the CDN.
type ViewerMark int64

// MarkParameter is the query parameter with a [ViewerMark].
const MarkParameter = "weir_cdn"

// Direct is in the query of a player that wants a segment from the edge, since its CDN has just held one up.
const Direct = request.Direct + "=1"

// GroupMark returns the mark of a viewer who was not placed, by a hash that is the same for all their requests.
func GroupMark(hash uint64) ViewerMark { return ViewerMark(hash % groups) }

// PlacedAt returns the mark of a viewer of that group who is placed on a CDN.
func (m ViewerMark) PlacedAt(now time.Time) ViewerMark {
	return ViewerMark(now.UnixMilli()*groups) + ViewerMark(m.group())
}

// IsPlaced reports whether the viewer was placed on a CDN.
func (m ViewerMark) IsPlaced() bool { return m >= groups }

func (m ViewerMark) group() int { return int(m % groups) }

// placed is in Unix milliseconds.
func (m ViewerMark) placed() int64 { return int64(m / groups) }

// Query returns the parameter with its value.
func (m ViewerMark) Query() string { return MarkParameter + "=" + strconv.FormatInt(int64(m), 32) }

// maxClockGap is by how much the clock of the edge that has made a mark may be ahead.
const maxClockGap = 5 * time.Minute

// MarkIn returns the mark in a query; 0: it has none, or one that no edge can have made.
func MarkIn(query string, now time.Time) ViewerMark {
	_, text, found := strings.Cut(query, MarkParameter+"=")
	if !found {
		return 0
	}
	text, _, _ = strings.Cut(text, "&")
	n, err := strconv.ParseUint(text, 32, 62)
	if err != nil || ViewerMark(n).placed() > now.UnixMilli()+maxClockGap.Milliseconds() {
		return 0
	}
	return ViewerMark(n)
}

// A plan says where each viewer gets their segments. It never changes.
type plan struct {
	made int64 // Unix milliseconds, and greater than that of the plan before

	always, overflow []option     // in the order of preference
	edges            []edgeOption // come before overflow
	shares
}

func (p *plan) equal(q *plan) bool {
	return p.shares == q.shares && slices.EqualFunc(p.always, q.always, option.equal) &&
		slices.EqualFunc(p.overflow, q.overflow, option.equal) && slices.EqualFunc(p.edges, q.edges, edgeOption.equal)
}

// shares say which viewers the CDNs for the overflow have.
type shares struct {
	moved    int           // all viewers in the groups below this one
	returned [groups]int64 // and in each group those who were placed after this Unix millisecond
	fragile  int           // what moved is for fragile viewers whom only an autoscaled edge can take; never above it
}

// has reports whether the overflow has the viewers with a mark.
func (s *shares) has(m ViewerMark) bool {
	return m.group() < s.moved || s.hasPlaced(m)
}

func (s *shares) hasPlaced(m ViewerMark) bool { return m.placed() > s.returned[m.group()] }

// An option is a CDN that can have viewers.
type option struct {
	*Endpoint
	countries []string
	spent     bool // it has reached its monthly limit, and only keeps its viewers until they have returned
}

func (o option) equal(p option) bool {
	return o.Endpoint == p.Endpoint && o.spent == p.spent && slices.Equal(o.countries, p.countries)
}

// firstFor returns nil if none of the options may have the viewer.
func firstFor(options []option, v *Viewer) *option {
	for i := range options {
		o := &options[i]
		isReachable := o.secure && !v.Plain || !o.secure && !v.Secure
		if isReachable && (o.countries == nil || slices.Contains(o.countries, v.Country)) {
			return o
		}
	}
	return nil
}

// choose returns the viewer's CDN; nil: the edge serves them.
func (p *plan) choose(v *Viewer) (to *Endpoint, overflows bool) {
	if o := firstFor(p.always, v); o != nil {
		return o.Endpoint, false
	}
	if !p.has(v.ViewerMark) {
		return nil, false
	}
	switch to := p.edgeFor(v, false); {
	case to == nil, p.keepsOffEdges(v):
	case v.Edges == UnlistedEdges:
		return nil, false
	default:
		return to, true
	}
	if o := firstFor(p.overflow, v); o != nil {
		return o.Endpoint, true
	}
	return nil, false
}

// keepsOffEdges reports whether a viewer of the overflow is fragile, and has a CDN or can still stay.
func (p *plan) keepsOffEdges(v *Viewer) bool {
	return v.Fragile && (p.hasCDNFor(v) || v.group() >= p.fragile && !p.hasPlaced(v.ViewerMark))
}

// hasSpareFor reports whether an autoscaled edge or a CDN can take a further viewer when the edge is full.
func (p *plan) hasSpareFor(v *Viewer) bool { return p.hasCDNFor(v) || p.edgeFor(v, true) != nil }

func (p *plan) hasCDNFor(v *Viewer) bool {
	o := firstFor(p.overflow, v)
	return o != nil && !o.spent
}

// A state is what requests read. It never changes.
type state struct {
	plans     []*plan // the oldest first; there is at least one
	pullKeys  []pullKey
	inUse     bool
	byCountry bool // one of the plans goes by countries
	hasEdges  bool // one of them has autoscaled edges
}

func (st *state) current() *plan { return st.plans[len(st.plans)-1] }

// planAt returns the plan that held at a Unix millisecond, or the oldest that is known.
func (st *state) planAt(milli int64) *plan {
	later := sort.Search(len(st.plans), func(i int) bool { return st.plans[i].made > milli })
	return st.plans[max(later-1, 0)]
}

// forgetPlans drops the plans before the oldest that a window lists, and any whose URLs have expired. The caller holds s.mu.
func (s *Set) forgetPlans(oldestListed int64, now time.Time) {
	st := *s.state.Load()
	neededFrom := min(max(oldestListed, now.Add(-listedFor).UnixMilli()), now.Add(-plansKept).UnixMilli())
	st.plans = st.plans[slices.Index(st.plans, st.planAt(neededFrom)):]
	s.state.Store(&st)
}

// publish puts the entries and the shares in force. The caller holds s.mu.
func (s *Set) publish(now time.Time) {
	plans := s.state.Load().plans
	last, next := plans[len(plans)-1], s.nextPlan(now)
	if !last.equal(next) {
		next.made = max(now.UnixMilli(), last.made+1)
		plans = append(slices.Clip(plans), next)
	}
	st := &state{plans: plans, pullKeys: s.pullKeys(s.state.Load().pullKeys, now)}
	st.inUse = len(s.entries) > 0 || len(plans) > 1 || len(st.pullKeys) > 0
	for _, p := range plans {
		st.hasEdges = st.hasEdges || len(p.edges) > 0
		st.byCountry = st.byCountry || slices.ContainsFunc(slices.Concat(p.always, p.overflow), func(o option) bool { return o.countries != nil })
	}
	s.state.Store(st)
}

// nextPlan needs s.mu.
func (s *Set) nextPlan(now time.Time) *plan {
	p := &plan{shares: s.control.shares, edges: s.edges.options}
	var spent []option
	for _, e := range s.entries {
		o := option{Endpoint: e.serving, countries: e.Countries}
		switch {
		case e.serving == nil:
		case e.Use == Always:
			p.always = append(p.always, o)
		case s.isSpent(e):
			o.spent = true
			spent = append(spent, o)
		default:
			p.overflow = append(p.overflow, o)
		}
	}
	if len(p.overflow) == 0 && len(s.occupied(now)) > 0 {
		p.overflow = spent
	}
	return p
}

// GoesByCountry reports whether a [Viewer] needs a country.
func (s *Set) GoesByCountry() bool { return s.state.Load().byCountry }

// For returns the CDN that sends a viewer's segments now; nil: the edge does.
func (s *Set) For(v *Viewer, now time.Time) *Endpoint {
	to, overflows := s.state.Load().current().choose(v)
	if to != nil {
		touch(&to.used, now)
	}
	if overflows {
		touch(&s.seen[v.group()], now)
	}
	return to
}

// MayOffload reports whether [Set.For] can return anything for the viewers with a mark.
func (s *Set) MayOffload(m ViewerMark) bool {
	p := s.state.Load().current()
	return len(p.always) > 0 || p.has(m)
}

// CanTake reports whether a CDN would send a viewer's segments if the edge were full.
func (s *Set) CanTake(v *Viewer) bool {
	p := s.state.Load().current()
	return firstFor(p.always, v) != nil || p.hasSpareFor(v)
}

// IsIdle reports whether the edge sends the segments of all viewers who were not placed.
func (s *Set) IsIdle() bool {
	p := s.state.Load().current()
	return len(p.always) == 0 && (p.moved == 0 || len(p.overflow) == 0 && len(p.edges) == 0)
}
