package dvr

import (
	"strconv"
	"strings"
	"time"

	"weir/internal/cmaf"
	"weir/internal/web"
	"weir/origin/internal/response"
	"weir/playlist"
)

// A Segment is a published segment, as playlists list it.
type Segment struct {
	Number   uint64 // media sequence number
	Timeline uint64 // discontinuity sequence number
	Epoch    string // begins its name
	Ext      string // ends it
	Date     time.Time
	Duration time.Duration
	Gap      bool                  // there are no media
	Init     *Init                 // nil: it needs none
	Tags     *playlist.SegmentTags // nil: it has none
}

// An Init is an init segment (EXT-X-MAP). Segments that need the same one share the pointer.
type Init struct {
	Name   string
	Raw    []byte      // nil: it is too large to be kept on disk
	Header *web.Header // of responses with it
	Video  bool        // it has a video track, or its tracks are not known
}

// InitPrefix begins the name of every init segment, and of nothing else.
const InitPrefix = "init-"

// NewInit returns the init segment of that name, which describes the tracks.
func NewInit(name string, raw []byte, tracks []cmaf.Track) *Init {
	video := cmaf.HasVideo(tracks)
	return &Init{Name: name, Raw: raw, Header: response.MediaHeader(response.ContentType(".mp4", video), name), Video: video}
}

// Name returns the name under which the segment is published.
func (s *Segment) Name() string { return SegmentName(s.Epoch, s.Number, s.Ext) }

// SegmentName returns the name under which a segment is published. It is a function of the epoch,
// which names the publishing that the segment is from and has no hyphen, and the number.
func SegmentName(epoch string, number uint64, ext string) string {
	return segmentURI("", epoch, number, ext)
}

func segmentURI(prefix, epoch string, number uint64, ext string) string {
	b := append(append(append(make([]byte, 0, 96), prefix...), epoch...), '-') // on the stack
	return string(append(strconv.AppendUint(b, number, 10), ext...))
}

// NumberIn returns the number in the name of a segment of any epoch. The caller compares the whole name
// with that of the segment which has the number.
func NumberIn(name string) (uint64, bool) {
	epoch, rest, ok := strings.Cut(name, "-")
	if !ok || epoch == "" {
		return 0, false
	}
	digits, _, _ := strings.Cut(rest, ".")
	n, err := strconv.ParseUint(digits, 10, 64)
	return n, err == nil
}

// entry returns the segment as a playlist lists it behind another one, nil where it is the first.
// prefix begins its URIs, and named is the EXT-X-MAP in force there. Missing numbers, as where a live
// playlist began anew, are a discontinuity: the playlist counts on from its own first number.
func (s *Segment) entry(prefix string, before *Segment, named *playlist.Map) playlist.Segment {
	x := playlist.Segment{URI: segmentURI(prefix, s.Epoch, s.Number, s.Ext), Duration: s.Duration, ProgramDateTime: s.Date, Gap: s.Gap}
	x.Discontinuity = before != nil && (s.Timeline != before.Timeline || s.Number != before.Number+1)
	switch {
	case s.Init == nil:
	case named != nil && s.Init == before.Init && s.Tags == before.Tags:
		x.Map = named
	default:
		x.Map = &playlist.Map{URI: prefix + s.Init.Name}
	}
	s.Tags.Apply(&x)
	return x
}

// supersedes reports whether a segment that is dated at takes the date of the one before it, which
// was dated ahead of the clock. A segment without duration has no date to take.
func supersedes(at, before int64, lasts time.Duration) bool {
	return at < before || at == before && lasts > 0
}

// Supersedes reports whether playlists leave out an earlier segment, because s has taken its date.
func (s *Segment) Supersedes(earlier *Segment) bool {
	return supersedes(s.Date.UnixNano(), earlier.Date.UnixNano(), earlier.Duration)
}

// trimmed returns list without the gaps at its front and back.
func trimmed(list []Segment, front, back bool) []Segment {
	for front && len(list) > 0 && list[0].Gap {
		list = list[1:]
	}
	for n := len(list); back && n > 0 && list[n-1].Gap; n-- {
		list = list[:n-1]
	}
	return list
}

// rounded returns a duration in whole seconds, as EXT-X-TARGETDURATION is compared with it.
func rounded(d time.Duration) int { return int(d.Round(time.Second) / time.Second) }
