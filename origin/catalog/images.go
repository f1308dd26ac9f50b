package catalog

import (
	"net/url"

	"weir/origin/catalog/internal/guide"
)

// An ImageRef is a logo or poster on another server.
type ImageRef struct {
	URL     string
	Foreign bool   // a list or an EPG has named it, and not the operator
	Host    string // of that list or EPG, perhaps with a port; "" for a file
}

// image returns what viewers receive for a logo or poster.
func (v *view) image(ref ImageRef) string {
	path := v.imagePath(ref)
	if refuses := v.contents.RefusesImage; path != ref.URL && refuses != nil && refuses(ref) {
		return ref.URL
	}
	return path
}

// imagePath returns where the origin serves an image, or tells the operator why it does not.
func (v *view) imagePath(ref ImageRef) string {
	if v.serveImage == nil || ref.URL == "" || isPath(ref.URL) {
		return ref.URL
	}
	return v.serveImage(ref)
}

// logoOf returns what viewers receive for a channel's logo.
func (v *view) logoOf(c *channel) string { return v.image(v.logoRef(c)) }

func (v *view) logoRef(c *channel) ImageRef {
	ref := c.logo
	if ref.URL == "" && c.filed != nil {
		ref = ImageRef{URL: c.filed.Logo, Foreign: true, Host: guide.HostOf(c.filed.LogoSource)}
		if host, isListed := v.contents.GuideHosts[c.filed.LogoSource]; isListed {
			ref.Host = host
		}
	}
	return ref
}

// FindImage returns the logo or poster, also of a hidden title, for which [Options.Image] returns a path.
func (c *Catalog) FindImage(path string) (ref ImageRef, ok bool) {
	ref, ok = c.listedView().images()[path]
	return ref, ok
}

// listImages returns the images on other servers by their paths.
func (v *view) listImages() map[string]ImageRef {
	all := map[string]ImageRef{}
	add := func(ref ImageRef) {
		path := v.imagePath(ref)
		if _, named := all[path]; path != ref.URL && (!named || ref.isOnOwnHost()) {
			all[path] = ref
		}
	}
	for _, c := range v.channels {
		add(v.logoRef(c))
	}
	for _, source := range [][]Film{v.contents.Films, v.stored} {
		for _, from := range source {
			f := v.merged(from)
			add(ImageRef{URL: f.Image})
			add(ImageRef{URL: f.SeriesImage})
		}
	}
	return all
}

// isOnOwnHost reports whether the image may have a private address. Of several that name one URL, such a one counts.
func (r ImageRef) isOnOwnHost() bool {
	u, err := url.Parse(r.URL)
	return !r.Foreign || err == nil && u.Hostname() == (&url.URL{Host: r.Host}).Hostname()
}

// withPosters returns a video with the posters that viewers receive.
func (v *view) withPosters(f film) film {
	f.Image, f.SeriesImage = v.image(ImageRef{URL: f.Image}), v.image(ImageRef{URL: f.SeriesImage})
	return f
}

// logoRef returns the reference to a channel's logo, which says whether a list has named it.
func (v value) logoRef(url string) ImageRef {
	if v.Imported != nil && v.Imported.Image != nil && v.Own.Image == nil {
		return ImageRef{URL: url, Foreign: true, Host: v.Imported.Host}
	}
	// Earlier releases stored a list's logo as an edit, with no sign of that.
	return ImageRef{URL: url, Foreign: v.Edit != nil && v.Edit.Image != nil && !v.OwnImage}
}
