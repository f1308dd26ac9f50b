package catalog

import (
	"net/url"

	"weir/internal/base/redact"
	"weir/internal/protocol/lineup"
	"weir/origin/catalog/internal/guide"
)

// An ImageRef says where the origin finds an image.
type ImageRef struct {
	URL     string `json:"url"`               // on another server. Only the image of a programme or a recording may have a path instead
	Foreign bool   `json:"foreign,omitempty"` // a list or an EPG has named it, and not the operator
	Host    string `json:"host,omitempty"`    // of that list or EPG, perhaps with a port; "" for a file

	Passing bool   `json:"-"` // it is a programme's, and so is needed only for a while
	Frame   string `json:"-"` // the recording whose frame stands in if URL is "" or fails, as /vod/NAME/VERSION
}

// image returns what viewers receive for a logo or poster.
func (v *view) image(ref ImageRef) string {
	path := v.imagePath(ref)
	if refuses := v.contents.RefusesImage; path != ref.URL && refuses != nil && refuses(ref) {
		path = ref.URL
	}
	if redact.HasLogin(path) {
		return ""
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
		ref = v.foreignRef(c.filed.Logo, c.filed.LogoSource)
	}
	return ref
}

// foreignRef returns the reference to an image that a source of the EPG has named.
func (v *view) foreignRef(url, source string) ImageRef {
	host, isListed := v.contents.GuideHosts[source]
	if !isListed {
		host = guide.HostOf(source)
	}
	return ImageRef{URL: url, Foreign: true, Host: host}
}

// FindImage returns the image that viewers receive at a path: that of a title, also of a hidden one, or of a programme.
func (c *Catalog) FindImage(path string) (ref ImageRef, ok bool) {
	if lineup.IsStoredImage(path) {
		return c.view().findRecordingImage(path)
	}
	v := c.listedView()
	if ref, ok = v.memo.images.find(v, path); ok {
		return ref, true
	}
	return v.findProgrammeImage(path)
}

// isOnOwnHost reports whether the image may have a private address. Of several that name one URL, such a one counts.
func (r ImageRef) isOnOwnHost() bool {
	u, err := url.Parse(r.URL)
	return !r.Foreign || err == nil && u.Hostname() == (&url.URL{Host: r.Host}).Hostname()
}

// withPosters returns a video with the posters and backdrops that viewers receive.
func (v *view) withPosters(f film) film {
	f.imageURLs = [...]string{f.Image, f.SeriesImage, f.Backdrop, f.SeriesBackdrop}
	f.Image, f.SeriesImage = v.image(ImageRef{URL: f.Image}), v.image(ImageRef{URL: f.SeriesImage})
	f.Backdrop, f.SeriesBackdrop = v.image(ImageRef{URL: f.Backdrop}), v.image(ImageRef{URL: f.SeriesBackdrop})
	if _, ok := v.recordingRef(&f); ok && f.Image == "" {
		f.Image = recordingImagePath(&f)
	}
	return f
}

// logoRef returns the reference to a channel's logo, which says whether a list has named it.
func (v value) logoRef(url string) ImageRef {
	if v.Imported != nil && v.Imported.Image != nil && v.Own.Image == nil {
		return ImageRef{URL: url, Foreign: true, Host: v.Imported.Host}
	}
	// A migration: earlier releases stored a list's logo as an edit, with no sign of that.
	return ImageRef{URL: url, Foreign: v.Edit != nil && v.Edit.Image != nil && !v.OwnImage}
}
