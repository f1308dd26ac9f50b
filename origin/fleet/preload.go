package fleet

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"weir/internal/transport/web"
)

// Before a planned move, the channel's next encoder opens its input while the present one is still on air. So viewers do
// not wait for the source, and a node that cannot read it does not get the channel.

// Inputs are those of a node's encoder.
type Inputs interface {
	// CanShare reports whether a channel is on air here with an input that another node may read at the same time.
	CanShare(channel string) bool
	// Preload returns when an input of a channel delivers, and keeps that open for a while.
	Preload(ctx context.Context, channel string) error
}

const (
	// preloadWithin is how long an input may take. With twice respondWithin, it is less than clients of the API wait.
	preloadWithin = 9 * time.Second
	// respondWithin is how long a node may take beyond that.
	respondWithin = 2 * time.Second
)

var errStopping = errors.New("the node is stopping")

// A channelError is what a node says of one channel, as opposed to the failure of a whole request.
type channelError string

func (e channelError) Error() string { return string(e) }

// OfferInputs lets the fleet preload the node's inputs. It is called before the node runs.
func (f *Fleet) OfferInputs(in Inputs) {
	f.Offer(shares, forChannels(func(_ context.Context, channel string) error {
		if !in.CanShare(channel) {
			return errors.ErrUnsupported
		}
		return nil
	}))
	f.Offer(preloads, forChannels(func(ctx context.Context, channel string) error {
		ctx, cancel := context.WithTimeout(ctx, preloadWithin)
		defer cancel()
		defer context.AfterFunc(f.staying, cancel)()
		err := in.Preload(ctx, channel)
		if f.staying.Err() != nil {
			return errStopping
		}
		return err
	}))
}

// maxChannelList bounds the bytes of a request to [forChannels].
const maxChannelList = 1 << 20

// forChannels returns a handler that takes a list of channels, and calls do for all at once. It responds with a list of
// their errors, in which "" is a success.
func forChannels(do func(ctx context.Context, channel string) error) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		var channels []string
		if req.Body == nil || json.NewDecoder(io.LimitReader(req.Body, maxChannelList)).Decode(&channels) != nil {
			return nil, web.Errorf(http.StatusBadRequest, "the body is no list of channels")
		}
		failures := make([]string, len(channels))
		var calls sync.WaitGroup
		for i, channel := range channels {
			calls.Go(func() {
				if err := do(ctx, channel); err != nil {
					failures[i] = err.Error()
				}
			})
		}
		calls.Wait()
		return web.NewResponse(http.StatusOK, web.Bytes(encode(failures))), nil
	})
}

// preload has the next encoders of channels open their inputs, and refuses the moves where that fails or a next node group
// does not respond. A channel whose input does not deliver now has nothing to lose, and moves anyway.
func (f *Fleet) preload(ctx context.Context, moves []move) {
	leaving, coming := map[string][]string{}, map[string][]string{}
	for _, m := range moves {
		if m.to.Want.Cost > 0 && m.to.Encoder != m.from.Encoder {
			leaving[m.from.Encoder] = append(leaving[m.from.Encoder], m.channel)
		}
	}
	var calls sync.WaitGroup
	calls.Go(func() { f.refuseUnreachable(ctx, moves) })
	shared := f.callGroups(ctx, shares, leaving, respondWithin)
	calls.Wait()
	for i, m := range moves {
		err, offered := shared[m.channel]
		_, unshared := errors.AsType[channelError](err)
		switch {
		case !offered, unshared, m.refusal != "":
		case err != nil:
			moves[i].refusal = fmt.Sprintf("%s does not say whether it is on air: %v", m.from.Encoder, err)
		default:
			coming[m.to.Encoder] = append(coming[m.to.Encoder], m.channel)
		}
	}
	preloaded := f.callGroups(ctx, preloads, coming, preloadWithin+respondWithin)
	for i, m := range moves {
		if err := preloaded[m.channel]; err != nil {
			moves[i].refusal = fmt.Sprintf("%s cannot read its input: %v", m.to.Encoder, err)
		}
	}
}

// refuseUnreachable refuses the moves to node groups of which no node responds. One that has just died still has its lease.
func (f *Fleet) refuseUnreachable(ctx context.Context, moves []move) {
	if len(moves) == 0 {
		return
	}
	reached := map[string]bool{}
	for _, n := range f.Status(ctx).Nodes {
		if n.State != string(Dead) && n.Trouble == "" {
			reached[cmp.Or(n.Pair, n.Name)] = true
		}
	}
	for i, m := range moves {
		for _, group := range []string{m.to.Origin, m.to.Encoder} {
			if !reached[group] {
				moves[i].refusal = group + " cannot be reached (weir fleet status)"
			}
		}
	}
}

// callGroups has node groups serve [forChannels], each for its list, and returns the results by channel. In a pair, one success
// is enough. A dead node gives no result.
func (f *Fleet) callGroups(ctx context.Context, s Service, channels map[string][]string, within time.Duration) map[string]error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	v, results := f.view.Load(), map[string]error{}
	var mu sync.Mutex // guards results
	var calls sync.WaitGroup
	for group, names := range channels {
		for _, node := range v.nodesOf(group) {
			if v.state(node) == Dead {
				continue
			}
			calls.Go(func() {
				errs := f.callNode(ctx, node, s, names)
				mu.Lock()
				defer mu.Unlock()
				for i, err := range errs {
					if _, has := results[names[i]]; !has || err == nil {
						results[names[i]] = err
					}
				}
			})
		}
	}
	calls.Wait()
	return results
}

// callNode returns a result for each channel.
func (f *Fleet) callNode(ctx context.Context, node string, s Service, channels []string) []error {
	var h web.Handler = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		return f.Send(ctx, node, s, req)
	})
	if own := f.services[s]; own != nil && node == f.o.Name {
		h = own
	}
	req := &web.Request{Method: http.MethodPost, Path: "/", Body: bytes.NewReader(encode(channels))}
	text, _, err := web.Fetch(ctx, h, req, maxPlacements)
	var failures []string
	if err == nil && (json.Unmarshal(text, &failures) != nil || len(failures) != len(channels)) {
		err = fmt.Errorf("the response of node %s cannot be read", node)
	}
	errs := make([]error, len(channels))
	for i := range errs {
		errs[i] = err
		if err == nil && failures[i] != "" {
			errs[i] = channelError(failures[i])
		}
	}
	return errs
}

// preloadBeforeStop is how long inputs may delay a stop.
const preloadBeforeStop = 3 * time.Second

// PrepareToLeave has other nodes open the inputs of the channels that [Fleet.Leave] will give them. Those move also where
// that fails. From now on this node refuses to preload, so nodes that stop together do not wait for each other.
func (f *Fleet) PrepareToLeave(ctx context.Context) {
	f.stopStaying()
	ctx, cancel := context.WithTimeout(ctx, preloadBeforeStop)
	defer cancel()
	if v := f.view.Load(); v.pulse.holds() {
		moves, _ := v.movesOff(f.o.Name)
		f.preload(ctx, moves)
	}
}
