package input

import (
	"errors"
	"slices"
	"strings"
)

// Attempt returns the input as FFmpeg is to open it next. failures counts the earlier attempts, lastError says why the
// last one failed, and has reports whether a demuxer of this FFmpeg has an option.
func (in Input) Attempt(failures int, lastError string, has func(demuxer, option string) bool) (Input, error) {
	if in.Kind != RTSP {
		return in, nil
	}
	if strings.HasPrefix(in.URL(), "rtsps:") {
		switch {
		case has("rtsp", "tls_verify"):
			in.source = append(in.settings.verifyArgs(), in.source...)
		case in.settings.verify:
			return in, errors.New("verify_tls: this FFmpeg cannot verify the certificate of an rtsps source: name FFmpeg 8 or later in encoder.ffmpeg, or set verify_tls: false")
		}
	}
	// FFmpeg itself changes to UDP only after status 461. Other cameras refuse TCP with another status, or answer with UDP.
	refused := containsAny(lastError, "nonmatching transport", "setup failed", "400 bad request")
	if i := slices.Index(in.source, "-rtsp_flags"); i >= 0 && refused && failures%2 == 1 {
		in.source = slices.Replace(slices.Clone(in.source), i, i+2, "-rtsp_transport", "udp")
	}
	return in, nil
}
