package publish

import (
	"fmt"

	"github.com/bluenviron/gortmplib/pkg/message"
)

// An unsupportedCodec is one that MPEG-TS, or FFmpeg behind it, does not carry.
type unsupportedCodec struct {
	name  string
	audio bool
}

func (u unsupportedCodec) Error() string {
	if u.audio {
		return fmt.Sprintf("%s is not supported: choose AAC as the audio encoder (OBS: Settings, Output, Streaming, Audio Encoder)", u.name)
	}
	return fmt.Sprintf("%s is not supported: choose H.264 or HEVC as the video encoder (OBS: Settings, Output, Streaming, Video Encoder)", u.name)
}

// Codecs that are refused, by their number in a tag of FLV.
// Adobe Flash Video File Format Specification 10.1, E.4.2.1 and E.4.3.1
var (
	oldAudio = map[byte]string{
		0: "PCM", 1: "ADPCM", 3: "PCM", 4: "Nellymoser", 5: "Nellymoser", 6: "Nellymoser",
		11: "Speex", 14: "MP3 at 8 kHz", 15: "device-specific audio",
	}
	oldVideo = map[byte]string{
		1: "JPEG", 2: "Sorenson H.263", 3: "Screen video", 4: "VP6", 5: "VP6 with alpha", 6: "Screen video 2", 13: "AV1",
	}
)

// Codecs that are refused, by their FourCC in enhanced RTMP.
var enhanced = map[string]string{
	"av01": "AV1", "vp08": "VP8", "vp09": "VP9", "vvc1": "VVC", "fLaC": "FLAC", "ec-3": "E-AC-3",
}

// checkAudio returns an error for an audio message in an unsupported codec.
func checkAudio(body []byte) error {
	if body[0]>>4 != 9 { // ExHeader
		if name := oldAudio[body[0]>>4]; name != "" {
			return unsupportedCodec{name, true}
		}
		return nil
	}
	if name := enhanced[fourCC(body, message.AudioExType(body[0]&0xf) == message.AudioExTypeMultitrack)]; name != "" {
		return unsupportedCodec{name, true}
	}
	return nil
}

// checkVideo is checkAudio for video.
func checkVideo(body []byte) error {
	if body[0]&0x80 == 0 { // IsExHeader
		if name := oldVideo[body[0]&0xf]; name != "" {
			return unsupportedCodec{name, false}
		}
		return nil
	}
	if name := enhanced[fourCC(body, message.VideoExType(body[0]&0xf) == message.VideoExTypeMultitrack)]; name != "" {
		return unsupportedCodec{name, false}
	}
	return nil
}

// fourCC returns the codec of an enhanced message. A multitrack message has another byte before it.
func fourCC(body []byte, multitrack bool) string {
	at := 1
	if multitrack {
		at = 2
	}
	if len(body) < at+4 {
		return ""
	}
	return string(body[at : at+4])
}
