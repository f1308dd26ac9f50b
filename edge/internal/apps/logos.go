package apps

import (
	"bytes"
	"html"
	"regexp"
	"slices"
	"strings"

	"weir/internal/lineup"
)

var iconElement = regexp.MustCompile(`</?icon[^>]*>`)

// ownLogos returns the URLs of the logos that weir serves, by their channels' IDs in XMLTV.
func ownLogos(site string, channels []*lineup.Entry) map[string]string {
	if !strings.Contains(site, "://") { // below a route's prefix the edge does not write its host
		return nil
	}
	logos := map[string]string{}
	for _, e := range channels {
		if lineup.IsImage(e.Image) {
			logos[e.GuideID] = site + e.Image
		}
	}
	return logos
}

// withLogo returns a channel's line of XMLTV with a logo in the place of its icons, which follow its names.
func withLogo(line []byte, url string) []byte {
	const endOfName = "</display-name>"
	i := bytes.LastIndex(line, []byte(endOfName))
	if url == "" || i < 0 {
		return line
	}
	i += len(endOfName)
	return slices.Concat(line[:i], []byte(`<icon src="`+html.EscapeString(url)+`"/>`), iconElement.ReplaceAll(line[i:], nil))
}
