package logouts

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
	"weir/internal/transport/upstream"
)

const (
	timeout      = 2 * time.Second  // of an exchange with one node
	retryEvery   = 5 * time.Second  // for a node that may lack a logout
	compareEvery = 30 * time.Second // for any other

	// An origin cannot call its edges and encoders. So they ask it before they accept a login, unless they have asked within
	// freshFor, and a logout is confirmed only after that long. They wait for askWithin at most.
	freshFor  = 500 * time.Millisecond
	askWithin = time.Second

	batch = 100 // logouts in one request
)

// ErrEarlierRelease is the error of a node that knows no shared logouts. COMPAT(1.2): such a node knows none.
var ErrEarlierRelease = errors.New("it runs an earlier release")

// A Link leads to another node.
type Link struct {
	// Send has the node's [Keeper.Exchange] respond.
	Send func(context.Context, api.Logouts) (api.Logouts, error)
	// OneWay says that the node cannot call this one.
	OneWay bool
}

// Away returns the link to a node that is known not to respond.
func Away() Link {
	return Link{Send: func(context.Context, api.Logouts) (api.Logouts, error) {
		return api.Logouts{}, errors.New("it is away")
	}}
}

// A linkState is what is known of the last exchange over a link.
type linkState struct {
	began time.Time
	done  chan struct{} // closed when it has ended

	// Of the last one that has ended:
	took  time.Duration
	told  string // the digest of what the node had then; "": it has failed
	ended bool
}

func (s *linkState) isRunning() bool {
	select {
	case <-s.done:
		return false
	default:
		return true
	}
}

// share gives the logouts to all linked nodes at once, and returns which have them.
func (k *Keeper) share(ctx context.Context) (confirmed int, unconfirmed map[string]error) {
	if k.o.Links == nil {
		return 0, nil
	}
	links := k.o.Links(true)
	unconfirmed = map[string]error{}
	var mu sync.Mutex // guards unconfirmed
	var calls sync.WaitGroup
	for name, link := range links {
		calls.Go(func() {
			if _, err := k.reconcile(ctx, link); err != nil {
				mu.Lock()
				defer mu.Unlock()
				unconfirmed[name] = err
			}
		})
	}
	calls.Wait()
	if len(links) > 0 || k.wasJustAsked() {
		backoff.Sleep(ctx, freshFor)
	}
	return len(links) - len(unconfirmed), unconfirmed
}

// wasJustAsked reports whether another node may still go by this one's last response.
func (k *Keeper) wasJustAsked() bool {
	last := k.asked.Load()
	return last != nil && time.Since(*last) < freshFor
}

// reconcile takes what another node knows more, and gives it what it lacks. It returns the digest of what that has then.
func (k *Keeper) reconcile(ctx context.Context, link Link) (told string, _ error) {
	ctx, cancel := context.WithTimeout(upstream.Polling(ctx), timeout)
	defer cancel()
	asked := k.set.list().Digest
	theirs, err := link.Send(ctx, api.Logouts{Digest: asked})
	switch {
	case err != nil:
		return "", err
	case theirs.Digest == "":
		return "", ErrEarlierRelease
	case theirs.Digest == asked:
		return asked, nil
	}
	refused := k.merge(theirs.Logouts, maxShared)
	known := make(map[api.Logout]bool, len(theirs.Logouts))
	for _, x := range theirs.Logouts {
		known[x] = true
	}
	own := k.set.list()
	lacking := slices.DeleteFunc(slices.Clone(own.Logouts), func(x api.Logout) bool { return known[x] })
	for some := range slices.Chunk(lacking, batch) {
		if _, err := link.Send(ctx, api.Logouts{Digest: own.Digest, Logouts: some}); err != nil {
			return "", err
		}
	}
	return own.Digest, refused
}

// round reconciles with the nodes that may lack a logout, and with those that it has not asked for some time.
func (k *Keeper) round(ctx context.Context) {
	own := k.set.list()
	k.reconcileSome(ctx, func(_ Link, last *linkState) (due, awaited bool) {
		due = time.Since(last.began) >= compareEvery || len(own.Logouts) > 0 && last.told != own.Digest
		return due, false
	})
}

// catchUp asks the nodes that cannot call this one, and after a start all. It does not wait for one that
// hangs.
func (k *Keeper) catchUp(ctx context.Context) {
	waiting := k.reconcileSome(context.WithoutCancel(ctx), func(link Link, last *linkState) (due, awaited bool) {
		asked := link.OneWay || !last.ended
		return asked && time.Since(last.began) >= freshFor, asked && last.took < askWithin
	})
	ctx, cancel := context.WithTimeout(ctx, askWithin)
	defer cancel()
	for _, done := range waiting {
		select {
		case <-done:
		case <-ctx.Done():
		}
	}
}

// reconcileSome starts an exchange over each link that is due and has none under way. It returns what signals the end of
// those that are awaited.
func (k *Keeper) reconcileSome(ctx context.Context, judge func(Link, *linkState) (due, awaited bool)) (waiting []chan struct{}) {
	if k.o.Links == nil {
		return nil
	}
	links := k.o.Links(false)
	k.mu.Lock()
	defer k.mu.Unlock()
	maps.DeleteFunc(k.links, func(name string, _ *linkState) bool { return links[name].Send == nil })
	for name, link := range links {
		state := k.links[name]
		isIdle := state == nil || !state.isRunning()
		if state == nil {
			state = new(linkState)
		}
		due, awaited := judge(link, state)
		if due && isIdle {
			state.began, state.done = time.Now(), make(chan struct{})
			k.links[name] = state
			go k.follow(ctx, name, link, state)
		}
		if awaited {
			waiting = append(waiting, state.done)
		}
	}
	return waiting
}

// follow reconciles over a link, and notes the outcome. It ends within timeout.
func (k *Keeper) follow(ctx context.Context, name string, link Link, state *linkState) {
	told, err := k.reconcile(ctx, link)
	if err != nil {
		k.o.Log.Debug("another node has not said which logins have logged out", "node", name, "error", err) // others warn that it is away
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	state.ended, state.took, state.told = true, time.Since(state.began), told
	close(state.done)
}
