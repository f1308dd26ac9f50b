package input

import "slices"

// Attempt returns the input as FFmpeg is to open it next. failures counts the earlier attempts, and lastError says why the
// last one failed.
func (in Input) Attempt(failures int, lastError string) Input {
	if in.Kind != RTSP {
		return in
	}
	// FFmpeg itself changes to UDP only after status 461. Other cameras refuse TCP with another status, or answer with UDP.
	refused := containsAny(lastError, "nonmatching transport", "setup failed", "400 bad request")
	if i := slices.Index(in.source, "-rtsp_flags"); i >= 0 && refused && failures%2 == 1 {
		in.source = slices.Replace(slices.Clone(in.source), i, i+2, "-rtsp_transport", "udp")
	}
	return in
}
