package apps

import (
	"bytes"
	"context"
	"fmt"
	"html"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/base/loadcache"
	"weir/internal/protocol/lineup"
	"weir/internal/storage/pieces"
)

var iconElement = regexp.MustCompile(`</?icon[^>]*>`)

const (
	maxLogoSites = 8
	logoSiteIdle = 48 * time.Hour // after which a site loses its place; apps load the EPG about once a day

	maxLogoLines = 32 << 20 // bytes, for all sites
	logoLineCost = 700      // about how many of them a line takes
)

// logoSites are the sites whose EPG names weir's logos. They are few, because each costs a copy of the channels' lines and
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

// namesOwnLogos reports whether the EPG of a viewer with some channels names logos that weir serves. Further sites get
// the icons that the origin wrote, and so do viewers below a route's prefix, where the edge does not write its host.
func (s *Server) namesOwnLogos(v *Viewer, channels []*lineup.Entry) bool {
	hasOwn := slices.ContainsFunc(channels, func(e *lineup.Entry) bool { return lineup.IsImage(e.Image) })
	return hasOwn && strings.Contains(v.Site, "://") && (v.PublicSite || s.logoSites.admit(v.Site, time.Now()))
}

// linesWithLogos returns what replaces the lines of the channels whose logos weir serves, for all viewers at a site.
func (s *Server) linesWithLogos(ctx context.Context, e *edition, l *lineup.Lineup, site string) (map[*pieces.Piece]*pieces.Piece, error) {
	return loadcache.Compute(ctx, e.replaced, l.Version+" "+site, func() (map[*pieces.Piece]*pieces.Piece, int64, error) {
		logos := ownLogos(site, l.Channels)
		b, lines := s.newBuilder(nil), map[*pieces.Piece]*pieces.Piece{}
		for r, piece := range e.rows {
			if r.Kind != channelRow || logos[r.GuideID] == "" {
				continue
			}
			line, err := piece.AppendText(nil)
			if err != nil {
				return nil, 0, fmt.Errorf("read the EPG from cluster.state_dir: %w", err)
			}
			line = withLogo(line, logos[r.GuideID])
			lines[piece], err = b.AddText(line)
			if err != nil {
				return nil, 0, noRoom(err)
			}
		}
		return lines, int64(len(lines) * logoLineCost), nil
	})
}

// ownLogos returns the URLs of the logos that weir serves, by their channels' IDs in XMLTV.
func ownLogos(site string, channels []*lineup.Entry) map[string]string {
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
