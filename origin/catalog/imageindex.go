package catalog

import (
	"slices"
	"sync"

	"weir/internal/base/cowmap"
)

// An imageIndex has the titles' images on other servers, by the paths at which the origin serves them.
type imageIndex struct {
	mu       sync.Mutex // guards what follows
	uses     map[string][]imageUse
	channels cowmap.Map[*channel] // that it has
	films    cowmap.Map[*film]
}

// An imageUse says how often titles have a reference.
type imageUse struct {
	ref ImageRef
	n   int
}

// find returns the image at a path for a view with lists.
func (x *imageIndex) find(v *view, path string) (ImageRef, bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, name := range v.channels.Differences(x.channels) {
		x.countChannel(v, x.channels.Get(name), -1)
		x.countChannel(v, v.channels.Get(name), 1)
	}
	for _, name := range v.films.Differences(x.films) {
		x.countFilm(v, x.films.Get(name), -1)
		x.countFilm(v, v.films.Get(name), 1)
	}
	x.channels, x.films = v.channels, v.films
	uses := x.uses[path]
	if len(uses) == 0 {
		return ImageRef{}, false
	}
	own := slices.IndexFunc(uses, func(u imageUse) bool { return u.ref.isOnOwnHost() })
	return uses[max(own, 0)].ref, true
}

func (x *imageIndex) countChannel(v *view, c *channel, by int) {
	if c != nil {
		x.count(v, v.logoRef(c), by)
		x.count(v, ImageRef{URL: c.Backdrop}, by)
	}
}

func (x *imageIndex) countFilm(v *view, f *film, by int) {
	if f != nil {
		for _, url := range f.imageURLs {
			x.count(v, ImageRef{URL: url}, by)
		}
	}
}

func (x *imageIndex) count(v *view, ref ImageRef, by int) {
	path := v.imagePath(ref)
	if path == ref.URL {
		return
	}
	uses := x.uses[path]
	i := slices.IndexFunc(uses, func(u imageUse) bool { return u.ref == ref })
	if i < 0 {
		i, uses = len(uses), append(uses, imageUse{ref: ref})
	}
	uses[i].n += by
	x.uses[path] = slices.DeleteFunc(uses, func(u imageUse) bool { return u.n <= 0 })
	if len(x.uses[path]) == 0 {
		delete(x.uses, path)
	}
}
