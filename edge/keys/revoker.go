package keys

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/edge/cluster"
	"weir/edge/internal/fanout"
	"weir/internal/base/backoff"
	"weir/internal/base/loop"
	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
	"weir/internal/transport/web"
	"weir/token"
)

// RevocationsPath is where other edges pull all revocations, on the peer listener: the cluster
// remembers only the latest records, and an edge that joins needs those of weeks ago too.
const RevocationsPath = "/-/revocations"

const (
	maxRevocationsText = 64 << 20        // bytes of all of them in JSON
	maxSources         = 8               // edges that one pulls from
	pullInterval       = time.Second     // between looks for edges that joined
	pullTimeout        = 5 * time.Second // for one edge
	saveTimeout        = 2 * time.Second // for the disk, before a revocation is reported as not saved

	// An edge that starts waits for the others' revocations for startWait at most, and meanwhile looks for
	// edges every startInterval.
	startWait     = 3 * time.Second
	startInterval = 100 * time.Millisecond
)

// savesField is in the response to a pull if the edge keeps revocations in a file.
const savesField = "Weir-Saves"

// pullerField has the name of the edge that pulls.
const pullerField = "Weir-Puller"

// Ledger distributes records to all edges of a cluster.
type Ledger interface {
	Issue(ctx context.Context, kind byte, payload []byte) (cluster.Record, error)
	Await(ctx context.Context, r cluster.Record) []cluster.Ack
}

// Members are the other edges of a cluster.
type Members interface {
	Members() []cluster.Member
	Named(name string) cluster.Peer // nil: it is this edge, or cannot be reached now
}

// RevokerOptions configures a revoker. All but Log must be given.
type RevokerOptions struct {
	Revocations *Revocations
	Ledger      Ledger
	Log         *slog.Logger
}

// A Revoker revokes tokens on all edges of a cluster, and learns from the others what they revoked.
type Revoker struct {
	*Revocations
	ledger Ledger
	log    *slog.Logger

	issuing sync.Mutex // one revocation after the other: the second applies after the first

	began  time.Time
	pulled atomic.Pointer[map[string]bool] // the edges that have responded to a pull since they joined: whether each has a file

	differing sync.Map    // when an edge that knows other revocations has pulled, by its name
	pulledBy  atomic.Bool // one was added
}

func NewRevoker(o RevokerOptions) *Revoker {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	r := &Revoker{Revocations: o.Revocations, ledger: o.Ledger, log: o.Log, began: time.Now()}
	r.pulled.Store(new(map[string]bool))
	return r
}

// Revoke revokes tokens on all edges, and waits for them until ctx is done. It returns what is in
// force now, which edges have applied it, and why it is not saved, unless another edge saves it.
// That is [api.ErrNoDirectory] if this edge has no file.
func (r *Revoker) Revoke(ctx context.Context, x token.Revocation) (_ token.Revocation, acks []cluster.Ack, unsaved, err error) {
	x, record, err := r.issue(x)
	if err != nil {
		return x, nil, nil, err
	}
	acks = r.ledger.Await(ctx, record)
	unsaved = r.saveNow() // also in a cluster: all edges may lose power at once
	if saves := *r.pulled.Load(); slices.ContainsFunc(acks, func(a cluster.Ack) bool { return saves[a.Member] }) {
		unsaved = nil
	}
	return x, acks, unsaved, nil
}

// saveNow is save for an operator who waits.
func (r *Revoker) saveNow() error {
	if r.o.file() == "" {
		return api.ErrNoDirectory
	}
	_, err := disk.Within(context.Background(), nil, saveTimeout, func() (any, error) { return nil, r.save() })
	return err
}

// Starting reports whether an edge that has just started still waits for the revocations of the others.
func (r *Revoker) Starting() bool {
	return len(*r.pulled.Load()) == 0 && time.Since(r.began) < startWait
}

// AwaitFirst returns when an edge that has started without a file has the revocations of another, or has waited long enough.
// It has the file written even if there are none, so that a restart does not wait. [Revoker.Pull] has to run meanwhile.
func (r *Revoker) AwaitFirst() {
	if r.hadFile {
		return
	}
	for r.Starting() {
		time.Sleep(startInterval / 10)
	}
	r.retry()
}

// issue gives x its place after all that is known, and distributes it.
func (r *Revoker) issue(x token.Revocation) (_ token.Revocation, record cluster.Record, err error) {
	r.issuing.Lock()
	defer r.issuing.Unlock()
	if x, err = r.Set.Next(x, time.Now()); err != nil {
		return x, record, err
	}
	payload, err := json.Marshal(x)
	if err != nil {
		return x, record, err
	}
	record, err = r.ledger.Issue(context.Background(), RevocationRecord, payload) // not ctx: applying it is not abandoned halfway
	if err != nil && len(payload) > cluster.MaxPayload {
		return x, record, api.BadRequest("%s: too long: as JSON the revocation has more than %d bytes", x.By, cluster.MaxPayload)
	}
	if err != nil {
		err = &web.Error{Status: http.StatusServiceUnavailable, Reason: "closing", Err: err}
	}
	return x, record, err
}

// All returns what is in force.
func (r *Revoker) All() []token.Revocation { return r.Set.All(time.Now()) }

// Pull requests all revocations from some other edges, until ctx is done. Pulling from one alone would
// not do: it may have been started a moment ago itself. An edge that finds a puller's revocations to
// differ pulls from that one in turn, and an edge that has learned any pulls from its sources again. So
// what one edge knows reaches all, and edges that agree send nothing.
func (r *Revoker) Pull(ctx context.Context, m Members) error {
	lost, learned := r.lost.Load(), false
	for {
		before, pulled := *r.pulled.Load(), map[string]bool{}
		again := learned || r.lost.Load() != lost
		lost, learned = r.lost.Load(), false
		pull := func(peer cluster.Peer, self string) {
			dropped := r.Set.Dropped()
			saves, added, err := r.pullFrom(ctx, peer, self)
			learned = learned || added > 0 && r.Set.Dropped() == dropped // two full edges would displace each other's for ever
			if err != nil {
				r.log.Debug("an edge did not send its revocations", "peer", peer.Name(), "error", err)
			} else if self != "" {
				pulled[peer.Name()] = saves
			}
		}
		all := m.Members()
		self, peers := sourcesAmong(all, m.Named, before)
		for _, peer := range peers {
			if saves, ok := before[peer.Name()]; ok && !again {
				pulled[peer.Name()] = saves
			} else {
				pull(peer, self)
			}
		}
		r.pulled.Store(&pulled)
		r.differing.Range(func(name, since any) bool {
			peer := m.Named(name.(string))
			if peer != nil || time.Since(since.(time.Time)) > time.Minute { // gossip may not have reported it yet
				r.differing.Delete(name)
			}
			if peer != nil {
				pull(peer, "") // unnamed, or two edges that never agree would pull for ever
			}
			return true
		})
		pause := pullInterval
		if r.Starting() {
			pause = startInterval
		}
		if !backoff.Sleep(ctx, loop.ToBeat(pause)) {
			return nil
		}
		// A look takes time in proportion to the members, so an idle edge of a large cluster looks less often.
		for n := len(all) / fanout.Direct; n > 0 && !learned && len(pulled) > 0 && !r.pulledBy.Swap(false); n-- {
			backoff.Sleep(ctx, loop.ToBeat(pullInterval))
		}
	}
}

// sourcesAmong returns this edge's name and the edges to pull from: the next two by name, which join all
// edges into a ring, then those that it has pulled from, then random ones, which make the ways short.
func sourcesAmong(all []cluster.Member, named func(string) cluster.Peer, pulled map[string]bool) (self string, peers []cluster.Peer) {
	if len(all) == 0 { // the cluster has not started, or has stopped
		return "", nil
	}
	at := max(slices.IndexFunc(all, func(m cluster.Member) bool { return m.Self }), 0)
	for i := range all {
		if peer := named(all[(at+i)%len(all)].Name); peer != nil { // nil: this edge, or one that cannot be reached now
			peers = append(peers, peer)
		}
	}
	for i := min(2, len(peers)); i < min(maxSources, len(peers)); i++ {
		j := slices.IndexFunc(peers[i:], func(p cluster.Peer) bool { _, ok := pulled[p.Name()]; return ok })
		if j < 0 {
			j = rand.IntN(len(peers) - i)
		}
		peers[i], peers[i+j] = peers[i+j], peers[i]
	}
	return all[at].Name, peers[:min(maxSources, len(peers))]
}

// pullFrom learns what another edge knows, and whether it has a file. Self is the name to pull back from; "": none.
func (r *Revoker) pullFrom(ctx context.Context, peer cluster.Peer, self string) (saves bool, added int, err error) {
	ctx, cancel := context.WithTimeout(ctx, pullTimeout)
	defer cancel()
	resp, err := peer.Serve(ctx, &web.Request{Method: http.MethodGet, Path: RevocationsPath, Query: digest(r.list()), Header: web.NewHeader(pullerField, self)})
	if err != nil {
		return false, 0, err
	}
	defer resp.Close()
	saves = resp.Header.Has(savesField)
	switch {
	case resp.Status == http.StatusNoContent: // it knows the same
		return saves, 0, nil
	case resp.Status != http.StatusOK || resp.Body == nil:
		return false, 0, fmt.Errorf("responded with %d", resp.Status)
	}
	text, err := web.ReadAll(ctx, resp.Body, maxRevocationsText)
	if err != nil {
		return false, 0, err
	}
	var all []token.Revocation
	if err := json.Unmarshal(text, &all); err != nil {
		return false, 0, err
	}
	added, err = r.addAll(all)
	if added > 0 {
		r.log.Debug("learned revocations from another edge", "peer", peer.Name())
	}
	return saves, added, err
}

// Serve responds to another edge that pulls. It sends a digest of what it knows.
func (r *Revoker) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	text := r.list()
	var fields []string
	if r.o.file() != "" {
		fields = []string{savesField, "?1"}
	}
	if req.Query == digest(text) {
		return web.NewResponse(http.StatusNoContent, nil, fields...), nil
	}
	if name := req.Header.Get(pullerField); name != "" {
		r.differing.Store(strings.Clone(name), time.Now())
		r.pulledBy.Store(true)
	}
	return web.NewResponse(http.StatusOK, web.Bytes(text), append(fields, "Content-Type", "application/json", "Cache-Control", "no-store")...), nil
}

func (r *Revoker) list() []byte { return revocationList(r.kept()) }

func digest(text []byte) string {
	sum := sha256.Sum256(text)
	return "known=" + hex.EncodeToString(sum[:])
}
