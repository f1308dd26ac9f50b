package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/netip"

	"weir/internal/protocol/api"
)

// originAccounts are the operators of an edge's admin.origins.
type originAccounts struct{ origins *originsAPI }

// Verify implements [operators.Source].
func (a originAccounts) Verify(ctx context.Context, name, password string, client netip.Addr) (none api.Operator, _ error) {
	if len(a.origins.config().URLs) == 0 {
		return none, noPasswords("it knows no origin's admin listener (admin.origins)")
	}
	body, err := json.Marshal(api.LoginRequest{Name: name, Password: password})
	if err != nil {
		return none, err
	}
	header := caller{address: client.String()}.header()
	header.Set("Content-Type", "application/json")
	request := api.Forwarded{Method: http.MethodPost, Target: api.LoginPath, Header: header, Body: bytes.NewReader(body), Size: int64(len(body))}
	var login api.Login
	err = a.send(ctx, request, &login)
	if err != nil {
		return none, err
	}
	if login.Operator == nil {
		return none, noPasswords("its origin has named no operator")
	}
	return *login.Operator, nil
}

// List implements [operators.Source].
func (a originAccounts) List(ctx context.Context) (all api.OperatorList, err error) {
	header := caller{Caller: api.Caller{Name: api.PartEdge, ReadOnly: true}}.header()
	err = a.send(ctx, api.Forwarded{Method: http.MethodGet, Target: api.OperatorsPath, Header: header}, &all)
	return all, err
}

func (a originAccounts) send(ctx context.Context, f api.Forwarded, response any) error {
	o := a.origins.config()
	origin, err := a.origins.pick(ctx, o)
	if err == nil {
		_, err = o.send(ctx, origin, f, response)
	}
	return err
}
