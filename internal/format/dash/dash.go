// Package dash reads MPDs (ISO 23009-1), and rewrites them for viewers.
//
// It accepts what players accept, and treats a value that makes no sense as not stated. Time and memory are linear in
// the length of an MPD.
package dash

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/format/bom"
)

// MIMEType is the Content-Type of an MPD.
const MIMEType = "application/dash+xml"

// An MPD is one version of a manifest. It never changes. Values that it does not state are zero.
type MPD struct {
	Type      string        // "static" or "dynamic"
	Start     time.Time     // availabilityStartTime
	Published time.Time     // publishTime
	Update    time.Duration // minimumUpdatePeriod
	Delay     time.Duration // suggestedPresentationDelay
	Latency   time.Duration // the target of its ServiceDescription
	Length    time.Duration // mediaPresentationDuration
	Depth     time.Duration // timeShiftBufferDepth
	Clock     string        // URL of its time source, if that is one by http-iso
	Location  string        // where its next version is, relative to it
	Periods   []Period

	text []byte
	root *element
}

// Dynamic reports whether the MPD is that of a live stream.
func (m *MPD) Dynamic() bool { return m.Type == "dynamic" }

// A Period is a part of the presentation with its own representations.
type Period struct {
	ID              string
	Start           time.Duration // after that of the MPD
	Duration        time.Duration
	Representations []Representation
}

// A Representation is a rendition, with what it inherits from the elements around it.
type Representation struct {
	ID        string
	Kind      string // "video", "audio", "text" or "image"
	Language  string
	Bandwidth int64 // bits a second
	Height    int
	License   string // URL of the licence server
	KeyID     string // default_KID
	Protected bool   // it has ContentProtection

	// Bitrate and Height are what a limit of quality is compared with. As in HLS, the bit rate of video includes that
	// of the audio. They are 0 for what only accompanies video, and for subtitles and thumbnails.
	Bitrate int64

	Base            string        // the BaseURL, relative to the MPD
	Init, Media     string        // the templates, relative to Base
	SegmentDuration time.Duration // of a template without a timeline
	Early           time.Duration // availabilityTimeOffset
	Growing         bool          // availabilityTimeComplete is false: the last segments may not exist yet

	timescale, duration, offset, startNumber uint64
	endNumber                                uint64 // 0: there is none
	timeline                                 []run
	hasTimeline                              bool     // a new period's may be empty
	list                                     *element // SegmentList
	set, element                             *element
	codecs, mediaType                        string
	roles                                    []string
	trickMode                                bool
}

const (
	maxRepresentations = 1 << 15 // of all periods together
	maxURL             = 4 << 10
	maxRoles           = 16
	maxRuns            = 1 << 24 // of timelines and lists, counted for each representation that inherits them
)

// MayBe reports whether a text begins like XML.
func MayBe(text []byte) bool {
	return bytes.HasPrefix(bytes.TrimLeft(text, bom.Mark+" \t\r\n"), []byte("<"))
}

// Read reads an MPD. The caller must not change text afterwards.
func Read(text []byte) (*MPD, error) {
	root, err := parse(text)
	if err != nil {
		return nil, err
	}
	m := &MPD{text: text, root: root, Type: root.attr("type"), Start: date(root.attr("availabilityStartTime")), Published: date(root.attr("publishTime")),
		Update: duration(root.attr("minimumUpdatePeriod")), Delay: duration(root.attr("suggestedPresentationDelay")),
		Length: duration(root.attr("mediaPresentationDuration")), Depth: duration(root.attr("timeShiftBufferDepth")), Location: root.child("Location").value(),
		Latency: ticks(root.child("ServiceDescription").child("Latency").number("target"), 1000)}
	for _, e := range root.all("UTCTiming") {
		if m.Clock == "" && strings.Contains(e.attr("schemeIdUri"), ":utc:http-iso:") {
			m.Clock = e.attr("value")
		}
	}
	all := Representation{timescale: 1, startNumber: 1}.within(root)
	var end time.Duration
	count, runs := 0, 0
	for _, period := range root.all("Period") {
		p := Period{ID: period.attr("id"), Start: cmp.Or(duration(period.attr("start")), end), Duration: duration(period.attr("duration"))}
		inPeriod := all.within(period)
		for _, set := range period.all("AdaptationSet") {
			inSet := inPeriod.within(set)
			inSet.roles, inSet.trickMode = rolesOf(set), slices.ContainsFunc(set.children, marksTrickMode)
			for _, e := range set.all("Representation") {
				r := inSet.within(e)
				r.ID, r.set, r.element = e.attr("id"), set, e
				count, runs = count+1, runs+len(r.timeline)
				if r.list != nil {
					runs += len(r.list.children) + len(r.list.Attr)
				}
				size := max(len(r.ID)+len(r.Base)+len(r.Init)+len(r.Media), len(r.codecs)+len(r.Language))
				if count > maxRepresentations || runs > maxRuns || size > maxURL {
					return nil, fmt.Errorf("an MPD with more than %d representations, %d segments or %d bytes in a URL or a name", maxRepresentations, maxRuns, maxURL)
				}
				r.SegmentDuration = ticks(r.duration, r.timescale)
				p.Representations = append(p.Representations, r)
			}
		}
		p.grade()
		m.Periods, end = append(m.Periods, p), p.Start+p.Duration
	}
	return m, nil
}

// all returns the children of that name.
func (e *element) all(name string) (list []*element) {
	for _, c := range e.children {
		if c.Name.Local == name {
			list = append(list, c)
		}
	}
	return list
}

// Codecs returns the codecs of the representation, as in RFC 6381; "": it names none.
func (r *Representation) Codecs() string { return r.codecs }

// MediaType returns that of the representation's segments, such as video/mp4; "": it names none.
func (r *Representation) MediaType() string { return r.mediaType }

// Roles returns those of the representation's adaptation set, such as main and description (5.8.5.5).
func (r *Representation) Roles() []string { return r.roles }

// IsBeside reports whether two representations are in one adaptation set.
func (r *Representation) IsBeside(other *Representation) bool { return r.set == other.set }

// IsTrickMode reports whether the representation is only for seeking and fast forward.
func (r *Representation) IsTrickMode() bool { return r.trickMode }

// rolesOf returns the first roles of an adaptation set.
func rolesOf(set *element) (roles []string) {
	all := slices.Concat(set.all("Role"), set.all("Accessibility"))
	for _, e := range all[:min(len(all), maxRoles)] {
		role := e.attr("value")
		if strings.Contains(e.attr("schemeIdUri"), "AudioPurposeCS") { // as DVB has them
			role = map[string]string{"1": "description", "2": "enhanced-audio-intelligibility"}[role]
		}
		roles = append(roles, role)
	}
	return roles
}

func marksTrickMode(e *element) bool {
	return e.attr("schemeIdUri") == "http://dashif.org/guidelines/trickmode"
}

// within returns what holds inside an element, if r holds around it.
func (r Representation) within(e *element) Representation {
	r.codecs, r.mediaType = cmp.Or(e.attr("codecs"), r.codecs), cmp.Or(e.attr("mimeType"), r.mediaType)
	kind, _, _ := strings.Cut(e.attr("mimeType"), "/")
	if kind == "application" {
		kind = "" // it may be any
	}
	r.Kind, r.Language = cmp.Or(e.attr("contentType"), r.Kind, kind), cmp.Or(e.attr("lang"), r.Language)
	r.Bandwidth, r.Height = cmp.Or(int64(min(e.number("bandwidth"), 1<<40)), r.Bandwidth), cmp.Or(int(min(e.number("height"), 1<<20)), r.Height)
	if base := e.child("BaseURL").value(); base != "" && len(r.Base) <= maxURL {
		r.Base = join(r.Base, base)
	}
	r.list = cmp.Or(e.child("SegmentList"), r.list)
	for _, c := range e.all("ContentProtection") {
		r.License, r.KeyID = cmp.Or(r.License, c.child("Laurl").value()), cmp.Or(c.attr("default_KID"), r.KeyID)
		r.Protected = true
	}
	t := e.child("SegmentTemplate")
	if t == nil {
		return r
	}
	r.Init, r.Media = cmp.Or(t.attr("initialization"), r.Init), cmp.Or(t.attr("media"), r.Media)
	r.timescale, r.duration = cmp.Or(t.number("timescale"), r.timescale), cmp.Or(t.number("duration"), r.duration)
	r.offset = cmp.Or(t.number("presentationTimeOffset"), r.offset)
	r.endNumber = cmp.Or(t.number("endNumber"), r.endNumber)
	if t.attr("startNumber") != "" {
		r.startNumber = t.number("startNumber")
	}
	if line := t.child("SegmentTimeline"); line != nil {
		r.timeline, r.hasTimeline = line.timeline, true
	}
	r.Early = cmp.Or(duration("PT"+t.attr("availabilityTimeOffset")+"S"), r.Early)
	r.Growing = r.Growing || t.attr("availabilityTimeComplete") == "false"
	return r
}

// grade sets the Bitrate of the representations that a player chooses among by its bandwidth.
func (p *Period) grade() {
	main, audio := "audio", int64(0)
	for i := range p.Representations {
		r := &p.Representations[i]
		if r.Kind == "" && r.Height > 0 {
			r.Kind = "video"
		}
		switch {
		case r.Kind == "video":
			main = r.Kind
		case r.Kind == "audio" && (audio == 0 || r.Bandwidth < audio):
			audio = r.Bandwidth
		}
	}
	for i := range p.Representations {
		switch r := &p.Representations[i]; {
		case r.Kind != main:
			r.Height = 0
		case main == "video":
			r.Bitrate = r.Bandwidth + audio
		default:
			r.Bitrate = r.Bandwidth
		}
	}
}

// join returns a URL that is relative to base as one that is relative to what base is relative to.
func join(base, url string) string {
	if !onHost(url) || strings.HasPrefix(url, "/") && onHost(base) {
		return url
	}
	base, _, _ = strings.Cut(base, "?")
	if server := serverPart.FindString(base); server != "" && (server == base || strings.HasPrefix(url, "/")) {
		return server + "/" + strings.TrimPrefix(url, "/")
	}
	return base[:strings.LastIndexByte(base, '/')+1] + url
}

var serverPart = regexp.MustCompile(`^(\w+:)?//[^/]*`)

// date reads an xs:dateTime. One without a zone is in UTC.
func date(text string) time.Time {
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		t, _ = time.Parse(time.RFC3339, text+"Z") // the zero time stands for none
	}
	return t
}

var durationForm = regexp.MustCompile(`^P(?:(\d+)Y)?(?:(\d+)M)?(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d*)?)S)?)?$`)

// duration reads an xs:duration.
func duration(text string) (d time.Duration) {
	const day = 24 * time.Hour
	parts := durationForm.FindStringSubmatch(text)
	if parts == nil {
		return 0
	}
	for i, unit := range [...]time.Duration{365 * day, 30 * day, day, time.Hour, time.Minute, time.Second} {
		n, _ := strconv.ParseFloat(parts[i+1], 64) // 0 for a part that is left out
		d = min(d+time.Duration(min(n*float64(unit), float64(maxTime))), maxTime)
	}
	return d.Round(time.Microsecond)
}

// maxTime is so short that the sum of two durations does not overflow.
const maxTime = 100 * 365 * 24 * time.Hour

func ticks(n, timescale uint64) time.Duration {
	return time.Duration(min(float64(n)/float64(timescale)*float64(time.Second), float64(maxTime)))
}
