package operators

import (
	"context"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/base/loadcache"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// A Checker is what a node needs to let operators log in. [Accounts] describes the methods.
type Checker interface {
	Verify(ctx context.Context, name, password string, client netip.Addr) (api.Operator, error)
	Find(ctx context.Context, name string) (api.Operator, error)
}

// A Source is the [Accounts] of an origin, as another node reaches them.
type Source interface {
	Verify(ctx context.Context, name, password string, client netip.Addr) (api.Operator, error)
	List(ctx context.Context) (api.OperatorList, error)
}

// How long a [Copy] uses its list.
const (
	freshFor = 2 * time.Second
	staleFor = time.Hour // while no origin responds, which is when operators need the page
)

// Limits of the requests to a [Source].
const (
	listTimeout   = 8 * time.Second
	verifyTimeout = 3 * maxQueueing
	maxVerifying  = 8 // at once, since strangers cause them
)

const listKey = "list"

// A Copy is the [Checker] of a node without the records. It never has the hashes of passwords.
type Copy struct {
	source    Source
	renewals  *loadcache.Cache // has the last one, under listKey
	verifying chan struct{}    // has an element for each such request under way
	log       *slog.Logger
	faults    faultlog.Log

	mu        sync.Mutex // guards what follows
	list      []api.Operator
	requested time.Time // when list was
}

// NewCopy returns a Copy that makes requests only while operators use the node.
func NewCopy(source Source, log *slog.Logger) *Copy {
	renewals := loadcache.New(loadcache.Options{Bytes: 1 << 10, Timeout: listTimeout})
	return &Copy{source: source, renewals: renewals, verifying: make(chan struct{}, maxVerifying), log: log}
}

// Verify has an origin check a password, and count a wrong one.
func (c *Copy) Verify(ctx context.Context, name, password string, client netip.Addr) (none api.Operator, _ error) {
	select {
	case c.verifying <- struct{}{}:
		defer func() { <-c.verifying }()
	default:
		return none, busy()
	}
	ctx, cancel := context.WithTimeout(ctx, verifyTimeout)
	defer cancel()
	o, err := c.source.Verify(ctx, name, password, client)
	if err == nil {
		c.renewals.Forget(listKey) // the password may be newer than the list
		return o, nil
	}
	if web.StatusOf(err) < http.StatusInternalServerError {
		return none, err
	}
	// The error has the origins' addresses, and the client may be a stranger.
	c.faults.Any("verify").Warn(c.log, "no origin has checked an operator's password", "error", err)
	return none, api.Errorf(http.StatusBadGateway, "origins", "no origin has checked the password, and this node's log says why: use the link that weir login prints")
}

// A renewal is the outcome of a request for the list. A failure is kept like a success, so that not every look-up waits
// for origins that are down.
type renewal struct {
	err   error
	ended time.Time
}

// Find looks an operator up in the list, which it renews first if that is due.
func (c *Copy) Find(ctx context.Context, name string) (none api.Operator, _ error) {
	last, err := loadcache.Load(ctx, c.renewals, listKey, loadcache.Forever, c.renew)
	if err == nil && time.Since(last.ended) > freshFor { // the cache counts from the start, so a timeout would never be fresh
		last, err = loadcache.Load(ctx, c.renewals, listKey, freshFor, c.renew)
	}
	if err != nil {
		return none, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.requested) > staleFor {
		return none, last.err
	}
	if i := slices.IndexFunc(c.list, func(o api.Operator) bool { return o.Name == name }); i >= 0 {
		return c.list[i], nil
	}
	return none, nil
}

func (c *Copy) renew(ctx context.Context) (_ renewal, bytes int64, _ error) {
	started := time.Now()
	all, err := c.source.List(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil && !started.Before(c.requested) { // a later request may have overtaken this one
		c.list = all.Operators
		c.requested = started
	}
	return renewal{err, time.Now()}, 1, nil
}
