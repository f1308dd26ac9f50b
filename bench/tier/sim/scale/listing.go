package scale

import (
	"bytes"
	"encoding/json"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"weir/internal/protocol/progressive"
	"weir/playlist"
)

// A listing is what players need of a playlist. Its URIs are whole paths without the viewer's link, or URLs of the CDN.
type listing struct {
	variants []listedVariant // of a multivariant playlist, in the order of the ladder
	steering string

	first    uint64 // of a media playlist
	target   time.Duration
	segments []segment
}

type listedVariant struct {
	playlist  string // "": the edge has left it out
	bandwidth int64  // as it is declared for the small segments
}

// end returns the number of the segment after the last.
func (l *listing) end() uint64 { return l.first + uint64(len(l.segments)) }

// highest returns the place in the ladder of the best variant that is listed, and within a bit rate unless that is 0.
func (l *listing) highest(ceiling int64) int {
	i := slices.IndexFunc(l.variants, func(v listedVariant) bool { return v.playlist != "" && (ceiling == 0 || v.bandwidth <= ceiling) })
	if i < 0 {
		return len(l.variants) - 1
	}
	return i
}

type segment struct {
	path, init string // path is "" for a gap, and init in MPEG-TS
	duration   time.Duration
}

// parse adds the listing to an answer that is a playlist. All edges serve the same texts, so each is parsed once.
func (w *world) parse(name string, a *answer) *answer {
	if a.failure != "" || a.location != "" || !strings.HasSuffix(name, ".m3u8") {
		return a
	}
	key := xxhash.Sum64(a.text) ^ xxhash.Sum64String(name)
	a.listing = w.parsed[key]
	if a.listing != nil {
		return a
	}
	var err error
	if bytes.Contains(a.text, []byte("#EXT-X-STREAM-INF")) {
		a.listing, err = w.parseMultivariant(name, a.text)
	} else {
		a.listing, err = parseMedia(name, a.text)
	}
	if err != nil {
		return &answer{failure: "invalid playlist: " + err.Error()}
	}
	w.parsed[key] = a.listing
	return a
}

func (w *world) parseMultivariant(name string, text []byte) (*listing, error) {
	m, err := playlist.ParseMultivariant(text)
	if err != nil {
		return nil, err
	}
	l := &listing{variants: make([]listedVariant, len(w.ladder))}
	for _, v := range m.Variants {
		target := resolve(name, v.URI)
		l.variants[w.variantOf(target)] = listedVariant{target, v.Bandwidth}
	}
	if len(m.Variants) != len(w.ladder)-l.highest(0) || !w.Lowering && len(m.Variants) != len(w.ladder) {
		return nil, errors.New("it lacks a variant")
	}
	if progressive.IsPlaylist(name) { // IPTV apps know no steering
		return l, nil
	}
	if _, rest, ok := strings.Cut(string(text), `SERVER-URI="`); ok {
		uri, _, _ := strings.Cut(rest, `"`)
		l.steering = resolve(name, uri)
	} else if w.Steering {
		return nil, errors.New("the edge does not steer it")
	}
	return l, nil
}

func parseMedia(name string, text []byte) (*listing, error) {
	m, err := playlist.ParseMedia(text)
	if err != nil {
		return nil, err
	}
	l := &listing{first: m.MediaSequence, target: time.Duration(m.TargetDuration) * time.Second}
	for _, s := range m.Segments {
		listed := segment{duration: s.Duration}
		if !s.Gap {
			listed.path = resolve(name, s.URI)
		}
		if !s.Gap && s.Map != nil {
			listed.init = resolve(name, s.Map.URI)
		}
		l.segments = append(l.segments, listed)
	}
	return l, nil
}

// resolve returns the target that a URI in the response for another target names.
func resolve(base, uri string) string {
	if strings.HasPrefix(uri, "https://") {
		return uri
	}
	return path.Join(path.Dir(pathOf(base)), uri)
}

// pathOf returns a target without its query.
func pathOf(target string) string {
	name, _, _ := strings.Cut(target, "?")
	return name
}

// A pathway is an edge as a steering manifest names it.
type pathway struct {
	id   string
	edge *edgeNode
}

// parseManifest returns the edges that a steering manifest names, the best first, and the query of the next request.
func (w *world) parseManifest(text []byte) (pathways []pathway, query string, err error) {
	var m struct {
		Reload string `json:"RELOAD-URI"`
		Clones []struct {
			ID          string
			Replacement struct{ Host string } `json:"URI-REPLACEMENT"`
		} `json:"PATHWAY-CLONES"` // in the order of their priority; the common name comes last
	}
	if err := json.Unmarshal(text, &m); err != nil {
		return nil, "", err
	}
	for _, c := range m.Clones {
		pathways = append(pathways, pathway{c.ID, w.hosts[c.Replacement.Host]})
	}
	_, query, _ = strings.Cut(m.Reload, "?")
	return pathways, query, nil
}
