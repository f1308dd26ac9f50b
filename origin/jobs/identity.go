package jobs

import (
	"cmp"
	"fmt"
	"strings"

	"weir/origin/jobs/internal/tree"
)

// names are those of the titles and jobs that were made of a library's files.
type names struct {
	byKey map[string]string // by the key that the video has now
	moved map[string]bool   // the titles that were uploaded, or whose file had another key
	held  map[string]bool
}

func isOfLibrary(key string) bool { return strings.HasPrefix(key, libraryFolder[:1]) }

// A storedTitle is a title, and what it was made of.
type storedTitle struct {
	name string
	provenance
}

// matchTitles gives each video the title that was made of it. A title stays with its file, even if that is now read as
// another episode. Only a title whose file is gone passes to the file that has its key.
func (s *scan) matchTitles(jobs []record) names {
	n := names{map[string]string{}, map[string]bool{}, map[string]bool{}}
	byKey, byFile, matched := map[string][]storedTitle{}, map[string][]storedTitle{}, map[string]bool{}
	for _, i := range s.q.o.Library.List() {
		t := storedTitle{i.Name, provenanceOf(i)}
		byFile[t.fingerprint] = append(byFile[t.fingerprint], t)
		if isOfLibrary(t.key) {
			byKey[t.key] = append(byKey[t.key], t)
			n.held[t.name] = true
		}
	}
	// match gives each video that has no title yet the first free one that fits.
	match := func(candidates func(*video) []storedTitle, fits func(*video, storedTitle) bool) {
		for i := range s.videos {
			v := &s.videos[i]
			if n.byKey[v.key] != "" {
				continue
			}
			for _, t := range candidates(v) {
				if !matched[t.name] && fits(v, t) {
					n.byKey[v.key], n.moved[t.name] = t.name, t.key != v.key
					matched[t.name], n.held[t.name] = true, true
					break
				}
			}
		}
	}
	ofKey := func(v *video) []storedTitle { return byKey[v.key] }
	ofFile := func(v *video) []storedTitle { return byFile[v.fingerprint] } // of its size and time, which others may share
	inLedger := func(v *video, t storedTitle) bool {
		return isOfLibrary(t.key) && t.name == s.ledger[escape(v.Path)].Film
	}
	match(ofKey, func(v *video, t storedTitle) bool { return t.fingerprint == v.fingerprint })
	match(ofFile, inLedger)
	match(ofFile, func(_ *video, t storedTitle) bool { return isOfLibrary(t.key) })
	match(ofKey, inLedger)
	match(ofKey, func(*video, storedTitle) bool { return true })
	match(ofFile, func(_ *video, t storedTitle) bool { return t.key == "" }) // the same file was uploaded
	for _, r := range jobs {
		if r.hasWork() && !matched[r.Film] {
			n.byKey[r.Key] = cmp.Or(n.byKey[r.Key], r.Film)
			n.held[r.Film] = true
		}
	}
	return n
}

// nameOf returns the name of a video's title. That of a title never changes, wherever its file is moved.
func (s *scan) nameOf(v video) (name string, moved bool) {
	n := s.names
	if name, known := n.byKey[v.key]; known || s.kind != libraryFolder {
		return cmp.Or(name, v.name), n.moved[name]
	}
	name = v.name
	for ; n.held[name]; v.Key += "+" {
		name = secondName(v.name, v.Video)
	}
	n.held[name] = true
	return name, false
}

// stampOf returns a text that changes with a video's path and sidecars. It must be the same in all releases, or two
// origins would update the title in turns.
func stampOf(v tree.Video) string {
	d := v.Details
	return digest(fmt.Sprintf("%s{%s  [] {%d 0  %s  %d %d}} %v", v.Path, d.Title, d.Year, d.Series, d.Season, d.Episode, v.Sidecars))
}
