package catalog

import (
	"encoding/json"
	"strings"
	"time"
)

// indexPath has every channel and video in the order of their pages, with what a search needs.
const indexPath = pagesPath + "index.json"

type indexEntry struct {
	Name      string   `json:"name"`
	Title     string   `json:"title"`
	Number    int      `json:"number,omitempty"`
	SubNumber int      `json:"sub_number,omitempty"`
	Tags      []string `json:"tags,omitempty"`
	Year      int      `json:"year,omitempty"`
	episodeEntry
}

// index renders indexPath, which changes only with the view.
func (v *view) index() (text []byte, changes time.Time) {
	channels, films := make([]indexEntry, len(v.all.channels)), make([]indexEntry, len(v.all.films))
	for i, c := range v.all.channels {
		channels[i] = indexEntry{Name: c.Name, Title: c.Title, Number: c.Number, SubNumber: c.SubNumber, Tags: c.Tags}
	}
	for i, f := range v.all.films {
		films[i] = indexEntry{Name: f.Name, Title: f.Title, Tags: f.Tags, Year: f.Year, episodeEntry: episodeOf(f)}
	}
	text, err := json.Marshal(struct {
		Channels []indexEntry  `json:"channels"`
		Films    []indexEntry  `json:"films"`
		Series   []seriesEntry `json:"series,omitempty"`
	}{channels, films, seriesOf(v.all.films, true)})
	if err != nil {
		panic("BUG: catalog: " + err.Error())
	}
	return append(text, '\n'), time.Time{}
}

// findEntry returns a list of the one title that /catalog/live/NAME.json or /catalog/vod/NAME.json names, or nil if
// that is not listed.
func (v *view) findEntry(path string) *list {
	kind, file, _ := strings.Cut(strings.TrimPrefix(path, pagesPath), "/")
	switch name, ok := strings.CutSuffix(file, ".json"); {
	case ok && kind == "live":
		if c := v.channels.Get(name); c != nil && !c.Hidden {
			return &list{channels: []*channel{c}}
		}
	case ok && kind == "vod":
		if f := v.film(name); f != nil && !f.Hidden {
			if f.Series != "" {
				f.series = v.series.Get(slugOf(f.Series))
			}
			return &list{films: []*film{new(v.withPosters(*f))}}
		}
	}
	return nil
}
