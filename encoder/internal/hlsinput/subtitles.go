package hlsinput

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"weir/encoder/internal/subtitle"
	"weir/internal/base/backoff"
	"weir/playlist"
)

// A Rendition is subtitles in one language.
type Rendition struct {
	Name     string
	Language string
	Impaired bool // for people who are hard of hearing
}

const (
	maxText   = 1 << 20          // bytes of a segment
	readAhead = 90 * time.Second // how far ahead of playback the subtitles of VOD are read: further than the video
	lastCues  = 3 * time.Second  // how long the end of the source waits for them

	// manyCues is the number of cues above which a segment of VOD is passed on cue by cue. One segment may hold a whole
	// movie, and a subtitle.Track keeps only the newest cues.
	manyCues = 100
)

// ReadSubtitles passes on only the subtitles, of a source that FFmpeg reads, until they end or ctx is done.
func (s *Source) ReadSubtitles(ctx context.Context, to TextSink) error {
	x, err := s.readIndex(ctx, nil)
	if err != nil {
		to.Subtitles(nil)
		return err
	}
	texts := s.announceTexts(x, x.variants()[0], to)
	// FFmpeg starts three segments behind live, which may be longer than those of the subtitles.
	s.readTexts(ctx, texts, start{after: 24 * time.Second}, to)
	return nil
}

// announceTexts tells the sink which subtitles of a variant are read, and returns them.
func (s *Source) announceTexts(x *index, v playlist.Variant, to TextSink) (texts []playlist.Rendition) {
	var list []Rendition
	for _, r := range x.subtitles(v) {
		if at, err := x.base.Parse(r.URI); err == nil && sameServer(at, x.base) {
			texts = append(texts, r)
			list = append(list, Rendition{Name: r.Name, Language: r.Language, Impaired: strings.Contains(r.Characteristics, "public.accessibility.transcribes-spoken-dialog")})
		} else {
			s.warn(fmt.Errorf("the playlist of subtitles %.60q: %w", r.Name, errOtherServer))
		}
	}
	to.Subtitles(list)
	return texts
}

func (s *Source) readTexts(ctx context.Context, texts []playlist.Rendition, at start, to TextSink) {
	var all sync.WaitGroup
	for i, r := range texts {
		all.Go(func() { s.follow(r, maxText, at).readCues(ctx, func(c subtitle.Cue) { to.Cue(i, c) }) })
	}
	all.Wait()
}

// readCues passes on the cues of a live playlist as they come, and those of VOD when they are due.
func (f *follower) readCues(ctx context.Context, add func(subtitle.Cue)) {
	zero := time.Now().Add(-readAhead)
	await := func(offset time.Duration) bool {
		return f.list == nil || !f.list.EndList || backoff.Sleep(ctx, time.Until(zero.Add(offset)))
	}
	for await(f.offset) {
		err := f.persist(ctx, func(g *segment) error {
			cues := subtitle.Parse(g.data)
			for _, c := range cues {
				if len(cues) <= manyCues || await(g.offset+min(c.Start-cues[0].Start, g.duration)) {
					add(c)
				}
			}
			return nil
		})
		if errors.Is(err, ErrUnsupported) {
			f.warn(err)
		}
		if err != nil {
			return
		}
	}
}
