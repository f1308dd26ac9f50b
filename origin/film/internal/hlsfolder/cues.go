package hlsfolder

import (
	"errors"
	"path"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"weir/internal/format/timedtext"
	"weir/playlist"
)

// ErrNoPlainCues says that [Cues] cannot read such a playlist.
var ErrNoPlainCues = errors.New("the video's own subtitles are too large, or no plain WebVTT on one timeline: add them as a file")

// Cues returns those of a stored playlist of WebVTT, from the media time at which its video starts. It reads about so
// many bytes at most, with a function as for [Start].
func Cues(uri string, start time.Duration, most int64, read func(path string, off, n int64) ([]byte, error)) ([]timedtext.Cue, error) {
	name := pathOf(".", uri)
	text, err := read(name, 0, 2*playlist.MaxPushed)
	if err != nil {
		return nil, err
	}
	var segments []playlist.Segment
	if _, err := playlist.WalkMedia(text, func(s *playlist.Segment) error {
		if s.Map != nil || s.Key != nil || s.Discontinuity || s.ByteRange != nil {
			return ErrNoPlainCues
		}
		if !s.Gap {
			segments = append(segments, *s)
		}
		return nil
	}); err != nil {
		return nil, err
	}
	var cues []timedtext.Cue
	seen := map[timedtext.Cue]bool{} // each segment repeats the cues that reach into it
	for batch := range slices.Chunk(segments, 8) {
		var readers errgroup.Group
		texts := make([][]byte, len(batch))
		for i, s := range batch {
			readers.Go(func() (err error) {
				texts[i], err = read(pathOf(path.Dir(name), s.URI), 0, most+1)
				return err
			})
		}
		if err := readers.Wait(); err != nil {
			return nil, err
		}
		for _, text := range texts {
			most -= int64(len(text))
			if most < 0 {
				return nil, ErrNoPlainCues
			}
			// The clock of a segment starts anew after 26 hours.
			for _, c := range timedtext.ReadSegment(string(text), start, start+24*time.Hour).Cues {
				c.ID, c.Start, c.End = "", max(c.Start-start, 0), c.End-start
				if !seen[c] && c.Text != "" && c.End > c.Start {
					seen[c], cues = true, append(cues, c)
				}
			}
		}
	}
	return cues, nil
}
