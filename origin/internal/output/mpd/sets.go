package mpd

import (
	"cmp"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"weir/internal/format/cmaf"
	"weir/internal/media"
)

const (
	roleScheme  = "urn:mpeg:dash:role:2011"
	cicpScheme  = "urn:mpeg:mpegB:cicp:"
	clearKeyID  = "e2719d58-a985-b3c9-781a-b030af78d30e"
	dolbyScheme = "tag:dolby.com,2014:dash:audio_channel_configuration:2011"
)

// A set is an AdaptationSet: representations that differ only in quality, and have one key.
type set struct {
	id int // the place of its first track in the presentation
	content
	protection *media.Protection
	lists      []*representation
}

// content is what the representations between which players switch have in common.
type content struct {
	kind, codec, videoRange          string
	language, label, characteristics string
	channels                         int
	speakers                         uint16 // of E-AC-3
	main, forced                     bool
}

func (d *document) setsOf(p *period) (sets []*set) {
	for _, r := range p.lists {
		is, protection := d.contentOf(r), r.segments[0].Protection
		i := slices.IndexFunc(sets, func(s *set) bool { return s.content == is && keyOf(s.protection) == keyOf(protection) })
		if i < 0 {
			i, sets = len(sets), append(sets, &set{id: slices.Index(d.tracks, r.track) + 1, content: is, protection: protection})
		}
		sets[i].lists = append(sets[i].lists, r)
	}
	return sets
}

func keyOf(p *media.Protection) (id media.KeyID) {
	if p != nil {
		id = p.KeyID
	}
	return id
}

var languageTag = regexp.MustCompile(`^[a-zA-Z]{1,8}(-[a-zA-Z0-9]{1,8})*$`)

func (d *document) contentOf(r *representation) content {
	lead, a := r.format.lead, r.about
	is := content{kind: r.kind, language: a.Language, label: a.Label, characteristics: a.Characteristics, forced: a.Forced}
	is.codec, _, _ = strings.Cut(lead.Codec, ".")
	switch r.kind {
	case cmaf.Video:
		is.main, is.videoRange = r.variant.Track != "", cmp.Or(r.variant.VideoRange, lead.VideoRange, "SDR")
		if is.main {
			is.label, is.language = "", d.mixedLanguage(r)
		}
	case cmaf.Audio: // the first is the main one, unless another says so
		isAudio := func(x media.Alternative) bool { return x.Kind == media.Audio && x.Group == a.Group && x.Track != "" }
		first := slices.IndexFunc(d.Alternatives, func(x media.Alternative) bool { return isAudio(x) && x.Default })
		if first < 0 {
			first = slices.IndexFunc(d.Alternatives, isAudio)
		}
		is.main, is.language = first < 0 || d.Alternatives[first].Track == r.Track, cmp.Or(a.Language, lead.Language)
		declared, _ := strconv.Atoi(strings.Split(a.Channels, "/")[0])    // 0 if it states none
		if strings.Contains(a.Channels, "/JOC") && lead.Codec == "ec-3" { // it counts objects
			declared = 0
		}
		is.channels, is.speakers = cmp.Or(declared, lead.Channels), r.format.speakers
	default:
		is.main = a.Default
	}
	is.language = strings.ReplaceAll(is.language, "_", "-")
	if !languageTag.MatchString(is.language) {
		is.language = ""
	}
	if r.kind != cmaf.Video { // DASH-IF and DVB require one
		is.language = cmp.Or(is.language, "und")
	}
	return is
}

// mixedLanguage returns the language of the audio that lies within a variant's segments.
func (d *document) mixedLanguage(r *representation) string {
	for _, a := range d.Alternatives {
		if a.Kind == media.Audio && a.Track == "" && a.Group == r.variant.Audio && len(r.format.tracks) > 1 {
			return a.Language
		}
	}
	return ""
}

func (d *document) writeSets(w *writer, p *period) {
	sets := d.setsOf(p)
	for _, s := range sets {
		d.writeSet(w, s, sets)
	}
}

func (d *document) writeSet(w *writer, s *set, all []*set) {
	w.open("AdaptationSet").number("id", int64(s.id)).attr("contentType", s.kind).attr("lang", s.language)
	if s.kind == cmaf.Text {
		w.attr("mimeType", "application/mp4")
	} else {
		w.attr("mimeType", s.kind+"/mp4")
	}
	w.attr("segmentAlignment", "true")
	if s.kind == cmaf.Video {
		s.writeLargest(w)
	}
	if w.dvb && !d.setFitsDVB(s) {
		w.attr("profiles", liveProfile)
	}
	if d.Independent || s.kind != cmaf.Video {
		w.number("startWithSAP", 1)
	}
	w.children()
	if s.speakers != 0 { // as DVB requires
		w.descriptor("AudioChannelConfiguration", dolbyScheme, fmt.Sprintf("%04X", s.speakers))
	} else if s.channels > 0 {
		w.descriptor("AudioChannelConfiguration", "urn:mpeg:dash:23003:3:audio_channel_configuration:2011", strconv.Itoa(s.channels))
	}
	writeProtection(w, s.protection)
	if transfer := map[string]string{"PQ": "16", "HLG": "18"}[s.videoRange]; transfer != "" { // ISO/IEC 23091-2, with the colours of BT.2020
		w.descriptor("SupplementalProperty", cicpScheme+"ColourPrimaries", "9")
		w.descriptor("SupplementalProperty", cicpScheme+"MatrixCoefficients", "9")
		w.descriptor("SupplementalProperty", cicpScheme+"TransferCharacteristics", transfer)
	}
	var others []string // that differ only in their keys
	for _, x := range all {
		if x != s && x.content == s.content {
			others = append(others, strconv.Itoa(x.id))
		}
	}
	if others != nil {
		w.descriptor("SupplementalProperty", "urn:mpeg:dash:adaptation-set-switching:2016", strings.Join(others, ","))
	}
	if s.label != "" {
		w.open("Label").text("Label", s.label)
	}
	d.writeCaptions(w, s.lists[0].variant.Captions)
	s.writeRoles(w)
	for _, r := range s.lists {
		d.writeRepresentation(w, r)
	}
	w.close("AdaptationSet")
}

// writeLargest adds what televisions choose a set of video by, as in section 3.2.4 of the DASH-IF's guidelines.
func (s *set) writeLargest(w *writer) {
	var width, height int
	var rate float64
	var shape string
	for _, r := range s.lists {
		x, y := r.size()
		if across, down := r.pixel(); y > height { // whose width is rounded least
			shape = ratio(x*across, y*down)
		}
		width, height, rate = max(width, x), max(height, y), max(rate, r.frameRate())
	}
	w.positive("maxWidth", width).positive("maxHeight", height).attr("maxFrameRate", frameRate(rate)).attr("par", shape)
}

// writeRoles says what a set is for, as in section 5.8.5.5 of ISO/IEC 23009-1.
func (s *set) writeRoles(w *writer) {
	has := func(characteristic string) bool {
		return slices.Contains(strings.Split(strings.ReplaceAll(s.characteristics, " ", ""), ","), characteristic)
	}
	var roles []string
	switch {
	case s.forced:
		roles = []string{"forced-subtitle"}
	case s.kind == cmaf.Text && has("public.accessibility.describes-music-and-sound"):
		roles = []string{"caption"}
	case s.kind == cmaf.Text:
		roles = []string{"subtitle"}
	case has(cmaf.Description.Characteristics()):
		w.descriptor("Accessibility", "urn:tva:metadata:cs:AudioPurposeCS:2007", "1")
		roles = []string{"description"}
	case has(cmaf.Dialogue.Characteristics()):
		w.descriptor("Accessibility", "urn:tva:metadata:cs:AudioPurposeCS:2007", "2")
		roles = []string{"enhanced-audio-intelligibility"}
	case has(cmaf.Commentary.Characteristics()):
		roles = []string{"commentary"}
	}
	if s.main {
		roles = append(roles, "main")
	} else if s.kind != cmaf.Text {
		roles = append(roles, "alternate")
	}
	for _, role := range roles {
		w.descriptor("Role", roleScheme, role)
	}
}

// writeCaptions declares the captions within the video (SCTE 214-1 section 7.2).
func (d *document) writeCaptions(w *writer, group string) {
	var cea608, cea708 []string
	for _, a := range d.Alternatives {
		if a.Kind != media.Captions || a.Group != group {
			continue
		}
		if n, ok := strings.CutPrefix(a.Service, "SERVICE"); ok {
			cea708 = append(cea708, n+"=lang:"+cmp.Or(a.Language, "und"))
		} else {
			cea608 = append(cea608, a.Service+"="+cmp.Or(a.Language, "und"))
		}
	}
	if cea608 != nil {
		w.descriptor("Accessibility", "urn:scte:dash:cc:cea-608:2015", strings.Join(cea608, ";"))
	}
	if cea708 != nil {
		w.descriptor("Accessibility", "urn:scte:dash:cc:cea-708:2015", strings.Join(cea708, ";"))
	}
}

func writeProtection(w *writer, p *media.Protection) {
	if p == nil {
		return
	}
	const name = "ContentProtection"
	w.protected = true
	w.open(name).attr("schemeIdUri", "urn:mpeg:dash:mp4protection:2011").attr("value", string(p.Scheme)).attr("cenc:default_KID", p.KeyID.UUID()).end()
	systems := p.Systems
	if len(systems) == 0 {
		w.open(name).attr("schemeIdUri", "urn:uuid:"+clearKeyID).attr("value", "ClearKey1.0").children()
		w.open("dashif:Laurl").text("dashif:Laurl", p.LicenseURL)
		w.close(name)
	}
	for _, s := range systems {
		if s.DASH == "" {
			continue
		}
		w.open(name).attr("schemeIdUri", "urn:uuid:"+s.ID).children()
		w.b = append(append(w.indented(), s.DASH...), '\n')
		if s.LicenseURL != "" && !strings.Contains(s.DASH, "Laurl") {
			w.open("dashif:Laurl").text("dashif:Laurl", s.LicenseURL)
		}
		w.close(name)
	}
}

func (d *document) writeRepresentation(w *writer, r *representation) {
	var codecs []string
	for _, t := range r.format.tracks {
		codecs = append(codecs, t.Codec)
	}
	w.open("Representation").attr("id", escapePath(r.Track)).number("bandwidth", d.bandwidth(r)).attr("codecs", strings.Join(codecs, ","))
	if r.kind == cmaf.Video {
		width, height := r.size()
		w.positive("width", width).positive("height", height).attr("sar", ratio(r.pixel())).attr("frameRate", frameRate(r.frameRate()))
	}
	if r.format.picture.Interlaced {
		w.attr("scanType", "interlaced")
	}
	w.positive("audioSamplingRate", r.format.lead.SampleRate).children()
	d.writeSegments(w, r)
	w.close("Representation")
}

// size returns the pixels of a video.
func (r *representation) size() (width, height int) {
	return cmp.Or(r.variant.Width, r.format.lead.Width), cmp.Or(r.variant.Height, r.format.lead.Height)
}

// pixel returns the shape of a video's pixels. They are square, unless it says otherwise.
func (r *representation) pixel() (across, down int) {
	if p := &r.format.picture; p.PixelWidth > 0 && p.PixelHeight > 0 {
		return int(p.PixelWidth), int(p.PixelHeight)
	}
	return 1, 1
}

// frameRate returns the frames a second of a video; 0: they are not stated.
func (r *representation) frameRate() float64 {
	if len(r.format.tracks) > 1 { // with a rate, dash.js asks the browser in a way that refuses two codecs
		return 0
	}
	return cmp.Or(r.variant.FrameRate, r.format.lead.FrameRate)
}

// ratio returns one such as 16:9, also for 854 by 480, whose width is rounded; "" if it is not known.
func ratio(across, down int) string {
	if across <= 0 || down <= 0 {
		return ""
	}
	if math.Abs(float64(across)/float64(down)*9/16-1) < 0.005 {
		return "16:9"
	}
	r := big.NewRat(int64(across), int64(down))
	return r.Num().String() + ":" + r.Denom().String()
}

// frameRate returns a rate as a whole number or a fraction; "" if it is not known.
func frameRate(rate float64) string {
	switch whole := math.Round(rate); {
	case rate <= 0:
		return ""
	case math.Abs(rate-whole) < 0.002:
		return fmt.Sprintf("%.0f", whole)
	case math.Abs(rate*1.001-whole) < 0.005:
		return fmt.Sprintf("%.0f/1001", whole*1000)
	}
	return fmt.Sprintf("%.0f/1000", rate*1000)
}
