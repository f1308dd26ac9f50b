package output

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/format/language"
	"weir/playlist"
)

// A Rendition is what viewers can choose.
type Rendition struct {
	Name     string
	Track    int    // index in the stream that it is made of
	Kind     string // as in package cmaf
	Language string
	Title    string    // for menus; "": by the language
	Named    bool      // the title is the operator's
	Role     cmaf.Role // of audio
	Group    string    // of audio: its codec
	Captions string    // language of the closed captions in the video, or "und"; "": there are none
	Rate     int64     // bits a second, as far as is known
	Place    int       // of video in the multivariant playlist; of equal places, the higher rate comes first

	Refreshes bool // the video has intra refresh, so its segments are not independent

	Text            Text   // of subtitles, which are no track
	Characteristics string // of subtitles, as CHARACTERISTICS has it
}

// rendition is a Rendition that has been published.
type rendition struct {
	Rendition
	order    int // its place in the source on air; those that the source lacks come last
	pushers  []*pusher
	segments []playlist.Segment
	first    uint64 // number of the first of them
	dropped  uint64 // discontinuities before it
	open     *segment
	end      time.Duration // the channel's media time at which its last segment ends; 0: this encoder has made none
	fresh    bool          // the next segment is the first of a stream
	unmarked bool          // no upload of that stream has begun
	init     []byte        // init segment of the current stream
	initName string
	series   string  // in the names of segments: one for each init segment
	needs    []*file // what an origin has to have before it gets segments
}

// A segment is being made.
type segment struct {
	number uint64
	file   *file
	start  time.Duration
	end    time.Duration
	pushed bool // its upload has started
}

// next returns the number of the rendition's next segment.
func (r *rendition) next() uint64 { return r.first + uint64(len(r.segments)) }

// file returns the name of a segment.
func (r *rendition) file(n uint64) string { return fmt.Sprintf("%s-%d.m4s", r.series, n) }

// push uploads a file when those before it have arrived.
func (r *rendition) push(f *file) {
	for _, p := range r.pushers {
		p.media.add(f)
	}
}

// list adds a segment to the playlist.
func (r *rendition) list(s playlist.Segment) {
	s.Discontinuity, r.fresh = r.fresh, false
	r.segments = append(r.segments, s)
	if len(r.segments) > listed {
		if r.segments[0].Discontinuity {
			r.dropped++
		}
		r.segments = slices.Delete(r.segments, 0, 1)
		r.first++
	}
}

// canContinue reports whether the viewers of a rendition may get x instead.
func (x *Rendition) canContinue(r *rendition) bool {
	if x.Kind != r.Kind || x.Kind == cmaf.Text {
		return false
	}
	return x.Kind == cmaf.Video || x.Group == r.Group && x.Role == r.Role && x.speaks(r.Language)
}

// speaks reports whether the audio may be in that language: it is, or one of the two is not declared.
func (x *Rendition) speaks(code string) bool {
	return x.Language == "" || code == "" || language.Same(x.Language, code)
}

// distance ranks audio as a substitute for the rendition; the lowest is best. The viewers of the programme get its own
// audio in any language before a track with a role. Other viewers keep their language before their role.
func (r *rendition) distance(x *Rendition) (n int) {
	if x.Role != r.Role {
		n = 1
		if x.Role != "" {
			n = 4
		}
	}
	if !x.speaks(r.Language) {
		n += 2
	}
	return n
}

// continueWith gives the rendition another track. It keeps its name, and what the track does not declare, as a slate's.
func (r *rendition) continueWith(x Rendition) {
	x.Name = r.Name
	if x.Language == "" && !x.Named {
		x.Title = r.Title
	}
	x.Language = cmp.Or(x.Language, r.Language)
	if x.Captions == "" {
		x.Captions = r.Captions
	}
	r.Rendition = x
}

// substitute makes the rendition a copy of the nearest track: for video the best one that has no higher bit rate, for
// audio the first of the same codec with the least distance. Subtitles stay empty. It returns false if no track fits.
func (r *rendition) substitute(list []Rendition) bool {
	if r.Kind == cmaf.Text {
		r.Text = nil
		return true
	}
	var best *Rendition
	for i := range list {
		x := &list[i]
		if x.Kind != r.Kind || x.Kind != cmaf.Video && x.Group != r.Group {
			continue
		}
		nearer := best == nil
		switch {
		case nearer:
		case r.Kind != cmaf.Video:
			nearer = r.distance(x) < r.distance(best)
		case best.Rate > r.Rate:
			nearer = x.Rate < best.Rate
		default:
			nearer = x.Rate <= r.Rate && x.Rate > best.Rate
		}
		if nearer {
			best = x
		}
	}
	if best == nil {
		return false
	}
	r.Track, r.Refreshes = best.Track, best.Refreshes
	return true
}
