// Package teletext reads the subtitles that broadcasters send as teletext in MPEG-TS: ETSI EN 300 472 and
// EN 300 706.
//
// It promises to return a caption as soon as its page is complete. Unlike decoders that look only for text, it
// also reports when a page is cleared. It does not decode Arabic and Hebrew.
package teletext

import (
	"time"

	"weir/internal/format/mpegts"
)

// marked stands for each page that is marked as subtitles, where the programme map lists none.
const marked = -1

// A Caption is what a page shows from a moment on.
type Caption struct {
	Page int // index in what [Decoder.Pages] returns
	At   time.Duration
	Text string // lines of WebVTT; "": nothing
}

// A Decoder reads one stream of teletext. It is for one goroutine.
type Decoder struct {
	pages     []mpegts.Page
	now       time.Duration
	magazines [8]magazine
	kept      map[int]*screen // last content of each subtitle page, by its index in pages
	ready     []Caption
	subtitles []byte // see [Decoder.Subtitles]
}

// NewDecoder returns a Decoder for the pages that the programme map lists.
func NewDecoder(pages []mpegts.Page) *Decoder {
	if len(pages) == 0 {
		pages = []mpegts.Page{{Number: marked}}
	}
	return &Decoder{pages: pages, kept: map[int]*screen{}}
}

// Pages returns the pages with subtitles.
func (r *Decoder) Pages() []mpegts.Page { return r.pages }

// Decode reads the payload of a PES packet, whose data units each have a line, and returns the captions that it
// completes.
func (r *Decoder) Decode(at time.Duration, p []byte) []Caption {
	r.now, r.ready = at, nil
	r.subtitles = append(r.subtitles[:0], p[:min(len(p), 1)]...)
	for p = p[min(len(p), 1):]; len(p) >= 2; p = p[min(len(p), 2+int(p[1])):] {
		if plain, subtitles := p[0] == 2, p[0] == 3; (plain || subtitles) && p[1] == 44 && len(p) >= 46 {
			line := [42]byte(p[4:46])
			if r.line(&line) {
				r.subtitles = append(r.subtitles, p[:46]...)
			}
		}
	}
	return r.ready
}

// Subtitles returns the last payload with only the lines that its subtitles need, until the next Decode; nil: it had none.
// The other pages of a teletext service take some 200 kbit/s.
func (r *Decoder) Subtitles() []byte {
	if len(r.subtitles) <= 1 {
		return nil
	}
	return r.subtitles
}
