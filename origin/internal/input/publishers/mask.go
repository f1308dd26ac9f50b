package publishers

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"

	"weir/internal/base/redact"
	"weir/internal/transport/web"
)

// longKey is the length from which a key is in no text by chance. A shorter one may also be a word or a number of a playlist.
const longKey = 16

// separator matches what an encoder may make of the slash in a URL.
const separator = `(?:[/\\]|%(?:25)*(?:2[Ff]|5[Cc]))+`

// keyInPath matches the start of an upload's path, and the key behind it.
var keyInPath = regexp.MustCompile(`(ingest` + separator + `k` + separator + `)(?:[\w.~-]|%7[Ee]|%2[DEde]|%5[Ff])+`)

// Sent returns the secret that a request shows. key is that in its path, or "".
func Sent(req *web.Request, key string) string {
	secret, _ := credentials(req.Header.Get("Authorization"))
	return cmp.Or(key, secret)
}

// Mask returns what an encoder has sent with *** for each stream key in it: the sender's own, any that [Issue] has made,
// and any in the path of an upload's URL. Encoders mangle such URLs in many ways.
func Mask(text, own string) string {
	if own != "" {
		text = maskOwn(text, own)
	}
	if issued.MatchString(text) {
		text = issued.ReplaceAllLiteralString(text, redact.Hidden)
	}
	if strings.Contains(text, "ingest") {
		text = keyInPath.ReplaceAllString(text, "${1}"+redact.Hidden)
	}
	return text
}

// maskOwn hides a key, in any case and with any of its characters percent-encoded. A short one counts only where it may
// be a folder, a password or a parameter.
func maskOwn(text, key string) string {
	var out strings.Builder
	done := 0
	for i := 0; i < len(text); i++ {
		end := endOfKey(text, i, key)
		if end < 0 || len(key) < longKey && (end == len(text) || !strings.ContainsRune(`/\%@&`, rune(text[end]))) {
			continue
		}
		out.WriteString(text[done:i])
		out.WriteString(redact.Hidden)
		done, i = end, end-1
	}
	if done == 0 {
		return text
	}
	return out.String() + text[done:]
}

// endOfKey returns where a key ends that begins at a place in text; -1: it does not begin there.
func endOfKey(text string, at int, key string) int {
	for i := range len(key) {
		if at == len(text) {
			return -1
		}
		c, size := text[at], 1
		if c == '%' && at+3 <= len(text) {
			if n, err := strconv.ParseUint(text[at+1:at+3], 16, 8); err == nil {
				c, size = byte(n), 3
			}
		}
		if lower(c) != lower(key[i]) {
			return -1
		}
		at += size
	}
	return at
}

func lower(c byte) byte {
	if 'A' <= c && c <= 'Z' {
		return c + 'a' - 'A'
	}
	return c
}
