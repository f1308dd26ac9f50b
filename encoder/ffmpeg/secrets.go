package ffmpeg

import (
	"regexp"

	"weir/internal/base/redact"
)

// parameter matches a parameter of a URL, also of a relative one.
var parameter = regexp.MustCompile(`([?&][\w.-]+=)[^&\s'"]*[^&\s'":,]`)

// mask returns a line of FFmpeg's without the secrets, and with only what is harmless of its URLs: playlists and
// redirects give FFmpeg some that weir does not know. If the line was cut, mask also drops its end, which may be the
// start of a secret.
func mask(line string, secrets redact.Secrets, cut bool) string {
	line = parameter.ReplaceAllString(secrets.Text(line), "$1"+redact.Hidden)
	if !cut {
		return line
	}
	longest := 0
	for _, secret := range secrets {
		longest = max(longest, len(secret))
	}
	return line[:max(0, len(line)-longest)]
}
