package playlist

import (
	"math"
	"slices"
	"strconv"
	"time"

	"weir/internal/format/m3u8/syntax"
)

// Append appends the playlist's text to dst and returns it. It allocates only to grow dst. Any
// Media can be rendered and parsed again: what cannot be written (a quote in a URI, a control
// character in a title) is escaped or replaced.
func (m *Media) Append(dst []byte) []byte {
	dst = append(dst, "#EXTM3U\n"...)
	if v := max(m.Version, m.minimum()); v > 1 {
		dst = appendLine(dst, "#EXT-X-VERSION:", uint64(v))
	}
	dst = appendLine(dst, "#EXT-X-TARGETDURATION:", uint64(m.target()))
	dst = m.Control.append(dst)
	if d := whole(m.PartTarget); d > 0 {
		dst = append(appendSeconds(append(dst, "#EXT-X-PART-INF:PART-TARGET="...), d), '\n')
	}
	dst = appendLine(dst, "#EXT-X-MEDIA-SEQUENCE:", m.MediaSequence)
	if m.DiscontinuitySequence > 0 || m.EmitDiscontinuitySequence {
		dst = appendLine(dst, "#EXT-X-DISCONTINUITY-SEQUENCE:", m.DiscontinuitySequence)
	}
	if m.Type == Event || m.Type == VOD {
		dst = append(dst, "#EXT-X-PLAYLIST-TYPE:"...)
		dst = append(append(dst, m.Type...), '\n')
	}
	if m.IndependentSegments {
		dst = append(dst, "#EXT-X-INDEPENDENT-SEGMENTS\n"...)
	}
	dst = m.Start.append(dst)
	if m.IFramesOnly {
		dst = append(dst, "#EXT-X-I-FRAMES-ONLY\n"...)
	}
	for i := range m.DateRanges {
		if d := &m.DateRanges[i]; d.Check() == nil {
			dst = d.append(dst)
		}
	}
	var now inForce
	if m.Skip != nil {
		dst = m.Skip.append(dst)
		now.key = &unsaid
	}
	for i := range m.Segments {
		dst = now.appendSegment(dst, &m.Segments[i], !m.EndList)
	}
	if !m.EndList {
		dst = m.appendComing(dst, &now)
	}
	for i := range m.Reports {
		dst = m.Reports[i].append(dst)
	}
	if m.EndList {
		dst = append(dst, "#EXT-X-ENDLIST\n"...)
	}
	return dst
}

// Literal returns text in which no player finds a variable: "{$" gets a fullwidth dollar sign. The
// Append methods write all text so.
func Literal(text string) string { return syntax.Literal(text) }

// target returns EXT-X-TARGETDURATION: "The EXTINF duration of each Media Segment in the Playlist
// file, when rounded to the nearest integer, MUST be less than or equal to the Target Duration"
// (HLSbis 4.4.3.1).
func (m *Media) target() int {
	if m.TargetDuration > 0 {
		return m.TargetDuration
	}
	n := 1
	for i := range m.Segments {
		n = max(n, int(m.Segments[i].Duration.Round(time.Second)/time.Second))
	}
	return n
}

// inForce has the tags written so far that apply to what follows.
type inForce struct {
	key     *Key
	section *Map
	bitrate int
}

// appendSegment writes a complete segment, with its parts if they are listed.
func (now *inForce) appendSegment(dst []byte, s *Segment, parts bool) []byte {
	dst = now.appendHead(dst, s)
	if parts {
		dst = appendParts(dst, s.Parts)
	}
	if s.Gap || s.URI == "" {
		dst = append(dst, "#EXT-X-GAP\n"...)
	}
	if s.ByteRange != nil {
		dst = append(dst, "#EXT-X-BYTERANGE:"...)
		dst = append(appendRange(dst, *s.ByteRange), '\n')
	}
	dst = append(dst, "#EXTINF:"...)
	dst = append(appendSeconds(dst, s.Duration), ',')
	dst = append(syntax.AppendText(dst, s.Title), '\n')
	return append(syntax.AppendURI(dst, nonEmpty(s.URI)), '\n')
}

// appendHead writes what a segment's parts need to be played. "If an EXT-X-PROGRAM-DATE-TIME
// [...] applies to a Parent Segment, it MUST appear before the first EXT-X-PART tag" of it,
// and so must DISCONTINUITY, KEY and MAP (HLSbis 4.4.4.9).
func (now *inForce) appendHead(dst []byte, s *Segment) []byte {
	if s.Discontinuity {
		dst = append(dst, "#EXT-X-DISCONTINUITY\n"...)
	}
	// After a discontinuity the section is named again even if it is the same:
	// that is allowed, and some players (Chromium's own among them) begin anew
	// there and want to read it.
	if s.Map != nil && (s.Discontinuity || !s.Map.equal(now.section)) {
		dst = now.appendKeys(dst, s.Map.Key)
		dst = append(dst, `#EXT-X-MAP:URI="`...)
		dst = append(syntax.AppendURI(dst, nonEmpty(s.Map.URI)), '"')
		if s.Map.ByteRange != nil {
			dst = append(dst, `,BYTERANGE="`...)
			dst = append(appendRange(dst, *s.Map.ByteRange), '"')
		}
		dst = append(dst, '\n')
		now.section = s.Map
	}
	dst = now.appendKeys(dst, s.Key)
	if !s.ProgramDateTime.IsZero() {
		dst = append(dst, "#EXT-X-PROGRAM-DATE-TIME:"...)
		dst = append(s.ProgramDateTime.UTC().AppendFormat(dst, dateLayout), '\n')
	}
	if s.Bitrate > 0 && s.Bitrate != now.bitrate {
		dst = appendLine(dst, "#EXT-X-BITRATE:", uint64(s.Bitrate))
		now.bitrate = s.Bitrate
	}
	return appendMarks(dst, s.Marks)
}

// appendKeys writes the tags that make want apply.
func (now *inForce) appendKeys(dst []byte, want *Key) []byte {
	if want.equal(now.key) {
		return dst
	}
	if want == nil || !want.replaces(now.key) {
		dst = append(dst, "#EXT-X-KEY:METHOD=NONE\n"...)
	}
	now.key = want
	if want == nil {
		return dst
	}
	dst = want.append(dst, "#EXT-X-KEY")
	for i := range want.Also {
		dst = want.Also[i].append(dst, "#EXT-X-KEY")
	}
	return dst
}

func (k *Key) append(dst []byte, tag string) []byte {
	dst = append(append(dst, tag...), ":METHOD="...)
	if isEnumerated(k.Method) && k.Method != "NONE" {
		dst = append(dst, k.Method...)
	} else {
		dst = append(dst, "UNKNOWN"...) // it must not be taken for unencrypted
	}
	dst = append(dst, `,URI="`...)
	dst = append(syntax.AppendURI(dst, nonEmpty(k.URI)), '"')
	if isHex(k.KeyID) {
		dst = append(append(dst, ",KEYID="...), k.KeyID...)
	}
	if isHex(k.IV) {
		dst = append(append(dst, ",IV="...), k.IV...)
	}
	dst = syntax.AppendQuoted(dst, "KEYFORMAT", k.KeyFormat)
	dst = syntax.AppendQuoted(dst, "KEYFORMATVERSIONS", k.KeyFormatVersions)
	return append(dst, '\n')
}

// equal compares what is written; nil is no key.
func (k *Key) equal(o *Key) bool {
	if k == o || k == nil || o == nil {
		return k == o
	}
	same := func(a, b Key) bool {
		return a.Method == b.Method && a.URI == b.URI && a.IV == b.IV && a.KeyID == b.KeyID &&
			a.KeyFormat == b.KeyFormat && a.KeyFormatVersions == b.KeyFormatVersions
	}
	return same(*k, *o) && slices.EqualFunc(k.Also, o.Also, same)
}

// replaces reports whether writing k ends all of old: a tag only ends keys of the same format.
func (k *Key) replaces(old *Key) bool {
	if old == nil {
		return true
	}
	has := func(format string) bool {
		if k.format() == format {
			return true
		}
		for i := range k.Also {
			if k.Also[i].format() == format {
				return true
			}
		}
		return false
	}
	for i := range old.Also {
		if !has(old.Also[i].format()) {
			return false
		}
	}
	return has(old.format())
}

// equal compares what is written; nil is no section.
func (m *Map) equal(o *Map) bool {
	if m == o || m == nil || o == nil {
		return m == o
	}
	if (m.ByteRange == nil) != (o.ByteRange == nil) || m.ByteRange != nil && *m.ByteRange != *o.ByteRange {
		return false
	}
	return m.URI == o.URI && m.Key.equal(o.Key)
}

// nonEmpty replaces an empty URI, since a line needs one.
func nonEmpty(uri string) string {
	if uri == "" {
		return "none"
	}
	return uri
}

func appendLine(dst []byte, tag string, n uint64) []byte {
	dst = strconv.AppendUint(append(dst, tag...), n, 10)
	return append(dst, '\n')
}

// unsaid is the key of segments of a delta update for which no tag names one.
var unsaid Key

// Next returns the number after the last complete segment.
func (m *Media) Next() uint64 { return m.First() + uint64(len(m.Segments)) }

// First returns the number of the first element of Segments. In a delta update it is not
// MediaSequence.
func (m *Media) First() uint64 {
	if m.Skip != nil {
		return m.MediaSequence + m.Skip.Segments
	}
	return m.MediaSequence
}

// Last returns the end of the playlist as rendition reports have it: the number of the last
// segment, or of the one that the last part belongs to, and its last part, -1 if it has none. ok is
// false for an empty playlist.
func (m *Media) Last() (msn uint64, part int64, ok bool) {
	if p := m.open(); p != nil {
		return m.Next(), int64(len(p.Parts)) - 1, true
	}
	n := len(m.Segments)
	if n == 0 {
		return 0, -1, false
	}
	return m.Next() - 1, int64(len(m.Segments[n-1].Parts)) - 1, true
}

// open returns the incomplete segment after Segments, if any of it is rendered.
func (m *Media) open() *Segment {
	if m.EndList || m.Partial == nil || len(m.Partial.Parts) == 0 {
		return nil
	}
	return m.Partial
}

// appendComing writes what follows the last complete segment.
func (m *Media) appendComing(dst []byte, now *inForce) []byte {
	if p := m.open(); p != nil {
		dst = appendParts(now.appendHead(dst, p), p.Parts)
	} else if m.NextKey != nil && len(m.Hints) > 0 {
		dst = now.appendKeys(dst, m.NextKey)
	}
	for i := range m.Hints {
		dst = m.Hints[i].append(dst)
	}
	return dst
}

func (c *Control) append(dst []byte) []byte {
	if c == nil || !c.says() {
		return dst
	}
	dst = append(dst, "#EXT-X-SERVER-CONTROL:"...)
	if c.CanBlockReload {
		dst = append(dst, "CAN-BLOCK-RELOAD=YES"...)
	}
	dst = appendLength(dst, "CAN-SKIP-UNTIL=", c.CanSkipUntil)
	if c.CanSkipDateRanges {
		dst = append(comma(dst), "CAN-SKIP-DATERANGES=YES"...)
	}
	dst = appendLength(dst, "HOLD-BACK=", c.HoldBack)
	dst = appendLength(dst, "PART-HOLD-BACK=", c.PartHoldBack)
	return append(dst, '\n')
}

// says reports whether any attribute of c is rendered.
func (c *Control) says() bool {
	return c.CanBlockReload || c.CanSkipDateRanges || whole(c.CanSkipUntil) > 0 || whole(c.HoldBack) > 0 || whole(c.PartHoldBack) > 0
}

// whole is d as it is rendered: in microseconds, or not at all.
func whole(d time.Duration) time.Duration { return max(0, d.Round(time.Microsecond)) }

// comma appends a comma before each attribute but the first.
func comma(dst []byte) []byte {
	if dst[len(dst)-1] == ':' {
		return dst
	}
	return append(dst, ',')
}

func appendLength(dst []byte, name string, d time.Duration) []byte {
	if whole(d) == 0 {
		return dst
	}
	return appendSeconds(append(comma(dst), name...), d)
}

func appendParts(dst []byte, parts []Part) []byte {
	for i := range parts {
		p := &parts[i]
		dst = appendSeconds(append(dst, "#EXT-X-PART:DURATION="...), p.Duration)
		dst = append(dst, `,URI="`...)
		dst = append(syntax.AppendURI(dst, nonEmpty(p.URI)), '"')
		if p.Independent {
			dst = append(dst, ",INDEPENDENT=YES"...)
		}
		if p.ByteRange != nil {
			dst = append(dst, `,BYTERANGE="`...)
			dst = append(appendRange(dst, *p.ByteRange), '"')
		}
		if p.Gap || p.URI == "" {
			dst = append(dst, ",GAP=YES"...)
		}
		dst = append(dst, '\n')
	}
	return dst
}

func (h *Hint) append(dst []byte) []byte {
	dst = append(dst, "#EXT-X-PRELOAD-HINT:TYPE="...)
	if h.Map {
		dst = append(dst, "MAP"...)
	} else {
		dst = append(dst, "PART"...)
	}
	dst = append(dst, `,URI="`...)
	dst = append(syntax.AppendURI(dst, nonEmpty(h.URI)), '"')
	if h.Start > 0 {
		dst = strconv.AppendInt(append(dst, ",BYTERANGE-START="...), h.Start, 10)
	}
	if h.Length >= 0 {
		dst = strconv.AppendInt(append(dst, ",BYTERANGE-LENGTH="...), h.Length, 10)
	}
	return append(dst, '\n')
}

func (r *Report) append(dst []byte) []byte {
	dst = append(dst, `#EXT-X-RENDITION-REPORT:URI="`...)
	dst = append(syntax.AppendURI(dst, nonEmpty(r.URI)), '"')
	dst = strconv.AppendUint(append(dst, ",LAST-MSN="...), r.LastMSN, 10)
	if r.LastPart >= 0 {
		dst = strconv.AppendInt(append(dst, ",LAST-PART="...), r.LastPart, 10)
	}
	return append(dst, '\n')
}

func (s *Skip) append(dst []byte) []byte {
	dst = strconv.AppendUint(append(dst, "#EXT-X-SKIP:SKIPPED-SEGMENTS="...), s.Segments, 10)
	if s.Removed != nil {
		dst = append(dst, `,RECENTLY-REMOVED-DATERANGES="`...)
		from := len(dst)
		for _, id := range s.Removed {
			if id == "" || !isQuotable(id) {
				continue // it was never in a playlist
			}
			if len(dst) > from {
				dst = append(dst, '\t') // "a tab (0x9) delimited list"
			}
			dst = append(dst, Literal(id)...)
		}
		dst = append(dst, '"')
	}
	return append(dst, '\n')
}

// dateLayout is RFC 3339 with milliseconds; times are brought to UTC first.
const dateLayout = "2006-01-02T15:04:05.000Z"

// enumeratedByte reports whether c can be written in a value without quotes.
func enumeratedByte(c byte) bool { return c > 0x20 && c < 0x7f && c != '"' && c != ',' }

// appendSeconds appends d in seconds with up to six decimals, but at least three, so that the
// EXT-X-VERSION does not depend on the segments listed.
func appendSeconds(dst []byte, d time.Duration) []byte {
	us := uint64(max(0, d.Round(time.Microsecond)).Microseconds())
	dst = strconv.AppendUint(dst, us/1e6, 10)
	dst = append(dst, '.')
	rest, digits := us%1e6, uint64(100000)
	for n := 0; n < 3 || rest > 0; n++ {
		dst = append(dst, '0'+byte(rest/digits))
		rest %= digits
		digits = max(1, digits/10)
	}
	return dst
}

func appendRange(dst []byte, r ByteRange) []byte {
	dst = strconv.AppendInt(dst, max(0, r.Length), 10)
	dst = append(dst, '@')
	return strconv.AppendInt(dst, max(0, r.Offset), 10)
}

func roundFrameRate(f float64) float64 {
	if !(f > 0 && f <= 1e6) {
		return 0
	}
	return math.Round(f*1000) / 1000
}
