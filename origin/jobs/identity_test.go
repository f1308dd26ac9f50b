package jobs

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
	"weir/origin/jobs/internal/tree"
)

// A link that viewers have keeps playing the same video, whichever neighbours come and go.
func TestATitleStaysWithItsFileWhenThatIsReadAnew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, withLibrary)
		r.lay("Pier/Season 1/Pier - 101.mkv", "late", "Reef.2019.1080p.mkv", "reef")
		time.Sleep(later)
		r.has("pier-s01e01=LATE", "reef-2019=REEF")

		r.lay("Pier/Season 1/Pier - 001.mkv", "first", "Reef.2019.Night.1080p.mkv", "night")
		time.Sleep(later)
		all := []string{"pier-s01e01-" + digest("episode/pier/s01e01")[:8] + "=FIRST", "pier-s01e01=LATE", "reef-2019-night=NIGHT", "reef-2019=REEF"}
		r.has(all...)
		r.shows("pier-s01e01", "Pier S01E101|")
		if doubts := r.Folders().Doubts; len(doubts) != 2 || r.log.count("weir takes both") != 2 {
			t.Errorf("%+v %s", doubts, r.log.b.String())
		}

		r.must(os.Remove(filepath.Join(r.tree, "Reef.2019.1080p.mkv")))
		time.Sleep(later)
		r.has(all...)
		if r.stored() != 4 || len(r.Folders().Doubts) != 0 {
			t.Errorf("%d films were stored: %+v", r.stored(), r.Folders())
		}
	})
}

func TestAnUpgradeReadsNFOFilesOnceMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, 1, withLibrary)
		r.lay("a.mkv", "a", "a.nfo", "<movie><director>Ann</director></movie>", "b.mkv", "b")
		time.Sleep(later)
		r.counted("weir_vod_folder_updates_total", "", 0)
		r.stop()
		name := filepath.Join(r.options.Dir, ledgerFiles[libraryFolder])
		ledger, err := os.ReadFile(name)
		r.must(err)
		r.must(os.WriteFile(name, bytes.ReplaceAll(ledger, []byte(`"credits"`), []byte(`"unknown"`)), 0o600))
		r.start()
		time.Sleep(later)
		r.counted("weir_vod_folder_updates_total", "", 1)
	})
}

func TestAStampIsThatOfEarlierReleases(t *testing.T) {
	v := tree.Video{File: tree.File{Path: "a.mkv"}, Sidecars: []tree.Sidecar{{Label: "de"}},
		Details: api.Details{Title: "Fog", Facts: api.Facts{Year: 2019, Series: "Pier", Season: 1, Episode: 2}}}
	type facts struct{ year, rating, age, series, description, season, episode any }
	type details struct{ title, description, tags, facts any }
	if was := fmt.Sprint(v.Path, details{"Fog", "", []string{}, facts{2019, 0.0, "", "Pier", "", 1, 2}}, v.Sidecars); stampOf(v) != digest(was) {
		t.Errorf("it is not the digest of %q", was)
	}
}
