package output

import (
	"fmt"
	"time"

	"weir/encoder/internal/subtitle"
	"weir/internal/format/timedtext"
	"weir/internal/transport/web"
	"weir/playlist"
)

// A Text has the subtitles of a rendition. It never waits.
type Text interface {
	// Segment returns a WebVTT file with those from one time to another on the stream's clock.
	Segment(from, to time.Duration) []byte
}

// textDelay is how long after the video its subtitles are published: broadcasters send video ahead of its presentation
// time, and subtitles only when they are due.
const textDelay = time.Second

// texts are the subtitles of a stream. Their segments are those of the leading track.
type texts struct {
	list  []*rendition
	spans []span // are not published yet
}

// A span is the time of a segment, and its marks of ad breaks.
type span struct {
	start, end time.Duration
	marks      []string
}

// noteTexts notes that the open segment of a track ends.
func (s *Stream) noteTexts(track int, marks []string) {
	if g := s.openSegment(track); track == s.leader && g != nil {
		s.texts.spans = append(s.texts.spans, span{g.start, g.end, marks})
	}
}

// publishTexts publishes the subtitles of all segments that have ended by then. Without any, a segment is empty.
func (s *Stream) publishTexts(until time.Duration) {
	for len(s.texts.spans) > 0 && s.texts.spans[0].end <= until {
		x := s.texts.spans[0]
		s.texts.spans = s.texts.spans[1:]
		for _, r := range s.texts.list {
			text := subtitle.Empty(x.start, x.end)
			if r.Text != nil {
				text = r.Text.Segment(x.start, x.end)
			}
			if later := s.alignment.later; later != 0 {
				text = timedtext.Move(text, later)
			}
			s.o.publishText(r, x, s.zero, text, s.segmentInfo(r, x.start))
		}
	}
}

// publishText publishes a segment of subtitles.
func (o *Output) publishText(r *rendition, x span, zero time.Time, text []byte, mark string) {
	name := fmt.Sprintf("%d.vtt", r.next())
	f := complete(r.Name+"/"+name, text)
	f.header.Set(web.MediaSeam, mark)
	r.list(playlist.Segment{URI: name, Duration: x.end - x.start, ProgramDateTime: zero.Add(x.start), Marks: x.marks})
	f.needs, f.list = r.needs, o.playlist(r, false)
	r.push(f)
}
