package catalog

import "testing"

// The player searches the index, and finds an entry's page by its place there. What is hidden is in neither.
func TestTheIndexAndEachEntryHaveAPath(t *testing.T) {
	r := newRig(t, Contents{Films: append(library(150), Film{Name: "draft", Listing: Listing{Hidden: true}}), Channels: []Channel{
		{Name: "news", Listing: Listing{Title: "News 24", Number: 2, Tags: []string{"HD"}}},
		{Name: "1", Listing: Listing{Number: 1}},
		{Name: "studio", Listing: Listing{Hidden: true}},
	}})
	index := r.page("/catalog/index.json")
	same(t, len(index.Channels), 2)
	same(t, len(index.Films), 150)
	same(t, index.Channels[1].Title+index.Channels[1].Tags[0], "News 24HD")
	same(t, index.Channels[1].Number, 2)
	same(t, index.Films[120].Name, r.page("/catalog/films/2.json").Films[20].Name)

	same(t, r.page("/catalog/live/news.json").Channels[0].URL, "/live/news/steady.m3u8")
	same(t, r.page("/catalog/live/1.json").Total, 1)
	same(t, r.page("/catalog/vod/" + index.Films[120].Name + ".json").Films[0].Title, index.Films[120].Title)
	for _, path := range []string{"live/studio.json", "vod/draft.json", "vod/news.json", "live/news", "live/.json", "live/a/news.json"} {
		if resp, _ := r.get(pagesPath + path); resp.Status != 404 {
			t.Errorf("%s: %d", path, resp.Status)
		}
	}
}
