package multivariant

import (
	"net/http"

	"weir/origin/internal/input/paths"
	"weir/origin/internal/response"
	"weir/playlist"
)

// maxAnnounced bounds the renditions that an encoder may announce.
const maxAnnounced = 64

// Announced is what a pushed multivariant playlist tells: which media playlists will
// come, and what no byte of them says.
type Announced struct {
	Paths      []string // of media playlists, as far as they lie in the channel
	Renditions map[string]playlist.Rendition

	Captions []playlist.Rendition        // closed captions, which have no playlist
	Variants map[string]playlist.Variant // by path
}

// Parse parses a multivariant playlist pushed at path. FFmpeg writes one without a
// single variant when it knows no bit rates: that expects nothing.
func Parse(channel, path string, text []byte) (*Announced, error) {
	m, err := playlist.ParseMultivariant(text)
	if err != nil {
		return nil, response.Errorf(http.StatusBadRequest, response.BadPlaylist, "channel %s: %s: %w", channel, path, err)
	}
	x := &Announced{Renditions: map[string]playlist.Rendition{}, Variants: map[string]playlist.Variant{}}
	add := func(uri string) (string, error) {
		p, err := paths.Resolve(channel, path, uri)
		if err != nil {
			return "", response.Errorf(http.StatusBadRequest, response.URIOutside, "channel %s: %s: URI %s %w", channel, path, paths.QuoteURI(uri), err)
		}
		if len(x.Paths) < maxAnnounced {
			x.Paths = append(x.Paths, p)
		}
		return p, nil
	}
	for i := range m.Variants {
		p, err := add(m.Variants[i].URI)
		if err != nil {
			return nil, err
		}
		if len(x.Variants) < maxAnnounced {
			x.Variants[p] = m.Variants[i]
		}
	}
	for i := range m.Renditions {
		r := m.Renditions[i]
		if r.Type == closedCaptions && r.InstreamID != "" && len(x.Captions) < maxAnnounced {
			x.Captions = append(x.Captions, r)
		}
		if r.URI == "" || r.Type == closedCaptions {
			continue
		}
		p, err := add(r.URI)
		if err != nil {
			return nil, err
		}
		x.Renditions[p] = r
	}
	return x, nil
}

// describe says of a variant whose media are encrypted as a whole what its encoder does: the bytes
// tell nothing.
func (x *Announced) describe(v *playlist.Variant, path string) {
	if x == nil {
		return
	}
	told := x.Variants[path]
	v.Codecs, v.Width, v.Height, v.FrameRate, v.VideoRange = told.Codecs, told.Width, told.Height, told.FrameRate, told.VideoRange
}
