// Package dash reads the DASH manifests that encoders push, for the names of media files in them.
//
// It looks at no times: those of the media are used. An MPD costs a time that is linear in its
// length, whatever stands in it, and names no file outside its channel.
package dash

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"weir/internal/cmaf"
)

// Bounds of a pushed MPD. FFmpeg's has 3 KB for four renditions.
const (
	maxMPD             = 1 << 20
	maxMPDDepth        = 16
	maxRepresentations = 64
	maxSegment         = time.Minute // a template that says more is not believed
)

// A Manifest says which files make which rendition (DASH-IF Ingest 1.2, ISO 23009-1 5.3.9.4.4).
type Manifest struct {
	Representations []Representation
	Static          bool // the presentation has ended
}

// A Representation is a rendition of an MPD.
type Representation struct {
	id              string
	kind            string        // [cmaf.Video], [cmaf.Audio] or [cmaf.Text]; "": not stated
	Language        string        // as the MPD has it
	bandwidth       int64         // bits a second; 0: not stated
	SegmentDuration time.Duration // about; 0: not stated
	init            template
	media           template
}

// mpdScope is what an element says or inherits.
type mpdScope struct {
	element         string
	rep             Representation
	init, media     string // of SegmentTemplate
	duration, scale uint64 // likewise; 0: not stated
}

// ErrSyntax is returned for what is not an MPD.
var ErrSyntax = errors.New("this is no MPD")

// Parse reads an MPD pushed at path. Elements are known by their local names, whatever
// namespace they are in. There are no entities but those of XML itself, and no document type:
// so it costs a time that is linear in its bytes. Representations without a SegmentTemplate that
// names their media, or whose files would lie outside the channel, are left out.
func Parse(channel, path string, text []byte) (*Manifest, error) {
	if len(text) > maxMPD {
		return nil, fmt.Errorf("an MPD of %d bytes, at most %d are read", len(text), maxMPD)
	}
	d := xml.NewDecoder(bytes.NewReader(text))
	m := &Manifest{}
	var open []mpdScope
	rooted := false
	for {
		t, err := d.RawToken()
		if err == io.EOF {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrSyntax, err)
		}
		switch t := t.(type) {
		case xml.Directive:
			return nil, fmt.Errorf("%w: it has a document type", ErrSyntax)
		case xml.StartElement:
			if len(open) == 0 && (rooted || t.Name.Local != "MPD") {
				return nil, ErrSyntax
			}
			if len(open) == maxMPDDepth {
				return nil, fmt.Errorf("an MPD with elements more than %d deep", maxMPDDepth)
			}
			if !rooted {
				m.Static = isStatic(t)
			}
			rooted = true
			open = append(open, enter(open, t))
		case xml.EndElement:
			if len(open) == 0 || open[len(open)-1].element != t.Name.Local {
				return nil, ErrSyntax
			}
			s := open[len(open)-1]
			open = open[:len(open)-1]
			if s.element == "Representation" {
				m.add(channel, path, s)
			}
		}
	}
	if len(open) > 0 || !rooted {
		return nil, fmt.Errorf("%w: it is cut", ErrSyntax)
	}
	return m, nil
}

// enter returns the scope of an element: what the one around it says, and its own. What a
// SegmentTemplate says goes to the one around it, for those that follow there.
func enter(open []mpdScope, t xml.StartElement) mpdScope {
	var s mpdScope
	if len(open) > 0 {
		s = open[len(open)-1]
	}
	s.element = t.Name.Local
	switch s.element {
	case "SegmentTemplate":
		around := &open[len(open)-1]
		for _, a := range t.Attr {
			switch a.Name.Local {
			case "initialization":
				around.init = a.Value
			case "media":
				around.media = a.Value
			case "duration":
				around.duration, _ = strconv.ParseUint(a.Value, 10, 64)
			case "timescale":
				around.scale, _ = strconv.ParseUint(a.Value, 10, 32)
			}
		}
	case "MPD", "Period", "AdaptationSet", "Representation":
		for _, a := range t.Attr {
			s.say(a)
		}
	}
	return s
}

func (s *mpdScope) say(a xml.Attr) {
	switch a.Name.Local {
	case "id":
		s.rep.id = ""
		if s.element == "Representation" {
			s.rep.id = a.Value
		}
	case "contentType":
		s.rep.kind = kindOfType(a.Value)
	case "mimeType":
		if kind, _, _ := strings.Cut(a.Value, "/"); s.rep.kind == "" {
			s.rep.kind = kindOfType(kind)
		}
	case "lang":
		s.rep.Language = a.Value
	case "bandwidth":
		s.rep.bandwidth, _ = strconv.ParseInt(a.Value, 10, 63) // 0 where it is none
	}
}

func kindOfType(s string) string {
	switch s {
	case "video":
		return cmaf.Video
	case "audio":
		return cmaf.Audio
	case "text":
		return cmaf.Text
	}
	return ""
}

// isStatic reports whether an MPD says of itself that it does not change any more.
func isStatic(t xml.StartElement) bool {
	for _, a := range t.Attr {
		if a.Name.Local == "type" {
			return a.Value == "static"
		}
	}
	return false
}

// segment is how long a segment lasts by what the template says.
func (s *mpdScope) segment() time.Duration {
	if d := float64(s.duration) / float64(max(1, s.scale)); d <= maxSegment.Seconds() {
		return time.Duration(d * float64(time.Second))
	}
	return 0
}

// add takes in a representation that ends. A later one of the same id replaces the earlier:
// "single Period" (DASH-IF Ingest 1.2).
func (m *Manifest) add(channel, path string, s mpdScope) {
	r := s.rep
	r.SegmentDuration = s.segment()
	var ok bool
	if r.media, ok = newTemplate(channel, path, s.media, &r); !ok || len(r.media.fields) == 0 {
		return
	}
	if r.init, ok = newTemplate(channel, path, s.init, &r); !ok || len(r.init.fields) > 0 {
		return
	}
	for i := range m.Representations {
		if m.Representations[i].id == r.id {
			m.Representations[i] = r
			return
		}
	}
	if len(m.Representations) < maxRepresentations {
		m.Representations = append(m.Representations, r)
	}
}

// Key is what the rendition of a representation is pushed as: the paths of its media with a
// star for the number.
func (r *Representation) Key() string {
	s := r.media.literals[0]
	for _, l := range r.media.literals[1:] {
		s += "*" + l
	}
	return s
}

// InitPath is where the init segment of the representation is pushed; "": its template does not say.
func (r *Representation) InitPath() string {
	if r.init.literals == nil {
		return ""
	}
	return r.init.literals[0]
}

// A File is what an MPD says of a path.
type File struct {
	Representation *Representation // nil: nothing
	Init           bool            // of the init segment
	Number         uint64          // $Number$ or $Time$ of media
}

// Find tells what is pushed at a path.
func (m *Manifest) Find(path string) File {
	if m == nil {
		return File{}
	}
	for i := range m.Representations {
		r := &m.Representations[i]
		if _, ok := r.init.match(path); ok {
			return File{Representation: r, Init: true}
		}
		if n, ok := r.media.match(path); ok {
			return File{Representation: r, Number: n}
		}
	}
	return File{}
}
