package transcode

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"weir/encoder/ladder"
	"weir/internal/format/language"
)

// A header is what a file says of itself, as ffprobe writes it.
type header struct {
	Format struct {
		Name     string `json:"format_name"`
		Duration string `json:"duration"`
		Tags     tags   `json:"tags"`
	} `json:"format"`
	Streams  []*stream `json:"streams"`
	Programs []struct {
		Streams []stream `json:"streams"`
	} `json:"programs"`
	Chapters []struct {
		Start string `json:"start_time"`
		Tags  tags   `json:"tags"`
	} `json:"chapters"`

	guessed bool // FFmpeg has derived the duration from a bit rate
	endless bool // it is WAV without a size, whose last packet always seems to be cut short
}

// isBroadcast reports whether the file is MPEG-TS or MPEG-PS: it has no index and no stated duration, may start and
// end in the middle of a frame, and its timestamps may jump.
func (h *header) isBroadcast() bool { return h.Format.Name == "mpegts" || h.Format.Name == "mpeg" }

// isRaw reports whether the file is video without a container, whose frames have a duration and no timestamps.
func (h *header) isRaw() bool { return h.Format.Name == "h264" || h.Format.Name == "hevc" }

// stated returns how long the file says it is; 0: it does not, and FFmpeg guesses.
func (h *header) stated(video *stream) time.Duration {
	// "If the duration cannot be determined then duration is set to all 1s" (ISO 14496-12 8.4.2.3).
	if h.guessed || slices.ContainsFunc(h.Streams, func(s *stream) bool { return s.Ticks == math.MaxUint32 }) {
		return 0
	}
	switch name, _, _ := strings.Cut(h.Format.Name, ","); name {
	case "avi": // FFmpeg shortens the duration of a file that is too small
		if video != nil && ratio(video.Rate) > 0 {
			frames, _ := strconv.ParseFloat(video.Frames, 64)
			return duration(frames * ratio(video.TimeBase))
		}
	case "matroska", "mov", "flv", "asf", "mxf", "flac":
		d, _ := parseSeconds(h.Format.Duration)
		return d
	}
	return 0
}

// programme returns the streams that belong with one: in a transport stream those of its programme.
func (h *header) programme(of *stream) []*stream {
	for _, p := range h.Programs {
		lacks := func(s *stream) bool {
			return !slices.ContainsFunc(p.Streams, func(o stream) bool { return o.Index == s.Index })
		}
		if !lacks(of) {
			return slices.DeleteFunc(slices.Clone(h.Streams), lacks)
		}
	}
	return h.Streams
}

// A stream is a track of the file.
type stream struct {
	Index       int            `json:"index"`
	Type        string         `json:"codec_type"`
	Codec       string         `json:"codec_name"`
	Profile     string         `json:"profile"`
	Level       int            `json:"level"`
	Width       int            `json:"width"`
	Height      int            `json:"height"`
	Fields      string         `json:"field_order"`
	Reorder     int            `json:"has_b_frames"`
	Rate        string         `json:"r_frame_rate"`
	TimeBase    string         `json:"time_base"`
	Frames      string         `json:"nb_frames"`
	Ticks       int64          `json:"duration_ts"`
	Channels    int            `json:"channels"`
	Layout      string         `json:"channel_layout"`
	Disposition map[string]int `json:"disposition"`
	Tags        tags           `json:"tags"`
	SideData    []struct {
		Matrix   string  `json:"displaymatrix"`
		Rotation float64 `json:"rotation"`
	} `json:"side_data_list"`
	look

	timing timing // what its packets say
}

func (s *stream) is(disposition string) bool { return s.Disposition[disposition] != 0 }

func (s *stream) isVideo() bool {
	return s.Type == "video" && !s.is("attached_pic") && !s.is("timed_thumbnails") && s.Width > 0 && s.Height > 0
}

func (s *stream) isAudio() bool { return s.Type == "audio" && s.Codec != "" && s.Channels > 0 }

// isUnmixable reports whether audio does not say which loudspeakers its channels are for, and FFmpeg has no guess.
func (s *stream) isUnmixable() bool {
	return (s.Layout == "" || s.Layout == "unknown") && s.Channels > 8 && s.Channels != 16 && s.Channels != 24
}

func (s *stream) isBitmap() bool {
	return slices.Contains([]string{"hdmv_pgs_subtitle", "dvd_subtitle", "dvb_subtitle", "xsub"}, s.Codec)
}

func (s *stream) isText() bool {
	return slices.Contains([]string{"subrip", "srt", "ass", "ssa", "webvtt", "mov_text", "text", teletextCodec}, s.Codec)
}

// isImage reports whether the stream is one image, as a cover becomes when a file is copied into another container.
func (s *stream) isImage() bool {
	return s.timing.packets == 1 && slices.Contains([]string{"mjpeg", "png", "bmp", "gif", "webp"}, s.Codec)
}

// videoInfo describes video as ladders need it.
func (s *stream) videoInfo(rate float64) *ladder.VideoInfo {
	info := &ladder.VideoInfo{Width: s.Width, Height: s.Height, Shape: ratio(s.Shape), FrameRate: rate, Codec: s.Codec, Interlaced: s.interlaced,
		Range: s.hdr(), PeakRate: s.timing.peakRate(), LargestFrame: 8 * s.timing.largest}
	if s.Codec == "h264" {
		info.Codec = map[string]string{"Baseline": "avc1.42", "Constrained Baseline": "avc1.42", "Main": "avc1.4d", "High": "avc1.64"}[s.Profile]
		if info.Codec == "" {
			info.Codec = "H.264 " + s.Profile
		}
	}
	for _, d := range s.SideData {
		info.Turned = info.Turned || d.Rotation != 0 || strings.Contains(d.Matrix, "-65536") // a mirror has no angle
		if math.Abs(math.Mod(d.Rotation, 180)) == 90 {
			info.Width, info.Height = s.Height, s.Width
			if info.Shape > 0 {
				info.Shape = 1 / info.Shape
			}
		}
	}
	return info
}

// audioInfo describes an audio track as ladders need it.
func (s *stream) audioInfo() ladder.AudioInfo {
	codec := map[string]string{"ac3": "ac-3", "eac3": "ec-3"}[s.Codec]
	if s.Codec == "aac" && (s.Profile == "LC" || strings.HasPrefix(s.Profile, "HE-AAC")) {
		codec = "mp4a.40.2"
	}
	return ladder.AudioInfo{Language: s.Tags.language(), Codec: codec, Channels: s.Channels}
}

// label returns what the file says of a track for the menus of players.
func (s *stream) label() Label {
	return Label(language.Label{Language: s.Tags.language(), Title: s.Tags.text("title", 60), Default: s.is("default"), Forced: s.is("forced"),
		Impaired: s.is("hearing_impaired") || s.is("captions"), Describes: s.is("visual_impaired") || s.is("descriptions"), Comment: s.is("comment")}.Completed(s.Type == "audio"))
}

// tags are free text, under names in any case.
type tags map[string]string

// text returns a tag as one line of at most so many characters.
func (t tags) text(name string, most int) string {
	value := t[name]
	if value == "" {
		value = t[strings.ToUpper(name)]
	}
	runes := []rune(strings.Join(strings.FieldsFunc(value, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }), " "))
	return string(runes[:min(len(runes), most)])
}

// language returns a code of ASCII letters, digits and hyphens; "": the file has none.
func (t tags) language() string {
	code, _, _ := strings.Cut(t.text("language", 35), ",") // a stream of teletext lists those of its pages
	return languageCode(code)
}

func languageCode(code string) string {
	if strings.EqualFold(code, "und") || strings.Trim(strings.ToLower(code), "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
		return ""
	}
	first, _, _ := strings.Cut(code, "-")
	return strings.ToLower(first) + code[len(first):]
}

// ratio reads 30000/1001 and 16:15; 0: it is unknown.
func ratio(s string) float64 {
	a, b, _ := strings.Cut(strings.Replace(s, ":", "/", 1), "/")
	num, _ := strconv.Atoi(a)
	den, _ := strconv.Atoi(b)
	if num <= 0 || den <= 0 {
		return 0
	}
	return float64(num) / float64(den)
}

// parseSeconds reads a time of ffprobe, which writes N/A for one that is unknown.
func parseSeconds(s string) (time.Duration, bool) {
	f, err := strconv.ParseFloat(s, 64)
	return duration(f), err == nil
}

// duration rounds seconds to microseconds, and bounds them so that the difference of two cannot overflow.
func duration(seconds float64) time.Duration {
	return time.Duration(math.Round(min(4e9, max(-4e9, seconds))*1e6)) * time.Microsecond
}
