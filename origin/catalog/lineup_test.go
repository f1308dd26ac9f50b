package catalog

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

func (r *rig) lineup() *lineup.Lineup {
	r.Helper()
	_, text := r.get(lineup.Path)
	l, err := lineup.Parse([]byte(text), nil)
	r.must(err)
	return l
}

// The first hashes of these two videos are equal.
const twin, otherTwin = "v6073", "v48185"

// A favourite in an app never turns into another video: not when a video whose hash is the same arrives, nor after the
// first one was removed and the origin has restarted. Another origin chooses the same IDs.
func TestAnIDNeverPassesToAnotherTitle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		idAt := func(r *rig, name string) int { return r.lineup().Find("/vod/" + name + "/").ID }
		r := newRig(t, Contents{Films: []Film{{Name: otherTwin}}})
		r.run()
		first := idAt(r, otherTwin)
		same(t, idAt(newRig(t, Contents{Films: []Film{{Name: "more"}, {Name: otherTwin}}}), otherTwin), first)
		same(t, idAt(newRig(t, Contents{Films: []Film{{Name: twin}}}), twin), first) // so the hashes do collide
		time.Sleep(2 * time.Second)
		r.stop()

		r.change(func(c *Contents) { c.Films = []Film{{Name: twin}} })
		r.open()
		second := idAt(r, twin)
		if second == first || second < lineup.FirstID || second > lineup.LastID {
			t.Errorf("the new video has the ID %d, and the removed one had %d", second, first)
		}
		r.change(func(c *Contents) { c.Films = []Film{{Name: twin}, {Name: otherTwin}} })
		same(t, [2]int{idAt(r, otherTwin), idAt(r, twin)}, [2]int{first, second})
	})
}

// A channel keeps the ID that it had in another system, and no other channel can take it.
func TestAnOperatorSetsAChannelsID(t *testing.T) {
	r := newRig(t, Contents{Channels: []Channel{{Name: "news", Listing: Listing{StreamID: 7}}, {Name: "sport"}, {Name: "kids"}}})
	same(t, r.lineup().ByID(7).Name(), "news")
	same(t, web.StatusOf(r.EditVersion(KindChannel, "sport", "", Edit{StreamID: new(7)})), 409)
	same(t, web.StatusOf(r.EditVersion(KindChannel, "sport", "", Edit{StreamID: new(lineup.FirstID)})), 400)
	same(t, web.StatusOf(r.EditChannels(map[string]Edit{"sport": {StreamID: new(8)}, "kids": {StreamID: new(8)}})), 409)
	r.must(r.EditVersion(KindChannel, "sport", "", Edit{StreamID: new(8)}))

	r.change(func(c *Contents) { c.Channels = []Channel{{Name: "a", Listing: Listing{StreamID: 8}}, {Name: "kids"}} })
	if l := r.lineup(); l.ByID(8) != nil || l.Find("/live/a/").ID < lineup.FirstID {
		t.Errorf("the ID of a removed channel has passed to %+v", l.ByID(8))
	}
	same(t, web.StatusOf(r.EditVersion(KindChannel, "kids", "", Edit{StreamID: new(8)})), 409)
	r.must(r.Reset(KindChannel, "sport"))
	same(t, r.lineup().ByID(8).Name(), "a")
}

// A link to a schedule opens only what airs, and the name of a hidden video would open all of it at an open origin.
func TestTheCatalogueNamesNoHiddenVideoThatAirs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := news(Programme{Film: "secret", Start: at(0), End: at(10)}, Programme{Film: "bunny", Start: at(10), End: at(20)})
		c.Films = []Film{{Name: "secret", Listing: Listing{Title: "Premiere", Hidden: true}}, {Name: "bunny"}}
		_, text := newRig(t, c).get("/catalog.json")
		if strings.Contains(text, "secret") || !strings.Contains(text, "Premiere") || !strings.Contains(text, `"film":"bunny"`) {
			t.Error(text)
		}
	})
}

// What is hidden still belongs to the packages of its groups and its series, but the lineup does not name it.
func TestTheLineupKeepsHiddenNames(t *testing.T) {
	r := newRig(t, Contents{
		Channels: []Channel{{Name: "news", Listing: Listing{Tags: []string{"Kids TV"}}}, {Name: "secret", Listing: Listing{Hidden: true, Tags: []string{"kids  tv", "secret board"}}}},
		Films:    []Film{{Name: "secret-2", Listing: Listing{Hidden: true, Facts: api.Facts{Series: "The secret"}}}}})
	l := r.lineup()
	same(t, strings.Join(l.Find("/live/secret/hd/index.m3u8").Groups, ","), "Kids TV,"+lineup.GroupDigest("Secret Board"))
	same(t, l.Find("/vod/secret-2/index.m3u8").SeriesDigests[0], lineup.SeriesDigest("THE-SECRET"))
	_, text := r.get(lineup.Path)
	same(t, strings.Contains(text, "secret"), false)
	for name, want := range map[string]int{"news": 200, "secret": 404} {
		resp, _ := r.get(lineup.GuideDir + name + ".json")
		same(t, resp.Status, want)
	}
}

// Apps receive HLS in MPEG-TS or the steady form.
func TestListsNameTheFormsThatAppsPlayBest(t *testing.T) {
	r := newRig(t, news())
	_, list := r.get("/playlist.m3u")
	same(t, strings.HasSuffix(list, "/live/news/ts.m3u8\n"), true)
	c := r.page("/catalog.json").Channels[0]
	same(t, c.URL, "/live/news/steady.m3u8")
	same(t, c.LowLatency, "/live/news/index.m3u8")
	e := r.lineup().Channels[0]
	same(t, e.Playlist(), "/live/news/steady.m3u8")
	same(t, e.AppPlaylist(""), "/live/news/ts.m3u8")
}

// Another release compresses the same text to other bytes. A download that resumes there must not join the two.
func TestTheTagOfAGzippedDocumentDependsOnItsBytes(t *testing.T) {
	r := newRig(t, news())
	for _, path := range []string{lineup.Path, indexPath} {
		resp, body := r.get(path, "Accept-Encoding", "gzip")
		same(t, resp.Get("Content-Encoding"), "gzip")
		same(t, resp.Get("ETag"), `"`+hashOf([]byte(body))+`-gzip"`)
	}
}

// Edges take the outline's tag for the version of the EPG. With two tags they would read it anew at each request.
func TestTheOutlineHasTheTagOfTheEPG(t *testing.T) {
	r := newRig(t, news())
	outline, _ := r.get(lineup.OutlinePath, "Accept-Encoding", "gzip")
	whole, _ := r.get(guidePath, "Accept-Encoding", "gzip")
	same(t, outline.Get("ETag"), whole.Get("ETag"))
}
