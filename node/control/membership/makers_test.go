package membership

import (
	"strings"
	"testing"

	"weir/internal/protocol/api"
	"weir/node/config"
)

// An autoscaler's invitation from before the right invite goes on working, and ends with its token like any other.
func TestAnInvitationEndsWithItsToken(t *testing.T) {
	f := func(maker, credential string, end func(*config.Admin)) {
		t.Helper()
		m := firstMachine(t, "")
		admin := &m.origin.Config().Edge.Admin.Admin
		admin.Token, admin.Tokens = "first", []config.AdminToken{{Name: "scaler", Secret: "first"}}
		made, err := m.Invitations.Invite(t.Context(), maker, api.InvitationRequest{Role: api.PartEdge, Address: "127.0.0.1", Reusable: true, Credential: credential})
		must(t, err)
		i, err := ParseInvitation(made.Text)
		must(t, err)
		must(t, changing(m, func() error { return m.Makers.withdrawOrphans(t.Context()) }))
		_, err = m.server.admissions.valid(t.Context(), "newcomer", i.head.Secret[:])
		must(t, err)
		end(admin)
		if _, err := m.server.admissions.valid(t.Context(), "newcomer", i.head.Secret[:]); err == nil || !strings.Contains(err.Error(), "withdrawn") {
			t.Errorf("the invitation of %s: %v", maker, err)
		}
		must(t, changing(m, func() error { return m.Makers.withdrawOrphans(t.Context()) }))
		if left := m.registry.invitations(); len(left) > 0 {
			t.Errorf("the record of %s stays", maker)
		}
	}
	f("token admin", "first", func(a *config.Admin) { a.Token = "second" })
	f("token admin", "", func(a *config.Admin) { a.Token = "second" })
	f("token scaler", "", func(a *config.Admin) { a.Tokens[0].Secret = "second" })
	f("token scaler", "", func(a *config.Admin) { a.Tokens = nil })
}
