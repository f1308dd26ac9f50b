package node

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"weir/bench/tier"
	"weir/playlist"
)

// airs starts an origin of a pair whose channel tv has that schedule.
func (s *pairSite) airs(schedule string) {
	s.t.Helper()
	s.write("peer.key", pairKey)
	s.running = startFilmOrigin(s.t, filmStore(filepath.Join(s.dir, "store"), nil), "channels: {tv: {dvr: 1h, segment_duration: 2s, schedule: ["+schedule+"]}}",
		"peer: {listen: 127.0.0.1:0, origins: ["+strings.Join(s.origins, ", ")+"], key_file: "+filepath.Join(s.dir, "peer.key")+"}")
	s.target.Store(new(s.Addrs().Peers))
	s.t.Cleanup(func() { s.target.Store(nil) })
}

// storeClip stores so many segments of the test clip as a film.
func (s *pairSite) storeClip(name string, segments int) {
	s.t.Helper()
	folder, list := fstest.MapFS{}, "#EXTM3U\n#EXT-X-VERSION:7\n#EXT-X-TARGETDURATION:2\n#EXT-X-MAP:URI=\"init.mp4\"\n"
	add := func(file, from string) {
		data, err := os.ReadFile("../bench/clip/144p/" + from)
		if err != nil {
			s.t.Fatal(err)
		}
		folder[file] = &fstest.MapFile{Data: data}
	}
	add("init.mp4", "init.mp4")
	for i := range segments {
		file := fmt.Sprint(i, ".m4s")
		add(file, file)
		list += "#EXTINF:2,\n" + file + "\n"
	}
	folder["index.m3u8"] = &fstest.MapFile{Data: []byte(list + "#EXT-X-ENDLIST\n")}
	if _, err := filmsIn(s.t, filepath.Join(s.dir, "store")).Add(s.t.Context(), name, folder, nil); err != nil {
		s.t.Fatal(err)
	}
}

// A new origin knows only the new schedule and has no film. Once it is ready, a viewer gets from it what the other has
// aired by the old one.
func TestANewOriginOfAPairHasWhatAScheduledChannelAired(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	a, b := newPairSites(t)
	a.storeClip("old", 3)
	a.storeClip("new", 4)
	get := func(s *pairSite, file string) string {
		t.Helper()
		code, body := ask(t, "GET", "http://"+s.Addrs().Viewers+"/live/tv/"+file)
		if code != http.StatusOK {
			t.Fatalf("%s: %d %s\n%s", file, code, body, s.log.String())
		}
		return body
	}
	onAir := func() bool {
		code, _, _ := try("GET", "http://"+a.Addrs().Viewers+"/live/tv/index.m3u8")
		return code == http.StatusOK
	}
	a.airs("old")
	eventually(t, "the channel is on the air without the other origin", onAir)
	lines := strings.Fields(get(a, "index.m3u8"))
	list := lines[len(lines)-1]
	live, err := playlist.ParseMedia([]byte(get(a, list)))
	if err != nil {
		t.Fatal(err)
	}
	past := playlist.Span{Start: live.Segments[2].ProgramDateTime, End: live.Segments[8].ProgramDateTime}.String() + "/" + list
	segment := strings.TrimSuffix(list, "index.m3u8") + live.Segments[3].URI
	a.halt()
	a.airs("new")
	eventually(t, "the channel is on the air again", onAir)

	a.delay.Store(int64(5 * time.Millisecond))
	b.airs("new")
	eventually(t, "the new origin is ready", func() bool { code, _ := b.readiness(); return code == http.StatusOK })
	for _, file := range []string{past, segment} {
		if want, got := get(a, file), get(b, file); got != want {
			t.Errorf("%s is\n%.2000q\nand on the new origin\n%.2000q", file, want, got)
		}
	}
	for _, s := range []*pairSite{a, b} {
		eventually(t, "in_sync", func() bool { _, status := s.readiness(); return status.Peer.State == "in_sync" })
	}
}
