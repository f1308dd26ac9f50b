package playlist

import (
	"bytes"
	"strconv"
	"strings"

	"weir/internal/format/m3u8/syntax"
)

// multiScan is to multivariant playlists what mediaScan is to media playlists.
type multiScan struct {
	*lines
	multi *Multivariant
	feed  bytes.Buffer
	open  bool // a STREAM-INF waits for its URI
	seen  bool // there was an EXT-X-VERSION
}

func scanMultivariant(p []byte) (*multiScan, error) {
	l, err := start(p)
	if err != nil {
		return nil, err
	}
	s := &multiScan{lines: l, multi: &Multivariant{}}
	s.feed.WriteString("#EXTM3U\n")
	for {
		line, ok, err := s.next()
		if err != nil {
			return nil, err
		}
		if !ok {
			break
		}
		if line[0] != '#' {
			err = s.uri(line)
		} else if name, value := syntax.SplitTag(line); name != "" {
			err = s.tag(name, value)
		}
		if err != nil {
			return nil, err
		}
	}
	switch {
	case s.open:
		return nil, s.errorf("is the last, and the URI after EXT-X-STREAM-INF is missing")
	case len(s.multi.Variants) == 0:
		return nil, s.errorf("is the last, and there was no variant")
	}
	return s, nil
}

func (s *multiScan) uri(line string) error {
	if !s.open {
		return s.errorf("is a URI without EXT-X-STREAM-INF")
	}
	s.open = false
	s.feed.WriteString(line)
	s.feed.WriteByte('\n')
	return nil
}

func (s *multiScan) tag(name, value string) error {
	if scopeOf(name) == inMedia {
		return s.errorf("has %s, which does not belong in a multivariant playlist", name)
	}
	if s.open {
		// "The URI line is REQUIRED", and it "MUST follow" (4.4.6.2).
		return s.errorf("has %s between EXT-X-STREAM-INF and its URI", name)
	}
	switch name {
	case "EXTM3U":
		return s.errorf("has EXTM3U again")
	case "EXT-X-DEFINE":
		return s.errorf("has EXT-X-DEFINE: variables are not supported")
	case "EXT-X-INDEPENDENT-SEGMENTS":
		s.multi.IndependentSegments = true
	case "EXT-X-START":
		s.multi.Start = readStart(value)
	case "EXT-X-VERSION":
		n, err := syntax.ParseInteger(value)
		if err != nil || n < 1 || n > 1000 {
			return s.errorf("has %s:%.40q, which is not a version", name, value)
		}
		if s.seen {
			return s.errorf("has %s again", name)
		}
		s.multi.Version, s.seen = int(n), true
	case "EXT-X-STREAM-INF", "EXT-X-MEDIA", "EXT-X-I-FRAME-STREAM-INF":
		list, err := syntax.ParseAttributes(value)
		if err == nil {
			switch name {
			case "EXT-X-MEDIA":
				err = s.rendition(list)
			case "EXT-X-STREAM-INF":
				err = s.variant(list)
			default:
				err = s.iframes(list)
			}
		}
		if err != nil {
			return s.errorf("%w", err)
		}
	}
	return nil
}

func (s *multiScan) variant(list syntax.Attributes) (err error) {
	if len(s.multi.Variants) == maxVariants {
		return errTooMany("variants", maxVariants)
	}
	x, err := variantOf(list)
	if err != nil {
		return err
	}
	v := Variant{
		Bandwidth: x.Bandwidth, AverageBandwidth: x.AverageBandwidth, Codecs: x.Codecs, Width: x.Width, Height: x.Height,
		VideoRange: x.VideoRange, Audio: list.Text("AUDIO"), Subtitles: list.Text("SUBTITLES"), ClosedCaptions: list.Text("CLOSED-CAPTIONS"),
	}
	if f := list.Text("FRAME-RATE"); f != "" {
		v.FrameRate, err = strconv.ParseFloat(f, 64)
		if err != nil || !syntax.IsDecimal(f) || v.FrameRate > 1e6 {
			return syntax.ErrValue("FRAME-RATE", f)
		}
		v.FrameRate = roundFrameRate(v.FrameRate)
	}
	s.multi.Variants = append(s.multi.Variants, v)
	s.open = true
	s.feed.WriteString("#EXT-X-STREAM-INF:")
	if name := list.Text("NAME"); name != "" {
		s.feed.WriteString(`NAME="` + name + `"`)
	}
	s.feed.WriteByte('\n')
	return nil
}

func (s *multiScan) iframes(list syntax.Attributes) error {
	if len(s.multi.IFrames) == maxVariants {
		return errTooMany("I-frame variants", maxVariants)
	}
	v, err := variantOf(list)
	if err != nil {
		return err
	}
	uri, err := list.Quoted("URI")
	if err != nil {
		return err
	}
	v.URI = syntax.CleanURI(uri)
	s.multi.IFrames = append(s.multi.IFrames, v)
	return nil
}

func (s *multiScan) rendition(list syntax.Attributes) (err error) {
	if len(s.multi.Renditions) == maxRenditions {
		return errTooMany("renditions", maxRenditions)
	}
	r := Rendition{
		Type: list.Text("TYPE"), Language: list.Text("LANGUAGE"), URI: syntax.CleanURI(list.Text("URI")),
		Channels: list.Text("CHANNELS"), InstreamID: list.Text("INSTREAM-ID"),
		AssocLanguage: list.Text("ASSOC-LANGUAGE"), Characteristics: list.Text("CHARACTERISTICS"),
	}
	if !isRenditionType(r.Type) {
		return syntax.ErrValue("TYPE", r.Type)
	}
	if r.GroupID, err = list.Quoted("GROUP-ID"); err != nil {
		return err
	}
	if r.Name, err = list.Quoted("NAME"); err != nil {
		return err
	}
	if r.Default, err = list.Bool("DEFAULT"); err != nil {
		return err
	}
	if r.Autoselect, err = list.Bool("AUTOSELECT"); err != nil {
		return err
	}
	if r.Forced, err = list.Bool("FORCED"); err != nil {
		return err
	}
	r.Autoselect = r.Autoselect || r.Default
	r.Manual = !r.Autoselect && list.Has("AUTOSELECT")
	s.multi.Renditions = append(s.multi.Renditions, r)
	return nil
}

// variantOf returns what both kinds of variants have in common. The grafov parser keeps only 32 bits
// of a bandwidth.
func variantOf(l syntax.Attributes) (v IFrameVariant, err error) {
	v.Codecs = l.Text("CODECS")
	if v.Bandwidth, err = l.Integer("BANDWIDTH"); err != nil {
		return v, err
	}
	if v.Bandwidth == 0 {
		return v, syntax.ErrValue("BANDWIDTH", l.Text("BANDWIDTH"))
	}
	if v.AverageBandwidth, err = l.Integer("AVERAGE-BANDWIDTH"); err != nil {
		return v, err
	}
	if r := l.Text("RESOLUTION"); r != "" {
		w, h, _ := strings.Cut(r, "x")
		width, err1 := syntax.ParseInteger(w)
		height, err2 := syntax.ParseInteger(h)
		if err1 != nil || err2 != nil || width > 1<<20 || height > 1<<20 {
			return v, syntax.ErrValue("RESOLUTION", r)
		}
		if width > 0 && height > 0 {
			v.Width, v.Height = int(width), int(height)
		}
	}
	v.VideoRange = l.Text("VIDEO-RANGE")
	if v.VideoRange != "" && !isEnumerated(v.VideoRange) {
		return v, syntax.ErrValue("VIDEO-RANGE", v.VideoRange)
	}
	return v, nil
}
