package film

import (
	"testing"

	"weir/internal/blob"
	"weir/internal/synctest"
)

// With store.dir and store.s3 the disk is asked first, and lacks every film that was added to the bucket.
func TestAFileIsMissingOnlyInAStoreThatShouldHaveIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := blob.NewMemory()
		s := newSite(t, Options{Store: blob.NewMemory(), Former: disk})
		s.add("film", short(1))
		s.plays(filmPath, short(1))
		s.warns("")
		s.stop()

		s = newSite(t, Options{Store: disk, Exclusive: true})
		id := versionID{"film", s.add("film", short(2)).Version}
		s.stop()
		if err := disk.Delete(t.Context(), id.key("v/1.ts")); err != nil {
			t.Fatal(err)
		}
		s = newSite(t, Options{Store: blob.NewMemory(), Former: disk})
		s.answers(503, "/vod/"+id.name+"/"+id.version+"/v/1.ts")
		s.warns("damaged or missing in the films film:")
	})
}
