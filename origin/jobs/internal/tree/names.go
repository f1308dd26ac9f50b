package tree

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/language"
	"golang.org/x/text/unicode/norm"

	"weir/internal/format/textfile"
)

// AsText returns a name as composed UTF-8. Older systems wrote Windows-1252, and macOS decomposes accents.
func AsText(s string) string {
	text, _ := textfile.Decode([]byte(s), textfile.Western) // nothing is guessed
	return norm.NFC.String(string(text))
}

// folded returns what two spellings of a title have in common.
func folded(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsNumber(r) || unicode.IsMark(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, s)
}

const releaseWords = `\d{3,4}[pi]|\d{3,4}x\d{3,4}|[48]k|uhd|hdr(?:10)?|blu-?ray|remux|(?:bd|br|dvd|hd|web|tv)-?rip|web-?dl|[hs]dtv|[xh]\.?26[45]|hevc|xvid|divx|10bit|aac|e?ac3|dts|repack`

const separators = " ._-–—,"

var (
	editionTag = regexp.MustCompile(`(?i)[{\[]edition-([^}\]]+)[}\]]`)
	// Tags are provider IDs, release groups, checksums and the like.
	tag        = regexp.MustCompile(`\[[^\]]*\]|\{[^}]*\}`)
	closedYear = regexp.MustCompile(`[(\[（]((?:18|19|20)\d\d)(?:[-–]\d{0,4})?[)\]）]`)
	// group is a release's group after its tags, and bracketed is Jellyfin's name of a version.
	group      = regexp.MustCompile(`\]-\w+$`)
	bracketed  = regexp.MustCompile(` - \[([^\]]+)\]$`)
	cut        = regexp.MustCompile(`(?i)\b(?:extended|unrated|uncut|theatrical|remastered|imax|director'?s cut|final cut)\b`)
	partAtEnd  = regexp.MustCompile(`(?i)(?:^|[ ._-]+)[(\[]?(?:cd|dvd|part|pt|dis[ck])(?:[ ._-]*(\d{1,2})|[ ._-]+([a-d]))[)\]]?$`)
	partWithin = regexp.MustCompile(`(?i)[ ._-](?:cd|dis[ck])[ ._]?(\d{1,2})\b`)
	providerID = regexp.MustCompile(`(?i)(?:imdb|tmdb|tvdb)(?:id)?[-= ]\w+`)
	// A country in brackets keeps the remake of a series apart.
	country     = regexp.MustCompile(` ?[(\[](US|UK|AU|CA|NZ)[)\]]`)
	releaseWord = regexp.MustCompile(`(?i)(?:^|[ ._(-])(?:` + releaseWords + `)(?:$|[^\pL\d])`)
)

// A name is what the name of a movie, a series or an episode says.
type name struct {
	title   string
	year    int
	edition string
	part    int
	formal  bool // it has a year or a provider's ID in brackets, or is a release's name with a year
}

// words returns a part of a name with spaces where it has dots or underscores instead.
func words(s string, spaced bool) string {
	if !spaced {
		s = strings.NewReplacer(".", " ", "_", " ").Replace(s)
	}
	return strings.Trim(strings.TrimRight(strings.Join(strings.Fields(s), " "), "( "), " _-–—,")
}

// withoutRelease cuts a text at the first word that describes a release, such as 1080p.
func withoutRelease(s string) (_ string, found bool) {
	if m := releaseWord.FindStringIndex(s); m != nil {
		return s[:m[0]], true
	}
	return s, false
}

// parseName reads names such as "Heat (1995) {tmdb-949} - Director's Cut - cd1" and "Heat.1995.1080p.BluRay-GROUP".
func parseName(s string) (n name) {
	whole := s
	s = plainNumbers(s)
	if strings.ContainsAny(s, "[{") {
		if m := editionTag.FindStringSubmatch(s); m != nil {
			n.edition = m[1]
		}
		s = bracketed.ReplaceAllString(group.ReplaceAllString(country.ReplaceAllString(s, " ($1)"), "]"), " - $1")
		lower := strings.ToLower(s)
		n.formal = strings.Contains(lower, "imdb") || strings.Contains(lower, "tmdb") || strings.Contains(lower, "tvdb")
		s = tag.ReplaceAllStringFunc(s, func(t string) string {
			if closedYear.FindString(t) == t || strings.HasPrefix(whole, t+" (") || // "[REC] (2007)"
				partAtEnd.FindString(t) == t {
				return t
			}
			return ""
		})
	}
	s = strings.TrimSpace(s)
	spaced, unparted := strings.Contains(s, " "), s
	if m := partAtEnd.FindStringSubmatch(s); m != nil {
		s, n.part = strings.TrimSuffix(s, m[0]), number(m[1])
		if m[2] != "" {
			n.part = int(unicode.ToLower(rune(m[2][0]))-'a') + 1
		}
	} else if m := partWithin.FindStringSubmatch(s); m != nil {
		s, n.part = strings.Replace(s, m[0], "", 1), number(m[1])
	}
	var rest string
	if m := closedYear.FindStringSubmatchIndex(s); m != nil && m[0] > 0 {
		n.title, n.year, n.formal = words(s[:m[0]], spaced), number(s[m[2]:m[3]]), true
		after := s[m[1]:]
		if _, tagged, ok := strings.Cut(whole, s[m[0]:m[1]]); ok {
			after = tagged
		}
		rest, _ = withoutRelease(s[m[1]:])
		if words(rest, spaced) == "" && after != "" { // "Heat (1995) [Extended]"
			rest = cases.Title(language.English).String(cut.FindString(after))
		}
	} else {
		s, release := withoutRelease(s)
		all := strings.Fields(words(s, spaced))
		n.title = strings.Join(all, " ")
		// Without brackets a number is a year only in the name of a release: "Blade Runner 2049" has none.
		for i := len(all) - 1; i > 0 && n.year == 0 && (release || !spaced && strings.Contains(s, ".")); i-- {
			if y := number(all[i]); y >= 1900 && y < 2040 && (i == len(all)-1 || number(all[i+1]) == 0) {
				n.title, n.year, rest, n.formal = words(strings.Join(all[:i], " "), true), y, strings.Join(all[i+1:], " "), n.formal || release
				if release { // the other words are languages and sources
					rest = cases.Title(language.English).String(cut.FindString(rest))
				}
			}
		}
		if !release && n.year == 0 && unparted == strings.TrimSpace(whole) && n.part == 0 {
			n.title = whole // it follows no convention
		}
	}
	n.edition = cmp.Or(n.edition, strings.Trim(words(rest, spaced), "()."))
	return n
}

// plainName is parseName for a text that has to be words, such as the series before an episode's number.
func plainName(s string) name {
	s = strings.Trim(s, separators)
	n := parseName(s)
	if n.title == s {
		n.title = words(s, strings.Contains(s, " "))
	}
	return n
}

// withYear returns the title and its year, as a folder has them.
func (n name) withYear() string {
	if n.year == 0 {
		return n.title
	}
	return n.title + " (" + strconv.Itoa(n.year) + ")"
}

// number returns what digits say, and 0 for any other text.
func number(s string) int {
	n, _ := strconv.ParseUint(s, 10, 20)
	return int(n)
}

const (
	seasonWords  = `season|series|staffel|saison|temporada|stagione|seizoen|sezon|sez[oó]na|sezonul|säsong|seasong|sæson|sesong|kausi|сезон|シーズン|시즌|الموسم|עונה`
	episodeWords = `episode|episodio|episódio|épisode|folge|aflevering|odcinek|cap[ií]tulo|серия|серія|эпизод|الحلقة|פרק|ep|e`
	start        = `(?:^|[ ._\-\[(])`
)

var (
	seasonFolder = regexp.MustCompile(`(?i)` + start + `(?:(?:` + seasonWords + `)[ ._-]*(\d{1,4})|s(\d{1,2})|(\d{1,2})[ ._-]*(?:сезон|staffel|sezon|temporada))(?:$|[ ._\-\])])|第(\d{1,2})季`)
	specials     = []string{"specials", "special"}

	numbered = regexp.MustCompile(`(?i)` + `(?:^|[^a-z\d])(?:s|` + seasonWords + `)[ ._]?(\d{1,4})[ ._,x-]*(?:` + episodeWords + `)[ ._]?(\d{1,4})`)
	crossed  = regexp.MustCompile(`(?i)` + start + `s?(?:(\d{1,2})x(\d{2,3})|((?:19|20)\d\d)x(\d{1,2}))`)
	reversed = regexp.MustCompile(`(?i)` + start + `(?:` + episodeWords + `)[ ._]?(\d{1,4})[ ._,-]+(?:` + seasonWords + `)[ ._]?(\d{1,2})$`)
	// further is the next episode in the same file.
	further = regexp.MustCompile(`(?i)^(?:[ ._+&-]*(?:s\d{1,4})?e|[ ._-]*\d{0,2}x|-)(\d{1,3})(?:$|[^\dpi])`)
	dated   = regexp.MustCompile(start + `(?:((?:19|20)\d\d)[ ._-]([01]\d)[ ._-]([0-3]\d)|([0-3]\d)[ ._-]([01]\d)[ ._-]((?:19|20)\d\d))`)
	// These have no season. They count only where the folders say that a file is an episode.
	marked = regexp.MustCompile(`(?i)` + start + `(?:` + episodeWords + `)[ ._]?(\d{1,4})|[ _]-[ _](\d{2,4})(?:v\d)?(?:\b|_)|第(\d{1,4})[集話话]|(\d{1,3}) ?(?:серия|серія|화)`)
	bare   = regexp.MustCompile(`^(\d{1,3}|1[0-8]\d\d)(?:\b|_)|[ ._](\d{2,3}|1[0-8]\d\d)(?:$|[ ._-])`)
	// Releases of anime start with their group, and may have the episode in brackets too. A recap is a half episode.
	fansub          = regexp.MustCompile(`^\[[^\]]+\][^(]*(?:[ _]-[ _]\d|[^(]\[[0-3]?\d\d(?:v\d)?\])`)
	bracketedSeries = regexp.MustCompile(`^\[[^\]]+\]\[([^\]]+)\]\[\d`)
	enclosed        = regexp.MustCompile(`\[([0-3]?\d\d)(?:v\d)?\]`)
	half            = regexp.MustCompile(`^\.5(?:$|[ (\[])`)
	firstOnes       = regexp.MustCompile(`^[ ._-]+0\d+(?:$|[ ._-])`)
	laterOnes       = regexp.MustCompile(`^[ ._-]+\d{2,3}(?:$|[ ._]-[ ._]| ?\[)`)
	yearAtEnd       = regexp.MustCompile(`[ ._](?:19|20)\d\d$`)
	// A name with a date is that of a daily show if it says where it was recorded. Cameras write dates too.
	broadcast = regexp.MustCompile(`(?i)\b(?:[hsp]dtv|web-?(?:dl|rip))\b`)
)

// parseSeason reads the name of a season's folder, which may start with the series.
func parseSeason(s string) (series string, season int, ok bool) {
	s = plainNumbers(s)
	if slices.Contains(specials, strings.ToLower(s)) {
		return "", 0, true
	}
	m := seasonFolder.FindStringSubmatchIndex(s)
	if m == nil || m[0] > 0 && closedYear.MatchString(s[m[1]:]) && !strings.Contains(s[:m[0]+1], "-") { // "Open Season 2 (2008)"
		return "", 0, false
	}
	return s[:m[0]], numbers(s, m)[0], true
}

// numbers returns those of the groups that have matched.
func numbers(s string, m []int) (all []int) {
	for i := 2; i < len(m); i += 2 {
		if m[i] >= 0 {
			all = append(all, number(s[m[i]:m[i+1]]))
		}
	}
	return all
}

// An episode is what a file's name says of one.
type episode struct {
	series              string // the text before its number
	season, first, last int    // season is -1 if it is not stated
	date                string
	rest                string // the text after its number
}

// parseEpisode reads a name that has a season and an episode.
func parseEpisode(s string) (e episode, ok bool) {
	s = plainNumbers(s)
	m := numbered.FindStringSubmatchIndex(s)
	if m == nil {
		if m := reversed.FindStringSubmatchIndex(s); m != nil {
			return episodeAt(s, m, numbers(s, m)[1], numbers(s, m)[0]), true
		}
		m = crossed.FindStringSubmatchIndex(s)
		if m == nil || strings.IndexFunc(s[m[1]:], unicode.IsDigit) == 0 || m[0] == 0 && closedYear.MatchString(s[m[1]:min(m[1]+7, len(s))]) { // "10x10 (2018)"
			return e, false
		}
	}
	n := numbers(s, m)
	if r, size := utf8.DecodeRuneInString(s[m[0]:]); unicode.IsLetter(r) && m[1]-m[0] > size && numbered.MatchString(s[m[0]+size:m[1]]) {
		m[0] += size // it is the last letter of a series, in a script without spaces
	}
	return episodeAt(s, m, n[0], n[1]), true
}

// parseLoosely reads the name of a file that is in the folder of a series: a date, or a number that pattern finds.
func parseLoosely(s string, patterns ...*regexp.Regexp) (e episode, ok bool) {
	s = plainNumbers(s)
	if m := dated.FindStringSubmatchIndex(s); m != nil {
		n := numbers(s, m)
		if n[0] < 1900 {
			slices.Reverse(n)
		}
		date := strconv.Itoa(n[0]*10000 + n[1]*100 + n[2])
		return episode{series: s[:m[0]], season: n[0], first: n[1]*100 + n[2], date: date[:4] + "-" + date[4:6] + "-" + date[6:], rest: s[m[1]:]}, true
	}
	if !marked.MatchString(s) {
		s = enclosed.ReplaceAllString(s, " - $1 ")
	}
	s, _ = withoutRelease(strings.TrimRight(tag.ReplaceAllString(group.ReplaceAllString(s, "]"), ""), " _"))
	if !strings.HasPrefix(s, " - ") {
		s = strings.TrimLeft(s, " _")
	}
	for _, pattern := range patterns {
		if m := pattern.FindStringSubmatchIndex(s); m != nil {
			e = episodeAt(s, m, -1, numbers(s, m)[0])
			if series, season, ok := parseSeason(e.series); ok { // "Frieren S2 - 03"
				e.series, e.season = series, season
			}
			return e, true
		}
	}
	return episode{season: -1, rest: s}, false
}

// afterTitle returns the rest of a name that starts with a title and has a number after that; "": it is no such name.
func afterTitle(s, title string) string {
	if strings.HasPrefix(s, "[") {
		_, s, _ = strings.Cut(s, "]")
	}
	want := folded(title)
	for i, r := range s {
		if strings.ContainsRune(separators, r) && want == "" && title != "" && strings.ContainsAny(s[i:], "0123456789") {
			return s[i:]
		}
		var ok bool
		if want, ok = strings.CutPrefix(want, folded(string(r))); !ok {
			break
		}
	}
	return ""
}

func episodeAt(s string, m []int, season, first int) episode {
	e := episode{series: s[:m[0]], season: season, first: first, rest: s[m[1]:]}
	if season >= 1900 { // further takes no year, which may be a width as in 1920x800
		e.rest = strings.ReplaceAll(e.rest, strconv.Itoa(season)+"x", "x")
	}
	for m := further.FindStringSubmatchIndex(e.rest); m != nil && numbers(e.rest, m)[0] > max(first, e.last); m = further.FindStringSubmatchIndex(e.rest) {
		e.last, e.rest = numbers(e.rest, m)[0], e.rest[m[3]:]
	}
	return e
}
