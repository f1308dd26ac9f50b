package ledger

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/transport/web"

	"github.com/hashicorp/memberlist"
)

// Records are sent in three ways. Each is sent to every member's peer listener, through relays in a
// large cluster, and the response acknowledges it. Gossip carries it to members that this node cannot reach. And now and then
// two nodes exchange their whole states, and each sends the other what it lacks. Records that no
// member has any more are lost.

// exchangePath is the path on the peer listener. Package edge routes it to [Ledger.Exchange].
const exchangePath = "/-/ledger"

const (
	exchangeTime = 3 * time.Second // for one exchange
	exchanges    = 64              // with one member in a row, while there is progress
	tries        = 5               // for a member that cannot be reached
	firstPause   = 100 * time.Millisecond
	appliedTime  = 2 * time.Second // to apply the records of a request before it is acknowledged
)

// A source is how a record was received.
type source uint8

const (
	fromSelf source = iota
	fromGossip
	fromState
	fromPeer
	sources
)

func (s source) String() string { return [...]string{"self", "gossip", "state", "peer"}[s] }

// broadcast is a [memberlist.Broadcast] that no other one replaces.
type broadcast []byte

// Invalidates implements [memberlist.Broadcast].
func (broadcast) Invalidates(memberlist.Broadcast) bool { return false }

// Message implements [memberlist.Broadcast].
func (b broadcast) Message() []byte { return b }

// Finished implements [memberlist.Broadcast].
func (broadcast) Finished() {}

// UniqueBroadcast implements [memberlist.UniqueBroadcast].
func (broadcast) UniqueBroadcast() {}

// Receive handles a gossip message. It does not keep p.
func (l *Ledger) Receive(p []byte) {
	switch {
	case len(p) > maxPacket:
		l.refuse("large", fmt.Errorf("a message of %d bytes", len(p)))
	case len(p) == 0 || p[0] != messageRecord:
		l.refuse("unknown", errors.New("unknown kind of message"))
	default:
		r, err := parseRecord(p[1:])
		if err != nil {
			l.refuse("form", err)
			return
		}
		if l.receiveAll(update{records: []Record{r}}, fromGossip) {
			l.sync(r.Node) // it has what is missing
		}
	}
}

// Broadcasts returns gossip messages to send, as [memberlist.Delegate] needs them.
func (l *Ledger) Broadcasts(overhead, limit int) [][]byte {
	return l.queue.GetBroadcasts(overhead, limit)
}

// State returns the whole state, for [Ledger.Merge] of another node.
func (l *Ledger) State() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state(nil, maxState)
}

// Merge handles the state of another node.
func (l *Ledger) Merge(p []byte) {
	s, err := parseState(p)
	if err != nil {
		l.refuse("form", err)
		return
	}
	if l.receiveAll(s, fromState) {
		l.sync(s.from)
	}
}

// refuse counts an invalid message, and logs it once a minute.
func (l *Ledger) refuse(why string, err error) {
	l.metrics.refused.WithLabelValues(why).Inc()
	l.faults.Logger(l.log, why, "", time.Minute).Warn("gossip refused", "reason", why, "error", err)
}

// receiveAll handles the records and the progress of another node. It reports whether records are
// missing that it may have.
func (l *Ledger) receiveAll(s update, how source) (missing bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return false
	}
	for _, m := range s.marks {
		if r := l.runOf(m.id); r != nil && m.first > r.received+1 {
			l.skipLost(m.id, r, m.first)
		}
	}
	for _, rec := range s.records {
		id := runID{rec.Node, rec.Run}
		r := l.runOf(id)
		switch {
		case r == nil || rec.Seq <= r.received:
		case rec.Seq == r.received+1:
			l.metrics.records[how].Inc()
			l.accept(id, r, rec)
		case l.early < maxEarly:
			if r.early == nil {
				r.early = map[uint64]Record{}
			}
			if _, again := r.early[rec.Seq]; !again {
				r.early[rec.Seq] = rec
				l.early++
				l.metrics.records[how].Inc()
			}
			missing = true
		default:
			missing = true
		}
	}
	for _, m := range s.marks {
		if r := l.runs[m.id]; r != nil && r.received < m.received {
			missing = true
		}
	}
	l.acknowledged(s)
	l.apply()
	return missing
}

// acknowledged notes the progress of another node. The caller holds l.mu.
func (l *Ledger) acknowledged(s update) {
	if s.from == "" || s.from == l.opts.Name {
		return
	}
	acks := make(map[runID]uint64, len(s.marks))
	for _, m := range s.marks {
		acks[m.id] = m.applied
	}
	l.acks[s.from] = acks
	if len(l.acks) > 2*maxRuns {
		for name := range l.acks {
			if l.opts.Members.Peer(name) == nil {
				delete(l.acks, name)
			}
		}
	}
	l.signal()
}

// sync exchanges records with a member until it has applied all that were received here. It does
// nothing if that is running already.
func (l *Ledger) sync(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || l.syncing[name] || name == l.opts.Name {
		return
	}
	l.syncing[name] = true
	l.work.Go(func() {
		for n := 0; n < tries && l.ctx.Err() == nil && l.opts.Members.Peer(name) != nil; n++ {
			if n > 0 {
				backoff.Sleep(l.ctx, backoff.Doubled(n-1, firstPause, time.Second))
			}
			if l.exchangeAll(l.ctx, name) == nil && l.finishSync(name) {
				return
			}
		}
		l.mu.Lock()
		delete(l.syncing, name) // gossip and the next exchange of states continue
		l.mu.Unlock()
	})
}

// finishSync ends a sync unless there are new records.
func (l *Ledger) finishSync(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.upToDate(name) {
		return false
	}
	delete(l.syncing, name)
	return true
}

// upToDate reports whether a member has applied all records that were received here. The caller
// holds l.mu.
func (l *Ledger) upToDate(name string) bool {
	acks := l.acks[name]
	for id, r := range l.runs {
		if acks[id] < r.received {
			return false
		}
	}
	return true
}

// exchangeAll exchanges records with a member as long as there is progress.
func (l *Ledger) exchangeAll(ctx context.Context, name string) error {
	for range exchanges {
		more, err := l.exchange(ctx, name)
		if err != nil || !more {
			return err
		}
	}
	return nil
}

// exchange sends a member the records that it lacks, and receives those that are missing here. More
// reports whether another exchange is needed. The member relays the records to those in group.
func (l *Ledger) exchange(ctx context.Context, name string, group ...string) (more bool, err error) {
	p := l.opts.Members.Peer(name)
	if p == nil {
		return false, fmt.Errorf("%s is not a reachable member", name)
	}
	ctx, cancel := context.WithTimeout(ctx, exchangeTime)
	defer cancel()
	l.mu.Lock()
	before := l.acks[name]
	body, sent := l.state(before, maxSend), l.marks()
	l.mu.Unlock()
	req := Letter(exchangePath, body)
	if len(group) > 0 {
		req.Header.Set(relayField, strings.Join(group, " "))
	}
	resp, err := p.Serve(ctx, req)
	if err != nil {
		return false, err
	}
	defer resp.Close()
	if resp.Status != http.StatusOK || resp.Body == nil {
		return false, fmt.Errorf("%s answers %d", name, resp.Status)
	}
	text, err := web.ReadAll(ctx, resp.Body, maxState)
	if err != nil {
		return false, err
	}
	s, err := parseState(text)
	if err != nil || s.from != name {
		l.refuse("form", fmt.Errorf("answer of %s: %w", name, errForm))
		return false, errForm
	}
	missing := l.receiveAll(s, fromPeer)
	if len(group) > 0 {
		l.relayed(group, resp.Get(relayField), sent)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	moved := slices.ContainsFunc(s.marks, func(m runProgress) bool { return m.applied > before[m.id] })
	return moved && (missing || !l.upToDate(name)), nil
}

// Exchange answers the request of another node's exchange, once its records are applied here.
func (l *Ledger) Exchange(ctx context.Context, req *web.Request) (*web.Response, error) {
	body, err := ReadLetter(req, maxState)
	if err != nil {
		l.refuse("sum", err)
		return nil, err
	}
	s, err := parseState(body)
	if err != nil {
		l.refuse("form", err)
		return nil, &web.Error{Status: http.StatusBadRequest, Reason: "form", Err: err}
	}
	l.receiveAll(s, fromPeer)
	fields := []string{"Cache-Control", "no-store"}
	if group := req.Header.Get(relayField); group != "" {
		fields = append(fields, relayField, l.relay(ctx, group, s.marks))
	}
	l.awaitApplied(ctx, s)
	has := map[runID]uint64{}
	for _, m := range s.marks {
		has[m.id] = m.received
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return web.NewResponse(http.StatusOK, web.Bytes(l.state(has, maxState)), fields...), nil
}

// awaitApplied waits, for a moment, until all records that s names are applied, and remembers that
// they are.
func (l *Ledger) awaitApplied(ctx context.Context, s update) {
	ctx, cancel := context.WithTimeout(ctx, appliedTime)
	defer cancel()
	sum := uint64(0)
	for _, m := range s.marks {
		sum ^= m.id.sumOf(m.received)
	}
	for {
		l.mu.Lock()
		behind, busy := false, l.applying
		for _, m := range s.marks {
			r := l.runs[m.id]
			behind = behind || r != nil && r.applied < m.received
		}
		if !behind && !slices.Contains(l.knownSums, sum) {
			l.knownSums = append(l.knownSums[max(0, len(l.knownSums)-maxKnownSums+1):], sum)
		}
		changed := l.changed
		l.mu.Unlock()
		if !behind || !busy {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// A catchUp is one exchange that several callers wait for.
type catchUp struct {
	done chan struct{}
	err  error // set before done is closed
}

// Catch sends the named member all records that it lacks, and waits until it has applied them.
func (l *Ledger) Catch(ctx context.Context, name string) error {
	l.mu.Lock()
	before := l.catchUps[name] // it may have started before the latest records were received
	l.mu.Unlock()
	if before != nil {
		select {
		case <-before.done:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	l.mu.Lock()
	now := l.catchUps[name]
	if l.closed {
		l.mu.Unlock()
		return ErrClosed
	}
	if now == nil || now == before {
		now = &catchUp{done: make(chan struct{})}
		l.catchUps[name] = now
		l.work.Go(func() {
			now.err = l.exchangeAll(l.ctx, name)
			l.mu.Lock()
			if l.catchUps[name] == now {
				delete(l.catchUps, name)
			}
			l.mu.Unlock()
			close(now.done)
		})
	}
	l.mu.Unlock()
	select {
	case <-now.done:
		return now.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
