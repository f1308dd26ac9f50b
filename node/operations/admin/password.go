package admin

import (
	"context"
	"crypto/rand"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// claimSeparator is between the signature of a login by password, the password's ID and the operator's name.
const claimSeparator = "~"

// passwordLogin returns the token of a login by password. An admin token of the node signs it, so a copy of the records
// cannot forge it. No admin token has a line break in its name, so the signature is never that of a login by token.
func passwordLogin(signer Token, o api.Operator, expires time.Time) string {
	claim := claimSeparator + o.PasswordID + claimSeparator + o.Name
	return loginToken(Token{Name: "\n" + claim, Secret: signer.Secret}, expires) + claim
}

// signer returns the first token of those with the most rights. The holder of any other could sign more rights for themselves.
func (a Access) signer() (_ Token, ok bool) {
	all := a.tokens()
	i := slices.IndexFunc(all, func(t Token) bool { return t.MayInvite })
	if i < 0 {
		i = slices.IndexFunc(all, func(t Token) bool { return !t.ReadOnly })
	}
	if i < 0 {
		return Token{}, false
	}
	return all[i], true
}

// processKey is known to nobody, and ends with the process.
var processKey = rand.Text()

// passwordSigner returns what signs logins by password. A script's token does not do so alone, or its holder could log in
// as any operator.
func (a Access) passwordSigner() (_ Token, ok bool) {
	t, ok := a.signer()
	if !t.MayInvite {
		t.Secret += processKey
	}
	return t, ok
}

// operatorOf returns the name and the present rights of the operator whose login by password is shown; nil: it is no such
// login, or has ended. It checks the signature first, so strangers cause no look-up.
func (g *guard) operatorOf(ctx context.Context, shown string, expires time.Time) (*Token, error) {
	parts := strings.Split(shown, claimSeparator)
	signer, ok := g.access().passwordSigner()
	if len(parts) != 3 || !ok || g.accounts == nil || !time.Now().Before(expires) {
		return nil, nil
	}
	claimed := api.Operator{PasswordID: parts[1], Name: parts[2]}
	if !sameSecret(shown, passwordLogin(signer, claimed, expires)) {
		return nil, nil
	}
	o, err := g.accounts.Find(ctx, claimed.Name)
	if err != nil || !sameSecret(claimed.PasswordID, o.PasswordID) {
		return nil, err
	}
	return &Token{Name: o.Name, Secret: o.PasswordID, ReadOnly: o.ReadOnly, MayInvite: true}, nil
}

// noPasswords is the error of a node that cannot check passwords.
func noPasswords(why string) error {
	return api.Errorf(http.StatusConflict, "no_passwords", "this node takes no passwords, because %s: use the link that weir login prints", why)
}

// byPassword logs an operator in.
func (l *logins) byPassword(r *http.Request, asked api.LoginRequest) (none api.Login, _ error) {
	g := l.guard
	by := g.caller(r)
	signer, ok := g.access().passwordSigner()
	switch {
	case g.accounts == nil:
		return none, noPasswords("it has joined no service or fleet")
	case !ok:
		return none, noPasswords("it has no admin token that may make changes (admin.token_file)")
	case isPassedOn(r) && (by.via == "" || by.token.ReadOnly): // they could evade the rate limit by naming other clients
		return none, g.asError(http.StatusForbidden, reasonToken, "only an edge with an admin token that is not read-only may pass a login on")
	}
	client, _ := netip.ParseAddr(by.address) // all that have no address count as one
	o, err := g.accounts.Verify(r.Context(), asked.Name, asked.Password, client)
	if err != nil {
		if reason := web.ReasonOf(err); reason == api.ReasonPassword || reason == "rate" {
			g.metrics.refuse(api.ReasonPassword)
		}
		return none, err
	}
	expires := g.unusedEnd(r.Context(), g.byOperator(o.Name, loginEnd()))
	return api.Login{Token: passwordLogin(signer, o, expires), Operator: &o,
		Caller: api.Caller{Name: o.Name, ReadOnly: o.ReadOnly, Expires: expires}}, nil
}
