package media

import (
	"weir/internal/format/cmaf"
	"weir/internal/format/mpegts"
)

// KeyFrameMark stands before the extension, and before a key's Mark, in the name of a segment that ends after its first key
// frame. It is for segments that are made when they are requested: their offsets are not known before, so an I-frame playlist
// cannot name byte ranges of them.
const KeyFrameMark = ".key"

// ThroughKeyFrame returns a segment up to the end of its first key frame; all of it if that is not found. init is nil for
// MPEG-TS.
func ThroughKeyFrame(init *cmaf.Init, segment []byte) []byte {
	var keys []cmaf.KeyFrame
	if init != nil {
		o := cmaf.NewOutline()
		_ = o.Write(segment) // what it has seen before an error stays
		keys = o.Segment(init).Keys
	} else if info, err := mpegts.Inspect(segment); err == nil {
		scanner := mpegts.NewScanner(info)
		scanner.Write(segment)
		keys = scanner.Segment(info).Keys
	}
	if len(keys) == 0 || keys[0].Length == 0 {
		return segment
	}
	return segment[:min(int64(len(segment)), keys[0].Offset+keys[0].Length)]
}
