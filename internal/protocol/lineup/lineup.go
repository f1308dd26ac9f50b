// Package lineup has the documents in which an origin tells edges all its channels and videos.
//
// It promises that an entry's ID names no other entry, now or later, and that they do not give away the
// name of what is hidden.
package lineup

import (
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"strings"
	"time"

	"weir/internal/base/cowmap"
)

// Operators set IDs below FirstID. Origins choose the others up to LastID, since apps keep an ID in 32 bits with a sign.
const (
	FirstID = 1_000_000_000
	LastID  = 1<<31 - 1
)

// A Lineup has what is listed in the catalogue's order. It never changes.
type Lineup struct {
	Channels, Videos []*Entry
	Groups, Series   []*Set
	ProgrammeImages  bool // the origin serves each [ProgrammeImage]

	// Pieces are what it was joined from. Each piece, entry and set that the lineup before it had is the same pointer.
	Pieces  []*Piece
	Version string // stands for all of them

	byDir, byID, hidden cowmap.Map[*Entry]
	groups, series      cowmap.Map[*Set] // by name
}

// An Entry is a channel or a video.
type Entry struct {
	Dir           string   `json:"dir,omitempty"` // /live/NAME/ or /vod/NAME/
	ID            int      `json:"id,omitempty"`
	Title         string   `json:"title,omitempty"`
	Description   string   `json:"description,omitempty"`
	Image         string   `json:"image,omitempty"`          // a URL, or a path on the origin
	Backdrop      string   `json:"backdrop,omitempty"`       // likewise
	Featured      bool     `json:"featured,omitempty"`       // the operator has chosen it for Home
	Groups        []string `json:"groups,omitempty"`         // its tags, each as the Name of one of the lineup's Groups, or if none has it as its [GroupDigest]
	Series        string   `json:"series,omitempty"`         // the Name of one of the lineup's Series
	Former        []string `json:"former,omitempty"`         // the titles that its series had before, which packages may still name
	SeriesDigests []string `json:"series_digests,omitempty"` // a hidden entry has the [SeriesDigest] of each in the place of Series and Former
	Encrypted     bool     `json:"encrypted,omitempty"`      // it is no MPEG-TS stream and no file
	AgeRating     string   `json:"age_rating,omitempty"`     // its own or its series'; for a recording the strictest with its channel's and its programmes'
	Adult         bool     `json:"adult,omitempty"`          // likewise

	// An M3U list has a title's own spelling. These are set only if that differs.
	Tags      []string `json:"tags,omitempty"`       // from Groups
	OwnSeries string   `json:"own_series,omitempty"` // from Series

	// Only for channels.
	Number    int     `json:"number,omitempty"`
	SubNumber int     `json:"sub_number,omitempty"` // the 1 of 7.1
	Radio     bool    `json:"radio,omitempty"`
	GuideID   string  `json:"guide_id,omitempty"` // its ID in /guide.xml
	CatchUp   int64   `json:"catchup,omitempty"`  // in seconds
	Recorded  int64   `json:"recorded,omitempty"` // its catch-up has nothing before then, in Unix seconds; 0: not known
	Tuner     string  `json:"tuner,omitempty"`    // its number in /guide.xml, which no other has
	Lowest    Quality `json:"lowest,omitzero"`    // when it was last published; zero: not known
	Event     *Event  `json:"event,omitempty"`    // nil: it is always on air

	// Only for channels with programmes that are for older viewers than the channel.
	Stricter Periods `json:"stricter,omitempty"` // as far back as its catch-up, and two days ahead
	Window   int64   `json:"window,omitempty"`   // how far back its live playlists reach, in seconds; 0: at most [ShortWindow]

	// AgesLoading says that the origin is still reading the channel's programmes, so that Stricter may lack some.
	AgesLoading bool `json:"ages_loading,omitempty"`

	// Only for videos.
	Subtitle  string  `json:"subtitle,omitempty"` // of the programme in a recording
	MinAge    int     `json:"min_age,omitempty"`  // of the programmes in a recording that has no rating
	Season    int     `json:"season,omitempty"`
	Episode   int     `json:"episode,omitempty"`
	Year      int     `json:"year,omitempty"`
	Rating    float64 `json:"rating,omitempty"`    // up to 10
	Duration  float64 `json:"duration,omitempty"`  // in seconds
	Added     int64   `json:"added,omitempty"`     // in Unix seconds
	Subtitled bool    `json:"subtitled,omitempty"` // it has subtitles, and video.mkv with them
	Credits
}

// A Quality is that of a rendition.
type Quality struct {
	Height  int   `json:"height"`  // in lines
	Bitrate int64 `json:"bitrate"` // in bits a second
}

// Credits describe a video or a series.
type Credits struct {
	Genres    []string `json:"genres,omitempty"`
	Cast      []string `json:"cast,omitempty"`
	Directors []string `json:"directors,omitempty"`
	Released  string   `json:"released,omitempty"` // as 2010-09-27
	TMDBID    int      `json:"tmdb_id,omitempty"`
}

// A Set is a group or a series.
type Set struct {
	Name        string  `json:"name"` // as operators and viewers read it
	Slug        string  `json:"slug"` // its name in paths
	ID          int     `json:"id"`
	Description string  `json:"description,omitempty"`
	Image       string  `json:"image,omitempty"`
	Backdrop    string  `json:"backdrop,omitempty"`
	Featured    bool    `json:"featured,omitempty"`
	Year        int     `json:"year,omitempty"`
	Rating      float64 `json:"rating,omitempty"` // the mean of its episodes'
	AgeRating   string  `json:"age_rating,omitempty"`
	Adult       bool    `json:"adult,omitempty"`
	Credits
}

// NumberText returns a channel's number as viewers read it, such as 7 or 7.1, or "" if it has none.
func NumberText(number, subNumber int) string {
	switch {
	case number == 0:
		return ""
	case subNumber == 0:
		return strconv.Itoa(number)
	}
	return strconv.Itoa(number) + "." + strconv.Itoa(subNumber)
}

// NumberText returns the entry's [NumberText].
func (e *Entry) NumberText() string { return NumberText(e.Number, e.SubNumber) }

// GenresOrGroups returns the entry's genres, or its groups if it has none.
func (e *Entry) GenresOrGroups() []string {
	if len(e.Genres) == 0 {
		return e.Groups
	}
	return e.Genres
}

// IsChannel reports whether a listed entry is a channel.
func (e *Entry) IsChannel() bool { return strings.HasPrefix(e.Dir, "/live/") }

// Name returns the name of a listed entry.
func (e *Entry) Name() string {
	_, name, _ := strings.Cut(e.Dir[1:len(e.Dir)-1], "/")
	return name
}

// AppPlaylist returns the path of the multivariant playlist that IPTV apps play for a listed entry. span is "", or the
// element of a path that names a span of a channel, with a slash after it.
func (e *Entry) AppPlaylist(span string) string { return e.Dir + span + "ts.m3u8" }

// Playlist returns the path of the multivariant playlist that the catalogue names for a listed entry.
func (e *Entry) Playlist() string {
	if strings.HasPrefix(e.Dir, "/live/") {
		return e.Dir + "steady.m3u8"
	}
	return e.Dir + "index.m3u8"
}

// Digest returns what stands for the directory of a hidden entry.
func Digest(dir string) string { return hashOf([]byte(dir)) }

// FoldGroup returns what is equal for all spellings of a group's name. It goes through upper case, since a letter may have two
// lower cases, as the Greek sigma does.
func FoldGroup(name string) string { return strings.ToLower(strings.ToUpper(name)) }

// FoldSeries is [FoldGroup] for a series' title. It also takes a hyphen for a space, as the catalogue does.
func FoldSeries(title string) string { return FoldGroup(strings.ReplaceAll(title, "-", " ")) }

// GroupDigest returns what stands for the name of a group that only hidden entries have.
func GroupDigest(name string) string { return Digest(FoldGroup(name)) }

// SeriesDigest returns what stands for the title of a hidden entry's series.
func SeriesDigest(title string) string { return Digest(FoldSeries(title)) }

func hashOf(text []byte) string {
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:12])
}

// DirOf returns the /live/NAME/ or /vod/NAME/ that a path begins with, or "".
func DirOf(path string) string {
	rest, ok := strings.CutPrefix(path, "/live/")
	if !ok {
		rest, ok = strings.CutPrefix(path, "/vod/")
	}
	if i := strings.IndexByte(rest, '/'); ok && i > 0 {
		return path[:len(path)-len(rest)+i+1]
	}
	return ""
}

// Group returns one of the groups that a listed entry names.
func (l *Lineup) Group(name string) *Set { return l.groups.Get(name) }

// SeriesOf returns the series of a listed entry, or nil if it is no episode.
func (l *Lineup) SeriesOf(e *Entry) *Set {
	if e.Series == "" {
		return nil
	}
	return l.series.Get(e.Series)
}

// Find returns the entry, listed or hidden, that a path belongs to. It returns nil if there is none, or l is nil.
func (l *Lineup) Find(path string) *Entry {
	if l == nil {
		return nil
	}
	dir := DirOf(path)
	if e := l.byDir.Get(dir); e != nil || l.hidden == (cowmap.Map[*Entry]{}) {
		return e
	}
	return l.Hidden(dir)
}

// Hidden returns the entry of a directory that is not listed, or nil.
func (l *Lineup) Hidden(dir string) *Entry { return l.hidden.Get(Digest(dir)) }

// ByID returns the listed entry of an ID, or nil.
func (l *Lineup) ByID(id int) *Entry { return l.byID.Get(strconv.Itoa(id)) }

// GuideDir has a [Guide] for each listed channel, as NAME.json.
const GuideDir = "/catalog/epg/"

// A Guide has the programmes that the XMLTV lists for one channel, by start.
type Guide struct {
	Programmes []Programme `json:"programmes"`
}

// A Programme is what a channel shows between two times.
type Programme struct {
	Title       string    `json:"title"`
	Description string    `json:"description,omitempty"`
	Start       time.Time `json:"start"`
	End         time.Time `json:"end"`

	// Only [ProgrammeIn] sets these.
	Subtitle   string      `json:"-"`
	Categories []string    `json:"-"`
	Image      ImageDigest `json:"-"`
	Age        uint8       `json:"-"` // of its highest rating
}
