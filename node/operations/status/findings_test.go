package status

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
)

func keysOf(all []Finding) (keys []string) {
	for _, f := range all {
		keys = append(keys, fmt.Sprint(f.Key, f.Names))
	}
	return keys
}

func TestADeadMachineIsOneFindingHoweverManySeeIt(t *testing.T) {
	gone := problem.List{{Code: problem.MemberLost, Subject: "host-8090"}, {Code: problem.MemberFailing, Subject: "m3"},
		{Code: problem.MemberLost, Subject: "auto"}, {Code: problem.MemberLost, Subject: "byhand"}}
	s := Summary{notes: gone, findings: []Finding{named(FleetNode, "m1", "", "dead")},
		members: []api.Member{{Name: "host-8090", State: "lost", Gossip: "10.0.0.1:7946"}, {Name: "long-ago", State: "lost"},
			{Name: "auto", State: "lost", Excused: true}},
		Machines: []api.Machine{{Name: "m2", Problems: append(gone, problem.Problem{Code: problem.MachinesMissing})}, {Name: "m4", Problems: gone}}}
	got := keysOf(s.find([]api.JoinedMachine{{Name: "m1", Role: api.PartOrigin, Address: "10.0.0.1", Missing: time.Now()},
		{Name: "m2"}, {Name: "m3", Missing: time.Now()}, {Name: "auto"}}))
	want := []string{"machine m1[m1]", "machine m3[m3]", "edge long-ago[long-ago]", "edge byhand[byhand]"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Gossip keeps an edge as lost long after weir leave, or after the origins have forgotten an autoscaler's.
func TestAnEdgeThatHasLeftIsNoFindingAndOneThatOnlyGossipLosesIsOne(t *testing.T) {
	s := Summary{notes: problem.List{{Code: problem.MemberFailing, Subject: "m2"}},
		members: []api.Member{{Name: "left", State: "lost", Excused: true}, {Name: "firewalled", State: "lost"}}}
	got := keysOf(s.find([]api.JoinedMachine{{Name: "m1"}, {Name: "m2"}, {Name: "firewalled"}}))
	if want := []string{"machine firewalled[firewalled]", "machine m2[m2]"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The cluster's warning ends after five minutes, and the edge is still dead.
func TestASeparateOriginGoesOnMissingALostEdge(t *testing.T) {
	s := Summary{Machines: []api.Machine{{Name: "origin"}, {Name: "e1", Edge: &api.MachineEdge{Lost: []string{"e2"}}}}}
	if got, want := keysOf(s.find(nil)), []string{"edge e2[e2]"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
