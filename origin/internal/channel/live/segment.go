package live

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/internal/storage/seglog"
	"weir/internal/transport/web"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/output/twins"
	"weir/origin/internal/storage/dvr"
	"weir/playlist"
)

// An Init is an EXT-X-MAP whose bytes are in memory. It is named by its content.
type Init struct {
	*media.Init
	Upload *pushed.Upload
}

// NewInit returns the init segment of that name, whose bytes are those of an upload.
func NewInit(name string, up *pushed.Upload, raw []byte) *Init {
	return &Init{dvr.NewInit(name, raw, up.Tracks), up}
}

// Indexed returns it as a [dvr.Index] has it; nil for none.
func (i *Init) Indexed() *media.Init {
	if i == nil {
		return nil
	}
	return i.Init
}

// A Segment is a published segment, or a gap where its media are missing. It does not change once it is
// published, except that its media leave memory.
type Segment struct {
	Number   uint64 // media sequence number
	Timeline uint64 // discontinuity sequence number
	Epoch    string // begins its name
	Name     string
	Duration time.Duration
	Date     time.Time
	Slew     time.Duration  // as in [media.Segment]
	Init     *Init          // nil: needs none
	Upload   *pushed.Upload // nil: a gap
	KeyFrame cmaf.KeyFrame  // its frame in the I-frame playlist; Length 0: none
	Header   *web.Header
	Listed   time.Time             // when a playlist listed it first
	Start    time.Duration         // media time of its first sample
	Timed    bool                  // start is known
	Skipped  bool                  // it is a gap for a number that an origin may have used before it died
	Parts    []Part                // that it was published in; none: it was published whole
	Tags     *playlist.SegmentTags // nil: it has none

	Recorded bool                       // it is on disk, with its media if Disk is set; the publisher's
	Disk     atomic.Pointer[seglog.Ref] // where its media are on disk, once they are durable

	model    media.Segment  // set when a version lists it first
	location media.Location // of model
}

// Past returns the segment as the model has it, without its media times.
func (s *Segment) Past() media.Segment {
	var size int64
	if s.Upload != nil {
		size = s.Upload.Buffer.Size()
	}
	return media.Segment{Number: s.Number, Timeline: s.Timeline, Epoch: s.Epoch, Ext: path.Ext(s.Name), Date: s.Date, Slew: s.Slew, Duration: s.Duration,
		Size: size, Gap: s.Upload == nil, Skipped: s.Skipped, Init: s.Init.Indexed(), Tags: s.Tags}
}

// Framed reports whether the I-frame playlist has the segment. A watermarked one has its key frame at other bytes in each variant.
func (s *Segment) Framed() bool { return s.KeyFrame.Length > 0 && !twins.AreIn(s.Init.Indexed()) }

// MediaDate is [media.Segment.MediaDate].
func (s *Segment) MediaDate() time.Time { return s.Date.Add(-s.Slew) }

// A Part is a Partial Segment (HLSbis 3.2): some of the chunks of its segment, one behind the
// other. Nothing of it ever changes.
type Part struct {
	Duration    time.Duration
	From, To    int64 // its bytes in those of its segment
	Independent bool  // a decoder can start with it
	// Of is the name of the segment under which the part was listed first, if its segment got another name
	// since. The part keeps its URL.
	Of string
}

// listedUnder returns the name of the segment that the part is named after; own is that of its segment.
func (p *Part) listedUnder(own string) string { return cmp.Or(p.Of, own) }

// Renamed returns parts that keep their URLs when their segment, which has that name, gets another.
func Renamed(name string, parts []Part) []Part {
	parts = slices.Clone(parts)
	for i := range parts {
		parts[i].Of = cmp.Or(parts[i].Of, name)
	}
	return parts
}

// partMark stands between the number of a segment and that of its part in a part's name.
const partMark = ".p"

// PartName names part i of the segment of that name: {epoch}-{number}.p{i}.m4s beside
// {epoch}-{number}.m4s. It is as unique as that.
func PartName(segment string, i int) string {
	ext := path.Ext(segment)
	return strings.TrimSuffix(segment, ext) + partMark + strconv.Itoa(i) + ext
}

// A PartID identifies a part.
type PartID struct {
	Segment string // its name
	Index   int    // in it
}

func (p PartID) String() string { return PartName(p.Segment, p.Index) }

// ParsePart reads the name of a part.
func ParsePart(name string) (id PartID, ok bool) {
	stem, ext := strings.TrimSuffix(name, path.Ext(name)), path.Ext(name)
	stem, digits, ok := strings.Cut(stem, partMark)
	if !ok || digits == "" || len(digits) > 6 || digits != "0" && digits[0] == '0' {
		return PartID{}, false
	}
	n, err := strconv.ParseUint(digits, 10, 31)
	return PartID{stem + ext, int(n)}, err == nil
}

// Total returns how long parts last together.
func Total(parts []Part) (total time.Duration) {
	for i := range parts {
		total += parts[i].Duration
	}
	return total
}

// AfterFormerRuns returns the lowest timeline that can be of the same encoder run as first; 0 if the window of its
// rendition shows no restart. An encoder that restarts uses the same media times again.
func AfterFormerRuns(first *Segment, window []*Segment, format pushed.Format) (timeline uint64) {
	for _, s := range window {
		if s.Timed && s.Timeline < first.Timeline && pushed.TimeDifference(s.Start, first.Start, format.Wraps())+s.Duration/2 > 0 {
			timeline = s.Timeline + 1
		}
	}
	return timeline
}

// Beside returns the segment in another rendition's window that has the media times of first, or the one before it,
// and by how much its dates are off; nil: there is none, or first is nil. It ignores segments below timeline.
func Beside(first *Segment, timeline uint64, window []*Segment, format pushed.Format, target time.Duration) (s *Segment, off time.Duration) {
	if first == nil || !first.Timed {
		return nil, 0
	}
	for _, s := range slices.Backward(window) {
		apart := pushed.TimeDifference(s.Start, first.Start, format.Wraps())
		if s.Timed && s.Timeline >= timeline && apart < s.Duration/2 && apart > -target*3/2 && s.Listed.After(first.Listed.Add(-2*target)) {
			return s, s.Date.Sub(first.Date) - apart
		}
	}
	return nil, 0
}
