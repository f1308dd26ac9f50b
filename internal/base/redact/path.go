package redact

import (
	"regexp"
	"slices"
	"strings"
)

const (
	maxName  = 64  // bytes of a name in a path
	maxNames = 12  // in a path
	maxPath  = 256 // bytes that are shown of one that the operator has called harmless
)

// Path returns what may be shown of the path of a request.
func Path(p string) string { return Prefixes(nil).Path(p) }

// Key returns what may be shown of a cache key. Those of an edge are a path, with the query after a line break. Any other
// is the choice of a program that uses the cache, and stays.
func Key(key string) string {
	if !strings.HasPrefix(key, "/") {
		return key[:min(len(key), maxPath)]
	}
	path, _, _ := strings.Cut(key, "\n")
	return Path(path)
}

// Directory returns what may be shown of a path that stands for all below it, such as /vod/sintel.
func Directory(p string) string {
	const file = "/index.m3u8"
	dir := strings.TrimSuffix(p, "/")
	shown, ok := strings.CutSuffix(Path(dir+file), file)
	if !ok || dir == "" {
		return Path(p)
	}
	return shown + p[len(dir):]
}

// Prefixes begin the paths that an operator has called harmless, such as "/images/".
type Prefixes []string

// Path is like [Path], but shows a path with one of the prefixes unless it has a token.
func (harmless Prefixes) Path(p string) string {
	if !strings.HasPrefix(p, "/") {
		return hideUnlessEmpty(p)
	}
	if p == "/s/login" { // no link
		return p
	}
	credential, p := cutCredential(p)
	if p == "" {
		return credential
	}
	if harmless.cover(p) {
		return credential + p[:min(len(p), maxPath)]
	}
	names := split(p)
	if strings.HasPrefix(credential, "/ingest/") && len(names) > 1 && isTitle(names[0]) {
		return credential + "/" + names[0] + join(belowTitle(names[1:]))
	}
	if shown, ok := ownPath(names); ok {
		return credential + join(shown)
	}
	return credential + join(foreignPath(names))
}

// jwtStart is `{"` in base64url, with which every JSON Web Token begins.
const jwtStart = "eyJ"

func (harmless Prefixes) cover(p string) bool {
	covers := func(prefix string) bool { return strings.HasPrefix(p, prefix) }
	if !slices.ContainsFunc(harmless, covers) {
		return false
	}
	has := func(mark string) bool { return strings.Contains(p, mark) }
	return !slices.ContainsFunc([]string{jwtStart, "/t/", "/s/", "/k/", ".."}, has)
}

// cutCredential returns the start of a path, with *** for a token, a subscriber's link or a publisher's key, and the rest.
func cutCredential(p string) (credential, rest string) {
	for _, mark := range [...]string{"/t/", "/s/", "/ingest/k/"} {
		if after, ok := strings.CutPrefix(p, mark); ok {
			secret, _, _ := strings.Cut(after, "/")
			if secret == "" || strings.Contains(after, "/..") { // servers differ in which name is the secret
				return mark + Hidden, ""
			}
			return mark + Hidden, after[len(secret):]
		}
	}
	return "", p
}

func split(p string) []string { return strings.SplitN(p[1:], "/", maxNames) }

func join(names []string) string { return "/" + strings.Join(names, "/") }

func hideUnlessEmpty(s string) string {
	if s == "" {
		return ""
	}
	return Hidden
}

// epoch matches what stands before the number of a segment: the millisecond at which a channel began, in base 36 and
// perhaps with three random characters; the digest of a scheduled airing; or the s of an encrypted folder.
const epoch = `([m-z][0-9a-z]{7}([0-9a-z]{3})?|[0-9a-f]{16}|s)`

var (
	// title matches the name of a channel or a video. A word of 14 characters may be a subscriber's link or a key.
	title = regexp.MustCompile(`^[a-z0-9]{1,13}([_-]+[a-z0-9]{1,13})*$`)
	// ownSegment matches the names that weir gives to the files of a rendition.
	ownSegment = regexp.MustCompile(`^(` + epoch + `-\d+(-\d+)?(\.p\d+)?\.(m4s|ts|mp4|vtt|aac)|\d+(\.p\d+)?\.(m4s|vtt)|seg\d+\.(m4s|ts)|init-[0-9a-f-]+\.mp4|weir-[0-9a-f]+\.key)$`)
)

func isTitle(name string) bool { return len(name) <= maxName && title.MatchString(name) }

// ownPath returns the names to show if a path has the form of one of weir's pages or files for a title.
func ownPath(names []string) (shown []string, ok bool) {
	hasTitle := func(at int) bool { return names[at-1] == "live" || names[at-1] == "vod" }
	if len(names) < 3 {
		return nil, false
	}
	if len(names) == 3 && slices.Contains([]string{"play", "embed", "catalog"}, names[0]) && hasTitle(2) {
		return names, isTitle(strings.TrimSuffix(names[2], ".json"))
	}
	below := belowTitle(names[2:])
	if !hasTitle(1) || !isTitle(names[1]) || strings.HasPrefix(below[len(below)-1], Hidden) {
		return nil, false
	}
	return slices.Concat(names[:2], below), true
}

// belowTitle returns the names to show of a title's file. Apps write /live/USER/PASSWORD/7.ts, but no such file is weir's.
func belowTitle(names []string) []string {
	last := len(names) - 1
	shown := make([]string, len(names))
	for i, name := range names[:last] {
		shown[i] = Hidden
		if isHarmless(name) {
			shown[i] = name
		}
	}
	stem, extension := cutExtension(names[last])
	isSegment := last > 0 && len(stem) <= maxName && ownSegment.MatchString(names[last])
	shown[last] = Hidden + extension
	if isSegment || extension != "" && isHarmless(stem) && !isNumber(stem) {
		shown[last] = names[last]
	}
	return shown
}

// foreignPath returns the names to show of any path. Behind an unknown name, which may be a user's, even a known word
// may be a password. So nothing but a file is shown from there on.
func foreignPath(names []string) []string {
	last := len(names) - 1
	if isXtream(names) {
		return []string{names[0], Hidden, names[last]}
	}
	known := 0
	for known < last && isHarmless(names[known]) {
		known++
	}
	shown := slices.Clone(names[:known])
	stem, extension := cutExtension(names[last])
	switch {
	case known == last && (isHarmless(stem) || isCameraStream(names)):
		return names
	case extension != "" && isHarmless(stem):
		return append(shown, Hidden, names[last])
	}
	return append(shown, Hidden+extension)
}

// isCameraStream reports whether a path is like /Streaming/Channels/101.
func isCameraStream(names []string) bool {
	last := len(names) - 1
	return last > 0 && strings.EqualFold(names[last-1], "channels") && isNumber(names[last]) && len(names[last]) <= 4
}

// isXtream reports whether a path is like /live/USER/PASSWORD/1234.ts, whose number is that of a stream.
func isXtream(names []string) bool {
	stem, extension := cutExtension(names[len(names)-1])
	return len(names) == 4 && slices.Contains([]string{"live", "movie", "series"}, names[0]) && extension != "" && isNumber(stem) && len(stem) <= 10
}
