package catalog

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
)

// withImages runs a catalogue whose origin serves images, and whose EPG had a match before midnight.
func withImages(t *testing.T, c Contents) *rig {
	c.Guides, c.TakesFrames = []string{filepath.Join(t.TempDir(), "guide.xml")}, true
	r := newRig(t, c)
	r.opts.Image = func(ref ImageRef) string { return lineup.ImagePath(ref.URL) }
	r.must(os.WriteFile(c.Guides[0], []byte(`<tv><programme channel="news" start="199912312300" stop="199912312330"><title>League</title>
		<sub-title><![CDATA[Rovers - <b>United</b>]]></sub-title><category>Football</category><icon src="http://epg.example/a?b&amp;c"/></programme></tv>`), 0o600))
	r.run()
	return r
}

// An EPG does not lead the origin to a private address, so its images stay foreign.
func TestTheOriginFindsTheImagesThatEdgesName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := news(Programme{Film: "bunny", Start: at(0), End: at(10)})
		c.Films = []Film{{Name: "bunny", Version: "v1", Listing: Listing{Image: "/vod/bunny/poster.jpg", Backdrop: "/vod/bunny/backdrop.jpg"}}}
		r := withImages(t, c)
		upload := lineup.ImagePath("an upload")
		r.must(r.SetProgrammes("news", []Programme{{Title: "Added", Image: upload, Start: at(10), End: at(20)}}))
		want := []ImageRef{{URL: "http://epg.example/a?b&c", Foreign: true}, {URL: "/vod/bunny/backdrop.jpg"}, {URL: upload}}
		_, text := r.get("/guide.xml")
		lines := strings.Split(strings.TrimSpace(linesOf(text, "<programme")), "\n")
		same(t, len(lines), len(want))
		for i, line := range lines {
			p, _ := lineup.ProgrammeIn([]byte(line))
			image := lineup.ProgrammeImage{Channel: lineup.ChannelSum("news"), At: uint32(p.Start.Unix()), Digest: p.Image}
			ref, _ := r.FindImage(image.Path())
			want[i].Passing = true
			same(t, ref, want[i])
			image.Digest = lineup.DigestOfImage("/vod/bunny/backdrop.jpg") // as a stranger would guess it
			_, found := r.FindImage(image.Path())
			same(t, found, false)
		}
	})
}

func TestARecordingKeepsTheSubtitleAndTheImageOfItsProgramme(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := withImages(t, news())
		r.record(RecordRequest{Title: "rovers", Name: "match"})
		r.change(func(c *Contents) { c.Guides = nil })
		e := r.lineup().Find("/vod/match/")
		same(t, e.Title+"|"+e.Subtitle+"|"+strings.Join(e.Genres, ""), "League: Rovers - United|Rovers - United|Football")
		same(t, e.Image, "/vod/match/poster.jpg")
		ref, _ := r.FindImage(e.Image)
		same(t, ref, ImageRef{URL: "http://epg.example/a?b&c", Foreign: true, Frame: "/vod/match/946681200000-1800000"})

		r.must(r.EditVersion(KindFilm, "match", "", Edit{Image: new("/vod/bunny/poster.jpg")}))
		same(t, r.lineup().Find("/vod/match/").Image, "/vod/bunny/poster.jpg")
	})
}

func TestTheOperatorsBackdropOfASeriesWinsOverANewEpisodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		episode := func(name string, number int) Film {
			return Film{Name: name, Listing: Listing{SeriesBackdrop: "/vod/" + name + "/series-backdrop.jpg", Facts: api.Facts{Series: "Show", Season: 1, Episode: number}}}
		}
		r := withImages(t, Contents{Films: []Film{episode("b", 2)}})
		same(t, r.lineup().Series[0].Backdrop, "/vod/b/series-backdrop.jpg")
		_, err := r.EditSeries("Show", api.SeriesChange{Backdrop: new("javascript:alert(1)")})
		same(t, err != nil, true)
		_, err = r.EditSeries("Show", api.SeriesChange{Backdrop: new("https://tv.example/a.jpg"), Featured: new(true)})
		r.must(err)
		r.change(func(c *Contents) { c.Films = []Film{episode("a", 1), episode("b", 2)} })
		s := r.lineup().Series[0]
		ref, _ := r.FindImage(s.Backdrop)
		same(t, ref.URL, "https://tv.example/a.jpg")
		same(t, s.Featured, true)
	})
}
