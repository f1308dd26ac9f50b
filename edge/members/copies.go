package members

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"sync"
	"time"

	"weir/edge/cluster"
	"weir/internal/base/backoff"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

// copyParameter turns a request for SessionsPath into one for an edge's copy of that subscriber.
const copyParameter = "copy_of"

// copyInterval is the pause before an edge whose copy differs is asked again.
const copyInterval = 100 * time.Millisecond

// markOf stands for a link and a suspension between edges. It is too short to reveal the link.
func markOf(link string, suspended bool) string {
	sum := sha256.Sum256(fmt.Append(nil, link, suspended))
	return fmt.Sprintf("%x", sum[:4])
}

// ownMark returns "" if this edge does not know the subscriber.
func (l *SessionList) ownMark(name string) string {
	a := l.Subscriber(name)
	if a == nil {
		return ""
	}
	return markOf(subscriber.LinkPrefix+a.Code, a.Suspended)
}

// A copyState is an edge's response about its copy of a subscriber.
type copyState struct {
	Mark string `json:"mark"`
	Off  bool   `json:"off"` // it admits no subscribers
}

func (l *SessionList) ownCopy(name string) copyState {
	if l.Subscriber == nil {
		return copyState{Off: true}
	}
	return copyState{Mark: l.ownMark(name)}
}

// AwaitSubscriber waits until the copies of all edges have a subscriber's link and suspension, or ctx is done. It returns
// which do.
func (l *SessionList) AwaitSubscriber(ctx context.Context, name, link string, suspended bool) []cluster.Ack {
	want := markOf(link, suspended)
	await := func(ack *cluster.Ack, read func() (copyState, error)) {
		for {
			state, err := read()
			if err != nil {
				l.Log.Debug("an edge did not confirm a subscriber's change", "peer", ack.Member, "error", err)
			}
			ack.Done = err == nil && (state.Off || state.Mark == want)
			if ack.Done || !backoff.Sleep(ctx, copyInterval) {
				return
			}
		}
	}
	peers := l.Peers()
	acks := make([]cluster.Ack, len(peers)+1)
	var all sync.WaitGroup
	for i, p := range peers {
		acks[i].Member = p.Name()
		all.Go(func() { await(&acks[i], func() (copyState, error) { return fetchCopy(ctx, p, name) }) })
	}
	own := &acks[len(peers)]
	own.Member = l.Edge
	await(own, func() (copyState, error) { return l.ownCopy(name), nil })
	all.Wait()
	return acks
}

func fetchCopy(ctx context.Context, p cluster.Peer, name string) (state copyState, err error) {
	query := url.Values{copyParameter: {name}}
	text, _, err := web.Fetch(ctx, p, &web.Request{Method: http.MethodGet, Path: SessionsPath, Query: query.Encode()}, maxSessionsText)
	if err != nil {
		return state, err
	}
	err = json.Unmarshal(text, &state)
	return state, err
}
