package output

import (
	"cmp"

	"weir/encoder/internal/fragment"
	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/internal/media/tap"
)

// OpenTap has a stream also write to a tap, which ends with it. It is called before the first Write.
func (s *Stream) OpenTap() {
	s.o.mu.Lock()
	defer s.o.mu.Unlock()
	s.tapped = s.o.fault == ""
}

// Tap returns the newest tap; nil: no stream has written to one.
func (o *Output) Tap() *tap.Tap {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.tap
}

// writeTap passes on the boxes that a rendition publishes for a chunk.
func (s *Stream) writeTap(r *rendition, c *fragment.Chunk, boxes [][]byte) {
	if !s.tapped {
		return
	}
	zero := s.zero.Add(-s.clock.moved) // a tap has media dates, like the chunks that follow it
	f := tap.Fragment{Track: r.Name, Start: zero.Add(c.Start), End: zero.Add(c.End()), Boxes: boxes}
	if s.o.tap == nil {
		s.o.tap = tap.New(tap.Source{Encoder: s.o.opts.Encoder, Presentation: s.presentation(), Inits: s.inits(), Key: f, Copied: !s.exact})
	}
	s.o.tap.Add(f)
}

// inits returns the init segments by rendition.
func (s *Stream) inits() map[string][]byte {
	inits := map[string][]byte{}
	for name, r := range s.o.renditions {
		if r.Kind != cmaf.Text {
			inits[name] = r.init
		}
	}
	return inits
}

// presentation describes the video and audio as an origin will: each video is a variant with each group of audio.
func (s *Stream) presentation() *media.Presentation {
	p, groups := new(media.Presentation), s.o.audioGroups()
	for _, group := range groups {
		for i, r := range group {
			p.Alternatives = append(p.Alternatives, media.Alternative{Track: r.Name, Kind: media.Audio, Group: cmp.Or(r.Group, "audio"),
				Language: r.Language, Characteristics: r.Role.Characteristics(), Default: i == 0})
		}
	}
	for _, r := range s.o.variants() {
		t := &s.header.Tracks[r.Track]
		video := media.Variant{Track: r.Name, Bandwidth: r.Rate, Codecs: t.Codec, Width: t.Width, Height: t.Height}
		if len(groups) == 0 {
			p.Variants = append(p.Variants, video)
		}
		for _, group := range groups {
			v, audio := video, group[0]
			v.Audio = cmp.Or(audio.Group, "audio")
			v.Codecs += "," + s.header.Tracks[audio.Track].Codec
			if v.Bandwidth > 0 {
				v.Bandwidth += audio.Rate
			}
			p.Variants = append(p.Variants, v)
		}
	}
	if s.header.Video() < 0 {
		s.addAudioVariants(p, groups)
	}
	return p
}

// addAudioVariants describes radio: the default of each group is a variant. There is a menu only if a group has a choice.
func (s *Stream) addAudioVariants(p *media.Presentation, groups [][]*rendition) {
	for _, group := range groups {
		r := group[0]
		p.Variants = append(p.Variants, media.Variant{Track: r.Name, Bandwidth: r.Rate, Codecs: s.header.Tracks[r.Track].Codec, Audio: cmp.Or(r.Group, "audio")})
	}
	if len(p.Alternatives) == len(groups) {
		p.Alternatives = nil
	}
}
