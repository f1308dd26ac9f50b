package dvr

import (
	"strconv"
	"strings"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/origin/internal/response"
)

// NewInit returns the init segment of that name, which describes the tracks. raw is nil if it is too large to be kept.
func NewInit(name string, raw []byte, tracks []cmaf.Track) *media.Init {
	return &media.Init{Location: media.Location{Name: name}, Tracks: tracks, Raw: raw, Header: response.MediaHeader(response.ContentType(".mp4", cmaf.HasVideo(tracks)), name)}
}

// ParseInit is NewInit for stored bytes. What cannot be parsed is served as video.
func ParseInit(name string, raw []byte) *media.Init {
	if init, err := cmaf.ParseInit(raw); err == nil {
		return NewInit(name, raw, init.Tracks)
	}
	return NewInit(name, raw, nil)
}

// SegmentName returns the name under which a segment is published.
func SegmentName(epoch string, number uint64, ext string) string {
	return (&media.Segment{Epoch: epoch, Number: number, Ext: ext}).Name()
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

// supersedes reports whether a segment that is dated at takes the date of the one before it, which
// was dated ahead of the clock. A segment without duration has no date to take.
func supersedes(at, before int64, lasts time.Duration) bool {
	return at < before || at == before && lasts > 0
}

// Supersedes reports whether playlists leave out an earlier segment, because s has taken its date.
func Supersedes(s, earlier *media.Segment) bool {
	return supersedes(s.Date.UnixNano(), earlier.Date.UnixNano(), earlier.Duration)
}

// trimmed returns list without the gaps at its front and back.
func trimmed(list []media.Segment, front, back bool) []media.Segment {
	for front && len(list) > 0 && list[0].Gap {
		list = list[1:]
	}
	for n := len(list); back && n > 0 && list[n-1].Gap; n-- {
		list = list[:n-1]
	}
	return list
}

func seconds(d time.Duration) int { return int(d / time.Second) }

// rounded returns a duration in whole seconds, as EXT-X-TARGETDURATION is compared with it.
func rounded(d time.Duration) int { return int(d.Round(time.Second) / time.Second) }
