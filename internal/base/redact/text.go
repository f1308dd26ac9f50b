package redact

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

const urlStart = `[A-Za-z][A-Za-z0-9+]{0,15}://`

var (
	// urlInText matches a URL with its quotes, within which it may have spaces, or else without the punctuation behind it.
	urlInText = regexp.MustCompile(`'` + urlStart + `.*'|"` + urlStart + `(?:[^"\\]|\\.)*"|` + urlStart + `(?:\S*[^\s:,.;)'"])?`)
	// pathInText matches a word that is a path, after the character before it.
	pathInText = regexp.MustCompile(`(^|[\s"'(=])(/\S*[^\s:,.;)'"])`)
)

// Text returns a text, such as an error or a line of FFmpeg's, with each URL as [URL] shows it.
func Text(text string) string {
	if !strings.Contains(text, "://") {
		return text
	}
	return urlInText.ReplaceAllStringFunc(text, func(match string) string {
		if quote := match[:1]; quote == `'` || quote == `"` {
			return quote + URL(match[1:len(match)-1]) + quote
		}
		return URL(match)
	})
}

// TextWithPaths is [Text] for one that may also have the paths of requests, and has none of files.
func TextWithPaths(text string) string {
	return pathInText.ReplaceAllStringFunc(Text(text), func(match string) string {
		before, path, _ := strings.Cut(match, "/")
		path, query, hasQuery := strings.Cut("/"+path, "?")
		if hasQuery {
			return before + Path(path) + "?" + queryOf("", query)
		}
		return before + Path(path)
	})
}

// Secrets are texts to hide wherever they appear, as in the error of a server that repeats what it was sent.
type Secrets []string

const (
	shortestSecret = 3 // shorter ones would make a text unreadable
	shortestInWord = 8 // shorter ones are hidden only as whole words, or "C***ot" would give "ann" away
)

// Text is like [Text], and also hides the secrets.
func (s Secrets) Text(text string) string {
	longestFirst := func(a, b string) int { return len(b) - len(a) } // one may be a part of another
	for _, secret := range slices.SortedFunc(slices.Values(s), longestFirst) {
		if len(secret) >= shortestSecret {
			text = hideWord(text, secret)
		}
	}
	return Text(text)
}

func hideWord(text, secret string) string {
	var out strings.Builder
	for {
		before, after, found := strings.Cut(text, secret)
		if !found {
			return out.String() + text
		}
		out.WriteString(before)
		left, _ := utf8.DecodeLastRuneInString(out.String())
		right, _ := utf8.DecodeRuneInString(after)
		switch {
		case strings.HasPrefix(after, "://") && schemePattern.MatchString(secret): // Text has to find that URL
			out.WriteString(secret)
		case len(secret) < shortestInWord && (unicode.IsLetter(left) || unicode.IsLetter(right)):
			out.WriteString(secret)
		default:
			out.WriteString(Hidden)
		}
		text = after
	}
}
