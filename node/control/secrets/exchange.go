package secrets

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/loop"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// PeerPath is where a node serves the others of its cluster, its pair or its fleet.
const PeerPath = "/-/secrets"

const (
	maxMessage = 32 << 20 // bytes
	// A node that has missed a change finds it within catchUpEvery, or within catchUpFirst of its start.
	catchUpEvery = 10 * time.Second
	catchUpFirst = time.Second
	// A message passes at most maxHops nodes. Each waits hopTime less than the one before it.
	maxHops = 3
	hopTime = 10 * time.Second
)

// A Neighbour sends a message to another node's [Keeper.Exchange], and returns the response. Only members of the service
// may be on that way: whoever has a former secret can open its successor.
type Neighbour func(ctx context.Context, m Message, response *Response) error

// A Group is the nodes that are reached in one way.
type Group struct {
	Name    string                      // the same on all nodes that have this group
	Members func() map[string]Neighbour // by their names
	// OneWay says that the members cannot ask this node, and may not know each other. So it has each of them catch up.
	OneWay bool
}

// A Message is what a node tells another.
type Message struct {
	Replacements []replacement `json:"replacements,omitempty"`
	Digest       string        `json:"digest"` // of the sender's ledger
	// Hops is how many more nodes it may pass. With 0 the sender only catches up, and needs no report.
	Hops  int      `json:"hops,omitempty"`
	Asked []string `json:"asked,omitempty"` // the groups that have it already
}

// A Response has the reports of a node and of those that it has passed a message on to.
type Response struct {
	Nodes        []api.NodeSecrets `json:"nodes,omitempty"`
	Replacements []replacement     `json:"replacements,omitempty"` // all, unless the sender has the same
	Digest       string            `json:"digest"`                 // of the ledger, with what the message has added
}

// Exchange takes a message in, and passes it on.
func (k *Keeper) Exchange(ctx context.Context, m Message) Response {
	var out Response
	if m.Hops > 0 {
		m.Hops = min(m.Hops, maxHops+1) - 1
		out.Nodes = k.spread(ctx, m)
	} else if len(m.Replacements) > 0 {
		_ = k.take(m.Replacements) // Warnings has the error
	}
	out.Digest = k.o.Ledger.digest()
	if out.Digest != m.Digest {
		out.Replacements = k.o.Ledger.list()
	}
	return out
}

// tell gives the ledger and further replacements to this node and to all that it reaches, and returns their reports, its own first.
func (k *Keeper) tell(ctx context.Context, news ...replacement) []api.NodeSecrets {
	return k.spread(ctx, Message{Replacements: append(news, k.o.Ledger.list()...), Hops: maxHops})
}

func (k *Keeper) spread(ctx context.Context, m Message) []api.NodeSecrets {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(m.Hops)*hopTime)
	defer cancel()
	failure := k.take(m.Replacements)
	m.Digest = k.o.Ledger.digest()
	groups := slices.DeleteFunc(slices.Clone(k.o.Groups), func(g Group) bool { return m.Hops == 0 || slices.Contains(m.Asked, g.Name) })
	members := map[string]Neighbour{}
	for _, g := range groups {
		if found := g.Members(); len(found) > 0 {
			maps.Copy(members, found)
			m.Asked = append(slices.Clip(m.Asked), g.Name)
		}
	}
	var mu sync.Mutex // guards others
	var others []api.NodeSecrets
	var calls sync.WaitGroup
	for name, send := range members {
		calls.Go(func() {
			response, err := k.ask(ctx, send, m)
			reports := response.Nodes
			if err != nil || len(reports) == 0 {
				reports = []api.NodeSecrets{{Name: name, Secrets: []api.Secret{}, Error: fmt.Sprintf("it does not respond: %v", err)}}
			}
			mu.Lock()
			defer mu.Unlock()
			others = append(others, reports...)
		})
	}
	calls.Wait()
	own := k.report()
	if failure != nil {
		own.Error = failure.Error()
	}
	others = slices.DeleteFunc(others, func(n api.NodeSecrets) bool { return n.ID == k.id })
	slices.SortFunc(others, func(a, b api.NodeSecrets) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
	others = slices.CompactFunc(others, func(a, b api.NodeSecrets) bool { return a.Name == b.Name && a.ID == b.ID })
	return append([]api.NodeSecrets{own}, others...)
}

// ask sends a message to one node, and takes in what that knows more.
func (k *Keeper) ask(ctx context.Context, send Neighbour, m Message) (Response, error) {
	var response Response
	if err := send(ctx, m, &response); err != nil {
		return Response{}, err
	}
	if len(response.Replacements) > 0 {
		_ = k.take(response.Replacements) // Warnings has the error
	}
	return response, nil
}

// catchUp keeps the ledger the same as those of a group, until ctx is done.
func (k *Keeper) catchUp(ctx context.Context, g Group) {
	for wait := catchUpFirst; backoff.Sleep(ctx, loop.ToBeat(wait)); {
		members := slices.Collect(maps.Values(g.Members()))
		if len(members) == 0 {
			wait = min(wait+catchUpFirst, catchUpEvery) // it may be about to join
			continue
		}
		wait = catchUpEvery
		if !g.OneWay {
			members = members[rand.N(len(members)):][:1]
		}
		all := k.reconcileAll(ctx, members)
		if !all && g.OneWay && len(k.o.Ledger.running(time.Now())) > 0 {
			wait = catchUpFirst // an origin that returns refuses the new pull key until it is told
		}
	}
}

// reconcileAll reports whether all members have responded.
func (k *Keeper) reconcileAll(ctx context.Context, members []Neighbour) bool {
	ctx, cancel := context.WithTimeout(ctx, hopTime)
	defer cancel()
	var failed atomic.Bool
	var calls sync.WaitGroup
	for _, send := range members {
		calls.Go(func() {
			if err := k.Reconcile(ctx, send); err != nil {
				failed.Store(true)
				k.o.Log.Debug("another node has not said which secrets were replaced", "error", err) // others warn that it is away
			}
		})
	}
	calls.Wait()
	return !failed.Load()
}

// Digest is the same on two nodes that have nothing to tell each other.
func (k *Keeper) Digest() string { return k.o.Ledger.digest() }

// Reconcile takes in what another node knows more, and gives it the ledger if it still lacks something.
func (k *Keeper) Reconcile(ctx context.Context, send Neighbour) error {
	response, err := k.ask(ctx, send, Message{Digest: k.o.Ledger.digest()})
	if digest := k.o.Ledger.digest(); err == nil && response.Digest != digest {
		_, err = k.ask(ctx, send, Message{Replacements: k.o.Ledger.list(), Digest: digest})
	}
	return err
}

// Serve responds to another node at [PeerPath]. The caller verifies that node.
func (k *Keeper) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	m, err := ReadMessage(req.Body)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(k.Exchange(ctx, m))
	if err != nil {
		return nil, err
	}
	return web.NewResponse(http.StatusOK, web.Bytes(text), "Content-Type", "application/json", "Cache-Control", "no-store"), nil
}

// ReadMessage reads the body of a request, which may be nil. It ignores the fields of later releases.
func ReadMessage(body io.Reader) (m Message, _ error) {
	if body == nil {
		body = http.NoBody
	}
	if err := json.NewDecoder(io.LimitReader(body, maxMessage)).Decode(&m); err != nil {
		return m, api.BadRequest("the message about secrets cannot be read: %w", err)
	}
	return m, nil
}

// Peer returns the neighbour whose [Keeper.Serve] a handler reaches.
func Peer(h web.Handler) Neighbour {
	return func(ctx context.Context, m Message, response *Response) error {
		text, err := json.Marshal(m)
		if err != nil {
			return err
		}
		req := &web.Request{Method: http.MethodPost, Path: PeerPath, Header: web.NewHeader("Content-Type", "application/json"), Body: bytes.NewReader(text), Blocks: true}
		answer, _, err := web.Fetch(ctx, h, req, maxMessage)
		if err != nil {
			return err
		}
		return json.Unmarshal(answer, response)
	}
}

// Away returns a neighbour that is known not to respond.
func Away() Neighbour {
	return func(context.Context, Message, *Response) error { return errAway }
}

var errAway = errors.New("it is away")
