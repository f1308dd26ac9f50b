package backup

import (
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/storage/records"
)

// An operator learns before a restore which titles would be listed and not play.
func TestABackupNamesTheTitlesThatItLacks(t *testing.T) {
	s := Store{Dir: t.TempDir()}
	id, former := strings.Repeat("a", 32), strings.Repeat("b", 32)
	db := must(records.Open(records.Options{File: filepath.Join(s.Dir, recordsFile)}))
	for _, name := range []string{"here", "elsewhere", "replaced"} {
		check(db.Write(t.Context(), records.Change{Kind: "asset", Key: name, Value: []byte(`{"id":"` + id + `"}`)},
			records.Change{Kind: "film", Key: "film-" + name, Value: []byte(`{"version":"2"}`)}))
	}
	check(db.Close())
	write(s.Dir, "vod/here/asset.json", `{"id":"`+id+`","info":{"Asset":"here"}}`,
		"vod/replaced/asset.json", `{"id":"`+former+`","info":{"Asset":"replaced"}}`,
		manifestsDir+"/film-here.2", "", manifestsDir+"/film-replaced.1", "")
	notes := must(Make(t.Context(), s, t.TempDir(), quiet)).Notes
	if len(notes) != 2 || !strings.Contains(notes[0], ": elsewhere, replaced;") || !strings.Contains(notes[1], ": film-elsewhere, film-replaced;") {
		t.Errorf("the notes are %q", notes)
	}
	s.HasBucket = true
	if notes := must(Make(t.Context(), s, t.TempDir(), quiet)).Notes; len(notes) != 1 {
		t.Errorf("with a bucket the notes are %q", notes)
	}
}
