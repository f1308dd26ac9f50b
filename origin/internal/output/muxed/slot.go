package muxed

import (
	"cmp"
	"context"
	"math"
	"net/http"

	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
	"weir/internal/media"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/internal/output/frames"
	"weir/origin/internal/storage/dvr"
)

// What a segment is taken to have where its listing does not say, in a second.
const (
	videoRate = 60            // frames
	audioRate = 48000. / 1024 // frames
	keyRate   = 1             // key frames
	// grownRate is the frames of MPEG-TS that need one more packet than they had, for a longer header.
	grownRate = 8
)

const (
	second    = media.MPEGTimescale
	tsStreams = 4   // that a segment of MPEG-TS is taken to have
	setsBytes = 256 // of parameter sets that no init segment shows
	maxInits  = 16  // that are read before the first byte, if the listing has only their names
	// fileStart is the time of a file's first segment. Dates would wrap within every ninth span of three hours.
	fileStart = 10 * second
	packet    = 188 // bytes
)

// A slot is the room for the chunk of a segment, and for the pause before that.
type slot struct {
	media, spare int64 // bytes in whole packets
}

func (s slot) size(level int32) int64 { return s.media + s.spare<<level }

// slotsOf returns the slots of a recording. It reads no media.
func slotsOf(ctx context.Context, r *frames.Recording, src media.Source) ([]slot, error) {
	slots, m := make([]slot, len(r.Segments)), measurer{src: src, inits: map[[2]string][]cmaf.Track{}}
	for i := range r.Segments {
		s := &r.Segments[i]
		var c contents
		if err := m.add(ctx, &c, r.Track, s, false); err != nil {
			return nil, err
		}
		for k := range r.Audio {
			a, streams := &r.Audio[k], c.Streams
			for _, one := range a.During(s) {
				if err := m.add(ctx, &c, a.Track, &one, true); err != nil {
					return nil, err
				}
			}
			c.Streams = streams + min(1, int64(len(a.Segments)))
		}
		before, from, to := timesOf(r, i)
		c.Ticks = to - from
		room := mpegts.Room(c.Contents)
		if before != from {
			room += mpegts.PauseRoom(before, from, c.Streams)
		}
		own := c.stored / (packet - 4) * packet
		slots[i] = slot{media: own, spare: room - own}
	}
	return slots, nil
}

// contents are those of a chunk, as far as the listing tells.
type contents struct {
	mpegts.Contents
	stored int64 // the Bytes that come from its segments
}

// A measurer finds out what segments contain.
type measurer struct {
	src   media.Source
	inits map[[2]string][]cmaf.Track // those that it has read, by track and name
}

// add adds a segment of a track to c. isAudio says that the track is an alternative of audio.
func (m *measurer) add(ctx context.Context, c *contents, track string, s *media.Segment, isAudio bool) error {
	size, err := m.sizeOf(ctx, track, s)
	if err != nil {
		return err
	}
	tracks, err := m.tracksOf(ctx, track, s, isAudio)
	if err != nil {
		return err
	}
	count := func(rate float64) int64 { return int64(math.Ceil(rate * s.Duration.Seconds())) }
	isTS := s.Ext == ".ts"
	for i := range tracks {
		t := &tracks[i]
		if t.Kind != cmaf.Video && t.Kind != cmaf.Audio {
			continue
		}
		if t.Kind == cmaf.Video {
			c.Keys += count(keyRate)
			c.Bytes += count(keyRate) * int64(cmp.Or(len(t.Config), setsBytes))
		}
		if !isTS || t.Kind == cmaf.Audio { // which is split into its frames
			c.Frames += count(rateOf(t)) + 1
		}
		c.Streams++
	}
	if isTS { // its frames have their headers and stuffing already
		size = size / packet * (packet - 4)
		c.Frames += count(grownRate)
		c.Streams = max(c.Streams, tsStreams)
	}
	c.Keys = max(c.Keys, 1)
	c.Bytes += size
	c.stored += size
	return nil
}

func (m *measurer) sizeOf(ctx context.Context, track string, s *media.Segment) (int64, error) {
	if s.Size > 0 {
		return s.Size, nil
	}
	if sized, ok := m.src.(media.Sized); ok {
		return sized.Size(ctx, track, s.Name())
	}
	return 0, onlyStream("the sizes of its segments are not known")
}

// tracksOf returns the tracks that a segment has, or else those that it may have.
func (m *measurer) tracksOf(ctx context.Context, track string, s *media.Segment, isAudio bool) ([]cmaf.Track, error) {
	var tracks []cmaf.Track
	if s.Init != nil {
		tracks = s.Init.Tracks
	}
	if s.Init != nil && len(tracks) == 0 {
		key := [2]string{track, s.Init.Name}
		if _, known := m.inits[key]; !known && len(m.inits) < maxInits {
			raw, err := media.Read(ctx, m.src, track, s.Init.Location)
			if err != nil {
				return nil, err
			}
			m.inits[key] = dvr.ParseInit(s.Init.Name, raw).Tracks
		}
		tracks = m.inits[key]
	}
	switch {
	case len(tracks) > 0:
		return tracks, nil
	case isAudio:
		return []cmaf.Track{{Kind: cmaf.Audio}}, nil
	}
	return []cmaf.Track{{Kind: cmaf.Video}, {Kind: cmaf.Audio}}, nil
}

// rateOf returns how many frames a track has in a second.
func rateOf(t *cmaf.Track) float64 {
	switch {
	case t.Kind == cmaf.Audio:
		return max(audioRate, float64(min(t.SampleRate, 192_000))/1024)
	case t.FrameRate > 0 && t.FrameRate <= 2*videoRate:
		return t.FrameRate
	}
	return videoRate
}

// timesOf returns the times in the file at which the chunk before a segment's ends, and at which its own starts and ends.
// A segment that overlaps the one before by a little continues its clock.
func timesOf(r *frames.Recording, i int) (before, from, to int64) {
	s := &r.Segments[i]
	zero := zeroOf(r)
	from, to = frames.Ticks(s.MediaDate())-zero, frames.Ticks(s.MediaEnd())-zero
	if i == 0 {
		return from, from, to
	}
	before = frames.Ticks(r.Segments[i-1].MediaEnd()) - zero
	if before > from && before < min(to, from+second/2) {
		from = before
	}
	return before, from, to
}

// zeroOf returns the time of the frames that is 0 in the file.
func zeroOf(r *frames.Recording) int64 { return frames.Ticks(r.Segments[0].MediaDate()) - fileStart }

// renderSlot returns the packets of a slot, without padding. A segment that cannot be parsed has none.
func renderSlot(ctx context.Context, r *frames.Recording, src media.Source, i int, scratch *spool.Arena) ([]byte, error) {
	x, err := r.Read(ctx, src, i, scratch)
	if web.StatusOf(err) == http.StatusNotFound {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	zero := zeroOf(r)
	for k := range x.Frames {
		x.Frames[k].PTS -= zero
		x.Frames[k].DTS -= zero
	}
	before, from, to := timesOf(r, i)
	m := mpegts.NewMuxer(x.Streams)
	packets, key := m.Chunk(x.Frames, from, to)
	switch {
	case i == 0:
		return packets[max(key, 0):], nil
	case before != from:
		return append(m.Pause(before, from), packets...), nil
	}
	return packets, nil
}
