// Package tree reads folders of movies and series as Jellyfin, Plex and Kodi lay them out: which files are videos, what
// their names say, and which subtitles, posters and .nfo files belong to each.
//
// It promises that each file is a video, a sidecar of one, or ignored with a reason, and that [Read] needs only names
// and sizes, so that it also understands a tree that is on another machine.
package tree

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"weir/internal/protocol/api"
)

// A File is a file of a tree.
type File struct {
	Path     string // within the tree, with slashes
	Size     int64
	Modified int64 // in nanoseconds since 1970
	Folder   bool  // only of a flat listing
}

// An Ignored is a file or folder that is not used.
type Ignored struct {
	Path, Reason string
	Problem      bool // the operator probably wants it used
}

// A Video is a file that is to be published.
type Video struct {
	File
	// Key is the same for all files of one movie or episode, and differs between all videos of a tree.
	Key string
	// Name and Number, such as "Sintel (2010)" and "s01e02", are what its name in URLs is made of.
	Name, Number string
	Details      api.Details // what its path says
	Sidecars     []Sidecar
	Doubt        string // why it may be a second file of another video; "": it is not
}

// A Sidecar is a file that adds to a video.
type Sidecar struct {
	File
	Kind  api.SidecarKind
	Label string // of subtitles: the words of their name that are not the video's
}

// A Layout says how to read a tree.
type Layout struct {
	// Root is the name of the top folder, which may be that of a movie or a series. For a season it has two parts.
	Root string
	// Loose says that the files were chosen one by one. Each is a video unless its extension says otherwise, it keeps
	// the title that it states, and only files that start with its name are its sidecars.
	Loose bool
	// Published reports whether a file has become a video. It then wins over others of its episode. nil: none has.
	Published func(File) bool
}

// RootOf returns the [Layout.Root] of an absolute path.
func RootOf(dir string) string {
	if _, _, ok := parseSeason(AsText(path.Base(dir))); ok {
		return path.Join(path.Base(path.Dir(dir)), path.Base(dir))
	}
	return path.Base(dir)
}

// A dir is a folder of a tree.
type dir struct {
	path    string
	parent  *dir
	text    string // its name
	name    name
	series  string // the text before the number of a season or an episode
	season  int    // -1: it is no season's folder
	seasons bool   // it has folders of seasons
	counted bool   // it has a file such as "Show 01" with its own name, and so is that of a series
	id      string // a provider's, in its name
	ignored string // why all in it is

	files  []*entry
	named  map[string]*entry // files by their name in lower case
	videos []*entry

	numbering *numbering // nil: no video has needed it yet
}

// An entry is a file of a dir.
type entry struct {
	Video
	stem string // its name without the extension
	kind kind
	used bool   // it is a video, a sidecar of one, or listed as ignored
	show *dir   // of an episode: the folder of its series; nil: there is none
	own  bool   // of a movie: its folder is named after it
	slot [2]int // of an episode: its season and number

	phrases []string // see furtherPhrases; only of files that share their key
}

type reader struct {
	Layout
	dirs    map[string]*dir
	order   []*dir
	ignored []Ignored
	ids     map[string]string // by the folded names of folders: their provider's ID, or several
}

const several = "several"

// Read returns the videos among files, and what it ignores. Both are sorted by their path.
func Read(files []File, l Layout) ([]Video, []Ignored) {
	r := &reader{Layout: l, dirs: map[string]*dir{}, ids: map[string]string{}}
	for _, f := range files {
		d, text := r.dir(path.Dir(f.Path)), AsText(path.Base(f.Path))
		e := &entry{Video: Video{File: f}, stem: text}
		if !f.Folder {
			e.stem, e.kind = strings.TrimSuffix(text, path.Ext(text)), kinds[extension(text)]
		}
		d.files, d.named[strings.ToLower(text)] = append(d.files, e), e
	}
	for _, d := range r.order {
		r.findVideos(d)
	}
	taken := r.choose()
	for _, d := range r.order {
		r.findSubtitles(d)
	}
	videos := make([]Video, len(taken))
	for i, e := range taken {
		r.findOthers(e)
		videos[i] = e.Video
	}
	for _, d := range r.order {
		for _, e := range d.files {
			if !e.used {
				r.ignore(e, unused(e.kind), false)
			}
		}
	}
	slices.SortFunc(r.ignored, func(a, b Ignored) int { return strings.Compare(a.Path, b.Path) })
	return videos, r.ignored
}

// dir returns the folder at a path. Its parents are before it in r.order.
func (r *reader) dir(at string) *dir {
	if d := r.dirs[at]; d != nil {
		return d
	}
	var d *dir
	if at != path.Dir(at) {
		d = newDir(r.dir(path.Dir(at)), path.Base(at))
	} else {
		for text := range strings.SplitSeq(r.Root, "/") {
			d = newDir(d, text)
		}
	}
	d.id = strings.ToLower(providerID.FindString(d.text))
	if d.id != "" {
		name := folded(d.name.withYear())
		r.ids[name] = cmp.Or(r.ids[name], d.id)
		if r.ids[name] != d.id {
			r.ids[name] = several
		}
	}
	d.path, r.dirs[at], r.order = at, d, append(r.order, d)
	return d
}

func newDir(parent *dir, text string) *dir {
	d := &dir{parent: parent, text: AsText(text), season: -1, named: map[string]*entry{}}
	d.name = plainName(d.text)
	if series, season, ok := parseSeason(d.text); ok {
		d.series, d.season = series, season
		if parent != nil && series == "" && season > 0 { // movies may have "Specials" too
			parent.seasons = true
		}
	}
	return d
}

func (d *dir) has(name string) bool { return d.named[name] != nil }

// isSeries reports whether a folder is certainly that of a series.
func (d *dir) isSeries() bool { return d.seasons || d.has("tvshow.nfo") }

// isNamed reports whether a folder has a title as its name, apart from a year or a country.
func (d *dir) isNamed(title string) bool {
	title = folded(title)
	return title == folded(d.name.title) || title == folded(country.ReplaceAllString(d.name.title, ""))
}

// isTitled reports whether a folder is that of one movie, series or season.
func (d *dir) isTitled() bool {
	return d.name.formal || d.isSeries() || d.season >= 0 || d.has("movie.nfo") || slices.ContainsFunc(d.videos, func(e *entry) bool { return e.own })
}

func (r *reader) ignore(e *entry, why string, problem bool) {
	e.used, r.ignored = true, append(r.ignored, Ignored{e.Path, why, problem})
}

const isExtra = "it is an extra, such as a trailer or a sample"

var (
	extraFolders = []string{"backdrops", "behind the scenes", "clips", "deleted scenes", "extra", "extras", "featurettes", "interviews", "other",
		"sample", "samples", "scenes", "shorts", "theme-music", "trailer", "trailers"}
	extraFile = regexp.MustCompile(`(?i)(?:(?:^|[ ._-]+)(?:trailer|sample)|^theme|-(?:behindthescenes|clip|deleted|deletedscene|extra|featurette|interview|other|scene|short))[ -]?\d?$|^sample[.-]`)
)

// whyIgnored returns why all in a folder is ignored; "": it is not.
func (d *dir) whyIgnored() string {
	lists := func(e *entry) bool { return extension(e.Path) == ".m3u8" }
	segment := func(e *entry) bool { return extension(e.Path) == ".ts" || extension(e.Path) == ".m4s" }
	switch {
	case d.path == ".":
		return ""
	case d.parent.ignored != "":
		return d.parent.ignored
	case slices.Contains(extraFolders, strings.ToLower(d.text)) && d.parent.isTitled():
		return isExtra
	case d.has("index.m3u8"), d.has("master.m3u8"), slices.ContainsFunc(d.files, lists) && slices.ContainsFunc(d.files, segment):
		return "it is ready-made HLS: add it with weir vod add, or move it into vod.watch"
	}
	return litter(d.text)
}

// findVideos decides which files of a folder are videos, and describes them.
func (r *reader) findVideos(d *dir) {
	d.ignored = d.whyIgnored()
	if d.ignored != "" && d.parent.ignored == "" {
		r.ignored = append(r.ignored, Ignored{Path: d.path, Reason: d.ignored})
	}
	var media []*entry
	moving := map[string]*entry{} // the files with video, by their stem
	for _, e := range d.files {
		lower := strings.ToLower(AsText(path.Base(e.Path)))
		isMedia := e.kind == video || e.kind == audio || r.Loose && (e.kind == unknown || e.kind == disc)
		switch why := litter(lower); {
		case d.ignored != "":
			e.used = true
		case why != "":
			r.ignore(e, why, false)
		case IsPartial(lower), slices.ContainsFunc(partial, func(end string) bool { return d.has(lower + end) }):
			r.ignore(e, "it is an unfinished download or a temporary file", false)
		case extension(lower) == ".sub" && d.has(strings.TrimSuffix(lower, "sub")+"idx"):
			e.kind = bitmaps
		case isMedia && e.Size == 0 && !r.Loose:
			r.ignore(e, "it is empty", false)
		case isMedia:
			media = append(media, e)
			if e.kind == video {
				moving[strings.ToLower(e.stem)] = e
			}
		}
	}
	for _, e := range media {
		owner, _ := ownerOf(e.stem, moving)
		switch {
		case r.Loose:
			d.videos = append(d.videos, e)
		case e.kind == audio && owner != nil:
			r.ignore(e, "it is an audio track of "+path.Base(owner.Path)+": weir takes only the tracks within a file", false)
		case d.isExtra(e, moving):
			r.ignore(e, isExtra, false)
		default:
			d.videos = append(d.videos, e)
			d.counted = d.counted || d.counts(e)
		}
	}
	if !r.Loose && r.isNumberedSeason(d) {
		d.season, d.parent.seasons = number(d.text), true
	}
	for _, e := range d.videos {
		e.used = true
		if !r.describeEpisode(d, e) {
			r.describeMovie(d, e)
		}
	}
}

// counts reports whether a file has the folder's name and the number of an episode. "Rocky 2" is a movie.
func (d *dir) counts(e *entry) bool {
	rest := afterTitle(e.stem, d.name.title)
	if e.kind != video || d.path == "." || rest == "" {
		return false
	}
	return firstOnes.MatchString(rest) || laterOnes.MatchString(rest) && !d.isCollection() && !d.has("movie.nfo") && parseName(e.stem).year == 0
}

// isExtra reports whether a file has the name of an extra, and something that it can be an extra of.
func (d *dir) isExtra(e *entry, moving map[string]*entry) bool {
	m := extraFile.FindStringIndex(e.stem)
	if m == nil {
		return false
	}
	rest := e.stem[:m[0]] + e.stem[m[1]:]
	if _, isEpisode := parseEpisode(e.stem); isEpisode || folded(e.stem) == folded(d.name.title) { // "S01E02 - The Trailer"
		return moving[strings.ToLower(rest)] != nil
	}
	return d.isTitled() || moving[strings.ToLower(rest)] != nil || len(moving) > 0 && moving[strings.ToLower(e.stem)] == nil ||
		len(moving) > 1 && (rest == "" || parseName(rest).formal || folded(rest) == folded(d.name.title))
}

// describeEpisode describes a file if it is an episode.
func (r *reader) describeEpisode(d *dir, e *entry) bool {
	home := d
	ep, ok := parseEpisode(e.stem)
	if around, isEpisode := parseEpisode(d.text); isEpisode && d.path != "." { // a folder for each episode
		d = d.parent
		if !ok {
			ep, ok = around, true
		}
	} else if d.name.title == "" && d.name.part != 0 && d.path != "." && (ok || d.parent.season >= 0) { // "Season 1/Disc 1"
		d = d.parent
	}
	show, season, series := d, d.season, ep.series
	if ok && ep.season > 0 && number(d.text) == ep.season && d.path != "." { // "Show/1/S01E01"
		season = ep.season
	}
	if season >= 0 {
		show = d.parent
	}
	switch {
	case ok:
	case r.Loose, season > 0 && len(d.videos) == 1 && folded(parseName(e.stem).title) == folded(d.name.title): // "Open Season 2"
		return false
	case season > 0, season == 0 && (!slices.Contains(specials, strings.ToLower(d.text)) || show != nil && show.isSeries()), d.has("tvshow.nfo"),
		leadOf(e.stem) > 0 && e.kind == video && d.path != "." && parseName(e.stem).year == 0 && home.numberingOf(show, season).listed,
		d.counted && afterTitle(e.stem, d.name.title) != "" && !closedYear.MatchString(e.stem[min(len(d.text), len(e.stem)):]):
		ep = home.numberingOf(show, season).read(ownPart(e.stem, show), season)
		series = ep.series
	default:
		ep, ok = parseLoosely(e.stem, marked)
		series = ep.series
		unnamed, isMovie := series == "" && ep.date == "" && d.path != ".", ep.date == "" && (ep.first >= 1900 || closedYear.MatchString(ep.rest))
		if !ok || isMovie {
			return false
		}
		if m := bracketedSeries.FindStringSubmatch(e.stem); m != nil && series == "" && d.isCollection() {
			series = m[1]
		}
		namesSeries := ep.date == "" && fansub.MatchString(e.stem) || ep.date != "" && broadcast.MatchString(ep.rest)
		isSerial := ep.date == "" && series != "" && !yearAtEnd.MatchString(ep.rest) && home.numberingOf(show, season).serials[folded(series)]
		if !unnamed && !namesSeries && !isSerial && !d.isNamed(plainName(series).title) {
			return false
		}
	}
	// A folder names the series unless it may as well be a collection, such as "TV".
	n := plainName(cmp.Or(d.series, series))
	if show != nil && show.name.title != "" && !r.Loose && (n.title == "" || show.isSeries() || season == 0 && d.series == "" || show.name.formal && show.name.year != 0 || show.isNamed(n.title)) {
		n, e.show = name{title: show.name.title, year: show.name.year}, show
		if show.id != "" && r.ids[folded(n.withYear())] == several {
			n = name{title: n.withYear() + " [" + show.id + "]"}
		}
	} else if d.series != "" {
		e.show = d
	}
	if n.title == "" {
		return false
	}
	if ep.season < 0 {
		ep.season = season
		if season < 0 {
			ep.season = 1
		}
	}
	e.Name, e.slot = n.withYear(), [2]int{ep.season, ep.first}
	e.Details.Facts = api.Facts{Series: e.Name, Season: ep.season, Episode: ep.first}
	e.numberEpisode(ep, season)
	e.Key = "episode/" + folded(e.Name) + "/" + strings.ToLower(e.Number)
	return true
}

// numberEpisode sets an episode's title and Number. season is that of its folder.
func (e *entry) numberEpisode(ep episode, season int) {
	rest := plainName(strings.TrimLeft(ep.rest, "])"))
	if _, release := withoutRelease(ep.rest); release && !strings.Contains(ep.rest, " ") && rest.title == strings.ToUpper(rest.title) {
		rest = name{} // such as "S01E02.GERMAN.DL.1080p"
	}
	title := strings.TrimSpace(rest.withYear() + " " + rest.edition)
	e.Number = fmt.Sprintf("s%02de%02d", ep.season, ep.first)
	switch {
	case ep.date != "":
		e.Number, e.Details.Year = strings.TrimSpace(ep.date+" "+title), ep.season
		if season >= 0 {
			e.Details.Season = season
		}
		title = cmp.Or(title, ep.date)
	case ep.first == 0:
		e.Number = strings.TrimSpace(fmt.Sprintf("s%02d %s", ep.season, title))
	case half.MatchString(ep.rest):
		e.Number, title = e.Number+".5", cmp.Or(strings.Trim(strings.TrimPrefix(title, "5"), separators), fmt.Sprintf("Episode %d.5", ep.first))
	case ep.last != 0 && title == "":
		e.Number, title = fmt.Sprintf("%s-e%02d", e.Number, ep.last), fmt.Sprintf("Episodes %d–%d", ep.first, ep.last)
	case ep.last != 0:
		e.Number = fmt.Sprintf("%s-e%02d", e.Number, ep.last)
	}
	if letter := ep.rest[:min(len(ep.rest), 2)]; rest.part == 0 && ep.first != 0 && len(strings.TrimRight(letter, separators)) == 1 && 'a' <= letter[0] && letter[0] <= 'd' {
		rest.part, title = int(letter[0]-'a')+1, strings.Trim(title[min(len(title), 1):], separators) // "S01E02b"
	}
	if rest.part != 0 {
		e.Number += fmt.Sprint(" part ", rest.part)
		title = fmt.Sprintf("%s, part %d", cmp.Or(title, e.Details.EpisodeTitle()), rest.part)
	}
	e.Details.Title = title
}

// nameless matches what programs call a movie in its folder.
var nameless = regexp.MustCompile(`(?i)^(?:movie|video|film|main|title_?t?\d*)?$`)

// releaseTag matches a tag such as [1080p].
var releaseTag = regexp.MustCompile(`(?i)\[[^\]]*\b(?:\d{3,4}[pi]|[48]k)\b[^\]]*\]`)

// describeMovie describes a file that is no episode.
func (r *reader) describeMovie(d *dir, e *entry) {
	n := parseName(e.stem)
	if r.Loose {
		e.Key, e.Name, e.Details.Year = e.Path, e.stem, n.year
		return
	}
	folder := d.name
	if folder.title == "" && folder.part != 0 && d.parent != nil { // "Heat (1995)/CD1"
		n.part, folder = cmp.Or(n.part, folder.part), d.parent.name
	}
	if folder.formal && folded(fmt.Sprint(n.title, n.year)) == folded(folder.title) { // "Wonder Woman 1984 (2020)"
		n.title, n.year = folder.title, 0
	}
	// Only the name of a known movie describes a release. "Drone 4K Alps" is no version of "Drone 4K Coast".
	plain := n.year == 0 && !n.formal && !folder.formal && !d.has("movie.nfo")
	if all := releaseWord.FindAllStringIndex(e.stem, 2); plain && len(all) == 1 && all[0][1] < len(e.stem) && e.stem[all[0][1]-1] == ' ' && !tag.MatchString(e.stem) {
		n = name{title: e.stem}
	}
	alone := len(d.videos) == 1 && e.kind == video
	label, isVersion := strings.CutPrefix(n.title, folder.title+" - ")
	switch same := folded(n.title) == folded(folder.title); {
	case same && (n.year == 0 || folder.year == 0 || n.year == folder.year),
		n.year == 0 && nameless.MatchString(n.title) && (d.path != "." || folder.formal),
		(folder.formal || d.has("movie.nfo") && d.path != ".") && alone && (n.year == 0 || n.year == folder.year):
		n.title, n.year, n.edition, e.own = folder.title, cmp.Or(folder.year, n.year), cmp.Or(n.edition, folder.edition), true
	case isVersion && folder.formal && n.year == 0 && e.kind == video:
		n.title, n.year, n.edition, e.own = folder.title, folder.year, label, true
	}
	n.title = cmp.Or(n.title, e.stem)
	title := n.title
	if n.edition != "" {
		e.Number, title = n.edition, title+" ("+n.edition+")"
	}
	if n.part != 0 {
		e.Number, title = strings.TrimSpace(fmt.Sprint(e.Number, " part ", n.part)), fmt.Sprint(title, ", part ", n.part)
	}
	e.Name, e.Details.Year = n.withYear(), n.year
	if title != e.stem || n.year != 0 { // else a title within the file is the better one
		e.Details.Title = title
	}
	e.Key = "movie/" + strings.ToLower(e.Name+"/"+e.Number)
	if n.year == 0 { // many folders may have an "Introduction"
		e.Key += "/" + AsText(d.path)
	}
	if plain {
		e.Key += strings.Join(tag.FindAllString(releaseTag.ReplaceAllString(e.stem, ""), -1), "") // "Talk [Alice]" is not "Talk [Bob]"
	}
}
