package input

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/encoder/internal/fragment"
)

// The codecs that are copied, by FFmpeg's names: into a transport stream, and into fragmented MP4.
var (
	transportVideo = []string{"h264", "hevc", "mpeg2video"}
	transportAudio = []string{"aac", "aac_latm", "mp2", "mp3", "ac3", "eac3"}
	mp4Video       = []string{"h264", "hevc", "av1", "vp9", "mpeg2video", "mpeg4", "mjpeg"}
	mp4Audio       = []string{"aac", "ac3", "eac3", "opus", "flac"}
	textThatFits   = []string{"dvb_teletext", "subrip", "webvtt", "mov_text", "ass", "text"}
)

// A Reading is how FFmpeg reads an input. It writes video and audio on pipe:1, and other subtitles than those of a
// transport stream as WebVTT or as teletext in MPEG-TS, each on a pipe of its own from pipe:3 on. Their times are those of
// package fragment.
type Reading struct {
	Args      []string
	Transport bool // pipe:1 has a transport stream; or else fragmented MP4
	Converts  bool // the video is encoded, nearly without loss, since a transport stream cannot carry it
	Text      []Stream
	Relays    bool   // one more pipe has the DVB and teletext subtitles of a file, as a transport stream
	Repeat    string // the file that FFmpeg reads from pipe:0, over and over; "": none
}

// quietly are the options of every FFmpeg that reads an input.
func quietly() []string {
	return []string{"-nostdin", "-hide_banner", "-nostats", "-loglevel", "level+info"}
}

// Read returns how to read the input. found is what an earlier attempt listed. Without that FFmpeg copies all streams
// and assumes that audio is AAC, as most is.
func (in *Input) Read(found *Listing, chunk time.Duration) Reading {
	r := Reading{Args: append(quietly(), in.reach()...), Repeat: in.repeats()}
	if r.Repeat != "" {
		r.Args = append(append(r.Args, repeated(r.Repeat)...), "-i", "pipe:0")
	} else {
		r.Args = append(r.Args, in.source...)
	}
	chosen := in.Chosen(found)
	r.Transport = !in.IsFile(found) && (in.Raw() || !slices.ContainsFunc(chosen, func(s Stream) bool { return s.Codec == "av1" || s.Codec == "vp9" }))
	filters := `setts=pts=if(eq(PTS\,NOPTS)\,DTS\,PTS)` // raw H.264 has no PTS
	if found.Bare {
		filters = repeatSets(chosen) + filters
	}
	from, inputs := "0:", 0
	for _, w := range in.source {
		if w == "-i" {
			inputs++
		}
	}
	relays := slices.ContainsFunc(chosen, Stream.IsDVB) && inputs <= 1 // several inputs have no subtitles mapped
	if r.fits(in, found, chosen) && !relays {
		chosen = nil
	}
	if in.Program > 0 {
		from = fmt.Sprintf("0:p:%d:", in.Program)
	}
	switch {
	case in.Kind == Slate:
		r.Args = append(r.Args, in.slateTracks()...)
	case in.Kind == Test:
		r.Args = append(r.Args, "-map", "0:v", "-map", "1:a")
		r.Args = append(r.Args, in.mezzanine()...)
		r.Args = append(r.Args, "-c:a", "aac", "-b:a", "128k")
	case in.Raw():
		r.Args = append(r.Args, "-map", "0:v:0?", "-map", "0:a?")
		r.Args = append(r.Args, in.mezzanine()...)
		r.Args = append(r.Args, "-c:a", "aac", "-b:a", "192k")
	case in.Kind == Args && inputs > 1:
		r.Args = append(r.Args, in.several(inputs, chosen)...)
	case chosen == nil && in.Kind == Loop:
		r.Args = append(r.Args, "-map", from+"V:0?", "-map", from+"a?", "-c:v", "copy", "-c:a", "aac", "-b:a", "192k")
	case chosen == nil:
		r.Args = append(r.Args, "-map", from+"V:0?", "-map", from+"a?", "-c", "copy")
		if !r.Transport {
			r.Args = append(r.Args, "-bsf:a", "aac_adtstoasc")
		}
	default:
		r.choose(in, chosen, found.Recode)
	}
	zero := fmt.Sprint(fragment.Zero.Seconds())
	if r.Transport {
		if !in.has("-bsf:v") {
			r.Args = append(r.Args, "-bsf:v", filters)
		}
		// Each frame is written as it arrives, since weir detects a clock that drifts by that.
		r.Args = append(r.Args, "-max_interleave_delta", "1", "-f", "mpegts", "-muxdelay", "0", "-pes_payload_size", "0",
			"-omit_video_pes_length", "0", "-mpegts_copyts", "1", "-output_ts_offset", zero, "-flush_packets", "1", "pipe:1")
	} else {
		r.Args = append(append(r.Args, fragment.Flags(chunk)...), "pipe:1")
	}
	for i, s := range r.Text {
		r.Args = append(append(r.Args, "-map", s.specifier()), textFlags(s)...)
		r.Args = append(r.Args, "-output_ts_offset", zero, "-flush_packets", "1", fmt.Sprint("pipe:", 3+i))
	}
	r.relay(chosen, zero)
	r.Args = append(r.Args, in.idleOutputs(found)...)
	return r
}

// relay adds the output for [Reading.Relays], if fragmented MP4 leaves out such subtitles.
func (r *Reading) relay(chosen []Stream, zero string) {
	for _, s := range chosen {
		if s.IsDVB() && !r.Transport {
			r.Args, r.Relays = append(r.Args, "-map", s.specifier()), true
		}
	}
	if r.Relays {
		r.Args = append(append(r.Args, copiedSubtitles()...), "-max_interleave_delta", "1")
		r.Args = append(r.Args, "-output_ts_offset", zero, "-flush_packets", "1", fmt.Sprint("pipe:", 3+len(r.Text)))
	}
}

// Pipes returns how many pipes FFmpeg writes beside pipe:1.
func (r *Reading) Pipes() int {
	if r.Relays {
		return len(r.Text) + 1
	}
	return len(r.Text)
}

// repeatSets returns the bitstream filters that put the header's parameter sets before each key frame. By itself FFmpeg
// does so only for an IDR frame, and by RTSP only for one without a delimiter.
func repeatSets(chosen []Stream) string {
	i := slices.IndexFunc(chosen, func(s Stream) bool { return s.Type == "Video" && !s.Cover })
	if i < 0 || chosen[i].Codec != "h264" && chosen[i].Codec != "hevc" {
		return "dump_extra,"
	}
	return chosen[i].Codec + "_mp4toannexb,dump_extra,"
}

// Relay returns the arguments with which FFmpeg passes on the bytes of an srt:// input as they are.
func (in *Input) Relay() []string {
	own := in.source[len(options(SRT)):]
	return slices.Concat(quietly(), []string{"-f", "data", "-raw_packet_size", "1456", "-probesize", "32", "-analyzeduration", "1"}, own,
		[]string{"-map", "0", "-c", "copy", "-f", "data", "-flush_packets", "1", "pipe:1"})
}

// Piped returns the input as FFmpeg reads it from pipe:0, with these options.
func (in Input) Piped(options ...string) Input {
	in.source = slices.Concat([]string{"-protocol_whitelist", "pipe"}, options, []string{"-i", "pipe:0"})
	return in
}

// AsHLS returns an input by HTTP that has turned out to be HLS.
func (in Input) AsHLS() Input {
	in.Kind, in.source = HLS, append([]string{"-f", "hls"}, in.source...)
	return in
}

// InRealTime returns the input as FFmpeg reads it no faster than it plays.
func (in Input) InRealTime() Input {
	in.source = append([]string{"-re"}, in.source...)
	return in
}

// From returns a file as FFmpeg reads it from the last key frame before a position.
func (in Input) From(position time.Duration) Input {
	in.source = append([]string{"-noaccurate_seek", "-ss", fmt.Sprintf("%.3f", position.Seconds())}, in.source...)
	return in
}

// several reads several inputs, as -f v4l2 -i /dev/video0 -f alsa -i hw:0. found has the streams of the first: all
// audio is encoded, and so is video that does not fit.
func (in *Input) several(inputs int, found []Stream) (args []string) {
	for i := range inputs {
		args = append(args, "-map", fmt.Sprint(i, ":V:0?"), "-map", fmt.Sprint(i, ":a?"))
	}
	if found == nil {
		args = append(args, "-c:v", "copy")
	} else {
		args = append(args, in.mezzanine()...)
	}
	return append(args, "-c:a", "aac", "-b:a", "192k")
}

// copies reports whether a stream is copied, and otherwise encoded. AAC of a file that is looped is encoded again:
// FFmpeg's aac_adtstoasc takes nothing any more after the file's first end.
func (r *Reading) copies(in *Input, s Stream, recode bool) bool {
	if r.Transport {
		return slices.Contains(transportVideo, s.Codec) || slices.Contains(transportAudio, s.Codec) && !(recode && strings.HasPrefix(s.Codec, "aac"))
	}
	return slices.Contains(mp4Video, s.Codec) || slices.Contains(mp4Audio, s.Codec) && !(in.Kind == Loop && s.Codec == "aac")
}

// choose maps each stream, to be copied or encoded.
func (r *Reading) choose(in *Input, chosen []Stream, recode bool) {
	audio, video := 0, false
	for _, s := range chosen {
		source := s.specifier()
		switch {
		case s.Type == "Video" && !s.Cover && !video:
			video = true
			r.Args = append(r.Args, "-map", source)
			if r.copies(in, s, recode) {
				r.Args = append(r.Args, "-c:v", "copy")
			} else {
				r.Args, r.Converts = append(r.Args, in.mezzanine()...), r.Transport
			}
		case s.Type == "Audio":
			r.Args = append(r.Args, "-map", source)
			option := func(name string) string { return fmt.Sprint("-", name, ":a:", audio) }
			switch {
			case !r.copies(in, s, recode): // cameras have 8 kHz, and other layouts than these need a configuration of their own
				r.Args = append(r.Args, option("c"), "aac", option("b"), "192k", option("ar"), "48000")
				if !in.has("-af", "-filter:a", "-filter_complex") {
					r.Args = append(r.Args, option("filter"), "aformat=channel_layouts=mono|stereo|5.1")
				}
			case s.Codec == "aac" && !r.Transport:
				r.Args = append(r.Args, option("c"), "copy", option("bsf"), "aac_adtstoasc")
			default:
				r.Args = append(r.Args, option("c"), "copy")
			}
			audio++
		case s.IsDVB() && r.Transport:
			r.Args = append(r.Args, "-map", source, "-c:s", "copy")
		case s.Type == "Subtitle" && slices.Contains(textThatFits, s.Codec) && len(r.Text) < maxTexts:
			r.Text = append(r.Text, s)
		}
	}
}

// mezzanine returns the options of a cheap, nearly lossless intermediate encode. The result is progressive and of even
// size, as x264 needs it here.
func (in *Input) mezzanine() []string {
	args := []string{"-c:v", "libx264", "-preset", "ultrafast", "-tune", "zerolatency", "-crf", "16", "-pix_fmt", "yuv420p",
		"-force_key_frames", "expr:gte(t,n_forced)", "-g", "600", "-sc_threshold", "0"}
	if in.Kind == Test || in.has("-vf", "-filter") { // the operator's own filters stay
		return args
	}
	return append(args, "-vf", cmp.Or(in.filter, "bwdif=mode=send_frame:deint=interlaced,crop=trunc(iw/2)*2:trunc(ih/2)*2,scale=out_range=tv"))
}

// has reports whether one of the input's options starts with one of these names. FFmpeg heeds only the last of a kind.
func (in *Input) has(names ...string) bool {
	return slices.ContainsFunc(in.source, func(word string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(word, name) })
	})
}

// fits reports whether an input with these streams is read right without knowing them.
func (r *Reading) fits(in *Input, found *Listing, chosen []Stream) bool {
	for _, s := range found.Streams {
		mapped := (s.Type == "Video" || s.Type == "Audio") && (in.Program == 0 || s.Program == in.Program)
		if mapped && !slices.Contains(chosen, s) {
			return false
		}
	}
	for _, s := range chosen {
		switch {
		case s.Type == "Audio" && !r.Transport && s.Codec != "aac",
			s.Type == "Audio" && r.Transport && !r.copies(in, s, found.Recode),
			s.Type == "Video" && !s.Cover && !r.copies(in, s, found.Recode),
			s.Type == "Subtitle" && slices.Contains(textThatFits, s.Codec):
			return false
		}
	}
	return true
}

// Clock returns a test pattern with the time in it, in UTC: at is that of the first frame.
func (in Input) Clock(at time.Time) Input {
	const text = `,drawtext=text='%%{pts\:gmtime\:%.3f\:%%H\\\:%%M\\\:%%S} UTC':fontsize=h/10:fontcolor=white:box=1:boxcolor=black@0.6:boxborderw=6:x=(w-tw)/2:y=h-th-12`
	at = at.UTC()
	in.source = slices.Clone(in.source)
	in.source[slices.Index(in.source, "-i")+1] += fmt.Sprintf(text, at.Sub(at.Truncate(24*time.Hour)).Seconds())
	return in
}
