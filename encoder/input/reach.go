package input

import (
	"path"
	"slices"
	"strings"

	"weir/encoder/ffmpeg"
)

// singleFiles are the demuxers of a file input: also those of raw streams and images. image2 reads the files that the
// input's name says, and none that its content names.
const singleFiles = ffmpeg.Containers + ",h263,h264,hevc,vvc,av1,obu,m4v,vc1,dirac,dnxhd,mjpeg,mpjpeg," +
	"apng,image2,png_pipe,jpeg_pipe,webp_pipe,bmp_pipe,gif_pipe,tiff_pipe"

// listExtensions are those by which an operator requests the files that a file names.
var listExtensions = []string{".m3u8", ".m3u", ".mpd", ".ffconcat", ".ffcat", ".concat", ".txt"}

// reach returns the options that keep the content of a source from leading FFmpeg to other files or protocols. FFmpeg
// goes by content, so film.mp4 may be a playlist. The other kinds of input have one fixed format, or are the operator's
// own options.
func (in *Input) reach() []string {
	name := in.FileName()
	switch {
	case in.Kind == Args, in.has("-protocol_whitelist"):
		return nil
	case in.Kind == HTTP, in.Kind == HLS:
		protocols := "http,tcp,crypto,data" // the gateway has TLS
		if u := in.Address(); u != nil && !in.rules.Fenced && strings.Contains(strings.ToLower(u.Path), "sdp") {
			protocols += ",rtp,udp"
		}
		return []string{"-protocol_whitelist", protocols}
	case slices.Contains(listExtensions, strings.ToLower(path.Ext(name))):
		return []string{"-protocol_whitelist", "file,crypto,data"}
	case name != "", in.looped && in.has("file:"):
		return []string{"-protocol_whitelist", "file,pipe", "-format_whitelist", singleFiles}
	}
	return nil
}
