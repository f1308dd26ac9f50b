package status

import (
	"testing"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
)

// An operator who has upgraded one origin of a pair may go on to the other, unless something is really wrong.
func TestOnlyRealProblemsStopAnUpgrade(t *testing.T) {
	f := func(otherVersion string, code problem.Code, stops bool) {
		t.Helper()
		origin := []string{api.PartOrigin}
		s := Summary{Machines: []api.Machine{{Name: "m1", Parts: origin, Version: "2", Problems: problem.List{problem.New(code, "", "text")}},
			{Name: "m2", Parts: origin, Version: otherVersion}, {Name: "m3", Parts: origin, Error: "timeout"}}}
		s.noteMachines()
		s.postpone()
		if len(s.Problems)+len(s.AfterUpgrade) != 1 || (len(s.Problems) == 1) != stops {
			t.Errorf("%s beside %q: now %q, later %q", code, otherVersion, s.Problems, s.AfterUpgrade)
		}
	}
	f("", problem.RecoveryKeyUnconfirmed, false)
	f("", problem.SnapshotsOnOwnDisk, false)
	f("1", problem.SnapshotsUnencrypted, false)
	f("2", problem.SnapshotsUnencrypted, true)
	f("", problem.PeerAway, true)
	f("3", problem.NodesDiffer, true)
}
