package admin

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/edge/cluster"
	"weir/internal/protocol/api"
	"weir/token"
)

// A RevocationService revokes tokens on all edges.
type RevocationService interface {
	// Revoke waits for the other edges until ctx is done. It returns what is in force now, which edges
	// have applied it, and why it is not saved, unless another edge saves it.
	Revoke(ctx context.Context, x token.Revocation) (now token.Revocation, acks []cluster.Ack, unsaved, err error)
	All() []token.Revocation
}

// revocationAPI lists revocations, and makes them.
type revocationAPI struct{ linkAPI }

func (a revocationAPI) routes() []Route {
	return []Route{
		{"listRevocations", a.list},
		{"revoke", a.revoke},
	}
}

func (a revocationAPI) list(r *http.Request) (int, any, error) {
	p, err := pagingOf(r)
	if err != nil {
		return 0, nil, err
	} else if !r.URL.Query().Has("limit") {
		p.limit = api.MaxRevocations
	}
	all := slices.DeleteFunc(a.Revocations.All(), isBlock)
	page, total := pageOf(p, all, func(x token.Revocation) string { return strings.ToLower(string(x.By) + " " + x.Value) })
	out := api.Revocations{Revocations: []api.Revocation{}, All: len(all), Total: total}
	for _, x := range page {
		out.Revocations = append(out.Revocations, revocationOf(x))
	}
	return http.StatusOK, out, nil
}

func isBlock(x token.Revocation) bool {
	_, is := x.Block()
	return is
}

func revocationOf(x token.Revocation) api.Revocation {
	return api.Revocation{By: string(x.By), Value: x.Value, Before: x.Before, Until: x.Until, Made: x.Made}
}

func (a revocationAPI) revoke(r *http.Request) (int, any, error) {
	var asked api.RevocationRequest
	if err := api.ReadBody(r, &asked); err != nil {
		return 0, nil, err
	}
	if !a.NeedsToken() {
		return 0, nil, api.Errorf(http.StatusConflict, "no_tokens", "this edge checks no tokens: there is nothing to revoke (tokens.keys). To stop a subscriber, end their sessions or suspend them")
	}
	if err := withoutTokens(&asked); err != nil {
		return 0, nil, err
	}
	if x, err := revocationFor(&asked, time.Now()); err == nil && asked.Lift && !a.Revoked.Has(x.By, x.Value) {
		return 0, nil, api.Errorf(http.StatusNotFound, "no_such_revocation", "nothing was lifted, since the %s %.64q is not revoked", x.By, x.Value)
	}
	unknown := make(chan string, 1)
	go func() { unknown <- a.unknown(r.Context(), &asked) }() // an edge that hangs must not delay the revocation
	status, out, err := revoke(r.Context(), a.Revocations, &asked)
	if err == nil {
		out.Unknown = <-unknown
	}
	if out.Unknown != "" && a.Subscriber(asked.Subject) != "" {
		return 0, nil, api.Errorf(http.StatusConflict, "is_subscriber",
			"%.64q is a subscriber and can still watch, since only tokens with that name were revoked: end their sessions, or suspend the subscriber", asked.Subject)
	}
	return status, out, err
}

// withoutTokens replaces a token or a link that was given for its ID by that ID. Else the token would go on working, and
// all readers would find it in the list of revocations.
func withoutTokens(r *api.RevocationRequest) error {
	if r.Lift {
		return nil
	}
	if pasted := viewerToken.FindString(r.Token); pasted != "" {
		_, claims, _ := token.Inspect(pasted) // one that cannot be read has no ID
		if claims["jti"] == nil {
			return api.Invalid("token", "this token has no ID (jti): revoke its subject or its session")
		}
		r.Token = fmt.Sprint(claims["jti"])
	}
	for field, value := range map[string]string{"subject": r.Subject, "session": r.Session, "issuer": r.Issuer} {
		if _, _, err := token.Inspect(viewerToken.FindString(value)); err == nil {
			return api.Invalid(field, "is a whole token or link: revoke it as a token")
		}
	}
	return nil
}

// revoke returns 200 when all edges have applied a revocation, and 202 while one has not.
func revoke(ctx context.Context, s RevocationService, asked *api.RevocationRequest) (status int, out api.Revocation, _ error) {
	x, err := revocationFor(asked, time.Now())
	if err != nil {
		return 0, out, err
	}
	ctx, cancel, err := waitFor(ctx, asked.Wait)
	if err != nil {
		return 0, out, err
	}
	defer cancel()
	x, acks, unsaved, err := s.Revoke(ctx, x)
	if errors.Is(err, token.ErrFull) {
		err = api.Errorf(http.StatusConflict, "too_many", "%w (--lift and --for, or lift and for in the API)", err)
	}
	if err != nil {
		return 0, out, err
	}
	out = revocationOf(x)
	out.Done = true
	for _, ack := range acks {
		out.Members = append(out.Members, api.PurgeMember{Name: ack.Member, Applied: ack.Done})
		out.Done = out.Done && ack.Done
	}
	out.Unsaved, out.Warning = whyUnsaved(unsaved)
	return appliedStatus(out.Done), out, nil
}

// whyUnsaved tells a failure to save from a cluster that has no place to.
func whyUnsaved(err error) (failure, warning string) {
	switch {
	case err == nil:
		return "", ""
	case errors.Is(err, api.ErrNoDirectory):
		return "", err.Error()
	}
	return err.Error(), ""
}

// revocationFor returns what a request describes.
func revocationFor(r *api.RevocationRequest, now time.Time) (x token.Revocation, err error) {
	x.Made = now.UTC()
	for _, named := range []struct {
		by    token.RevokedBy
		value string
	}{{token.ByToken, r.Token}, {token.BySession, r.Session}, {token.BySubject, r.Subject}, {token.ByIssuer, r.Issuer}} {
		switch {
		case named.value == "":
		case x.By != "":
			return x, api.BadRequest("give only one of token, session, subject and issuer")
		default:
			x.By, x.Value = named.by, named.value
		}
	}
	if x.By == "" {
		return x, api.BadRequest("give one of token, session, subject and issuer")
	}
	if isBlock(x) {
		return x, api.Invalid("token", "weir keeps this ID for a block")
	}
	life := token.LongestRevocation // nothing limits how long an issuer lets tokens live
	if r.For != nil {
		life = r.For.Duration()
	}
	if life < time.Second {
		return x, api.Invalid("for", "must be at least one second, and longer than the revoked tokens live")
	}
	x.Until = x.Made.Add(life)
	switch {
	case r.Lift && !r.Before.IsZero():
		return x, api.BadRequest("lift and before contradict each other")
	case r.Lift:
	case !r.Before.IsZero():
		x.Before = r.Before.UTC()
	default:
		// Tokens say when they were signed in whole seconds.
		x.Before = x.Made.Truncate(time.Second).Add(time.Second)
	}
	if err := x.Check(); err != nil {
		return x, api.BadRequest("%w", err)
	}
	return x, nil
}
