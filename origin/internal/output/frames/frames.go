// Package frames reads a track of any [media.Source], with its audio, as frames in decode order.
//
// The times of frames are the media dates of their segments, in 90 kHz since 1970. So they run on over discontinuities,
// advance with the clock where media are missing, and are the same for every reader on every origin. A title without dates
// starts at 10 s. Only the frames of [Lookup] keep their stored times.
package frames

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/format/language"
	"weir/internal/format/mpegts"
	"weir/internal/media"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

// ReasonUnsupported is the reason for refusing media that have no framing outside their segments.
const ReasonUnsupported = "unsupported_media"

const (
	second   = media.MPEGTimescale
	maxAudio = 15 // tracks beside the variant's own
	// near is how close to a cut the end of an audio segment has to be for that to stay whole.
	near = 300 * time.Millisecond
	// incompleteLife is for how long a chunk holds that lacks audio which a later one may have.
	incompleteLife = 5 * time.Second
)

// A Chunk is the frames of one segment of a track, and those of its audio in that time.
type Chunk struct {
	Streams []mpegts.Stream // the video first, if there is any, then the default audio; subtitles last
	Frames  []mpegts.Frame  // by DTS
	At      Position        // of the segment; it is later than the one requested if media are missing
	Next    Position
	Shift   int64 // that was added to the stored times

	Left   time.Duration // for which the segment can still be fetched, and the chunk holds
	Fields []string      // as in [media.Caching]
}

// Ticks returns a date as the time of a frame.
func Ticks(t time.Time) int64 { return t.Unix()*second + (int64(t.Nanosecond())*9+50000)/100000 }

func dateOf(ticks int64) time.Time { return time.Unix(ticks/second, ticks%second*100000/9).UTC() }

// Unsupported refuses a track that has what cannot be read as frames.
func Unsupported(track, what string) error {
	return &response.Refusal{Status: http.StatusUnprocessableEntity, Reason: ReasonUnsupported, Keep: response.Soon,
		Text: "rendition " + response.Quote(track) + " has " + what + ": MPEG-TS needs unencrypted H.264, HEVC, MPEG-2 video, AAC, AC-3, E-AC-3 or MP3"}
}

// Variants returns the variants that can be read, the best first. It returns an error if there is none.
func Variants(p *media.Presentation) ([]media.Variant, error) {
	list := slices.DeleteFunc(Ranked(p), func(v media.Variant) bool { return foreignCodec(&v) != "" })
	if len(list) == 0 && len(p.Variants) > 0 {
		return nil, Unsupported(p.Variants[0].Track, response.Quote(foreignCodec(&p.Variants[0])))
	} else if len(list) == 0 {
		return nil, response.NoRendition("", response.Soon)
	}
	return list, nil
}

// Ranked returns all variants, the best first.
func Ranked(p *media.Presentation) []media.Variant {
	return slices.SortedStableFunc(slices.Values(p.Variants), func(a, b media.Variant) int {
		return cmp.Or(cmp.Compare(b.Height, a.Height), cmp.Compare(b.Bandwidth, a.Bandwidth))
	})
}

// foreignCodec returns a codec of video or audio that cannot be read; "": the variant declares none.
func foreignCodec(v *media.Variant) string {
	for codec := range strings.SplitSeq(v.Codecs, ",") {
		switch name, _, _ := strings.Cut(strings.TrimSpace(codec), "."); name {
		case "", "avc1", "avc3", "hvc1", "hev1", "dvh1", "dvhe", "mp4v", "mp4a", "ac-3", "ec-3", "wvtt", "stpp":
		default:
			return codec
		}
	}
	return ""
}

// AudioOf returns the audio of the variants that have a track, the default first. One without a Track is in its segments.
func AudioOf(p *media.Presentation, track string, anyCodec bool) (list []media.Alternative) {
	for _, v := range p.Variants {
		if v.Track != track || !anyCodec && foreignCodec(&v) != "" {
			continue
		}
		for _, isDefault := range []bool{true, false} {
			for _, a := range p.Alternatives {
				if a.Track == track {
					a.Track = ""
				}
				if a.Kind == media.Audio && a.Group == v.Audio && a.Default == isDefault &&
					!slices.ContainsFunc(list, func(b media.Alternative) bool { return a.Track == b.Track }) {
					list = append(list, a)
				}
			}
		}
	}
	return list[:min(len(list), maxAudio)]
}

// Read returns the chunk of the segment at a position, or of the first one after it. Successive calls with the Next of
// each result follow the track. src is a whole channel or title, whose past Read finds by itself.
//
// It waits for a live segment as long as the source lets a request wait. It returns [ErrEnded] after the last segment.
func Read(ctx context.Context, src media.Source, track string, at Position) (*Chunk, error) {
	for {
		f, err := Find(ctx, src, track, at)
		if err != nil {
			return nil, err
		}
		c, err := f.Read(ctx, nil)
		if web.StatusOf(err) != http.StatusNotFound {
			return c, err
		}
		at = f.Next()
	}
}

// Read returns the chunk of the segment. Its error is a 404 if the segment has turned out to be lost or damaged.
// The frames are valid until the arena, which may be nil, is freed.
func (f *Found) Read(ctx context.Context, arena *spool.Arena) (*Chunk, error) {
	f.arena = arena
	c, err := f.read(ctx, f.index, f.late)
	if err != nil {
		return nil, err
	}
	i, s := f.index-1, &f.list[f.index]
	if f.asStored {
		if s.Init != nil && slices.ContainsFunc(c.Frames, func(f mpegts.Frame) bool { return f.DTS <= 0 }) { // no clock is before them
			c.follow(new(Chunk), 0)
		}
	} else if i >= 0 && !f.list[i].Gap && s.StartsPeriod(&f.list[i]) && s.MediaDate().Sub(f.list[i].MediaEnd()).Abs() < time.Second {
		switch before, err := f.read(ctx, i, 0); {
		case err == nil:
			c.follow(before, max(0, c.At.Time-before.Next.Time)*min(f.late, 1))
		case web.StatusOf(err) >= http.StatusInternalServerError: // else no reader has received it either
			return nil, err
		}
	}
	slices.SortStableFunc(c.Frames, func(a, b mpegts.Frame) int { return cmp.Compare(a.DTS, b.DTS) })
	return c, nil
}

// follow makes the decode times of a new period later than those before it: audio that overlaps is dropped, and the first
// frames of video are decoded a millisecond apart until they have caught up.
func (c *Chunk) follow(before *Chunk, late int64) {
	last := map[uint16]int64{}
	for _, f := range before.Frames {
		last[before.Streams[f.Stream].PID] = f.DTS + late
	}
	kept := c.Frames[:0]
	for _, f := range c.Frames {
		s := c.Streams[f.Stream]
		if s.Coding.IsVideo() {
			f.DTS = max(f.DTS, last[s.PID]+second/1000)
			f.PTS, last[s.PID] = max(f.PTS, f.DTS), f.DTS
		} else if s.Coding.IsAudio() && f.DTS < last[s.PID]+second/50 {
			continue
		}
		kept = append(kept, f)
	}
	c.Frames = kept
}

// read returns the chunk of a listed segment, with the frames of each stream in order.
func (f *Found) read(ctx context.Context, index int, late int64) (*Chunk, error) {
	s := &f.list[index]
	p, _, err := f.lister.Describe(ctx)
	if err != nil {
		return nil, err
	}
	own, err := unpack(ctx, f.whole, f.track, s, f.arena)
	if err != nil {
		return nil, err
	}
	c := &Chunk{At: positionOf(s), Next: after(s), Left: own.left, Fields: own.fields}
	c.At.Time += late
	if c.At.Time+own.lasts > c.Next.Time+minLate {
		c.Next.Time = c.At.Time + own.lasts
	}
	if f.asStored {
		p = &media.Presentation{Variants: Distinct(p), Alternatives: p.Alternatives}
	}
	keepsTimes := f.asStored && own.timed
	if keepsTimes {
		c.At.Time, c.Next.Time = own.start, own.start+c.Next.Time-c.At.Time
	}
	shift, audio := c.At.Time-own.start, AudioOf(p, f.track, false)
	c.Shift = shift
	var within media.Alternative
	if i := slices.IndexFunc(audio, func(a media.Alternative) bool { return a.Track == "" }); i >= 0 {
		within, audio = audio[i], slices.Delete(audio, i, i+1)
	}
	for i, stream := range own.streams {
		if stream.Coding.IsAudio() && stream.Language == "" {
			describe(&stream, within)
		}
		stream.PID = mpegts.FirstPID + uint16(i)
		c.Streams = append(c.Streams, stream)
	}
	c.Frames = make([]mpegts.Frame, 0, len(own.frames))
	for _, x := range own.frames {
		c.add(x, x.Stream, shift)
	}
	for i, a := range audio {
		if err := f.addAudio(ctx, c, a, mpegts.FirstPID+uint16(len(own.streams)+i), s, shift); err != nil {
			return nil, err
		}
	}
	if len(c.Streams) == 0 {
		return nil, Unsupported(f.track, "neither video nor audio")
	}
	c.addSubtitles(&own.subtitles, shift)
	if keepsTimes {
		c.At.Time, c.Next.Time = own.storedSpan(s)
	}
	return c, nil
}

// add adds a frame to a stream, unless its time is so far from the chunk's that it must be damaged.
func (c *Chunk) add(f mpegts.Frame, stream int, shift int64) {
	const far = 10 * second
	f.Stream, f.PTS, f.DTS = stream, f.PTS+shift, f.DTS+shift
	if f.DTS > c.At.Time-far && f.DTS < c.Next.Time+far {
		c.Frames = append(c.Frames, f)
	}
}

// addSubtitles adds the DVB and teletext subtitles that came with the video.
func (c *Chunk) addSubtitles(x *mpegts.Subtitles, shift int64) {
	first := len(c.Streams)
	for i, s := range x.Streams {
		s.PID = mpegts.SubtitlePID + uint16(i)
		c.Streams = append(c.Streams, s)
	}
	for _, f := range x.Frames {
		c.add(f, first+f.Stream, shift)
	}
}

func describe(s *mpegts.Stream, a media.Alternative) {
	s.Language = cmp.Or(language.Code(a.Language), s.Language)
	for _, role := range []cmaf.Role{cmaf.Description, cmaf.Dialogue} {
		if strings.Contains(a.Characteristics, role.Characteristics()) {
			s.Role = role
		}
	}
}

// addAudio adds the frames that an audio track has during a segment, whose own times are moved by shift.
func (f *Found) addAudio(ctx context.Context, c *Chunk, a media.Alternative, pid uint16, during *media.Segment, shift int64) error {
	list, late, err := f.audio(ctx, a.Track, during)
	if err != nil {
		return err
	}
	if late {
		c.Left = min(c.Left, incompleteLife)
	}
	stream := len(c.Streams)
	add := func(s *media.Segment, from, to int64) error {
		x, err := unpack(ctx, f.whole, a.Track, s, f.arena)
		if web.StatusOf(err) == http.StatusNotFound { // it has become a gap, perhaps only on this origin
			c.Left = min(c.Left, incompleteLife)
			return nil
		} else if err != nil {
			return err
		}
		first := slices.IndexFunc(x.streams, func(s mpegts.Stream) bool { return s.Coding.IsAudio() })
		if first >= 0 && len(c.Streams) == stream {
			c.Streams = append(c.Streams, x.streams[first])
			c.Streams[stream].PID = pid
			describe(&c.Streams[stream], a)
		}
		// Media times keep audio and video in sync more exactly than dates, where both are of one clock.
		by := Ticks(s.MediaDate()) + c.At.Time - Ticks(during.MediaDate()) - x.start
		if off := mpegts.Since(shift, by); s.Timeline == during.Timeline && x.timed && max(off, -off) < 2*second {
			by += off
		}
		c.Frames = slices.Grow(c.Frames, len(x.frames))
		for _, frame := range x.frames {
			if t := frame.PTS - x.start; frame.Stream == first && x.streams[first].Coding == c.Streams[stream].Coding && t >= from && t < to {
				c.add(frame, stream, by)
			}
		}
		return nil
	}
	var nearest *media.Segment
	for i := range list {
		s := &list[i]
		if s.Gap {
			continue
		}
		if nearest == nil || s.MediaDate().Before(during.MediaEnd()) {
			nearest = s
		}
		if from, to := cut(s, during.MediaDate()), cut(s, during.MediaEnd()); from < to {
			err = errors.Join(err, add(s, from, to))
		}
	}
	if err == nil && len(c.Streams) == stream && nearest != nil { // the programme keeps its streams during a gap
		return add(nearest, 0, 0)
	}
	return err
}

// cut returns where a media date cuts a segment of audio, in ticks from its start. The chunks on both sides get the same result.
func cut(s *media.Segment, at time.Time) int64 {
	const beyond = 1 << 40
	switch d := at.Sub(s.MediaDate()); {
	case d <= min(near, s.Duration/2):
		return -beyond
	case d >= s.Duration-near:
		return beyond
	}
	return Ticks(at) - Ticks(s.MediaDate())
}
