package membership

import (
	"testing"

	"weir/internal/protocol/api"
)

func TestOnlyAnOriginGetsTheAdminToken(t *testing.T) {
	f := func(role string, removed bool, refusal string) {
		t.Helper()
		m := firstMachine(t, "")
		m.origin.Publishers = oneKey{}
		other, c := running(t, m, withSecond(t, m, role))
		if removed {
			_, err := m.Removals.Remove(t.Context(), "second", true)
			must(t, err)
		}
		want := m.origin.Config().Edge.Admin.Token
		var got string
		err := c.call(t.Context(), other.store.state.Load().contacts(), adminTokenPath, m.store.state.Load().tokenDigest(want), &got)
		if (got == want) != (refusal == "") || refusal != "" && !hasReason(err, refusal) {
			t.Errorf("the %s receives %q, %v", role, got, err)
		}
	}
	f(api.PartOrigin, false, "")
	f(api.PartOrigin, true, reasonRemoved)
	f(api.PartEdge, false, reasonRole)
	f(api.PartEncoder, false, reasonRole)
}
