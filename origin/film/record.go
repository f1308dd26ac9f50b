package film

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"time"

	"weir/internal/protocol/api"
	"weir/origin/internal/input/paths"
)

// Info describes a video, to be played at /vod/{name}/index.m3u8. Its slices must not be changed.
type Info struct {
	Name        string   `json:"name"`
	Version     string   `json:"version,omitempty"` // the same for the same files
	Title       string   `json:"title,omitempty"`   // with Description and Tags, from film.json in the folder
	Description string   `json:"description,omitempty"`
	Tags        []string `json:"tags,omitempty"`
	api.Facts
	Duration     time.Duration `json:"duration,omitempty"`
	Bytes        int64         `json:"bytes,omitempty"`
	Renditions   []string      `json:"renditions,omitempty"`    // as "720p", or "128k" without video; the best first
	Languages    []string      `json:"languages,omitempty"`     // of its audio tracks
	Subtitles    []string      `json:"subtitles,omitempty"`     // their languages
	Subtitled    bool          `json:"subtitled,omitempty"`     // it has any, also without a language; earlier releases did not note it
	Poster       bool          `json:"poster,omitempty"`        // it has /vod/{name}/poster.jpg
	SeriesPoster bool          `json:"series_poster,omitempty"` // series.jpg
	Thumbnails   bool          `json:"thumbnails,omitempty"`    // thumbnails.vtt
	Chapters     bool          `json:"chapters,omitempty"`      // chapters.json
	Made         time.Time     `json:"made"`
	Source       string        `json:"source,omitempty"` // which file it was made from, in the words of its job; not for viewers

	// What follows says how it has been amended. Version stays that of its media.
	Supplement         string       `json:"supplement,omitempty"`           // the version that has its added files; "": there are none
	ChosenSeriesPoster bool         `json:"chosen_series_poster,omitempty"` // series.jpg is the operator's
	Backdrop           bool         `json:"backdrop,omitempty"`             // it has backdrop.jpg
	SeriesBackdrop     bool         `json:"series_backdrop,omitempty"`      // series-backdrop.jpg
	Own                *api.Details `json:"own,omitempty"`                  // what its folder says, if those beside its file have replaced that
	Since              int64        `json:"since,omitempty"`                // the Order of the record that published the media; 0: it is this one
}

// Details returns what describes the video.
func (i Info) Details() api.Details {
	return api.Details{Title: i.Title, Description: i.Description, Tags: i.Tags, Facts: i.Facts}
}

func (i *Info) setDetails(d api.Details) {
	i.Title, i.Description, i.Tags, i.Facts = d.Title, d.Description, d.Tags, d.Facts
}

// Edition returns the version that has all its files, with the added ones.
func (i Info) Edition() string { return cmp.Or(i.Supplement, i.Version) }

// Path returns the directory of this version, whose files never change. index.m3u8 in it is a multivariant playlist.
func (i Info) Path() string { return "/vod/" + i.Name + "/" + i.Edition() + "/" }

const (
	versionDigits = 16
	// An earlier release erases the versions that no record names in a field that it knows, but ignores longer names.
	supplementDigits = 18
)

func isVersion(s string) bool {
	return (len(s) == versionDigits || len(s) == supplementDigits) && strings.Trim(s, "0123456789abcdef") == ""
}

// Keys in a store, and their prefixes.
const (
	filesPrefix    = "films/"
	manifestPrefix = "film-manifests/"
	indexPrefix    = "film-index/"
	leasePrefix    = "film-claims/"
	idleKey        = "film-idle.json"
)

// A versionID names one version of a video.
type versionID struct{ name, version string }

func parseID(s string) (versionID, bool) {
	name, version, _ := strings.Cut(s, ".")
	return versionID{name, version}, paths.ValidChannel(name) && isVersion(version)
}

func (id versionID) String() string      { return id.name + "." + id.version }
func (id versionID) manifestKey() string { return manifestPrefix + id.String() }
func (id versionID) key(path string) string {
	return filesPrefix + id.name + "/" + id.version + "/" + path
}

// A record says what a name stands for: a version, or nothing any more. It never changes.
type record struct {
	Info
	Removed bool `json:"removed,omitempty"`
	// Order is the version in the store of records: above that of all records of the name that its writer knew.
	Order int64            `json:"order"`
	Seen  map[string]int64 `json:"seen,omitempty"` // with By, as the store of records has it
	By    string           `json:"by,omitempty"`
}

// equals reports whether two records, which may be nil, are the same change.
func (r *record) equals(other *record) bool {
	return r == other || r != nil && other != nil && r.Order == other.Order && r.Removed == other.Removed && (r.Removed || !r.beats(other) && !other.beats(r))
}

func (r *record) id() versionID { return versionID{r.Name, r.Version} }

func (r *record) edition() versionID { return versionID{r.Name, r.Edition()} }

// names reports whether r, which may be nil, publishes that version.
func (r *record) names(id versionID) bool { return r.isFilm() && (r.id() == id || r.edition() == id) }

func (r *record) isValid() bool {
	return paths.ValidChannel(r.Name) && (r.Removed || isVersion(r.Version) && isVersion(r.Edition()))
}

// completes is for a migration. It reports whether other is r without the fields that an earlier release does not know:
// a store has such records after its operator has gone back to that release. Either may be nil.
func (r *record) completes(other *record) bool {
	return r.isFilm() && other.isFilm() && r.Order == other.Order && r.id() == other.id() && r.generation() > other.generation()
}

// generation is the higher, the later the release that has added one of the record's fields.
func (r *record) generation() int {
	switch {
	case r.Backdrop || r.SeriesBackdrop:
		return 3
	case r.Adult || len(r.Genres)+len(r.Cast)+len(r.Directors) > 0 || r.Released != "" || r.TMDBID != 0 || r.SeriesTMDBID != 0:
		return 2
	case !reflect.ValueOf(r.Facts).IsZero() || r.Source != "" || r.Supplement != "" || r.Since != 0:
		return 1
	}
	return 0
}

// beats reports whether r replaces another record of its name, which may be nil. All origins decide alike.
func (r *record) beats(other *record) bool {
	switch {
	case other == nil:
		return true
	case r == other || r.Order != other.Order:
		return r.Order > other.Order
	case r.completes(other):
		return true
	case other.completes(r):
		return false
	}
	return cmp.Or(strings.Compare(r.Version, other.Version), r.Made.Compare(other.Made), strings.Compare(r.Title, other.Title),
		strings.Compare(r.Description, other.Description), strings.Compare(strings.Join(r.Tags, "\n"), strings.Join(other.Tags, "\n")),
		strings.Compare(r.Supplement, other.Supplement), cmp.Compare(r.Since, other.Since), strings.Compare(r.Source, other.Source)) > 0
}

const (
	maxRecordsBytes = 256 << 20 // of a list, compressed
	maxRecordsText  = 1 << 30
)

// encodeRecords returns lines of JSON in gzip, which has a checksum.
func encodeRecords(records []*record) ([]byte, error) {
	var b bytes.Buffer
	w, err := gzip.NewWriterLevel(&b, gzip.BestSpeed)
	if err != nil {
		return nil, err
	}
	lines := json.NewEncoder(w)
	for _, r := range records {
		err = errors.Join(err, lines.Encode(r))
	}
	err = errors.Join(err, w.Close())
	return b.Bytes(), err
}

func decodeRecords(p []byte) (records []*record, err error) {
	r, err := gzip.NewReader(bytes.NewReader(p))
	if err != nil {
		return nil, err
	}
	lines := json.NewDecoder(io.LimitReader(r, maxRecordsText))
	for {
		next := new(record)
		switch err := lines.Decode(next); {
		case err == io.EOF:
			return records, nil
		case err != nil:
			return nil, err
		case !next.isValid() || next.Order < 0 || next.Order > 1<<62:
			return nil, fmt.Errorf("record %d is invalid", len(records)+1)
		}
		records = append(records, next)
	}
}
