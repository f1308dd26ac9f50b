package media

import (
	"slices"
	"time"

	"weir/playlist"
)

// A Presentation says which tracks a source has, and how players combine them. A track is a sequence of segments, and
// is named by its directory.
type Presentation struct {
	Variants     []Variant     // players switch between them by bandwidth
	Alternatives []Alternative // viewers choose among those of a group
	KeyFrames    []Variant     // the tracks that a [Seekable] source lists
	Independent  bool          // every segment can be decoded without those before it

	Start *time.Duration // where players start, from the first segment on; nil: where they like
	Span  playlist.Span  // in which the tracks lie, if that is not the span that was requested

	// Systems are the DRM systems of a title with a vendor's keys. Keys are all of those keys, if they do not rotate.
	Systems []System
	Keys    []*Protection
	Memo
}

// A Variant is a track with the groups of alternatives that go with it. One track can be in several variants.
type Variant struct {
	Track                       string
	Bandwidth, AverageBandwidth int64  // bits a second, with the largest alternatives
	KeyFrameBandwidth           int64  // of its key frames alone, if a stored playlist states it
	Codecs                      string // as in RFC 6381, with those of the alternatives
	Width, Height               int
	FrameRate                   float64
	VideoRange                  string // SDR, HLG or PQ; "": SDR
	Audio, Subtitles, Captions  string // names of groups
	Label                       string
}

// An Alternative is a language or another version of the audio, the subtitles or the video.
type Alternative struct {
	Track                       string // "": it lies within the variants' segments
	Kind                        string // Audio, Video, Subtitles or Captions
	Group, Label                string
	Language, AssocLanguage     string
	Characteristics             string // uniform type identifiers, separated by commas
	Channels                    string
	Service                     string // of captions: CC1 to CC4, or SERVICE1 to SERVICE63
	Default, Autoselect, Forced bool
	Manual                      bool // it is stated that players do not select it by themselves
}

// The kinds of alternatives.
const (
	Audio     = "AUDIO"
	Video     = "VIDEO"
	Subtitles = "SUBTITLES"
	Captions  = "CLOSED-CAPTIONS"
)

// Tracks returns the names of all tracks, each once.
func (p *Presentation) Tracks() (names []string) {
	for i := range p.Variants {
		names = append(names, p.Variants[i].Track)
	}
	for i := range p.Alternatives {
		names = append(names, p.Alternatives[i].Track)
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" })
}

// StartIn returns where players start in an open span, whose first segment has the date first; nil for any other span.
func StartIn(s playlist.Span, first time.Time) *time.Duration {
	if s.Start.IsZero() || !s.Open() {
		return nil
	}
	return new(max(0, s.Start.Sub(first)).Truncate(time.Millisecond))
}
