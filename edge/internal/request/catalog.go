package request

import (
	"strings"

	"weir/internal/protocol/lineup"
	"weir/internal/protocol/viewerapi"
)

// CatalogField marks the responses that make up the catalogue of weir's origin. Another origin may have private files
// under the same paths. In the response for [ListPath], its value is what the origin's own URLs in the list begin with.
const CatalogField = "Weir-Catalog"

// LogosField marks an EPG that cannot name the logos which its origin serves, because that does not know the viewers' host.
const LogosField = "Weir-Logos"

// PlainLengthField has the length of the gzipped EPG's text.
const PlainLengthField = "Weir-Plain-Length"

// ListPath is that of the catalogue as an M3U list for IPTV apps.
const ListPath = "/playlist.m3u"

// ThumbnailsName is the file whose WebVTT cues name the thumbnails of a film's time bar.
const ThumbnailsName = "thumbnails.vtt"

// IsCatalog reports whether weir's origin has a part of its catalogue at path: a page, the list, the guide or a poster.
// The viewers' API counts too, although the edge serves it.
func IsCatalog(path string) bool {
	switch {
	case path == ListPath, path == "/catalog.json", path == "/guide.xml":
		return true
	case strings.HasPrefix(path, "/vod/"):
		return lineup.IsStoredImage(path)
	}
	return strings.HasPrefix(path, "/catalog/") && (strings.HasSuffix(path, ".json") || strings.HasPrefix(path, viewerapi.Root))
}
