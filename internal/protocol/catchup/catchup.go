// Package catchup translates the catch-up URLs that IPTV apps write for other servers into weir's own.
//
// It promises that a translated URL is on the same host, and keeps the viewer's token or link.
package catchup

import (
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"weir/internal/transport/web"
)

// unended is the length, in seconds, of a span for which an app names no end. An open span would not do, since FFmpeg
// starts that at the live edge.
const unended = 12 * 3600

// tsPlaylist is the name of HLS in MPEG-TS. An app that plays it live receives its catch-up in that form too.
const tsPlaylist = "ts.m3u8"

// Span returns the element of a path that stands for so many seconds from a start on, with a slash after it.
func Span(start, seconds int64) string {
	return "@" + strconv.FormatInt(start, 10) + "-" + strconv.FormatInt(start+seconds, 10) + "/"
}

// Shifted returns the [Span] that a query names by utc=START, as Kodi's mode "shift" writes it, and perhaps by
// utcend=END. It also returns the rest of the query. The span is "" if the query names none.
func Shifted(query string) (span, rest string) {
	var start, end int64
	var others []string
	for pair := range strings.SplitSeq(query, "&") {
		switch name, value, _ := strings.Cut(pair, "="); name {
		case "utc":
			start = unixSeconds(value)
		case "utcend":
			end = unixSeconds(value)
		case "lutc", "": // lutc is the app's clock
		default:
			others = append(others, pair)
		}
	}
	switch {
	case start == 0:
		return "", query
	case end <= start:
		end = start + unended
	}
	return Span(start, end-start), strings.Join(others, "&")
}

// unixSeconds reads a date from 2001 to 2255. It returns 0 for any other text.
func unixSeconds(text string) int64 {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= 1e9 && n < 9e9 {
		return n
	}
	return 0
}

var (
	// Flussonic has its channels at the root.
	channelFile = regexp.MustCompile(`^(/[ts]/[\w.~=-]+)?(?:/live/([\w-]+)/([\w-]+/)?|/([\w-]+)/)([\w-]+)\.(m3u8|mpd|ts)$`)
	archive     = regexp.MustCompile(`^(?:archive|index|steady|ts|video|mono)-([1-8]\d{9})-([1-9]\d{0,6}|now)$`)
	timeshift   = regexp.MustCompile(`^(?:mono-|steady-|ts-|video-)?timeshift_(?:abs-([1-8]\d{9})|rel-(\d{1,8}))$`)
)

// MayBe reports whether [Location] may translate a URL. It is quick enough for every request.
func MayBe(path, query string) bool {
	name := path[strings.LastIndexByte(path, '/')+1:]
	if name == tsPlaylist {
		return strings.Contains(query, "utc=")
	}
	if len(name) < len("index.ts") {
		return false
	}
	switch name[:6] {
	case "index.":
		return strings.Contains(query, "utc=")
	case "steady":
		return name[6] == '-' || strings.Contains(query, "utc=")
	case "archiv", "index-", "video-", "timesh":
		return true
	}
	return strings.HasPrefix(name, "mono-") || strings.HasPrefix(name, "ts-")
}

// Location returns weir's own path and query for a catch-up URL of Flussonic or Kodi, or "" if it is none.
func Location(path, query string, now time.Time) string {
	if !MayBe(path, query) {
		return ""
	}
	m := channelFile.FindStringSubmatch(path)
	if m == nil {
		return ""
	}
	prefix, channel, rendition, name, extension := m[1], m[2]+m[4], m[3], m[5], m[6]
	var span string
	if name == "index" || name == "steady" || name == "ts" {
		span, query = Shifted(query)
	} else if m := archive.FindStringSubmatch(name); m != nil && m[2] == "now" {
		span = "@" + m[1] + "/"
	} else if m != nil {
		seconds, _ := strconv.ParseInt(m[2], 10, 64) // they are digits
		span = Span(unixSeconds(m[1]), seconds)
	} else if m := timeshift.FindStringSubmatch(name); m != nil && m[1] != "" {
		span = Span(unixSeconds(m[1]), unended)
	} else if m != nil {
		ago, _ := strconv.ParseInt(m[2], 10, 64) // likewise
		span = Span(now.Unix()-ago, unended)
	}
	if span == "" {
		return ""
	}
	if query != "" {
		query = "?" + query
	}
	file := "index." + extension
	if extension == "m3u8" && (name == "ts" || strings.HasPrefix(name, "ts-")) {
		file = tsPlaylist
	}
	return prefix + "/live/" + channel + "/" + span + rendition + file + query
}

// Redirect returns the response that leads to a location. No cache keeps it, since it may have a token.
func Redirect(location string) *web.Response {
	return web.NewResponse(http.StatusFound, nil, "Location", location, "Cache-Control", "no-store")
}
