package tree

import (
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"

	"weir/internal/format/textfile"
	"weir/internal/protocol/api"
)

// An NFO is what Kodi's format says of a movie, a series or an episode. All values are texts, because programs leave
// numbers empty.
type NFO struct {
	Title     string   `xml:"title"`
	ShowTitle string   `xml:"showtitle"`
	Plot      string   `xml:"plot"`
	Outline   string   `xml:"outline"`
	Genres    []string `xml:"genre"`
	Year      string   `xml:"year"`
	Premiered string   `xml:"premiered"`
	Aired     string   `xml:"aired"`
	Season    string   `xml:"season"`
	Episode   string   `xml:"episode"`
	MPAA      string   `xml:"mpaa"`
	Rating    string   `xml:"rating"`
	Ratings   []struct {
		Default string `xml:"default,attr"`
		Max     string `xml:"max,attr"`
		Value   string `xml:"value"`
	} `xml:"ratings>rating"`
	Released  string   `xml:"releasedate"`
	Actors    []string `xml:"actor>name"`
	Directors []string `xml:"director"`
	TMDBID    string   `xml:"tmdbid"`
	IDs       []struct {
		Type  string `xml:"type,attr"`
		Value string `xml:",chardata"`
	} `xml:"uniqueid"`

	Guess textfile.Guess `xml:"-"` // about the file's encoding
}

var nfoRoot = regexp.MustCompile(`<(?:movie|tvshow|episodedetails|musicvideo)[\s>/]`)

// ParseNFO reads a file. One that only has a link, as Kodi allows, says nothing: weir requests no details from elsewhere.
// A file with several episodes has an element for each.
func ParseNFO(data []byte) (n NFO, err error) {
	data, guess := textfile.Decode(data, "")
	text := strings.Map(func(r rune) rune {
		if r < ' ' && r != '\n' { // XML forbids most of them
			return ' '
		}
		return r
	}, norm.NFC.String(string(data)))
	m := nfoRoot.FindStringIndex(text)
	if m == nil && strings.Contains(text, "://") && !strings.HasPrefix(strings.TrimSpace(text), "<") {
		return n, nil
	} else if m == nil && slices.Contains(data, 0) {
		return n, textfile.ErrZeros
	} else if m == nil {
		return n, errors.New("it has no element movie, tvshow or episodedetails")
	}
	for first := true; m != nil; first, m = false, nfoRoot.FindStringIndex(text) {
		d := xml.NewDecoder(strings.NewReader(text[m[0]:]))
		d.Strict, d.Entity, d.AutoClose = false, xml.HTMLEntity, []string{"br"} // people write & and &eacute;
		var next NFO
		if err := d.Decode(&next); err != nil {
			if e, ok := errors.AsType[*xml.SyntaxError](err); ok {
				err = errors.New(e.Msg)
			}
			return NFO{}, fmt.Errorf("it is broken XML: %w", err)
		}
		text = text[m[0]+int(d.InputOffset()):]
		if first {
			n = next
			n.Guess = guess
		} else if next.Title != n.Title && len(n.Title) < 200 {
			n.Title, n.Plot = n.Title+" / "+next.Title, n.Plot+"\n\n"+next.Plot
		}
	}
	return n, nil
}

// listOf returns the items of some elements, each once. Older programs write several into one.
func listOf(elements []string) (all []string) {
	for item := range strings.SplitSeq(strings.Join(elements, " / "), " / ") {
		item = strings.TrimSpace(item)
		if item != "" && len(all) < 100 && !slices.Contains(all, item) {
			all = append(all, item)
		}
	}
	return all
}

// released returns the day on which it was first shown, or "". Some programs write year 1 for none.
func (n NFO) released() string {
	for _, text := range []string{n.Aired, n.Premiered, n.Released} {
		text = strings.TrimSpace(text)
		day, err := time.Parse(time.DateOnly, text[:min(len(text), len(time.DateOnly))])
		if err == nil && day.Year() > 1800 {
			return day.Format(time.DateOnly)
		}
	}
	return ""
}

func (n NFO) tmdbID() int {
	text := strings.TrimSpace(n.TMDBID)
	for _, id := range n.IDs {
		if strings.EqualFold(id.Type, "tmdb") {
			text = cmp.Or(strings.TrimSpace(id.Value), text)
		}
	}
	id, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return 0
	}
	return int(id)
}

func (n NFO) details() (d api.Details) {
	d.Title, d.Description = strings.Join(strings.Fields(n.Title), " "), cmp.Or(strings.TrimSpace(n.Plot), strings.TrimSpace(n.Outline))
	d.Tags, d.Genres = listOf(n.Genres), listOf(n.Genres) // packages sell tags
	d.Cast, d.Directors = listOf(n.Actors), listOf(n.Directors)
	d.Released, d.TMDBID = n.released(), n.tmdbID()
	for _, date := range []string{n.Aired, n.Premiered, n.Year} {
		year, _, _ := strings.Cut(strings.TrimSpace(date), "-")
		if y := number(year); y > 1800 && y < 3000 {
			d.Year = y
		}
	}
	d.AgeRating = strings.TrimPrefix(strings.TrimSpace(n.MPAA), "Rated ")
	value, scale := n.Rating, 10
	for i, r := range n.Ratings {
		if i == 0 || r.Default == "true" {
			value, scale = r.Value, cmp.Or(number(r.Max), 10)
		}
	}
	if x, err := strconv.ParseFloat(strings.Replace(strings.TrimSpace(value), ",", ".", 1), 64); err == nil && x > 0 && x <= float64(scale) {
		d.Rating = float64(int(x*100/float64(scale)+0.5)) / 10
	}
	return d
}

// partOf is how the title of a file ends that is one part of several.
var partOf = regexp.MustCompile(`, part \d+$`)

// Describe returns a video's details: what its own .nfo and that of its series say, and else what its path says.
func Describe(byPath api.Details, own, series NFO) api.Details {
	d, show := own.details(), series.details()
	if d.Title != "" {
		d.Title += partOf.FindString(byPath.Title)
	}
	d = d.Over(byPath)
	for _, mark := range []*regexp.Regexp{country, closedYear, tag} { // they keep a remake apart
		if show.Title != "" && !mark.MatchString(show.Title) {
			show.Title = strings.TrimSpace(show.Title + " " + strings.TrimSpace(mark.FindString(d.Series)))
		}
	}
	d.Series = cmp.Or(show.Title, d.Series, strings.TrimSpace(own.ShowTitle))
	if d.Series == "" {
		return d
	}
	if season, err := strconv.ParseUint(strings.TrimSpace(own.Season), 10, 14); err == nil {
		d.Season = int(season)
	}
	d.Episode, d.SeriesDescription = cmp.Or(number(strings.TrimSpace(own.Episode)), d.Episode), cmp.Or(show.Description, d.SeriesDescription)
	d.SeriesTMDBID = show.TMDBID
	return d.Over(api.Details{Tags: show.Tags, Facts: api.Facts{Year: show.Year, AgeRating: show.AgeRating, Genres: show.Genres, Cast: show.Cast, Directors: show.Directors}})
}
