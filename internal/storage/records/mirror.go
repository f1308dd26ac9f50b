package records

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/problem"
	"weir/internal/transport/web"
)

const (
	peerTimeout = 30 * time.Second
	maxResponse = 32 << 20
	maxID       = 64
)

// A Mirror is a DB as a collection that both origins of a pair have (origin.Shared).
type Mirror struct {
	db     *DB
	pulled atomic.Bool

	pulling sync.Mutex  // is held through a pull or an adoption; guards peer
	peer    web.Handler // of the last pull
}

// Mirror returns the DB as a collection of a pair.
func (db *DB) Mirror() *Mirror { return &db.mirror }

// A hello is what a store says of itself to another.
type hello struct {
	identity
	Volatile bool          `json:"volatile,omitempty"`
	Age      time.Duration `json:"age"`                // since it was opened
	Knows    bool          `json:"knows,omitempty"`    // the other store is a member
	Read     cursor        `json:"read,omitzero"`      // of the other store's changes
	Stranger bool          `json:"stranger,omitempty"` // it is not adopted
}

// accepts reports whether a store has a reason to belong to another. One such reason is enough for both.
func (h hello) accepts(other hello) bool {
	return h.Knows || !h.Used || h.Volatile || h.WasPaired && other.WasPaired
}

// A page is the next changes, and the cursor of the last.
type page struct {
	Records []Record `json:"records"`
	End     cursor   `json:"end"`
}

// MirrorName is the name of the collection.
const MirrorName = "records"

// Name returns [MirrorName].
func (*Mirror) Name() string { return MirrorName }

// Digest changes whenever the peer has something new to pull or to judge.
func (m *Mirror) Digest() string {
	is, at, s := m.db.state()
	return fmt.Sprint(is.ID, "-", at.Position, "-", m.db.refusal() == nil, is.Marked, s.foreign, is.Accepted)
}

// Pulled reports whether the peer has been heard since the start, and all was merged that can be.
func (m *Mirror) Pulled() bool { return m.pulled.Load() }

// Lacks returns why the peer's changes are not taken, if they are not.
func (m *Mirror) Lacks() (bool, error) {
	if _, _, s := m.db.state(); s.peer != "" {
		return true, problem.New(problem.PeerStoreForeign, "", s.peer)
	}
	return false, nil
}

func (m *Mirror) hello(other string) (h hello, err error) {
	h.identity, _, _ = m.db.state()
	h.Volatile, h.Age, h.Stranger = m.db.opts.File == "", time.Since(m.db.opened), m.db.refusal() != nil
	err = m.db.view(func(t *txn) (err error) {
		h.Read, h.Knows, err = t.member(other)
		return err
	})
	return h, err
}

// helloTo also knows a store that has started from a [Fallback] of a member, which may be older than the pair.
func (m *Mirror) helloTo(other, former string) (hello, error) {
	h, err := m.hello(other)
	if err != nil || h.Knows || former == "" {
		return h, err
	}
	before, err := m.hello(former)
	h.Knows = before.Knows
	return h, err
}

// Serve answers a request of the peer's Pull.
func (m *Mirror) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	query, _ := url.ParseQuery(req.Query) // what is malformed is missing
	var body any
	var err error
	switch req.Path {
	case "/hello":
		body, err = m.helloTo(query.Get("id"), query.Get("former"))
	case "/changes":
		after, _ := strconv.ParseUint(query.Get("after"), 10, 63)
		body, err = m.changes(query.Get("id"), cursor{query.Get("run"), after})
	default:
		err = web.Errorf(http.StatusNotFound, "the records of a pair have no such path")
	}
	if errors.Is(err, ErrNotAdopted) {
		return web.NewResponse(http.StatusConflict, nil), nil
	}
	text, encodeErr := json.Marshal(body)
	if err = cmp.Or(err, encodeErr); err != nil {
		return nil, err
	}
	return web.NewResponse(http.StatusOK, web.Bytes(text), "Content-Type", "application/json"), nil
}

func (m *Mirror) changes(id string, after cursor) (p page, err error) {
	if is, _, _ := m.db.state(); id != is.ID {
		return p, web.Errorf(http.StatusServiceUnavailable, "the other origin's store has changed its identity")
	}
	stranger := m.db.refusal() != nil
	err = m.db.view(func(t *txn) (err error) {
		stranger = stranger || !t.has(after)
		if stranger {
			return nil
		}
		p.Records, err = t.changes(t.allKinds(), after.Position)
		if len(p.Records) > 0 {
			last := p.Records[len(p.Records)-1].Position
			p.End = cursor{t.runAt(last), last}
		}
		return err
	})
	if stranger {
		err = ErrNotAdopted
	}
	return p, err
}

func request(ctx context.Context, peer web.Handler, path string, query url.Values, into any) error {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	// Requests that block have connections of their own, so live segments never wait behind records.
	resp, err := peer.Serve(ctx, &web.Request{Method: http.MethodGet, Path: path, Query: query.Encode(), Blocks: true})
	if err != nil {
		return err
	}
	defer resp.Close()
	if resp.Status == http.StatusConflict {
		return ErrNotAdopted
	}
	if resp.Status != http.StatusOK || resp.Body == nil {
		return fmt.Errorf("the other origin responds with status %d", resp.Status)
	}
	text, err := web.ReadAll(ctx, resp.Body, maxResponse)
	if err == nil {
		err = json.Unmarshal(text, into)
	}
	if err != nil {
		return fmt.Errorf("read the other origin's response: %w", err)
	}
	return nil
}

// greet returns what the two stores say to each other. The caller holds m.pulling.
func (m *Mirror) greet(ctx context.Context) (ours, theirs hello, err error) {
	is, _, _ := m.db.state()
	if err := request(ctx, m.peer, "/hello", url.Values{"id": {is.ID}, "former": {is.Former}}, &theirs); err != nil {
		return ours, theirs, err
	}
	if theirs.ID == "" || len(theirs.ID) > maxID {
		return ours, theirs, errors.New("the other origin's store has no valid ID")
	}
	ours, err = m.hello(theirs.ID)
	return ours, theirs, err
}

// Pull merges the peer's changes, if the two stores belong together and the peer's is adopted.
func (m *Mirror) Pull(ctx context.Context, peer web.Handler) error {
	m.pulling.Lock()
	defer m.pulling.Unlock()
	m.peer = peer
	return m.pull(ctx)
}

// Sync pulls now, from the peer of the last Pull if there was one. It waits for another pull only until ctx is done.
func (m *Mirror) Sync(ctx context.Context) error {
	done := make(chan error, 1)
	go func() {
		defer close(done)
		m.pulling.Lock()
		defer m.pulling.Unlock()
		if m.peer != nil && ctx.Err() == nil {
			done <- m.pull(ctx)
		}
	}()
	select {
	case err := <-done:
		return cmp.Or(err, context.Cause(ctx))
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// pull does the work of Pull. The caller holds m.pulling.
func (m *Mirror) pull(ctx context.Context) error {
	ours, theirs, err := m.greet(ctx)
	if err != nil {
		return err
	}
	var restored, refused string
	if err := m.db.view(func(t *txn) error {
		if !t.has(theirs.Read) {
			restored = "store.dir was restored from a copy, and the other origin has seen later changes of it: " + adoptRemedy
		}
		return nil
	}); err != nil {
		return err
	}
	twins := ours.ID == theirs.ID
	if twins && ours.Age < theirs.Age {
		restored = "store.dir is a copy of the other origin's: " + adoptRemedy
	}
	m.db.find(func(s *standing) { s.restored = restored })

	foreign := !twins && !ours.accepts(theirs) && !theirs.accepts(ours)
	switch {
	case foreign:
		refused = "the two origins' stores (store.dir) were never a pair, and each has records of its own. Correct the store.dir that is wrong, " +
			"or run weir store adopt against the origin that is to yield where they differ"
	case theirs.Stranger || twins && restored == "":
		err = ErrNotAdopted
	default:
		if !ours.Knows { // before the first record, which makes a blank store a used one
			err = m.db.update(func(t *txn) error { t.is.WasPaired = false; return t.admit(theirs.ID) })
		}
		if err == nil {
			err = m.merge(ctx, theirs.ID, ours.Read, m.db.refusal() != nil, true)
		}
		if err == nil {
			err = m.db.shareBirth(theirs.identity)
		}
	}
	if errors.Is(err, ErrNotAdopted) {
		refused, err = "its store (store.dir) is foreign, or was restored from a copy: run weir store adopt against that origin", nil
	}
	if err == nil {
		m.db.find(func(s *standing) { s.peer, s.foreign = refused, foreign })
		m.pulled.Store(true)
	}
	return err
}

// merge takes in the changes of the peer's store after a cursor. With note, it stores how far it has come.
func (m *Mirror) merge(ctx context.Context, id string, after cursor, yield, note bool) error {
	for {
		var p page
		query := url.Values{"id": {id}, "run": {after.Run}, "after": {strconv.FormatUint(after.Position, 10)}}
		if err := request(ctx, m.peer, "/changes", query, &p); err != nil || len(p.Records) == 0 {
			return err
		}
		if p.End.Position <= after.Position || len(p.End.Run) > maxID {
			return errors.New("the other origin's changes do not advance")
		}
		after = p.End
		if err := m.db.update(func(t *txn) error {
			if err := t.merge(p.Records, yield); err != nil || !note {
				return err
			}
			return t.putJSON(membersBucket, id, after)
		}); err != nil {
			return err
		}
	}
}

// yield merges all of the peer's changes, which win, and returns the ID of its store. The caller holds m.pulling.
func (m *Mirror) yield(ctx context.Context) (id string, _ error) {
	ours, theirs, err := m.greet(ctx)
	if err == nil {
		err = m.merge(ctx, theirs.ID, ours.Read, true, false) // it is no member before all is merged
	}
	if err != nil {
		return "", &web.Error{Status: http.StatusServiceUnavailable, Reason: "peer", Err: fmt.Errorf("read the other origin's records: %w", err)}
	}
	return theirs.ID, nil
}
