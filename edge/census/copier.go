package census

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"weir/edge/cluster"
	"weir/edge/history"
	"weir/internal/base/loop"
)

// How the pages of the history reach all edges. Requests are small, so an edge pulls: the two edges of each request that
// spreads the totals tell each other what they have.
const (
	// A notice names the pages of the minutes since the last multiple of noticeTime but one, up to maxNoticed.
	noticeTime = 5 * time.Minute
	maxNoticed = 24

	// listCost is for how many pages the list of a day counts at least.
	listCost = 32
	// What an edge repairs in one step: so many pages, and none while so many bytes wait for its disk.
	maxRepaired = 512
	maxWaiting  = 16 << 20
	// digestMemory is for how long an edge trusts that it has all pages behind a digest. It may have lost one since.
	digestMemory = time.Hour
)

// A notice says which pages an edge has.
type notice struct {
	Edge   string        `json:"edge"`
	Role   role          `json:"role,omitempty"`
	Bytes  int64         `json:"bytes,omitempty"` // of all
	Latest []history.Ref `json:"latest,omitempty"`
	Others uint64        `json:"others,omitempty,string"` // their digest
}

// A role says what an edge does with the pages of others.
type role int

const (
	ignores   role = iota // it is autoscaled
	remembers             // it has no directory, and holds the latest pages of edges that have none either
	keepsAll
)

func (c *Census) role() role {
	switch {
	case c.o.Autoscaled(c.o.Edge):
		return ignores
	case c.o.Dir == "":
		return remembers
	}
	return keepsAll
}

func (c *Census) notice() *notice {
	n, now := &notice{Edge: c.o.Edge, Role: c.role(), Bytes: c.Shelf().Status().Bytes}, time.Now().Add(c.meter.skew())
	n.Latest, n.Others = c.Shelf().Summary(now.Truncate(noticeTime).Add(-noticeTime), now.Add(time.Minute), maxNoticed)
	return n
}

// A copier fetches the pages that other edges have and this one lacks.
type copier struct {
	noticed chan struct{} // holds one if a notice has come since it was last emptied

	mu      sync.Mutex         // guards what follows
	notices map[string]*notice // by edge: those that have not been read
	behind  time.Time          // when it last left pages for a later step

	// Of its goroutine.
	had      map[uint64]time.Time // by a digest of another shelf or of a day: when this edge had all its pages
	asked    time.Time
	repaired time.Time
	damaged  int // pages, at that time
}

// follows reports whether this edge fetches the pages of a notice, which may be nil.
func (c *Census) follows(n *notice) bool {
	own := c.role()
	return n != nil && (own == keepsAll || own == remembers && n.Role != keepsAll)
}

// heed notes what another edge has. n may be nil.
func (c *Census) heed(n *notice) {
	if !c.follows(n) {
		return
	}
	c.copier.mu.Lock()
	defer c.copier.mu.Unlock()
	c.copier.notices[n.Edge] = n
	loop.Wake(c.copier.noticed)
}

func (c *copier) take() (notices map[string]*notice) {
	c.mu.Lock()
	defer c.mu.Unlock()
	notices, c.notices = c.notices, make(map[string]*notice)
	return notices
}

// copy follows notices until ctx is done. What fails is tried again at the next round's.
func (c *Census) copy(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.copier.noticed:
		}
		notices, own := c.copier.take(), c.notice()
		c.askAnother(ctx, notices)
		c.forgetDigests()
		c.copier.had[own.Others], c.copier.had[0] = time.Now(), time.Now()
		for _, n := range notices { // in no order, so that no edge keeps the others waiting
			if err := c.follow(ctx, n); err != nil {
				c.o.Log.Debug("an edge did not send the history of viewers", "peer", n.Edge, "error", err)
			}
		}
	}
}

// askAnother adds the notice of an edge that is chosen by chance, once in a step. A full copy needs that beside a keeper
// or a relay that has none, since those cannot pass on what other edges have.
func (c *Census) askAnother(ctx context.Context, notices map[string]*notice) {
	hasGap := slices.ContainsFunc(slices.Collect(maps.Values(notices)), func(n *notice) bool { return n.Role != keepsAll })
	if !hasGap || c.role() != keepsAll || time.Since(c.copier.asked) < step/2 {
		return
	}
	c.copier.asked = time.Now()
	others := slices.DeleteFunc(c.lasting(c.o.Peers()), func(p cluster.Peer) bool { return notices[p.Name()] != nil })
	if len(others) == 0 {
		return
	}
	p := others[rand.IntN(len(others))]
	if a, err := c.client.query(ctx, p, &request{Notice: &notice{}}); err != nil {
		c.o.Log.Debug("an edge did not say what it has of the history of viewers", "peer", p.Name(), "error", err)
	} else if a.Notice != nil {
		notices[p.Name()] = a.Notice
	}
}

func (c *Census) forgetDigests() {
	damaged := len(c.Shelf().Status().Damaged)
	maps.DeleteFunc(c.copier.had, func(_ uint64, at time.Time) bool { return damaged > c.copier.damaged || time.Since(at) > digestMemory })
	c.copier.damaged = damaged
}

// follow fetches the latest pages of a notice. Once in a step it also looks for earlier ones.
func (c *Census) follow(ctx context.Context, n *notice) error {
	latest := c.lacking(n.Latest)
	repairs := c.copier.had[n.Others].IsZero() && time.Since(c.copier.repaired) >= step/2 && c.store.takesMore()
	if len(latest) == 0 && !repairs {
		return nil
	}
	peers := c.o.Peers()
	i := slices.IndexFunc(peers, func(p cluster.Peer) bool { return p.Name() == n.Edge })
	if i < 0 {
		return nil
	}
	if _, err := c.fetch(ctx, peers[i], latest); err != nil || !repairs {
		return err
	}
	c.copier.repaired = time.Now()
	whole, err := c.repair(ctx, peers[i])
	if whole {
		c.copier.had[n.Others] = time.Now()
	}
	return err
}

func (c *Census) lacking(refs []history.Ref) []history.Ref {
	return slices.DeleteFunc(slices.Clone(refs), func(r history.Ref) bool { return !c.Shelf().Lacks(r) })
}

// repair fetches some pages of the days in which a peer differs, the newest day first. It reports whether those were all.
func (c *Census) repair(ctx context.Context, p cluster.Peer) (whole bool, _ error) {
	a, err := c.client.query(ctx, p, &request{Digest: true})
	if err != nil {
		return false, err
	}
	own, left := c.Shelf().Digests(), maxRepaired
	for _, day := range slices.Backward(slices.Sorted(maps.Keys(a.Days))) {
		digest := a.Days[day]
		if digest == own[day] || !c.copier.had[digest].IsZero() {
			continue
		}
		list, err := c.client.query(ctx, p, &request{List: &day})
		if err != nil {
			return false, err
		}
		wanted := c.lacking(list.Listed)
		some := wanted[:min(len(wanted), left)]
		all, err := c.fetch(ctx, p, some)
		if err != nil {
			return false, err
		}
		if all && len(some) == len(wanted) {
			c.copier.had[digest] = time.Now()
		}
		left -= max(len(some), listCost)
		if !all || left <= 0 || !c.store.takesMore() {
			c.copier.noteBehind(len(wanted) > 0)
			return false, nil
		}
	}
	return true, nil
}

// LacksHistoryOf reports whether this edge has yet to copy earlier pages from another. Of one that does not respond, it can
// copy none.
func (c *Census) LacksHistoryOf(ctx context.Context, edge string) bool {
	peers := c.o.Peers()
	i := slices.IndexFunc(peers, func(p cluster.Peer) bool { return p.Name() == edge })
	if i < 0 || c.role() != keepsAll {
		return false
	}
	lacks, err := c.lacksEarlier(ctx, peers[i])
	if err != nil {
		c.o.Log.Warn("an edge did not say what it has of the history of viewers", "peer", edge, "error", err)
	}
	return lacks
}

// lacksEarlier passes over the latest pages, of which some are always on their way.
func (c *Census) lacksEarlier(ctx context.Context, p cluster.Peer) (bool, error) {
	a, err := c.client.query(ctx, p, &request{Digest: true})
	if err != nil {
		return false, err
	}
	own := c.Shelf().Digests()
	isEarlier := func(r history.Ref) bool { return time.Since(time.Unix(r.Start, 0)) > r.Level.Length()+2*noticeTime }
	for day, digest := range a.Days {
		if digest == own[day] {
			continue
		}
		list, err := c.client.query(ctx, p, &request{List: &day})
		if err != nil || slices.ContainsFunc(c.lacking(list.Listed), isEarlier) {
			return err == nil, err
		}
	}
	return false, nil
}

func (c *copier) noteBehind(is bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if is {
		c.behind = time.Now()
	}
}

func (c *copier) isBehind() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.behind) < 2*step
}

// fetch gets pages from a peer. It ends early, and reports that, once too many wait for the disk.
func (c *Census) fetch(ctx context.Context, p cluster.Peer, refs []history.Ref) (all bool, _ error) {
	for len(refs) > 0 {
		some := refs[:min(len(refs), maxWant)]
		a, err := c.client.queryWithin(ctx, readTimeout, p, &request{Fetch: some})
		if err != nil {
			return false, err
		}
		if len(a.Fetched) == 0 || len(a.Fetched) > len(some) {
			return false, fmt.Errorf("it has sent %d of %d pages", len(a.Fetched), len(some))
		}
		for _, page := range a.Fetched {
			if page != nil {
				err = cmp.Or(err, c.accept(*page))
			}
		}
		refs = refs[len(a.Fetched):]
		if err != nil || len(refs) > 0 && !c.store.takesMore() {
			return false, err
		}
	}
	return true, nil
}

// accept takes another edge's page.
func (c *Census) accept(p history.Page) error {
	err := p.Check()
	if err == nil {
		c.store.shelve(p)
	}
	return err
}

// share responds to the part of a request that is about the pages of the history.
func (c *Census) share(ctx context.Context, q *request, a *response) (err error) {
	if q.Notice != nil {
		a.Notice = c.notice()
	}
	if q.Digests != nil { // it spreads the totals
		c.heed(q.Notice)
	}
	if q.Digest {
		a.Days = c.Shelf().Digests()
	}
	if q.List != nil {
		a.Listed = c.Shelf().RefsOf(*q.List)
	}
	if len(q.Offer) > 0 {
		a.Listed = c.lacking(q.Offer)
	}
	if q.Piece != nil {
		err = c.takePiece(q.Piece)
	}
	if len(q.Fetch) > 0 && err == nil {
		a.Fetched, err = c.store.pages(ctx, q.Fetch)
	}
	if q.Query != nil && err == nil {
		a.Result, err = c.readFor(ctx, q.Query)
	}
	return err
}
