package rewrite

import (
	"bytes"
	"strings"

	"weir/internal/format/m3u8/syntax"
)

// Steer appends a multivariant playlist to dst with the tags for Content Steering (HLSbis 4.4.6.6):
// the steering server and, for each variant, the pathway and a stable ID derived from its URI.
//
// It returns false, and appends nothing, if that would be wrong: the playlist has pathways or a
// steering server of its own, lists backups (the same variant twice), or has URIs on another host,
// which players would then look for on other edges.
func Steer(dst, playlist []byte, server, pathway string) (_ []byte, ok bool) {
	out := dst
	uris := map[string]string{} // of variants, by their attributes
	for first := true; len(playlist) > 0; first = false {
		line, rest := syntax.CutLine(playlist)
		playlist = rest
		text := bytes.TrimRight(line, " \t\r\n")
		out = append(out, text...)
		switch name, value := syntax.SplitTag(string(text)); name {
		case "EXT-X-CONTENT-STEERING":
			return dst, false
		case "EXT-X-STREAM-INF", "EXT-X-I-FRAME-STREAM-INF", "EXT-X-MEDIA":
			a, err := syntax.ParseAttributes(value)
			uri := a.Text("URI")
			if name == "EXT-X-STREAM-INF" {
				uri = nextURI(rest)
				if other, twice := uris[value]; twice && other != uri {
					return dst, false
				}
				uris[value] = uri
			}
			if err != nil || a.Has("PATHWAY-ID") || !sameHost([]byte(uri)) && (uri != "" || name != "EXT-X-MEDIA") {
				return dst, false
			}
			out = appendSteered(out, name, uri, pathway, a)
		}
		out = append(out, line[len(text):]...)
		if first {
			out = append(out, `#EXT-X-CONTENT-STEERING:SERVER-URI="`+server+`",PATHWAY-ID="`+pathway+"\"\n"...)
		}
	}
	if len(uris) == 0 {
		return dst, false
	}
	return out, true
}

// appendSteered appends the attributes that a tag lacks.
func appendSteered(dst []byte, tag, uri, pathway string, has syntax.Attributes) []byte {
	if tag == "EXT-X-MEDIA" {
		if uri != "" && !has.Has("STABLE-RENDITION-ID") {
			dst = syntax.AppendQuoted(dst, "STABLE-RENDITION-ID", stableID(uri))
		}
		return dst
	}
	if !has.Has("STABLE-VARIANT-ID") {
		dst = syntax.AppendQuoted(dst, "STABLE-VARIANT-ID", stableID(uri))
	}
	return syntax.AppendQuoted(dst, "PATHWAY-ID", pathway)
}

// stableID is "a stable identifier for the URI within the Multivariant Playlist": of
// weir's own URIs the rendition's name. "All characters [...] MUST be from the following
// set: [a..z], [A..Z], [0..9], '+', '/', '=', '.', '-', and '_'" (4.4.6.2).
func stableID(uri string) string {
	uri = strings.TrimSuffix(uri, "/index.m3u8")
	id := make([]byte, 0, len(uri))
	for i := 0; i < len(uri); i++ {
		c := uri[i]
		if c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || strings.IndexByte("+/.-_", c) >= 0 {
			id = append(id, c)
		} else {
			id = append(id, '=', syntax.HexDigits[c>>4], syntax.HexDigits[c&15])
		}
	}
	return string(id)
}

// nextURI returns the first line that is a URI.
func nextURI(playlist []byte) string {
	for len(playlist) > 0 {
		line, rest := syntax.CutLine(playlist)
		playlist = rest
		line = bytes.TrimSpace(line)
		if len(line) > 0 && line[0] != '#' {
			return string(line)
		}
	}
	return ""
}
