package catalog

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/protocol/lineup"
)

const (
	pageSize   = 100
	listedTags = 500 // the most used ones
)

// A page is what /catalog.json and the paths below /catalog/ answer.
type page struct {
	Page     int            `json:"page"`
	Pages    int            `json:"pages"`
	Total    int            `json:"total"`
	Next     string         `json:"next,omitempty"`
	Tags     []tagEntry     `json:"tags,omitempty"`
	Channels []channelEntry `json:"channels"`
	Films    []filmEntry    `json:"films"`
	Series   []seriesEntry  `json:"series,omitempty"` // of those videos
}

type tagEntry struct {
	Name  string `json:"name"`
	URL   string `json:"url"`
	Count int    `json:"count"`
}

type channelEntry struct {
	Name        string        `json:"name"`
	Title       string        `json:"title"`
	Description string        `json:"description,omitempty"`
	Logo        string        `json:"logo,omitempty"`
	Tags        []string      `json:"tags,omitempty"`
	Number      int           `json:"number,omitempty"`
	SubNumber   int           `json:"sub_number,omitempty"`
	GuideID     string        `json:"guide_id"`
	URL         string        `json:"url"`
	LowLatency  string        `json:"low_latency_url"`
	CatchUp     *catchUpEntry `json:"catchup,omitempty"`
	Now         *Programme    `json:"now,omitempty"`
	Next        *Programme    `json:"next,omitempty"`
}

type catchUpEntry struct {
	Seconds int64  `json:"seconds"`
	URL     string `json:"url"`
}

type filmEntry struct {
	Name        string   `json:"name"`
	Title       string   `json:"title"`
	Description string   `json:"description,omitempty"`
	Poster      string   `json:"poster,omitempty"`
	Tags        []string `json:"tags,omitempty"`
	URL         string   `json:"url"`
	Duration    float64  `json:"duration"` // in seconds
	Year        int      `json:"year,omitempty"`
	Rating      float64  `json:"rating,omitempty"`
	AgeRating   string   `json:"age_rating,omitempty"`
	episodeEntry
	lineup.Credits
}

type episodeEntry struct {
	Series  string `json:"series,omitempty"` // the name of a seriesEntry
	Season  *int   `json:"season,omitempty"`
	Episode int    `json:"episode,omitempty"`
}

type seriesEntry struct {
	Name        string `json:"name"`
	Title       string `json:"title"`
	Description string `json:"description,omitempty"`
	Poster      string `json:"poster,omitempty"`
	Year        int    `json:"year,omitempty"`
	URL         string `json:"url,omitempty"`
}

// steadyPath returns the form of a channel that the catalogue names. It has no low latency, which stalls apps on a weak line.
func steadyPath(name string) string { return "/live/" + name + "/steady.m3u8" }

func channelPath(name string) string { return "/live/" + name + "/index.m3u8" }
func filmPath(name string) string    { return "/vod/" + name + "/index.m3u8" }

// catchUpPath returns a template in which apps put the Unix seconds of a programme's start and end.
func catchUpPath(name string) string { return "/live/" + name + "/@{utc}-{utcend}/index.m3u8" }

// findPage returns the list that a path shows, what the paths of its pages begin with, and the page's number. l is nil
// if there is no such page.
func (v *view) findPage(path string) (l *list, dir string, n int) {
	if path == firstPagePath {
		return &v.all, pagesPath, 1
	}
	i := strings.LastIndexByte(path, '/') + 1
	dir = path[:i]
	switch dir {
	case pagesPath:
		l = &v.all
	case pagesPath + "channels/":
		l = &list{channels: v.all.channels}
	case pagesPath + "films/":
		l = &list{films: v.all.films}
	default:
		if slug, ok := strings.CutPrefix(dir[:i-1], pagesPath+"tags/"); ok {
			l = v.tags()[slug]
		} else if slug, ok := strings.CutPrefix(dir[:i-1], seriesPath); ok && v.series.Get(slug) != nil && v.series.Get(slug).films != nil {
			l = &v.series.Get(slug).list
		}
	}
	n, _ = strconv.Atoi(strings.TrimSuffix(path[i:], ".json"))
	if l == nil || n < 1 || n > l.pages() || path != pagePath(dir, n) { // one spelling, so that caches store it once
		return nil, "", 0
	}
	return l, dir, n
}

func pagePath(dir string, n int) string { return dir + strconv.Itoa(n) + ".json" }

func (l *list) pages() int { return max(1, (l.len()+pageSize-1)/pageSize) }

// page renders page n of a list, and returns when a programme on it begins or ends; zero: never.
func (v *view) page(l *list, dir string, n int, now time.Time) (text []byte, changes time.Time) {
	p := page{Page: n, Pages: l.pages(), Total: l.len(), Channels: []channelEntry{}, Films: []filmEntry{}}
	if n < p.Pages {
		p.Next = pagePath(dir, n+1)
	}
	if n == 1 && l == &v.all {
		p.Tags = v.tagEntries()
	}
	for i := (n - 1) * pageSize; i < min(n*pageSize, l.len()); i++ {
		if i >= len(l.channels) {
			f := l.films[i-len(l.channels)]
			ageRating, _ := ageLimits(&f.Listing, f.series)
			p.Films = append(p.Films, filmEntry{f.Name, f.Title, f.Description, f.Image, f.Tags, filmPath(f.Name), float64(f.Duration.Milliseconds()) / 1000,
				f.Year, f.Rating, ageRating, episodeOf(f), creditsOf(f)})
			continue
		}
		e := v.channelEntry(l.channels[i], now)
		if e.Now != nil {
			changes = earlier(cmp.Or(changes, e.Now.End), e.Now.End)
		} else if e.Next != nil {
			changes = earlier(cmp.Or(changes, e.Next.Start), e.Next.Start)
		}
		p.Channels = append(p.Channels, e)
	}
	last := max(0, min(n*pageSize, l.len())-len(l.channels))
	p.Series = seriesOf(l.films[last-len(p.Films):last], false)
	text, err := json.Marshal(p)
	if err != nil {
		panic("BUG: catalog: " + err.Error()) // only a year beyond 9999 fails
	}
	return append(text, '\n'), changes
}

func (v *view) channelEntry(c *channel, now time.Time) channelEntry {
	e := channelEntry{Name: c.Name, Title: c.Title, Description: c.Description, Logo: c.Image, Tags: c.Tags, Number: c.Number, GuideID: c.id,
		SubNumber: c.SubNumber, URL: steadyPath(c.Name), LowLatency: channelPath(c.Name)}
	if c.CatchUp > 0 {
		e.CatchUp = &catchUpEntry{int64(c.CatchUp / time.Second), catchUpPath(c.Name)}
	}
	for _, reach := range []time.Duration{time.Minute, 4 * time.Hour, ahead} { // a schedule of short videos has thousands a day
		all := v.programmes(c, now, now.Add(reach))
		if len(all) > 0 && !all[0].Start.After(now) {
			e.Now, all = v.forViewers(all[0]), all[1:]
		}
		if len(all) > 0 {
			e.Next = v.forViewers(all[0])
			break
		}
	}
	return e
}

// forViewers returns a programme without the name of a hidden video.
func (v *view) forViewers(p Programme) *Programme {
	if f := v.film(p.Film); f != nil && f.Hidden {
		p.Film = ""
	}
	return &p
}

func (v *view) tagEntries() (all []tagEntry) {
	for slug, l := range v.tags() {
		all = append(all, tagEntry{l.name, pagePath(pagesPath+"tags/"+slug+"/", 1), l.len()})
	}
	slices.SortFunc(all, func(a, b tagEntry) int { return cmp.Or(b.Count-a.Count, strings.Compare(a.URL, b.URL)) })
	return all[:min(len(all), listedTags)]
}
