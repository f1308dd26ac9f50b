package input

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"weir/internal/format/cmaf"
)

// A Stream is one of those that FFmpeg found in an input.
type Stream struct {
	Index    int
	PID      string // in a transport stream, as 0x100
	Program  int    // of a transport stream, or the variant of HLS
	Type     string // Video, Audio, Subtitle, Data
	Codec    string
	Height   int // of video; 0: not known
	Rate     int // BANDWIDTH of its HLS variant
	Language string
	Title    string    // as the source has it
	Impaired bool      // for people who are hard of hearing
	Role     cmaf.Role // of audio
	Cover    bool      // cover art, not video
	Idle     bool      // audio that is announced and not sent, as a commentary between matches
}

var (
	streamLine = regexp.MustCompile(`Stream #0:(\d+)(?:\[([^\]]*)\])?(?:\(([A-Za-z-]{2,8})[^)]*\))?: (Video|Audio|Subtitle|Data): ([A-Za-z0-9_]+)(.*)`)
	videoSize  = regexp.MustCompile(`, [1-9]\d+x(\d+)`)
)

// parseStream reads the line in which FFmpeg describes a stream of its first input.
func parseStream(line string) (s Stream, ok bool) {
	m := streamLine.FindStringSubmatch(line)
	if m == nil {
		return s, false
	}
	s.Index, _ = strconv.Atoi(m[1])
	s.PID, s.Language, s.Type, s.Codec = m[2], m[3], m[4], m[5]
	details := m[6]
	if size := videoSize.FindStringSubmatch(details); size != nil && s.Type == "Video" {
		s.Height, _ = strconv.Atoi(size[1])
	}
	s.Cover = strings.Contains(details, "attached pic")
	s.Impaired = strings.Contains(details, "hearing impaired")
	switch {
	case s.Type != "Audio":
	case strings.Contains(details, "(visual impaired)"), strings.Contains(details, "(descriptions)"):
		s.Role = cmaf.Description
	case s.Impaired:
		s.Role = cmaf.Dialogue
	case strings.Contains(details, "(comment)"):
		s.Role = cmaf.Commentary
	}
	s.Idle = s.Type == "Audio" && !strings.Contains(details, " Hz")
	return s, true
}

// specifier names the stream for -map. In a transport stream the index depends on which programme's table FFmpeg
// happens to see first.
func (s Stream) specifier() string {
	if s.PID != "" {
		return "0:i:" + s.PID
	}
	return fmt.Sprint("0:", s.Index)
}

// IsTeletext reports whether the stream is DVB teletext.
func (s Stream) IsTeletext() bool { return s.Codec == "dvb_teletext" }

// IsDVB reports whether the stream is subtitles that a transport stream of DVB carries: teletext or bitmaps.
func (s Stream) IsDVB() bool { return s.IsTeletext() || s.Codec == "dvb_subtitle" }

// IsBitmap reports whether the stream has bitmap subtitles, which cannot become text.
func (s Stream) IsBitmap() bool {
	switch s.Codec {
	case "dvb_subtitle", "dvd_subtitle", "hdmv_pgs_subtitle", "xsub":
		return true
	}
	return false
}
