package request

import (
	"fmt"
	"strings"

	"weir/cache"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/playlist"
)

// Key returns the cache key for path and query.
func Key(path, query string) string {
	if query == "" {
		return path
	}
	return path + KeySeparator + query
}

// KeySeparator separates path and query in a cache key. No parsed path contains it, whereas a path
// may contain a "?" (%3F): "/a%3Fb" and "/a?b" are different objects.
const KeySeparator = "\n"

// Rendition returns the key of a playlist without HLS directives.
func Rendition(key string) string {
	path, query, ok := strings.Cut(key, KeySeparator)
	if !ok {
		return key
	}
	query = withoutDirectives(query)
	if query == "" {
		return path
	}
	return path + KeySeparator + query
}

func withoutDirectives(query string) string {
	if !strings.Contains(query, "_HLS_") {
		return query
	}
	var kept []string
	for pair := range strings.SplitSeq(query, "&") {
		if !strings.HasPrefix(pair, "_HLS_") {
			kept = append(kept, pair)
		}
	}
	return strings.Join(kept, "&")
}

// HasBlockingDirective reports whether a key has directives for which upstream holds the request.
func HasBlockingDirective(key string) bool { return strings.Contains(key, "_HLS_msn=") }

// ClassOf guesses the class of an object from its name, for metrics, and so that media are not
// treated as playlists.
func ClassOf(path string) cache.Class {
	dot := strings.LastIndexByte(path, '.')
	if dot < 0 {
		return cache.Other
	}
	switch path[dot+1:] { // after a dot in a directory comes a slash, so no case matches
	case "m3u8", "m3u", "mpd":
		return cache.Playlist
	case "mp4", "m4v", "m4a", "cmfv", "cmfa", "cmft":
		if strings.Contains(nameOf(path), "init") {
			return cache.Init
		}
		return cache.Segment
	case "mkv":
		if nameOf(path) == progressive.Matroska {
			return cache.Segment
		}
	case "vtt":
		if nameOf(path) == ThumbnailsName {
			return cache.Other
		}
		return cache.Segment
	case "ts", "m4s", "aac", "mp3", "ac3", "ec3", "webvtt", "m2ts":
		return cache.Segment
	}
	return cache.Other
}

func nameOf(path string) string { return path[strings.LastIndexByte(path, '/')+1:] }

// IsMPD reports whether a path is that of an MPD, which counts as a playlist.
func IsMPD(path string) bool { return strings.HasSuffix(path, ".mpd") }

// CMCD is the query parameter with a player's measurements (CTA-5004). It differs in every request
// and is not sent upstream.
const CMCD = "CMCD"

// Direct is the query parameter by which a player declines a redirect to a CDN. It is not sent upstream either.
const Direct = "weir_direct"

// Probe is the query parameter by which the app asks what a DVR has, which no viewer has tried to play. It is not sent
// upstream either.
const Probe = "weir_probe"

// WithoutParameter returns query without the parameters called name.
func WithoutParameter(query, name string) string {
	if !strings.Contains(query, name) {
		return query
	}
	var kept []string
	for pair := range strings.SplitSeq(query, "&") {
		if n, _, _ := strings.Cut(pair, "="); n != name {
			kept = append(kept, pair)
		}
	}
	return strings.Join(kept, "&")
}

// WithoutSpan returns the path of a live channel's file for a path with a time span (start-over and
// catch-up).
func WithoutSpan(path string) string {
	before, rest, past := strings.Cut(path, "/"+playlist.SpanMark)
	if !past {
		return path
	}
	_, after, _ := strings.Cut(rest, "/")
	return before + "/" + after
}

// IsRecorded reports whether a path is that of a recording by weir's own scheme: start-over and
// catch-up ("/live/news/@20261125T201500Z/"), or an asset ("/vod/").
func IsRecorded(path string) bool {
	return strings.HasPrefix(path, "/vod/") || strings.IndexByte(path, '@') >= 0 && strings.Contains(path, "/@")
}

// Spellings returns the paths by which a playlist may name the object with this strict reading, if
// there are several: writers of playlists percent-encode all reserved characters, or none, or do as
// encodeURIComponent or net/url. Many servers treat them as the same path.
func Spellings(plain string) (paths []string) {
	const marks, others = "!'()*", "$&+,:;=@"
	if !strings.ContainsAny(plain, marks+others+"[]") {
		return nil
	}
	for _, left := range [...]string{marks + others + "[]", marks, others, ""} {
		var b strings.Builder
		for i := 0; i < len(plain); i++ {
			if c := plain[i]; c == '%' || strings.IndexByte(marks+others+"[]", c) >= 0 && strings.IndexByte(left, c) < 0 {
				fmt.Fprintf(&b, "%%%02X", c)
			} else {
				b.WriteByte(c)
			}
		}
		if path, _, err := web.ParsePath(b.String()); err == nil {
			paths = append(paths, path)
		}
	}
	return paths
}
