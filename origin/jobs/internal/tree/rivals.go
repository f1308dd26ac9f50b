package tree

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// choose returns one file for each video. Files with one key are one video only if no word in their paths tells them apart.
func (r *reader) choose() (taken []*entry) {
	rivals := map[string][]*entry{}
	for _, d := range r.order {
		for _, e := range d.videos {
			if r.Loose {
				e.Key = e.Path
			}
			rivals[e.Key] = append(rivals[e.Key], e)
		}
	}
	for _, all := range rivals {
		if len(all) == 1 {
			taken = append(taken, all[0])
			continue
		}
		var different []*entry
		for _, versions := range sameVideos(all) {
			different = append(different, r.bestOf(versions))
		}
		if len(different) > 1 {
			tellApart(different)
		}
		taken = append(taken, different...)
	}
	slices.SortFunc(taken, byPath)
	return taken
}

func byPath(a, b *entry) int { return strings.Compare(a.Path, b.Path) }

// bestOf returns the published one of a video's files, else the largest. It ignores the others.
func (r *reader) bestOf(all []*entry) *entry {
	slices.SortFunc(all, func(a, b *entry) int { return cmp.Or(cmp.Compare(b.Size, a.Size), byPath(a, b)) })
	best := all[0]
	if len(all) > 1 && r.Published != nil {
		best = all[max(0, slices.IndexFunc(all, func(e *entry) bool { return r.Published(e.File) }))]
	}
	for _, e := range all {
		if e != best {
			r.ignore(e, "it is a second file for "+strings.TrimSpace(e.Name+" "+e.Number)+": weir takes "+best.Path, true)
			e.Key = ""
		}
	}
	return best
}

// sameVideos groups the files that have one key by what else their paths say.
func sameVideos(all []*entry) map[string][]*entry {
	slices.SortFunc(all, byPath)
	titled := slices.IndexFunc(all, func(e *entry) bool { return e.Details.Series != "" && e.Details.Title != "" })
	groups, copies := map[string][]*entry{}, map[[2]int64]*entry{}
	for _, e := range all {
		e.phrases = e.furtherPhrases()
		if _, stated := parseEpisode(e.stem); stated && titled >= 0 && e.Details.Title == "" && isRelease(e.stem) {
			e.phrases = append(e.phrases, e.without(all[titled].Details.Title, nil)) // most releases leave out the episode's title
		}
		id := [2]int64{e.Size, e.Modified}
		if copies[id] != nil && e.Modified != 0 && copies[id].stem == e.stem {
			e.phrases = copies[id].phrases
		}
		copies[id] = e
		groups[e.mark()] = append(groups[e.mark()], e)
	}
	return groups
}

// mark is equal for two files of one video.
func (e *entry) mark() string {
	return strings.ToLower(strings.Join(slices.Compact(slices.DeleteFunc(slices.Clone(e.phrases), func(p string) bool { return p == "" })), "/"))
}

var (
	// technical matches what differs between two files of one video, beside [releaseWord].
	technical = regexp.MustCompile(`(?i)\b(?:(?:ddp?|e?ac3|aac|dts|ma|truehd|atmos|flac|opus)\+?[ .]?[1-7][ .][01]|dts-hd|` + releaseWords +
		`|[57]\.1|ddp?|truehd|atmos|flac|opus|mp3|avc|av1|vp9|8bit|hi10p|f?hd|sd|sdr|dv|dovi|web|bd|dvd|pdtv|amzn|nf|dsnp|hmax|atvp|proper|internal|multi|dual|dl)\b`)
	// A release has its group first or last, and perhaps a checksum and a revision.
	groupAtEnd = regexp.MustCompile(`(?i)(26[45]|hevc|avc|av1|xvid|divx|(?:bd|br|dvd|hd|web)rip|web|web-?dl|blu-?ray|remux|dtv|aac|ac3|dts|\.[01]|\])-[a-z]\w*(?:\[[^\]]*\])?$`)
	fansubTags = regexp.MustCompile(`^\[[^\]]+\]|\[[0-9A-F]{8}\]|(\d)v\d\b`)
	episodeTag = regexp.MustCompile(`(?i)\b(?:` + episodeWords + `)[ .]?(\d)`)
)

// isRelease reports whether a name states a quality or a format.
func isRelease(s string) bool { return releaseWord.MatchString(strings.ReplaceAll(s, "[", " ")) }

// furtherPhrases returns what each folder and the name of a file say beyond its title, its numbers and its quality.
func (e *entry) furtherPhrases() (all []string) {
	parts := append(strings.Split(AsText(path.Dir(e.Path)), "/"), e.stem)
	for i, s := range parts {
		var known []string
		isFile := i == len(parts)-1
		s = strings.ReplaceAll(plainNumbers(s), "_", " ")
		if isRelease(s) && !partAtEnd.MatchString(s) {
			s = groupAtEnd.ReplaceAllString(s, "$1")
		}
		if e.Details.Series != "" {
			s = fansubTags.ReplaceAllString(s, "$1")
			if ep, ok := parseEpisode(s); ok {
				s = ep.series + " " + ep.rest
			} else if isFile {
				s, known = episodeTag.ReplaceAllString(s, "$1"), []string{fmt.Sprint(e.Details.Episode)}
			} else {
				s = seasonFolder.ReplaceAllString(s, " ")
			}
		}
		s = e.without(s, known)
		// "Movies" says nothing, but "Anime" and "TV" may each have a series of that name.
		if isFile || e.Details.Series != "" || strings.Contains(s, " ") || !collection.MatchString(s) {
			all = append(all, s)
		}
	}
	return all
}

// without returns the words of a text that are not technical, not in a video's name, and not known.
func (e *entry) without(text string, known []string) string {
	var rest []string
	known = append(known, wordsOf(e.Name+" "+e.Number)...)
	if isRelease(text) { // else "Web" may be a title
		text = technical.ReplaceAllString(text, " ")
	}
	for _, w := range wordsOf(text) {
		i := slices.IndexFunc(known, func(k string) bool { return strings.EqualFold(k, w) || number(k) > 0 && number(k) == number(w) })
		if i < 0 {
			rest = append(rest, w)
		} else {
			known = slices.Delete(known, i, i+1)
		}
	}
	return strings.Join(rest, " ")
}

var apostrophes = strings.NewReplacer("'", "", "’", "")

func wordsOf(text string) []string {
	return strings.FieldsFunc(apostrophes.Replace(text), func(r rune) bool { return !unicode.In(r, unicode.L, unicode.N, unicode.M) })
}

// tellApart gives different videos with one key their own keys, names and titles, and notes the doubt.
func tellApart(all []*entry) {
	slices.SortFunc(all, byPath)
	phrases, titles := map[string]int{}, map[string]int{}
	for _, e := range all {
		titles[e.Details.Title]++
		for _, p := range slices.Compact(slices.Sorted(slices.Values(e.phrases))) {
			phrases[p]++
		}
	}
	for i, e := range all {
		e.Doubt = fmt.Sprintf("it and %s both read as %s, but their paths differ: weir takes both", all[(i+1)%len(all)].Path, strings.TrimSpace(e.Name+" "+e.Number))
		if mark := e.mark(); mark != "" {
			e.Key += "\x00" + mark
		}
		own := slices.DeleteFunc(slices.Clone(e.phrases), func(p string) bool { return p == "" || phrases[p] == len(all) })
		label := strings.Join(slices.Compact(own), " ")
		e.Number = strings.TrimSpace(e.Number + " " + label)
		switch {
		case label == "", titles[e.Details.Title] == 1:
		case e.Details.Series != "":
			e.Details.Title = cmp.Or(e.Details.Title, e.Details.EpisodeTitle()) + " (" + label + ")"
		case e.Details.Title != "":
			e.Details.Title += " (" + label + ")"
		}
	}
}
