package transcode

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"time"

	"weir/encoder/ladder"
)

// Settings say what to make of a file. The zero value of a field is its default.
type Settings struct {
	// Ladder has the words of a channel's ladder. A single height stands for that and all below it, unless Exact is
	// set. Default: 1080p.
	Ladder  []string      `json:"ladder,omitempty"`
	Exact   bool          `json:"exact,omitempty"`
	Codec   string        `json:"codec,omitempty"`   // h264, hevc or av1; default h264
	Preset  string        `json:"preset,omitempty"`  // of x264 and x265; default veryfast
	Segment time.Duration `json:"segment,omitempty"` // 1 to 30 s; default 4 s
	Piece   time.Duration `json:"piece,omitempty"`   // of video; default 12 to 60 s, by the title's length
	// Burn names bitmap subtitles to draw into the video: a language, or a number among the file's subtitles, from 1.
	Burn string `json:"burn,omitempty"`
	// BurnIfThere makes it no error that the file has no such subtitles: Burn is meant for many files.
	BurnIfThere bool `json:"burn_if_there,omitempty"`
	// AcceptDamage makes a warning of damage that FFmpeg conceals. A file that is cut short stays an error.
	AcceptDamage bool `json:"accept_damage,omitempty"`
	// FieldRate makes a frame of each field of interlaced video, and not of each pair.
	FieldRate bool `json:"field_rate,omitempty"`
	// Loudness is what each audio track is levelled to by EBU R 128, in LUFS from -40 to -10. 0: it stays as it is.
	Loudness float64 `json:"loudness,omitempty"`
	// Surround is the codec of a second audio group, ac3 or eac3. Default: source, which makes one if the file has Dolby
	// or more than two channels.
	Surround string `json:"surround,omitempty"`
}

var presets = []string{"ultrafast", "superfast", "veryfast", "faster", "fast", "medium", "slow"}

// Check returns what is wrong with the settings, whatever the file.
func (s Settings) Check() error {
	_, err := s.complete()
	return err
}

// Continues reports whether the settings request what stored did, which may be those of an earlier release.
func (s Settings) Continues(stored Settings) bool {
	if ladder.Continues(s.Ladder, stored.Ladder) {
		s.Ladder = stored.Ladder
	}
	return reflect.DeepEqual(s, stored)
}

// complete fills in the defaults that do not depend on the file, and returns the ladder.
func (s *Settings) complete() (l ladder.Ladder, err error) {
	s.Codec, s.Preset, s.Segment = cmp.Or(s.Codec, "h264"), cmp.Or(s.Preset, "veryfast"), cmp.Or(s.Segment, 4*time.Second)
	switch {
	case !slices.Contains([]string{"h264", "hevc", "av1"}, s.Codec):
		return l, bad("codec: there is no %q, only h264, hevc and av1", s.Codec)
	case !slices.Contains(presets, s.Preset):
		return l, bad("preset: there is no %q, only %s", s.Preset, strings.Join(presets, ", "))
	case s.Segment < time.Second || s.Segment > 30*time.Second:
		return l, bad("segment: %v is not from 1s to 30s", s.Segment)
	case s.Piece < 0:
		return l, bad("piece: %v is negative", s.Piece)
	case !slices.Contains([]string{"", "source", ladder.AC3, ladder.EAC3}, s.Surround):
		return l, bad("surround: there is no %q, only source, ac3 and eac3", s.Surround)
	case s.Loudness != 0 && !(s.Loudness >= -40 && s.Loudness <= -10):
		return l, bad("loudness: %v is not from -40 to -10 LUFS: EBU R 128 has -23, and -16 suits phones", s.Loudness)
	}
	words := s.Ladder
	if len(words) == 0 {
		words, err = ladder.Expand("1080p")
	} else if _, single := ladder.Parse(words); len(words) == 1 && !s.Exact {
		if all, why := ladder.Expand(words[0]); why == nil || single != nil {
			words, err = all, why
		}
	}
	if err == nil {
		l, err = ladder.Parse(words)
	}
	if err != nil {
		return l, bad("ladder: %w", err)
	}
	l.Dolby = strings.TrimPrefix(s.Surround, "source")
	return l, nil
}
