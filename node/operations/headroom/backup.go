package headroom

import (
	"strings"
	"time"

	"weir/internal/protocol/api"
)

// recentBackup is the age up to which a snapshot is good enough.
const recentBackup = 24 * time.Hour

// checkBackup says whether subscribers and keys outlast the disk of the origin that was asked.
func (j *judgement) checkBackup() []finding {
	const lost = "Subscribers, channels and keys since then are lost with the origin's disk."
	s := j.facts.Snapshots
	f := finding{Check: "backup", Status: api.FindingNote, Advice: "Make one now.", Fix: []string{"weir snapshots make"}}
	switch {
	case reasonOf(j.facts.SnapshotsError) == "no_store":
		f.Found, f.Advice, f.Fix = "the origin makes no snapshots", "Set its store.dir, and restart it.", nil
	case s == nil:
		f.Status, f.Found = api.FindingUnknown, "no origin has listed its snapshots"
		f.Advice, f.Fix = "Run this on an origin.", []string{"weir snapshots list"}
		if err := j.facts.SnapshotsError; err != nil && reasonOf(err) != "no_such_path" {
			f.Why = err.Error()
		}
	case len(s.Snapshots) == 0:
		f.Found = "there is no snapshot yet"
	case j.facts.Now.Sub(s.Snapshots[0].Made) > recentBackup:
		f.Found, f.Why = "the last snapshot is from "+date(s.Snapshots[0].Made), lost
	case s.Away.IsZero():
		f.Found = "the last snapshot is from " + date(s.Snapshots[0].Made) + ", and none has left the machine"
		f.Why = "They are lost with the origin's disk."
		f.Advice, f.Fix = "Set backups.dir to a directory on another machine, or backups.s3 to a bucket. In weir.yaml both are below origin.", nil
	case j.facts.Now.Sub(s.Away) > recentBackup:
		f.Found, f.Why = "the last snapshot that has left the machine is from "+date(s.Away), lost
		f.Advice, f.Fix = "Check the place to which they are copied.", []string{"weir snapshots list"}
	default:
		f = finding{Check: "backup", Status: api.FindingOK, Found: "the snapshot from " + date(s.Away) + " has a copy off the origin's disk"}
	}
	if s != nil && len(s.Warnings) > 0 {
		f.Status, f.Why = api.FindingNote, strings.Join(s.Warnings, "; ")
	}
	return []finding{f}
}
