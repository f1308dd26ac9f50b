package input

import (
	"fmt"
	"slices"
	"strings"
)

// An audio stream is idle while its source announces it and sends nothing, as a camera without its microphone. FFmpeg
// cannot start to write the others beside it, so it goes to an output of its own, whose filter logs a line as soon as
// there is a frame.

// isIdle reports whether a stream is left out for that reason.
func (in *Input) isIdle(l *Listing, s Stream) bool {
	hasVideo := slices.ContainsFunc(l.Streams, func(o Stream) bool { return o.Type == "Video" })
	return s.Idle || s.Type == "Audio" && l.Mute && hasVideo && (in.Kind == RTSP || in.Kind == RTMP)
}

// idleOutputs returns FFmpeg's outputs for the idle streams.
func (in *Input) idleOutputs(l *Listing) (args []string) {
	for _, s := range l.Streams {
		if in.isIdle(l, s) && s.isDecodable() && (in.Kind == RTSP || in.Kind == RTMP) {
			args = append(args, "-map", s.specifier(), "-af", fmt.Sprint(idleFilter, s.Index), "-f", "null", "-")
		}
	}
	return args
}

// isDecodable reports whether FFmpeg has a decoder for the audio. It has none for AC-4 and MPEG-H, which look idle.
func (s Stream) isDecodable() bool {
	return strings.Contains(s.Codec, "pcm_") || slices.Contains([]string{"aac", "aac_latm", "mp2", "mp3", "ac3", "eac3", "opus"}, s.Codec)
}

const idleFilter = "ashowinfo@idle"

// Returned reports whether a line of FFmpeg's log is about a frame of an idle stream.
func (l *Listing) Returned(line string) bool {
	return l.complete && strings.HasPrefix(line, idleFilter)
}
