package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

// A Listing is what the catalogue says of a channel or video.
type Listing struct {
	Title       string // "": its name
	Description string
	Image       string // a logo or poster: an http or https URL, or a path on this origin
	Backdrop    string // a wide image without text, as Image
	Featured    bool   // the viewers' app leads with it
	Tags        []string
	Hidden      bool // it is left out, and still plays for those who know its URL

	// Only for channels.
	Number   int    // its place in the list; 0: after those that have one
	GuideID  string // its ID in XMLTV. "": the file is searched for its names, and apps receive NAME.weir
	StreamID int    // its ID in the Xtream Codes API; 0: the origin chooses one

	SubNumber  int           // the 1 of 7.1
	Order      int           // its place among those with the same number or none; 0: after those that have one, by title
	GuideName  string        // its name in XMLTV, which is tried before its title if it has no GuideID
	GuideShift time.Duration // how much later it airs its programmes than XMLTV says

	// Only for videos, but for AgeRating and Adult.
	api.Facts
	SeriesImage     string // the poster of its series, as Image
	SeriesImageWins bool   // over those of other episodes, since the operator has chosen it
	SeriesBackdrop  string // as Image
	SeriesFeatured  bool
}

// Bounds of texts, in bytes.
const (
	maxTitle       = 1024
	maxDescription = 8192
	maxURL         = 2048
	maxTag         = 128
	maxTags        = api.MaxNames
)

const maxSeason, maxEpisode = api.MaxSeason, api.MaxEpisode

// Check returns what is wrong with a listing.
func (l *Listing) Check() error {
	switch {
	case len(l.Title) > maxTitle:
		return api.About("title", fmt.Errorf("the title has more than %d bytes", maxTitle))
	case len(l.Description) > maxDescription:
		return api.About("description", fmt.Errorf("the description has more than %d bytes", maxDescription))
	case !areNames(l.Tags):
		return api.About("tags", fmt.Errorf("allowed are up to %d tags of 1 to %d bytes", maxTags, maxTag))
	case l.Number < 0 || l.Number > 999_999:
		return api.About("number", errors.New("the number is not from 0 to 999999"))
	case len(l.GuideID) > maxTag || l.GuideID != lineup.AttributeText(l.GuideID):
		return api.About("guide_id", fmt.Errorf(`guide_id %.60q is not allowed: it has up to %d bytes, and no quote, comma, = or line break`, l.GuideID, maxTag))
	case l.StreamID < 0 || l.StreamID >= lineup.FirstID:
		return api.About("stream_id", fmt.Errorf("the stream_id is not from 0 to %d", lineup.FirstID-1))
	case len(l.Series) > maxTitle:
		return api.About("series", fmt.Errorf("the title of the series has more than %d bytes", maxTitle))
	case len(l.SeriesDescription) > maxDescription:
		return api.About("series_description", fmt.Errorf("the description of the series has more than %d bytes", maxDescription))
	case len(l.AgeRating) > maxTag:
		return api.About("age_rating", fmt.Errorf("the age rating has more than %d bytes", maxTag))
	case l.Year < 0 || l.Year > 9999:
		return api.About("year", errors.New("the year is not from 0 to 9999"))
	case !(l.Rating >= 0 && l.Rating <= 10):
		return api.About("rating", errors.New("the rating is not from 0 to 10"))
	case l.Season < 0 || l.Season > maxSeason:
		return api.About("season", fmt.Errorf("the season is not from 0 to %d", maxSeason))
	case l.Episode < 0 || l.Episode > maxEpisode:
		return api.About("episode", fmt.Errorf("the episode is not from 0 to %d", maxEpisode))
	case l.SubNumber < 0 || l.SubNumber > 9999:
		return api.About("sub_number", errors.New("the sub_number is not from 0 to 9999"))
	case len(l.GuideName) > maxTitle:
		return api.About("guide_name", fmt.Errorf("the guide_name has more than %d bytes", maxTitle))
	case l.GuideShift.Abs() > 24*time.Hour || l.GuideShift%time.Second != 0:
		return api.About("guide_shift", errors.New("the guide_shift is not from -24h to 24h, in whole seconds"))
	case !areNames(l.Genres):
		return badNames("genres")
	case !areNames(l.Cast):
		return badNames("cast")
	case !areNames(l.Directors):
		return badNames("directors")
	case l.Released != "" && yearOf(l.Released) == 0:
		return api.About("released", fmt.Errorf("the day of the release, %.40q, is not a date such as 2010-09-27", l.Released))
	case l.TMDBID < 0 || l.TMDBID > api.MaxTMDBID:
		return api.About("tmdb_id", fmt.Errorf("the tmdb_id is not from 0 to %d", api.MaxTMDBID))
	}
	return cmp.Or(checkImage("image", l.Image), checkImage("backdrop", l.Backdrop), checkImage("backdrop", l.SeriesBackdrop))
}

// checkImage returns what is wrong with the image in a field, which may be "".
func checkImage(field, image string) error {
	if image == "" {
		return nil
	}
	switch u, err := url.Parse(image); {
	case err == nil && u.User != nil: // not echoed
		return api.About(field, errors.New("the image's URL has a user or password, which all viewers would see"))
	case err != nil || len(image) > maxURL || !isPath(image) && (u.Host == "" || u.Scheme != "http" && u.Scheme != "https"):
		return api.About(field, fmt.Errorf("%.60q is not the URL of an image: allowed are https://tv.example/news.png and /vod/trailer/poster.jpg", image))
	}
	return nil
}

// areNames reports whether a list of tags, genres or people is within its bounds.
func areNames(all []string) bool {
	return len(all) <= maxTags && !slices.ContainsFunc(all, func(name string) bool { return oneLine(name) == "" || len(name) > maxTag })
}

func badNames(field string) error {
	return api.About(field, fmt.Errorf("the %s may be up to %d names of 1 to %d bytes", field, maxTags, maxTag))
}

// yearOf returns the year of a day such as 2010-09-27, or 0 for another text.
func yearOf(day string) int {
	t, err := time.Parse(time.DateOnly, day)
	if err != nil {
		return 0
	}
	return t.Year()
}

func isPath(u string) bool { return lineup.IsPath(u) }

func oneLine(s string) string { return lineup.OneLine(s) }

// An Edit replaces fields of a [Listing]. A nil field stays as it is.
type Edit struct {
	Title       *string   `json:"title,omitempty"`
	Description *string   `json:"description,omitempty"`
	Image       *string   `json:"image,omitempty"`
	Tags        *[]string `json:"tags,omitempty"`
	Hidden      *bool     `json:"hidden,omitempty"`
	Number      *int      `json:"number,omitempty"`
	GuideID     *string   `json:"guide_id,omitempty"`
	StreamID    *int      `json:"stream_id,omitempty"`
	api.FactChanges

	SubNumber  *int         `json:"sub_number,omitempty"`
	Order      *int         `json:"order,omitempty"`
	GuideName  *string      `json:"guide_name,omitempty"`
	GuideShift *api.Seconds `json:"guide_shift,omitempty"`

	Backdrop       *string `json:"backdrop,omitempty"`
	Featured       *bool   `json:"featured,omitempty"`
	SeriesBackdrop *string `json:"series_backdrop,omitempty"`
	SeriesFeatured *bool   `json:"series_featured,omitempty"`
}

var editFields = reflect.VisibleFields(reflect.TypeFor[Edit]())

// over returns e with the fields of old that e lacks.
func (e Edit) over(old *Edit) *Edit {
	to, from := reflect.ValueOf(&e).Elem(), reflect.ValueOf(old).Elem()
	for _, f := range editFields {
		if field := to.FieldByIndex(f.Index); !f.Anonymous && field.IsNil() {
			field.Set(from.FieldByIndex(f.Index))
		}
	}
	return &e
}

func (e *Edit) apply(l Listing) Listing {
	set(&l.Title, e.Title)
	set(&l.Description, e.Description)
	set(&l.Image, e.Image)
	set(&l.Backdrop, e.Backdrop)
	set(&l.Featured, e.Featured)
	set(&l.SeriesBackdrop, e.SeriesBackdrop)
	set(&l.SeriesFeatured, e.SeriesFeatured)
	set(&l.Tags, e.Tags)
	set(&l.Hidden, e.Hidden)
	set(&l.Number, e.Number)
	set(&l.GuideID, e.GuideID)
	set(&l.StreamID, e.StreamID)
	set(&l.Year, e.Year)
	set(&l.Rating, e.Rating)
	set(&l.AgeRating, e.AgeRating)
	set(&l.Series, e.Series)
	set(&l.SeriesDescription, e.SeriesDescription)
	set(&l.Season, e.Season)
	set(&l.Episode, e.Episode)
	set(&l.Adult, e.Adult)
	set(&l.Genres, e.Genres)
	set(&l.Cast, e.Cast)
	set(&l.Directors, e.Directors)
	set(&l.Released, e.Released)
	set(&l.TMDBID, e.TMDBID)
	set(&l.SubNumber, e.SubNumber)
	set(&l.Order, e.Order)
	set(&l.GuideName, e.GuideName)
	set(&l.GuideShift, (*time.Duration)(e.GuideShift))
	return l
}

func set[T any](field, to *T) {
	if to != nil {
		*field = *to
	}
}

// A Kind says whether a name is a channel's or a video's.
type Kind string

// The kinds.
const (
	KindChannel Kind = "channel"
	KindFilm    Kind = "film"
)

func (k Kind) key(name string) string { return string(k) + "/" + name }

func (k Kind) notFound(name string) error {
	return response.Errorf(http.StatusNotFound, "no_such_"+string(k), "the catalogue has no %s %s", k, response.Quote(name))
}

func badRequest(format string, args ...any) *web.Error {
	return response.Errorf(http.StatusBadRequest, "bad_request", format, args...)
}

// Listing returns what the catalogue says of a channel or video, also of a hidden one.
func (c *Catalog) Listing(kind Kind, name string) (Listing, error) {
	v := c.view()
	if ch := v.table.get(name); kind == KindChannel && ch != nil {
		return ch.Listing, nil
	}
	if kind == KindFilm {
		if f := v.film(name); f != nil {
			return f.Listing, nil
		}
	}
	return Listing{}, kind.notFound(name)
}

// Version returns a text that differs after each edit or reset of a channel or video. It is "0" before the first.
func (c *Catalog) Version(kind Kind, name string) string {
	_, _ = c.entries.catchUp() // after an error it is the last that could be read
	return strconv.FormatInt(c.entries.get(kind.key(name)).version, 10)
}

// EditVersion changes what the catalogue says of a channel or video, until [Catalog.Reset].
// It fails (409) if [Catalog.Version] is another. "" means any.
func (c *Catalog) EditVersion(kind Kind, name, version string, e Edit) error {
	if _, err := c.Listing(kind, name); err != nil {
		return err
	}
	if kind == KindFilm && (e.Number != nil || e.GuideID != nil || e.StreamID != nil || e.SubNumber != nil || e.GuideName != nil || e.GuideShift != nil) {
		return badRequest("video %s: only channels have a number, a guide_id, a stream_id, a guide_name and a guide_shift", name)
	}
	if kind == KindChannel && e.FactChanges != (api.FactChanges{AgeRating: e.AgeRating, Adult: e.Adult}) {
		return badRequest("channel %s: only videos have a year, a rating, genres, credits and a series", name)
	}
	if err := new(e.apply(Listing{})).Check(); err != nil {
		return badRequest("%s %s: %w", kind, name, err)
	}
	return c.entries.update(func() (changes, error) {
		if version != "" && version != c.Version(kind, name) {
			return nil, api.Changed("the listing of " + name)
		}
		return changes{kind.key(name): c.edited(kind.key(name), e)}, c.checkStreamIDs(map[string]Edit{name: e})
	})
}

// SetPoster replaces the image that an edit has given a video. nil takes it back, and leaves the other edits.
func (c *Catalog) SetPoster(name string, image *string) error {
	key := KindFilm.key(name)
	return c.entries.update(func() (changes, error) {
		v := c.entries.get(key).value
		own := v.own()
		if own.Image == nil && image == nil {
			return nil, nil
		}
		own.Image, v.OwnImage = image, image != nil
		return changes{key: v.layered(own, v.Imported)}, nil
	})
}

// Edited returns what edits say of a channel, which need not be listed.
func (c *Catalog) Edited(channel string) Listing {
	_, _ = c.entries.catchUp() // after an error they are the last that could be read
	if e := c.entries.get(KindChannel.key(channel)).Edit; e != nil {
		return e.apply(Listing{})
	}
	return Listing{}
}

// EditChannels makes the edits of many channels in one write. The channels need not be listed yet.
func (c *Catalog) EditChannels(edits map[string]Edit) error {
	return c.entries.update(func() (changes, error) {
		all := changes{}
		for name, e := range edits {
			if err := new(e.apply(Listing{})).Check(); err != nil {
				return nil, badRequest("channel %s: %w", name, err)
			}
			all[KindChannel.key(name)] = c.edited(KindChannel.key(name), e)
		}
		return all, c.checkStreamIDs(edits)
	})
}

// edited returns the value that lays an edit over the earlier ones.
func (c *Catalog) edited(key string, e Edit) *value {
	v := c.entries.get(key).value
	v.OwnImage = v.OwnImage || e.Image != nil
	return v.layered(*e.over(new(v.own())), v.Imported)
}

// Reset takes back all edits of a channel or video, also of one that is gone. What a list says of a channel stays
// while there is that channel.
func (c *Catalog) Reset(kind Kind, name string) error {
	key := kind.key(name)
	_, gone := c.Listing(kind, name)
	if gone != nil && c.entries.get(key).Edit == nil {
		return gone
	}
	return c.entries.update(func() (changes, error) {
		said := c.entries.get(key).Imported
		if said == nil || gone != nil {
			return changes{key: nil}, nil
		}
		return changes{key: value{}.layered(Edit{}, said)}, c.checkStreamIDs(map[string]Edit{name: said.Edit})
	})
}
