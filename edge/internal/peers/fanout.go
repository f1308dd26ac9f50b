package peers

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"

	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

const (
	maxFanout      = 16 // edges to which one edge sends one object
	minRelays      = 4  // of those, however many zones ask a shield
	referredRelays = 3  // relays that a referral names

	// receiverFor is how long an edge counts as a receiver after its last request. It is longer than the
	// time between two versions of a playlist, so that all versions take the same tree.
	receiverFor = 30 * time.Second
	// maxFanoutKeys bounds each generation of a fanout. With more keys, the oldest are forgotten sooner.
	maxFanoutKeys = 1 << 14
	maxReceivers  = 1024 // of one key, with those that cannot be referred
)

// AsksRelay reports whether a peer's request asks this edge as a relay. Once Admit has accepted it, the
// object may be fetched from other edges of the zone.
func AsksRelay(req *web.Request) bool {
	depth, names := parseTreeField(req.Header.Get(request.TreeField))
	return len(names) == 1 && depth > depthOwner
}

// Admit decides on a peer's request for the object with that owner key. It returns the refusal, or else
// done, which the caller calls once it has the head of the response.
func (p *Stage) Admit(req *web.Request, key string) (refusal *web.Response, done func()) {
	done = func() {}
	depth, names := parseTreeField(req.Header.Get(request.TreeField))
	if len(names) != 1 {
		return nil, done // the request is not part of a tree
	}
	room := maxFanout - 1 // one place is the next owner's
	if depth > depthOwner {
		var ok bool
		if done, ok = p.waits.begin(key, wait{depth: depth}); !ok {
			return p.refer(&referral{}), nil
		}
	} else if shield, ok := p.opts.Cluster.(interface{ ShieldedZones() int }); ok {
		room = max(minRelays, room-shield.ShieldedZones())
	}
	if ref := p.fanout.add(key, receiver{name: names[0], depth: depth, asked: time.Now()}, room); ref != nil {
		done()
		return p.refer(ref), nil
	}
	if depth > depthOwner {
		p.metrics.referrals.WithLabelValues("accepted").Inc()
	}
	return nil, done
}

// refer returns the response for a referral.
func (p *Stage) refer(ref *referral) *web.Response {
	p.metrics.referrals.WithLabelValues("sent").Inc()
	return web.NewResponse(http.StatusTemporaryRedirect, nil, request.NodeField, p.opts.Node, request.RefusedField, reasonReferred,
		request.TreeField, treeField(ref.depth, ref.relays...))
}

// A fanout remembers to which edges this one has lately sent each object. It has two generations, and
// forgets a key that was not requested in either.
type fanout struct {
	mu       sync.Mutex // guards the fields below
	now, old generation
}

type generation struct {
	began     time.Time
	receivers map[uint64][]receiver // by hash of the key
	most      int                   // receivers of one key
}

// A receiver is an edge that gets an object from this one. At a depth above 0 it is a relay.
type receiver struct {
	name  string
	depth int
	asked time.Time
}

// add records that r receives the object with that key. If room relays do so already, it returns a
// referral to them instead.
func (f *fanout) add(key string, r receiver, room int) *referral {
	id := xxhash.Sum64String(key)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.age(r.asked)
	all, ok := f.now.receivers[id]
	if !ok {
		all = f.old.receivers[id]
	}
	all = slices.DeleteFunc(all, func(o receiver) bool { return r.asked.Sub(o.asked) > receiverFor })
	relays := 0
	for _, o := range all {
		relays += min(o.depth, 1)
	}
	var ref *referral
	switch i := slices.IndexFunc(all, func(o receiver) bool { return o.name == r.name }); {
	case i >= 0 && all[i].depth > depthDirect && r.depth == depthDirect: // a relay requests the rest of a body
	case i >= 0 && (all[i].depth > depthDirect || r.depth == depthDirect || relays < room):
		all[i].depth, all[i].asked = r.depth, r.asked
	case r.depth > depthDirect && relays >= room:
		ref = referTo(all, r)
	case len(all) < maxReceivers:
		r.name = strings.Clone(r.name)
		all = append(all, r)
	}
	f.now.receivers[id], f.now.most = all, max(f.now.most, len(all))
	return ref
}

// age begins a new generation when it is time. The caller holds f.mu.
func (f *fanout) age(now time.Time) {
	age := now.Sub(f.now.began)
	if age < receiverFor && len(f.now.receivers) < maxFanoutKeys {
		return
	}
	f.old, f.now = f.now, generation{began: now, receivers: map[uint64][]receiver{}}
	if age >= 2*receiverFor {
		f.old = generation{}
	}
}

// most returns the most edges to which this one has lately sent one object.
func (f *fanout) most() float64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.age(time.Now())
	return float64(max(f.now.most, f.old.most))
}

// referTo chooses relays for r by rendezvous hashing. So r gets the same ones for each version of a
// playlist, and the receivers of a relay that is lost spread over the others.
func referTo(all []receiver, r receiver) *referral {
	type choice struct {
		name  string
		score uint64
	}
	choices, depth := make([]choice, 0, maxFanout), r.depth
	for _, o := range all {
		if o.depth > depthDirect {
			choices, depth = append(choices, choice{o.name, xxhash.Sum64String(r.name + " " + o.name)}), max(depth, o.depth)
		}
	}
	slices.SortFunc(choices, func(a, b choice) int { return cmp.Compare(a.score, b.score) })
	ref := &referral{depth: depth + 1}
	for _, c := range choices[:min(len(choices), referredRelays)] {
		ref.relays = append(ref.relays, c.name)
	}
	return ref
}
