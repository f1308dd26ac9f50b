package api

import (
	"bytes"
	"context"
	"net/http"
	"net/url"
)

// SeriesPath lists the series. The name of one follows it.
const SeriesPath = CatalogPath + "/series"

// A SubtitleTrack is one entry in the menu of a video's subtitles.
type SubtitleTrack struct {
	ID       string `json:"id"`                 // Its language and role, such as de or de.forced, and a number if there are several.
	Name     string `json:"name"`               // What the menus of players call it.
	Language string `json:"language,omitempty"` // Its language.
	Default  bool   `json:"default,omitempty"`  // True if players show it unless the viewer chooses otherwise.
	Forced   bool   `json:"forced,omitempty"`   // True if it has only what the audio does not say in that language.
	SDH      bool   `json:"sdh,omitempty"`      // True if it also describes sounds.
	// It came from the video's own file, from a file beside that, or from the operator.
	From  string   `json:"from" enum:"video,sidecar,operator"`
	Shift Seconds  `json:"shift,omitempty"` // How much later its cues are shown than its file says. It is negative if they are shown earlier.
	Lost  LostCues `json:"lost,omitzero"`   // The cues of its file that viewers do not see.
	Notes []string `json:"notes,omitempty"` // What the operator should know: a timecode that weir has found or suspects, lost cues, an encoding that it has guessed, and what it has not read.
}

// LostCues counts the cues of subtitles that viewers do not see.
type LostCues struct {
	BeforeStart int `json:"before_start,omitempty"` // Those that end before the video starts. A shift brings them back.
	AfterEnd    int `json:"after_end,omitempty"`    // Those that start after it ends. A shift brings them back.
	Unreadable  int `json:"unreadable,omitempty"`   // Those that are damaged, or have times at which nothing can be shown.
}

// A SubtitleShift moves subtitles in time. It has one of its fields.
type SubtitleShift struct {
	By *Seconds `json:"by,omitempty"` // Shows them so much later than now, or earlier if it is negative.
	To *Seconds `json:"to,omitempty"` // Shows them so much later than their file says. 0 gives them the times of their file.
}

// Subtitles lists the subtitles of a video.
type Subtitles struct {
	Subtitles []SubtitleTrack `json:"subtitles"` // In the order of the menu.
}

// A Series is the videos that name it in their listings.
type Series struct {
	Name        string    `json:"name"`                  // Its name in paths, which follows from its title.
	Title       string    `json:"title"`                 // Its title.
	Description string    `json:"description,omitempty"` // What it is about.
	Poster      string    `json:"poster,omitempty"`      // The URL of its poster, or else of its first episode's.
	Backdrop    string    `json:"backdrop,omitempty"`    // The URL of its backdrop.
	Featured    bool      `json:"featured,omitempty"`    // True if the viewers' app leads with it.
	Year        int       `json:"year,omitempty"`        // The year of its first episode.
	Seasons     int       `json:"seasons"`               // How many seasons it has, without the specials.
	Count       int       `json:"count"`                 // How many episodes it has.
	Hidden      bool      `json:"hidden,omitempty"`      // True if all its episodes are hidden.
	AgeRating   string    `json:"age_rating,omitempty"`  // That of its first episode that has one. It applies to those that have none.
	Adult       bool      `json:"adult,omitempty"`       // True if an episode, and so the series, is only for adults.
	Version     string    `json:"version,omitempty"`     // It differs when a field does that a change can set.
	Episodes    []Episode `json:"episodes,omitempty"`    // Its episodes in order, with the specials last. A list of series leaves them out.
}

// An Episode is a video of a series.
type Episode struct {
	Film     string  `json:"film"`             // The video's name in URLs.
	Title    string  `json:"title"`            // Its title.
	Season   int     `json:"season"`           // Its season; 0 for a special.
	Episode  int     `json:"episode"`          // Its number in that season; 0 if it has none.
	Duration Seconds `json:"duration"`         // How long it plays.
	Hidden   bool    `json:"hidden,omitempty"` // True if apps do not list it.
}

// SeriesList is a list of series.
type SeriesList struct {
	Series []Series `json:"series"` // The series by title.
	Total  int      `json:"total"`  // How many match, on all pages.
}

// A SeriesChange changes the listings of all episodes of a series. A field that is left out stays as it is.
type SeriesChange struct {
	Title       *string `json:"title,omitempty"`       // Its title. One that another series has or had needs merge.
	Merge       bool    `json:"merge,omitempty"`       // True allows another series' title. The two become one, in all packages that have either.
	Description *string `json:"description,omitempty"` // What it is about.
	Hidden      *bool   `json:"hidden,omitempty"`      // True leaves its episodes out of the catalogue. They still play.
	AgeRating   *string `json:"age_rating,omitempty"`  // Who all its episodes are suitable for, such as TV-14.
	Adult       *bool   `json:"adult,omitempty"`       // True marks it as only for adults.
	Backdrop    *string `json:"backdrop,omitempty"`    // The URL of a wide image without text, which the viewers' app shows behind it.
	Featured    *bool   `json:"featured,omitempty"`    // True has the viewers' app lead with it, for those who may watch it.
	Version     string  `json:"version,omitempty"`     // With an outdated one, the request gets 409 changed.
}

func subtitlesPath(film string) string { return AssetsPath + "/" + url.PathEscape(film) + "/subtitles" }

// Subtitles returns those of a video.
func (c *Client) Subtitles(ctx context.Context, film string) (a Subtitles, err error) {
	_, err = c.request(ctx, http.MethodGet, subtitlesPath(film), nil, &a)
	return a, err
}

// SetSubtitles adds a file to them, or replaces those with that ID. nil removes them. The encoding may be "".
func (c *Client) SetSubtitles(ctx context.Context, film, id string, file []byte, encoding string) (a Subtitles, err error) {
	path := subtitlesPath(film) + "/" + url.PathEscape(id)
	if encoding != "" {
		path += "?encoding=" + url.QueryEscape(encoding)
	}
	err = c.setFile(ctx, path, file, &a)
	return a, err
}

// ShiftSubtitles moves those with that ID in time.
func (c *Client) ShiftSubtitles(ctx context.Context, film, id string, shift SubtitleShift) (a Subtitles, err error) {
	_, err = c.request(ctx, http.MethodPatch, subtitlesPath(film)+"/"+url.PathEscape(id), shift, &a)
	return a, err
}

// EditSeries changes a series, which is named by its title or by its name in paths.
func (c *Client) EditSeries(ctx context.Context, name string, change SeriesChange) (a Series, err error) {
	_, err = c.request(ctx, http.MethodPatch, SeriesPath+"/"+url.PathEscape(name), change, &a)
	return a, err
}

// SetPoster gives a video or a series a poster, and returns the URL that apps load. nil takes it back.
func (c *Client) SetPoster(ctx context.Context, name string, ofSeries bool, image []byte) (poster string, err error) {
	path := AssetsPath
	if ofSeries {
		path = SeriesPath
	}
	var a struct{ Poster string }
	err = c.setFile(ctx, path+"/"+url.PathEscape(name)+"/poster", image, &a)
	return a.Poster, err
}

// setFile puts a file, or deletes it if that is nil.
func (c *Client) setFile(ctx context.Context, path string, file []byte, into any) error {
	if file == nil {
		return c.sendFile(ctx, http.MethodDelete, path, nil, into)
	}
	return c.sendFile(ctx, http.MethodPut, path, file, into)
}

func (c *Client) sendFile(ctx context.Context, method, path string, file []byte, into any) error {
	ctx, cancel := context.WithTimeout(ctx, slow)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, bytes.NewReader(file))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/octet-stream")
	_, err = c.send(req, into)
	return err
}
