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

// maxSubtitles bounds the subtitle files of a video.
const maxSubtitles = 64

var (
	subtitleFolders = []string{"sub", "subs", "subtitle", "subtitles"}
	// otherLabel is a label that no dot sets off, as in "Heat_en" and "Heat (English)". "Heat 2" is another movie.
	otherLabel = regexp.MustCompile(`^(?:[_-][a-zA-Z]{2,3}(?:$|[._-])| ?[(\[]\pL| - \pL+$)`)
	// lastWords are those after the name of another release.
	lastWords = regexp.MustCompile(`(?:\.[\pL-]+)*$`)
)

// MayHaveSidecars reports whether a file or folder may be or hold sidecars of the videos in dir.
func MayHaveSidecars(name, dir string) bool {
	isSubs := func(name string) bool {
		return path.Dir(name) == dir && slices.Contains(subtitleFolders, strings.ToLower(path.Base(name)))
	}
	k := kinds[extension(name)]
	return isSubs(name) || isSubs(path.Dir(name)) || (k == subtitles || k == image || k == nfo) && (path.Dir(name) == dir || path.Dir(name) == path.Dir(dir))
}

// ownerOf returns the video with the longest stem that a sidecar's starts with, and the rest of that.
func ownerOf(stem string, videos map[string]*entry) (_ *entry, label string) {
	for end := len(stem); end > 0; end = strings.LastIndexAny(stem[:end], "./_- ([") {
		rest := stem[end:]
		if e := videos[strings.ToLower(stem[:end])]; e != nil && (rest == "" || rest[0] == '.' || rest[0] == '/' || otherLabel.MatchString(rest)) {
			return e, strings.Trim(rest, separators+"/")
		}
	}
	return nil, ""
}

// findSubtitles gives the subtitles in a folder to the videos there, or to those beside the folder Subs that it is in.
func (r *reader) findSubtitles(d *dir) {
	if !slices.ContainsFunc(d.files, func(e *entry) bool { return e.kind == subtitles && !e.used }) {
		return
	}
	home, below := d, ""
	if isSubs := func(d *dir) bool { return d.path != "." && slices.Contains(subtitleFolders, strings.ToLower(d.text)) }; isSubs(d) {
		home = d.parent
	} else if d.path != "." && isSubs(d.parent) {
		home, below = d.parent.parent, d.text+"/"
	}
	byStem, bySlot, taken := map[string]*entry{}, map[[2]int][]*entry{}, []*entry{}
	for _, v := range home.videos {
		if stem := strings.ToLower(v.stem); byStem[stem] == nil || byStem[stem].Key == "" {
			byStem[stem] = v
		}
		if v.Key != "" {
			bySlot[v.slot], taken = append(bySlot[v.slot], v), append(taken, v)
		}
	}
	for _, e := range d.files {
		if e.kind != subtitles || e.used {
			continue
		}
		v, label := ownerOf(below+e.stem, byStem)
		if v == nil && below != "" { // "Subs/English/Heat.srt"
			v, label = ownerOf(e.stem, byStem)
			label = below + label
		}
		if v == nil && !r.Loose {
			v, label = guessOwner(e.stem, bySlot, taken, home != d)
			label = below + label
		}
		switch {
		case v == nil || v.Key == "":
		case len(v.Sidecars) == maxSubtitles:
			r.ignore(e, fmt.Sprintf("its video has %d subtitle files already", maxSubtitles), true)
		default:
			r.attach(v, e, api.SidecarSubtitles, strings.Trim(strings.ReplaceAll(label, "/", "."), "."))
		}
	}
}

// guessOwner returns the video of subtitles that have another name: that with their episode's number, or the only movie.
func guessOwner(stem string, bySlot map[[2]int][]*entry, taken []*entry, apart bool) (_ *entry, label string) {
	label = strings.TrimPrefix(lastWords.FindString(stem), ".")
	if ep, ok := parseEpisode(stem); ok {
		all, series := bySlot[[2]int{ep.season, ep.first}], folded(plainName(ep.series).title)
		if len(all) == 1 && (all[0].show != nil || strings.HasPrefix(folded(all[0].Name), series)) {
			return all[0], label
		}
		return nil, ""
	}
	if len(taken) != 1 || !taken[0].own && !apart {
		return nil, ""
	}
	if n := parseName(stem); n.year == 0 && !strings.HasPrefix(folded(stem), folded(parseName(taken[0].stem).title)) {
		label = stem // "2_English"
	}
	return taken[0], label
}

var imageExtensions = []string{".jpg", ".jpeg", ".png", ".webp", ".tbn"}

// find returns the first file that has one of the stems and extensions.
func (d *dir) find(extensions []string, stems ...string) *entry {
	for _, stem := range stems {
		for _, ext := range extensions {
			if e := d.named[stem+ext]; e != nil && !e.Folder {
				return e
			}
		}
	}
	return nil
}

// findOthers gives a video its posters, backdrops and .nfo files.
func (r *reader) findOthers(v *entry) {
	d, stem := r.dirs[path.Dir(v.Path)], strings.ToLower(v.stem)
	posters, nfos := []string{stem + "-poster", stem + "-cover", stem}, []string{stem}
	if v.own {
		name := strings.ToLower(v.Name)
		posters, nfos = append(posters, name+"-poster", name, "movie", "default"), append(nfos, name, "movie")
	}
	if v.own || v.kind == audio && !r.Loose {
		posters = append(posters, "poster", "folder", "cover")
	}
	r.attach(v, d.find(imageExtensions, append(posters, stem+"-thumb")...), api.SidecarPoster, "")
	backdrops := backdropNames(stem + "-")
	if v.own {
		backdrops = slices.Concat(backdrops, backdropNames(strings.ToLower(v.Name)+"-"), backdropNames(""))
	}
	r.attach(v, d.find(imageExtensions, backdrops...), api.SidecarBackdrop, "")
	r.attach(v, d.find([]string{".nfo"}, nfos...), api.SidecarNFO, "")
	if v.show == nil {
		return
	}
	posters = []string{"poster", "folder", "cover", "show", "default", fmt.Sprintf("season%02d-poster", v.Details.Season), fmt.Sprintf("season%02d", v.Details.Season)}
	poster := v.show.find(imageExtensions, posters...)
	if poster == nil {
		poster = d.find(imageExtensions, posters...)
	}
	r.attach(v, poster, api.SidecarSeriesPoster, "")
	backdrops = backdropNames("")
	r.attach(v, cmp.Or(v.show.find(imageExtensions, backdrops...), d.find(imageExtensions, backdrops...)), api.SidecarSeriesBackdrop, "")
	r.attach(v, v.show.find([]string{".nfo"}, "tvshow"), api.SidecarSeriesNFO, "")
}

// backdropNames returns the stems that Kodi, Plex and Jellyfin take for a backdrop, or for the first of several.
func backdropNames(prefix string) (all []string) {
	for _, number := range []string{"", "1", "-1"} {
		for _, name := range []string{"fanart", "backdrop", "background", "art"} {
			all = append(all, prefix+name+number)
		}
	}
	return all
}

// attach makes a file, which may be nil, a sidecar of a video.
func (r *reader) attach(v, e *entry, kind api.SidecarKind, label string) {
	switch {
	case e == nil:
	case e.Size <= MaxSize(kind):
		e.used, v.Sidecars = true, append(v.Sidecars, Sidecar{e.File, kind, label})
	case !e.used:
		r.ignore(e, fmt.Sprintf("it has more than the %d MiB that such a file may have", MaxSize(kind)>>20), true)
	}
}

// MaxSize returns how many bytes a sidecar may have.
func MaxSize(kind api.SidecarKind) int64 {
	switch kind {
	case api.SidecarSubtitles:
		return 32 << 20
	case api.SidecarPoster, api.SidecarSeriesPoster, api.SidecarBackdrop, api.SidecarSeriesBackdrop:
		return 16 << 20
	}
	return 4 << 20
}
