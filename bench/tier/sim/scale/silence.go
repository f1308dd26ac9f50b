package scale

import (
	"slices"
	"time"
)

// How weir's player leaves a silent edge, after ui/src/player/playback/edges.ts. The real one is more patient while it
// starts, and takes the best of the edges that respond instead of the first.
const (
	// A response may be late by patienceShare of the buffer, within these bounds.
	patienceShare               = 0.25
	leastPatience, mostPatience = 200 * time.Millisecond, 3 * time.Second

	searchInterval = 5 * time.Second // while no other edge responds
)

// How weir's app starts while DNS or a redirect leads to a lost edge, after ui/src/player/service/site.ts and failover/search.ts.
const (
	startPatience = 2 * time.Second
	siteHeadStart = 500 * time.Millisecond // of the page's address on the remembered edges, and of each of those on the next
)

// remembered returns the edges that the device knows from its last visit. As in an edge's list, the second and the fourth
// are of other zones than the first.
func (p *player) remembered() (known []*edgeNode) {
	if !p.returning {
		return nil
	}
	w := p.w
	for _, offset := range [...]int{0, 1, w.Zones, w.Zones + 2} {
		known = append(known, w.edges[(p.id+offset)%w.Edges])
	}
	return known
}

// seekSite repeats a request that hangs: at the page's address if that responds, and else at a remembered edge. A device that
// knows none waits for the time-out.
func (r *request) seekSite() {
	p, w := r.p, r.p.w
	found, takes := p.site.edge, w.ViewerTrip
	if found == nil || found.lost() {
		known := p.remembered()
		i := slices.IndexFunc(known, func(e *edgeNode) bool { return !e.lost() })
		if i < 0 {
			return
		}
		found, takes = known[i], time.Duration(i+1)*siteHeadStart+w.trips(handshakeTrips)
	}
	w.after(takes, func() {
		if r.over {
			return
		}
		r.over = true
		p.site = connection{edge: found, open: true}
		*r.c = p.site
		r.sendRetry()
	})
}

// suspect starts the search for another edge once the player's patience with a lost one has ended. The player first asks
// its own edge for the time. An edge that is alive tells it and keeps the player, so only lost ones are searched for.
func (r *request) suspect() {
	p, w := r.p, r.p.w
	p.stuck = r
	normal := max(2*w.ViewerTrip, leastPatience)
	patience := time.Duration(float64(p.buffer()) * patienceShare / (1 + patienceShare)) // the buffer shrinks meanwhile
	patience = max(min(patience, mostPatience), normal)
	forTheTime := max(patience/2, normal)
	w.after(patience+forTheTime, func() { r.search(forTheTime) })
}

// search asks the other edges of the steering manifest for the playlist, and moves to the first that serves it. Before
// it moves, the player gives its own edge as long again as that took, up to grace.
func (r *request) search(grace time.Duration) {
	p, w := r.p, r.p.w
	if r.over {
		return
	}
	asked := w.now
	for _, other := range p.others {
		p.probe(other.edge, func() {
			w.after(min(w.now-asked, grace), func() { r.repeatAt(other) })
		})
	}
	w.after(searchInterval+grace, func() { r.search(grace) })
}

// probe requests the playlist on a new connection, and calls served unless the edge is lost or refuses the player.
func (p *player) probe(e *edgeNode, served func()) {
	w := p.w
	w.after(handshakeTrips*w.ViewerTrip+e.charge(cpuPerHandshake*float64(w.Party)), func() {
		if e.lost() {
			return
		}
		e.ask(question{identity: p.identity, host: e.name, target: p.playlist()}, func(a *answer) {
			if a.failure == "" {
				served()
			}
		})
	})
}

// repeatAt moves the player to an edge that has served its probe.
func (r *request) repeatAt(other pathway) {
	if r.over {
		return
	}
	r.p.media, r.p.pathway = connection{edge: other.edge, open: true}, other.id
	r.p.owesMove = false
	r.repeat()
}

// repeat gives up a request to an edge that the player has left, and sends it to the new one.
func (r *request) repeat() {
	r.over = true
	r.p.leave(r.c, r.edge)
	r.sendRetry()
}
