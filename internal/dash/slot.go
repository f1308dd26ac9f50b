package dash

import "strings"

// SlotPrefix begins the name of a segment in a channel's simple MPD.
const SlotPrefix = "slot-"

// IsSlot reports whether a path is that of such a segment. An origin holds the request until the segment is whole.
func IsSlot(path string) bool {
	return strings.HasPrefix(path, "/live/") && strings.HasPrefix(path[strings.LastIndexByte(path, '/')+1:], SlotPrefix)
}
