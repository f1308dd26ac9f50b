package playlist

import (
	"math"
	"strconv"
	"strings"
	"time"

	"weir/internal/format/m3u8/syntax"
)

// Start is EXT-X-START (HLSbis 4.4.2.2): where players begin. Without it they begin near the end of
// a playlist that has not ended.
type Start struct {
	// Offset is relative to the beginning of the playlist or, if it is negative, to its end. It is
	// rendered in microseconds, and limited to maxDateRange in both directions.
	Offset time.Duration
	// Precise asks players not to show the segment's media before the offset.
	Precise bool
}

func (s *Start) append(dst []byte) []byte {
	if s == nil {
		return dst
	}
	dst = append(dst, "#EXT-X-START:TIME-OFFSET="...)
	if s.Offset < 0 {
		dst = append(dst, '-')
	}
	dst = appendSeconds(dst, min(s.Offset.Abs(), maxDateRange))
	if s.Precise {
		dst = append(dst, ",PRECISE=YES"...)
	}
	return append(dst, '\n')
}

// readStart reads the value of EXT-X-START; nil if it is invalid: it is only a hint.
func readStart(value string) *Start {
	list, err := syntax.ParseAttributes(value)
	if err != nil {
		return nil
	}
	a, _ := list.Find("TIME-OFFSET")
	size, negative := strings.CutPrefix(a.Value, "-") // "signed-decimal-floating-point"
	f, err := strconv.ParseFloat(size, 64)
	precise, bad := list.Bool("PRECISE")
	if err != nil || bad != nil || a.Quoted || !syntax.IsDecimal(size) || f > maxDateRange.Seconds() {
		return nil
	}
	s := &Start{Offset: time.Duration(math.Round(f*1e6)) * time.Microsecond, Precise: precise}
	if negative {
		s.Offset = -s.Offset
	}
	return s
}
