package profiles

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"weir/edge/cluster"
	"weir/edge/internal/request"
	"weir/internal/base/backoff"
	"weir/internal/protocol/profile"
)

const (
	// keeperKey is the same for all codes, so that one edge counts all attempts of a subscriber.
	keeperKey = "logins by code"

	// The edge calls the keeper keeperBurst times at once, and then once in keeperEvery. [meetings.originEvery] is the
	// same for each origin.
	keeperBurst, originBurst = 4, 2
	keeperEvery              = 500 * time.Millisecond

	loginTimeout  = 2 * time.Second // for another node
	loginPatience = 6 * time.Second // for a call's turn and its result
	// fewCodes is up to how many codes an edge holds each poll back until it has news.
	fewCodes = 16
)

var errNoHolder = errors.New("it is no longer configured")

// meetings brings televisions and phones together that have reached different edges. Codes are held by this edge, by some
// origins, which edges without a cluster share, and by one edge of the cluster, which outlasts the origins. One of them is
// enough, and each has its own lane, so that none delays another.
type meetings struct {
	logins  *profile.Logins
	origins *origins
	keeper  func(key string) (keeper cluster.Peer, self bool)

	toOrigins [maxOrigins]*lane // in the order of holders
	toKeeper  *lane
}

func newMeetings(o *Options, origins *origins) *meetings {
	m := &meetings{logins: profile.NewLogins(), origins: origins, keeper: o.Keeper}
	edge := rand.Uint64()
	for i := range m.toOrigins {
		m.toOrigins[i] = newLane(edge, m.logins, originBurst, m.originEvery, func(ctx context.Context, c *profile.Call) (profile.Reply, error) {
			return m.sendToOrigin(ctx, i, c)
		})
	}
	m.toKeeper = newLane(edge, m.logins, keeperBurst, func() time.Duration { return keeperEvery }, m.sendToKeeper)
	return m
}

// run makes the calls until ctx is done.
func (m *meetings) run(ctx context.Context) {
	var running sync.WaitGroup
	for _, l := range m.toOrigins {
		running.Go(func() { l.run(ctx) })
	}
	m.toKeeper.run(ctx)
	running.Wait()
}

// holders returns the origins that hold codes. Edges that have the same origins choose the same ones.
func (m *meetings) holders() []request.Origin {
	all := slices.SortedFunc(slices.Values(m.origins.list()), func(a, b request.Origin) int { return cmp.Compare(a.Name, b.Name) })
	return all[:min(len(all), maxOrigins)]
}

func (m *meetings) holderCount() int { return min(len(m.origins.list()), maxOrigins) }

func (m *meetings) hasManyCodes() bool { return m.logins.Len() > fewCodes }

// awaitWave waits for a first request. Televisions that log in by code come in waves, so among many it waits for the next ones too.
func (m *meetings) awaitWave(ctx context.Context, first <-chan struct{}) {
	select {
	case <-first:
	case <-ctx.Done():
	}
	if m.hasManyCodes() {
		backoff.Sleep(ctx, gather)
	}
}

// originEvery is longer than the time in which a busy edge's reads come round to each origin, and take its codes along.
func (m *meetings) originEvery() time.Duration { return time.Duration(1+m.holderCount()) * readEvery }

func (m *meetings) sendToOrigin(ctx context.Context, i int, c *profile.Call) (profile.Reply, error) {
	all := m.holders()
	if i >= len(all) {
		return profile.Reply{}, errNoHolder
	}
	return m.origins.send(ctx, all[i], loginTimeout, c)
}

func (m *meetings) sendToKeeper(ctx context.Context, c *profile.Call) (profile.Reply, error) {
	keeper, self := m.keeper(keeperKey)
	if self || keeper == nil {
		return profile.Reply{}, errNoHolder
	}
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	return profile.Send(ctx, keeper, "", c)
}

// lanes returns those that lead to a node now.
func (m *meetings) lanes() []*lane {
	all := slices.Clone(m.toOrigins[:m.holderCount()])
	if keeper, self := m.keeper(keeperKey); !self && keeper != nil {
		all = append(all, m.toKeeper)
	}
	return all
}

// board returns what a call to an origin can take along within room bytes, or nil. The caller ends it by [lane.alight].
func (m *meetings) board(origin string, room int) *trip {
	i := slices.IndexFunc(m.holders(), func(o request.Origin) bool { return o.Name == origin })
	if i < 0 {
		return nil
	}
	return m.toOrigins[i].board(room)
}

// start tells the other nodes of a new code. It waits for that only if they expect no lag.
func (m *meetings) start(ctx context.Context, shown profile.Login) {
	m.logins.Show(shown)
	m.tell(ctx, func(l *lane, done chan<- bool) bool { return l.start(shown, done) })
}

// poll returns the link that was confirmed for a code, or nil. Among many codes it responds from what the edge knows, and
// has the next calls bring that up to date. A device that the edge has not seen before may never return, so it waits for them.
func (m *meetings) poll(ctx context.Context, shown profile.Login) (link []byte) {
	link, known := m.logins.Show(shown)
	if link != nil {
		return link
	}
	waits := !known || !m.hasManyCodes()
	m.tell(ctx, func(l *lane, done chan<- bool) bool { return l.poll(shown, waits, done) })
	link, _ = m.logins.Show(shown)
	return link
}

// tell gives each lane an errand, which reports whether the lane will send its result. It waits for the first that succeeds.
func (m *meetings) tell(ctx context.Context, errand func(*lane, chan<- bool) bool) {
	lanes := m.lanes()
	done := make(chan bool, len(lanes))
	expected := 0
	for _, l := range lanes {
		if errand(l, done) {
			expected++
		}
	}
	collect(ctx, done, expected, func(succeeded bool) bool { return succeeded })
}

// confirm succeeds if any node knows the code. If a busy edge may have yet to tell of it, it tries once more.
func (m *meetings) confirm(ctx context.Context, c profile.Login) error {
	verdict := m.attempt(ctx, c)
	if verdict.Lag > 0 && backoff.Sleep(ctx, min(verdict.Lag, profile.MaxLag)) {
		c.Again = true
		verdict = m.attempt(ctx, c)
	}
	return verdict.Err()
}

// attempt returns the verdict of all nodes. Those that count the attempts at all edges come first, so that a further edge
// gives nobody further attempts. The others still receive a confirmation that one has accepted.
func (m *meetings) attempt(ctx context.Context, c profile.Login) profile.Verdict {
	lanes := m.lanes()
	verdicts := make(chan profile.Verdict, len(lanes))
	for _, l := range lanes {
		l.confirm(c, verdicts)
	}
	var others profile.Verdict
	collect(ctx, verdicts, len(lanes), func(v profile.Verdict) bool {
		others = profile.Verdict{Accepted: v.Accepted, Blocked: max(others.Blocked, v.Blocked), Lag: max(others.Lag, v.Lag)}
		return v.Accepted
	})
	if !others.Accepted && others.Blocked > 0 {
		return profile.Verdict{Blocked: others.Blocked}
	}
	own := m.logins.Confirm(c)
	switch {
	case others.Accepted || own.Accepted:
		return profile.Verdict{Accepted: true}
	case own.Blocked > 0:
		return own
	}
	return profile.Verdict{Lag: max(others.Lag, own.Lag)}
}

// collect passes up to n results on, until one is enough or loginPatience is over.
func collect[T any](ctx context.Context, results <-chan T, n int, isEnough func(T) bool) {
	if n == 0 {
		return
	}
	patience := time.After(loginPatience)
	for range n {
		select {
		case result := <-results:
			if isEnough(result) {
				return
			}
		case <-patience:
			return
		case <-ctx.Done():
			return
		}
	}
}
