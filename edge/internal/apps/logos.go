package apps

import (
	"bytes"
	"html"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/protocol/lineup"
)

var iconElement = regexp.MustCompile(`</?icon[^>]*>`)

const (
	maxLogoSites = 8
	logoSiteIdle = 48 * time.Hour // after which a site loses its place; apps load the EPG about once a day
)

// logoSites are the sites whose EPG names weir's logos. They are few, because each costs a rewrite of the whole EPG and
// viewers choose theirs by the Host field. A new site never displaces one that is in use.
type logoSites struct {
	mu   sync.Mutex
	used map[string]time.Time
}

// admit reports whether a site is one of them, and adds it if there is room.
func (s *logoSites) admit(site string, now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.used, func(_ string, at time.Time) bool { return now.Sub(at) > logoSiteIdle })
	if _, known := s.used[site]; !known && len(s.used) >= maxLogoSites {
		return false
	}
	if s.used == nil {
		s.used = map[string]time.Time{}
	}
	s.used[site] = now
	return true
}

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
