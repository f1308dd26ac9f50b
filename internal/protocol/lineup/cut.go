package lineup

import (
	"hash/crc32"
	"time"
)

// MaxPiece is from how many bytes on a piece of the EPG takes no further line.
const MaxPiece = 256 << 10

// FirstPieceEnds returns from when on a channel's programmes belong to its second piece of the EPG, if the first of them
// starts at a time. Each hour drops the oldest programmes, and so changes only the first piece until that is gone. That
// happens once a day, at a time that differs between channels.
func FirstPieceEnds(guideID string, start time.Time) time.Time {
	const day = 24 * time.Hour
	offset := time.Duration(crc32.ChecksumIEEE([]byte(guideID))%24) * time.Hour
	return start.Add(-offset).Truncate(day).Add(day + offset)
}
