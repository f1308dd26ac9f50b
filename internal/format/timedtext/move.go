package timedtext

import (
	"fmt"
	"regexp"
	"strings"
	"time"
)

var ownMap = regexp.MustCompile(`X-TIMESTAMP-MAP=LOCAL:([\d:.]+),MPEGTS:\d+`)

// Move returns a segment of weir's encoder for media times that are later by so much. Its cue times stay the media
// times, because players that are built on FFmpeg ignore X-TIMESTAMP-MAP.
func Move(segment []byte, by time.Duration) []byte {
	later := func(stamp string) time.Duration {
		at, _ := ParseStamp(stamp) // weir has written it
		return max(0, at+by)
	}
	segment = ownMap.ReplaceAllFunc(segment, func(line []byte) []byte {
		at := later(string(ownMap.FindSubmatch(line)[1]))
		return fmt.Appendf(nil, "X-TIMESTAMP-MAP=LOCAL:%s,MPEGTS:%d", Stamp(at), at.Milliseconds()*90%(1<<33))
	})
	return writtenTimes.ReplaceAllFunc(segment, func(times []byte) []byte {
		start, end, _ := strings.Cut(string(times), " --> ")
		return []byte(Stamp(later(start)) + " --> " + Stamp(later(end)))
	})
}
