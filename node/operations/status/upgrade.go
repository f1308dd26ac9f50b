package status

import (
	"slices"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
)

// waitsForUpgrade reports whether a problem can be settled only once all machines run one release. None of these stops
// a viewer who played before the upgrade. A release that adds such a warning lists it here, since operators go on to the
// next machine only when all is well.
func waitsForUpgrade(code problem.Code) bool {
	return slices.Contains([]problem.Code{
		problem.RecoveryKeyUnconfirmed, problem.SnapshotsUnencrypted, // an origin of 1.1 encrypts no copies
		problem.SnapshotsOnOwnDisk, // nor does it know backups.same_disk
		problem.EdgesUnused,        // an edge of 1.1 does not say that DNS leads there
	}, code)
}

// isHalfUpgraded reports whether the machines that respond run different releases.
func isHalfUpgraded(all []api.Machine) bool {
	versions := map[string]bool{}
	for _, m := range all {
		if m.Error == "" && len(m.Parts) > 0 {
			versions[m.Version] = true
		}
	}
	return len(versions) > 1
}

// postpone moves the problems that wait for the end of an upgrade out of those that need attention now.
func (s *Summary) postpone() {
	if !isHalfUpgraded(s.Machines) {
		return
	}
	all := s.Details
	s.Problems, s.Details = []string{}, []Detail{}
	for _, d := range all {
		if waitsForUpgrade(d.Code) {
			s.AfterUpgrade = append(s.AfterUpgrade, d.Text)
		} else {
			s.list(d)
		}
	}
}
