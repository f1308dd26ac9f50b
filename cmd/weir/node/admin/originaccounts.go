package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"weir/internal/api"
	"weir/internal/faultlog"
	"weir/internal/loadcache"
	"weir/internal/web"
)

// How long an edge uses its copy of the list of operators.
const (
	accountsFresh = 2 * time.Second
	accountsStale = time.Hour // while no origin responds, which is when operators need the page
)

// originAccounts are the operators of an edge's admin.origins. The edge never has the hashes of their passwords.
type originAccounts struct {
	origins  *originsAPI
	requests *loadcache.Cache // has the outcome of the last request for the list
	log      *slog.Logger
	faults   faultlog.Log

	mu        sync.Mutex // guards what follows
	list      []api.Operator
	requested time.Time // when list was
}

func newOriginAccounts(origins *originsAPI, log *slog.Logger) *originAccounts {
	return &originAccounts{origins: origins, log: log, requests: loadcache.New(loadcache.Options{Bytes: 1 << 10, Timeout: 2 * originTimeout})}
}

// Verify has an origin check a password, and count a wrong one.
func (a *originAccounts) Verify(ctx context.Context, name, password string, client netip.Addr) (none api.Operator, _ error) {
	if len(a.origins.config().URLs) == 0 {
		return none, noPasswords("it knows no origin's admin listener (admin.origins)")
	}
	body, err := json.Marshal(api.LoginRequest{Name: name, Password: password})
	if err != nil {
		return none, err
	}
	header := caller{address: client.String()}.header()
	header.Set("Content-Type", "application/json")
	ctx, cancel := context.WithTimeout(ctx, passedReadTimeout)
	defer cancel()
	var login api.Login
	err = a.send(ctx, api.Forwarded{Method: http.MethodPost, Target: api.LoginPath, Header: header, Body: bytes.NewReader(body), Size: int64(len(body))}, &login)
	switch reason := web.ReasonOf(err); {
	case reason == reasonOrigins: // its text has the origins' addresses, and the client may be a stranger
		a.faults.Any("login").Warn(a.log, "no origin has checked an operator's password", "error", err)
		return none, api.Errorf(http.StatusBadGateway, reasonOrigins, "no origin of admin.origins has checked the password, and this edge's log says why: use the link that weir login prints")
	case reason == "bad_request", reason == "no_such_path", err == nil && login.Operator == nil:
		return none, noPasswords("its origin runs an earlier release")
	case err != nil:
		return none, err
	}
	a.requests.Forget(api.OperatorsPath) // the password may be newer than the copy
	return *login.Operator, nil
}

// Find looks an operator up in the copy of the list, which it renews first if that is due.
func (a *originAccounts) Find(ctx context.Context, name string) (none api.Operator, _ error) {
	// A failure is kept like a success, so that not every look-up waits for origins that are down.
	last, err := loadcache.Load(ctx, a.requests, api.OperatorsPath, accountsFresh, func(ctx context.Context) (renewal, int64, error) {
		return renewal{a.renew(ctx)}, 1, nil
	})
	if err != nil {
		return none, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if time.Since(a.requested) > accountsStale {
		return none, last.err
	}
	if i := slices.IndexFunc(a.list, func(o api.Operator) bool { return o.Name == name }); i >= 0 {
		return a.list[i], nil
	}
	return none, nil
}

// A renewal is the outcome of a request for the list.
type renewal struct{ err error }

func (a *originAccounts) renew(ctx context.Context) error {
	started := time.Now()
	var all api.OperatorList
	header := caller{Caller: api.Caller{Name: api.PartEdge, ReadOnly: true}}.header()
	if err := a.send(ctx, api.Forwarded{Method: http.MethodGet, Target: api.OperatorsPath, Header: header}, &all); err != nil {
		return err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if !started.Before(a.requested) { // a later request may have overtaken this one
		a.list = all.Operators
		a.requested = started
	}
	return nil
}

func (a *originAccounts) send(ctx context.Context, f api.Forwarded, response any) error {
	o := a.origins.config()
	origin, err := a.origins.pick(ctx, o)
	if err == nil {
		_, err = o.send(ctx, origin, f, response)
	}
	return err
}
