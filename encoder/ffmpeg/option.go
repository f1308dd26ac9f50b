package ffmpeg

import (
	"bytes"
	"context"
)

// DemuxerHas reports whether a demuxer has an option. It queries FFmpeg, since builds from Git have no version number.
func (t *Tools) DemuxerHas(demuxer, option string) bool {
	help, _ := output(context.Background(), t.Program, "-hide_banner", "-h", "demuxer="+demuxer) // an FFmpeg that fails has none
	return bytes.Contains(help, []byte(" -"+option+" "))
}
