package recording

import "testing"

// A file counts once, however many recordings have it, or the DVR would be cut short for room that is free.
func TestAFileThatProgrammesShareWithAChannelCountsOnce(t *testing.T) {
	both, own := FileID{"e", 1}, FileID{"e", 2}
	var links Links
	f := func(bytes, assets int64) {
		t.Helper()
		files := Files{Bytes: 110, dvr: 110, held: map[FileID]bool{both: false, {"e", 3}: false}}
		files.Hold(&links)
		if files.Bytes != bytes || files.assets() != assets || files.held[both] != (assets > 0) {
			t.Errorf("%+v, want %d bytes and %d of assets", files, bytes, assets)
		}
	}
	links.Add(both, 10)
	links.Add(both, 10)
	links.Add(own, 1)
	f(111, 11)
	links.Remove(both)
	links.Remove(own)
	f(110, 10)
	links.Remove(both)
	f(110, 0)
}
