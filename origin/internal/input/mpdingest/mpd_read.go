package mpdingest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
)

// Of a long MPD the times are left out while it is read: an encoder that lists all since its
// beginning (-window_size 0) has one S element a segment, and pushes all of them again with
// each. We look at none: times are those of the bytes.

const (
	MaxPushed = 32 << 20 // bytes that are read at most, with times
	wholeMPD  = 64 << 10 // up to which one is read as it is
)

var (
	// ErrTooLarge is returned for an MPD that is too long also without its times.
	ErrTooLarge  = errors.New("the MPD is too large")
	timelineName = []byte("SegmentTimeline")
)

// ReadUntimed reads an MPD to its end, or all of a long one but what its SegmentTimelines hold.
func ReadUntimed(r io.Reader) ([]byte, error) {
	b := make([]byte, 0, 4096)
	from, inside := 0, false // b[:from] has been looked through
	for total := 0; ; {
		n, err := r.Read(b[len(b):cap(b)])
		b = b[:len(b)+n]
		total += n
		if total > MaxPushed {
			return nil, fmt.Errorf("%w: at most %d bytes are read", ErrTooLarge, MaxPushed)
		}
		if err != nil && err != io.EOF {
			return nil, err
		}
		if total > wholeMPD && (err == io.EOF || len(b) == cap(b)) {
			b, from, inside = untime(b, from, inside)
			if len(b) > maxMPD {
				return nil, fmt.Errorf("%w: it has more than %d bytes without its SegmentTimelines", ErrTooLarge, maxMPD)
			}
		}
		if err == io.EOF {
			return b, nil
		}
		if len(b) == cap(b) {
			b = append(b, 0)[:len(b)]
		}
	}
}

// untime removes from b, from a place on, what SegmentTimelines hold; inside says that the place
// is in one. It returns where to go on once more is read.
func untime(b []byte, from int, inside bool) ([]byte, int, bool) {
	rest := -1 // where a tag begins that is not whole yet
	for rest < 0 {
		at := bytes.Index(b[from:], timelineName)
		if at < 0 {
			rest = max(from, len(b)-128) // a part of the name may be there
			break
		}
		at += from
		begin := from + bytes.LastIndexByte(b[from:at], '<')
		if begin < from || !isPrefix(b[begin+1:at]) { // a comment
			if !inside {
				from = at + len(timelineName)
				continue
			}
			b = append(b[:from], b[at+len(timelineName):]...)
			continue
		}
		n := bytes.IndexByte(b[at:], '>')
		if n < 0 {
			rest = begin
			break
		}
		end := at + n + 1
		if inside {
			b = append(b[:from], b[begin:]...)
			from, inside = from+end-begin, false
		} else {
			from, inside = end, b[end-2] != '/'
		}
	}
	if inside {
		return append(b[:from], b[rest:]...), from, true
	}
	return b, rest, false
}

// isPrefix reports whether s may stand between the "<" and the name of a tag.
func isPrefix(s []byte) bool {
	s = bytes.TrimPrefix(s, []byte{'/'})
	return len(s) == 0 || s[len(s)-1] == ':' && !bytes.ContainsAny(s, " \t\r\n!?")
}
