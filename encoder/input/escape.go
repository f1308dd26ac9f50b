package input

import (
	"net/url"
	"regexp"
	"strings"
)

// unfit matches an escape, or else a character that a request's target cannot have (RFC 3986 section 2).
var unfit = regexp.MustCompile(`%[[:xdigit:]]{2}|[^!#$&-;=?-\[\]_a-z~]`)

// escapeTarget encodes what people type in a path or a query as it is, as FFmpeg does. It keeps what is encoded already.
func escapeTarget(target string) string {
	return unfit.ReplaceAllStringFunc(target, func(found string) string {
		if len(found) == 3 && found[0] == '%' {
			return found
		}
		return url.PathEscape(found)
	})
}

// escapeURL is escapeTarget for a URL, which may be relative. It leaves the host as it is.
func escapeURL(text string) string {
	if !strings.HasPrefix(text, scheme.FindString(text)+"//") {
		return escapeTarget(text)
	}
	start := strings.Index(text, "//") + len("//")
	end := start + strings.IndexAny(text[start:]+"/", "/?#")
	return text[:end] + escapeTarget(text[end:])
}
