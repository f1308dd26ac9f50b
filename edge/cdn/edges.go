package cdn

import (
	"slices"
	"strings"
	"time"

	"weir/edge/audience"
	"weir/edge/reach"
	"weir/edge/steering"
	"weir/internal/base/loop"
)

// This file has the autoscaled edges of the cluster. They take the overflow before any CDN, and are no entries: they have
// no config, no bill and no limit, and the cluster checks them.

// An edgeOption is an autoscaled edge that can have viewers.
type edgeOption struct {
	reach.Target
	endpoints []*Endpoint // one for each of its sites
	share     int         // see [steering.Share]
	isFull    bool        // it keeps its share, and is no room for further viewers
}

func (o edgeOption) equal(p edgeOption) bool {
	return slices.Equal(o.endpoints, p.endpoints) && o.share == p.share && o.isFull == p.isFull &&
		o.Weight == p.Weight && o.Lacks == p.Lacks && o.Zone == p.Zone && o.Guess == p.Guess && o.Given == p.Given
}

// autoscaledEdges is what the edge remembers of them. Set.mu guards it.
type autoscaledEdges struct {
	options   []edgeOption
	shares    map[string]steering.Share // by name
	endpoints map[edgeKey]*Endpoint     // also those that get no further segments, and still send the listed ones
}

type edgeKey struct {
	reach.EdgeSite
	secret string
}

// FollowEdges takes the other edges of the cluster. Call it a few times a second. The table may be nil.
func (s *Set) FollowEdges(now time.Time, t *reach.Table) {
	if s == nil || t == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.edges
	s.edges = autoscaledEdges{}
	most := s.mostShare(now, t)
	for i := range t.Others {
		if to := &t.Others[i]; to.Pulse != nil && !to.Pulse.HasStopped() && !t.Self.Autoscaled && t.Secrets[0] != "" {
			s.addEdge(now, to, t.Secrets, most, &before)
		}
	}
	for key, e := range before.endpoints {
		if s.edges.endpoints[key] == nil {
			e.failed.Store(true)
		}
	}
	if slices.EqualFunc(before.options, s.edges.options, edgeOption.equal) {
		return
	}
	s.publish(now)
	if len(before.options) == 0 {
		loop.Wake(s.changed)
	}
}

// mostShare returns the greatest share that an autoscaled edge may have now. The caller holds s.mu.
func (s *Set) mostShare(now time.Time, t *reach.Table) int {
	if s.control.moved > 0 || len(s.occupied(now)) > 0 {
		return 100
	}
	lasting, autoscaled := t.Self.Weight, 0
	for i := range t.Others {
		switch e := &t.Others[i]; {
		case e.Closed:
		case e.Autoscaled:
			autoscaled += e.Weight
		default:
			lasting += e.Weight
		}
	}
	return steering.FirstShare(lasting, autoscaled)
}

// addEdge adds an edge that is alive. The caller holds s.mu.
func (s *Set) addEdge(now time.Time, to *reach.Target, secrets reach.Secrets, mostShare int, before *autoscaledEdges) {
	all := &s.edges
	if all.shares == nil {
		all.shares, all.endpoints = map[string]steering.Share{}, map[edgeKey]*Endpoint{}
	}
	share := before.shares[to.Name]
	share.Follow(now, to.Used)
	share.Hold(now, mostShare)
	o := edgeOption{Target: *to, share: share.Percent, isFull: to.IsFull()}
	for _, site := range to.Sites {
		key := edgeKey{EdgeSite: reach.EdgeSite{Edge: to.Name, Site: site}}
		for _, key.secret = range secrets {
			if e := before.endpoints[key]; e != nil && e.Pulse == to.Pulse {
				all.endpoints[key] = e
			}
		}
		key.secret = secrets[0]
		if all.endpoints[key] == nil {
			all.endpoints[key] = s.newEdgeEndpoint(key, to.Pulse)
		}
		o.endpoints = append(o.endpoints, all.endpoints[key])
	}
	if !to.Closed {
		all.shares[to.Name], all.options = share, append(all.options, o)
	}
}

func (s *Set) newEdgeEndpoint(key edgeKey, pulse *reach.Pulse) *Endpoint {
	sign := func(path string, expires time.Time) string {
		return reach.SignSegment(key.secret, key.Edge, path, expires)
	}
	return &Endpoint{Name: audience.AutoscaledEdges, Site: key.Site, Pulse: pulse, secure: strings.HasPrefix(key.Site, "https:"),
		key: key.secret, sign: sign, meters: &s.metrics.edges}
}

// edgeFor returns the autoscaled edge that accepts a viewer, and its endpoint for them; nil: none does. With onlyRoomy it
// leaves out those that are full.
func (p *plan) edgeFor(v *Viewer, onlyRoomy bool) *Endpoint {
	if v.Edges == NoEdges {
		return nil
	}
	who := steering.Viewer{Key: v.Device}
	if v.Edges == ListedEdges { // the viewers of a group share their playlists
		who.Key = uint64(v.group())
	}
	for _, d := range p.drawEdges(v, &who) {
		if d.edgeOption != nil && who.IsWithin(d.share) && !(onlyRoomy && d.isFull) {
			return d.endpoints[slices.Index(d.Sites, d.site)]
		}
	}
	return nil
}

// A drawnEdge is one that a viewer can reach. The zero value is none.
type drawnEdge struct {
	*edgeOption
	site string
	rank float64
}

// drawEdges returns a viewer's best edge of their zone, if that has one, and the best of all others. There is no third
// choice, since the last edge with room would get all whom the others have lost.
func (p *plan) drawEdges(v *Viewer, who *steering.Viewer) [2]drawnEdge {
	var near, best, next drawnEdge
	for i := range p.edges {
		o := &p.edges[i]
		// What a plan has listed must not change, so only a redirect can avoid a dead edge before the next plan.
		if v.Edges == RedirectedEdges && o.Pulse.HasStopped() {
			continue
		}
		d := drawnEdge{edgeOption: o, rank: who.Rank(&o.Edge)}
		isNearest := o.Zone == v.Zone && d.rank > near.rank
		if !isNearest && d.rank <= next.rank {
			continue
		}
		d.site = v.Way.SiteOf(&o.Target, v.ChangesScheme)
		if d.site == "" {
			continue
		}
		if isNearest {
			near = d
		}
		if d.rank > best.rank {
			best, next = d, best
		} else if d.rank > next.rank {
			next = d
		}
	}
	if near.edgeOption == nil || near == best {
		return [2]drawnEdge{best, next}
	}
	return [2]drawnEdge{near, best}
}

// hasRoomyEdge reports whether an autoscaled edge can take further viewers.
func (p *plan) hasRoomyEdge() bool {
	return slices.ContainsFunc(p.edges, func(o edgeOption) bool { return !o.isFull && o.share > 0 })
}

// HasEdges reports whether a [Viewer] needs the fields that choose an autoscaled edge.
func (s *Set) HasEdges() bool { return s.state.Load().hasEdges }
