package watermark

import "strings"

// secondMark follows the directory of a track in the path of a segment's variant B.
const secondMark = "~b"

// SecondPath returns the path of variant B of the segment that playlists list at a path. That path itself is variant A's.
func SecondPath(listed string) string {
	name := max(0, strings.LastIndexByte(listed, '/'))
	return listed[:name] + secondMark + listed[name:]
}

// ListedPath is the inverse of [SecondPath]. It returns any other path as it is, with [A].
func ListedPath(path string) (listed string, _ Variant) {
	name := max(0, strings.LastIndexByte(path, '/'))
	if dir, ok := strings.CutSuffix(path[:name], secondMark); ok {
		return dir + path[name:], B
	}
	return path, A
}
