package membership

import (
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/api"
)

func TestANewEdgeJoinsANearZoneOrElseGetsItsOwn(t *testing.T) {
	const near, nearer, far = nearby, nearby / 2, 3 * nearby
	type distances = map[string]time.Duration
	self := machine{Key: "abcdef01", location: location{Address: "192.0.2.7"}}
	site := siteOf("192.0.2.200")
	f := func(to distances, want string) {
		t.Helper()
		if got := zoneFor(self, to); got != want {
			t.Errorf("%v: %q, want %q", to, got, want)
		}
	}
	f(nil, "")
	f(distances{"": near, "fra": nearer}, "")
	f(distances{"": far, "ams": near, "fra": nearer}, "fra")
	f(distances{"": far, "fra": far}, site)
	f(distances{"": far, site: near}, site)
	f(distances{"": far, site: far}, "site-abcdef")
	if site == siteOf("198.51.100.7") || checkZone(site) != nil {
		t.Errorf("the name is %q", site)
	}
}

func TestTheZoneIsThatOfTheFlagTheInvitationOrTheNearestEdge(t *testing.T) {
	m := firstMachine(t, "")
	m.origin.Config().Edge.Cluster.Zone = "home"
	f := func(ofInvitation, ofFlag, want string) {
		t.Helper()
		o := invited(t, m, api.InvitationRequest{Role: api.PartEdge, Zone: ofInvitation})
		o.Zone = ofFlag
		if got := loaded(t, o).Edge.Cluster.Zone; got != want {
			t.Errorf("the zone is %q, want %q", got, want)
		}
	}
	f("", "", "home")
	f(" ams ", "", "ams")
	f("ams", "fra", "fra")
	_, err := m.Invitations.Invite(t.Context(), "token admin", api.InvitationRequest{Role: api.PartEdge, Zone: strings.Repeat("a", maxName+1)})
	wantError(t, err, "--zone")
}
