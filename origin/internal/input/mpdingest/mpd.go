// Package mpdingest reads the DASH manifests that encoders push, for the names of media files in them.
//
// It looks at no times: those of the media are used. An MPD costs a time that is linear in its
// length, whatever stands in it, and names no file outside its channel.
package mpdingest

import (
	"fmt"
	"path"
	"strings"
	"time"

	"weir/internal/format/dash"
	"weir/origin/internal/input/paths"
)

// Bounds of a pushed MPD. FFmpeg's has 3 KB for four renditions.
const (
	maxMPD             = 1 << 20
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
	kind            string        // "": not stated
	Language        string        // as the MPD has it
	bandwidth       int64         // bits a second; 0: not stated
	SegmentDuration time.Duration // about; 0: not stated
	init            dash.Template
	media           dash.Template
}

// Parse reads an MPD pushed at path. Representations without a SegmentTemplate that names their
// media, or whose files would lie outside the channel, are left out.
func Parse(channel, path string, text []byte) (*Manifest, error) {
	if len(text) > maxMPD {
		return nil, fmt.Errorf("an MPD of %d bytes, at most %d are read", len(text), maxMPD)
	}
	mpd, err := dash.Read(text)
	if err != nil {
		return nil, err
	}
	m := &Manifest{Static: mpd.Type == "static"}
	for _, p := range mpd.Periods {
		for i := range p.Representations {
			m.add(channel, path, &p.Representations[i])
		}
	}
	return m, nil
}

// add takes in a representation. A later one of the same id replaces the earlier:
// "single Period" (DASH-IF Ingest 1.2).
func (m *Manifest) add(channel, path string, of *dash.Representation) {
	r := Representation{id: of.ID, kind: of.Kind, Language: of.Language, bandwidth: of.Bandwidth}
	if of.SegmentDuration <= maxSegment {
		r.SegmentDuration = of.SegmentDuration
	}
	resolve := func(url string) string {
		p, err := paths.Resolve(channel, path, url)
		if err != nil {
			return ""
		}
		return p
	}
	var ok bool
	if r.media, ok = of.Template(of.Media, resolve); !ok || len(r.media.Fields) == 0 {
		return
	}
	if r.init, ok = of.Template(of.Init, resolve); !ok || len(r.init.Fields) > 0 {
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
	s := r.media.Literals[0]
	for _, l := range r.media.Literals[1:] {
		s += "*" + l
	}
	return s
}

// InitPath is where the init segment of the representation is pushed; "": its template does not say.
func (r *Representation) InitPath() string {
	if r.init.Literals == nil {
		return ""
	}
	return r.init.Literals[0]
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
		if _, ok := r.init.Match(path); ok {
			return File{Representation: r, Init: true}
		}
		if n, ok := r.media.Match(path); ok {
			return File{Representation: r, Number: n}
		}
	}
	return File{}
}

// Playlist returns what the rendition of an MPD is called, as the path of a playlist: the
// part of its files' names that is the same for all and no word for what they are, so that
// FFmpeg's chunk-stream0-00001.m4s is of stream0, and video1/1.m4s of video1.
func (r *Representation) Playlist() string {
	dir, file := path.Split(r.media.Literals[0])
	for _, word := range []string{"chunk", "segment", "seg", "media"} {
		if rest, ok := strings.CutPrefix(file, word); ok && (rest == "" || strings.ContainsRune("-_.", rune(rest[0]))) {
			file = rest
			break
		}
	}
	file = strings.Trim(file, "-_.")
	switch {
	case file != "":
		return dir + file + ".m3u8"
	case r.id != "" && strings.HasSuffix(dir, r.id+"/"):
		return strings.TrimSuffix(dir, "/") + ".m3u8"
	}
	return dir + r.id + ".m3u8"
}
