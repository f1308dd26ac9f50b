package progressive

import "strings"

// Playlist is the name of the playlists of HLS in MPEG-TS, in the directory of a title and of each variant. Their
// segments are chunks too, which viewers request by themselves.
const Playlist = "ts.m3u8"

// SegmentPrefix begins the names of those segments.
const SegmentPrefix = prefix + "ts-"

// IsSegment reports whether a path is that of a segment that a [Playlist] lists.
func IsSegment(path string) bool {
	return strings.HasSuffix(path, ".ts") && strings.HasPrefix(nameOf(path), SegmentPrefix)
}

// IsPlaylist reports whether a path or a URI ends with [Playlist].
func IsPlaylist(path string) bool { return nameOf(path) == Playlist }

// MPEG-TS adds a header to each packet. It also has tables, clock references and padding, whatever the media's rate is.
const (
	headerShare  = 32
	paddingRate  = 160_000 // bits a second, at most
	usualPadding = 70_000
)

// GrossRate returns the bits a second that media of a rate take in MPEG-TS. 0, which is no rate, stays.
func GrossRate(net int64) int64 {
	if net <= 0 || net > 1<<50 {
		return net
	}
	return net + net/headerShare + paddingRate
}

// UsualRate is like [GrossRate], for what a stream will probably take.
func UsualRate(net int64) int64 { return net + net/headerShare + usualPadding }

// NetRate is the inverse of [GrossRate]. Viewers' limits are compared with it, so that they allow the same variants in
// every form.
func NetRate(gross int64) int64 {
	if gross <= paddingRate {
		return gross
	}
	gross -= paddingRate
	return gross - gross/(headerShare+1)
}
