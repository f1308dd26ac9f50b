package film

import (
	"hash/crc32"
	"maps"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/fixture/specimens"
	"weir/internal/storage/blob"
)

// An origin with an empty disk plays all videos that each release has stored in a bucket, and none that it has removed.
func TestWhatOlderReleasesStoredInABucketPlays(t *testing.T) {
	for _, specimen := range specimens.Buckets(t, "../..") {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(specimen.Media.At.Add(time.Minute)))
			store := blob.NewMemory()
			specimen.Fill(t, store)
			s := newSite(t, Options{Store: store})
			want := maps.Clone(specimen.Media.Lists)
			maps.DeleteFunc(want, func(dir string, _ map[string]uint32) bool { return strings.Count(dir, "/") < 5 }) // an asset has no version
			got := map[string]map[string]uint32{}
			for _, video := range s.List() {
				dir := video.Path() + "lo/"
				got[dir] = s.sums(dir)
			}
			if len(want) == 0 || !maps.EqualFunc(got, want, maps.Equal) {
				t.Errorf("%s has %v, want %v", specimen.Name, got, want)
			}
			s.warns("")
		})
	}
}

// sums returns the checksums of the segments that the playlist in a directory lists, by name.
func (s *site) sums(dir string) map[string]uint32 {
	all := map[string]uint32{}
	for line := range strings.Lines(s.get(dir + "index.m3u8").text) {
		if line[0] != '#' {
			uri := strings.TrimSpace(line)
			all[path.Base(uri)] = crc32.ChecksumIEEE([]byte(s.get(path.Join(dir, uri)).text))
		}
	}
	return all
}
