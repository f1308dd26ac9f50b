package membership

import (
	"context"
	"crypto/sha256"
	"errors"
	"net/netip"
	"sync/atomic"

	"weir/internal/protocol/api"
)

// The requests by which an edge or an encoder lets operators log in to its own page.
const (
	operatorsPath = "/v1/operators"
	passwordPath  = "/v1/password"
)

func (sv *server) listOperators(ctx context.Context, _ string, _ struct{}) (api.OperatorList, error) {
	return sv.origin.Operators.List(ctx)
}

// verifyPassword counts all wrong passwords of a machine together, under an address that is made of its fingerprint.
// If the machine could name its clients, an intruder there could guess without a limit.
func (sv *server) verifyPassword(ctx context.Context, sender string, r api.LoginRequest) (api.Operator, error) {
	sum := sha256.Sum256([]byte(sender))
	return sv.origin.Operators.Verify(ctx, r.Name, r.Password, netip.AddrFrom16([16]byte(sum[:])))
}

// originsOperators are those of the service, for a machine that has joined it.
type originsOperators struct {
	store *store
	last  atomic.Pointer[string] // the origin that has responded last; a client takes only one request at a time
}

// List implements [operators.Source].
func (o *originsOperators) List(ctx context.Context) (all api.OperatorList, err error) {
	err = o.call(ctx, operatorsPath, struct{}{}, &all)
	return all, err
}

// Verify implements [operators.Source].
func (o *originsOperators) Verify(ctx context.Context, name, password string, _ netip.Addr) (found api.Operator, err error) {
	err = o.call(ctx, passwordPath, api.LoginRequest{Name: name, Password: password}, &found)
	return found, err
}

func (o *originsOperators) call(ctx context.Context, path string, request, response any) error {
	s := o.store.state.Load()
	c, err := newClient(s)
	if err != nil {
		return err
	}
	defer c.close()
	if last := o.last.Load(); last != nil {
		c.last = *last
	}
	err = c.call(ctx, s.contacts(), path, request, response)
	o.last.Store(new(c.last))
	if refusal, ok := errors.AsType[*api.Error](err); ok {
		return api.Errorf(refusal.Status, refusal.Reason, "%s", refusal.Text)
	}
	return err
}
