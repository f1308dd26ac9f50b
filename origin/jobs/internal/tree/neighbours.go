package tree

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	// collection matches the names of folders that have many titles.
	collection = regexp.MustCompile(`(?i)^(?:|media|library|videos?|vod|downloads?|anime|cartoons|documentaries|kids|tv|(?:tv.?)?(?:shows|series)|serien|(?:.*\b)?(?:movies|films|filme|collection))$`)
	leading    = regexp.MustCompile(`^[ ._]*(\d{1,3})(?:\b|_)`)
	setOff     = regexp.MustCompile(`^[ ._]*(?:0\d|\d+(?:[ _]-[ _]|\. ))`) // a leading number that is no word of a title
	worded     = regexp.MustCompile(`(?i)` + start + `(?:` + episodeWords + `)[ ._]?(\d{1,4})(?:\b|_)`)
	hyphenated = regexp.MustCompile(`^([1-9])-(\d\d)(?:$|[ ._])`)
)

// A numbering is what the videos of a folder together say about the numbers in their names.
type numbering struct {
	leads      map[int]int     // how many names start with a number, not counting further files of one episode
	listed     bool            // the names are a numbered list: "01 - Pilot", "02 - Home"
	hyphenated bool            // all start with their season: "1-02"
	absolute   bool            // 101 is episode 101, and not the first of season 1
	serials    map[string]bool // the folded titles that have a file such as "Title E01", which "BMW E46" has not
}

// isCollection reports whether a folder's name says that it is no series.
func (d *dir) isCollection() bool { return collection.MatchString(d.text) }

// ownPart returns a file's name without that of its series: the number in "The 100" is no episode.
func ownPart(stem string, show *dir) string {
	if show == nil {
		return stem
	}
	return cmp.Or(afterTitle(stem, show.name.title), stem)
}

// leadOf returns the number that a name starts with, or 0.
func leadOf(s string) int {
	if m := leading.FindStringSubmatch(s); m != nil && !dated.MatchString(s) {
		return number(m[1])
	}
	return 0
}

// numberingOf compares the names of a folder's videos, once. season is -1 if no folder states it.
func (d *dir) numberingOf(show *dir, season int) *numbering {
	if d.numbering != nil {
		return d.numbering
	}
	n := &numbering{leads: map[int]int{}, serials: map[string]bool{}, hyphenated: true}
	seen, led := map[[2]int]bool{}, 0
	for _, e := range d.videos {
		s := ownPart(e.stem, show)
		m := hyphenated.FindStringSubmatch(s)
		n.hyphenated = n.hyphenated && m != nil && (season < 0 || number(m[1]) == season)
		if m := worded.FindStringSubmatchIndex(e.stem); m != nil && e.kind == video && e.stem[m[2]] == '0' {
			n.serials[folded(tag.ReplaceAllString(e.stem[:m[0]], ""))] = true
		}
		if lead := leadOf(s); lead > 0 {
			later, _ := parseLoosely(s, marked)
			if !seen[[2]int{lead, later.first}] {
				n.leads[lead]++
			}
			seen[[2]int{lead, later.first}] = true
			led++
		}
	}
	n.listed = 2*led > len(d.videos) && d.isList(n)
	n.absolute = season > 0 && slices.ContainsFunc(d.videos, func(e *entry) bool {
		_, stated := parseEpisode(e.stem)
		ep := n.find(ownPart(e.stem, show), season)
		return !stated && ep.season < 0 && ep.first > 0 && (ep.first/100 != season || ep.first%100 == 0)
	})
	d.numbering = n
	return n
}

// isList reports whether the numbers that a folder's names start with count them. "12 Monkeys" and "300" do not.
func (d *dir) isList(n *numbering) bool {
	first := d.videos[0].stem
	isNumber := number(first) > 0 && len(first) <= 2
	switch {
	case d.isCollection() && !n.hyphenated, d.has("movie.nfo"), number(d.text) > 0, d.isNamed(parseName(first).title):
		return false
	case len(d.videos) == 1 && isNumber:
		return !d.name.formal // else it is the movie that the folder names
	case n.hyphenated, strings.HasPrefix(first, "0") && !strings.HasPrefix(first, "007"):
		return true
	}
	for lead := range n.leads {
		if n.leads[lead+1] > 0 && (lead == 1 || isNumber || setOff.MatchString(first)) {
			return true
		}
	}
	return false
}

// find reads the name of an episode that has no form such as S01E02.
func (n *numbering) find(s string, season int) episode {
	if m := hyphenated.FindStringSubmatchIndex(s); m != nil && n.hyphenated {
		return episodeAt(s, m, numbers(s, m)[0], numbers(s, m)[1])
	}
	patterns := []*regexp.Regexp{marked, bare}
	// The number that differs between the files is the episode: the first in "07 - 12 Days", the second in "2 - 07".
	if lead := leadOf(s); n.leads[lead] == 1 && (len(n.leads) > 1 || setOff.MatchString(s) && !strings.HasPrefix(s, " "+strconv.Itoa(season)+" ")) {
		patterns = []*regexp.Regexp{leading}
	}
	ep, _ := parseLoosely(s, patterns...)
	return ep
}

// read is find, but takes the season out of a number such as 204.
func (n *numbering) read(s string, season int) episode {
	ep := n.find(s, season)
	if ep.season < 0 && season > 0 && ep.first/100 == season && !n.absolute {
		ep.first, ep.last = ep.first%100, ep.last%100
	}
	return ep
}

// isNumberedSeason reports whether a folder such as "Show/2" is a season, and not a series such as "24".
func (r *reader) isNumberedSeason(d *dir) bool {
	n := number(d.text)
	if n == 0 || d.path == "." || d.isSeries() || d.parent.isCollection() || d.parent.season >= 0 || number(d.parent.text) >= 1950 {
		return false
	}
	hasSibling := func(n int) bool { return r.dirs[path.Join(d.parent.path, strconv.Itoa(n))] != nil }
	isYear := n >= 1950 && n < 2100
	if !isYear && (n >= 100 || n > 20 && !hasSibling(n-1) && !hasSibling(n+1) && !d.parent.isSeries()) {
		return false
	}
	return slices.ContainsFunc(d.videos, func(e *entry) bool {
		s := ownPart(e.stem, d.parent)
		ep, ok := parseEpisode(s)
		if !ok {
			ep, ok = parseLoosely(s, marked)
		}
		if ok && ep.date == "" && ep.first < 1900 && folded(ep.series) == "" {
			return true
		}
		isCounted := leadOf(s) > 0 && (setOff.MatchString(s) || len(d.videos) > 1)
		return d.parent.has("tvshow.nfo") || !isYear && isCounted && e.kind == video && parseName(s).year == 0
	})
}
