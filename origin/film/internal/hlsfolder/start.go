package hlsfolder

import (
	"bytes"
	"cmp"
	"path"
	"time"

	"weir/internal/format/cmaf"
	"weir/origin/film/internal/manifest"
	"weir/playlist"
)

const maxFirstSegment = 256 << 20

// Start returns the presentation time at which a stored media playlist begins, or 0 if its segments do not say. read returns at
// most n bytes of a stored file.
func Start(uri string, read func(path string, off, n int64) ([]byte, error)) (time.Duration, error) {
	name := pathOf(".", uri)
	text, err := read(name, 0, 2*playlist.MaxPushed)
	if err != nil {
		return 0, err
	}
	var first *playlist.Segment
	if _, err := playlist.WalkMedia(text, func(s *playlist.Segment) error {
		if first == nil {
			first = new(*s)
		}
		return nil
	}); err != nil || first == nil || first.Gap || first.Key != nil {
		return 0, err
	}
	get := func(uri string, part *playlist.ByteRange) ([]byte, error) {
		part = cmp.Or(part, &playlist.ByteRange{Length: maxFirstSegment})
		return read(pathOf(path.Dir(name), uri), part.Offset, min(part.Length, maxFirstSegment))
	}
	media, err := get(first.URI, first.ByteRange)
	if err != nil {
		return 0, err
	}
	var init *cmaf.Init
	if first.Map != nil && kindOf(media) == fragments {
		p, err := get(first.Map.URI, first.Map.ByteRange)
		if err == nil {
			init, err = cmaf.ParseInit(p)
		}
		if err != nil {
			return 0, err
		}
	}
	is, err := inspect(bytes.NewReader(media), init, false, make([]byte, manifest.BlockBytes))
	if is == nil {
		return 0, err
	}
	if kindOf(media) == fragments && len(is.tracks) > 0 { // inspect has read the decode time
		return is.start + cmaf.CompositionOffset(media, is.tracks[0].Timescale), nil
	}
	return is.start, nil
}
