package admin

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/internal/control/operators"
)

const carolLogsIn = `{"name": "carol", "password": "a walk by the river"}`

// originWithCarol returns an origin that has the operator carol.
func originWithCarol(t *testing.T, access *Access) (http.Handler, *operators.Accounts) {
	t.Helper()
	db, err := records.Open(records.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	o := anOrigin(access)
	accounts := operators.New(operators.Options{Records: db, Lasts: true})
	o.Accounts = accounts
	o.API = append(o.API, AccountRoutes(accounts, func(context.Context, string) error { return nil })...)
	h := listener(o).http.Handler
	answers(t, post(h, api.OperatorsPath, carolLogsIn, asAnn), 201, "carol")
	return h, accounts
}

func logInCarol(t *testing.T, h http.Handler) string {
	t.Helper()
	return bearer(decoded[api.Login](t, post(h, api.LoginPath, carolLogsIn, fromAfar)).Token)
}

func TestALoginByPasswordFollowsItsOperator(t *testing.T) {
	h, accounts := originWithCarol(t, new(Access))
	change := func(c api.OperatorChange) {
		t.Helper()
		if _, err := accounts.Change(t.Context(), "carol", c); err != nil {
			t.Fatal(err)
		}
	}
	first := logInCarol(t, h)
	answers(t, send(h, "POST", stopNews, first), 200, "")
	want := []string{"carol 127.0.0.1 " + api.Lookup("stopChannel").Summary + ": news 200", "ann 127.0.0.1 Add an operator: carol 201"}
	if got := changesOf(t, h, ""); !slices.Equal(got, want) {
		t.Errorf("the changes are %q", got)
	}
	answers(t, post(h, api.LoginPath, "{}", first), 403, "a login cannot make another")
	change(api.OperatorChange{ReadOnly: new(true)})
	answers(t, send(h, "POST", stopNews, first), 403, "read_only")
	change(api.OperatorChange{Password: new("a walk by the river")})
	answers(t, send(h, "GET", api.NodePath, first), 401, "log in again")

	second := logInCarol(t, h)
	answers(t, send(h, "DELETE", api.OperatorsPath+"/carol", asAnn), 200, "")
	answers(t, send(h, "GET", api.NodePath, second), 401, "log in again")
	answers(t, post(h, api.LoginPath, carolLogsIn), 403, api.ReasonPassword)
	answers(t, send(h, "GET", "/metrics"), 200, `weir_admin_refusals_total{reason="wrong_password"} 1`)
	answers(t, post(h, api.OperatorsPath, carolLogsIn, asAnn), 201, "")
	answers(t, send(h, "GET", api.NodePath, second), 401, "log in again")
}

// A read-only token can list the operators, and must not get their rights by that.
func TestALoginByPasswordCannotBeForged(t *testing.T) {
	var access Access
	h, _ := originWithCarol(t, &access)
	carol := decoded[api.OperatorList](t, send(h, "GET", api.OperatorsPath, asReader)).Operators[0]
	f := func(token string, status int) {
		t.Helper()
		answers(t, send(h, "POST", stopNews, bearer(token)), status, "")
	}
	signer, _ := access.signer()
	end := loginEnd()
	valid := passwordLogin(signer, carol, end)
	f(valid, 200)
	f(strings.Split(valid, claimSeparator)[0], 401)
	f(strings.Replace(valid, fmt.Sprint(end.Unix()), fmt.Sprint(end.Unix()+1), 1), 401)
	f(passwordLogin(signer, carol, time.Now().Add(-time.Second)), 401)
	f(passwordLogin(reader, carol, end), 401)
	answers(t, post(h, api.LoginPath, carolLogsIn, asReader, operatorField+": address=192.0.2.9"), 403, "admin_token")
	script := Token{Name: "shop", Secret: "shop-token-0123456789"}
	access = Access{Named: []Token{script}}
	f(passwordLogin(script, carol, end), 401)
	answers(t, send(h, "POST", stopNews, logInCarol(t, h)), 200, "")
	access = Access{Named: []Token{reader}}
	f(passwordLogin(reader, carol, end), 401)
	answers(t, post(h, api.LoginPath, carolLogsIn), 409, "admin.token_file")
}

// An operator logs in at an edge, and keeps its page while the origin is down.
func TestAnEdgeTakesThePasswordsOfItsOrigins(t *testing.T) {
	h, _ := originWithCarol(t, new(Access))
	origin := serveHTTP(t, h)
	edge := listener(Options{Access: func() Access { return Access{Token: edgeToken} }, Part: partOf(api.PartEdge),
		Origins: func() Origins { return Origins{URLs: []string{origin.URL}, Token: originToken} }}).http.Handler
	answers(t, post(edge, api.LoginPath, `{"name": "carol", "password": "wrong"}`), 403, api.ReasonPassword)
	login := logInCarol(t, edge)
	answers(t, send(edge, "DELETE", api.OperatorsPath+"/carol", login), 200, "")
	if got := changesOf(t, h, "")[0]; got != "carol admin 127.0.0.1 Remove an operator: carol 200" {
		t.Errorf("the last change is %q", got)
	}
	answers(t, post(h, api.OperatorsPath, carolLogsIn, asAnn), 201, "")
	second := logInCarol(t, edge)
	answers(t, send(edge, "GET", api.NodePath, login), 401, "log in again")
	origin.Close()
	answers(t, send(edge, "GET", api.NodePath, second), 200, "carol")
	answers(t, post(edge, api.LoginPath, carolLogsIn), 502, "weir login")
}
