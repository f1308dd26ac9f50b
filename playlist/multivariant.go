package playlist

import (
	"strconv"

	"weir/internal/format/m3u8/syntax"
)

// Multivariant is a multivariant playlist: the variants of a presentation, best first or in
// whichever order its author likes, and the renditions they refer to.
type Multivariant struct {
	// Version is as in Media.
	Version             int
	IndependentSegments bool
	Start               *Start // as in Media; players prefer it to those of media playlists
	Variants            []Variant
	Renditions          []Rendition
	IFrames             []IFrameVariant
	// SessionKeys and SessionData are written, and not parsed.
	SessionKeys []Key
	SessionData []SessionDatum
}

// A SessionDatum is EXT-X-SESSION-DATA with a VALUE (HLSbis 4.4.6.4).
type SessionDatum struct{ ID, Value string }

// Variant is EXT-X-STREAM-INF and its URI (HLSbis 4.4.6.2). Empty and zero fields are left
// out of the text, except Bandwidth, which is required.
type Variant struct {
	URI string
	// Bandwidth is the peak and AverageBandwidth the average, in bits a second, of the
	// dearest combination of renditions that can be played.
	Bandwidth, AverageBandwidth int64
	Codecs                      string
	Width, Height               int
	// FrameRate is the highest of any rendition, in frames a second; rendered with
	// three decimals.
	FrameRate float64
	// Audio and Subtitles name groups of Renditions; ClosedCaptions a group or "NONE".
	Audio, Subtitles, ClosedCaptions string
	Name                             string
	// VideoRange is SDR, HLG or PQ.
	VideoRange string
}

// IFrameVariant is EXT-X-I-FRAME-STREAM-INF (HLSbis 4.4.6.3): a media playlist of frames
// alone, for dragging the time bar. Empty and zero fields are left out of the text, except
// URI and Bandwidth, which are required.
type IFrameVariant struct {
	URI                         string
	Bandwidth, AverageBandwidth int64 // as in Variant, of the I-frames
	Codecs                      string
	Width, Height               int
	VideoRange                  string
}

// Rendition is EXT-X-MEDIA (HLSbis 4.4.6.1).
type Rendition struct {
	// Type is AUDIO, SUBTITLES, VIDEO or CLOSED-CAPTIONS.
	Type, GroupID, Name, Language, URI, Channels string
	// AssocLanguage is another language of the same, spoken instead of written, say.
	AssocLanguage string
	// Characteristics are uniform type identifiers (public.accessibility.describes-video),
	// separated by commas.
	Characteristics string
	// InstreamID is that of closed captions: CC1 to CC4, or SERVICE1 to SERVICE63.
	InstreamID                  string
	Default, Autoselect, Forced bool
	// Manual: AUTOSELECT=NO is said, and not only nothing. Both mean the same to players, but an origin takes an
	// encoder's silence for YES.
	Manual bool
}

// Append appends the playlist's text to dst and returns it. It allocates nothing but what
// dst lacks. A variant of either kind without a URI and a rendition without a group or with a type that
// there is not are left out: they cannot be written.
func (m *Multivariant) Append(dst []byte) []byte {
	dst = append(dst, "#EXTM3U\n"...)
	if v := max(m.Version, m.minimum()); v > 1 {
		dst = appendLine(dst, "#EXT-X-VERSION:", uint64(v))
	}
	if m.IndependentSegments {
		dst = append(dst, "#EXT-X-INDEPENDENT-SEGMENTS\n"...)
	}
	dst = m.Start.append(dst)
	for _, d := range m.SessionData {
		dst = append(syntax.AppendText(append(dst, `#EXT-X-SESSION-DATA:DATA-ID="`...), d.ID), '"')
		dst = append(syntax.AppendQuoted(dst, "VALUE", d.Value), '\n')
	}
	for _, k := range m.SessionKeys {
		for _, one := range append([]Key{k}, k.Also...) {
			dst = one.append(dst, "#EXT-X-SESSION-KEY")
		}
	}
	for i := range m.Renditions {
		dst = m.Renditions[i].append(dst)
	}
	for i := range m.Variants {
		dst = m.Variants[i].append(dst)
	}
	for i := range m.IFrames {
		dst = m.IFrames[i].append(dst)
	}
	return dst
}

func (r *Rendition) append(dst []byte) []byte {
	if r.GroupID == "" || !isRenditionType(r.Type) {
		return dst
	}
	dst = append(append(dst, "#EXT-X-MEDIA:TYPE="...), r.Type...)
	dst = syntax.AppendQuoted(dst, "GROUP-ID", r.GroupID)
	if r.Name == "" {
		dst = syntax.AppendQuoted(dst, "NAME", r.GroupID)
	} else {
		dst = syntax.AppendQuoted(dst, "NAME", r.Name)
	}
	dst = syntax.AppendQuoted(dst, "LANGUAGE", r.Language)
	dst = syntax.AppendQuoted(dst, "ASSOC-LANGUAGE", r.AssocLanguage)
	if r.Default {
		dst = append(dst, ",DEFAULT=YES"...)
	}
	// "If the DEFAULT attribute is YES, the value of AUTOSELECT MUST be YES if present."
	if r.Default || r.Autoselect {
		dst = append(dst, ",AUTOSELECT=YES"...)
	} else if r.Manual {
		dst = append(dst, ",AUTOSELECT=NO"...)
	}
	if r.Forced {
		dst = append(dst, ",FORCED=YES"...)
	}
	dst = syntax.AppendQuoted(dst, "INSTREAM-ID", r.InstreamID)
	dst = syntax.AppendQuoted(dst, "CHARACTERISTICS", r.Characteristics)
	dst = syntax.AppendQuoted(dst, "CHANNELS", r.Channels)
	if r.URI != "" {
		dst = append(dst, `,URI="`...)
		dst = append(syntax.AppendURI(dst, r.URI), '"')
	}
	return append(dst, '\n')
}

func (v *Variant) append(dst []byte) []byte {
	if v.URI == "" {
		return dst
	}
	dst = append(dst, "#EXT-X-STREAM-INF:"...)
	dst = appendStream(dst, v.Bandwidth, v.AverageBandwidth, v.Codecs, v.Width, v.Height)
	if f := roundFrameRate(v.FrameRate); f > 0 {
		dst = append(dst, ",FRAME-RATE="...)
		dst = strconv.AppendFloat(dst, f, 'f', 3, 64)
	}
	dst = appendVideoRange(dst, v.VideoRange)
	dst = syntax.AppendQuoted(dst, "AUDIO", v.Audio)
	dst = syntax.AppendQuoted(dst, "SUBTITLES", v.Subtitles)
	if v.ClosedCaptions == "NONE" {
		dst = append(dst, ",CLOSED-CAPTIONS=NONE"...)
	} else {
		dst = syntax.AppendQuoted(dst, "CLOSED-CAPTIONS", v.ClosedCaptions)
	}
	dst = syntax.AppendQuoted(dst, "NAME", v.Name)
	dst = append(dst, '\n')
	return append(syntax.AppendURI(dst, v.URI), '\n')
}

func (v *IFrameVariant) append(dst []byte) []byte {
	if v.URI == "" {
		return dst
	}
	dst = append(dst, "#EXT-X-I-FRAME-STREAM-INF:"...)
	dst = appendStream(dst, v.Bandwidth, v.AverageBandwidth, v.Codecs, v.Width, v.Height)
	dst = appendVideoRange(dst, v.VideoRange)
	dst = append(dst, `,URI="`...)
	return append(syntax.AppendURI(dst, v.URI), "\"\n"...)
}

// appendStream appends what both kinds of variant begin with.
func appendStream(dst []byte, peak, average int64, codecs string, w, h int) []byte {
	dst = append(dst, "BANDWIDTH="...)
	dst = strconv.AppendInt(dst, max(1, peak), 10)
	if average > 0 {
		dst = append(dst, ",AVERAGE-BANDWIDTH="...)
		dst = strconv.AppendInt(dst, average, 10)
	}
	dst = syntax.AppendQuoted(dst, "CODECS", codecs)
	if w > 0 && h > 0 {
		dst = append(dst, ",RESOLUTION="...)
		dst = strconv.AppendInt(dst, int64(w), 10)
		dst = append(dst, 'x')
		dst = strconv.AppendInt(dst, int64(h), 10)
	}
	return dst
}

func appendVideoRange(dst []byte, s string) []byte {
	if isEnumerated(s) {
		dst = append(append(dst, ",VIDEO-RANGE="...), s...)
	}
	return dst
}

func isRenditionType(s string) bool {
	switch s {
	case "AUDIO", "VIDEO", "SUBTITLES", "CLOSED-CAPTIONS":
		return true
	}
	return false
}
