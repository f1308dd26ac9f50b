package api

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/base/abridge"
)

// The highest numbers of a season and of an episode.
const MaxSeason, MaxEpisode = 9999, 99_999

// MaxNames is how many genres, actors or directors a video may have.
const MaxNames = 32

// MaxTMDBID is the highest ID of The Movie Database that apps can keep.
const MaxTMDBID = 1<<31 - 1

// Details describe a video. What is not known is left out.
type Details struct {
	Title       string   `json:"title,omitempty"`       // Its title. That of an episode does not repeat the series.
	Description string   `json:"description,omitempty"` // What it is about.
	Tags        []string `json:"tags,omitempty"`        // Its genres, and other groups in which apps show it.
	Facts
}

// Facts are the details of a video besides its texts and tags. A channel has only AgeRating and Adult.
type Facts struct {
	Year              int     `json:"year,omitempty"`               // The year of its release.
	Rating            float64 `json:"rating,omitempty"`             // How good viewers or critics find it, up to 10.
	AgeRating         string  `json:"age_rating,omitempty"`         // Who it is suitable for, such as PG-13.
	Series            string  `json:"series,omitempty"`             // The title of its series. Videos with the same one, in any case, are its episodes.
	SeriesDescription string  `json:"series_description,omitempty"` // What the series is about.
	Season            int     `json:"season,omitempty"`             // The season of an episode. Specials are in season 0.
	Episode           int     `json:"episode,omitempty"`            // Its number in that season.

	Adult        bool     `json:"adult,omitempty"`          // True if it is only for adults.
	Genres       []string `json:"genres,omitempty"`         // Its genres. Without any, apps show its tags.
	Cast         []string `json:"cast,omitempty"`           // Its actors, the leading ones first.
	Directors    []string `json:"directors,omitempty"`      // Who directed it.
	Released     string   `json:"released,omitempty"`       // The day of its release, such as 2010-09-27.
	TMDBID       int      `json:"tmdb_id,omitempty"`        // Its ID at The Movie Database.
	SeriesTMDBID int      `json:"series_tmdb_id,omitempty"` // The ID of its series there.
}

// Over returns d, with the details of under that it lacks.
func (d Details) Over(under Details) Details {
	d.Tags, d.Genres = listOr(d.Tags, under.Tags), listOr(d.Genres, under.Genres)
	d.Cast, d.Directors = listOr(d.Cast, under.Cast), listOr(d.Directors, under.Directors)
	d.Released, d.Adult = cmp.Or(d.Released, under.Released), d.Adult || under.Adult
	d.TMDBID, d.SeriesTMDBID = cmp.Or(d.TMDBID, under.TMDBID), cmp.Or(d.SeriesTMDBID, under.SeriesTMDBID)
	if d.Series == "" {
		d.Series, d.SeriesDescription, d.Season, d.Episode = under.Series, under.SeriesDescription, under.Season, under.Episode
	}
	d.Title, d.Description = cmp.Or(d.Title, under.Title), cmp.Or(d.Description, under.Description)
	d.Year, d.Rating, d.AgeRating = cmp.Or(d.Year, under.Year), cmp.Or(d.Rating, under.Rating), cmp.Or(d.AgeRating, under.AgeRating)
	return d
}

// listOr returns a list, or the other if it is empty.
func listOr(list, other []string) []string {
	if len(list) == 0 {
		return other
	}
	return list
}

// Bounded returns details that a listing may have: it cuts texts, and drops numbers that are out of range.
func (d Details) Bounded() Details {
	cut := func(s string, most int) string {
		s = strings.TrimSpace(s)
		return abridge.Text(s, most)
	}
	within := func(n, most int) int {
		if n < 0 || n > most {
			return 0
		}
		return n
	}
	b := Details{Title: cut(d.Title, 500), Description: cut(d.Description, 4000), Facts: Facts{Year: within(d.Year, 9999), AgeRating: cut(d.AgeRating, 100),
		Series: cut(d.Series, 500), SeriesDescription: cut(d.SeriesDescription, 4000), Season: within(d.Season, MaxSeason), Episode: within(d.Episode, MaxEpisode)}}
	if d.Rating > 0 && d.Rating <= 10 {
		b.Rating = d.Rating
	}
	names := func(all []string) (kept []string) {
		for _, name := range all {
			name = cut(name, 100)
			if name != "" && len(kept) < MaxNames && !slices.Contains(kept, name) {
				kept = append(kept, name)
			}
		}
		return kept
	}
	b.Tags, b.Genres, b.Cast, b.Directors = names(d.Tags), names(d.Genres), names(d.Cast), names(d.Directors)
	b.Adult, b.TMDBID, b.SeriesTMDBID = d.Adult, within(d.TMDBID, MaxTMDBID), within(d.SeriesTMDBID, MaxTMDBID)
	if day, err := time.Parse(time.DateOnly, d.Released); err == nil {
		b.Released, b.Year = d.Released, cmp.Or(b.Year, day.Year())
	}
	return b
}

// FullTitle returns a title as a list without series shows it. That of an episode is like "Sintel S01E02 The Dragon".
func (f Facts) FullTitle(title string) string {
	if f.Series == "" {
		return title
	}
	if f.Episode == 0 {
		return f.Series + ": " + title
	}
	if title == f.EpisodeTitle() {
		title = ""
	}
	return strings.TrimSpace(fmt.Sprintf("%s S%02dE%02d %s", f.Series, f.Season, f.Episode, title))
}

// EpisodeTitle returns what stands for the title of an episode that has none, or "" for another video.
func (f Facts) EpisodeTitle() string {
	if f.Series == "" || f.Episode == 0 {
		return ""
	}
	return fmt.Sprint("Episode ", f.Episode)
}

// FactChanges are the [Facts] of a [Listing].
type FactChanges struct {
	Year              *int     `json:"year,omitempty"`               // The year of a video's release; 0 if it is not known.
	Rating            *float64 `json:"rating,omitempty"`             // How good viewers or critics find it, up to 10.
	AgeRating         *string  `json:"age_rating,omitempty"`         // Who it is suitable for, such as PG-13.
	Series            *string  `json:"series,omitempty"`             // The title of its series. Videos with the same one, in any case, are its episodes.
	SeriesDescription *string  `json:"series_description,omitempty"` // What the series is about. The first episode that has one counts.
	Season            *int     `json:"season,omitempty"`             // The season of an episode. Specials are in season 0.
	Episode           *int     `json:"episode,omitempty"`            // Its number in that season.

	Adult     *bool     `json:"adult,omitempty"`     // True marks a channel or video as only for adults.
	Genres    *[]string `json:"genres,omitempty"`    // A video's genres. Without any, apps show its tags.
	Cast      *[]string `json:"cast,omitempty"`      // Its actors, the leading ones first.
	Directors *[]string `json:"directors,omitempty"` // Who directed it.
	Released  *string   `json:"released,omitempty"`  // The day of its release, such as 2010-09-27.
	TMDBID    *int      `json:"tmdb_id,omitempty"`   // Its ID at The Movie Database; 0 if it is not known.
}
