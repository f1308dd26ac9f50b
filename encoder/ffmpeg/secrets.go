package ffmpeg

import (
	"regexp"
	"slices"
	"strings"
)

// secrets hides secrets in the output of a process.
type secrets struct {
	replacer *strings.Replacer
	longest  int
}

// newSecrets leaves out very short secrets, which would make lines unreadable.
func newSecrets(list []string) secrets {
	list = slices.DeleteFunc(slices.Clone(list), func(s string) bool { return len(s) < 3 })
	slices.SortFunc(list, func(a, b string) int { return len(b) - len(a) }) // one may start with another
	var s secrets
	var pairs []string
	for _, secret := range list {
		pairs = append(pairs, secret, "***")
		s.longest = max(s.longest, len(secret))
	}
	s.replacer = strings.NewReplacer(pairs...)
	return s
}

// parameter matches a parameter of a URL. Playlists and redirects give FFmpeg URLs with secrets that weir does not know.
var parameter = regexp.MustCompile(`([?&][\w.-]+=)[^&\s'"]*[^&\s'":,]`)

// mask replaces the secrets and the values of URL parameters in text. If text was truncated, mask also drops its end,
// which may be the start of a secret.
func (s secrets) mask(text string, cut bool) string {
	text = parameter.ReplaceAllString(s.replacer.Replace(text), "$1***")
	if cut {
		text = text[:max(0, len(text)-s.longest)]
	}
	return text
}
