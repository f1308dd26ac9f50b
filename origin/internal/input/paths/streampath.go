package paths

import (
	"path"
	"strings"
)

// Interface 1 of DASH-IF Live Media Ingest names a publishing point
// {dir}/Streams({track}.{ext}), or {dir}/Switching({id})/Streams({track}.{ext}): all that
// there is of a track is sent to it, its init segment too.

// StreamPlaylist returns what a stream's rendition is called, as the path of the playlist that an
// encoder would push for it; ok is false where p is no publishing point of a stream.
func StreamPlaylist(p string) (playlist string, ok bool) {
	dir, file := path.Split(p)
	track, ok := strings.CutPrefix(file, "Streams(")
	if !ok {
		return "", false
	}
	if track, ok = strings.CutSuffix(track, ")"); !ok || track == "" {
		return "", false
	}
	track = strings.TrimSuffix(track, path.Ext(track))
	if up, last := path.Split(strings.TrimSuffix(dir, "/")); strings.HasPrefix(last, "Switching(") && strings.HasSuffix(last, ")") {
		dir = up
	}
	if track == "" {
		return "", false
	}
	return dir + track + ".m3u8", true
}

// IsStream reports whether all that is pushed to p is one stream.
func IsStream(p string) bool {
	_, ok := StreamPlaylist(p)
	return ok
}

// TrimExt is a path without its ending.
func TrimExt(p string) string { return strings.TrimSuffix(p, path.Ext(p)) }

// extOfPath is the ending that says what a pushed file may be.
func extOfPath(p string) string {
	if IsStream(p) {
		p = strings.TrimSuffix(p, ")")
	}
	return path.Ext(p)
}
