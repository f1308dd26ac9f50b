package placement

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"weir/edge/internal/access"
	"weir/edge/internal/counting"
	"weir/edge/internal/live"
	"weir/edge/internal/personal"
	"weir/edge/internal/quality"
	"weir/internal/transport/web"
)

const (
	// loweredPrefix begins the ID of a pathway that is lowered. A hash of its URIs, a dot and the ID of the usual pathway follow.
	loweredPrefix = "_low"
	// qualityTTL is how often players reload a steering manifest that is only about quality.
	qualityTTL = 5 * time.Second
)

// A qualitySteerer has players in pages follow the ceiling of a live channel, if they know content steering and not CMSD, as
// hls.js does. Their manifest prefers a pathway in which the higher variants lead to a lower rendition (HLSbis 7.2).
type qualitySteerer struct {
	governor *quality.Governor
	access   *access.Control
	live     *live.Stage
	writer   *personal.Writer
	counter  *counting.Counter
	front    *frontCaches
	queryAll bool
	variants backgroundCache[string, personal.Variants] // by the path of the multivariant playlist
}

// isChannelList reports whether a path is that of a live channel's multivariant playlist in fragmented MP4. Players of videos
// are left out, since they request manifests while they are paused, which would keep their stream counted.
func isChannelList(path string) bool {
	rest, ok := strings.CutPrefix(path, "/live/")
	return ok && channelList(rest[strings.IndexByte(rest, '/')+1:]) != ""
}

// channelList returns a name if it is that of such a playlist, in memory that outlasts the request.
func channelList(name string) string {
	switch name {
	case "index.m3u8":
		return "index.m3u8"
	case "steady.m3u8":
		return "steady.m3u8"
	}
	return ""
}

// applies reports whether the player that requests such a playlist is steered.
func (s *qualitySteerer) applies(req *web.Request, q *Decision) bool {
	if !s.governor.MayLower() || !isFromScript(req) || obeysCMSD(req) || s.queryAll || q.ThisHostOnly {
		return false
	}
	return !s.front.mayReachOthers(req, q) && !s.live.Media(&q.Target) && s.site(req, q) != nil
}

// isFromScript is false for a script on the edge's own host without TLS, whose requests look like those of a video element.
func isFromScript(req *web.Request) bool {
	usesCORS := req.Header.Has("Origin") || req.Header.Get("Sec-Fetch-Mode") == "cors"
	return usesCORS && !req.Header.Has("X-Playback-Session-Id") // Apple's player sends that
}

// site returns what the viewer's absolute URLs begin with; nil: that is not certain.
func (s *qualitySteerer) site(req *web.Request, q *Decision) *url.URL {
	site, err := s.access.Site(req, &q.Request)
	if err != nil || s.access.IsForwarded(req) && !s.access.IsPublicSite(req) {
		return nil
	}
	isSecurePage := strings.HasPrefix(req.Header.Get("Origin"), "https:") || strings.HasPrefix(req.Header.Get("Referer"), "https:")
	if isSecurePage && !strings.HasPrefix(site, "https:") { // a balancer has ended TLS
		return nil
	}
	u, _ := url.Parse(site) // an error leaves none
	return u
}

// A qualityRequest is what the query of a steering manifest says of the player's playlist.
type qualityRequest struct {
	list string // its name; "": the player's quality is not steered
	top  string // the ID of its best variant
}

func qualityRequestOf(req *web.Request) qualityRequest {
	asked, _ := url.ParseQuery(req.Query) // malformed parameters are ignored
	return qualityRequest{channelList(asked.Get(personal.ListParameter)), asked.Get(personal.TopParameter)}
}

// lower puts a pathway within the viewer's ceiling before the best one of a manifest, which stays as the fallback. It may block.
func (s *qualitySteerer) lower(ctx context.Context, req *web.Request, q *Decision, r qualityRequest, m *manifest) {
	ceiling := s.governor.Ceiling(q.Path, groupOf(s.counter, req, q))
	site := s.site(req, q)
	path := strings.TrimSuffix(q.Path, SteeringName) + r.list
	if !ceiling.IsSet() || site == nil || !isChannelList(path) || len(path) > maxListPath {
		return
	}
	variants := s.variantsAt(ctx, path)
	limit, depth := ceiling.Limit(variants.Ladder(), q.MaxQuality)
	s.governor.NoteDepth(depth)
	uris := variants.Substitutes(limit, r.top)
	if len(uris) == 0 {
		return
	}
	sum := xxhash.New()
	host, port := splitAuthority(site.Host)
	host = cmp.Or(m.host, host) // in a clone without one, video.js would request a host called "undefined"
	site.Host = host + port
	dir := site.String() + web.EscapePath(strings.TrimSuffix(req.Path, SteeringName))
	for _, id := range slices.Sorted(maps.Keys(uris)) {
		_, _ = fmt.Fprintln(sum, id, uris[id])
		uris[id] = q.withQueryToken(dir + uris[id])
	}
	// A player keeps a pathway as it has first read it, so other URIs need another ID.
	id := loweredPrefix + strconv.FormatUint(sum.Sum64()>>32, 36) + "." + m.Priority[0]
	m.Priority = slices.Insert(m.Priority, 0, id)
	m.Clones = append(m.Clones, pathway{EntryPathway, id, replacement{Host: host, Variants: uris}})
}

// variantsAt returns the variants of a multivariant playlist; none if it cannot be read.
func (s *qualitySteerer) variantsAt(ctx context.Context, path string) personal.Variants {
	variants := s.variants.start(path, time.Now(), func() *personal.Variants {
		ctx, cancel := context.WithTimeout(context.Background(), ladderWithin)
		defer cancel()
		text, err := s.live.ReadPlaylist(ctx, path)
		if err != nil { // the fetch has counted and logged it
			return nil
		}
		return new(s.writer.VariantsOf(text))
	}).await(ctx)
	if variants == nil {
		return nil
	}
	return *variants
}

// usualPathway returns the ID of a pathway without what lower has added.
func usualPathway(id string) string {
	if strings.HasPrefix(id, loweredPrefix) {
		_, id, _ = strings.Cut(id, ".")
	}
	return id
}
