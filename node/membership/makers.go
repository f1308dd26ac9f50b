package membership

import (
	"context"
	"slices"
	"strings"

	"weir/internal/protocol/api"
)

// An invitation ends with the token or the password by which it was made.

// credentialOf returns the digest of the credential that the maker of an invitation has at this origin; "": they have none
// that keeps the invitation valid.
func (m *Member) credentialOf(ctx context.Context, i issued) (string, error) {
	s, admin := m.state.Load(), m.o.Origin.Config().Edge.Admin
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
	all, err := m.o.Origin.Operators.List(ctx)
	for _, o := range all.Operators {
		if o.Name == name && !o.ReadOnly && (i.Credential != "" || !o.PasswordSet.After(i.Made)) {
			return s.tokenDigest(o.PasswordID), nil
		}
	}
	return "", err
}

// isJudge reports whether this origin has made an invitation, or is the oldest once that one is gone. Only that origin knows
// the script's token, and is sure to have the operator's record.
func (m *Member) isJudge(i issued) bool {
	s := m.state.Load()
	origins := joined(s.View.Origins)
	maker := slices.IndexFunc(origins, func(o machine) bool { return len(i.Via) > 0 && i.Via[0] == o.at(o.Ports.Join) })
	return len(origins) == 0 || origins[max(maker, 0)].Key == s.Self.Key
}

// isOfFormerToken reports whether an origin has replaced the admin token of an invitation.
func (m *Member) isOfFormerToken(i issued) bool {
	return i.Credential != "" && i.Credential == m.registry.tokenReplacement().Former
}

// hasLostMaker reports whether the credential of an unused invitation has ended, as far as this origin can tell.
func (m *Member) hasLostMaker(ctx context.Context, i issued) (bool, error) {
	switch {
	case i.User != "":
		return false, nil
	case m.isOfFormerToken(i):
		return true, nil
	case strings.HasPrefix(i.MadeBy, api.TokenLabel) && !m.isJudge(i):
		return false, nil
	}
	now, err := m.credentialOf(ctx, i)
	return err == nil && (now == "" || i.Credential != "" && i.Credential != now), err
}

// withdrawOrphans withdraws the invitations whose credentials have ended, and ties those of an earlier release to theirs.
// The caller holds m.changing.
func (m *Member) withdrawOrphans(ctx context.Context) error {
	for _, i := range m.registry.invitations() {
		if i.User != "" || !m.isJudge(i) && !m.isOfFormerToken(i) {
			continue
		}
		lost, err := m.hasLostMaker(ctx, i)
		switch {
		case lost:
			err = m.withdrawOrphan(ctx, i)
		case err == nil && i.Credential == "":
			err = m.tieToMaker(ctx, i)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (m *Member) tieToMaker(ctx context.Context, i issued) (err error) {
	i.Early = true
	if i.Credential, err = m.credentialOf(ctx, i); err != nil {
		return err
	}
	return m.registry.write(ctx, i.change())
}

func (m *Member) withdrawOrphan(ctx context.Context, i issued) error {
	if err := m.registry.write(ctx, removal(i.change())); err != nil {
		return err
	}
	m.o.Log.Info("an invitation is withdrawn, because the token or the password that made it has ended", "id", i.ID)
	return nil
}

// WithdrawAllOf makes the invitations of an operator useless, unless a machine has used them up.
func (m *Member) WithdrawAllOf(ctx context.Context, operator string) error {
	m.changing.Lock()
	defer m.changing.Unlock()
	if err := m.registry.sync(ctx); err != nil {
		return err
	}
	for _, i := range m.registry.invitations() {
		if i.MadeBy != operator || i.User != "" {
			continue
		}
		if err := m.withdrawOrphan(ctx, i); err != nil {
			return err
		}
	}
	return nil
}
