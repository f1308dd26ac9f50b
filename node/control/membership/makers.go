package membership

import (
	"context"
	"log/slog"
	"slices"
	"strings"

	"weir/internal/protocol/api"
)

// Makers ends each invitation with the token or the password by which it was made.
type Makers struct {
	store    *store
	registry *registry // nil: the machine is no origin
	origin   *Origin
	log      *slog.Logger
}

// credentialOf returns the digest of the credential that the maker of an invitation has at this origin; "": they have none
// that keeps the invitation valid.
func (mk *Makers) credentialOf(ctx context.Context, i issued) (string, error) {
	s, admin := mk.store.state.Load(), mk.origin.Config().Edge.Admin
	name, isToken := strings.CutPrefix(i.MadeBy, api.TokenLabel)
	isEarly := i.Early || i.Credential == ""
	switch {
	case i.MadeBy == "", isToken && name == api.AdminName:
		return s.tokenDigest(admin.Token), nil
	case isToken:
		for _, t := range admin.Tokens {
			if t.Name == name && (t.MayInvite || isEarly && !t.ReadOnly) {
				return s.tokenDigest(t.Secret), nil
			}
		}
		return "", nil
	}
	all, err := mk.origin.Operators.List(ctx)
	for _, o := range all.Operators {
		if o.Name == name && !o.ReadOnly && (i.Credential != "" || !o.PasswordSet.After(i.Made)) {
			return s.tokenDigest(o.PasswordID), nil
		}
	}
	return "", err
}

// isJudge reports whether this origin has made an invitation, or is the oldest once that one is gone. Only that origin knows
// the script's token, and is sure to have the operator's record.
func (mk *Makers) isJudge(i issued) bool {
	s := mk.store.state.Load()
	origins := joined(s.View.Origins)
	maker := slices.IndexFunc(origins, func(o machine) bool { return len(i.Via) > 0 && i.Via[0] == o.at(o.Ports.Join) })
	return len(origins) == 0 || origins[max(maker, 0)].Key == s.Self.Key
}

// isOfFormerToken reports whether an origin has replaced the admin token of an invitation.
func (mk *Makers) isOfFormerToken(i issued) bool {
	return i.Credential != "" && i.Credential == mk.registry.tokenReplacement().Former
}

// hasLostMaker reports whether the credential of an unused invitation has ended, as far as this origin can tell.
func (mk *Makers) hasLostMaker(ctx context.Context, i issued) (bool, error) {
	switch {
	case i.User != "":
		return false, nil
	case mk.isOfFormerToken(i):
		return true, nil
	case strings.HasPrefix(i.MadeBy, api.TokenLabel) && !mk.isJudge(i):
		return false, nil
	}
	now, err := mk.credentialOf(ctx, i)
	return err == nil && (now == "" || i.Credential != "" && i.Credential != now), err
}

// withdrawOrphans withdraws the invitations whose credentials have ended, and ties those of an earlier release to theirs.
// The caller holds mk.store.changing.
func (mk *Makers) withdrawOrphans(ctx context.Context) error {
	for _, i := range mk.registry.invitations() {
		if i.User != "" || !mk.isJudge(i) && !mk.isOfFormerToken(i) {
			continue
		}
		lost, err := mk.hasLostMaker(ctx, i)
		switch {
		case lost:
			err = mk.withdrawOrphan(ctx, i)
		case err == nil && i.Credential == "":
			err = mk.tieToMaker(ctx, i)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (mk *Makers) tieToMaker(ctx context.Context, i issued) (err error) {
	i.Early = true
	if i.Credential, err = mk.credentialOf(ctx, i); err != nil {
		return err
	}
	return mk.registry.write(ctx, i.change())
}

func (mk *Makers) withdrawOrphan(ctx context.Context, i issued) error {
	if err := mk.registry.write(ctx, removal(i.change())); err != nil {
		return err
	}
	mk.log.Info("an invitation is withdrawn, because the token or the password that made it has ended", "id", i.ID)
	return nil
}

// WithdrawAllOf makes the invitations of an operator useless, unless a machine has used them up.
func (mk *Makers) WithdrawAllOf(ctx context.Context, operator string) error {
	mk.store.changing.Lock()
	defer mk.store.changing.Unlock()
	if err := mk.registry.sync(ctx); err != nil {
		return err
	}
	for _, i := range mk.registry.invitations() {
		if i.MadeBy != operator || i.User != "" {
			continue
		}
		if err := mk.withdrawOrphan(ctx, i); err != nil {
			return err
		}
	}
	return nil
}
