package backup

import (
	"os"
	"path/filepath"
	"testing"
)

// The history takes gigabytes, so even an encrypted backup copies each page once. A page whose successor is written while
// the backup runs is not lost.
func TestABackupHasTheHistoryOfViewersAndCopiesEachPageOnce(t *testing.T) {
	const day, totals = historyDir + "/2026-12-31/", "edge/viewers/2026-12-31.1.1.json.gz"
	s, dir, key := newStore(t), t.TempDir(), must(NewRecoveryKey())
	s.State, s.StateDirs, s.Key = t.TempDir(), []string{"edge"}, key.Public()
	write(s.State, totals, "the totals", day+"a.page", string(make([]byte, 1<<20)), day+"b.1.page", "early", day+"c.page.X.new", "half")
	var replaced bool
	first := must(Make(t.Context(), s, dir, func(done, _ int64) {
		if done > 512<<10 && !replaced { // it is copying a.page
			replaced = true
			write(s.State, day+"b.2.page", "late")
			check(os.Remove(filepath.Join(s.State, day+"b.1.page")))
		}
	}))
	o, state := strictly(t), t.TempDir()
	o.Key = &key
	must(Restore(t.Context(), dir, Store{Dir: filepath.Join(t.TempDir(), "origin"), State: state}, o))
	wantContents(t, state, totals, "the totals", day+"a.page", string(make([]byte, 1<<20)), day+"b.2.page", "late")
	if again := must(Make(t.Context(), s, dir, quiet)); first.Copied-again.Copied < 1<<20 {
		t.Errorf("it has copied %d bytes, and then %d", first.Copied, again.Copied)
	}
}
