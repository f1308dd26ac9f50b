package apps

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// ungrouped is the category of what has no group. Most apps list only by categories.
var ungrouped = &lineup.Set{Name: "Other", ID: 1}

// A lister makes the API's objects for a subscriber.
type lister struct {
	*lineup.Lineup
	*Viewer
	prefix string // of the paths of images
}

func (r *apiRequest) lister() *lister { return &lister{r.lineup, &r.account.Viewer, r.account.Prefix} }

func isEpisode(e *lineup.Entry) bool { return e.Series != "" }

func (l *lister) groups(names []string) (all []*lineup.Set) {
	for _, name := range names {
		all = append(all, l.Group(name))
	}
	if all == nil {
		return []*lineup.Set{ungrouped}
	}
	return all
}

type categories struct {
	ID  string `json:"category_id"`
	IDs []int  `json:"category_ids"`
}

func (l *lister) categories(groups []string) (c categories) {
	for _, g := range l.groups(groups) {
		c.IDs = append(c.IDs, g.ID)
	}
	c.ID = digits(c.IDs[0])
	return c
}

func groupsOf(episodes []*lineup.Entry) (all []string) {
	for _, e := range episodes {
		for _, g := range e.Groups {
			if !slices.Contains(all, g) {
				all = append(all, g)
			}
		}
	}
	return all
}

// image returns the URL of a logo or poster.
func (l *lister) image(image string) string {
	switch {
	case isOwnImage(image):
		return l.Site + l.prefix + image
	case strings.HasPrefix(image, "/"):
		return l.Site + image
	}
	return image
}

// backdrops returns the URL of a backdrop, which may be "", as a list.
func (l *lister) backdrops(image string) []string {
	if image == "" {
		return []string{}
	}
	return []string{l.image(image)}
}

// A stream is what the lists say of both channels and movies.
type stream struct {
	Num          int    `json:"num"`
	Name         string `json:"name"`
	Type         string `json:"stream_type"`
	ID           int    `json:"stream_id"`
	Icon         string `json:"stream_icon"`
	Added        string `json:"added"`
	IsAdult      int    `json:"is_adult"`
	CustomSID    string `json:"custom_sid"`
	DirectSource string `json:"direct_source"`
	categories
}

func (l *lister) stream(e *lineup.Entry, kind string, num int) stream {
	return stream{Num: num, Name: e.Title, Type: kind, ID: e.ID, Icon: l.image(e.Image), Added: digits(e.Added), IsAdult: flag(e.Adult), categories: l.categories(e.Groups)}
}

func (l *lister) channel(e *lineup.Entry, number int) any {
	const day = 24 * 3600
	kind := "live"
	if e.Radio {
		kind = "radio_streams"
	}
	return struct {
		stream
		GuideID     string `json:"epg_channel_id"`
		Archive     int    `json:"tv_archive"`
		ArchiveDays int64  `json:"tv_archive_duration"`
	}{l.stream(e, kind, number), e.GuideID, flag(e.CatchUp > 0), (e.CatchUp + day - 1) / day}
}

// container returns the extension of a video's URL.
func container(e *lineup.Entry) string {
	switch {
	case e.Encrypted:
		return "m3u8"
	case e.Subtitled: // players that are built on FFmpeg show none from fragmented MP4
		return "mkv"
	}
	return "mp4"
}

func (l *lister) movie(e *lineup.Entry, position int) any {
	return struct {
		stream
		Title     string  `json:"title"`
		Year      string  `json:"year"`
		Minutes   int     `json:"episode_run_time"`
		Rating    float64 `json:"rating"`
		OutOfFive float64 `json:"rating_5based"`
		Extension string  `json:"container_extension"`
	}{l.stream(e, "movie", position), e.Title, year(e.Year), minutes(e), e.Rating, e.Rating / 2, container(e)}
}

func year(n int) string {
	if n == 0 {
		return ""
	}
	return digits(n)
}

// releaseDate returns the day of a release, or the first of its year if only that is known: clients parse a whole date.
func releaseDate(day string, year int) string {
	if day == "" && year != 0 {
		return fmt.Sprintf("%04d-01-01", year)
	}
	return day
}

func commas(names []string) string { return strings.Join(names, ", ") }

func minutes(e *lineup.Entry) int { return int(e.Duration+30) / 60 }

// cover returns the poster of a series. That may be the poster of an episode which the subscriber's packages lack.
func (v *Viewer) cover(s *lineup.Set, first *lineup.Entry) string {
	if isOwnImage(s.Image) && !v.Opens(s.Image) {
		return first.Image
	}
	return s.Image
}

func (l *lister) show(episodes []*lineup.Entry, position int) object {
	first, groups := episodes[0], groupsOf(episodes)
	s, c := l.SeriesOf(first), l.categories(groups)
	newest := slices.MaxFunc(episodes, func(a, b *lineup.Entry) int { return cmp.Compare(a.Added, b.Added) })
	genres, released := s.Genres, releaseDate(s.Released, s.Year)
	if len(genres) == 0 {
		genres = groups
	}
	return object{"num": position, "name": s.Name, "title": s.Name, "stream_type": "series", "series_id": s.ID, "cover": l.image(l.cover(s, first)),
		"plot": s.Description, "genre": commas(genres), "year": year(s.Year), "releaseDate": released, "release_date": released,
		"cast": commas(s.Cast), "director": commas(s.Directors), "tmdb_id": s.TMDBID, "is_adult": flag(s.Adult),
		"last_modified": digits(newest.Added), "rating": fmt.Sprint(s.Rating), "rating_5based": s.Rating / 2, "backdrop_path": l.backdrops(l.Backdrop(s)), "episode_run_time": digits(minutes(first)),
		"category_id": c.ID, "category_ids": c.IDs}
}

func (l *lister) details(e *lineup.Entry) object {
	image, length := l.image(e.Image), time.Duration(e.Duration)*time.Second
	released := releaseDate(e.Released, e.Year)
	return object{"name": e.Title, "o_name": e.Title, "plot": e.Description, "description": e.Description, "movie_image": image, "cover_big": image,
		"genre": commas(e.GenresOrGroups()), "cast": commas(e.Cast), "actors": commas(e.Cast), "director": commas(e.Directors),
		"releasedate": released, "release_date": released, "rating": e.Rating, "mpaa_rating": e.AgeRating,
		"duration_secs": int(e.Duration), "episode_run_time": minutes(e), "backdrop_path": l.backdrops(e.Backdrop), "subtitles": []string{}, "tmdb_id": e.TMDBID,
		"duration": fmt.Sprintf("%02d:%02d:%02d", int(length.Hours()), int(length.Minutes())%60, int(length.Seconds())%60)}
}

func movieInfo(_ context.Context, r *apiRequest) (*web.Response, error) {
	e := r.entry("vod_id", false)
	if e == nil {
		return jsonResponse(object{"info": []object{}})
	}
	return jsonResponse(object{"info": r.lister().details(e), "movie_data": r.lister().movie(e, 1)})
}

func seriesInfo(_ context.Context, r *apiRequest) (*web.Response, error) {
	l, id := r.lister(), r.number("series_id")
	info, seasons, episodes := object{"name": nil}, []object{}, map[int][]object{}
	i := slices.IndexFunc(l.Series, func(s *lineup.Set) bool { return s.ID == id })
	if all := l.opened(l.Videos, func(e *lineup.Entry) bool { return i >= 0 && e.Series == l.Series[i].Name }); all != nil {
		info = l.show(all, 1)
		for _, e := range all {
			if episodes[e.Season] == nil {
				name := "Season " + digits(e.Season)
				if e.Season == 0 {
					name = "Specials"
				}
				seasons = append(seasons, object{"id": e.Season, "season_number": e.Season, "name": name, "overview": "", "cover": info["cover"], "cover_big": info["cover"]})
			}
			episodes[e.Season] = append(episodes[e.Season], object{"id": digits(e.ID), "title": e.Title, "season": e.Season,
				"episode_num": cmp.Or(e.Episode, len(episodes[e.Season])+1), "container_extension": container(e), "added": digits(e.Added),
				"custom_sid": "", "direct_source": "", "info": l.details(e)})
			seasons[len(seasons)-1]["episode_count"] = len(episodes[e.Season])
		}
	}
	return jsonResponse(object{"info": info, "seasons": seasons, "episodes": episodes})
}
