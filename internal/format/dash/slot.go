package dash

import (
	"regexp"
	"strconv"
	"strings"
)

// SlotPrefix begins the name of a segment in a channel's simple MPD.
const SlotPrefix = "slot-"

// slotName matches the timeline, the duration in seconds and the number. Each slot has one spelling.
var slotName = regexp.MustCompile(`^` + SlotPrefix + `(0|[1-9]\d{0,17})-([1-9]\d{0,2})-([1-9]\d{0,9})\.m4s$`)

// ParseSlot reads a name for which [IsSlot] is true.
func ParseSlot(name string) (timeline uint64, seconds, number int64) {
	m := slotName.FindStringSubmatch(name)
	timeline, _ = strconv.ParseUint(m[1], 10, 64) // the pattern bounds the numbers
	seconds, _ = strconv.ParseInt(m[2], 10, 64)
	number, _ = strconv.ParseInt(m[3], 10, 64)
	return timeline, seconds, number
}

// IsSlot reports whether a path is that of such a segment, also below the prefix of a route. An origin holds the request
// until the segment is whole. FFmpeg never reloads the MPD, so its viewers follow the channel by slots alone, as others do
// by playlists.
func IsSlot(path string) bool {
	name := path[strings.LastIndexByte(path, '/')+1:]
	return strings.HasPrefix(name, SlotPrefix) && !strings.HasPrefix(path, "/vod/") && slotName.MatchString(name)
}
