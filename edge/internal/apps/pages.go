package apps

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/edge/internal/personal"
	"weir/edge/internal/playlistio"
	"weir/edge/internal/request"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// These are as an origin has them.
const (
	firstPage  = "/catalog.json"
	indexPath  = "/catalog/index.json"
	pageSize   = 100
	listedTags = 500
)

const (
	maxJSON = 64 << 20 // bytes of a page, or of one channel's EPG
	// pageLife is for how many seconds subscribers share a page, which says what is on now.
	pageLife = 5
)

var (
	pagePath  = regexp.MustCompile(`^(/catalog/(?:(channels|films)/|(tags|series)/([^/]+)/)?)([1-9]\d{0,5})\.json$`)
	entryPath = regexp.MustCompile(`^/catalog/(live|vod|epg)/([^/]+)\.json$`)

	// ErrNoPage is for both what does not exist and what a subscriber's packages lack.
	ErrNoPage = refusal(http.StatusNotFound, "no_such_page", "the catalogue has no such page: /catalog.json leads to all")
)

// Browse responds to a request for a path of the catalogue with only what the viewer may watch. It returns neither a response
// nor an error if they may have the origin's.
func (s *Server) Browse(ctx context.Context, req *web.Request, path string, v *Viewer) (*web.Response, error) {
	if m := entryPath.FindStringSubmatch(path); m != nil && v.AgeLimit != nil && m[1] != "vod" {
		return s.channelForChild(ctx, path, m[1], m[2], v)
	} else if m != nil {
		path = "/" + strings.Replace(m[1], "epg", "live", 1) + "/" + m[2] + "/index.m3u8"
	}
	if lineup.DirOf(path) != "" { // or it is a poster
		if !v.Opens(path) {
			return nil, ErrNoPage
		}
		return nil, nil
	}
	l, err := s.opts.Lineups.Get(ctx)
	if err != nil {
		return nil, err
	}
	d := &personal.Shared{Key: []string{path, l.Version, v.Reach}, Type: jsonType}
	switch path {
	case request.ListPath:
		return s.m3u(ctx, req, v, l, &personal.Shared{Fill: v.Prefix}, personal.List{Prefix: personal.Hole})
	case GuidePath:
		return s.guide(ctx, req, v, l, time.UTC)
	case indexPath:
		d.Write = func(w io.Writer) error { return json.NewEncoder(w).Encode(index(l, v)) }
		return s.opts.Writer.Share(ctx, req, d)
	case firstPage:
		path = "/catalog/1.json"
	}
	m := pagePath.FindStringSubmatch(path)
	if m == nil {
		return nil, ErrNoPage
	}
	d.Key = append(d.Key, digits(time.Now().Unix()/pageLife))
	d.Write = func(w io.Writer) error {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), patience) // the result is for other viewers, too
		defer cancel()
		n, _ := strconv.Atoi(m[5]) // they are digits
		p := &page{Page: n, Channels: []json.RawMessage{}, Films: []film{}, lineup: l, viewer: v}
		channels, err := p.choose(m[1], m[2]+m[3], m[4])
		if err != nil {
			return err
		}
		err = p.addChannels(channels, func(n int) (found struct{ Channels []json.RawMessage }) {
			_ = s.fetchJSON(ctx, "/catalog/channels/"+digits(n)+".json", &found) // the page then only lacks what is on
			return found
		})
		if err != nil {
			return err
		}
		return json.NewEncoder(w).Encode(p)
	}
	return s.opts.Writer.Share(ctx, req, d)
}

// channelForChild responds with the page of one channel. Its EPG in JSON is for edges, and has no ratings, so a child gets none.
func (s *Server) channelForChild(ctx context.Context, path, kind, name string, v *Viewer) (*web.Response, error) {
	l, err := s.opts.Lineups.Get(ctx)
	if err != nil {
		return nil, err
	}
	e := l.Find("/live/" + name + "/")
	if kind != "live" || !slices.Contains(l.Channels, e) || !v.opens(e) {
		return nil, ErrNoPage
	}
	var found struct{ Channels []json.RawMessage }
	if err := s.fetchJSON(ctx, path, &found); err != nil {
		return nil, err
	}
	p := &page{Page: 1, Pages: 1, Total: 1, Films: []film{}, lineup: l, viewer: v}
	if err := p.addChannels([]*lineup.Entry{e}, func(int) struct{ Channels []json.RawMessage } { return found }); err != nil {
		return nil, err
	}
	return jsonResponse(p)
}

func (s *Server) fetchJSON(ctx context.Context, path string, v any) error {
	resp, err := fetch(ctx, s.opts.Edge, path)
	if err != nil {
		return err
	}
	defer resp.Close()
	return readJSON(ctx, path, resp, v)
}

func readJSON(ctx context.Context, path string, resp *web.Response, v any) error {
	text, err := playlistio.TextOf(ctx, resp, maxJSON)
	if err == nil {
		err = json.Unmarshal(text, v)
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	return nil
}

// A page has the form of an origin's, with the entries of one viewer.
type page struct {
	Page     int               `json:"page"`
	Pages    int               `json:"pages"`
	Total    int               `json:"total"`
	Next     string            `json:"next,omitempty"`
	Tags     []*tag            `json:"tags,omitempty"`
	Channels []json.RawMessage `json:"channels"`
	Films    []film            `json:"films"`
	Series   []series          `json:"series,omitempty"`

	lineup *lineup.Lineup
	viewer *Viewer
}

type tag struct {
	Name  string `json:"name"`
	URL   string `json:"url"`
	Count int    `json:"count"`
}

// A listed is what the index says of a channel or a video.
type listed struct {
	Name      string   `json:"name"`
	Title     string   `json:"title"`
	Number    int      `json:"number,omitempty"`
	SubNumber int      `json:"sub_number,omitempty"`
	Tags      []string `json:"tags,omitempty"`
	Series    string   `json:"series,omitempty"`
	Season    *int     `json:"season,omitempty"`
	Year      int      `json:"year,omitempty"`
	Episode   int      `json:"episode,omitempty"`
	Free      bool     `json:"free,omitempty"`
}

type film struct {
	listed
	Description string  `json:"description,omitempty"`
	Poster      string  `json:"poster,omitempty"`
	URL         string  `json:"url"`
	Duration    float64 `json:"duration"`
	Rating      float64 `json:"rating,omitempty"`
	AgeRating   string  `json:"age_rating,omitempty"`
	lineup.Credits
}

type series struct {
	Name        string `json:"name"`
	Title       string `json:"title"`
	Description string `json:"description,omitempty"`
	Poster      string `json:"poster,omitempty"`
	Year        int    `json:"year,omitempty"`
	URL         string `json:"url,omitempty"`
}

func (v *Viewer) listed(l *lineup.Lineup, e *lineup.Entry) listed {
	out := listed{Name: e.Name(), Title: e.Title, Number: e.Number, SubNumber: e.SubNumber, Tags: e.Groups, Year: e.Year, Free: v.Free != nil && v.Free(e.Dir+"index.m3u8")}
	if s := l.SeriesOf(e); s != nil {
		out.Series, out.Season, out.Episode = s.Slug, &e.Season, e.Episode
	}
	return out
}

func index(l *lineup.Lineup, v *Viewer) any {
	out := struct {
		Channels []listed `json:"channels"`
		Films    []listed `json:"films"`
		Series   []series `json:"series,omitempty"`
		OnlyFree bool     `json:"only_free,omitempty"`
	}{Channels: []listed{}, Films: []listed{}, OnlyFree: v.Guest}
	for _, e := range v.opened(l.Channels, nil) {
		out.Channels = append(out.Channels, v.listed(l, e))
	}
	var last *lineup.Set
	for _, e := range v.opened(l.Videos, nil) {
		out.Films = append(out.Films, v.listed(l, e))
		if s := l.SeriesOf(e); s != nil && s != last {
			out.Series, last = append(out.Series, series{Name: s.Slug, Title: s.Name}), s
		}
	}
	return out
}

// choose fills in all but the channels of a page of a list, and returns those.
func (p *page) choose(dir, list, slug string) (channels []*lineup.Entry, _ error) {
	l := p.lineup
	all := p.viewer.opened(slices.Concat(l.Channels, l.Videos), func(e *lineup.Entry) bool {
		switch list {
		case "tags":
			return slices.ContainsFunc(e.Groups, func(name string) bool { return l.Group(name).Slug == slug })
		case "series":
			return isEpisode(e) && l.SeriesOf(e).Slug == slug
		}
		return list == "" || e.IsChannel() == (list == "channels")
	})
	p.Total, p.Pages = len(all), max(1, (len(all)+pageSize-1)/pageSize)
	if p.Page > p.Pages || slug != "" && all == nil {
		return nil, ErrNoPage
	}
	if p.Page < p.Pages {
		p.Next = dir + digits(p.Page+1) + ".json"
	}
	if p.Page == 1 && list == "" {
		p.addTags(all)
	}
	for _, e := range all[(p.Page-1)*pageSize : min(p.Page*pageSize, len(all))] {
		if e.IsChannel() {
			channels = append(channels, e)
			continue
		}
		p.Films = append(p.Films, film{p.viewer.listed(l, e), e.Description, e.Image, e.Playlist(), e.Duration, e.Rating, e.AgeRating, e.Credits})
		if s := l.SeriesOf(e); s != nil && (p.Series == nil || p.Series[len(p.Series)-1].Name != s.Slug) {
			p.Series = append(p.Series, series{s.Slug, s.Name, s.Description, p.viewer.cover(s, e), s.Year, "/catalog/series/" + s.Slug + "/1.json"})
		}
	}
	return channels, nil
}

func (p *page) addTags(all []*lineup.Entry) {
	byName := map[string]*tag{}
	for _, e := range all {
		for _, name := range e.Groups {
			if byName[name] == nil {
				byName[name] = &tag{Name: name, URL: "/catalog/tags/" + p.lineup.Group(name).Slug + "/1.json"}
				p.Tags = append(p.Tags, byName[name])
			}
			byName[name].Count++
		}
	}
	slices.SortFunc(p.Tags, func(a, b *tag) int { return cmp.Or(b.Count-a.Count, strings.Compare(a.URL, b.URL)) })
	p.Tags = p.Tags[:min(len(p.Tags), listedTags)]
}

// addChannels takes them from the origin's pages, since only those say what is on.
func (p *page) addChannels(channels []*lineup.Entry, pageOf func(n int) struct{ Channels []json.RawMessage }) (err error) {
	found, read := map[string]json.RawMessage{}, 0
	for _, e := range channels {
		if n := slices.Index(p.lineup.Channels, e)/pageSize + 1; n != read {
			read = n
			for _, text := range pageOf(n).Channels {
				var c struct{ Name string }
				if json.Unmarshal(text, &c) == nil {
					found[c.Name] = text
				}
			}
		}
		text := found[e.Name()]
		if text == nil { // the origin's page is newer than the lineup, or is not to be had
			entry := object{"name": e.Name(), "title": e.Title, "guide_id": e.GuideID, "url": e.Playlist(), "low_latency_url": e.Dir + "index.m3u8"}
			text, _ = json.Marshal(entry) // strings always have a form
		}
		if limit := p.viewer.AgeLimit; limit != nil {
			if text, err = entryForChild(text, e, *limit); err != nil {
				return fmt.Errorf("read the origin's entry of %s: %w", e.Name(), err)
			}
		}
		p.Channels = append(p.Channels, text)
	}
	return nil
}
