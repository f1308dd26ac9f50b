package paths

import (
	"errors"
	"net/url"
	"path"
	"strings"
	"unicode/utf8"

	"weir/origin/internal/response"
)

// What a URI in a pushed playlist names that we do not have.
var (
	ErrOutside   = errors.New("lies outside the channel")
	ErrElsewhere = errors.New("lies on another server, and nothing is fetched from there: push segments into the channel and name them relative to the playlist (FFmpeg: without -hls_base_url)")
)

// Resolve returns the path inside the channel that uri means in the playlist at from
// (RFC 3986 5.2), without query and fragment: FFmpeg sends a query with uploads only where
// it was made to, and we tell files by path. What leads out of the channel is an error.
//
// It is more lenient than the RFC, since encoders write names of files as they are. A colon in
// the first part is one of the name: "12:30:00.ts" would have to be "./12:30:00.ts" (4.2). A
// percent sign that encodes nothing is one. And FFmpeg writes the whole URL of an upload where
// it makes directories by the clock (-strftime_mkdir) or has a -hls_base_url: what is under
// /ingest/{channel}/ there was pushed to us, whatever name we have outside.
func Resolve(channel, from, uri string) (string, error) {
	uri, _, _ = strings.Cut(uri, "#")
	uri, query, _ := strings.Cut(uri, "?")
	p, whole := withoutAuthority(uri)
	if plain, err := url.PathUnescape(p); err == nil {
		p = plain
	}
	p = FromQuery(p, query)
	if strings.HasPrefix(p, "/") || whole {
		in, ok := uploadedAs(channel, p)
		switch {
		case !ok && whole:
			return "", ErrElsewhere
		case !ok:
			return "", ErrOutside
		}
		p = in
	} else {
		p = path.Dir(from) + "/" + p
	}
	var parts []string
	for part := range strings.SplitSeq(p, "/") {
		switch part {
		case ".":
		case "..":
			if len(parts) == 0 {
				return "", ErrOutside
			}
			parts = parts[:len(parts)-1]
		default:
			parts = append(parts, part)
		}
	}
	p = strings.Join(parts, "/")
	if len(p) > MaxLength || !Clean(p) {
		return "", ErrOutside
	}
	return p, nil
}

// withoutAuthority returns the path of a URL of HTTP; whole: uri was one.
func withoutAuthority(uri string) (p string, whole bool) {
	rest := uri
	for _, scheme := range []string{"http:", "https:"} {
		if len(uri) >= len(scheme) && strings.EqualFold(uri[:len(scheme)], scheme) {
			rest = uri[len(scheme):]
		}
	}
	rest, ok := strings.CutPrefix(rest, "//")
	if !ok {
		return uri, false
	}
	_, p, _ = strings.Cut(rest, "/")
	return "/" + p, true
}

// uploadedAs returns the path inside the channel that was pushed to p.
func uploadedAs(channel, p string) (in string, ok bool) {
	if in, ok = strings.CutPrefix(p, "/ingest/"+channel+"/"); ok {
		return in, true
	}
	if p, ok = strings.CutPrefix(p, "/ingest/k/"); !ok {
		return "", false
	}
	_, p, _ = strings.Cut(p, "/") // the publisher's key
	return strings.CutPrefix(p, channel+"/")
}

// FromQuery returns the path of an upload whose file is named in the query, as OBS and other encoders
// do it for YouTube: ".../news/?cid=KEY&copy=0&file=out.m3u8" is .../news/out.m3u8.
func FromQuery(p, query string) string {
	if !strings.Contains(query, "file=") || IsPlaylist(p) || IsMPD(p) || IsMedia(p) {
		return p
	}
	for field := range strings.SplitSeq(query, "&") {
		if name, ok := strings.CutPrefix(field, "file="); ok {
			if plain, err := url.PathUnescape(name); err == nil && utf8.ValidString(plain) {
				return p[:strings.LastIndexByte(p, '/')+1] + plain
			}
		}
	}
	return p
}

// QuoteURI is quote for a URI, without what may be secret in one: a password and the query.
// The receiver has masked stream keys before.
func QuoteURI(uri string) string {
	uri, _, _ = strings.Cut(uri, "?")
	if before, rest, ok := strings.Cut(uri, "//"); ok {
		host, path, _ := strings.Cut(rest, "/")
		if at := strings.LastIndexByte(host, '@'); at >= 0 {
			uri = before + "//***" + host[at:] + "/" + path
		}
	}
	return response.Quote(uri)
}
