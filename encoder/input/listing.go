package input

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Listing collects what FFmpeg says of the streams of its first input, before it starts to write.
type Listing struct {
	Streams   []Stream
	Finite    bool          // the input has a duration: it is no live stream
	Duration  time.Duration // of one that is Finite
	Segmented bool          // it is HLS or DASH, which arrive in bursts

	// The reader of the input sets these.
	Mute   bool // it announces audio and sends none
	Bare   bool // its parameter sets are in its header alone, and not in its key frames
	Sized  bool // its server says how long it is
	Recode bool // weir cannot read a track as it is

	transport     bool // it is a transport stream
	program, rate int  // of the streams that follow
	complete      bool
}

// maxTexts is how many streams of subtitles are read.
const maxTexts = 20

// maxTitle bounds the name that a source gives a stream.
const maxTitle = 60

// Add reads the next line. It returns true with the one that completes the list.
func (l *Listing) Add(line string) bool {
	if l.complete {
		return false
	}
	l.complete = strings.HasPrefix(line, "Output #")
	if l.complete {
		return true
	}
	switch f := strings.Fields(line); {
	case len(f) < 2:
	case f[1] == "Program": // No Program
		l.program = 0
	case f[0] == "Program":
		l.program, _ = strconv.Atoi(f[1])
	case f[0] == "variant_bitrate":
		l.rate, _ = strconv.Atoi(f[len(f)-1])
	case f[0] == "Duration:":
		l.Finite = f[1] != "N/A," && f[1] != "00:00:00.00,"                                                                                 // as live FLV has it
		l.Duration, _ = time.ParseDuration(strings.Replace(strings.Replace(strings.TrimSuffix(f[1], ","), ":", "h", 1), ":", "m", 1) + "s") // N/A is none
	case strings.HasPrefix(line, "Input #0, hls,"), strings.HasPrefix(line, "Input #0, dash,"):
		l.Segmented = true
	case strings.HasPrefix(line, "Input #0, mpegts,"):
		l.transport = true
	}
	if s, ok := parseStream(line); ok {
		s.Program, s.Rate = l.program, l.rate
		if !l.transport {
			s.PID = ""
		}
		l.Streams = append(l.Streams, s)
		return false
	}
	if name, value, ok := strings.Cut(line, ":"); ok && len(l.Streams) > 0 && strings.TrimSpace(name) == "title" {
		title := []rune(strings.TrimSpace(value))
		l.Streams[len(l.Streams)-1].Title = string(title[:min(len(title), maxTitle)])
	}
	return false
}

// Chosen returns the streams that are read, all of one programme.
func (in *Input) Chosen(l *Listing) (list []Stream) {
	program := cmp.Or(in.Program, defaultProgram(l.Streams))
	for _, s := range l.Streams {
		if s.Program == program && !in.isIdle(l, s) && (in.Kind != HLS || s.Type != "Subtitle") { // package hlsinput reads those
			list = append(list, s)
		}
	}
	if in.Kind == Args { // the operator's own filters may name the first
		return list
	}
	return withLargestVideo(list)
}

// withLargestVideo leaves out the videos that stand before the largest in the codec of the first. Of those that are
// left, the first is read.
func withLargestVideo(list []Stream) []Stream {
	isVideo := func(s Stream) bool { return s.Type == "Video" && !s.Cover }
	best := slices.IndexFunc(list, isVideo)
	if best < 0 {
		return list
	}
	for i, s := range list {
		if isVideo(s) && s.Codec == list[best].Codec && s.Height > list[best].Height {
			best = i
		}
	}
	return append(slices.DeleteFunc(slices.Clone(list[:best]), isVideo), list[best:]...)
}

// IsFile reports whether the input can be read faster than it plays: by what FFmpeg has found, or before that by its
// name.
func (in *Input) IsFile(l *Listing) bool {
	switch in.Kind {
	case HTTP: // an endless MP4 has the duration of its first fragment
		return l.Finite && l.Sized || in.Paced() && (l.Finite || l.Sized || len(l.Streams) == 0)
	case HLS, Args:
		return l.Finite || in.Kind == Args && in.generates()
	}
	return in.Paced()
}

// generates reports whether all inputs of args: are FFmpeg's generators, which run as fast as the machine allows.
func (in *Input) generates() bool {
	words := " " + strings.Join(in.source, " ")
	return strings.Count(words, " -f lavfi ") == strings.Count(words, " -i ") && !slices.Contains(in.source, "-re")
}

// defaultProgram returns the best variant of HLS, or the first programme of a transport stream that has video.
func defaultProgram(all []Stream) int {
	if len(all) == 0 {
		return 0
	}
	rank := func(s Stream) []int {
		if s.Rate == 0 {
			return []int{min(s.Height, 1)}
		}
		return []int{s.Height, s.Rate}
	}
	return slices.MaxFunc(all, func(a, b Stream) int { return slices.Compare(rank(a), rank(b)) }).Program
}

// textFlags are how a stream of subtitles is written, in time with the video: teletext as it is, since FFmpeg reports
// neither its pages nor when they are cleared.
func textFlags(s Stream) []string {
	if s.IsTeletext() {
		return copiedSubtitles()
	}
	return []string{"-c:s", "webvtt", "-f", "webvtt"}
}

// copiedSubtitles are the options for subtitles in a transport stream of their own.
func copiedSubtitles() []string {
	return []string{"-c:s", "copy", "-f", "mpegts", "-muxdelay", "0", "-muxpreload", "0", "-mpegts_copyts", "1"}
}
