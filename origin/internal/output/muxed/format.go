package muxed

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"weir/internal/format/audio"
	"weir/internal/format/mpegts"
	"weir/internal/media"
	"weir/internal/protocol/progressive"
	"weir/origin/internal/output/frames"
)

// codecs are the names of codings in a format. Origins of all releases have to agree on them.
var codecs = map[mpegts.Coding]string{mpegts.H264: "h264", mpegts.HEVC: "hevc", mpegts.MPEG2: "mpeg2", mpegts.ADTS: "aac",
	mpegts.LATM: "latm", mpegts.MPEGAudio: "mpa", mpegts.AC3: "ac3", mpegts.EAC3: "eac3"}

// readOnce are the codings whose sample rate and channels some players read only once. Broadcasts in the others change
// between stereo and surround at each break, so players have to follow that, as they do a new size of the picture.
var readOnce = map[mpegts.Coding]audio.Format{mpegts.ADTS: audio.ADTS, mpegts.MPEGAudio: audio.MPEG}

// formatOf leaves out subtitles, which a slate or a fill does not have: no player has to start anew for those.
func formatOf(c *frames.Chunk) progressive.Format {
	var tracks []string
	for i, s := range c.Streams {
		if s.Coding.IsSubtitles() { // they come last
			break
		}
		tracks = append(tracks, codecs[s.Coding])
		format, ok := readOnce[s.Coding]
		if !ok {
			continue
		}
		// A frame in the middle decides: audio is not cut exactly where the video is.
		for _, f := range slices.Backward(c.Frames[:(len(c.Frames)+1)/2]) {
			if f.Stream != i {
				continue
			}
			if header, ok := audio.Read(format, f.Data); ok {
				tracks[i] += fmt.Sprintf("/%d/%d", header.SampleRate, header.Channels)
				break
			}
		}
	}
	return progressive.Format(strings.Join(tracks, ","))
}

// afterChanges moves the start of a live stream behind the newest change of its format. A player that connects again
// because of that change would otherwise be sent into it once more. It reads media only where a period begins.
func afterChanges(ctx context.Context, src media.Source, l *media.Listing, start frames.Position) frames.Position {
	format := func(s *media.Segment) progressive.Format {
		c, err := frames.Read(ctx, src, l.Track, positionOf(s))
		if err != nil { // the request for its chunk reports that
			return ""
		}
		return formatOf(c)
	}
	var before *media.Segment
	for s := range l.Segments.All() {
		if s.Gap || s.Number < start.Number {
			continue
		}
		if before != nil && s.StartsRun(before, 0) && format(before).Differs(format(&s)) {
			start = positionOf(&s)
		}
		before = new(s)
	}
	return start
}

func positionOf(s *media.Segment) frames.Position {
	return frames.Position{Number: s.Number, Time: frames.Ticks(s.MediaDate())}
}
