package apps

import (
	"regexp"
	"slices"
	"strings"

	"weir/internal/protocol/lineup"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
)

// Lists name HLS in MPEG-TS, which suits most apps, and an app may fetch its list under another name than its player
// has. So the form is chosen when the player requests a title.

// mp4Players are parts of the User-Agent of players that are better off with fragmented MP4. Media3, formerly ExoPlayer,
// reads only one language of a segment of MPEG-TS, and by default has the name of Android's runtime. Apple allows HEVC
// only in MP4 (HLS Authoring Specification, 1.5).
var mp4Players = []string{"AndroidXMedia3/", "ExoPlayerLib/", "Dalvik/", "AppleCoreMedia/"}

// titleInTS matches the multivariant playlist of a title or span. A player that has begun with it keeps its renditions.
var titleInTS = regexp.MustCompile(`^(?:/[ts]/[\w.~=-]+)?/(?:(live)|vod)/[\w.-]+/(@[\w-]+/)?ts\.m3u8$`)

// betterForm returns the path that the player of a request should get in place of a path; "": that one suits it.
func betterForm(req *web.Request, path string) string {
	dir, isTS := strings.CutSuffix(path, "/"+progressive.Playlist)
	if !isTS || !prefersMP4(req.Header.Get("User-Agent")) {
		return ""
	}
	switch m := titleInTS.FindStringSubmatch(path); {
	case m == nil:
		return ""
	case m[1] != "" && m[2] == "":
		return dir + "/steady.m3u8"
	}
	return dir + "/index.m3u8"
}

func prefersMP4(agent string) bool {
	return slices.ContainsFunc(mp4Players, func(name string) bool { return strings.Contains(agent, name) })
}

// outputFormats returns the formats that the Xtream Codes API offers a viewer. An encrypted channel has no endless
// MPEG-TS, and Media3 fails where a URL in .ts leads to a playlist. l may be nil.
func (v *Viewer) outputFormats(l *lineup.Lineup) []string {
	if l != nil && slices.ContainsFunc(l.Channels, func(e *lineup.Entry) bool { return e.Encrypted && v.Lists(e) }) {
		return []string{"m3u8"}
	}
	return []string{"m3u8", "ts"}
}
